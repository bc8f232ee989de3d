//! What a server shows by itself at the end of a run.

use super::{Drill, command};
use crate::support::installed::needs;
use crate::support::one_line;

const MASTERS: &str = "[cluster]\nmasters = 3\nreplicas-per-master = 0\n";

const SHORT: [&str; 4] = ["--set", "duration=1.1s", "--set", "workload.clients=[]"];

/// A module with this code at its start. `get` finds a function of the server.
fn module(drill: &Drill, functions: &str, start: &str) -> String {
    let code = format!(
        "#include <string.h>\n#include <unistd.h>\nstatic int (*get)(const char *, void *);\n{functions}\n\
         int RedisModule_OnLoad(void *context) {{\n\
           get = *(void **)context;\n\
           void (*name)(void *, const char *, int, int);\n\
           get(\"RedisModule_SetModuleAttribs\", &name);\n\
           name(context, \"patch\", 1, 1);\n{start}\n}}"
    );
    drill.compile("module.so", "-shared", &code)
}

#[test]
fn a_master_with_keys_in_the_slots_of_another_breaks_slot_coverage() {
    needs!(RedisServer);
    let drill = Drill::new(&format!("{MASTERS}{}", command("m1", "DEBUG POPULATE 2")));
    let printed = drill.ends_with(102, &SHORT);
    let wanted = "m1 keeps keys in slot 6657, which it gives to m2";
    assert!(printed.contains(wanted), "{printed}");
}

/// The event log if the servers take `GET key` for another command of one or two words.
fn with_other_get(drill: &Drill, words: &[&str]) -> String {
    let replace = words.iter().enumerate();
    let replace = replace
        .map(|(index, it)| format!("replace(command, {index}, new(0, \"{it}\", {}));", it.len()));
    let filter = format!(
        "static void filter(void *command) {{\n\
        void *(*word)(void *, int), *(*new)(void *, const char *, size_t);\n\
        const char *(*text)(void *, size_t *);\n\
        int (*replace)(void *, int, void *);\n\
        get(\"RedisModule_CommandFilterArgGet\", &word), get(\"RedisModule_CreateString\", &new);\n\
        get(\"RedisModule_StringPtrLen\", &text), get(\"RedisModule_CommandFilterArgReplace\", &replace);\n\
        if (!strcmp(text(word(command, 0), 0), \"GET\")) {{ {} }}\n}}",
        String::from_iter(replace)
    );
    let start = "void *(*add)(void *, void *, int); get(\"RedisModule_RegisterCommandFilter\", &add);\n\
        add(context, filter, 0); return 0;";
    let module = module(drill, &filter, start);
    drill.ends_with(102, &[&SHORT[..], &["--load-module", &module]].concat());
    drill.read("o/events.ndjson")
}

#[test]
fn a_node_that_does_not_redirect_a_client_breaks_slot_coverage() {
    needs!(RedisServer);
    let log = with_other_get(&Drill::new(MASTERS), &["ECHO"]);
    assert!(log.contains(", but answers a client with "));
}

#[test]
fn a_node_that_does_not_send_a_client_after_a_moving_key_breaks_slot_coverage() {
    needs!(RedisServer);
    let opens = command("m1", "CLUSTER SETSLOT 5 MIGRATING {id:m2}");
    let drill = Drill::new(&format!("{MASTERS}{opens}"));
    let wanted = "moves slot 5 to m2, but answers a read of a key that it lacks with (nil)";
    assert!(with_other_get(&drill, &["CLIENT", "GETNAME"]).contains(wanted));
    drill.run("redis-server", &SHORT);
    assert!(!drill.read("o/events.ndjson").contains("\"defect\""));
    let stays = command("m1", "CLUSTER SETSLOT 5 MIGRATING {id:m1}");
    Drill::new(&format!("{MASTERS}{stays}")).ends_with(0, &SHORT);
}

#[test]
fn a_replica_that_takes_its_subscribers_to_another_shard_breaks_slot_coverage() {
    needs!(RedisServer);
    let subscribes = "[[step]]\nat = '0s'\non = 'r1'\nsession = 'SSUBSCRIBE key:0'\n";
    let stays = Drill::new(subscribes);
    stays.ends_with(0, &SHORT);
    // Redis 7.0 has this bug.
    let moves = Drill::new(&format!(
        "{subscribes}{}",
        command("r1", "CLUSTER REPLICATE {id:m2}")
    ));
    let printed = moves.ends_with(102, &SHORT);
    let wanted = "r1 keeps subscribers of a shard channel in slot 2592, which it gives to m1";
    assert!(printed.contains(wanted), "{printed}");
}

#[test]
fn a_command_with_two_replies_is_found_in_a_session() {
    needs!(RedisServer);
    let twice = "static int twice(void *context) {\n\
        int (*reply)(void *, long long); get(\"RedisModule_ReplyWithLongLong\", &reply);\n\
        return reply(context, 1) + reply(context, 2); }";
    let start = "int (*add)(void *, const char *, void *, const char *, int, int, int);\n\
        get(\"RedisModule_CreateCommand\", &add); return add(context, \"twice\", twice, \"\", 0, 0, 0);";
    let drill = Drill::new("[[step]]\nat = '0s'\non = 'm1'\nsession = \"TWICE\\nPING\"\n");
    let module = module(&drill, twice, start);
    let printed = drill.ends_with(102, &[&SHORT[..], &["--load-module", &module]].concat());
    let wanted = "m1 sends a session more replies than it has sent commands";
    assert!(printed.contains(wanted), "{printed}");
}

#[test]
fn a_transaction_may_be_redirected_only_if_its_slot_has_moved() {
    needs!(RedisServer);
    let session = |on: &str, line: &str| {
        format!(
            "[[step]]\nat = '0s'\nfor = '1s'\non = '{on}'\nsession = \"MULTI\\n{line}\\nEXEC\"\n"
        )
    };
    // Redis 7.0 has this bug.
    let printed = Drill::new(&session("r1", "SPUBLISH key:0 a")).ends_with(102, &SHORT);
    let wanted = "r1 queues the command of a transaction, but answers EXEC with MOVED";
    assert!(printed.contains(wanted), "{printed}");

    let fails_over = "[[step]]\nat = '700ms'\non = 'r1'\nrun = 'CLUSTER FAILOVER TAKEOVER'\n";
    let drill = Drill::new(&(session("m1", "GET key:0") + fails_over));
    drill.ends_with(0, &SHORT);
    assert!(
        drill
            .read("o/events.ndjson")
            .contains("answers EXEC with MOVED")
    );
}

#[test]
fn a_server_must_start_with_the_spare_keys_that_it_had() {
    needs!(RedisServer);
    let drill = |line| {
        let alone = "appendonly = 'yes'\n[cluster]\nmasters = 1\nreplicas-per-master = 0\n";
        Drill::new(&format!("{alone}{}", command("m1", line)))
    };
    let options = [&SHORT[..], &["--set", "exam=true"]].concat();
    drill("SET spare:0 1").ends_with(0, &options);
    // These keys do not get into the append-only file.
    let printed = drill("DEBUG POPULATE 1 spare").ends_with(102, &options);
    let wanted = "m1 starts from its files with other data than it had: `spare:0` differs";
    assert!(printed.contains(wanted), "{printed}");
}

#[test]
fn a_server_that_cannot_start_from_its_own_files_fails_only_with_an_exam() {
    needs!(RedisServer);
    let drill = Drill::new("[cluster]\nmasters = 1\nreplicas-per-master = 0\n");
    let module = module(&drill, "", "return !access(\"dump.rdb\", F_OK);");
    let options = [&SHORT[..], &["--load-module", &module]].concat();
    drill.ends_with(0, &options);
    let printed = drill.ends_with(102, &[&options[..], &["--set", "exam=true"]].concat());
    let wanted = "The check state-file failed: m1 does not save its data and start from its files: exit code 1";
    assert!(printed.contains(wanted), "{printed}");
    assert!(drill.read("o/logs/m1.log").contains("server aborting"));
}

#[test]
fn a_replica_must_equal_its_master_in_what_the_digest_leaves_out() {
    needs!(RedisServer);
    // A script can keep a write from the replicas.
    let printed = |server: &str, shared: &str, hidden: &str| {
        let script = format!(
            "EVAL \"redis.set_repl(redis.REPL_NONE) redis.call(unpack(ARGV))\" 1 spare:a {hidden}"
        );
        let session = format!("{shared}\n{script}");
        let drill = Drill::new(&format!(
            "[cluster]\nmasters = 1\n[[step]]\nat = '0s'\non = 'm1'\nsession = {session:?}\n"
        ));
        let done = drill.run(server, &SHORT);
        one_line(&done.out)
    };
    let stream = "XADD spare:a 1 b c\nXGROUP CREATE spare:a workers 0";
    for (shared, hidden, wanted) in [
        (
            "SET spare:a 1 EX 900",
            "EXPIRE spare:a 800",
            "r1 is in sync with m1, but has another expiry time",
        ),
        (
            stream,
            "XGROUP SETID spare:a workers 1",
            "other consumer groups",
        ),
        (stream, "XSETID spare:a 7", "other counters"),
        (stream, "XLEN spare:a", "PASS"),
    ] {
        let printed = printed("redis-server", shared, hidden);
        assert!(printed.contains(wanted), "{printed}");
    }
    if let Some(server) = super::other_server("v=9.1") {
        let printed = printed(
            &server,
            "HSETEX spare:a EX 900 FIELDS 1 b c",
            "HEXPIRE spare:a 800 FIELDS 1 b",
        );
        assert!(
            printed.contains("another expiry time of a hash field"),
            "{printed}"
        );
    }
}
