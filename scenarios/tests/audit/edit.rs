//! The drill of a run, with a cause removed. An edit gives `None` if a drill cannot say it, as for one fault of the weather.

use redrill_sim::trace::Event;
use toml::{Table, Value};

use crate::run::{Run, parse, try_parse};

const TRIGGER_KEYS: [&str; 7] = ["at", "then", "after", "nth", "delay", "jitter", "before"];

pub(crate) struct Edit<'r> {
    run: &'r Run,
    pub(crate) keys: Table,
}

fn time(ms: f64) -> Value {
    format!("{}ms", ms.max(0.0).floor()).into()
}

impl<'r> Edit<'r> {
    pub(crate) fn of(run: &'r Run) -> Self {
        let mut keys: Table = run.case.to_string().parse().unwrap();
        keys.insert(
            "duration".into(),
            time(parse(&run.case, &keys.to_string()).scenario().duration_us as f64 / 1000.0),
        );
        keys.entry("step").or_insert(Value::Array(Vec::new()));
        Self { run, keys }
    }

    pub(crate) fn run(&self) -> Option<Run> {
        let text = self.keys.to_string();
        let drill = try_parse(&self.run.case, &text)
            .ok()?
            .jobs(1)
            .seed(self.run.case.seed);
        Some(Run::judge(
            &self.run.case,
            crate::run::try_simulate(&self.run.case, &drill)?,
        ))
    }

    pub(crate) fn table(&mut self, name: &str) -> &mut Table {
        self.keys
            .entry(name)
            .or_insert(Table::new().into())
            .as_table_mut()
            .unwrap()
    }

    pub(crate) fn steps(&mut self) -> impl Iterator<Item = &mut Table> {
        self.keys["step"]
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .filter_map(Value::as_table_mut)
    }

    /// `each` and the states of nodes make steps that the text lacks.
    fn step(&mut self, index: u16) -> Option<&mut Table> {
        let has_each = self
            .steps()
            .take(usize::from(index) + 1)
            .any(|step| step.contains_key("each"));
        self.steps().nth(index.into()).filter(|_| !has_each)
    }

    pub(crate) fn drop_step(&mut self, index: u16) -> Option<()> {
        self.step(index).map(disarm)
    }

    pub(crate) fn drop_steps_with(&mut self, words: &str) {
        self.keys
            .retain(|key, value| key != "weather" || !value.to_string().contains(words));
        self.steps()
            .filter(|step| step.to_string().contains(words))
            .for_each(disarm);
    }

    /// For all nodes and all the time.
    pub(crate) fn set(&mut self, directive: &str, value: &str) {
        self.drop_steps_with(directive);
        let config = self.table("config");
        for own in config.iter_mut().filter_map(|(_, own)| own.as_table_mut()) {
            own.remove(directive);
        }
        config.insert(directive.into(), value.into());
    }

    pub(crate) fn keep_files(&mut self) {
        self.keys.remove("next-start");
        self.steps().for_each(|step| drop(step.remove("disk")));
        if self.keys.contains_key("supervisor") {
            self.table("supervisor").remove("volume");
        }
        self.drop_steps_with(" disk = ");
    }

    /// Nothing changes before that time.
    pub(crate) fn set_at(&mut self, at_ms: f64, settings: &str) {
        let step = format!(
            "at = {}\nrun = 'CONFIG SET {settings}'\non = 'all'\noptional = true",
            time(at_ms)
        );
        self.keys["step"]
            .as_array_mut()
            .unwrap()
            .push(step.parse::<Table>().unwrap().into());
    }

    /// Keeps the faults of a moment for `more_ms`, and drops all later ones.
    pub(crate) fn hold(&mut self, at_ms: f64, more_ms: f64) -> Option<()> {
        let run = self.run;
        if run.log.faults.iter().any(|fault| fault.step.is_none()) {
            return None;
        }
        self.keys.remove("weather");
        self.keys.insert("duration".into(), time(at_ms + more_ms));
        for index in 0..self.steps().count() as u16 {
            let end = run
                .trace
                .records
                .iter()
                .find(|record| record.event == Event::FaultEnded { step: index });
            let step = self.step(index)?;
            match run.log.began(index).filter(|began| *began <= at_ms) {
                None => {
                    *step = Table::from_iter([("at".into(), time(at_ms))]);
                    disarm(step);
                }
                Some(began) if end.is_none_or(|end| run.ms(end.at_us) > at_ms) => {
                    let lengths = step
                        .iter_mut()
                        .filter(|(key, _)| ["for", "restart-after"].contains(&key.as_str()));
                    lengths.for_each(|(_, length)| *length = time(at_ms + more_ms + 10.0 - began));
                }
                Some(_) => {}
            }
        }
        Some(())
    }

    /// No fault up to a time hits these nodes. One that has hit `victim` too now hits only that.
    pub(crate) fn spare(
        &mut self,
        nodes: &[u16],
        victim: Option<u16>,
        until_ms: f64,
    ) -> Option<()> {
        let log = &self.run.log;
        let is_spared = |node: &u16| nodes.contains(node) && Some(*node) != victim;
        let faults: Vec<_> = log
            .faults
            .iter()
            .filter(|fault| fault.at <= until_ms && fault.nodes.iter().any(is_spared))
            .collect();
        for fault in &faults {
            let step = self.step(fault.step?)?;
            let Some(victim) = victim.filter(|victim| fault.nodes.contains(victim)) else {
                disarm(step);
                continue;
            };
            let key = ["crash", "stall", "cut", "partition", "block"]
                .into_iter()
                .find(|key| step.remove(*key).is_some())?;
            let key = if fault.kind.affects_links() {
                "cut"
            } else {
                key
            };
            step.insert(key.into(), log.name(victim).into());
        }
        faults.first().map(drop)
    }
}

/// The step stays, so that the others keep their numbers, times and random choices.
fn disarm(step: &mut Table) {
    step.retain(|key, _| TRIGGER_KEYS.contains(&key));
    step.extend(
        "run = 'PING'\non = 'm1'\noptional = true"
            .parse::<Table>()
            .unwrap(),
    );
}
