//! The result of `redrill run --what-helps`.

mod harm;
mod objections;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use redrill_sim::words::list;
use serde::Serialize;

pub use self::harm::Harm;
pub use self::harm::Reduction;
pub use self::objections::{Neighbour, Objection, restart_loss};
use crate::results::measures::Value;
use crate::results::summary::command_line;
use crate::text::table::{Side, Table};
use crate::text::{TERMINAL_WIDTH, counted, labelled};

/// The table has them only if a remedy changes them.
const FURTHER_COLUMNS: [(Harm, &str); 3] = [
    (Harm::FailedOperations, "failed"),
    (Harm::FailoversWithoutCrash, "failovers"),
    (Harm::FailedCode, "code fails"),
];

/// Single changes that reduce the harm of a drill. It prints as the terminal shows it.
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Remedies {
    /// At most four, the best first.
    pub remedies: Vec<Remedy>,
    /// The titles of all changes that ran. It is empty if the drill has no harm.
    pub tried: Vec<String>,
    /// Those that helped at first, but whose harm is too rare to confirm that.
    pub unconfirmed: Vec<String>,
    /// For each change that helps only in this very drill, a sentence that says why.
    pub not_advised: Vec<String>,
    /// The fresh seeds behind all means. It is empty if no change helped at first.
    pub seeds: Range<u64>,
    /// The means of the unchanged drill.
    pub as_it_is: BTreeMap<Harm, Value>,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Remedy {
    pub title: String,
    /// How it works, as a sentence.
    pub how: String,
    /// Each is a value for `--set`, or for `Drill::set`.
    pub set: Vec<String>,
    pub means: BTreeMap<Harm, Value>,
    pub reduces: Vec<Harm>,
    pub increases: Vec<Harm>,
    /// What it makes worse with shorter and longer faults, and in the usual failures of a rehearsal, as sentences.
    pub prices: Vec<String>,
    /// Those of the prices that are in lost data.
    pub losses: Vec<String>,
    /// What no run shows.
    pub cautions: Vec<String>,
}

/// Where the sentences of a remedy stand. Each figure stands once.
#[derive(Clone, Copy)]
pub(crate) enum Place {
    BelowTable,
    /// Beside the figures of one run, today's mean would be a second figure for the same thing.
    BesideRun,
}

impl Remedies {
    #[must_use]
    pub fn text(&self, has_details: bool) -> String {
        let mut text = if self.remedies.is_empty() {
            labelled("", &self.headline())
        } else {
            self.table() + "\n"
        };
        for (number, remedy) in (1..).zip(&self.remedies) {
            text += &self.lines_of(number, remedy, has_details);
        }
        if !self.not_advised.is_empty() {
            text += if self.remedies.is_empty() { "" } else { "\n" };
            text.extend(
                self.not_advised
                    .iter()
                    .map(|why| labelled("", &format!("Not advised: {why}"))),
            );
        }
        text.extend(self.not_confirmed().map(|words| labelled("", &words)));
        if has_details && !self.tried.is_empty() {
            text += &labelled("", &format!("Tried: {}.", self.tried.join("; ")));
        }
        if has_details && !self.remedies.is_empty() {
            text += &labelled(
                "",
                &format!("The averages are those of --seeds {:?}.", self.seeds),
            );
        }
        text
    }

    pub(crate) fn not_confirmed(&self) -> Option<String> {
        let changes = self.unconfirmed.join("; ");
        (!changes.is_empty())
            .then(|| format!("Not confirmed, because too few runs differ: {changes}."))
    }

    pub(crate) fn headline(&self) -> String {
        let tried = counted(self.tried.len() as u64, "change");
        if self.tried.is_empty() {
            format!(
                "No change was tried: the runs show no lost write, no {} ms without service, and fewer than {} failed commands.",
                Harm::OutageMs.least(),
                Harm::FailedOperations.least()
            )
        } else if !self.remedies.is_empty() {
            format!(
                "What would help (averages of {} runs)",
                self.seeds.end - self.seeds.start
            )
        } else if !self.not_advised.is_empty() {
            format!("Nothing that was tried can be advised ({tried}).")
        } else if self.unconfirmed.is_empty() {
            format!("Nothing that was tried helps ({tried}).")
        } else {
            format!("None of {tried} is certain to help.")
        }
    }

    /// `the outage to 3 s`
    pub(crate) fn changes(&self, remedy: &Remedy, harms: &[Harm], place: Place) -> String {
        let each = harms.iter().filter_map(|harm| {
            let name = harm.name();
            let [before, after] =
                [&self.as_it_is, &remedy.means].map(|means| harm.words(means[harm]));
            match place {
                Place::BesideRun => Some(format!("{name} to {after}")),
                Place::BelowTable if self.has_column(*harm) => Some(name.to_owned()),
                Place::BelowTable
                    if *harm == Harm::OutageMs && harms.contains(&Harm::WriteGapMs) =>
                {
                    None
                }
                Place::BelowTable => Some(format!("{name} from {before} to {after}")),
            }
        });
        list(&each.collect::<Vec<_>>())
    }

    fn has_column(&self, harm: Harm) -> bool {
        let changes =
            |remedy: &Remedy| remedy.reduces.contains(&harm) || remedy.increases.contains(&harm);
        matches!(harm, Harm::WriteGapMs | Harm::LostWrites)
            || harm != Harm::OutageMs && self.remedies.iter().any(changes)
    }

    /// Sentences: all about lost data, the worst price in other failures, and what gets worse in the drill. Then those that
    /// can be folded.
    pub(crate) fn prices(&self, remedy: &Remedy, place: Place) -> [Vec<String>; 2] {
        let (lost, others) = remedy
            .increases
            .iter()
            .partition(|harm| **harm == Harm::LostWrites);
        let elsewhere = remedy.prices.iter();
        let mut elsewhere = elsewhere
            .filter(|price| !remedy.losses.contains(price))
            .cloned();
        let shown = [
            self.increases(remedy, lost, place),
            remedy.losses.clone(),
            elsewhere.next().into_iter().collect(),
            self.increases(remedy, others, place),
        ];
        [shown.concat(), elsewhere.collect()]
    }

    /// A harm that has become a lower bound is a cost too.
    fn increases(&self, remedy: &Remedy, harms: Vec<Harm>, place: Place) -> Vec<String> {
        let (raised, unknown): (Vec<Harm>, Vec<Harm>) = harms
            .into_iter()
            .partition(|harm| remedy.means[harm].value > self.as_it_is[harm].value);
        let mut all = Vec::new();
        if !raised.is_empty() {
            all.push(format!(
                "It raises {}.",
                self.changes(remedy, &raised, place)
            ));
        }
        if !unknown.is_empty() {
            let names = Vec::from_iter(unknown.into_iter().map(Harm::name));
            all.push(format!(
                "With it, the runs show only a part of {}.",
                list(&names)
            ));
        }
        all
    }

    fn table(&self) -> String {
        let further = FURTHER_COLUMNS.into_iter();
        let further: Vec<_> = further.filter(|(harm, _)| self.has_column(*harm)).collect();
        let headline = self.headline();
        let mut columns = vec![
            (headline.as_str(), Side::Left),
            ("writes stop", Side::Right),
            ("lost", Side::Right),
        ];
        columns.extend(further.iter().map(|(_, title)| (*title, Side::Right)));
        let mut table = Table::new(&columns);
        let numbered = (1..).zip(&self.remedies);
        let rows = numbered.map(|(number, remedy): (u32, _)| {
            (format!("  {number}. {}", remedy.title), &remedy.means)
        });
        for (title, means) in [("  current settings".to_owned(), &self.as_it_is)]
            .into_iter()
            .chain(rows)
        {
            let mut cells = vec![
                title,
                Harm::OutageMs.words(writes_stop(means)),
                Harm::LostWrites.words(means[&Harm::LostWrites]),
            ];
            cells.extend(further.iter().map(|(harm, _)| harm.words(means[harm])));
            table.row(cells);
        }
        table.render_within(TERMINAL_WIDTH, "", 1)
    }

    fn lines_of(&self, number: u32, remedy: &Remedy, has_details: bool) -> String {
        let [mut costs, mut folded] = self.prices(remedy, Place::BelowTable);
        if has_details {
            costs.append(&mut folded);
        }
        costs.extend_from_slice(&remedy.cautions);
        if !folded.is_empty() {
            let more = counted(folded.len() as u64, "more cost");
            costs.push(format!("--details has {more} without lost data."));
        }
        let costs = costs.join(" ");
        let costs = if costs.is_empty() {
            "The runs showed none."
        } else {
            &costs
        };
        let options = remedy
            .set
            .iter()
            .map(|set| command_line(&["--set".to_owned(), set.clone()]));
        labelled(
            &format!("{number}. "),
            &format!("{} Cost: {costs}", remedy.how),
        ) + &format!(
            "   Try it: {}\n",
            Vec::from_iter(options).join(" \\\n           ")
        )
    }
}

/// For as long as the clients say, because an outage also has the time in which writes are taken and then lost. If they have
/// seen no gap, or about the same, it is the outage: that is the figure of the answer above the table.
fn writes_stop(means: &BTreeMap<Harm, Value>) -> Value {
    let [outage, gap] = [Harm::OutageMs, Harm::WriteGapMs].map(|harm| means[&harm]);
    let differs = (gap.value - outage.value).abs() >= Harm::WriteGapMs.least();
    if gap.value == 0.0 || !differs {
        return outage;
    }
    Value {
        at_least: gap.at_least || outage.at_least,
        ..gap
    }
}

impl fmt::Display for Remedies {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text(false))
    }
}
