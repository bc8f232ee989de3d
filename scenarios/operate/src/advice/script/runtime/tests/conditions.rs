//! Each condition is true, false or unanswered, and a node that cannot answer makes none true.

use std::collections::BTreeSet;
use std::process::Command;

use redrill_node::SlotRange;

use super::servers::{SLOT, Servers, is_installed};
use crate::advice::script::block::AS_SH;
use crate::advice::script::lines::Lines;
use crate::advice::script::runtime::{OF_PLAN, called_by};
use redrill::advice::change::shard_data::Position;
use redrill::advice::change::step::{Action, Check, Fact, Step};

const BROKEN: [&str; 4] = ["silent", "loading", "locked", "closed"];
const HEALTHY: [&str; 4] = ["master", "replica", "stale", "alone"];

/// A mock of kubectl. A node that is broken is in a cluster whose API does not answer.
const KUBECTL: &str = r#"kubectl() {
  case $node in
    master) echo 'pod/a condition met' ;;
    alone) echo 'error: timed out waiting for the condition on pods/a' ;;
    *) echo 'Unable to connect to the server: i/o timeout' ;;
  esac
}"#;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Truth {
    True,
    False,
    Unanswered,
}

/// A condition, and the healthy nodes on which it is true and false.
struct Case<Condition> {
    condition: Condition,
    true_on: &'static str,
    false_on: Option<&'static str>,
}

struct Question {
    node: &'static str,
    condition: String,
    truth: Truth,
}

/// `stale` is a replica with all keys that has lost its link, and refuses clients. `alone` is empty, and in no cluster.
fn cluster() -> Option<Servers> {
    let mut servers = Servers::new()?;
    servers.start(
        "master",
        "--cluster-require-full-coverage no --cluster-announce-hostname failover-0.invalid",
    );
    servers.start("replica", "--appendonly yes");
    servers.start("stale", "--replica-serve-stale-data no");
    for name in ["alone", "silent", "locked", "closed"] {
        servers.start(name, "");
    }
    let id = servers.ask("master", "CLUSTER MYID");
    servers.ask("master", "CLUSTER ADDSLOTSRANGE 0 9999");
    let meet = format!("CLUSTER MEET 127.0.0.1 {}", servers.port("master"));
    servers.ask("closed", &meet);
    let target = servers.ask("closed", "CLUSTER MYID");
    servers.wait(
        "master",
        &format!("CLUSTER SETSLOT 1 MIGRATING {target}"),
        "OK",
    );
    for name in ["replica", "stale"] {
        servers.ask(name, &meet);
        servers.wait(name, &format!("CLUSTER REPLICATE {id}"), "OK");
    }
    servers.wait("master", "CLUSTER INFO", "cluster_state:ok");
    let writes = (0..2000).map(|key| format!("SETRANGE {{b}}{key} 1100 x\n"));
    servers.ask("master", &(writes.collect::<String>() + "SAVE"));
    for name in ["replica", "stale"] {
        servers.wait(name, "INFO keyspace", "keys=2000");
    }
    let lock_out = "CONFIG SET masteruser nobody masterauth wrong\nCLIENT KILL TYPE master";
    servers.ask("stale", lock_out);
    std::fs::write(servers.folder("alone").join("appendonlydir"), "").unwrap();
    servers.ask("alone", "BGREWRITEAOF");
    break_nodes(&mut servers);
    Some(servers)
}

fn break_nodes(servers: &mut Servers) {
    let [from, to] = ["master", "loading"].map(|name| servers.folder(name).join("dump.rdb"));
    std::fs::copy(from, to).unwrap();
    let slowly = "--key-load-delay 60000 --loading-process-events-interval-bytes 1024";
    servers.start("loading", slowly);
    servers.ask("locked", "CONFIG SET requirepass secret");
    servers.signal("silent", "STOP");
    servers.signal("closed", "KILL");
}

const fn case<Condition>(
    condition: Condition,
    true_on: &'static str,
    false_on: &'static str,
) -> Case<Condition> {
    Case {
        condition,
        true_on,
        false_on: Some(false_on),
    }
}

const fn never_false<Condition>(condition: Condition, true_on: &'static str) -> Case<Condition> {
    Case {
        condition,
        true_on,
        false_on: None,
    }
}

fn slots() -> Vec<SlotRange> {
    let (first, last) = (SLOT - 1, SLOT + 1);
    vec![SlotRange { first: 7, last: 7 }, SlotRange { first, last }]
}

/// The facts that ask a second node. They are true on `replica` if that node is `master`.
fn about(other: &str) -> [Fact; 5] {
    [
        Fact::Knows(other.to_owned()),
        Fact::Follows(other.to_owned()),
        Fact::CopiedBy(other.to_owned()),
        Fact::KeysAreOn(other.to_owned()),
        Fact::HasNoMoreKeys {
            slots: slots(),
            than: other.to_owned(),
        },
    ]
}

/// `stream` is the replication id of `master`.
fn facts(stream: &str) -> Vec<Case<Fact>> {
    let [knows, follows, ..] = about("master");
    let [_, _, copied, on_other, no_more] = about("alone");
    let setting = Fact::Setting {
        name: "appendonly",
        value: "yes".to_owned(),
    };
    let keys_for = Fact::HasKeysFor {
        slots: slots(),
        replica: "closed".to_owned(),
    };
    let position = |offset| Position {
        id: stream.to_owned(),
        offset,
    };
    let sees_owner = Fact::SeesOwner {
        slot: SLOT,
        owner: "master".to_owned(),
    };
    let not_heard_since = |at_ms| Fact::NotHeardSince {
        name: "master".to_owned(),
        at_ms,
    };
    vec![
        case(not_heard_since(1 << 40), "alone", "replica"),
        never_false(not_heard_since(1 << 50), "replica"),
        case(Fact::Answers, "master", "stale"),
        never_false(Fact::Runs, "stale"),
        never_false(Fact::HasLoaded, "stale"),
        case(Fact::IsMaster, "master", "replica"),
        case(Fact::InSync, "replica", "stale"),
        case(Fact::Serves, "master", "alone"),
        case(Fact::IsAlone, "alone", "master"),
        case(knows, "replica", "alone"),
        case(follows, "replica", "master"),
        case(Fact::Forgot("master".to_owned()), "alone", "replica"),
        case(setting, "replica", "master"),
        case(Fact::AofIsOn, "replica", "master"),
        case(Fact::AofIsWritten, "master", "alone"),
        case(Fact::HasKeys(slots()), "stale", "alone"),
        case(keys_for, "master", "alone"),
        case(Fact::MayHaveKeys(slots()), "master", "alone"),
        case(Fact::HasNoKeys(slots()), "alone", "stale"),
        case(no_more, "alone", "stale"),
        case(Fact::HasPosition(position(0)), "replica", "alone"),
        case(Fact::IsNotBeyond(position(1 << 40)), "replica", "alone"),
        case(Fact::LoadedWith { appendonly: true }, "replica", "master"),
        case(Fact::LoadedWith { appendonly: false }, "master", "replica"),
        case(Fact::LoadedLike("master".to_owned()), "alone", "replica"),
        case(Fact::LostContact("master".to_owned()), "alone", "replica"),
        case(Fact::SeesDown("master".to_owned()), "alone", "replica"),
        case(Fact::OwnerRuns(SLOT), "replica", "alone"),
        case(Fact::Owns(slots()), "master", "replica"),
        case(copied, "alone", "replica"),
        case(on_other, "alone", "replica"),
        case(Fact::OwnerIsGone(SLOT), "alone", "replica"),
        case(sees_owner, "replica", "alone"),
        case(
            Fact::HasClosed(vec![SlotRange { first: 1, last: 1 }]),
            "alone",
            "master",
        ),
        case(Fact::PodIsReady, "master", "alone"),
    ]
}

impl Servers {
    fn question(&self, node: &'static str, fact: &Fact, truth: Truth) -> Question {
        let check: Check = fact.clone().on(node);
        let condition = if *fact == Fact::PodIsReady {
            "pod_is_ready pod/a".to_owned()
        } else {
            self.with_shell(&[], |shell| Lines::new(shell).condition(node, &check))
                .unwrap()
        };
        Question {
            node,
            condition,
            truth,
        }
    }

    /// Asks all at once, so that the silent node costs its time limit only once. `runtime` gives the functions for some
    /// lines. No variable of the operator may turn a missing answer into a yes, so these are set for broken nodes.
    #[track_caller]
    fn assert_all(&self, shell: &str, runtime: fn(&str) -> String, questions: &[Question]) {
        let nodes = HEALTHY.iter().chain(&BROKEN);
        let steps: Vec<_> = nodes.map(|node| Step::new(node, Action::None)).collect();
        let data = self.with_shell(&[], |shell| shell.cluster_of(&steps).unwrap());
        let id = self.ask("master", "CLUSTER MYID");
        let start = |question: &Question| {
            let (node, condition) = (question.node, &question.condition);
            let end = format!(
                "prepare\nholds {node} \"{condition}\" || {{ echo \"$problem\"; exit $outcome; }}"
            );
            let functions = runtime(&format!("{data}{end}"));
            let mut command = Command::new(shell);
            command.args(["-c", &format!("{AS_SH}\n{data}{functions}{KUBECTL}\n{end}")]);
            command.envs([("OLD_ID_OF_master", &*id), ("PASSWORD_1", "wrong")]);
            if question.truth == Truth::Unanswered {
                command.envs([("ACCEPT_EMPTY", "yes"), ("ACCEPT_LOSS", "yes")]);
            }
            if node == "silent" || condition.contains("silent") {
                command.env("PATIENCE", "1");
            }
            let piped = std::process::Stdio::piped;
            command.stdout(piped()).stderr(piped()).spawn().unwrap()
        };
        let running: Vec<_> = questions.iter().map(start).collect();
        let mut wrong = String::new();
        for (question, process) in questions.iter().zip(running) {
            let output = process.wait_with_output().unwrap();
            let said = String::from_utf8_lossy(&output.stdout);
            let (code, has_words) = match question.truth {
                Truth::True => (0, true),
                Truth::False => (1, is_explained(&said)),
                Truth::Unanswered => (2, said.contains(" does not answer: ")),
            };
            let errors = String::from_utf8_lossy(&output.stderr);
            if output.status.code() != Some(code) || !has_words || !errors.is_empty() {
                let (node, condition, truth) = (question.node, &question.condition, question.truth);
                wrong += &format!("`{condition}` on {node} is not {truth:?}: {said}{errors}\n");
            }
        }
        assert!(wrong.is_empty(), "in {shell}:\n{wrong}");
    }

    /// Unlike Redis 7.0, later servers tell their id and `CLUSTER INFO` while they load.
    fn is_answered_while_loading(&self, question: &Question) -> bool {
        let words: Vec<_> = question.condition.split(' ').collect();
        matches!(
            (question.node, &words[..]),
            ("loading", ["sees" | "has_id", _]) | (_, ["knows" | "follows", "loading"])
        ) && !self.ask("loading", "CLUSTER MYID").starts_with("LOADING")
    }

    fn stream(&self) -> String {
        let info = self.ask("master", "INFO replication");
        info.split_once("master_replid:").unwrap().1[..40].to_owned()
    }
}

/// Whether a false condition says what was expected and found, or has a sentence of its own.
fn is_explained(said: &str) -> bool {
    match said.trim().strip_prefix("Expected that ") {
        Some(rest) => rest
            .split_once(", but found: ")
            .is_some_and(|(claim, reply)| claim.contains(' ') && !reply.is_empty()),
        None => said.trim().ends_with('.') && said.split(' ').count() >= 3,
    }
}

/// They share their servers.
#[test]
#[ignore = "needs Redis"]
fn only_an_answer_makes_a_condition_true() {
    let Some(servers) = cluster() else { return };
    a_broken_node_leaves_each_fact_unanswered(&servers);
    the_conditions_of_a_plan_need_an_answer_too(&servers);
    healthy_nodes_make_each_fact_true_and_false(&servers);
}

fn a_broken_node_leaves_each_fact_unanswered(servers: &Servers) {
    let mut questions = Vec::new();
    for node in BROKEN {
        for Case { condition, .. } in facts(&servers.stream()) {
            // A node that loads does tell that, and its settings.
            let truth = match (node, &condition) {
                ("loading", Fact::Runs) => Truth::True,
                ("loading", Fact::Answers | Fact::Setting { .. }) => Truth::False,
                _ => Truth::Unanswered,
            };
            questions.push(servers.question(node, &condition, truth));
        }
        questions
            .extend(about(node).map(|fact| servers.question("replica", &fact, Truth::Unanswered)));
    }
    questions.retain(|question| !servers.is_answered_while_loading(question));
    servers.assert_all("sh", called_by, &questions);
}

fn healthy_nodes_make_each_fact_true_and_false(servers: &Servers) {
    let mut questions = Vec::new();
    for case in facts(&servers.stream()) {
        let ask = |node, truth| servers.question(node, &case.condition, truth);
        questions.push(ask(case.true_on, Truth::True));
        questions.extend(case.false_on.map(|node| ask(node, Truth::False)));
    }
    questions.extend(about("master").map(|fact| servers.question("replica", &fact, Truth::True)));
    let position = |offset| Position {
        id: servers.stream(),
        offset,
    };
    let partly_owned = vec![SlotRange {
        first: 9990,
        last: 10_000,
    }];
    let nearly_true = [
        Fact::HasPosition(position(1 << 40)),
        Fact::IsNotBeyond(position(1)),
        Fact::Owns(partly_owned),
    ];
    questions.extend(nearly_true.map(|fact| servers.question("master", &fact, Truth::False)));
    servers.assert_all("sh", called_by, &questions);
    if is_installed("zsh") {
        servers.assert_all("zsh", called_by, &questions);
    }
}

fn the_conditions_of_a_plan_need_an_answer_too(servers: &Servers) {
    servers.ask("alone", "ACL SETUSER default -cluster|failover");
    let has_id = format!("has_id {}", servers.ask("master", "CLUSTER MYID"));
    let cases = [
        case(&*has_id, "master", "replica"),
        case("is_master_or_in_sync", "replica", "stale"),
        case("can_log_in_as stale", "stale", "master"),
        case("may CLUSTER FAILOVER", "master", "alone"),
    ];
    let mut questions = Vec::new();
    let mut add = |node, condition: &str, truth| {
        let condition = condition.to_owned();
        questions.push(Question {
            node,
            condition,
            truth,
        });
    };
    for case in &cases {
        add(case.true_on, case.condition, Truth::True);
        add(case.false_on.unwrap(), case.condition, Truth::False);
    }
    add("master", "has_config_file", Truth::False);
    add("master", "has_own_files master replica", Truth::True);
    add("locked", "takes_password", Truth::False);
    add("closed", "takes_password", Truth::Unanswered);
    for node in BROKEN {
        let of_two = format!("has_own_files master {node}");
        add("master", &of_two, Truth::Unanswered);
        for condition in [&*has_id, "is_master_or_in_sync", "has_config_file"] {
            add(node, condition, Truth::Unanswered);
        }
    }
    // A node that loads knows its settings and users.
    for node in ["silent", "locked", "closed"] {
        let of_two = format!("can_log_in_as {node}");
        add("master", &of_two, Truth::Unanswered);
        add(node, "can_log_in_as master", Truth::Unanswered);
        add(node, "may CLUSTER FAILOVER", Truth::Unanswered);
    }
    questions.retain(|question| !servers.is_answered_while_loading(question));
    // A search for the user of the replicas would ask the broken nodes.
    let runtime = |_: &str| format!("{OF_PLAN}nodes=master\n");
    servers.assert_all("sh", runtime, &questions);
}

#[test]
fn each_fact_has_a_case() {
    let source = include_str!("../../../../../../src/advice/change/step.rs");
    let body = source.split_once("enum Fact {").unwrap().1;
    let lines = body.lines().take_while(|line| *line != "}");
    let name = |text: &str| text.split(['(', ' ', ',']).next().unwrap().to_owned();
    let declared: BTreeSet<_> = lines
        .map(str::trim_start)
        .filter(|line| line.starts_with(char::is_uppercase))
        .map(name)
        .collect();
    let cases = facts("").into_iter();
    let tested: BTreeSet<_> = cases
        .map(|case| name(&format!("{:?}", case.condition)))
        .collect();
    assert_eq!(declared, tested);
}
