//! Reports of sanitizers, and crashes that do not end the server or that end the run.

use redrill::RealServers;
use redrill::hunt::{AlarmKind, Case, Hunt};
use redrill_sim::checkers::Invariant;

use super::{Drill, command};
use crate::support::installed::needs;

const ALONE: &str = "[cluster]\nmasters = 1\nreplicas-per-master = 0\n";

/// What a run prints in which a module executes this code in each child of the server.
fn in_child(code: &str, exit_code: i32) -> String {
    let drill = Drill::new(&format!("{ALONE}{}", command("m1", "BGSAVE")));
    let code = format!(
        "#include <pthread.h>\n#include <signal.h>\n\
         static void child(void) {{ volatile int large = 2147483647; {code} }}\n\
         int RedisModule_OnLoad(void *context) {{\n\
           int (*get)(const char *, void *) = *(void **)context;\n\
           void (*name)(void *, const char *, int, int);\n\
           get(\"RedisModule_SetModuleAttribs\", &name);\n\
           name(context, \"patch\", 1, 1);\n\
           return pthread_atfork(0, 0, child);\n\
         }}"
    );
    let module = drill.compile("module.so", "-shared -fsanitize=undefined", &code);
    drill.ends_with(exit_code, &["--load-module", &module])
}

#[test]
fn undefined_behaviour_is_a_crash_also_in_a_child() {
    needs!(RedisServer);
    let printed = in_child("large += 1;", 102);
    let wanted =
        "m1 crashed: exit in UndefinedBehaviorSanitizer (signed-integer-overflow at code.c:3:";
    assert!(printed.contains(wanted), "{printed}");
    in_child("large -= 1;", 0);
}

#[test]
fn what_asan_finds_while_a_server_starts_is_an_alarm() {
    needs!(RedisServer);
    let drill = Drill::new(ALONE);
    let code = "#include <stdio.h>\n#include <stdlib.h>\n\
        int main(int count, char **words) {\n\
          if (words[1][1]) return puts(\"Redis server v=7.0.15\") < 0;\n\
          char *freed = malloc(1);\n\
          free(freed);\n\
          return *freed;\n\
        }";
    let server = drill.compile("server", "-g -fsanitize=address", code);
    let hunt = Hunt::new(&[]).on(RealServers::default().server(server).unwrap());
    let case = Case {
        drill: ALONE.parse().unwrap(),
        seed: 0,
    };
    let alarm = hunt
        .unwrap()
        .real()
        .unwrap()
        .alarm(&case, AlarmKind::Broken(Invariant::C));
    assert_eq!(
        alarm.unwrap().words,
        "m1 crashed: exit in AddressSanitizer (heap-use-after-free in main)"
    );
}

#[test]
fn a_server_that_refuses_its_configuration_has_not_crashed() {
    needs!(RedisServer);
    let printed = Drill::new(&format!("maxmemroy = 1\n{ALONE}")).ends_with(4, &[]);
    assert!(!printed.contains("crashed"), "{printed}");
}
