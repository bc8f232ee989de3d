//! Writes a drill that repeats what happened in `redrill serve`.

use redrill::LiveDrill;
use toml::{Table, Value};

/// The keys of a step that say when it runs.
const TRIGGER: [&str; 6] = ["at", "then", "jitter", "after", "nth", "delay"];

/// The steps of a run, and when they ran.
#[derive(Debug)]
pub(super) struct History {
    drill: Table,
    seed: u64,
    /// In the order of the event log: those of the drill, then those of requests.
    steps: Vec<Step>,
    /// The number of steps that come from the drill.
    scripted: usize,
    undone: Vec<usize>,
    ended_ms: Option<u64>,
}

#[derive(Debug)]
struct Step {
    keys: Table,
    began_ms: Option<u64>,
}

impl Step {
    const fn new(keys: Table) -> Self {
        Self {
            keys,
            began_ms: None,
        }
    }
}

impl History {
    pub(super) fn new(drill: &LiveDrill, seed: u64) -> Self {
        let script = drill.planned().iter();
        let steps: Vec<_> = script.map(|step| Step::new(step.keys.clone())).collect();
        Self {
            drill: drill.keys().clone(),
            seed,
            scripted: steps.len(),
            steps,
            undone: Vec::new(),
            ended_ms: None,
        }
    }

    pub(super) const fn step_count(&self) -> usize {
        self.steps.len()
    }

    pub(super) fn ordered(&mut self, mut keys: Table) {
        keys.remove("while-forming");
        self.steps.push(Step::new(keys));
    }

    pub(super) fn has_run(&self, step: usize) -> bool {
        self.steps.get(step).is_some_and(|it| it.began_ms.is_some())
    }

    /// These steps end now because the user asks for it, if they can.
    pub(super) fn undo(&mut self, steps: &[u16]) {
        self.undone.extend(steps.iter().copied().map(usize::from));
    }

    /// Writes how long the faults lasted that [`Self::undo`] has ended. `goes_on`: those that it could not end.
    pub(super) fn note_undone(&mut self, time_ms: u64, goes_on: impl Fn(usize) -> bool) {
        for index in self.undone.drain(..).filter(|step| !goes_on(*step)) {
            if let Some(Step {
                keys,
                began_ms: Some(began_ms),
            }) = self.steps.get_mut(index)
            {
                let lasted_ms = time_ms.saturating_sub(*began_ms).max(1);
                keys.remove("restart-after");
                keys.insert("for".to_owned(), format!("{lasted_ms}ms").into());
            }
        }
    }

    /// Replaces what chance or the user has decided: the time of a step, and its random targets.
    pub(super) fn ran(&mut self, step: usize, time_ms: u64, nodes: &[String]) {
        let Some(Step { keys, began_ms }) = self.steps.get_mut(step) else {
            return;
        };
        *began_ms = Some(time_ms);
        // With other clients, a log line comes at another time. But a request counts lines only from its own time on.
        let waits_for_line = step < self.scripted && keys.contains_key("after");
        let is_early = ["while-forming", "before"]
            .iter()
            .any(|it| keys.get(*it) == Some(&Value::Boolean(true)));
        if !waits_for_line && !is_early && !keys.is_empty() {
            let at = ("at".to_owned(), Value::from(format!("{time_ms}ms")));
            let action = std::mem::take(keys)
                .into_iter()
                .filter(|(key, _)| !TRIGGER.contains(&key.as_str()));
            *keys = std::iter::once(at).chain(action).collect();
        }
        name_targets(keys, nodes);
    }

    pub(super) const fn end(&mut self, time_ms: u64) {
        self.ended_ms = Some(time_ms);
    }

    /// The drill until now, or until its end.
    pub(super) fn text(&self, time_ms: u64) -> String {
        let mut drill = self.drill.clone();
        // A step must start before the end.
        let duration_ms = self.ended_ms.unwrap_or(time_ms) + 1;
        drill.insert("duration".to_owned(), format!("{duration_ms}ms").into());
        let has_run = |step: &&Step| step.began_ms.is_some() || step.keys.contains_key("before");
        let steps = self
            .steps
            .iter()
            .filter(has_run)
            .filter(|it| !it.keys.is_empty());
        drill.insert(
            "step".to_owned(),
            Value::Array(steps.map(|step| step.keys.clone().into()).collect()),
        );
        redrill::internal::replace_passwords(&mut drill);
        format!(
            "# What happened in `redrill serve`. Run or serve this drill with --seed {}.\n\n{drill}",
            self.seed
        )
    }
}

/// The event log does not say on which side of a link a node was, so selectors of sides stay as they are.
fn name_targets(keys: &mut Table, nodes: &[String]) {
    for (key, value) in keys.iter_mut() {
        if let Value::Table(inner) = value {
            name_targets(inner, nodes);
        } else if is_random(value)
            && !nodes.is_empty()
            && !["partition", "between", "from", "to", "run", "after"].contains(&key.as_str())
        {
            *value = match nodes {
                [node] => node.as_str().into(),
                several => several.to_vec().into(),
            };
        }
    }
}

fn is_random(selector: &Value) -> bool {
    let mut words = selector.as_str().unwrap_or_default().split(':');
    words.any(|word| matches!(word.trim(), "one" | "minority"))
        || selector
            .as_array()
            .is_some_and(|all| all.iter().any(is_random))
}
