//! The files that the operator gives to redrill.

use std::path::Path;

use redrill_testing::Dice;

use crate::case::Case;
use crate::cluster_check;
use crate::design::address;
use crate::replies::{NodeReplies, Replies};

pub(crate) const NODES: &str = "nodes.txt";
pub(crate) const INFO: &str = "info.txt";
pub(crate) const REDIS_CONF: &str = "redis.conf";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Evidence {
    OneList,
    OneListAndConf,
    ClusterCheck,
    ListsAndInfo,
    ListsInfoAndConf,
    /// The address of a node, and `redis.conf`. `check` takes no address, and gets the lists and `INFO` instead.
    All,
}

impl Evidence {
    pub(crate) fn draw(dice: &mut Dice) -> Self {
        dice.pick(&[
            Self::OneList,
            Self::OneListAndConf,
            Self::ClusterCheck,
            Self::ListsAndInfo,
            Self::ListsInfoAndConf,
            Self::All,
            Self::All,
            Self::All,
        ])
    }

    /// Its files besides [`NODES`].
    pub(crate) const fn files(self) -> &'static [&'static str] {
        match self {
            Self::OneList | Self::ClusterCheck => &[],
            Self::OneListAndConf => &[REDIS_CONF],
            Self::ListsAndInfo => &[INFO],
            Self::ListsInfoAndConf | Self::All => &[INFO, REDIS_CONF],
        }
    }

    pub(crate) fn has(self, file: &str) -> bool {
        self.files().contains(&file)
    }

    pub(crate) const fn is_one_list(self) -> bool {
        matches!(self, Self::OneList | Self::OneListAndConf)
    }
}

/// Returns the text of [`NODES`].
pub(crate) fn write(case: &Case, replies: &Replies, folder: &Path) -> String {
    let with_prompt =
        |node: &NodeReplies| format!("{}> CLUSTER NODES\n{}", address(node.node), node.list);
    let nodes = match case.evidence {
        Evidence::OneList | Evidence::OneListAndConf => replies.witness().list.clone(),
        Evidence::ClusterCheck => cluster_check::print(replies),
        Evidence::ListsAndInfo | Evidence::ListsInfoAndConf | Evidence::All => {
            replies.members().map(with_prompt).collect()
        }
    };
    std::fs::write(folder.join(NODES), &nodes).unwrap();
    let further = [
        (INFO, info_of_all(replies)),
        (REDIS_CONF, case.design.redis_conf()),
    ];
    for (file, text) in further {
        if case.evidence.has(file) {
            std::fs::write(folder.join(file), text).unwrap();
        }
    }
    nodes
}

/// As `redis-cli --cluster call` prints it.
fn info_of_all(replies: &Replies) -> String {
    let mut text = ">>> Calling INFO\n".to_owned();
    text.extend(
        replies
            .members()
            .map(|node| format!("{}: {}\n", address(node.node), node.info)),
    );
    text
}
