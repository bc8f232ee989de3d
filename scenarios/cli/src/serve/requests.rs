//! The answers to control requests.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;

use axum::http::StatusCode;
use redrill::internal::LiveStep;
use redrill::internal::{LiveDrill, TextStyle};
use redrill_sim::limits::STEPS;
use redrill_sim::scenario::{StepAction, Trigger};
use serde::Deserialize;
use serde_json::json;
use tokio::sync::{Mutex, oneshot, watch};

use super::conductor::{Change, Wish};
use super::real_time::Failure;
use super::status::Status;

const NEEDS_TOKEN: &str = "this request can reveal a password of the drill: send it to the whole `control` URL that redrill serve has printed";

/// The body of a response, or why there is none.
pub(super) type Answer = Result<String, Refusal>;
pub(super) type Refusal = (StatusCode, String);

pub(super) fn invalid(why: impl ToString) -> Refusal {
    (StatusCode::BAD_REQUEST, why.to_string())
}

pub(super) fn over() -> Refusal {
    invalid("the drill is over")
}

#[derive(Debug)]
pub(super) struct Control {
    pub(super) drill: LiveDrill,
    pub(super) wishes: mpsc::Sender<Wish>,
    pub(super) status: watch::Receiver<Status>,
    /// With `--manual`, the step of the drill that runs next.
    pub(super) next_step: AtomicUsize,
    pub(super) is_manual: bool,
    /// Whether requests come from a program in the simulation.
    pub(super) is_simulated: bool,
    /// The file that clients need for TLS.
    pub(super) certificate: Option<PathBuf>,
    /// `/TOKEN`, if the drill has a password and a real port.
    pub(super) token_path: Option<String>,
    pub(super) failure: Failure,
    /// The summary as JSON, at the end.
    pub(super) result: Mutex<Option<oneshot::Receiver<String>>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Sender {
    /// It may know the passwords of the drill.
    Owner,
    /// It knows only the port.
    Stranger,
}

impl Sender {
    fn may_know_passwords(self) -> Result<(), Refusal> {
        match self {
            Self::Owner => Ok(()),
            Self::Stranger => Err((StatusCode::FORBIDDEN, NEEDS_TOKEN.to_owned())),
        }
    }
}

/// The body of `POST /stop`.
#[derive(Debug, Deserialize)]
struct Stop {
    /// Why the user's clients have failed.
    failed: Option<String>,
}

impl Control {
    pub(super) fn password(&self, sender: Sender) -> Answer {
        sender.may_know_passwords()?;
        Ok(json!(self.drill.password()).to_string())
    }

    pub(super) fn login(&self, sender: Sender) -> Answer {
        sender.may_know_passwords()?;
        let mut login = json!(self.drill.login());
        login["certificate"] = json!(self.certificate.as_deref().map(Path::to_string_lossy));
        Ok(login.to_string())
    }

    /// The state of the drill as JSON.
    pub(super) fn describe(&self) -> String {
        let status = self.status.borrow();
        let nodes: Vec<_> = (0..status.nodes.len())
            .map(|node| status.address(node))
            .collect();
        json!({"time_ms": status.time_ms, "phase": status.phase, "nodes": nodes, "healthy": status.is_healthy}).to_string()
    }

    /// Runs a step, written in TOML or JSON. Without a text, the next one of the drill. Returns its number and its
    /// words when it has begun, or is planned for later.
    pub(super) async fn run_step(
        &self,
        text: &str,
        sender: Sender,
    ) -> Result<(usize, String), Refusal> {
        STEPS
            .check(self.status.borrow().history.step_count() as u64 + 1)
            .map_err(invalid)?;
        let (words, step) = match text.trim() {
            "" => self
                .next_of_script()
                .map(|next| (format!("line {}", next.step.line), next))?,
            text => {
                let step = self.drill.parse_step(&as_toml(text)?);
                let step = step.map_err(|bad| invalid(bad.render(TextStyle::default())))?;
                if can_reach_settings(&step.step.action) {
                    sender.may_know_passwords()?;
                }
                (text.lines().collect::<Vec<_>>().join(", "), step)
            }
        };
        Ok((self.change(Change::Run(Box::new(step))).await?, words))
    }

    /// Returns when the status shows the effect; see [`Wish::Change`].
    pub(super) async fn change(&self, change: Change) -> Result<usize, Refusal> {
        let (done, begun) = oneshot::channel();
        let _ = self.wishes.send(Wish::Change(change, done));
        begun.await.map_err(|_| over())
    }

    fn next_of_script(&self) -> Result<LiveStep, Refusal> {
        if !self.is_manual {
            return Err(invalid(
                "the steps of the drill run by themselves: send a step, or use --manual",
            ));
        }
        let next = self
            .drill
            .script()
            .get(self.next_step.fetch_add(1, Ordering::Relaxed));
        let mut next = next
            .cloned()
            .ok_or_else(|| invalid("the drill has no further step"))?;
        // It runs now, not at its time in the drill.
        next.step.trigger = Trigger::At {
            at_us: 0,
            jitter_us: 0,
        };
        Ok(next)
    }

    pub(super) fn end(&self) {
        // Sending fails only if the drill has ended already.
        let _ = self.wishes.send(Wish::End);
    }

    /// Ends the drill and returns its summary.
    pub(super) async fn stop(&self, body: &str) -> Answer {
        if self.is_simulated {
            return Err(invalid(
                "in simulated time, the drill ends when its program does",
            ));
        }
        // Earlier releases ignored the body, so any body ends the drill.
        let stop = as_toml(body).ok().and_then(|it| toml::from_str(&it).ok());
        if let Some(Stop { failed: Some(why) }) = stop {
            self.failure.send_replace(Some(why));
        }
        self.end();
        let result = self.result.lock().await.take();
        let result = result.ok_or_else(|| {
            (
                StatusCode::CONFLICT,
                "somebody else has stopped the drill".to_owned(),
            )
        })?;
        result.await.map_err(|_| {
            (
                StatusCode::INTERNAL_SERVER_ERROR,
                "the run failed".to_owned(),
            )
        })
    }
}

/// With such a step, a stranger could set a password, log in with it, and read `masterauth`.
const fn can_reach_settings(action: &StepAction) -> bool {
    matches!(
        action,
        StepAction::Run { .. }
            | StepAction::Session { .. }
            | StepAction::Poll { .. }
            | StepAction::EditConfig { .. }
    )
}

/// A request may be written in TOML or in JSON.
pub(super) fn as_toml(text: &str) -> Answer {
    if !text.trim_start().starts_with('{') {
        return Ok(text.to_owned());
    }
    let keys: toml::Table = serde_json::from_str(text).map_err(invalid)?;
    // Tables must be inline: a header such as `[block]` would end the step.
    Ok(keys
        .into_iter()
        .map(|(key, value)| format!("{} = {value}\n", toml::Value::from(key)))
        .collect())
}
