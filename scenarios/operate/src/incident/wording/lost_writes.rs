//! What was lost. The logs do not contain writes, but they limit what can be missing.

use std::mem::discriminant;

use indexmap::IndexMap;
use redrill_reports::diagnostics::NextStep;
use redrill_reports::text::grouped;
use redrill_sim::server_lines::words::Said;

use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::node_absences::End;
use crate::incident::timeline::nodes::{Sign, Who};
use crate::incident::timeline::outages::{Down, Episode};
use crate::incident::timeline::restarts::{Ignored, Loaded, Restart};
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
            let restart = self.restart(down);
            let ignored = restart.and_then(|restart| restart.ignored);
            let kind = (
                discriminant(&signs[0].line.said),
                restart.map(|restart| restart.loaded),
                ignored.as_ref().map(discriminant),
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
            End::Returned(_) => Some(self.after_restart(self.restart(down)?)),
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
                "Up to all keys of {old_name}: {new_name} took over with replication offset 0. \
                 The files of {old_name} may still have them, until it syncs with {new_name}."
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
            None if later(old).next().is_none() => {
                let text = format!(
                    "If {old_name} had acknowledged writes that had not reached {new_name}, they \
                     are lost once {old_name} syncs with it. The logs do not show how many."
                );
                (text, vec![won])
            }
            None => (self.unreplicated(old, new_name), vec![won]),
        }
    }

    /// The same master served again, with the data of its disk.
    fn after_restart(&self, restart: Restart) -> Loss {
        let name = self.name(restart.sign.who);
        let text = match (restart.loaded, restart.ignored) {
            (Loaded::Aof, None) => format!(
                "{name} loaded its append-only file. Writes that were not in it are lost; \
                 appendfsync limits how many."
            ),
            (Loaded::Aof, Some(_)) => format!(
                "{name} loaded an append-only file that it was not writing before this start, so \
                 that file may be old."
            ),
            (Loaded::Snapshot, None) => format!(
                "{name} loaded its last snapshot. Writes after that snapshot, if there were any, \
                 are lost."
            ),
            (Loaded::Snapshot, Some(_)) => {
                format!("{name} loaded its last snapshot, and lacks the writes after it.")
            }
            (Loaded::NewAof, _) => format!(
                "{name} started without keys, with a new append-only file. With appendonly yes, \
                 a server loads no snapshot."
            ),
            (Loaded::Nothing, _) => format!(
                "{name} started again, and no line says that it loaded data. Unless such a line \
                 was filtered out, it has none of its keys."
            ),
        };
        let elsewhere = match restart.ignored {
            Some(Ignored::Snapshot) => " Its snapshot may still have the missing keys.".to_owned(),
            Some(Ignored::OverwrittenSnapshot(save)) => format!(
                " At {} it wrote a new snapshot, so only a copy of the old one can have the \
                 missing keys.",
                self.time(save)
            ),
            Some(Ignored::Aof) => " It had an append-only file before this start, which may \
                                   still have the missing keys."
                .to_owned(),
            None => String::new(),
        };
        (text + &elsewhere, vec![restart.sign])
    }

    /// The steps that save the files which restarted masters have not loaded, and those of their stopped replicas.
    pub(crate) fn rescue_steps(&self, episode: &Episode) -> Vec<NextStep> {
        let (mut with_snapshot, mut with_aof) = (Vec::new(), Vec::new());
        let mut replicas = Vec::new();
        for restart in episode.downs.iter().filter_map(|down| self.restart(down)) {
            if restart.loaded != Loaded::Aof || restart.ignored.is_some() {
                replicas.extend(self.stopped_replicas(restart));
            }
            match restart.ignored {
                Some(Ignored::Snapshot) => with_snapshot.push(restart.sign.who),
                Some(Ignored::Aof) => with_aof.push(restart.sign.who),
                Some(Ignored::OverwrittenSnapshot(_)) | None => {}
            }
        }
        let names = |nodes: Vec<Who>| (!nodes.is_empty()).then(|| self.names(nodes.into_iter()));
        let snapshots = names(with_snapshot).map(|names| {
            format!(
                "Copy the snapshot of {names} (dump.rdb) to another folder now. The next save or \
                 shutdown overwrites it"
            )
        });
        let aofs = names(with_aof).map(|names| {
            format!(
                "Copy the append-only files of {names} (appendonlydir) to another folder now. \
                 CONFIG SET appendonly yes overwrites them"
            )
        });
        let replicas = names(replicas).map(|names| {
            format!(
                "If still stopped, do not start {names}: first copy the files. They may have keys \
                 that the master has lost, and a start overwrites them"
            )
        });
        snapshots
            .into_iter()
            .chain(aofs)
            .chain(replicas)
            .map(NextStep::new)
            .collect()
    }
}
