//! The result of `redrill run --what-helps`.

mod harm;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use redrill_sim::words::list;
use serde::Serialize;

pub use self::harm::Harm;
#[doc(hidden)]
pub use self::harm::Reduction;
use crate::results::measures::Value;
use crate::results::summary::command_line;
use crate::text::{counted, labelled};

/// Without details, further prices in other failures are only counted.
const MOST_PRICES: usize = 2;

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
    /// The fresh seeds behind all means. It is empty if no change helped at first.
    pub seeds: Range<u64>,
    /// The means of the unchanged drill.
    pub as_it_is: BTreeMap<Harm, Value>,
}

#[derive(Clone, PartialEq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Remedy {
    pub title: String,
    /// Each is a value for `--set`, or for `Drill::set`.
    pub set: Vec<String>,
    pub means: BTreeMap<Harm, Value>,
    pub reduces: Vec<Harm>,
    pub increases: Vec<Harm>,
    /// What it makes worse in the usual failures of a rehearsal, as sentences.
    pub prices: Vec<String>,
    /// What no run shows.
    pub cautions: Vec<String>,
}

impl Remedies {
    #[doc(hidden)]
    #[must_use]
    pub fn text(&self, has_details: bool) -> String {
        let mut text = labelled("", &self.headline());
        for (number, remedy) in (1..).zip(&self.remedies) {
            text += &labelled(&format!("{number}. "), &remedy.title);
            text += &self.lines_of(remedy, has_details);
        }
        if !self.unconfirmed.is_empty() {
            text += &labelled(
                "",
                &format!(
                    "Not confirmed, because too few runs differ: {}.",
                    self.unconfirmed.join("; ")
                ),
            );
        }
        if has_details && !self.tried.is_empty() {
            text += &labelled("", &format!("Tried: {}.", self.tried.join("; ")));
        }
        if !self.remedies.is_empty() {
            text += &labelled(
                "",
                "These options change the drill. For real nodes, `redrill rehearse HOST:PORT` writes a safe plan for persistence and placement.",
            );
        }
        text
    }

    pub(crate) fn headline(&self) -> String {
        let tried = counted(self.tried.len() as u64, "change");
        if self.tried.is_empty() {
            format!(
                "No change was tried: the runs show no lost write, no outage or write gap of {} ms, and fewer than {} failed operations.",
                Harm::OutageMs.least(),
                Harm::FailedOperations.least()
            )
        } else if !self.remedies.is_empty() {
            format!(
                "What would help ({tried} tried; means of --seeds {:?})",
                self.seeds
            )
        } else if self.unconfirmed.is_empty() {
            format!("Nothing that was tried helps ({tried}).")
        } else {
            format!("None of {tried} is certain to help.")
        }
    }

    /// `outage from 8 s to 3 s`
    pub(crate) fn changes(&self, remedy: &Remedy, harms: &[Harm]) -> String {
        let each = harms.iter().map(|harm| {
            format!(
                "{} from {} to {}",
                harm.name(),
                harm.words(self.as_it_is[harm]),
                harm.words(remedy.means[harm])
            )
        });
        list(&each.collect::<Vec<_>>())
    }

    /// As sentences, without its cautions.
    pub(crate) fn prices(&self, remedy: &Remedy, has_details: bool) -> Vec<String> {
        let changes = |harms: &[Harm]| self.changes(remedy, harms);
        let (bounded, exact): (Vec<Harm>, Vec<Harm>) = remedy.increases.iter().partition(|harm| {
            let [before, after] = [self.as_it_is[harm], remedy.means[harm]];
            after.value <= before.value || before.at_least
        });
        let mut prices =
            Vec::from_iter((!exact.is_empty()).then(|| format!("It raises {}.", changes(&exact))));
        prices.extend(
            bounded
                .iter()
                .map(|harm| format!("Perhaps worse: {}.", changes(&[*harm]))),
        );
        let shown = if has_details { usize::MAX } else { MOST_PRICES };
        prices.extend(remedy.prices.iter().take(shown).cloned());
        if remedy.prices.len() > shown {
            prices.push(format!(
                "--details has {} more.",
                remedy.prices.len() - shown
            ));
        }
        if prices.is_empty() && remedy.cautions.is_empty() {
            prices.push("The runs showed none.".to_owned());
        }
        prices
    }

    fn lines_of(&self, remedy: &Remedy, has_details: bool) -> String {
        let options = remedy
            .set
            .iter()
            .map(|set| command_line(&["--set".to_owned(), set.clone()]));
        labelled("   cuts   ", &self.changes(remedy, &remedy.reduces))
            + &labelled(
                "   price  ",
                &[self.prices(remedy, has_details), remedy.cautions.clone()]
                    .concat()
                    .join(" "),
            )
            + &format!(
                "   use    {}\n",
                options.collect::<Vec<_>>().join(" \\\n          ")
            )
    }
}

impl fmt::Display for Remedies {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text(false))
    }
}
