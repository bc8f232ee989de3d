//! What an import keeps of a real cluster, and what it says about the rest.

use redrill_node::{Engine, NodeId, ServerVersion};
use redrill_sim::scenario::Scenario;

use crate::import::*;
use redrill::drill::TextStyle;

pub(crate) fn id(node: u8) -> String {
    format!("a{node}").repeat(20)
}

/// `CLUSTER NODES` of three masters and their replicas. `flags` has further flags of some nodes.
pub(crate) fn list(flags: &[(u8, &str)]) -> String {
    let line = |node: u8| {
        let own = flags.iter().find(|(it, _)| *it == node);
        let own = own.map_or("", |(_, flags)| flags);
        let (role, master, slots) = match node {
            1 => ("myself,master", "-".to_owned(), "0-5460"),
            2 => ("master", "-".to_owned(), "5461-10922"),
            3 => ("master", "-".to_owned(), "10923-16383"),
            _ => ("slave", id(node - 3), ""),
        };
        let (id, epoch) = (id(node), (node - 1) % 3 + 1);
        format!(
            "{id} 10.0.0.{node}:6379@16379 {role}{own} {master} 0 0 {epoch} connected {slots}\n"
        )
    };
    (1..=6).map(line).collect()
}

pub(crate) fn cluster(text: &str) -> RealCluster {
    RealCluster::parse(text, "nodes.txt").unwrap()
}

/// With what `--keep` and `--gone` say.
pub(crate) fn told(mut cluster: RealCluster, keep: &[&str], gone: &[&str]) -> RealCluster {
    let owned = |names: &[&str]| Vec::from_iter(names.iter().map(ToString::to_string));
    cluster.tell(&owned(keep), &owned(gone)).unwrap();
    cluster
}

fn configured(engine: &str, files: &[&str]) -> RealCluster {
    let mut cluster = cluster(&list(&[]));
    for (text, number) in files.iter().zip(1..) {
        let name = format!("{number}.conf");
        cluster = cluster.with_config(text, &name).unwrap();
    }
    match ServerVersion::from_name(engine) {
        Some(version) => cluster.with_version(version),
        None => cluster,
    }
}

/// A running cluster. `answer` gives the reply to `INFO` and the settings of a node, or `None` if it is silent.
fn answering(
    text: &str,
    answer: impl Fn(u8) -> Option<(String, Vec<(&'static str, &'static str)>)>,
) -> RealCluster {
    let answers = (1..=6).filter_map(|node| {
        let (info, settings) = answer(node)?;
        let mut answers = NodeAnswers::default();
        answers.set_info(&info);
        for (name, value) in settings {
            let _ = answers.settings.set(name, value);
        }
        Some((NodeId::from_hex(id(node).as_bytes()).unwrap(), answers))
    });
    cluster(text).with_answers(answers.collect())
}

pub(crate) struct Made {
    pub(crate) scenario: Scenario,
    /// The drill in one line, without the marks of comments.
    words: String,
    pub(crate) warnings: String,
    problems: String,
}

/// Imports a cluster. The drill must be valid.
#[track_caller]
pub(crate) fn made(cluster: &RealCluster) -> Made {
    let drill = cluster.drill("made", &[]).unwrap();
    let parsed = redrill::drill::parse("made.toml", "made", &drill.text, &[]);
    let parsed = parsed.unwrap_or_else(|bad| panic!("{}", bad.render(TextStyle::default())));
    Made {
        scenario: parsed.scenario,
        words: drill.text.replace("\n# ", " ").replace('\n', " "),
        warnings: drill.warnings.join(" "),
        problems: drill.problems.join(" "),
    }
}

impl Made {
    fn setting(&self, name: &str) -> String {
        self.scenario.config.get(name).unwrap()
    }

    fn zones(&self) -> String {
        let cluster = &self.scenario.cluster;
        let zones = cluster.nodes.iter().map(|it| &*cluster.zones[it.zone]);
        zones.collect::<Vec<_>>().join(" ")
    }
}

#[track_caller]
pub(crate) fn says(text: &str, words: &str) {
    assert!(text.contains(words), "`{words}` is not in: {text}");
}

#[test]
fn node_ports_are_kept_as_announced_addresses_and_other_ports_are_not() {
    let made = made(&cluster(
        &list(&[]).replace("0.1:6379@16379", "0.1:30001@31500"),
    ));
    let announced = |node| {
        let config = made.scenario.config_of(node);
        (
            config.announce_ip,
            config.cluster_announce_port,
            config.cluster_announce_bus_port,
        )
    };
    assert_eq!(announced(0), (Some([10, 0, 0, 1].into()), 30001, 31500));
    assert_eq!(announced(1), (None, 0, 0));
}

#[test]
fn every_setting_in_the_list_reaches_the_nodes() {
    use redrill_node::{Config, Values};
    for name in settings() {
        let directive = Config::directive(name).unwrap();
        let engine = *Engine::ALL
            .iter()
            .rfind(|it| directive.is_in(**it))
            .unwrap();
        let default = directive.default_in(engine);
        let value = match (name, directive.values) {
            ("cluster-preferred-endpoint-type", _) => continue,
            ("save", _) => "7 7",
            ("notify-keyspace-events", _) => "KE",
            ("client-output-buffer-limit", _) => "normal 1 1 1 slave 2 2 2 pubsub 3 3 3",
            (_, Values::YesNo) => ["yes", "no"][usize::from(default == "yes")],
            (_, Values::OneOf(all) | Values::ManyOf(all)) => {
                all.iter().find(|it| **it != default).unwrap()
            }
            (_, Values::Memory(..)) => "7777777",
            _ => "77",
        };
        let made = made(&configured(engine.name(), &[&format!("{name} {value}")]));
        assert_eq!(made.setting(name), value, "{name}");
    }
}

#[test]
fn the_lines_of_several_files_add_up() {
    let made = made(&configured(
        "redis-7.0",
        &[
            "cluster-node-timeout 4000\nsave 60 1\nclient-output-buffer-limit replica 9 8 7\ninclude /etc/2.conf",
            "client-output-buffer-limit pubsub 3 2 1\nsave 5 100",
        ],
    ));
    let limits = "normal 0 0 0 slave 9 8 7 pubsub 3 2 1";
    assert_eq!(made.setting("client-output-buffer-limit"), limits);
    assert_eq!(made.setting("cluster-node-timeout"), "4000");
    assert_eq!(made.setting("save"), "60 1 5 100");
    assert_eq!(made.warnings, "");
}

#[test]
fn a_default_of_redis_is_kept_for_valkey() {
    let of_file = configured("valkey-9.1", &["repl-backlog-size 1mb"]);
    let settings = vec![("repl-backlog-size", "1048576")];
    let info = |more: &str| format!("valkey_version:9.1.0\n{more}");
    let of_nodes = answering(&list(&[]), |_| Some((info(""), settings.clone())));
    let of_info = answering(&list(&[]), |_| {
        Some((info("repl_backlog_size:1048576"), Vec::new()))
    });
    for cluster in [of_file, of_nodes, of_info] {
        assert_eq!(made(&cluster).setting("repl-backlog-size"), "1048576");
    }
}

#[test]
fn a_misspelled_directive_is_a_warning_and_one_of_a_module_is_not() {
    let warnings = |line: &str| {
        made(&configured(
            "redis-7.0",
            &[&format!("appendonly yes\n{line}")],
        ))
        .warnings
    };
    for (line, meant) in [
        ("cluster-node-timout 3000", "cluster-node-timeout"),
        ("repl-rdb-chanel no", "repl-rdb-channel"),
        ("min-slaves-to-writ 1", "min-slaves-to-write"),
        ("cluster_node_timeout 3000", "cluster-node-timeout"),
        ("cluster-enable yes", "cluster-enabled"),
        ("set_max_listpack_entries 9", "set-max-listpack-entries"),
    ] {
        says(&warnings(line), &format!("If it means {meant},"));
    }
    for other in ["search-timeout 3000", "lazyfree-lazy-user-set yes"] {
        assert!(!warnings(other).contains("If it means"), "{other}");
    }
}

#[test]
fn a_value_that_redrill_does_not_know_is_a_warning() {
    let file = "shutdown-on-sigterm safe failover\ncluster-replica-no-failover if-empty\nrepl-rdb-channel no";
    let made = made(&configured("valkey-9.1", &[file]));
    assert_eq!(made.setting("shutdown-on-sigterm"), "failover");
    says(&made.warnings, "`safe` for shutdown-on-sigterm");
    says(&made.warnings, "`if-empty` for cluster-replica-no-failover");
    says(&made.warnings, "`repl-rdb-channel no` is not in the drill");
}

#[test]
fn what_is_not_copied_is_named_without_its_value() {
    let file = format!(
        "requirepass s3cret\"\nmasterauth {}\nio-threads 4\nloadmodule s3cret.so\ndatabases 16",
        id(9)
    );
    let words = made(&configured("redis-7.0", &[&file])).words;
    says(&words, "them: io-threads, loadmodule, masterauth.");
    assert!(
        !words.contains("s3cret") && !words.contains(&id(9)),
        "{words}"
    );
    let as_list = RealCluster::parse(&file, "redis.conf").unwrap_err();
    assert_eq!(as_list, ImportError::Configuration);
}

#[test]
fn a_reply_of_config_get_may_have_any_format() {
    for reply in [
        "requirepass\ns3'cret\nmasterauth\n\nshutdown-on-sigterm\nsave\nhz\n50\n",
        "1# \"hz\" => \"50\"\n2# \"shutdown-on-sigterm\" => \"save\"\n",
        r#"{"hz":"50","shutdown-on-sigterm":"save"}"#,
        r#"["hz","50","shutdown-on-sigterm","save"]"#,
    ] {
        let made = made(&configured("redis-7.0", &[reply]));
        assert_eq!(made.setting("hz"), "50", "{reply}");
        assert_eq!(made.setting("shutdown-on-sigterm"), "save", "{reply}");
    }
}

#[test]
fn without_a_version_the_settings_choose_the_engine() {
    let made = made(&configured("", &["dual-channel-replication-enabled yes"]));
    assert_eq!(made.setting("dual-channel-replication-enabled"), "yes");
    says(&made.warnings, "The drill uses valkey-8.0");
}

#[test]
fn an_error_does_not_show_a_password_of_the_pasted_text() {
    for command in [
        "$ redis-cli -a s3cret cluster nodes",
        "$ redis-cli -u redis://:s3cret@db cluster nodes",
        "$ REDISCLI_AUTH=s3cret redis-cli cluster nodes",
        "db:6379> AUTH s3cret",
    ] {
        let text = format!("{command}\n{}", list(&[]).replace("0-5460", "0-x"));
        let error = RealCluster::parse(&text, "nodes.txt").unwrap_err();
        let shown = error.explain("nodes.txt", &text);
        let shown = shown.render(TextStyle::default());
        assert!(
            shown.contains("0-x") && !shown.contains("s3cret"),
            "{shown}"
        );
    }
}

#[test]
fn the_id_of_a_shard_is_no_node() {
    let node = |node: u8, role: &str| {
        let id = id(node);
        format!(
            "id\n{id}\nport\n6379\nip\n10.0.0.{node}\nrole\n{role}\nhealth\nonline\navailability-zone\neu-{node}\n"
        )
    };
    let (master, replica) = (node(1, "master"), node(2, "replica"));
    let text = format!("slots\n0\n16383\nnodes\n{master}{replica}id\n{}\n", id(9));
    // With RESP3, redis-cli prints a key and its value in one line.
    let in_pairs = text.replace("id\n", "id ").replace("port\n", "port ");
    for text in [text.clone(), in_pairs.replace("nodes\n", "nodes ")] {
        let made = made(&cluster(&text));
        assert_eq!((&*made.zones(), &*made.problems), ("eu-1 eu-2", ""));
    }
}

#[test]
fn nodes_are_in_their_availability_zone() {
    let running = answering(&list(&[]), |node| {
        (node < 6).then(|| (format!("availability_zone:eu-{}", node % 2), Vec::new()))
    });
    assert_eq!(made(&running).zones(), "eu-1 eu-0 eu-1 eu-0 eu-1 unknown");
    let saved = list(&[]).replace("@16379", "@16379,,availability-zone=eu");
    assert_eq!(made(&cluster(&saved)).zones(), ["eu"; 6].join(" "));
}

#[test]
fn suspected_masters_are_lost_if_no_majority_is_left() {
    for flags in [",fail?", ",fail"] {
        let known = cluster(&list(&[(2, ",fail?"), (3, flags)]));
        let made = made(&told(known, &[], &["m2", "m3"]));
        says(&made.problems, "m2 and m3 do not run");
        says(&made.problems, "Promote r2 and r3");
        says(&made.problems, "CLUSTER FAILOVER TAKEOVER");
        assert!(!made.problems.contains("FORGET"), "{}", made.problems);
    }
    let one = made(&cluster(&list(&[(2, ",fail?")])));
    assert!(one.problems.is_empty() && !one.words.contains("FORGET"));
    says(&one.words, "m2: suspected");
}

#[test]
fn the_drill_of_a_cluster_without_a_majority_repairs_it() {
    let cluster = cluster(&list(&[(2, ",fail?"), (3, ",fail?")]));
    let text = cluster.drill("made", &[]).unwrap().text;
    let drill = redrill::Drill::parse(&text).unwrap();
    drill.seeds(0..3).run().unwrap().assert_valid();
}

#[test]
fn a_suspected_master_that_answers_gets_no_takeover() {
    let text = list(&[(2, ",fail?"), (3, ",fail?")]);
    let made = made(&answering(&text, |_| Some(("hz:10".into(), Vec::new()))));
    assert_eq!(made.problems, "");
    says(&made.words, "m2 and m3: suspected");
}

#[test]
fn a_repair_names_the_replicas_of_its_shard_that_stay_barred() {
    for (replica, is_named) in [(5, true), (6, false)] {
        let broken = cluster(&list(&[(2, ",fail"), (replica, ",nofailover")]));
        let broken = told(broken, &[], &["m2"]);
        let scripts = broken.examine("made", &[]).unwrap().repair_scripts();
        assert_eq!(scripts[0].contains("If you or a stopped script"), is_named);
    }
}

#[test]
fn slots_of_a_master_that_redis_cli_did_not_reach_are_not_without_owner() {
    let text = format!(
        "Could not connect to Redis at 10.0.0.2:6379: Connection refused\n\
         M: {} 10.0.0.1:6379\n   slots:[0-5460] (5461 slots) master\n",
        id(1)
    );
    let error = RealCluster::parse(&text, "check.txt").unwrap_err();
    assert_eq!(error, ImportError::Incomplete(vec!["10.0.0.2:6379".into()]));
}

#[test]
fn an_unknown_version_keeps_its_name() {
    let version = |node| if node == 6 { "8.12.0" } else { "8.10.1" };
    let made = made(&answering(&list(&[]), |node| {
        Some((format!("redis_version:{}", version(node)), Vec::new()))
    }));
    assert_eq!(made.scenario.engines(), [Engine::Redis88]);
    for name in ["redis-8.10.1", "redis-8.12.0"] {
        says(&made.words, &format!("engine = \"{name}\""));
        says(&made.warnings, &format!("{name} is newer than"));
    }
}

#[test]
fn a_managed_service_is_recognized() {
    let name = "db-0001-001.abc.memorydb.us-east-1.amazonaws.com";
    let by_name = cluster(&list(&[]).replace("10.0.0.1", name));
    let by_info = answering(&list(&[]), |_| Some(("os:Amazon MemoryDB".into(), vec![])));
    let by_port = cluster(&list(&[]).replace("@16379", "@1122"));
    for cluster in [by_name, by_info, by_port] {
        let made = made(&cluster);
        says(&made.words, "runs-on = \"Amazon ");
        says(&made.warnings, "MemoryDB fails over in another way");
    }
}
