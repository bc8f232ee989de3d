//! What a server shows by itself at the end of a run.

use super::{Drill, command};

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
    let drill = Drill::new(&format!("{MASTERS}{}", command("m1", "DEBUG POPULATE 2")));
    let printed = drill.ends_with(102, &SHORT);
    let wanted = "m1 keeps keys in slot 6657, which it gives to m2";
    assert!(printed.contains(wanted), "{printed}");
    assert!(
        drill
            .read("o/events.ndjson")
            .contains("\"schema-version\":4")
    );
}

#[test]
fn a_node_that_does_not_redirect_a_client_breaks_slot_coverage() {
    let echoes = "static void filter(void *command) {\n\
        void *(*word)(void *, int), *(*new)(void *, const char *, size_t);\n\
        const char *(*text)(void *, size_t *);\n\
        int (*replace)(void *, int, void *);\n\
        get(\"RedisModule_CommandFilterArgGet\", &word), get(\"RedisModule_CreateString\", &new);\n\
        get(\"RedisModule_StringPtrLen\", &text), get(\"RedisModule_CommandFilterArgReplace\", &replace);\n\
        if (!strcmp(text(word(command, 0), 0), \"GET\")) replace(command, 0, new(0, \"ECHO\", 4));\n}";
    let start = "void *(*add)(void *, void *, int); get(\"RedisModule_RegisterCommandFilter\", &add);\n\
        add(context, filter, 0); return 0;";
    let drill = Drill::new(MASTERS);
    let module = module(&drill, echoes, start);
    let printed = drill.ends_with(102, &[&SHORT[..], &["--load-module", &module]].concat());
    assert!(
        printed.contains(", but answers a client with "),
        "{printed}"
    );
}

#[test]
fn a_server_that_cannot_start_from_its_own_files_fails_only_with_an_exam() {
    let drill = Drill::new("[cluster]\nmasters = 1\nreplicas-per-master = 0\n");
    let module = module(&drill, "", "return !access(\"dump.rdb\", F_OK);");
    let options = [&SHORT[..], &["--load-module", &module]].concat();
    drill.ends_with(0, &options);
    let printed = drill.ends_with(102, &[&options[..], &["--set", "exam=true"]].concat());
    let wanted =
        "state-file broke: m1 does not save its data and start from its files: exit code 1";
    assert!(printed.contains(wanted), "{printed}");
    assert!(drill.read("o/logs/m1.log").contains("server aborting"));
}
