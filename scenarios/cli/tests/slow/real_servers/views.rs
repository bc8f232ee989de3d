//! `CLUSTER NODES`, `SLOTS` and `SHARDS` must agree.

use super::Drill;
use crate::support::installed::needs;

/// A module that answers `CLUSTER SLOTS` with an empty list. Redis 7.0 exports these functions.
const EMPTY_SLOTS: &str = "void **lookupCommandByCString(const char *), addReplyArrayLen(void *, long), clusterCommand(void *);\n\
    static void empty(void *client) { addReplyArrayLen(client, 0); }\n\
    int RedisModule_OnLoad(void *context) {\n\
      int (*get)(const char *, void *) = *(void **)context;\n\
      void (*name)(void *, const char *, int, int);\n\
      get(\"RedisModule_SetModuleAttribs\", &name);\n\
      name(context, \"patch\", 1, 1);\n\
      void **field = lookupCommandByCString(\"cluster|slots\");\n\
      while (*field != clusterCommand) field++;\n\
      *field = empty;\n\
      return 0;\n\
    }";

#[test]
fn a_server_whose_commands_disagree_about_slots_breaks_slot_coverage() {
    needs!(RedisServer);
    let drill = Drill::new("[cluster]\nmasters = 1\nreplicas-per-master = 0\n");
    let module = drill.compile("module.so", "-shared", EMPTY_SLOTS);
    let printed = drill.ends_with(102, &["--load-module", &module]);
    let wanted = "The check slot-ownership failed: m1 contradicts itself: CLUSTER NODES gives m1 slots 0-16383, but CLUSTER SLOTS gives it no slots";
    assert!(printed.contains(wanted), "{printed}");
}
