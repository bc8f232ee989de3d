//! Which version the servers have.

use redrill_node::{NodeId, ServerVersion};

use super::real_cluster::RealCluster;
use crate::import::read::answers::NodeAnswers;
use crate::import::read::source::most_common;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum VersionFrom {
    User,
    Info,
    Image,
    /// It is the first version that has the settings.
    Guess,
}

impl RealCluster {
    /// That of most nodes.
    pub(crate) fn common_version(&self) -> Option<(ServerVersion, VersionFrom)> {
        let answered = most_common(self.all_answers().filter_map(NodeAnswers::version));
        let of_image = self
            .in_pods
            .as_ref()
            .and_then(|pods| pods.deployed.version());
        let needed = || {
            self.sources
                .iter()
                .find_map(|source| source.settings.needed_engine())
        };
        let named = [
            (self.version, VersionFrom::User),
            (answered, VersionFrom::Info),
            (of_image, VersionFrom::Image),
        ];
        let named = named
            .into_iter()
            .find_map(|(version, from)| Some((version?, from)));
        named.or_else(|| Some((needed()?.into(), VersionFrom::Guess)))
    }

    /// That of a node which runs another one than most.
    pub(crate) fn own_version(
        &self,
        node: NodeId,
        common: Option<ServerVersion>,
    ) -> Option<ServerVersion> {
        let own = if self
            .all_answers()
            .any(|answers| answers.version().is_some())
        {
            self.answers.get(&node)?.version()?
        } else {
            self.in_pods.as_ref()?.pod(node)?.version?
        };
        (self.version.is_none() && Some(own) != common).then_some(own)
    }
}
