//! ## files-not-kept
//!
//! A node comes back without its data and its `nodes.conf`, for example from an `emptyDir`. It is then a new node that the
//! cluster does not know. An update does this to all nodes, and so does any patch of their StatefulSet. Move the shards to
//! new nodes with volumes.

use redrill_reports::diagnostics::{Diagnostic, codes, sentence};

use crate::diagnosis::harm::{Blamed, Weakness};
use crate::diagnosis::phrases::{problem, some_of};

const KEEP_RUNNING: &str =
    "Do not patch or restart these nodes first: that deletes their data and ids.";

pub(crate) const WEAKNESS: Weakness = Weakness {
    describe,
    remedy: "Move the cluster to new nodes with volumes",
};

fn describe(blamed: &Blamed<'_>) -> Diagnostic {
    let names = some_of(&blamed.cluster.names_of(blamed.nodes));
    problem(codes::FILES_NOT_KEPT, "Nodes come back without their files")
        .evidence([sentence!("No lasting volume has the files of {}.", names)])
        .cautions([KEEP_RUNNING])
}
