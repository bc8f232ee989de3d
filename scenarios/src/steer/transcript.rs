//! The drill that a steered run has become.

use std::sync::Arc;

use redrill_sim::scenario::Trigger;
use toml::{Table, Value};

/// The keys of a step that say when it runs.
const TRIGGER: [&str; 7] = [
    "at",
    "then",
    "jitter",
    "after",
    "nth",
    "delay",
    "while-forming",
];

/// The keys of a drill, with the steps that were added.
#[derive(Clone, Debug)]
pub struct Transcript {
    /// All but the steps.
    keys: Arc<Table>,
    /// By their numbers in the event log. A step that redrill derives from other keys has an empty table.
    pub steps: Vec<Arc<Table>>,
}

impl Transcript {
    pub(crate) fn of(mut keys: Table) -> Self {
        let steps = keys.remove("step");
        let steps = steps.iter().filter_map(Value::as_array).flatten();
        let steps = steps.filter_map(Value::as_table).cloned().map(Arc::new);
        Self {
            steps: steps.collect(),
            keys: Arc::new(keys),
        }
    }

    /// All keys but the steps.
    pub(crate) fn keys(&self) -> &Table {
        &self.keys
    }

    /// Replaces the keys that say when a step runs. A jitter must have been drawn.
    pub fn set_trigger(&mut self, step: usize, trigger: &Trigger) {
        let mut keys = trigger_keys(trigger);
        let action = Table::clone(&self.steps[step]).into_iter();
        keys.extend(action.filter(|(key, _)| !TRIGGER.contains(&key.as_str())));
        self.steps[step] = Arc::new(keys);
    }

    pub(super) fn set_length(&mut self, step: usize, length_us: u64) {
        let keys = Arc::make_mut(&mut self.steps[step]);
        keys.remove("restart-after");
        keys.insert("for".to_owned(), time(length_us));
    }

    /// The keys of the whole drill.
    #[must_use]
    pub fn drill(&self, duration_us: u64) -> Table {
        let mut drill = Table::clone(&self.keys);
        drill.insert("duration".to_owned(), time(duration_us));
        let written = self.steps.iter().filter(|keys| !keys.is_empty());
        let steps: Vec<Value> = written.map(|keys| Table::clone(keys).into()).collect();
        if !steps.is_empty() {
            drill.insert("step".to_owned(), steps.into());
        }
        drill
    }
}

fn trigger_keys(trigger: &Trigger) -> Table {
    let mut keys = Table::new();
    let mut set = |key: &str, value: Value| keys.insert(key.to_owned(), value);
    if let Trigger::At { at_us, .. } = *trigger {
        set("at", time(at_us));
    } else if let Trigger::After {
        text,
        nth,
        delay_us,
    } = trigger
    {
        set("after", text.as_str().into());
        set("nth", (*nth).into());
        if *delay_us > 0 {
            set("delay", time(*delay_us));
        }
    }
    keys
}

fn time(us: u64) -> Value {
    crate::drill::values::exact_time(us.into()).into()
}
