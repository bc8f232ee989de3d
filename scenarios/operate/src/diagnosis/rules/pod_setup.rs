//! ## pod-setup
//!
//! The manifests have a risk that needs no run, or lack something that redrill had to assume. `--details` lists all that it
//! [has read](import.md#kubernetes).

use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::diagnosis::phrases::warning;
use crate::import::facts::real_cluster::RealCluster;

pub(crate) fn find(known: &RealCluster) -> impl Iterator<Item = Diagnostic> {
    let notes = known.in_pods.iter().flat_map(|pods| &pods.deployed.notes);
    notes.map(|note| warning(codes::POD_SETUP, "Check this about the pods").consequence(note))
}
