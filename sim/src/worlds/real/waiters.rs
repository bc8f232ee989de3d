//! A server must redirect a blocked client when the slot of its key leaves. Otherwise a worker waits for ever, while its
//! jobs pile up in another shard.
//!
//! A session alone proves nothing, because its reply may be in flight, or its connection dead. And the server lists its
//! blocked clients without their keys. So we compare the two.

use redrill_node::Slot;

use super::RealWorld;
use crate::client::operator::show;
use crate::client::session::Blocking;
use crate::log::defect::{Defect, DefectKind};
use crate::log::trace::{Event, NodeNumber};

/// A server looks at each of its clients at least once a second.
const NOTICES_WITHIN_US: u64 = 1_500_000;

impl RealWorld<'_> {
    pub(super) fn foreign_waiter(&mut self, node: NodeNumber) -> Option<Event> {
        let sessions: Vec<Blocking> = self.clients.blocked_sessions(node).collect();
        if sessions.is_empty() {
            return None;
        }
        let client_list = show(&self.question(node, &["CLIENT", "LIST"])?);
        let (myself, table) = (self.myself(node)?, self.table(node)?);
        let master = myself.replica_of.unwrap_or(myself.id);
        let owner = |slot| Some(table.iter().find(|peer| peer.slots.contains(slot))?.id);
        let is_own = |slot| {
            owner(slot) == Some(master)
                || myself
                    .importing
                    .iter()
                    .any(|(imported, _)| *imported == slot)
        };
        let Blocking { command, slot } = stranded(&sessions, &client_list, is_own)?;
        let (_, owner) = self.name(owner(slot)?)?;
        let words = format!(
            "keeps a client blocked in {command} for slot {slot}, which it gives to {owner}"
        );
        Some(Event::Defect(Box::new(Defect {
            since_us: Some(self.run.now_us.saturating_sub(NOTICES_WITHIN_US)),
            ..Defect::new(node, DefectKind::ForeignWaiter, words)
        })))
    }
}

/// A session with a foreign slot, if the server has more clients blocked in its command than own slots can explain.
fn stranded(
    sessions: &[Blocking],
    client_list: &str,
    is_own: impl Fn(Slot) -> bool,
) -> Option<Blocking> {
    let mut foreign = sessions
        .iter()
        .copied()
        .filter(|session| !is_own(session.slot));
    foreign.find(|session| {
        let own = sessions
            .iter()
            .filter(|other| other.command == session.command && is_own(other.slot));
        let blocked = client_list
            .lines()
            .filter(|line| is_blocked_in(session.command, line));
        blocked.count() > own.count()
    })
}

fn is_blocked_in(command: &str, client: &str) -> bool {
    let field = |name| client.split(' ').find_map(|field| field.strip_prefix(name));
    field("flags=").is_some_and(|flags| flags.contains('b'))
        && field("cmd=").is_some_and(|last| last.eq_ignore_ascii_case(command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_is_stranded_only_if_the_server_has_a_blocked_client_left_for_it() {
        let sessions = [1, 2].map(|slot| Blocking {
            command: "BLPOP",
            slot,
        });
        let with = |client: &str| {
            let list = format!("id=1 flags=b cmd=blpop\nid=2 {client}\n");
            stranded(&sessions, &list, |slot| slot == 1).map(|session| session.slot)
        };
        assert_eq!(with("flags=rb cmd=blpop"), Some(2));
        assert_eq!(with("flags=N cmd=blpop"), None);
        assert_eq!(with("flags=b cmd=wait"), None);
    }
}
