//! Reads one step with the drill language.

use std::sync::{Mutex, PoisonError};

use redrill_sim::client::Logins;
use redrill_sim::limits::STEPS;
use redrill_sim::scenario::{Step, Trigger};
use rustc_hash::FxHashMap;
use toml::{Table, Value};

use super::Transcript;
use crate::drill::{Diagnostic, DrillFile, InvalidDrill};
use crate::run::servers::RealServers;

/// A step, and how it was written. Its time counts from the moment at which it is added.
#[derive(Clone, Debug)]
pub struct LiveStep {
    pub step: Step,
    pub keys: Table,
    /// Whether it is a stall without `for`, which lasts until it is ended.
    pub(crate) is_open: bool,
    /// The passwords that clients would try in a drill with this step.
    pub(crate) logins: Logins,
}

#[derive(Debug)]
pub(crate) struct StepReader {
    pub(super) servers: RealServers,
    /// What selectors refer to: the drill without its faults.
    cluster: String,
    /// The seeds of a script have mostly the same steps, and reading one takes as long as simulating a second.
    known: Mutex<FxHashMap<String, LiveStep>>,
}

impl StepReader {
    pub(crate) fn new(drill: &Transcript, servers: RealServers) -> Self {
        let mut cluster = drill.keys().clone();
        cluster.retain(|key, _| !["duration", "weather", "expect", "sweep"].contains(&key));
        Self {
            servers,
            cluster: cluster.to_string(),
            known: Mutex::default(),
        }
    }

    /// Reads the content of a `[[step]]` table. Without a time it runs at once. A stall without `for` lasts until it is ended.
    ///
    /// # Errors
    /// [`InvalidDrill`] with all errors in the step.
    pub(crate) fn read(&self, text: &str) -> Result<LiveStep, InvalidDrill> {
        let known = || self.known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(step) = known().get(text) {
            return Ok(step.clone());
        }
        let step = self.parse(text)?;
        if STEPS.check(known().len() as u64).is_ok() {
            known().insert(text.to_owned(), step.clone());
        }
        Ok(step)
    }

    fn parse(&self, text: &str) -> Result<LiveStep, InvalidDrill> {
        let refused = |help| {
            let message = "this is not one step that can run now".to_owned();
            InvalidDrill::one(Diagnostic::without_position(message, help))
        };
        let mut keys: Table = text.parse().unwrap_or_default();
        if keys.contains_key("each") {
            return Err(refused("send one step for each node, instead of `each`"));
        }
        let open_end = open_end(&keys);
        let has_trigger = ["at", "then", "after"].map(|key| keys.contains_key(key));
        let at_once = if has_trigger.contains(&true) {
            ""
        } else {
            "at = \"0s\""
        };
        let cluster = &self.cluster;
        let drill = format!("{cluster}\n[[step]]\n{at_once}\n{text}\n{open_end}");
        let mut file = DrillFile::new("step", "step", drill);
        file.is_one_step = true;
        let scenario = self.servers.parse(&file, &[])?.scenario;
        let mut steps = scenario.steps.iter().filter(|step| is_written(step));
        let (Some(step), None) = (steps.next(), steps.next()) else {
            return Err(refused(
                "send the content of one [[step]], such as crash = \"m1\"",
            ));
        };
        let is_open = !open_end.is_empty();
        keys.extend(open_end);
        Ok(LiveStep {
            step: step.clone(),
            keys,
            is_open,
            logins: Logins::of(&scenario),
        })
    }
}

/// The states of nodes become steps before the drill, and a step for pods is followed by a `wait`.
fn is_written(step: &Step) -> bool {
    matches!(step.trigger, Trigger::At { .. } | Trigger::After { .. })
}

/// The keys that a stall without `for` lacks. `DEBUG SLEEP` could not be interrupted.
fn open_end(keys: &Table) -> Table {
    let mut added = Table::new();
    let how = keys.get("how").map(Value::as_str);
    let can_be_open = matches!(how, None | Some(Some("sigstop")));
    if keys.contains_key("stall") && !keys.contains_key("for") && can_be_open {
        if how.is_none() {
            added.insert("how".to_owned(), "sigstop".into());
        }
        added.insert("for".to_owned(), "24h".into());
    }
    added
}
