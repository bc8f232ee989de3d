//! A script that ends early leaves no replica barred for longer than its copy takes.

use super::mishaps::{around_command, moves};
use super::{SAME_HOST, operator, planned, script};
use crate::support::installed::needs;

#[test]
fn a_replica_is_released_when_it_is_in_sync_however_the_script_ends() {
    needs!(RedisServer, RedisCli);
    let (_, _, folder) = planned(&format!("{SAME_HOST}appendonly = 'yes'"));
    let mut operator = operator(&folder);
    operator.write_keys();
    let first = moves(&script(&folder)).remove(0);

    // The output is closed between the bar and the move.
    let close = around_command(first.command - 1, ":", "exec >/dev/full");
    let closed = operator.start(&close, "");
    closed.assert(1, "is in sync, and may be elected again");
    assert!(!operator.is_barred(&first.node) && !closed.says("background"));

    operator.ask(&first.to, "CONFIG SET repl-diskless-sync-delay 10000");
    let stopped = operator.start(&around_command(2, ":", "kill -TERM $$"), "");
    stopped.assert(1, "stays in the background");
    stopped.assert(1, "cluster-allow-replica-migration no on");
    stopped.assert(1, "(no replica)");
    assert!(!closed.says("(no replica)"));
    operator.sleep(3);
    assert!(operator.is_barred(&first.node));
    operator.ask(&first.to, "CONFIG SET repl-diskless-sync-delay 0");
    operator.assert_no_node_stays_barred();

    let rest = operator.start("", "");
    rest.assert(0, "Done");
    assert_eq!(operator.lost_keys(), 0);
}
