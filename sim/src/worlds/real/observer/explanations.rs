//! What only the log of a server says: why it waits, refuses or gives up.

use redrill_node::Fact;

use super::Observer;
use crate::log::server_lines::phrases::stale_slot;
use crate::log::server_lines::words::Said;

/// What a server has logged since its last answer, and its next answer may not show.
#[derive(Default)]
pub(super) struct Logged {
    /// It has executed `CLUSTER SETSLOT NODE`. A replica gets that in its stream, which we do not read.
    pub(super) has_assigned_slot: bool,
    has_synced: bool,
    /// It has finished a sync, and has lost its master after that.
    pub(super) was_in_sync: bool,
}

impl Observer {
    pub(in crate::worlds::real) fn explain(&mut self, message: &str) {
        self.signs.line(message);
        let master = self.table.as_ref().and_then(|it| it.myself().replica_of);
        let said = self.known.read(message.as_bytes());
        // Without `masterauth`, a replica sends no `AUTH`.
        self.is_refused |= matches!(said, Some(Said::CannotAuthenticate))
            || message.starts_with("Unexpected reply to PSYNC") && message.contains("-NOAUTH");
        self.elections.has_caught_up |= message.ends_with("manual failover can start.");
        let logged = &mut self.logged;
        logged.has_assigned_slot |= message.starts_with("Assigning slot ");
        logged.has_synced |= matches!(said, Some(Said::InSync { .. }));
        logged.was_in_sync |= logged.has_synced && matches!(said, Some(Said::LinkLost));
        let fact = match said {
            Some(Said::WillAsk {
                delay_ms,
                rank,
                offset,
            }) => master.map(|master| Fact::ElectionScheduled {
                master,
                delay_ms: delay_ms.into(),
                rank,
                offset,
                manual: self.elections.is_asked_for(),
            }),
            Some(Said::Refuses { to, epoch, why }) => {
                self.known
                    .ids
                    .get_index(to.into())
                    .map(|to| Fact::VoteRefused {
                        to: *to,
                        epoch: epoch.into(),
                        why: Box::new(stale_slot(message.as_bytes()).unwrap_or_else(|| why.into())),
                    })
            }
            Some(Said::Cannot(why)) => Some(Fact::FailoverUnable { why }),
            Some(Said::ManualTimedOut) => {
                self.elections.ask_for(None);
                Some(Fact::ManualFailoverTimedOut)
            }
            _ => None,
        };
        self.facts.extend(fact);
    }
}
