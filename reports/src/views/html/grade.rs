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
pub(super) enum Grade<'a> {
    /// The player's run, or all others, could not be measured.
    Unknown,
    StillDown {
        own: Score<'a>,
        best: Score<'a>,
    },
    LostMore {
        own: Score<'a>,
        best: Score<'a>,
    },
    Slower {
        own: Score<'a>,
        best: Score<'a>,
    },
    Equal {
        own: Score<'a>,
        best: Score<'a>,
    },
    Better {
        own: Score<'a>,
        best: Score<'a>,
    },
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
    pub(super) fn of(attempts: &'a [Attempt]) -> Self {
        let others: Vec<Score<'a>> = attempts.iter().skip(1).filter_map(Score::of).collect();
        match attempts.first().and_then(Score::of) {
            Some(own) => Self::between(own, &others),
            None => Self::Unknown,
        }
    }

    fn between(own: Score<'a>, others: &[Score<'a>]) -> Self {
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
        });
        let Some(best) = best else {
            return Self::Unknown;
        };
        let later_ms = own.outage.value - best.outage.value;
        if own.outage.at_least {
            Self::StillDown { own, best }
        } else if own.loses_more(best) {
            Self::LostMore { own, best }
        } else if best.loses_more(own) || later_ms < -SAME_MS {
            Self::Better { own, best }
        } else if later_ms > GRACE_MS {
            Self::Slower { own, best }
        } else {
            Self::Equal { own, best }
        }
    }

    /// With the class of its colour.
    pub(super) const fn badge(self) -> (&'static str, &'static str) {
        match self {
            Self::Unknown => ("NO GRADE", "unknown"),
            Self::StillDown { .. } => ("STILL DOWN", "invalid"),
            Self::LostMore { .. } => ("DATA LOST", "invalid"),
            Self::Slower { own, .. } => ("SOLVED", own.class()),
            Self::Equal { own, .. } | Self::Better { own, .. } => ("WON", own.class()),
        }
    }

    pub(super) fn words(self) -> String {
        let outage = |score: Score<'_>| short_time(score.outage.value);
        let lost = |score: Score<'_>| counted(score.lost, "write");
        let (sentence, own, best) = match self {
            Self::Unknown => {
                return "There is no reference answer to compare yours with.".to_owned();
            }
            Self::StillDown { own, best } if own.loses_more(best) => {
                return format!(
                    "The outage had not ended when the game did, and you lost {}. The best answer was: {}.",
                    lost(own),
                    best.title
                );
            }
            Self::StillDown { best, .. } => {
                return format!(
                    "The outage had not ended when the game did. The best answer was: {}.",
                    best.title
                );
            }
            Self::LostMore { own, best } => {
                return format!(
                    "You lost {}. The best answer lost {}: {}.",
                    lost(own),
                    best.lost,
                    best.title
                );
            }
            Self::Better { own, best } if best.loses_more(own) => {
                return format!(
                    "You lost {}, and the best reference answer lost {}.",
                    lost(own),
                    best.lost
                );
            }
            Self::Better { own, best } => (
                format!(
                    "Your outage lasted {}, and that of the best reference answer {}.",
                    outage(own),
                    outage(best)
                ),
                own,
                best,
            ),
            Self::Slower { own, best } => (
                format!(
                    "Your outage lasted {}, and that of the best answer {}: {}.",
                    outage(own),
                    outage(best),
                    best.title
                ),
                own,
                best,
            ),
            Self::Equal { own, best } => (
                format!("You did about as well as the best answer: {}.", best.title),
                own,
                best,
            ),
        };
        if own.lost == 0 {
            return sentence;
        }
        format!(
            "{sentence} You lost {}, and that answer lost {}.",
            lost(own),
            best.lost
        )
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
            assert_eq!(Grade::between(own, &others).badge().0, wanted, "{own:?}");
        }
    }

    #[test]
    fn a_loss_that_no_answer_avoids_is_named_and_is_no_defeat() {
        let words = |lost| Grade::between(score(lost, 15.0), &[score(lost, 20.0)]).words();
        assert!(words(255).ends_with("You lost 255 writes, and that answer lost 255."));
        assert!(!words(0).contains("lost"));
    }
}
