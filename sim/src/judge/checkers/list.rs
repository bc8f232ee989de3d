//! The list of all checkers.

use super::{Checker, ClusterModel, Findings};
use crate::log::trace::{Record, Trace};

/// Defines [`Checkers`] with a field for each checker. This is a struct and not a list of boxes, because every checker
/// sees nearly every record, and static calls are faster.
///
/// Nearly all records are about data. Only those checkers see them that follow what clients read and write, or that
/// watch the time.
macro_rules! checkers {
    ($trace:ident, $cluster:ident: $($module:ident::$checker:ident::$new:ident($($argument:expr)?) sees $what:ident;)*) => {
        pub(super) struct Checkers {
            $($module: super::$module::$checker,)*
        }

        impl Checkers {
            pub(super) fn new($trace: &Trace, $cluster: &ClusterModel<'_>) -> Self {
                Self { $($module: super::$module::$checker::$new($($argument)?),)* }
            }

            pub(super) fn observe(
                &mut self,
                cluster: &ClusterModel<'_>,
                index: usize,
                record: &Record,
                findings: &mut Findings,
            ) {
                let is_data = record.event.data().is_some();
                $(if !is_data || checkers!(@ $what) {
                    self.$module.observe(cluster, index, record, findings);
                })*
            }

            pub(super) fn finish(self, cluster: &ClusterModel<'_>, findings: &mut Findings) {
                $(self.$module.finish(cluster, findings);)*
            }
        }
    };
    (@ everything) => { true };
    (@ decisions) => { false };
}

checkers! {
    trace, cluster:
    one_vote::OneVote::default() sees decisions;
    elections::Elections::default() sees decisions;
    slot_epochs::SlotEpochs::default() sees decisions;
    epochs::Epochs::new(trace.header.nodes.len()) sees decisions;
    failure_marks::FailureMarks::default() sees decisions;
    acknowledgements::Acknowledgements::new(trace.header.nodes.len()) sees everything;
    cluster_state::ClusterStates::new(trace.header.nodes.len()) sees everything;
    reads_when_down::ReadsWhenDown::new() sees everything;
    slots::Slots::default() sees decisions;
    lost_elections::LostElections::new(&trace.header) sees decisions;
    data::Data::new(trace) sees everything;
    crashes::Crashes::default() sees decisions;
    invitations::Invitations::default() sees decisions;
    exam::Exam::default() sees decisions;
    failed_copies::FailedCopies::default() sees decisions;
    candidates::Candidates::default() sees decisions;
    ranks::Ranks::default() sees decisions;
    idle_replicas::IdleReplicas::default() sees decisions;
    ballots::Ballots::default() sees decisions;
    current_epochs::CurrentEpochs::default() sees decisions;
    fail_messages::FailMessages::default() sees decisions;
    claims::Claims::default() sees decisions;
    defects::Defects::default() sees decisions;
    legal_commands::LegalCommands::default() sees decisions;
    updates::Updates::default() sees decisions;
    successors::Successors::default() sees decisions;
    forgotten_nodes::ForgottenNodes::default() sees decisions;
    replica_migrations::ReplicaMigrations::default() sees decisions;
    write_pauses::WritePauses::default() sees decisions;
    wait_answers::WaitAnswers::default() sees everything;
    good_replicas::GoodReplicas::new(cluster) sees everything;
    restarts::Restarts::default() sees decisions;
    state_file::StateFile::new(trace.header.nodes.len()) sees decisions;
}
