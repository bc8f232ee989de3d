//! What the logs show, with the lines that each statement rests on.

use redrill_node::{FailCleared, FailoverObstacle};
use redrill_sim::words::list;

use super::analysis::{Analysis, Told};
use super::faults::Fault;
use super::members::Who;
use super::reader::Line;
use super::signs::Source;
use super::words::{Refusal, Said};

/// A statement about an outage.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Statement {
    pub(super) at_ms: i64,
    pub(super) text: String,
    /// No line shows this time.
    pub(super) is_guess: bool,
    pub(super) sources: Vec<Source>,
}

/// What one or more nodes did, in the same words.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Deed {
    MarkedFailed(Who),
    StateFail,
    StateOk,
    VotedFor(Who),
    Refused(Who, Refusal),
    /// Only one node does it.
    Alone(String),
}

/// Lines that say the same within this time, ms, become one statement.
const TOGETHER_MS: i64 = 2000;

/// The statements about an episode in the order of time. `lines` are all its lines.
pub(super) fn statements(analysis: &Analysis, told: &Told, lines: &[Line]) -> Vec<Statement> {
    let mut deeds: Vec<(i64, Deed, Vec<Who>, Vec<Source>)> = Vec::new();
    for line in lines.iter().filter(|line| line.at_ms >= told.origin_ms) {
        let who = analysis.members.speaker(line);
        let Some(deed) = deed(analysis, who, line) else {
            continue;
        };
        let source = analysis.logs.source(line);
        let same = deeds
            .iter_mut()
            .rev()
            .take_while(|it| line.at_ms - it.0 <= TOGETHER_MS)
            .find(|it| it.1 == deed);
        match same {
            Some((.., actors, sources)) if !actors.contains(&who) => {
                actors.push(who);
                sources.push(source);
            }
            Some(_) => {}
            None => {
                // The clocks are not exact, but a master votes only after the candidate has asked.
                let is_request = |it: &&(i64, Deed, Vec<Who>, Vec<Source>)| {
                    it.0 == line.at_ms && matches!(it.1, Deed::VotedFor(_) | Deed::Refused(..))
                };
                let votes = deeds.iter().rev().take_while(is_request).count();
                let asks = matches!(line.said, Said::AsksForVotes { .. });
                let index = deeds.len() - if asks { votes } else { 0 };
                deeds.insert(index, (line.at_ms, deed, vec![who], vec![source]));
            }
        }
    }
    let mut statements: Vec<Statement> = deeds
        .into_iter()
        .map(|(at_ms, deed, actors, sources)| Statement {
            at_ms,
            text: deed.words(analysis, told, actors),
            is_guess: false,
            sources,
        })
        .collect();
    for fault in &told.already_out {
        statements.push(Statement {
            at_ms: fault.from_ms,
            text: format!(
                "{}, and was still missing when this began",
                fault.what.sentence(&[analysis.name(fault.who)])
            ),
            is_guess: fault.is_guess,
            sources: fault.start.clone(),
        });
    }
    for group in &told.faults {
        statements.extend(fault_statements(analysis, group));
    }
    statements.retain(|it| it.at_ms <= told.to_ms);
    statements.sort_by_key(|statement| statement.at_ms);
    statements
}

/// How nodes went and came back.
fn fault_statements(analysis: &Analysis, group: &[Fault]) -> Vec<Statement> {
    let Some(first) = group.first() else {
        return Vec::new();
    };
    let mut names: Vec<&str> = group.iter().map(|fault| analysis.name(fault.who)).collect();
    names.sort_unstable();
    let mut statements = vec![Statement {
        at_ms: first.from_ms,
        text: first.what.sentence(&names),
        is_guess: group.iter().any(|fault| fault.is_guess),
        sources: group
            .iter()
            .flat_map(|fault| fault.start.iter().copied())
            .collect(),
    }];
    let mut back: Vec<&Fault> = group.iter().filter(|fault| fault.to_ms.is_some()).collect();
    back.sort_by_key(|fault| (fault.to_ms, analysis.name(fault.who)));
    let is_together =
        |one: &&Fault, other: &&Fault| other.to_ms <= one.to_ms.map(|ms| ms + TOGETHER_MS);
    for together in back.chunk_by(is_together) {
        let names: Vec<&str> = together
            .iter()
            .map(|fault| analysis.name(fault.who))
            .collect();
        let did = if first.what.is_end() {
            "started"
        } else {
            "answered"
        };
        let mut sources: Vec<Source> = together.iter().filter_map(|fault| fault.end).collect();
        sources.dedup();
        statements.extend(together[0].to_ms.map(|at_ms| Statement {
            at_ms,
            text: format!("{} {did} again", list(&names)),
            is_guess: false,
            sources,
        }));
    }
    statements
}

fn deed(analysis: &Analysis, who: Who, line: &Line) -> Option<Deed> {
    let members = &analysis.members;
    let name = analysis.name(who);
    let of = |id| Some(analysis.name(members.of(id)?));
    Some(match line.said {
        Said::MarksFailed(id) | Said::HearsFailed { id, .. } => Deed::MarkedFailed(members.of(id)?),
        Said::State { ok: false } => Deed::StateFail,
        Said::State { ok: true } => Deed::StateOk,
        Said::Grants { to, .. } => Deed::VotedFor(members.of(to)?),
        Said::Refuses { to, why, .. } => Deed::Refused(members.of(to)?, why),
        Said::Clears {
            id,
            why: FailCleared::NobodyServesItsSlots,
        } => Deed::Alone(format!(
            "{} was accepted again, because nobody had taken over",
            of(id)?
        )),
        Said::AsksForVotes { .. } => Deed::Alone(format!("{name} asked for votes")),
        Said::Wins => Deed::Alone(format!("{name} won the election and became master")),
        Said::TakesOver => Deed::Alone(format!(
            "{name} took over without votes, as an operator had asked"
        )),
        Said::Manual(_) => Deed::Alone(format!("an operator sent CLUSTER FAILOVER to {name}")),
        Said::ManualTimedOut => Deed::Alone(format!("the manual failover of {name} timed out")),
        Said::Cannot(FailoverObstacle::DataAge) => Deed::Alone(format!(
            "{name} could not take over, because its data were too old"
        )),
        Said::Cannot(FailoverObstacle::Expired) => {
            Deed::Alone(format!("{name} did not get enough votes in time"))
        }
        Said::Follows(master) => Deed::Alone(format!("{name} became a replica of {}", of(master)?)),
        Said::InSync { full: true } => {
            Deed::Alone(format!("{name} had copied all data of its master"))
        }
        Said::InSync { full: false } => Deed::Alone(format!(
            "{name} continued to replicate, without a full copy"
        )),
        Said::ReplicaTooFarBehind => Deed::Alone(format!(
            "{name} closed a connection that was too slow (client-output-buffer-limit)"
        )),
        Said::CopyFailed => Deed::Alone(format!("{name} could not copy the data of its master")),
        Said::DiskIsSlow => Deed::Alone(format!("{name} waited for its disk")),
        Said::CannotSave => Deed::Alone(format!("{name} could not save its data")),
        Said::Loaded { .. } => Deed::Alone(format!("{name} had loaded its data from its disk")),
        _ => return None,
    })
}

impl Deed {
    fn words(&self, analysis: &Analysis, told: &Told, mut actors: Vec<Who>) -> String {
        actors.sort_by_key(|who| (analysis.name(*who).len(), analysis.name(*who)));
        let all = told.topology.who.len()
            - told
                .faults
                .iter()
                .flatten()
                .count()
                .min(told.topology.who.len());
        let names: Vec<&str> = actors.iter().map(|who| analysis.name(*who)).collect();
        let everybody = actors.len() >= all && actors.len() > 2;
        let who = match everybody {
            true => "all other nodes".to_owned(),
            false if names.len() > 4 => format!(
                "{}, {} and {} more nodes",
                names[0],
                names[1],
                names.len() - 2
            ),
            false => list(&names),
        };
        let name = |who: &Who| analysis.name(*who);
        match self {
            Self::MarkedFailed(failed) => format!("{who} marked {} FAIL", name(failed)),
            Self::StateFail => format!("cluster state fail on {who}"),
            Self::StateOk => format!("cluster state ok on {who}"),
            Self::VotedFor(to) => format!("{who} voted for {}", name(to)),
            Self::Refused(to, why) => {
                format!("{who} refused to vote for {}: {}", name(to), why.words())
            }
            Self::Alone(text) => text.clone(),
        }
    }
}
