//! What the comparison with a real server cannot show: effects, time, determinism and limits.

use redrill_cluster::{Engine, command_digest};

use super::*;

const BUSY: &str =
    "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";

const LIBRARY: &str = r##"FUNCTION LOAD "#!lua name=lib\nredis.register_function('one', function() return 1 end)
    redis.register_function('spin', function() while true do end end)""##;

/// Lua code that takes 50 ms.
const WAIT: &str =
    "local from = redis.call('time')[2] repeat until redis.call('time')[2] - from >= 50000";

fn eval(script: &str) -> String {
    format!("EVAL \"{script}\" 0")
}

impl Lone {
    /// Runs the node's timers for a while, and keeps all actions.
    fn run_ms(&mut self, millis: i64) {
        for _ in 0..millis {
            self.pass_ms(1);
            if self.node.next_wake().at <= self.now.mono {
                self.give(Input::Wake);
                self.end_turn();
            }
        }
    }

    /// The reply to a script, which may be slow.
    fn result_of(&mut self, script: &str) -> String {
        self.ask(&eval(script));
        self.run_ms(3000);
        self.said_to(ALICE).concat()
    }
}

/// A node that has become busy with a command of Alice.
fn busy_with(command: &str) -> Lone {
    let mut lone = serving();
    lone.check(&[
        ("CONFIG SET busy-reply-threshold 10", "OK"),
        (LIBRARY, "\"lib\""),
        (command, ""),
    ]);
    lone.run_ms(10);
    lone
}

fn with_replica() -> Lone {
    let mut lone = serving();
    lone.attach_replica();
    lone.ask("SET k 0");
    lone
}

#[test]
fn replicas_get_the_effects_of_a_script_as_one_transaction() {
    let mut lone = with_replica();
    let cases = [
        ("redis.call('get', 'k')", ""),
        ("redis.call('incr', 'k') error('late')", "incr k"),
        (
            "redis.call('incr', 'k') redis.call('pexpire', 'k', 5)",
            "MULTI, incr k, PEXPIREAT k 1700000000005, EXEC",
        ),
        (
            "redis.set_repl(redis.REPL_NONE) redis.call('incr', 'own')
             redis.set_repl(redis.REPL_ALL) redis.call('incr', 'k')",
            "incr k",
        ),
    ];
    for (script, stream) in cases {
        assert_eq!(lone.feeds(&eval(script)).join(", "), stream, "{script}");
    }
    assert!(lone.feeds("SCRIPT LOAD return").is_empty());
}

#[test]
fn a_script_is_one_write_with_the_digest_of_its_command() {
    let (mut lone, script) = (
        serving(),
        "redis.call('set', 'a', 1) redis.call('incr', 'b')",
    );
    lone.ask(&eval(script));
    let writes = lone.facts().into_iter().filter_map(|fact| match fact {
        Fact::Wrote { write, .. } => Some(*write),
        _ => None,
    });
    let digest = command_digest(&["EVAL", script, "0"].map(Word::from));
    assert_eq!(writes.collect::<Vec<_>>(), [digest, 0]);
}

#[test]
fn a_script_wakes_blocked_clients_at_its_end_and_touches_watched_keys() {
    let mut lone = serving();
    lone.ask("WATCH l");
    lone.ask_as(BOB, "BLPOP l 0");
    let script = format!("redis.call('rpush', 'l', 1) {WAIT} return redis.call('lpush', 'l', 2)");
    assert_eq!(lone.result_of(&script), "2");
    assert_eq!(lone.said_to(BOB), [r#"["l", "2"]"#]);
    lone.check(&[("MULTI", "OK"), ("EXEC", "(nil array)")]);
}

#[test]
fn a_pause_of_writes_holds_only_scripts_that_may_write() {
    serving().check(&[
        ("CLIENT PAUSE 1000 WRITE", "OK"),
        ("EVAL_RO 'return 1' 0", "1"),
        (&eval("#!lua flags=no-writes\nreturn 1"), "1"),
        (&eval("return 1"), ""),
    ]);
}

#[test]
fn a_slow_script_delays_other_clients_and_no_key_expires_in_it() {
    let mut lone = serving();
    lone.ask("SET k v PX 5");
    lone.ask(&eval(&format!("{WAIT} return redis.call('get', 'k')")));
    lone.send(ALICE, "PING");
    lone.send(BOB, "GET k");
    lone.run_ms(49);
    assert!(lone.said_to(ALICE).is_empty() && lone.said_to(BOB).is_empty());
    lone.run_ms(1);
    assert_eq!(lone.said_to(ALICE), ["\"v\"", "PONG"]);
    assert_eq!(lone.said_to(BOB), ["(nil)"]);
    assert!(lone.ask("SLOWLOG GET").contains(r#"50000, ["EVAL""#));
}

#[test]
fn a_transaction_continues_after_its_slow_scripts() {
    let mut lone = with_replica();
    let slow = eval(&format!("{WAIT} return redis.call('incr', 'k')"));
    lone.session(&["MULTI", "INCR k", &slow, &slow, "INCR k", "EXEC"]);
    lone.send(BOB, "GET k");
    lone.run_ms(100);
    assert_eq!(lone.said_to(ALICE), ["[1, 2, 3, 4]"]);
    assert_eq!(lone.said_to(BOB), ["\"4\""]);
    assert_eq!(
        lone.stream().join(", "),
        "MULTI, INCR k, incr k, incr k, INCR k, EXEC"
    );
}

#[test]
fn every_kind_of_endless_script_makes_the_node_busy_until_it_is_killed() {
    for body in [
        "spin()",
        "while true do pcall(spin) end",
        "while true do xpcall(spin, spin) end",
        "xpcall(error, spin)",
        "while true do coroutine.resume(coroutine.create(spin)) end",
        "while true do load(spin) end",
        "table.sort({1, 2}, spin)",
        "string.gsub('a', 'a', spin)",
        "local function deep() while true do xpcall(deep, spin) end end deep()",
        "local function deep() pcall(deep) while true do pcall(spin) end end deep()",
        "while true do redis.pcall('get', 'k') end",
        "local s = '' while true do s = s .. 'more' end",
        "local t = {} while true do table.insert(t, 1, 0) end",
        "string.find(('a'):rep(99), ('a*'):rep(99) .. 'b')",
        "local t = {} for i = 1, 99 do t = {t, t} end cjson.encode(t)",
        "local t = {} for i = 1, 99 do t = {t, t} end return t",
    ] {
        let mut lone = busy_with(&eval(&format!(
            "local function spin() while true do end end {body}"
        )));
        assert_eq!(lone.ask_as(BOB, "GET k"), BUSY, "{body}");
        assert_eq!(lone.ask_as(BOB, "SCRIPT KILL"), "OK");
        lone.run_ms(1);
        let reply = lone.said_to(ALICE).concat();
        assert!(
            reply.starts_with("-ERR Script killed by user"),
            "{body}: {reply}"
        );
        assert_eq!(lone.result_of("return 1"), "1");
    }
}

#[test]
fn only_a_shutdown_without_saving_ends_a_script_that_has_written() {
    let mut lone = busy_with(&eval("redis.call('set', 'k', 1) while true do end"));
    assert!(lone.ask_as(BOB, "SCRIPT KILL").starts_with("-UNKILLABLE"));
    assert_eq!(lone.ask_as(BOB, "SHUTDOWN"), BUSY);
    lone.ask_as(BOB, "SHUTDOWN NOSAVE");
    assert!(lone.actions.contains(&Action::Exit));
}

#[test]
fn a_function_has_its_own_kill_command() {
    let mut lone = busy_with("FCALL spin 0");
    assert_eq!(
        lone.ask_as(BOB, "SCRIPT KILL"),
        BUSY.replace("SCRIPT", "FUNCTION")
    );
    let stats = lone.ask_as(BOB, "FUNCTION STATS");
    assert!(
        stats.contains(r#"["FCALL", "spin", "0"], "duration_ms": 10"#),
        "{stats}"
    );
    assert_eq!(lone.ask_as(BOB, "FUNCTION KILL"), "OK");
    lone.run_ms(1);
    lone.check(&[
        ("FCALL one 0", "1"),
        (
            "FUNCTION LOAD \"#!lua name=slow\nwhile true do ('x'):rep(1e5) end\"",
            "-ERR Error registering functions: ERR FUNCTION LOAD timeout",
        ),
    ]);
}

#[test]
fn functions_are_replicated_and_saved() {
    let mut lone = with_replica();
    assert!(lone.feeds(LIBRARY)[0].starts_with("FUNCTION LOAD #!lua"));
    lone.check(&[("DEBUG RELOAD", "OK"), ("FCALL one 0", "1")]);
    assert_eq!(lone.feeds("FUNCTION FLUSH"), ["FUNCTION FLUSH"]);
    assert_eq!(lone.ask("FCALL one 0"), "-ERR Function not found");
}

#[test]
fn a_script_in_an_old_append_only_file_is_replayed() {
    let mut lone = serving();
    let command = ["EVAL", "redis.call('incr', 'k')", "0"].map(Word::from);
    lone.node.replay(lone.now, &command.into()).unwrap();
    assert_eq!(lone.ask("GET k"), "\"1\"");
}

#[test]
fn valkey_has_its_own_names_and_the_clock_of_the_node() {
    let mut lone = serving_with(Config {
        engine: Engine::Valkey91,
        ..Config::default()
    });
    lone.pass_ms(1500);
    lone.check(&[
        (
            &eval("return {server.SERVER_NAME, server == redis, os.clock() * 1000}"),
            r#"["valkey", 1, 1500]"#,
        ),
        ("EVALSHA none 0", "-NOSCRIPT No matching script."),
    ]);
}

#[test]
fn objects_have_numbers_instead_of_addresses() {
    assert_eq!(
        serving().result_of("local t = {} return {tostring(t), tostring(type), tostring(t)}"),
        r#"["table: 0x000000000001", "function: 0x000000000002", "table: 0x000000000001"]"#
    );
}

#[test]
fn objects_as_keys_come_in_the_order_of_their_first_use() {
    let fill = "local t, r = {[{}] = 3, b = 2, a = 1}, {} rawset(t, type, 4)
        for i = 5, 40, 2 do t[{}], t[function() return i end] = i, i + 1 end";
    let expected = format!("{:?}", (1..=40).collect::<Vec<_>>());
    for visit in [
        "for _, v in pairs(t) do r[#r + 1] = v end",
        "for k, v in next, t do r[#r + 1], t[k] = v, nil next(t) end",
        "table.foreach(t, function(_, v) r[#r + 1] = v end)",
        "for v in cmsgpack.pack(t):sub(4):gmatch('[\x01-\x28]') do r[#r + 1] = v:byte() end",
    ] {
        assert_eq!(
            serving().result_of(&format!("{fill} {visit} return r")),
            expected,
            "{visit}"
        );
    }
}

#[test]
fn a_traversal_is_complete_even_if_the_first_object_becomes_a_key_in_it() {
    let script = "local t, seen, sum = {}, {}, 0 for i = 1, 100 do t['k' .. i] = {i} end
        for _, v in next, t do seen[v], sum = next(t), sum + v[1] end return sum";
    assert_eq!(serving().result_of(script), "5050");
}

#[test]
fn a_script_that_exceeds_a_limit_gets_an_error() {
    let mut lone = serving();
    for (script, error) in [
        ("string.rep('x', 2^30)", "not enough memory"),
        (
            &format!("local s = ('x'):rep(2^23) return s{}", " .. s".repeat(99)),
            "not enough memory",
        ),
        (
            "string.find(('a'):rep(2000), ('a?'):rep(2000))",
            "pattern too complex",
        ),
        (
            "cmsgpack.unpack(string.char(0x91):rep(1e5))",
            "stack overflow",
        ),
        (
            "cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e5))",
            "too many nested",
        ),
        (
            "local function f() ('a'):gsub('a', f) end f()",
            "stack overflow",
        ),
        ("unpack({}, -2^31, 2^31 - 1)", "too many results"),
        ("table.insert({}, -2^31, 1)", "out of bounds"),
        (
            "local t = {} for i = 1, 7950 do t[i] = 'k' end redis.call('del', unpack(t))",
            "too many arguments",
        ),
        ("local t = {} t[1] = t return t", "reached lua stack limit"),
    ] {
        let reply = lone.result_of(script);
        assert!(reply.contains(error), "{script}: {reply}");
    }
}
