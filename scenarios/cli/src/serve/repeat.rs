//! Writes a drill that repeats what happened in `redrill serve`.

use std::sync::Arc;

use litemap::LiteMap;
use redrill::internal::LiveDrill;
use redrill::internal::Transcript;
use redrill_sim::scenario::Trigger;
use toml::{Table, Value};

/// The steps of a run, and when they ran.
///
/// The transcript alone would repeat the run only with the same clients. So we also write down what chance has decided.
#[derive(Debug)]
pub(super) struct History {
    pub(super) transcript: Transcript,
    seed: u64,
    /// The number of steps that come from the drill.
    scripted: usize,
    /// By step.
    began: LiteMap<usize, Began>,
    ended_ms: Option<u64>,
}

#[derive(Debug)]
struct Began {
    time_ms: u64,
    nodes: Vec<String>,
}

impl History {
    pub(super) fn new(drill: &LiveDrill, seed: u64) -> Self {
        Self {
            transcript: drill.transcript().clone(),
            seed,
            scripted: drill.transcript().steps.len(),
            began: LiteMap::new(),
            ended_ms: None,
        }
    }

    pub(super) const fn step_count(&self) -> usize {
        self.transcript.steps.len()
    }

    pub(super) fn has_run(&self, step: usize) -> bool {
        self.began.contains_key(&step)
    }

    pub(super) fn ran(&mut self, step: usize, time_ms: u64, nodes: &[String]) {
        let nodes = nodes.to_vec();
        self.began.entry(step).or_insert(Began { time_ms, nodes });
    }

    pub(super) const fn end(&mut self, time_ms: u64) {
        self.ended_ms = Some(time_ms);
    }

    /// The drill until now, or until its end.
    pub(super) fn text(&self, time_ms: u64) -> String {
        let mut transcript = self.transcript.clone();
        for step in 0..self.step_count() {
            match self.began.get(&step) {
                Some(began) => self.pin(step, began, &mut transcript),
                None if transcript.steps[step].contains_key("before") => {}
                None => transcript.steps[step] = Arc::default(),
            }
        }
        // A step must start before the end.
        let mut drill = transcript.drill((self.ended_ms.unwrap_or(time_ms) + 1) * 1000);
        redrill::internal::replace_passwords(&mut drill);
        format!(
            "# What happened in `redrill serve`. Run or serve this drill with --seed {}.\n\n{drill}",
            self.seed
        )
    }

    /// Replaces what chance or the user has decided: the time of a step, and its random targets.
    fn pin(&self, step: usize, began: &Began, transcript: &mut Transcript) {
        let keys = &transcript.steps[step];
        // With other clients, a log line comes at another time. But a request counts lines only from its own time on.
        let waits_for_line = step < self.scripted && keys.contains_key("after");
        let is_early = ["while-forming", "before"]
            .iter()
            .any(|it| keys.get(*it) == Some(&Value::Boolean(true)));
        if !waits_for_line && !is_early && !keys.is_empty() {
            let (at_us, jitter_us) = (began.time_ms * 1000, 0);
            transcript.set_trigger(step, &Trigger::At { at_us, jitter_us });
        }
        name_targets(Arc::make_mut(&mut transcript.steps[step]), &began.nodes);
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
