//! Commands fit their host: no rewrite of a shared file, and no signal to a process id of a container.

use std::process::Command;

use crate::support::redrill;

/// A restart would lose `appendonly`, so the plan must save it.
const CLUSTER: &str = "cluster.node = [
    { name = 'm1', address = '10.0.0.1:6379', slots = '0-5460' },
    { name = 'm2', address = '10.0.0.2:6379', slots = '5461-10922' },
    { name = 'm3', address = '10.0.0.3:6379', slots = '10923-16383' },
    { name = 'r1', address = '10.0.0.4:6379', replica-of = 'm1' },
]
config = { cluster-node-timeout = 500, appendonly = 'yes' }
next-start.appendonly = 'no'
duration = '5s'
step = [{ at = '1s', stall = 'm1', for = '1s' }, { at = '3s', crash = 'r1', restart-after = '1s' }]
";

fn output(command: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mine.toml"), CLUSTER).unwrap();
    let done = redrill(folder.path(), &command.split(' ').collect::<Vec<_>>());
    let script = std::fs::read_to_string(folder.path().join("redrill-out/rehearsal/plan.sh"));
    done.out + &done.err + &script.unwrap_or_default()
}

#[test]
fn a_plan_rewrites_no_file_that_nodes_may_share() {
    for (options, is_rewritten) in [
        ("shared", false),
        ("unknown --host one=m2,r1", false),
        ("unknown", true),
    ] {
        let plan = output(&format!(
            "rehearse mine.toml --seeds 1 --expect loss<=2h --set operations.config-file={options}"
        ));
        assert_eq!(plan.contains("send CONFIG REWRITE"), is_rewritten, "{plan}");
        assert_eq!(
            plan.contains("into each redis.conf"),
            !is_rewritten,
            "{plan}"
        );
    }
}

#[test]
fn a_runbook_signals_a_container_by_its_name() {
    let runbook = output("runbook mine.toml --seeds 1 --set operations.runs-in=container");
    for signal in ["STOP", "CONT", "KILL"] {
        let line = format!("docker kill --signal {signal} \"${{CONTAINER_OF_");
        assert!(runbook.contains(&line), "{runbook}");
    }
    assert!(!runbook.contains("process_id"), "{runbook}");
}

#[test]
fn a_runbook_signals_only_a_process_that_is_a_server() {
    let runbook = output("runbook mine.toml --seeds 1");
    assert!(!runbook.contains("docker"), "{runbook}");
    let block = runbook
        .split("\n\n")
        .find(|block| block.contains("kill -STOP"));
    let block = block.unwrap().replace("redis-cli", "server");
    for (pid, name, is_signalled) in [
        (812, "redis-server", true),
        (1, "redis-server", false),
        (7, "sshd", false),
    ] {
        let mocks = format!(
            "server() {{ echo process_id:{pid}; }}; ps() {{ echo {name}; }}; kill() {{ echo sent; }}"
        );
        let script = format!("{mocks}\n{block}");
        let done = Command::new("sh").args(["-c", &script]).output().unwrap();
        assert_eq!(done.stdout == b"sent\n", is_signalled, "{script}");
    }
}
