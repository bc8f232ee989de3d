//! A generated drill, and its text. If a field is `None`, the drill omits that key, so the default applies.

use std::fmt;
use std::ops::RangeInclusive;

use crate::actions::MASTER_FAULTS;
use crate::relations::Relation;

#[derive(Clone, Debug, Default)]
pub(crate) struct Case {
    pub(crate) seed: u64,
    pub(crate) server: Option<String>,
    pub(crate) masters: Option<u32>,
    pub(crate) replicas: Option<u32>,
    pub(crate) zones: Option<usize>,
    /// With these, the drill lists three masters and their replicas.
    pub(crate) node_keys: Option<String>,
    pub(crate) timeout_ms: Option<u32>,
    pub(crate) settings: Vec<String>,
    pub(crate) limits: Vec<String>,
    pub(crate) steps: Vec<Step>,
    pub(crate) preparation: Option<&'static str>,
    /// From the start of the last step to the end of the drill.
    pub(crate) tail_ms: Option<u32>,
    pub(crate) relation: Relation,
}

/// Its times suit a node-timeout of 2 s, and grow with a longer one.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) action: &'static str,
    pub(crate) when: When,
    pub(crate) shard: u32,
    /// Since the start of the step before, so faults can overlap.
    pub(crate) delay_ms: u32,
    /// `None`: until the drill ends.
    pub(crate) length_ms: Option<u32>,
    /// A fault that flaps returns after each of these times.
    pub(crate) pauses_ms: Vec<u32>,
    pub(crate) expect: Option<&'static str>,
}

/// The keys of a trigger, or of a rate.
#[derive(Clone, Debug)]
pub(crate) enum When {
    Step(String),
    Weather(String),
}

/// One `[[step]]` of the drill, or one table of its weather.
struct Table {
    at_ms: u32,
    lines: String,
}

impl Step {
    /// Whether it is a step at a fixed time that takes one master away.
    pub(crate) fn hits_one_master(&self) -> bool {
        MASTER_FAULTS.contains(&self.action)
            && matches!(&self.when, When::Step(trigger) if trigger.starts_with("at"))
    }

    fn tables(&self, mut at_ms: u32, scale: u32) -> Vec<Table> {
        let mut parts = self.action.split(" | ");
        let action = parts.next().unwrap();
        let table = |lines: &str, at_ms: u32, length_ms: u32| {
            let times = [
                ("$AT", at_ms),
                ("$FOR", length_ms),
                ("$DELAY", self.delay_ms),
            ];
            let fill = |lines: String, (name, ms): (&str, u32)| {
                lines.replace(name, &format!("'{}ms'", ms * scale))
            };
            Table {
                at_ms,
                lines: times.into_iter().fold(lines.to_owned(), fill),
            }
        };
        let mut lines = match &self.when {
            When::Step(trigger) => format!("[[step]]; {trigger}; {action}"),
            When::Weather(rate) => {
                let lines = if action.starts_with('[') {
                    format!("{action}; {rate}")
                } else {
                    format!(
                        "[[weather.fault]]; {}; {rate}",
                        action.replace("restart-after", "for")
                    )
                };
                return vec![table(&lines, at_ms, self.length_ms.unwrap_or(6000))];
            }
        };
        lines.extend(self.expect.map(|expect| format!("; expect = '{expect}'")));
        // A stall must have a length.
        let Some(length_ms) = self
            .length_ms
            .or(action.starts_with("stall").then_some(6000))
        else {
            let endless: Vec<_> = lines
                .split("; ")
                .filter(|line| !line.contains("$FOR"))
                .collect();
            return vec![table(&endless.join("; "), at_ms, 0)];
        };
        let undo = parts
            .next()
            .map(|undo| format!("[[step]]; at = $AT; {undo}"));
        let mut tables = Vec::new();
        for pause_ms in self.pauses_ms.iter().chain(&[0]) {
            tables.push(table(&lines, at_ms, length_ms));
            at_ms += length_ms;
            tables.extend(undo.as_ref().map(|undo| table(undo, at_ms, 0)));
            at_ms += pause_ms;
        }
        tables
    }
}

impl Case {
    /// Reads a drill as the audit has printed it.
    pub(crate) fn written(text: &str) -> Self {
        let mut case = Self::default();
        for line in text.lines() {
            if let Some(rest) = line.strip_prefix("# --seed ") {
                case.seed = rest.split(';').next().unwrap().parse().unwrap();
            } else if let Some(ms) = line.strip_prefix("config.cluster-node-timeout = ") {
                case.timeout_ms = Some(ms.parse().unwrap());
            } else if let Some(limit) = line.strip_prefix("expect.") {
                case.limits.push(limit.to_owned());
            } else {
                case.settings.push(line.to_owned());
            }
        }
        case
    }

    /// Whether a setting or an action contains this text.
    pub(crate) fn has(&self, text: &str) -> bool {
        self.settings
            .iter()
            .chain(&self.node_keys)
            .any(|setting| setting.contains(text))
            || self.steps.iter().any(|step| step.action.contains(text))
    }

    pub(crate) fn node_timeout_ms(&self) -> u32 {
        self.timeout_ms.unwrap_or(15_000)
    }

    pub(crate) fn client_timeout_ms(&self) -> f64 {
        if self.has("timeout = '2s'") {
            2000.0
        } else {
            500.0
        }
    }

    /// The node-timeout in force is in this range. A restart undoes `CONFIG SET` on one node.
    pub(crate) fn timeouts_ms(&self) -> RangeInclusive<f64> {
        let first = f64::from(self.node_timeout_ms());
        if self.has("cluster-node-timeout 1500") {
            first.min(1500.0)..=first.max(1500.0)
        } else {
            first..=first
        }
    }

    /// One short fault of a master among six nodes, with a relation that needs no further run.
    pub(crate) fn is_small(&self) -> bool {
        self.masters() == 3
            && self.replicas() == 1
            && self.scale() == 1
            && self.tables().len() == 1
            && self.steps[0].hits_one_master()
            && matches!(self.relation, Relation::Renamed | Relation::Page)
    }

    /// The same drill with another `duration`.
    pub(crate) fn lasting(&self, ms: f64) -> Self {
        let mut case = self.clone();
        case.tail_ms = None;
        case.settings.push(format!("duration = '{ms:.0}ms'"));
        case
    }

    fn masters(&self) -> u32 {
        self.masters
            .filter(|_| self.node_keys.is_none())
            .unwrap_or(3)
    }

    fn replicas(&self) -> u32 {
        self.replicas
            .filter(|_| self.node_keys.is_none())
            .unwrap_or(1)
    }

    fn scale(&self) -> u32 {
        (self.node_timeout_ms() / 2500).max(1)
    }

    fn tables(&self) -> Vec<Table> {
        let letter = if self.replicas() > 1 { "a" } else { "" };
        let mut at_ms = 1500;
        let mut tables = Vec::new();
        for step in &self.steps {
            if !tables.is_empty() {
                at_ms += step.delay_ms;
            }
            for mut table in step.tables(at_ms, self.scale()) {
                table.lines = (table.lines)
                    .replace("$M", &format!("m{}", step.shard))
                    .replace("$N", &format!("m{}", step.shard % self.masters() + 1))
                    .replace("$R", &format!("r{}{letter}", step.shard));
                tables.push(table);
            }
        }
        tables
    }

    /// The drill without its steps and limits.
    pub(crate) fn cluster(&self) -> String {
        let mut lines = Vec::new();
        if let Some(keys) = &self.node_keys {
            lines.push(node_list(keys));
        } else {
            lines.extend(
                self.masters
                    .map(|count| format!("cluster.masters = {count}")),
            );
            lines.extend(
                self.replicas
                    .map(|count| format!("cluster.replicas-per-master = {count}")),
            );
        }
        let zones = self.zones.filter(|_| !self.has("cluster.hosts"));
        lines.extend(zones.map(|count| format!("cluster.zones = {:?}", &["a", "b", "c"][..count])));
        lines.extend(
            self.timeout_ms
                .map(|ms| format!("config.cluster-node-timeout = {ms}")),
        );
        lines.extend(
            self.settings
                .iter()
                .map(|setting| setting.replace("; ", "\n")),
        );
        lines.join("\n")
    }
}

/// `keys` is an entry of `NODE_KEYS`.
fn node_list(keys: &str) -> String {
    let (special, keys) = keys.split_once(": ").unwrap();
    let roles = [
        ("m1", Some("slots = '0-5460'")),
        ("m2", Some("slots = '5461-10922'")),
        ("m3", Some("slots = '10923-16383'")),
        ("r1", Some("replica-of = 'm1'")),
        ("r2", Some("replica-of = 'm2'")),
        ("r3", Some("replica-of = 'm3'")),
        ("s1", None),
    ];
    let mut text = "cluster.node = [\n".to_owned();
    for (host, (name, role)) in (1..).zip(roles) {
        let own: Vec<_> = role
            .into_iter()
            .chain((name == special).then_some(keys))
            .collect();
        if !own.is_empty() {
            text += &format!(
                "  {{ name = '{name}', address = '192.0.2.{host}:6379', {} }},\n",
                own.join(", ")
            );
        }
    }
    text + "]"
}

impl fmt::Display for Case {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tables = self.tables();
        writeln!(out, "# --seed {}; relation: {:?}", self.seed, self.relation)?;
        if let Some(tail_ms) = self.tail_ms {
            let last_ms = tables.iter().map(|table| table.at_ms).fold(1500, u32::max);
            writeln!(out, "duration = '{}ms'", (last_ms + tail_ms) * self.scale())?;
        }
        for limit in &self.limits {
            writeln!(out, "expect.{limit}")?;
        }
        writeln!(out, "{}", self.cluster())?;
        let preparation = self.preparation.map(|keys| format!("[[step]]; {keys}"));
        for lines in tables
            .into_iter()
            .map(|table| table.lines)
            .chain(preparation)
        {
            writeln!(out, "\n{}", lines.replace("; ", "\n"))?;
        }
        Ok(())
    }
}
