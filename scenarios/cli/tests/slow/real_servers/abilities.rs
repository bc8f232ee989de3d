//! Random drills use the settings and commands that their server has.

use redrill::RealServers;
use redrill::hunt::Hunt;

use redrill_node::Engine;
use redrill_sim::scenario::commands::has_spare_keys;

use super::Drill;
use crate::support::installed::needs;

/// A feature of the next release: a switch, and a command that writes.
const FEATURE: &str = "static int nothing(void) { return 0; }\n\
    int RedisModule_OnLoad(void *context) {\n\
      int (*get)(const char *, void *) = *(void **)context;\n\
      void (*name)(void *, const char *, int, int), (*load)(void *);\n\
      int (*command)(void *, const char *, void *, const char *, int, int, int);\n\
      int (*setting)(void *, const char *, int, unsigned, void *, void *, void *, void *);\n\
      get(\"RedisModule_SetModuleAttribs\", &name), get(\"RedisModule_CreateCommand\", &command);\n\
      get(\"RedisModule_RegisterBoolConfig\", &setting), get(\"RedisModule_LoadConfigs\", &load);\n\
      name(context, \"next\", 1, 1);\n\
      command(context, \"next.add\", nothing, \"write deny-oom\", 1, 1, 1);\n\
      setting(context, \"faster\", 0, 0, nothing, nothing, 0, 0);\n\
      load(context);\n\
      return 0;\n\
    }";

fn drills(servers: RealServers) -> Vec<toml::Table> {
    let hunt = Hunt::new(&[])
        .on(servers)
        .unwrap()
        .with_abilities()
        .unwrap();
    (0..300).map(|seed| hunt.case(seed).drill).collect()
}

fn debian() -> RealServers {
    RealServers::default().server("redis-server").unwrap()
}

#[test]
fn drills_draw_what_a_server_has_but_no_setting_that_gives_up_a_promise() {
    needs!(RedisServer);
    let folder = Drill::new("");
    let module = folder.compile("next.so", "-shared", FEATURE);
    let drills = drills(debian().load_module(module).unwrap());
    let all = String::from_iter(drills.iter().map(ToString::to_string));
    let wanted = [
        "\"next.faster\" = \"yes\"",
        "NEXT.ADD spare:",
        "repl-diskless-load = \"swapdb\"",
        "XADD spare:",
        "PEXPIRE",
        "CLUSTER SETSLOT",
        "SSUBSCRIBE spare:",
        "MULTI",
        "transactions\nEXEC",
        "key-load-delay",
    ];
    for words in wanted {
        assert!(all.contains(words), "{words}");
    }
    for words in [
        "replica-read-only",
        "aof-load-truncated",
        "protected-mode",
        "PSYNC",
        "PFCOUNT",
        "SCRIPT DEBUG",
        "ACL ",
    ] {
        assert!(!all.contains(words), "{words}");
    }
}

#[test]
fn a_server_accepts_most_of_the_random_commands_with_keys() {
    needs!(RedisServer);
    let drills = drills(debian());
    let steps = drills.iter().flat_map(|it| it["step"].as_array().unwrap());
    let lines = steps.filter_map(|it| it.get("session")?.as_str());
    // Without those that block or leave the node.
    let is_wanted =
        |it: &&str| has_spare_keys(it) && !it.starts_with(['B', 'M']) && !it.contains("BLOCK");
    let lines = lines
        .flat_map(str::lines)
        .filter(is_wanted)
        .step_by(97)
        .take(100);
    let steps = lines.map(|line| {
        let line = toml::Value::from(line);
        format!("[[step]]\nat = '1s'\non = 'm1'\noptional = true\nrun = {line}\n")
    });
    let drill = Drill::new(&format!(
        "[cluster]\nmasters = 1\nreplicas-per-master = 0\n{}",
        String::from_iter(steps)
    ));
    drill.ends_with(0, &[]);
    let accepted = drill
        .read("o/events.ndjson")
        .matches("\"failed\":false")
        .count();
    assert!(accepted >= 70, "{accepted} of 100");
}

#[test]
fn only_drills_without_an_exam_slow_down_copies() {
    needs!(RedisServer);
    let is_slow = |it: &&toml::Table| it["config"].get("rdb-key-save-delay").is_some();
    let drills = drills(debian());
    let exams = Vec::from_iter(
        drills
            .iter()
            .filter(is_slow)
            .map(|it| it.contains_key("exam")),
    );
    assert!(!exams.is_empty() && !exams.contains(&true));
}

#[test]
fn some_drills_have_more_faults_than_any_for_built_in_nodes() {
    needs!(RedisServer);
    let faults = |drill: &toml::Table| {
        let steps = drill["step"].as_array().unwrap().iter();
        steps
            .filter(|it| it.get("crash").or(it.get("cut")).is_some())
            .count()
    };
    let built_in = Hunt::new(&[Engine::Redis70]);
    let most = (0..300)
        .map(|seed| faults(&built_in.case(seed).drill))
        .max();
    assert!(drills(debian()).iter().map(faults).max() > most);
}

#[test]
fn each_drill_of_a_hunt_keeps_both_reshards_of_its_user() {
    needs!(RedisServer);
    let reshard = |slot| {
        format!(
            "[[step]]\nat = '1s'\nmove-slots = {{ slots = '{slot}', from = 'm1', to = 'm2' }}\n"
        )
    };
    let own = Drill::new(&(reshard(11) + &reshard(22)));
    let hunt = Hunt::in_drill(&own.0.path().join("d.toml")).unwrap();
    let hunt = hunt.on(debian()).unwrap().with_abilities().unwrap();
    for seed in 0..4 {
        assert!(hunt.case(seed).text().contains("slots = \"22\""), "{seed}");
    }
}
