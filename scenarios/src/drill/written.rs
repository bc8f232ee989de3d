//! Drills that are written in Rust instead of TOML.

use std::fmt;

use toml::{Table, Value};

use super::values::DrillValue;

/// A drill written in Rust. It has the same keys, the same checks and the same messages as a drill file.
///
/// ```
/// use redrill::{NewDrill, NewStep};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let drill = NewDrill::new()
///     .set("duration", "20s")
///     .set("cluster.replicas-per-master", 2)
///     .set("config.cluster-node-timeout", 2000)
///     .step(NewStep::new("crash", "m1").at("3s").set("expect", "failover"))
///     .set("expect.failover-time", "max < 5s")
///     .build()?;
/// drill.run()?.assert_valid();
/// # Ok(())
/// # }
/// ```
#[derive(Clone, PartialEq, Debug, Default)]
pub struct NewDrill {
    table: Table,
    steps: Vec<Table>,
}

/// A step of a [`NewDrill`], or of a [script](crate::SteeredCluster::step).
#[derive(Clone, PartialEq, Debug)]
pub struct NewStep(Table);

impl NewDrill {
    /// A drill with the default cluster and load, and no steps.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Sets a value, such as `cluster.masters` or `config.cluster-node-timeout`. The keys are those of a drill file.
    #[must_use]
    pub fn set<Kind>(mut self, path: &str, value: impl DrillValue<Kind>) -> Self {
        insert(&mut self.table, path, value.into_toml());
        self
    }

    pub(crate) fn with_keys(mut self, keys: &Table) -> Self {
        self.table.extend(keys.clone());
        self
    }

    /// Its passwords get the same stand-ins as those of the cluster.
    pub(crate) fn with_stand_ins(mut self, mut cluster: Table) -> Self {
        let keys = [&mut cluster, &mut self.table];
        super::stand_ins::replace_in_all(keys.into_iter().chain(&mut self.steps));
        self
    }

    /// Adds a step.
    #[must_use]
    pub fn step(mut self, step: NewStep) -> Self {
        self.steps.push(step.0);
        self
    }

    /// The drill as the text of a drill file.
    #[must_use]
    pub fn text(&self) -> String {
        let mut drill = self.table.clone();
        if !self.steps.is_empty() {
            let steps = self.steps.iter().cloned().map(Value::Table);
            drill.insert("step".to_owned(), Value::Array(steps.collect()));
        }
        drill.to_string()
    }
}

impl NewStep {
    /// A step with its action and target: `NewStep::new("crash", "m1")`.
    #[must_use]
    pub fn new<Kind>(action: &str, target: impl DrillValue<Kind>) -> Self {
        Self(Table::new()).set(action, target)
    }

    /// When the step runs, after the cluster has formed.
    #[must_use]
    pub fn at(self, time: &str) -> Self {
        self.set("at", time)
    }

    /// Sets another key of the step, such as `for`, or `degrade.loss` within a table.
    #[must_use]
    pub fn set<Kind>(mut self, key: &str, value: impl DrillValue<Kind>) -> Self {
        insert(&mut self.0, key, value.into_toml());
        self
    }
}

/// The content of its `[[step]]` table.
impl fmt::Display for NewStep {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A value prints in one line. The header of a table would end the step.
        for (key, value) in &self.0 {
            writeln!(formatter, "{} = {value}", Value::from(key.as_str()))?;
        }
        Ok(())
    }
}

fn insert(mut table: &mut Table, path: &str, value: Value) {
    let (tables, key) = path.rsplit_once('.').unwrap_or(("", path));
    for name in tables.split('.').filter(|name| !name.is_empty()) {
        let inner = table.entry(name).or_insert_with(|| Table::new().into());
        if !inner.is_table() {
            // A later value replaces an earlier one, as everywhere.
            *inner = Table::new().into();
        }
        let Value::Table(inner) = inner else {
            return;
        };
        table = inner;
    }
    table.insert(key.to_owned(), value);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Drill;

    #[test]
    fn a_drill_in_rust_is_the_same_as_in_toml() {
        let drill = NewDrill::new()
            .set("config.cluster-node-timeout", 2000)
            .step(NewStep::new("crash", "m1").at("3s"))
            .set("duration", "20s");
        let text = "duration = \"20s\"\n[config]\ncluster-node-timeout = 2000\n[[step]]\nat = \"3s\"\ncrash = \"m1\"";
        let [written, read] = [drill.build().unwrap(), Drill::parse(text).unwrap()];
        assert_eq!(written.describe(), read.describe());
    }

    #[test]
    fn a_wrong_key_has_the_same_message_as_in_toml() {
        let error = NewDrill::new()
            .set("cluster.mastres", 3)
            .build()
            .unwrap_err();
        assert!(
            error.to_string().contains("did you mean `masters`?"),
            "{error}"
        );
    }
}
