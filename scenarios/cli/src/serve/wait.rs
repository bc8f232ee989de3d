//! `POST /wait`: answers when something has happened.

use std::time::Duration;

use axum::http::StatusCode;
use redrill_sim::trace::Phase;
use serde::Deserialize;
use serde_json::json;

use super::requests::{Answer, Control, invalid, over};
use super::status::{Event, Kind, Status};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Wanted {
    event: Option<Kind>,
    node: Option<String>,
    text: Option<String>,
    /// Only events with a higher number count. Past events count too, so a slow caller misses nothing.
    #[serde(default)]
    after: usize,
    /// In the time of the caller.
    timeout: Option<String>,
}

pub(super) async fn wait(body: &str, control: &Control) -> Answer {
    let mut status = control.status.clone();
    let mut wanted: Wanted = toml::from_str(body).map_err(invalid)?;
    wanted.check(&status.borrow()).map_err(invalid)?;
    let written = wanted.timeout.take().unwrap_or_else(|| "60s".to_owned());
    let patience: Duration = redrill::internal::duration(&written)
        .ok_or_else(|| invalid("`timeout` must be a time such as \"30s\""))?;
    let until_ms = status
        .borrow()
        .time_ms
        .saturating_add(patience.as_millis() as u64);
    let mut found = None;
    let waiting = status.wait_for(|status| {
        found = wanted.find(status).map(|event| json!(event).to_string());
        let is_late = control.is_simulated && status.time_ms >= until_ms;
        found.is_some() || status.phase != Phase::Disturb || is_late
    });
    let is_over = match control.is_simulated {
        true => !waiting.await.is_ok_and(|it| it.phase == Phase::Disturb),
        false => tokio::time::timeout(patience, waiting).await.is_ok(),
    };
    if found.is_some() || is_over {
        return found.ok_or_else(over);
    }
    let last = last_events(&status.borrow());
    Err((
        StatusCode::REQUEST_TIMEOUT,
        format!("no such event in time. The last events:{last}"),
    ))
}

impl Wanted {
    fn check(&self, status: &Status) -> Result<(), String> {
        let names: Vec<&str> = status.nodes.iter().map(|node| node.name.as_str()).collect();
        match &self.node {
            Some(node) if !names.contains(&node.as_str()) => Err(format!(
                "there is no node `{node}`, only {}",
                names.join(", ")
            )),
            _ if self.event.is_none() && self.text.is_none() => {
                Err("say what to wait for, such as event = \"failover\"".to_owned())
            }
            _ => Ok(()),
        }
    }

    /// Looks at the events that are new since the last call.
    fn find<'a>(&mut self, status: &'a Status) -> Option<&'a Event> {
        let new = status.events.get(self.after..)?;
        self.after = status.events.len();
        let mut matching = new.iter().filter(|event| {
            self.event.is_none_or(|kind| kind == event.event)
                && self
                    .node
                    .as_ref()
                    .is_none_or(|node| event.nodes.contains(node))
                && self
                    .text
                    .as_ref()
                    .is_none_or(|text| event.text.to_lowercase().contains(&text.to_lowercase()))
        });
        match self.event == Some(Kind::Healthy) {
            // It does not count that the cluster was healthy before the fault.
            true => matching.next_back().filter(|_| status.is_healthy),
            false => matching.next(),
        }
    }
}

fn last_events(status: &Status) -> String {
    let newest = status
        .events
        .iter()
        .rev()
        .filter(|it| it.event != Kind::Log)
        .take(8);
    let lines: Vec<String> = newest
        .map(|it| {
            format!(
                "\n{:7.2} s  {:4} {}",
                it.time_ms as f64 / 1e3,
                it.nodes.first().map_or("", String::as_str),
                it.text
            )
        })
        .collect();
    lines.into_iter().rev().collect()
}
