//! What was lost. The logs do not contain writes, but they limit what can be missing.

use indexmap::IndexMap;
use redrill_reports::text::grouped;
use redrill_sim::server_lines::words::Said;

use crate::incident::read::Line;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::lines_about_nodes::Clue;
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::outages::{Down, Episode};
use crate::incident::timeline::saves_and_syncs::{Notable, What};

/// An old master compares its data with those of the new one when it comes back. Later than this, ms, something else has
/// happened.
const DAY_MS: i64 = 86_400_000;

/// A statement about data, and its lines.
pub(crate) type Loss = (String, Vec<Sign>);

impl Analysis {
    /// Losses that rest on the same kind of line are one caution, so that none is left out in a large cluster.
    pub(crate) fn loss_cautions(&self, episode: &Episode) -> Vec<String> {
        let mut kinds: IndexMap<_, (Loss, Vec<Who>)> = IndexMap::new();
        for down in &episode.downs {
            let Some((text, signs)) = self.loss(down) else {
                continue;
            };
            let said = signs[0].line.said;
            let kind = (
                std::mem::discriminant(&said),
                said == Said::Loaded { from_aof: true },
            );
            kinds
                .entry(kind)
                .and_modify(|(_, others)| others.push(down.absence.who))
                .or_insert(((text, signs), Vec::new()));
        }
        let caution = |((text, signs), others): (Loss, Vec<Who>)| {
            self.cited(&text, &signs) + &self.likewise(&others)
        };
        kinds.into_values().map(caution).collect()
    }

    fn likewise(&self, others: &[Who]) -> String {
        match others {
            [] => String::new(),
            _ => format!(" Likewise for {}.", self.names(others.iter().copied())),
        }
    }

    pub(crate) fn loss(&self, down: &Down) -> Option<Loss> {
        let absence = &down.absence;
        match absence.end? {
            End::Succeeded(won) => Some(self.after_failover(absence.who, won)),
            End::Replaced { sign, .. } => {
                Some((self.unreplicated(absence.who, "its successor"), vec![sign]))
            }
            End::Returned(_) => {
                let mut starts = absence
                    .clues
                    .iter()
                    .filter(|it| matches!(it.1, Clue::Starts { .. }));
                self.after_restart(starts.next_back()?.0)
            }
        }
    }

    pub(crate) fn unreplicated(&self, old: Who, new: &str) -> String {
        format!(
            "If {} had acknowledged writes that had not reached {new}, they are lost. The logs do \
             not show how many.",
            self.name(old)
        )
    }

    /// The winner names the offset at which it took over, and the old master the offset that it had reached.
    fn after_failover(&self, old: Who, won: Sign) -> Loss {
        let (old_name, new_name) = (self.name(old), self.name(won.who));
        let is_empty =
            |it: &&Notable| it.sign == won && matches!(it.what, What::WinsWithoutData { .. });
        if let Some(empty) = self.notables.iter().find(is_empty) {
            let text = format!(
                "Up to all keys of {old_name}: {new_name} took over with replication offset 0."
            );
            return (text, empty.other.into_iter().chain([won]).collect());
        }
        let later = |who: Who| {
            let lines = self.nodes[who]
                .within(won.at_ms(), won.at_ms() + DAY_MS)
                .iter();
            lines.map(move |line| Sign { who, line: *line })
        };
        let as_master = later(won.who)
            .take_while(|it| !matches!(it.line.said, Said::Follows(_) | Said::Starts));
        let had_more = as_master.filter_map(|sign| match sign.line.said {
            Said::ReplicaHadMore { bytes } => Some((bytes, sign)),
            _ => None,
        });
        match had_more.max_by_key(|it| it.0) {
            Some((bytes, sign)) => {
                let bytes = grouped(bytes);
                let text = format!(
                    "A node of this shard had {bytes} bytes of the replication stream that \
                     {new_name} did not have when it took over from {old_name}. They are lost. \
                     Pings count too, so they may contain no write."
                );
                (text, vec![sign])
            }
            None => (self.unreplicated(old, new_name), vec![won]),
        }
    }

    /// The same master served again, with the data of its disk.
    fn after_restart(&self, start: Sign) -> Option<Loss> {
        let name = self.name(start.who);
        let sign = |line: &Line| Sign {
            line: *line,
            ..start
        };
        let lines = self.nodes[start.who].within(start.at_ms(), start.at_ms() + DAY_MS);
        let ready = lines.iter().position(|it| it.said == Said::Ready)?;
        let loaded = lines[..ready]
            .iter()
            .rfind(|it| matches!(it.said, Said::Loaded { .. }));
        let text = match loaded.map(|it| it.said) {
            Some(Said::Loaded { from_aof: true }) => {
                format!(
                    "{name} loaded its append-only file. Writes that were not in it are lost; \
                     appendfsync limits how many."
                )
            }
            Some(_) => format!(
                "{name} loaded its last snapshot. Writes after that snapshot, if there were any, \
                 are lost."
            ),
            None if lines[..ready].iter().any(Line::is_cut) => return None,
            None => format!(
                "{name} started again, and no line says that it loaded data. Unless such a line \
                 was filtered out, all its keys are lost."
            ),
        };
        Some((text, vec![sign(loaded.unwrap_or(&lines[ready]))]))
    }
}
