//! ## unknown-login
//!
//! The cluster has a password, and redrill never asks a server for one. So it cannot see whether the masters run with the
//! `masterauth` that they need after a failover. Check that with `CONFIG GET masterauth`, or give `--config` the saved replies.

use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::diagnosis::phrases::warning;
use crate::import::facts::real_cluster::RealCluster;
use redrill::drill::unknown::logins::FAILS_AFTER_FAILOVER;

const UNREAD_MASTERAUTH: &str = "The cluster seems to have a password, and no source shows the masterauth of the masters. \
    Without it, a master cannot sync after a failover. Give --config the saved output of \
    `redis-cli --cluster call HOST:PORT CONFIG GET '*'`.";

pub(crate) fn find(known: &RealCluster) -> Option<Diagnostic> {
    known
        .possible_login_failures()
        .contains(&FAILS_AFTER_FAILOVER)
        .then(|| {
            warning(codes::UNKNOWN_LOGIN, "The running masterauth is unknown").consequence(format!(
                "{UNREAD_MASTERAUTH} That output has your passwords."
            ))
        })
}
