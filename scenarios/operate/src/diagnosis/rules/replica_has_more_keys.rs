//! ## replica-has-more-keys
//!
//! A replica has more keys than its master, and the replication lag does not explain that. The master has restarted without its
//! data, or has dropped keys without telling the replica, for example when it lost slots. The next full resync deletes these
//! keys. After a restart of the master, it begins within seconds. Save the data of the replica at once.

use redrill_reports::diagnostics::{Diagnostic, NextStep, Sentence, Severity, codes, sentence};
use redrill_reports::text::counted;

use crate::diagnosis::replies::Pair;
use crate::import::read::answers::NodeAnswers;

/// A command needs at least so many bytes of the replication stream for each key that it deletes.
const BYTES_PER_KEY: f64 = 7.0;

pub(crate) fn find(pair: &Pair<'_>) -> Option<Diagnostic> {
    let (replica, master) = (&pair.replica.name, &pair.master.name);
    let Pair {
        of_replica,
        of_master,
        ..
    } = *pair;
    let more = of_replica.keys()?.checked_sub(of_master.keys()?)?;
    let offset = |answers: &NodeAnswers| answers.number("master_repl_offset");
    // Without a link, the offsets cannot be compared.
    let explained = if of_replica.link_is_up()? {
        ((offset(of_replica)? - offset(of_master)?).abs() / BYTES_PER_KEY) as u64
    } else {
        of_master.keys()? / 10
    };
    let title = sentence!(
        "{} has {} more than its master {}",
        Sentence::node(replica),
        counted(more, "key"),
        Sentence::node(master)
    );
    (more > explained).then(|| {
        Diagnostic::new(Severity::Problem, codes::REPLICA_HAS_MORE_KEYS, title)
            .nodes([replica, master])
            .cautions([sentence!(
                "The next full resync deletes them. Do not restart or reconnect {}.",
                Sentence::node(replica)
            )])
            .next(NextStep::new(sentence!(
                "Send SAVE to {} at once, and copy its file",
                Sentence::node(replica)
            )))
    })
}
