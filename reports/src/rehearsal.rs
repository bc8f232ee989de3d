//! The result of a rehearsal: what each usual failure does to a cluster, and what to fix first.

use serde::Serialize;

use crate::lead::{Lead, Spread, lost_writes};
use crate::measures::Measures;
use crate::summary::DrillOutcome;
use crate::table::{Side, Table};
use crate::text::{TERMINAL_WIDTH, counted, rough_time, wrapped};

/// Version of the JSON.
pub const SCHEMA_VERSION: u32 = 1;

/// The rest is on the page.
const MOST_ON_SCREEN: usize = 3;

/// Longest name of a failure in the terminal.
const NAME_COLUMNS: usize = 34;

#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Rehearsal {
    pub schema_version: u32,
    /// Such as `6 nodes in 3 zones, redis-7.0, node-timeout 15 s`.
    pub cluster: String,
    /// What the result depends on, although the cluster's file does not say it.
    pub assumed: Vec<String>,
    pub failures: Vec<Rehearsed>,
}

/// One failure, with all its seeds.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Rehearsed {
    pub name: String,
    /// The command that repeats its runs.
    pub command: String,
    /// The report of its worst seed, relative to the page.
    pub report: Option<String>,
    pub runs: usize,
    pub stop: Stop,
    pub loss: Loss,
    /// A broken invariant.
    pub broken: Option<String>,
    /// What happened in the worst seed.
    pub explanation: Option<String>,
    pub fix: Option<String>,
    pub afterwards: Option<Afterwards>,
}

/// How long writes stop. Later ones are worse.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug, Serialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum Stop {
    Unknown,
    Ends { worst_ms: f64, typical_ms: f64 },
    UntilItReturns,
    UntilRepaired,
}

/// Later ones are worse.
#[derive(Clone, Copy, PartialEq, PartialOrd, Debug, Serialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum Loss {
    Nothing,
    Unknown,
    /// The writes to a shard in this time, in the worst seed.
    Writes {
        ms: f64,
    },
    /// Everything that a shard had not saved.
    Unsaved,
    /// All data of a shard.
    Shard,
}

/// A failure that the cluster survived before, but not with the roles that remain after this one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Afterwards {
    pub risk: String,
    /// The commands that restore the roles.
    pub restore: Vec<String>,
}

impl Stop {
    /// `outlasts_ms` is less than the time for which the fault lasted, and more than any failover takes.
    #[must_use]
    pub fn of(runs: &[&Measures], outlasts_ms: f64) -> Self {
        let Some(stops) = Spread::of_stops(runs) else {
            return Self::Unknown;
        };
        let mut aftermaths = runs.iter().filter_map(|it| it.aftermath.as_ref());
        let mut unresolved = runs.iter().flat_map(|it| it.unresolved_outages());
        if aftermaths.any(|it| it.is_down) {
            Self::UntilRepaired
        } else if unresolved.any(|it| it.lasted_ms > outlasts_ms) {
            Self::UntilItReturns
        } else if stops.worst.at_least {
            Self::Unknown
        } else {
            let (worst_ms, typical_ms) = (stops.worst.value, stops.typical_ms);
            Self::Ends {
                worst_ms,
                typical_ms,
            }
        }
    }

    /// Typically, and at worst.
    #[must_use]
    pub fn cells(self) -> [String; 2] {
        let time = |ms: f64| {
            if ms > 0.0 {
                rough_time(ms)
            } else {
                "none".to_owned()
            }
        };
        match self {
            Self::Ends {
                worst_ms,
                typical_ms,
            } => [typical_ms, worst_ms].map(time),
            Self::Unknown => ["", "unknown"].map(str::to_owned),
            Self::UntilItReturns => ["", "until back"].map(str::to_owned),
            Self::UntilRepaired => ["", "until repair"].map(str::to_owned),
        }
    }
}

impl Loss {
    /// `rate` is that of the writes to one shard, per second. Without `has_files`, a node that restarts is empty.
    #[must_use]
    pub fn of(runs: &[&Measures], rate: f64, has_files: bool) -> Self {
        let lost = lost_writes(runs);
        let by_restart = runs.iter().any(|it| it.lost_by_cause.contains_key("A4"));
        match (by_restart, lost.value > 0.0) {
            (true, _) if has_files => Self::Unsaved,
            (true, _) => Self::Shard,
            (false, true) => Self::Writes {
                ms: lost.value / rate * 1000.0,
            },
            (false, false) if lost.at_least => Self::Unknown,
            (false, false) => Self::Nothing,
        }
    }

    #[must_use]
    pub fn words(self) -> String {
        match self {
            Self::Nothing => "none seen".to_owned(),
            Self::Unknown => "unknown".to_owned(),
            Self::Writes { ms } => format!("{} of writes", rough_time(ms)),
            Self::Unsaved => "unsaved writes".to_owned(),
            Self::Shard => "a whole shard".to_owned(),
        }
    }
}

impl Rehearsed {
    /// Lost data cannot be brought back, so they come before a cluster that is down.
    fn rank(&self) -> (bool, bool, bool, bool) {
        let stays_down = self.stop > Stop::UntilItReturns;
        let waits = self.stop >= Stop::UntilItReturns;
        (
            self.broken.is_some(),
            self.loss == Loss::Shard,
            stays_down,
            waits,
        )
    }

    pub(crate) fn is_serious(&self) -> bool {
        self.rank() != Default::default()
    }
}

impl Rehearsal {
    /// A finding is no failure of the command. A broken invariant is one, and so is a failure without any result.
    #[must_use]
    pub fn outcome(&self) -> DrillOutcome {
        let of = |it: &Rehearsed| match (&it.broken, it.stop) {
            (Some(_), _) => DrillOutcome::InvariantBroken,
            (None, Stop::Unknown) => DrillOutcome::Inconclusive,
            (None, _) => DrillOutcome::Pass,
        };
        self.failures
            .iter()
            .map(of)
            .max()
            .unwrap_or(DrillOutcome::Inconclusive)
    }

    /// The most important first, each with the first failure that it is for.
    #[must_use]
    pub fn fixes(&self) -> Vec<String> {
        let mut failures = Vec::from_iter(&self.failures);
        failures.sort_by_key(|it| std::cmp::Reverse(it.rank()));
        let mut seen = std::collections::BTreeSet::new();
        let fixes = failures.into_iter().filter_map(|it| {
            let fix = it.broken.as_ref().or(it.fix.as_ref())?;
            seen.insert(fix)
                .then(|| format!("If {}: {}.", it.name, fix.trim_end_matches('.')))
        });
        fixes.collect()
    }

    /// Each risk once, with the first failure that leaves it.
    #[must_use]
    pub fn risks(&self) -> Vec<(String, &[String])> {
        let mut seen = std::collections::BTreeSet::new();
        let risks = self.failures.iter().filter_map(|it| {
            let Afterwards { risk, restore } = it.afterwards.as_ref()?;
            seen.insert(risk).then(|| {
                (
                    format!("After {} and is back, {risk}.", it.name),
                    &restore[..],
                )
            })
        });
        risks.collect()
    }

    #[must_use]
    pub fn lead(&self) -> Lead {
        let all = counted(self.failures.len() as u64, "usual failure");
        let serious = self.failures.iter().filter(|it| it.is_serious()).count();
        let worst = |one: &&Rehearsed, other: &&Rehearsed| {
            one.stop
                .partial_cmp(&other.stop)
                .unwrap_or(std::cmp::Ordering::Equal)
        };
        let longest = self.failures.iter().max_by(worst);
        let most = self
            .failures
            .iter()
            .reduce(|one, other| if other.loss > one.loss { other } else { one });
        let runs: usize = self.failures.iter().map(|it| it.runs).sum();
        let with_cause = |words: String, it: &Rehearsed| format!("{words}, if {}", it.name);
        Lead {
            headline: match (self.outcome(), serious) {
                (DrillOutcome::InvariantBroken, _) => {
                    format!("An invariant broke in one of {all}.")
                }
                (DrillOutcome::Inconclusive, 0) => format!("Some of {all} could not be measured."),
                (_, 0) => format!("The cluster gets over all {all} by itself."),
                (_, serious) => {
                    format!("In {serious} of {all}, the cluster stays down or loses a whole shard.")
                }
            },
            is_alarm: serious > 0,
            writes_stopped: longest.map_or_else(String::new, |it| {
                with_cause(format!("at worst {}", it.stop.cells()[1]), it)
            }),
            data_lost: most.map_or_else(String::new, |it| match it.loss {
                Loss::Nothing => it.loss.words(),
                Loss::Unknown | Loss::Writes { .. } | Loss::Unsaved | Loss::Shard => {
                    with_cause(it.loss.words(), it)
                }
            }),
            to_do: (self.fixes().into_iter().next())
                .unwrap_or_else(|| "Nothing needs to be fixed first.".to_owned()),
            basis: format!(
                "This is a simulation of {}: {}.",
                self.cluster,
                counted(runs as u64, "run")
            ),
        }
    }

    /// For the terminal.
    #[must_use]
    pub fn text(&self) -> String {
        let line = |text: &str| wrapped(text, TERMINAL_WIDTH) + "\n";
        let lead = self.lead();
        let mut table = Table::new(&[
            ("if", Side::Left),
            ("writes stop", Side::Right),
            ("at worst", Side::Right),
            ("lost", Side::Left),
        ]);
        for it in &self.failures {
            let [typical, worst] = it.stop.cells();
            let mut name: String = it.name.chars().take(NAME_COLUMNS).collect();
            if name.len() < it.name.len() {
                name.pop();
                name.push('…');
            }
            table.row(vec![name, typical, worst, it.loss.words()]);
        }
        let mut text = line(&lead.headline) + &line(&lead.basis) + "\n" + &table.render("  ");
        let mut section = |title: &str, items: Vec<String>| {
            if !items.is_empty() {
                let more = items.len().saturating_sub(MOST_ON_SCREEN);
                text += &format!("\n{title}\n{}", items[..items.len() - more].concat());
                text.extend((more > 0).then(|| format!("  and {more} more on the page\n")));
            }
        };
        let indented = |it: &String| line(&format!("  {it}"));
        section("Fix first", self.fixes().iter().map(indented).collect());
        let risks = self.risks();
        let first = risks.first().map(|(risk, restore)| {
            let commands = restore.iter().map(|it| format!("    {it}\n"));
            let others =
                (risks.len() > 1).then(|| format!("  The page has {} more.\n", risks.len() - 1));
            indented(&format!("{risk} To restore the roles:"))
                + &commands.chain(others).collect::<String>()
        });
        section("Afterwards", Vec::from_iter(first));
        section("Assumed", self.assumed.iter().map(indented).collect());
        text
    }
}
