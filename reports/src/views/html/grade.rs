//! How the player of a game day did, beside the best of the reference answers. Data count before time.

use super::debrief::Attempt;
use crate::experiments::remedies::Harm;
use crate::results::measures::Value;
use crate::text::{counted, short_time};

/// The reference answers act at a fixed time and without typing, so a player may be this much slower.
const GRACE_MS: f64 = 5000.0;

/// Outages that differ by less are equal.
const SAME_MS: f64 = 500.0;

#[derive(Clone, Copy, Debug)]
pub(super) struct Score<'a> {
    title: &'a str,
    lost: u64,
    outage: Value,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Grade<'a> {
    rank: Rank,
    own: Score<'a>,
    best: Score<'a>,
}

#[derive(Clone, Copy, Debug)]
enum Rank {
    StillDown,
    LostMore,
    Slower,
    Equal,
    Better,
}

impl<'a> Score<'a> {
    fn of(attempt: &'a Attempt) -> Option<Self> {
        let run = attempt.run.as_ref().ok()?;
        Some(Self {
            title: &attempt.title,
            lost: run.measures.as_ref()?.lost_acked_writes,
            outage: Harm::OutageMs.of(run),
        })
    }

    const fn class(self) -> &'static str {
        if self.lost == 0 { "valid" } else { "unknown" }
    }

    /// Runs of one seed differ by the few writes that were in flight.
    const fn loses_more(self, other: Self) -> bool {
        self.lost > other.lost + other.lost / 10 + 2
    }
}

impl<'a> Grade<'a> {
    /// `None` if the player's run, or all others, could not be measured.
    pub(super) fn of(attempts: &'a [Attempt]) -> Option<Self> {
        let (own, others) = attempts.split_first()?;
        let others: Vec<Score<'a>> = others.iter().filter_map(Score::of).collect();
        Self::between(Score::of(own)?, &others)
    }

    fn between(own: Score<'a>, others: &[Score<'a>]) -> Option<Self> {
        let ended = others.iter().copied().filter(|one| !one.outage.at_least);
        let safest = ended
            .clone()
            .filter(|one| ended.clone().all(|other| !one.loses_more(other)));
        // Of equal ones, the first does least.
        let best = safest.reduce(|best, next| {
            if next.outage.value + SAME_MS < best.outage.value {
                next
            } else {
                best
            }
        })?;
        let later_ms = own.outage.value - best.outage.value;
        let rank = if own.outage.at_least {
            Rank::StillDown
        } else if own.loses_more(best) {
            Rank::LostMore
        } else if best.loses_more(own) || later_ms < -SAME_MS {
            Rank::Better
        } else if later_ms > GRACE_MS {
            Rank::Slower
        } else {
            Rank::Equal
        };
        Some(Self { rank, own, best })
    }

    /// With the class of its colour.
    pub(super) const fn badge(self) -> (&'static str, &'static str) {
        match self.rank {
            Rank::StillDown => ("STILL DOWN", "invalid"),
            Rank::LostMore => ("DATA LOST", "invalid"),
            Rank::Slower => ("SOLVED", self.own.class()),
            Rank::Equal | Rank::Better => ("WON", self.own.class()),
        }
    }

    pub(super) fn words(self) -> String {
        let Self { rank, own, best } = self;
        let [outage, best_outage] = [own, best].map(|score| short_time(score.outage.value));
        let (lost, best_lost, title) = (counted(own.lost, "write"), best.lost, best.title);
        let with_losses = |sentence: String| match own.lost {
            0 => sentence,
            _ => format!("{sentence} You lost {lost}, and that answer lost {best_lost}."),
        };
        match rank {
            Rank::StillDown if own.loses_more(best) => format!(
                "The outage had not ended when the game did, and you lost {lost}. The best answer was: {title}."
            ),
            Rank::StillDown => {
                format!("The outage had not ended when the game did. The best answer was: {title}.")
            }
            Rank::LostMore => {
                format!("You lost {lost}. The best answer lost {best_lost}: {title}.")
            }
            Rank::Better if best.loses_more(own) => {
                format!("You lost {lost}, and the best reference answer lost {best_lost}.")
            }
            Rank::Better => with_losses(format!(
                "Your outage lasted {outage}, and that of the best reference answer {best_outage}."
            )),
            Rank::Slower => with_losses(format!(
                "Your outage lasted {outage}, and that of the best answer {best_outage}: {title}."
            )),
            Rank::Equal => with_losses(format!(
                "You did about as well as the best answer: {title}."
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn score(lost: u64, seconds: f64) -> Score<'static> {
        let outage = Value {
            value: seconds * 1000.0,
            at_least: seconds >= 90.0,
        };
        Score {
            title: "it",
            lost,
            outage,
        }
    }

    #[test]
    fn data_count_before_time_and_an_outage_must_end() {
        let others = [score(400, 97.0), score(400, 15.0), score(0, 20.0)];
        for (own, wanted) in [
            (score(0, 97.0), "STILL DOWN"),
            (score(400, 5.0), "DATA LOST"),
            (score(0, 40.0), "SOLVED"),
            (score(1, 22.0), "WON"),
            (score(0, 12.0), "WON"),
        ] {
            assert_eq!(
                Grade::between(own, &others).unwrap().badge().0,
                wanted,
                "{own:?}"
            );
        }
    }

    #[test]
    fn a_loss_that_no_answer_avoids_is_named_and_is_no_defeat() {
        let words = |lost| {
            Grade::between(score(lost, 15.0), &[score(lost, 20.0)])
                .unwrap()
                .words()
        };
        assert!(words(255).ends_with("You lost 255 writes, and that answer lost 255."));
        assert!(!words(0).contains("lost"));
    }
}
