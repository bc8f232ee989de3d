//! The replies to `INFO`, for the rules about nodes that refuse commands. These also work without a list of nodes.

use redrill_reports::diagnostics::{Code, Diagnostic, Severity, sentence};
use redrill_sim::judge::cluster_state::{Refusal, Stop};

use super::phrases::some_of;
use crate::import::facts::imported::{Imported, NamedNode};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::facts::refusals::refusals;
use crate::import::read::answers::NodeAnswers;

/// For a reply that does not show its sender.
const UNNAMED: &str = "the node that gave INFO";

pub(crate) struct Replies<'a> {
    pub(crate) known: &'a RealCluster,
    pub(crate) imported: Option<&'a Imported<'a>>,
}

impl Replies<'_> {
    /// The replies whose sender has no name.
    pub(crate) fn unnamed(&self) -> impl Iterator<Item = &NodeAnswers> {
        let of_ids = self
            .known
            .answers
            .values()
            .filter(|_| self.imported.is_none());
        of_ids.chain(&self.known.answers_of_unknown_nodes)
    }

    /// For the nodes that show a sign. It is an outage if a master refuses writes because of it. The title is followed
    /// by their names.
    pub(crate) fn with_sign(
        &self,
        code: Code,
        title: &str,
        refusal: Refusal,
        has_sign: impl Fn(&NodeAnswers) -> bool,
    ) -> Option<Diagnostic> {
        let (mut names, mut is_down) = (Vec::new(), false);
        if let Some(imported) = self.imported {
            let answers = |named: &NamedNode| self.known.answers.get(&named.node.id);
            names = imported
                .names_if(|named| answers(named).is_some_and(&has_sign))
                .unwrap_or_default();
            let mut refusing = imported.state.stopped_by(Stop::Refuses(refusal));
            is_down = !names.is_empty() && refusing.next().is_some();
        }
        let mut shown = names.clone();
        for answers in self.unnamed().filter(|answers| has_sign(answers)) {
            let all = refusals(answers, |name| self.known.running(name).value());
            is_down |= answers.is_master() && all.is_ok_and(|all| all.contains(&refusal));
            shown.push(UNNAMED);
        }
        shown.dedup();
        let severity = if is_down {
            Severity::Down
        } else {
            Severity::Problem
        };
        let title = sentence!("{title} {}", some_of(&shown));
        (!shown.is_empty()).then(|| Diagnostic::new(severity, code, title).nodes(names))
    }
}

/// A replica and its master, which both have answered.
pub(crate) struct Pair<'a> {
    pub(crate) replica: &'a NamedNode,
    pub(crate) master: &'a NamedNode,
    pub(crate) of_replica: &'a NodeAnswers,
    pub(crate) of_master: &'a NodeAnswers,
}

/// Those whose master has counted its keys.
pub(crate) fn pairs<'a>(imported: &'a Imported<'_>) -> impl Iterator<Item = Pair<'a>> {
    let known = imported.known;
    imported.nodes.iter().filter_map(move |replica| {
        let of_replica = known.answers.get(&replica.node.id)?;
        let master = imported.find(replica.node.replica_of?)?;
        let of_master = known.answers.get(&master.node.id)?;
        // A paste can end before the keys.
        let has_count = known.asked.is_some() || of_master.lists_keys();
        let is_ready = master.owns_slots() && !of_master.is_loading();
        (has_count && is_ready).then_some(Pair {
            replica,
            master,
            of_replica,
            of_master,
        })
    })
}
