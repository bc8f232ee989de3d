//! The writes of a program that a retry has applied twice, with the history of one and the usual remedy.

use redrill_sim::judge::programs::{Doubt, Executed, Fate, Harm, Repeat, repeats};
use serde::{Deserialize, Serialize};

use super::{Problem, ProblemKind, Program, ProgramResult, ms};
use crate::text::{counted, grouped, rough_time};

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RepeatedWrites {
    pub certain: u64,
    /// The further ones that the log does not prove.
    pub possible: u64,
    /// `None` if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
}

impl RepeatedWrites {
    /// The greatest is shown. One that is certain says more than any number of possible ones.
    #[must_use]
    pub const fn weight(&self) -> u64 {
        (self.certain << 32).saturating_add(self.possible)
    }
}

impl ProgramResult {
    #[must_use]
    pub fn repetition(&self) -> Option<&String> {
        self.repeated_writes.as_ref()?.explanation.as_ref()
    }

    /// For a hunt whose drill has a limit for them.
    #[must_use]
    pub fn repetition_as_problem(&self) -> Option<Problem> {
        self.repetition().map(|_| Problem {
            kind: ProblemKind::Repeated,
            at_ms: 0.0,
            words: format!(
                "client {} does not meet the limit for repeated-writes",
                self.name
            ),
            details: None,
            output: Vec::new(),
            subject: None,
            failed_tests: Vec::new(),
        })
    }
}

impl Program<'_> {
    pub(super) fn repeated_writes(&self) -> RepeatedWrites {
        let all = repeats(self.trace, &self.fates);
        let certain = all.iter().filter(|repeat| repeat.doubt.is_none()).count() as u64;
        let possible = all.len() as u64 - certain;
        let what = match (certain, possible) {
            (0, _) => format!("possibly applied {} twice", counted(possible, "write")),
            (_, 0) => format!("applied {} twice", counted(certain, "write")),
            _ => format!(
                "applied {} twice, and possibly {} more",
                counted(certain, "write"),
                grouped(possible)
            ),
        };
        let explanation = all.first().map(|repeat| {
            let advice: Vec<&str> = repeat
                .doubt
                .map(doubt)
                .into_iter()
                .chain([remedy(repeat.harm)])
                .collect();
            format!(
                "{} {what}. {} {}",
                self.info.name,
                self.history(repeat),
                advice.join(" ")
            )
        });
        RepeatedWrites {
            certain,
            possible,
            explanation,
        }
    }

    fn history(&self, Repeat { first, retry, .. }: &Repeat<'_>) -> String {
        let end = match first
            .attempt
            .ended_us
            .filter(|_| !first.attempt.is_unanswered())
        {
            Some(ended_us) => format!(
                "got its reply only after {}",
                rough_time(ms(ended_us.saturating_sub(first.sent_us)))
            ),
            None => first.words(),
        };
        let again = if retry.executed == Executed::Unknown {
            ""
        } else {
            ", and was executed again"
        };
        format!(
            "`{}` {}, and {end}. The same command {}{again}.",
            first.attempt.words(),
            self.sent(first),
            self.sent(retry)
        )
    }

    fn sent(&self, fate: &Fate<'_>) -> String {
        let node = fate
            .attempt
            .node
            .and_then(|node| self.trace.header.nodes.get(usize::from(node)));
        format!(
            "went to {} at {}",
            node.map_or("a node", |node| &node.name),
            rough_time(self.times.drill_ms(fate.sent_us))
        )
    }
}

const fn doubt(doubt: Doubt) -> &'static str {
    match doubt {
        Doubt::MayBeNew => "That may have been a new command instead of a retry.",
        Doubt::MayBeIdempotent => {
            "The script changed data both times, but perhaps to the same values."
        }
        Doubt::MayNotAddUp => "The log does not show whether the data have both.",
    }
}

const fn remedy(harm: Harm) -> &'static str {
    match harm {
        Harm::Adds | Harm::OfScript => {
            "To make a retry safe, give each write an id, and apply it in a script only if `SET id 1 NX` succeeds."
        }
        Harm::Pops => {
            "A pop without a reply loses its item. Keep it until it is done, with LMOVE or a consumer group."
        }
    }
}
