//! A count of keys is right, and costs the node no key.

use std::process::{Command, Output};

use super::servers::{SLOT, Servers};
use crate::advice::script::runtime::called_by;

const KEYS: usize = 2000;

/// `master` has all slots, and its keys in [`SLOT`].
fn filled() -> Option<Servers> {
    let mut servers = Servers::new()?;
    servers.start("master", "");
    servers.ask("master", "CLUSTER ADDSLOTSRANGE 0 16383");
    servers.wait("master", "CLUSTER INFO", "cluster_state:ok");
    let writes = (0..KEYS).map(|key| format!("SETRANGE {{b}}{key} 1100 x\n"));
    servers.ask("master", &writes.collect::<String>());
    Some(servers)
}

/// `cli` is the body of the function that sends a command.
fn run(cli: &str, call: &str) -> Output {
    let end = format!("prepare; on master {call}");
    let script = format!(
        "variables() {{ :; }}\ncli() {{ shift; {cli}; }}\n{}{end}",
        called_by(&end)
    );
    Command::new("sh").args(["-c", &script]).output().unwrap()
}

#[track_caller]
fn count(cli: &str, slots: &str) -> usize {
    let output = run(cli, &format!("count_keys {slots} && echo $keys"));
    let printed = String::from_utf8_lossy(&output.stdout);
    printed
        .trim()
        .parse()
        .unwrap_or_else(|_| panic!("{output:?}"))
}

fn client(servers: &Servers) -> String {
    format!(r#"redis-cli -p {} "$@""#, servers.port("master"))
}

#[test]
#[ignore = "needs Redis"]
fn a_count_of_all_slots_makes_a_cache_that_is_nearly_full_evict_no_key() {
    let Some(servers) = filled() else { return };
    let memory = servers.ask("master", "INFO memory");
    let used = memory.split_once("used_memory:").unwrap().1.lines().next();
    let limit = used.unwrap().parse::<u64>().unwrap() + 400_000;
    let settings = format!("CONFIG SET maxmemory {limit} maxmemory-policy allkeys-lru");
    assert_eq!(servers.ask("master", &settings), "OK");
    assert_eq!(count(&client(&servers), "0-16383"), KEYS);
    assert_eq!(servers.ask("master", "DBSIZE"), KEYS.to_string());
}

#[test]
#[ignore = "needs Redis"]
fn a_user_who_may_run_no_script_gets_the_same_counts() {
    let Some(servers) = filled() else { return };
    for rule in ["+@all", "-@scripting"] {
        servers.ask("master", &format!("ACL SETUSER default {rule}"));
        assert_eq!(count(&client(&servers), &format!("7 3000-{SLOT}")), KEYS);
        assert_eq!(count(&client(&servers), &format!("3000-{}", SLOT - 1)), 0);
    }
}

/// Only Valkey 9 has several databases in a cluster. This node has 100 keys in slot 0 of database 12.
#[test]
fn a_count_without_a_script_covers_every_database() {
    const NODE: &str = r#"case ${1-} in
  INFO) printf 'role:master\r\ndb12:keys=100\r\n' ;;
  EVAL*) echo NOPERM ;;
  *) awk '/SELECT/ { db = $2; print "OK" } /COUNTKEYS/ { print (db == 12 && $3 == 0) ? 100 : 0 }'
esac"#;
    assert_eq!(count(NODE, "0-9"), 100);
}

#[test]
#[ignore = "needs Redis"]
fn only_keys_that_were_removed_since_redrill_looked_excuse_a_low_count() {
    let Some(servers) = filled() else { return };
    let expiries = (0..KEYS / 2).map(|key| format!("PEXPIRE {{b}}{key} 200\n"));
    servers.ask("master", &expiries.collect::<String>());
    servers.wait(
        "master",
        "INFO stats",
        &format!("expired_keys:{}", KEYS / 2),
    );
    for (removed_before, passes) in [(0, true), (KEYS / 2, false)] {
        let output = run(
            &client(&servers),
            &format!("compare_keys {KEYS} {removed_before}"),
        );
        assert_eq!(output.status.success(), passes, "{output:?}");
    }
}

#[test]
fn a_copy_that_was_never_counted_must_have_a_key() {
    for (keyspace, passes) in [("", false), ("db0:keys=1", true), ("expired_keys:1", true)] {
        let output = run(
            &format!("echo role:master; echo {keyspace}"),
            "compare_keys",
        );
        assert_eq!(output.status.success(), passes, "{output:?}");
    }
}
