//! Finds the ids of logs that do not begin with a start. A log says its id only there.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use redrill_node::SavedNode;
use redrill_sim::server_lines::words::{Id, Said};
use rustc_hash::FxHashMap;

use super::nodes::{Nodes, Who};
use crate::incident::read::Input;

/// An election, as all logs show it.
#[derive(Default)]
struct Election {
    askers: BTreeSet<Who>,
    winners: BTreeSet<Who>,
    /// The ids that got or were refused a vote.
    candidates: BTreeSet<Id>,
    /// The ids that were masters with this epoch afterwards.
    promoted: BTreeSet<Id>,
}

/// Voters name the candidate of an epoch. That decides nothing if there were two.
pub(super) fn by_elections(nodes: &mut Nodes) {
    let mut elections: BTreeMap<u32, Election> = BTreeMap::new();
    let mut asked: Option<(Who, u32)> = None;
    for sign in nodes.signs() {
        match sign.line.said {
            Said::AsksForVotes { epoch } => {
                asked = Some((sign.who, epoch));
                elections.entry(epoch).or_default().askers.insert(sign.who);
            }
            Said::Wins => {
                if let Some((who, epoch)) = asked.take().filter(|it| it.0 == sign.who) {
                    elections.entry(epoch).or_default().winners.insert(who);
                }
            }
            Said::Grants { to, epoch } | Said::Refuses { to, epoch, .. } => {
                elections.entry(epoch).or_default().candidates.insert(to);
            }
            Said::Replaced { new, epoch, .. } => {
                elections.entry(epoch).or_default().promoted.insert(new);
            }
            _ => {}
        }
    }
    let mut found = BTreeSet::new();
    for election in elections.values().filter(|it| it.askers.len() == 1) {
        let ids = if election.promoted.is_empty() {
            &election.candidates
        } else {
            &election.promoted
        };
        if let (Some(who), Some(id), 1) = (election.winners.first(), ids.first(), ids.len()) {
            found.insert((*who, *id));
        }
    }
    identify_if_unambiguous(nodes, &found);
}

/// People name a log after the host name, the address or the port of its node.
pub(super) fn by_names(nodes: &mut Nodes, input: &Input, listed: &[SavedNode]) {
    let id_of = |node: &SavedNode| Id::try_from(input.known.ids.get_index_of(&node.id)?).ok();
    let mut names: Vec<(Id, String)> = (input.known.names.iter())
        .map(|(id, name)| (*id, name.to_string()))
        .collect();
    for (id, node) in listed.iter().filter_map(|node| Some((id_of(node)?, node))) {
        names.extend(node.hostname.as_ref().map(|name| (id, name.to_string())));
        names.extend(
            node.address
                .ip
                .map(|ip| (id, format!("{ip}:{}", node.address.port))),
        );
    }
    let mut ids_by_word: FxHashMap<&str, BTreeSet<Id>> = FxHashMap::default();
    for (id, name) in &names {
        let words = match name.rsplit_once(':') {
            // A port names a node only if all are on one host.
            Some(("127.0.0.1", port)) => [port, name],
            Some((ip, _)) => [ip, name],
            None => [name.split('.').next().unwrap_or(name), name],
        };
        for word in words {
            ids_by_word.entry(word).or_default().insert(*id);
        }
    }
    let mut found = BTreeSet::new();
    for (who, node) in nodes.logged() {
        let numbers = node
            .name
            .split(|it: char| !it.is_ascii_digit() && it != '.');
        for word in numbers.chain([node.name.as_str()]) {
            found.extend(
                ids_by_word
                    .get(word)
                    .into_iter()
                    .flatten()
                    .map(|id| (who, *id)),
            );
        }
    }
    identify_if_unambiguous(nodes, &found);
}

/// Uses the pairs whose log and id occur in no other pair.
pub(super) fn identify_if_unambiguous(nodes: &mut Nodes, pairs: &BTreeSet<(Who, Id)>) {
    let mut logs: LiteMap<Who, usize> = LiteMap::new();
    let mut ids: FxHashMap<Id, usize> = FxHashMap::default();
    for (who, id) in pairs {
        *logs.entry(*who).or_default() += 1;
        *ids.entry(*id).or_default() += 1;
    }
    for (who, id) in pairs
        .iter()
        .filter(|(who, id)| logs[who] == 1 && ids[id] == 1)
    {
        nodes.identify(*who, *id);
    }
}
