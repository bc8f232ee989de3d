//! When a remedy is proposed, and when it must not be. The nodes are only replies, and their addresses are invented.

use std::collections::BTreeMap;

use redrill_operate::import::{Login, NodeAnswers, RealCluster, RunningNodes};
use redrill_operate::{Examined, Material, Scripts};
use redrill_reports::diagnostics::{Diagnostic, codes};

use crate::support::redrill;

const SLOTS: [&str; 3] = ["0-5460", "5461-10922", "10923-16383"];

fn id(node: usize) -> String {
    node.to_string().repeat(40)
}

fn address(node: usize) -> String {
    format!("192.0.2.{node}:6379")
}

fn line(node: usize, flags: &str, master: Option<usize>, slots: &str) -> String {
    let master = master.map_or("-".to_owned(), id);
    let (address, link) = if flags.contains("noaddr") {
        (":0@0".to_owned(), "disconnected")
    } else {
        (format!("{}@16379", address(node)), "connected")
    };
    format!(
        "{} {address} {flags} {master} 0 0 {node} {link} {slots}\n",
        id(node)
    )
}

/// Nodes 1 to 3 are masters. These flags are those of node 3.
fn masters(flags: &str) -> String {
    let flags = ["master", "master", flags];
    let lines = (0..3).map(|index| line(index + 1, flags[index], None, SLOTS[index]));
    lines.collect()
}

#[derive(Default)]
struct Nodes {
    answers: BTreeMap<String, NodeAnswers>,
    given: Vec<String>,
    keep: Vec<String>,
    looks: String,
    /// Their `redis.conf`.
    config: Option<&'static str>,
    login: Option<Login>,
}

impl RunningNodes for Nodes {
    fn answers(&mut self, addresses: &[String]) -> Vec<NodeAnswers> {
        let of = |address| self.answers.get(address).cloned().unwrap_or_default();
        addresses.iter().map(of).collect()
    }

    fn count_keys(&mut self, _: &str, _: &[u16]) -> Option<Vec<u64>> {
        None
    }
}

/// A list as this node prints it.
fn own(node: usize, list: &str) -> String {
    let start = format!("{}@16379 ", address(node));
    list.replace(&start, &format!("{start}myself,"))
}

impl Nodes {
    /// `info` has fields of `INFO`, with spaces between them.
    fn with(mut self, node: usize, list: &str, keys: u64, info: &str) -> Self {
        let mut answers = NodeAnswers::default();
        let info = format!("role:master cluster_enabled:1 db0:keys={keys} {info}");
        answers.set_info(&info.replace(' ', "\n"));
        answers.set_nodes(&own(node, list));
        self.answers.insert(address(node), answers);
        self
    }

    fn of_masters(list: &str) -> Self {
        (1..=3).fold(Self::default(), |all, node| all.with(node, list, 1000, ""))
    }

    fn without_third(list: &str) -> Self {
        let mut nodes = Self::of_masters(list);
        nodes.answers.remove(&address(3));
        nodes
    }

    fn with_lone(mut self, node: usize, slots: &str, keys: u64, info: &str) -> Self {
        self.given.push(address(node));
        let list = line(node, "master", None, slots).replace(&format!(" 0 0 {node} "), " 0 0 0 ");
        self.with(node, &list, keys, info)
    }

    /// The steps for an outage and those of the remedies.
    fn advice(self, list: &str) -> String {
        let examined = self.examine(list);
        let none = Scripts::default();
        let all = examined
            .way(&none)
            .into_iter()
            .chain(examined.remedies(&none));
        let steps = all.flat_map(|Diagnostic { next_steps, .. }| next_steps);
        let lines = steps.flat_map(|step| {
            assert!(step.cautions.len() <= 2, "{step:?}");
            [vec![step.sentence()], step.cautions, step.changes].concat()
        });
        lines.map(|line| line.in_drill() + "\n").collect()
    }

    /// The steps of the first script.
    fn script(self, list: &str) -> String {
        let examined = self.examine(list);
        let script = examined.repair_scripts().into_iter().next();
        let script = script.unwrap_or_else(|| panic!("{:?}", examined.way(&Scripts::default())));
        script.split_once("\nsteps() {").unwrap().1.to_owned()
    }

    fn examine(mut self, list: &str) -> Examined {
        let given = self.given.clone();
        let cluster = RealCluster::parse(&own(1, list), "nodes").unwrap();
        let cluster = cluster.with_given(&given, &mut self);
        let mut cluster = cluster.with_running(&address(1), &mut self);
        if let Some(login) = self.login {
            cluster = cluster.with_login(login);
        }
        if let Some(config) = self.config {
            cluster = cluster.with_config(config, "redis.conf").unwrap();
        }
        let mut material = Material::default();
        material.add("files.txt", &self.looks);
        let mut cluster = material.sort(Some(cluster)).cluster;
        cluster.tell(&self.keep, &[]).unwrap();
        let diagnosed = cluster.diagnose(&[]).unwrap().for_incident();
        diagnosed.try_repairs("test", &|_| ())
    }
}

fn advice(list: &str) -> String {
    Nodes::of_masters(list).advice(list)
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part}: {text}");
}

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let places = parts
        .iter()
        .map(|part| text.find(part).unwrap_or_else(|| panic!("{part}: {text}")));
    assert!(places.is_sorted(), "{parts:?}: {text}");
}

#[track_caller]
fn assert_no_commands(text: &str, reason: &str) {
    assert!(
        text.contains(reason) && !text.contains("> "),
        "{reason}: {text}"
    );
}

#[test]
fn the_script_for_a_ghost_is_below_its_diagnostic_in_all_formats() {
    let folder = tempfile::tempdir().unwrap();
    let list = masters("master") + &line(4, "slave,noaddr", Some(1), "");
    std::fs::write(folder.path().join("nodes.txt"), own(1, &list)).unwrap();
    let incident = |options: &[&str]| {
        let arguments = [&["incident", "nodes.txt", "--out", "out"], options].concat();
        redrill(folder.path(), &arguments).out
    };
    let read = |file| std::fs::read_to_string(folder.path().join("out").join(file)).unwrap();
    let hidden = incident(&["--hide-addresses"]);
    assert!(
        hidden.contains("Forget") && !hidden.contains("192.0.2."),
        "{hidden}"
    );
    let out = incident(&[]);
    let mut paragraphs = out.split("\n\n");
    let own = paragraphs.find(|text| text.contains("[node-not-joined]"));
    assert_has(own.unwrap(), "out/remedy-1.sh --check");
    assert_has(&read("report.html"), "out/remedy-1.sh");
    assert_has(&read("remedy-1.sh"), &id(4));
    let json: serde_json::Value = serde_json::from_str(&incident(&["--format", "json"])).unwrap();
    let mut all = json["diagnostics"].as_array().unwrap().iter();
    let own = all
        .find(|found| found["code"] == "node-not-joined")
        .unwrap();
    assert_eq!(
        own["next_steps"][0]["action"],
        "Forget 44444444 on all running nodes"
    );
}

#[test]
fn a_dead_node_is_forgotten_only_if_the_operator_says_that_it_will_not_return() {
    let dead = line(4, "slave,fail", Some(1), "");
    assert_has(
        &advice(&(masters("master") + &dead)),
        "If r1 will not return: Forget r1",
    );
}

#[test]
fn an_id_with_slots_or_a_replica_is_no_ghost() {
    let with_slots = masters("master,fail,noaddr") + &line(4, "slave,noaddr", Some(3), "");
    let mut nodes = Nodes::of_masters(&with_slots);
    nodes.answers.remove(&address(3));
    assert!(!nodes.advice(&with_slots).contains("Forget"));
    let followed = line(4, "master,noaddr", None, "") + &line(5, "slave", Some(4), "");
    assert!(!advice(&(masters("master") + &followed)).contains("Forget 44444444"));
}

#[test]
fn a_dead_replica_of_the_only_empty_master_is_no_ghost() {
    let list = masters("master") + &line(4, "slave,noaddr", Some(2), "");
    assert_eq!(
        Nodes::of_masters(&list).with(2, &list, 0, "").advice(&list),
        ""
    );
}

fn beside_masters(slots: &str, keys: u64, info: &str) -> String {
    let list = masters("master");
    let nodes = Nodes::of_masters(&list).with_lone(7, slots, keys, info);
    nodes.advice(&list)
}

#[test]
fn an_empty_node_is_simulated_and_one_with_keys_joins_the_shard_of_its_keys() {
    let empty = beside_masters("", 0, "");
    assert_has(&empty, "Join 192.0.2.7:6379 as a replica of m1.");
    assert!(!empty.contains("FLUSHALL"), "{empty}");
    let holder = beside_masters("6000-6900", 1000, "");
    assert_has(&holder, "as a replica of m2 (not simulated)");
    assert_has(&holder, "the script tells you when to save that");
}

#[test]
fn a_lone_node_is_not_emptied_if_its_master_may_lack_its_keys() {
    assert_eq!(beside_masters("6000-6900", 2000, ""), "");
    assert_eq!(beside_masters("5000-5900", 1000, ""), "");
    assert_eq!(beside_masters("", 0, "loading:1"), "");
    let replica = "slave0:ip=192.0.2.8,port=6379,state=online";
    assert_eq!(beside_masters("6000-6900", 1000, replica), "");
}

#[test]
fn a_node_of_another_cluster_is_not_joined() {
    let list = masters("master");
    let other = line(7, "master", None, "") + &line(8, "master", None, "0-16383");
    let mut nodes = Nodes::of_masters(&list).with(7, &other, 0, "");
    nodes.given.push(address(7));
    assert_eq!(nodes.advice(&list), "");
}

/// The fields of a node that has loaded a snapshot of this history and offset, and has then advanced by so many bytes.
fn loaded(history: usize, offset: u64, written: u64) -> String {
    format!(
        "master_replid:{offset:a>39}{written} master_repl_offset:{} master_replid2:{} second_repl_offset:{}",
        offset + written,
        id(history),
        offset + 1
    )
}

#[test]
fn the_lone_copy_of_a_lost_shard_is_kept_unless_its_replica_has_more() {
    let list = masters("master,fail,noaddr") + &line(4, "slave", Some(3), "");
    let advice = |slots, info: &str| {
        let of_replica = format!(
            "role:slave master_link_status:down master_replid:{} master_repl_offset:500",
            id(9)
        );
        let mut nodes = Nodes::of_masters(&list).with(4, &list, 1000, &of_replica);
        nodes.answers.remove(&address(3));
        nodes.with_lone(7, slots, 1000, info).advice(&list)
    };
    let adoption = "Give the slots of m3 to 192.0.2.7:6379, with its keys";
    assert_has(&advice("11000-12000", &loaded(9, 600, 0)), adoption);
    let older = advice("11000-12000", &loaded(9, 400, 0));
    assert!(
        older.contains("Promote r3") && !older.contains(adoption),
        "{older}"
    );
    assert_no_commands(&advice("11000-12000", &loaded(9, 400, 5)), "have diverged");
    assert_no_commands(&advice("10000-12000", &loaded(9, 600, 0)), "no safe way");
}

/// Nodes 1 to 3 have the keys of one shard each, and node 4 has these slots.
fn all_alone(slots: &str, info: &str, change: impl FnOnce(&mut Nodes)) -> String {
    let shard = |node: usize| format!("{}-{}", node * 5400 - 5300, node * 5400);
    let add = |all: Nodes, node| all.with_lone(node, &shard(node), 9000, &loaded(node, 500, 0));
    let nodes = (1..=3).fold(Nodes::default(), add);
    let mut nodes = nodes.with_lone(4, slots, 9000, info);
    nodes.given.remove(0);
    change(&mut nodes);
    nodes.advice(&line(1, "master", None, &shard(1)))
}

#[test]
fn lone_copies_in_an_unknown_order_need_a_name_and_then_a_confirmation() {
    let ordered = all_alone("100-5400", &loaded(1, 400, 0), |_| ());
    assert!(
        ordered.contains("keys of 192.0.2.1:6379,") && !ordered.contains("save"),
        "{ordered}"
    );
    assert_no_commands(
        &all_alone("100-5400", &loaded(1, 400, 5), |_| ()),
        "have diverged",
    );
    let appending = loaded(1, 400, 0) + " aof_enabled:1";
    assert_no_commands(&all_alone("100-5400", &appending, |_| ()), "--keep NODE");
    let named = all_alone("100-5400", &appending, |nodes| nodes.keep.push(address(4)));
    assert_has(&named, "with the keys of 192.0.2.4:6379,");
    assert_has(&named, "overwrites what 192.0.2.1:6379 may have");
}

#[test]
fn lone_append_only_files_are_ordered_by_a_look_unless_they_changed_after_the_start() {
    let started_at_900 = "aof_enabled:1 server_time_usec:1000000000 uptime_in_seconds:100";
    let advice = |changed_s: &[u64]| {
        all_alone("100-5400", started_at_900, |nodes| {
            *nodes = std::mem::take(nodes).with_lone(1, "100-5400", 9000, started_at_900);
            nodes.given.pop();
            for (node, time) in [1, 4].into_iter().zip(changed_s) {
                nodes.looks += &format!(
                    "redrill-files {} at=1000 aof-time={time} aof-bytes=9 end\n",
                    id(node)
                );
            }
        })
    };
    assert_no_commands(
        &advice(&[]),
        "Look at the files of 192.0.2.1:6379 and 192.0.2.4:6379",
    );
    assert_has(&advice(&[700, 800]), "with the keys of 192.0.2.4:6379,");
    assert_has(&advice(&[800, 700]), "with the keys of 192.0.2.1:6379,");
    assert_no_commands(&advice(&[800, 950]), "Nothing shows which copy");
}

#[test]
fn lone_nodes_are_not_joined_unless_their_keys_show_all_shards() {
    let older = loaded(1, 400, 0);
    let without_third = all_alone("100-5400", &older, |nodes| drop(nodes.given.remove(1)));
    assert_no_commands(&without_third, "slots 10801-16383, so a shard is missing");
    let with_silent = all_alone("100-5400", &older, |nodes| nodes.given.push(address(5)));
    assert_no_commands(&with_silent, "Wait until 192.0.2.5:6379 answers");
    assert_no_commands(
        &all_alone("100-6000", &older, |_| ()),
        "neither one shard nor two",
    );
}

#[test]
fn the_buffer_limit_is_lifted_only_if_the_master_drops_clients_and_the_replica_copies() {
    let list = masters("master") + &line(4, "slave", Some(1), "");
    let advice = |drops: u64, of_replica: &str| {
        let counters = format!("sync_full:9 client_output_buffer_limit_disconnections:{drops}");
        let nodes = Nodes::of_masters(&list).with(1, &list, 1000, &counters);
        let of_replica = format!("role:slave {of_replica}");
        nodes.with(4, &list, 0, &of_replica).advice(&list)
    };
    let copying = "master_link_status:down master_sync_in_progress:1";
    assert_has(&advice(8, copying), "so that r1 can sync (not simulated)");
    assert_eq!(advice(0, copying), "");
    assert_eq!(advice(8, "master_link_status:down"), "");
    assert_eq!(advice(8, "master_link_status:up"), "");
}

#[test]
fn a_shard_with_fewer_replicas_than_the_others_may_have_one_that_no_list_shows() {
    for (shards_with_replica, is_asked) in [(0, false), (2, true), (3, false)] {
        let mut list = masters("master,fail");
        list.extend(
            (1..=shards_with_replica).map(|master| line(master + 3, "slave", Some(master), "")),
        );
        let nodes = Nodes::without_third(&list);
        let advice = nodes.advice(&list);
        assert_eq!(advice.contains("not in the table"), is_asked, "{advice}");
    }
}

#[test]
fn the_files_of_a_dead_replica_may_be_the_best_copy_if_its_master_has_started_since() {
    for (pong_ms, uptime_s, appends, is_warned) in [
        (900_000, 50, 0, true),
        (0, 50, 0, true),
        (900_000, 500, 0, false),
        // The append-only file can lack the last second, or be lost.
        (900_000, 50, 1, true),
    ] {
        let dead =
            line(4, "slave,fail", Some(2), "").replace(" 0 0 ", &format!(" 901000 {pong_ms} "));
        let list = masters("master") + &dead;
        let info = format!(
            "server_time_usec:1000000000 uptime_in_seconds:{uptime_s} aof_enabled:{appends}"
        );
        let mut nodes = Nodes::of_masters(&list).with(2, &list, 1000, &info);
        let cluster = RealCluster::parse(&own(1, &list), "nodes")
            .unwrap()
            .with_running(&address(1), &mut nodes);
        let warnings = cluster.diagnose(&[]).unwrap().diagnosis.warnings;
        let mut codes = warnings.iter().map(|found| &found.code);
        let has_warning = codes.any(|code| *code == codes::OLDER_THAN_REPLICA);
        assert_eq!(has_warning, is_warned, "{info}");
    }
}

#[test]
fn the_files_of_a_forgotten_master_are_compared_with_those_of_its_dead_replica() {
    let mut list: String = masters("master").split_inclusive('\n').take(2).collect();
    list += &line(4, "slave,fail", None, "");
    let advice = |changed_s: &[u64]| {
        let mut nodes = Nodes::of_masters(&list);
        for ((node, slot), time) in [(3, "slot=10923"), (4, "")].into_iter().zip(changed_s) {
            nodes.looks += &format!(
                "redrill-files {} at=1000 {slot} aof-time={time} aof-bytes=9 end\n",
                id(node)
            );
        }
        nodes.advice(&list)
    };
    assert_has(&advice(&[]), "Look at the files of m3 and r3");
    assert_has(&advice(&[700, 800]), "Start the replica r3");
    assert_has(&advice(&[700, 800]), "Promote r3");
    let of_master = advice(&[800, 700]);
    assert_no_commands(&of_master, "Start the master m3");
    assert_in_order(&of_master, &["Copy the files of r3", "Start the master m3"]);
    assert!(!advice(&[800, 700]).contains("Keep the master m3"));
}

#[test]
fn a_dead_replica_must_not_start_beside_its_master_without_a_nodes_conf() {
    let list = masters("master,fail,noaddr") + &line(4, "slave,fail", Some(3), "");
    let mut nodes = Nodes::of_masters(&list).with_lone(7, "11000-12000", 1000, &loaded(9, 600, 0));
    nodes.answers.remove(&address(3));
    assert_has(&nodes.advice(&list), "Keep the replica r3 stopped");
}

/// `INFO` of a replica whose link has been down for ten minutes.
fn unlinked(history: usize, offset: u64) -> String {
    format!(
        "role:slave server_time_usec:1000000000 loading:0 master_link_status:down master_link_down_since_seconds:600 \
         master_replid:{} master_repl_offset:{offset}",
        id(history)
    )
}

#[test]
fn a_running_replica_is_saved_before_a_start_in_another_shard_lets_its_sibling_win() {
    let list = masters("master,fail").replace("master - 0 0 2", "master,fail - 0 0 2")
        + &line(4, "slave", Some(3), "")
        + &line(5, "slave", Some(3), "");
    let mut nodes = Nodes::default()
        .with(1, &list, 1000, "")
        .with(4, &list, 900, &unlinked(8, 500))
        .with(5, &list, 900, &unlinked(9, 500));
    nodes.keep = vec![id(2), id(4)];
    assert_in_order(
        &nodes.script(&list),
        &["Save the data of the replica 192.0.2.5", "Start 192.0.2.2"],
    );
}

#[test]
fn a_running_replica_with_the_best_copy_replaces_a_master_that_has_restarted_empty() {
    let list =
        masters("master") + &line(4, "slave,fail", Some(3), "") + &line(5, "slave", Some(3), "");
    let restarted = "server_time_usec:1000000000 uptime_in_seconds:50 loading:0";
    let mut nodes = Nodes::of_masters(&list).with(3, &list, 0, restarted).with(
        5,
        &list,
        300,
        &unlinked(9, 900),
    );
    nodes.looks = format!(
        "redrill-files {} at=1000 snapshot-keys=100 snapshot-time=900 snapshot-id={} snapshot-offset=500 end\n",
        id(4),
        id(9)
    );
    assert_in_order(
        &nodes.script(&list),
        &["SHUTDOWN SAVE", "has_position", "try CLUSTER FAILOVER"],
    );
}

/// The third master is dead, and its replica hangs. Returns each step with its cautions and commands.
fn way_with_frozen_replica(config: Option<&'static str>, login: Option<Login>) -> String {
    let list = masters("master,fail") + &line(4, "slave,fail", Some(3), "");
    let mut nodes = Nodes::without_third(&list);
    nodes.config = config;
    nodes.login = login;
    nodes.answers.entry(address(4)).or_default().hangs = true;
    nodes.looks = format!(
        "redrill-files {} at=1000 slot=10923 aof-time=900 aof-bytes=900 end\n",
        id(3)
    );
    let way = nodes.examine(&list).way(&Scripts::default());
    let steps = way.into_iter().flat_map(|found| found.next_steps);
    let lines = steps.flat_map(|step| {
        let sentences = [step.sentence()].into_iter().chain(step.cautions);
        sentences.map(|line| line.in_drill()).chain(step.commands)
    });
    lines.collect()
}

#[test]
fn the_files_of_a_dead_master_are_saved_and_its_frozen_replica_is_barred_before_that_continues() {
    let contact = address(4).replace(':', " -p ");
    for (config, name) in [
        (None, "CONFIG"),
        (
            Some("appendonly yes\nrename-command CONFIG s3cret"),
            "\"${CONFIG_COMMAND:?}\"",
        ),
    ] {
        let bar = format!("redis-cli -h {contact} {name} SET cluster-replica-no-failover yes &");
        let lift = bar.replace("yes &", "no");
        let way = way_with_frozen_replica(config, None);
        assert_in_order(
            &way,
            &[
                "Copy the files of m3",
                "Bar r3 from",
                &bar,
                "kill -CONT",
                &lift,
            ],
        );
        assert!(!way.contains("Without CONFIG"), "{way}");
        assert_eq!(way.contains("export"), config.is_some(), "{way}");
    }
}

#[test]
fn the_command_that_bars_a_frozen_replica_asks_for_the_password_that_redrill_has_needed() {
    let way = way_with_frozen_replica(None, Some(Login::DefaultUser));
    assert_in_order(&way, &["export REDISCLI_AUTH", "no-failover yes &"]);
}

#[test]
fn a_frozen_replica_without_config_gets_no_command_but_the_way_to_keep_another_copy() {
    let way = way_with_frozen_replica(Some("appendonly yes\nrename-command CONFIG \"\""), None);
    assert_in_order(&way, &["--keep NODE", "Without CONFIG", "kill -CONT"]);
    assert!(!way.contains("no-failover"), "{way}");
}

#[test]
fn the_files_of_stopped_nodes_are_to_be_copied_only_if_their_shard_has_had_a_failover() {
    let former = line(4, "master,fail", None, "");
    let both = former.clone() + &line(5, "slave,fail", Some(4), "");
    let look = format!(
        "redrill-files {} at=1000 slot=0 aof-time=900 aof-bytes=9 end\n",
        id(4)
    );
    for (stopped, to_copy) in [
        (former, Some("192.0.2.4:6379 to")),
        (both.clone(), Some("192.0.2.4:6379 and 192.0.2.5:6379 to")),
        (both + &look, Some("192.0.2.4:6379 and 192.0.2.5:6379 to")),
        (line(4, "slave,fail", Some(3), ""), None),
    ] {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(
            folder.path().join("nodes.txt"),
            own(1, &(masters("master") + &stopped)),
        )
        .unwrap();
        let out = redrill(folder.path(), &["incident", "nodes.txt"]).out;
        match to_copy {
            Some(nodes) => assert_has(&out, &format!("next: Copy the files of {nodes}")),
            None => assert!(!out.contains("Copy the files"), "{out}"),
        }
    }
}

#[test]
fn a_frozen_replica_may_continue_only_after_its_empty_master_has_stopped() {
    let list =
        masters("master") + &line(4, "slave,fail", Some(3), "").replace(" 0 0 ", " 901000 900000 ");
    for (keys, uptime_s, first) in [
        (0, 50, "First stop the master m3"),
        (9, 50, "First copy the files of r3"),
        (0, 500, "Look at the process"),
    ] {
        let info = format!("server_time_usec:1000000000 uptime_in_seconds:{uptime_s} loading:0");
        let mut nodes = Nodes::of_masters(&list).with(3, &list, keys, &info);
        nodes.answers.entry(address(4)).or_default().hangs = true;
        let warnings = nodes.examine(&list).diagnosis.warnings;
        let found = warnings
            .iter()
            .find(|found| found.code == codes::MASTER_HANGS);
        assert_has(&found.unwrap().next_steps[0].action.in_drill(), first);
    }
}

#[test]
fn the_files_of_another_lost_shard_are_saved_before_a_frozen_master_brings_the_quorum_back() {
    let list = masters("master,fail").replace("master - 0 0 2", "master,fail - 0 0 2")
        + &line(4, "slave", Some(3), "");
    let mut nodes = Nodes::default()
        .with(1, &list, 1000, "")
        .with(4, &list, 9, &unlinked(8, 500));
    nodes.answers.entry(address(2)).or_default().hangs = true;
    assert_in_order(
        &nodes.advice(&list),
        &["Copy the files of m3 to", "kill -CONT"],
    );
}

#[test]
fn a_look_does_not_replace_a_master_whose_link_is_connected_in_the_only_list() {
    for (link, has_script) in [("connected", false), ("disconnected", true)] {
        let folder = tempfile::tempdir().unwrap();
        let list = masters("master,fail").replace("3 connected", &format!("3 {link}"))
            + &line(4, "slave,fail", Some(3), "");
        let looks = [(3, 700), (4, 800)].map(|(node, time)| {
            format!(
                "redrill-files {} at=1000 aof-time={time} aof-bytes=9 end\n",
                id(node)
            )
        });
        std::fs::write(
            folder.path().join("nodes.txt"),
            own(1, &list) + &looks.concat(),
        )
        .unwrap();
        let out = redrill(folder.path(), &["incident", "nodes.txt"]).out;
        assert_eq!(out.contains("repair-1.sh"), has_script, "{out}");
    }
}

#[test]
fn a_forgotten_master_that_starts_from_its_snapshot_gets_its_append_only_file_back() {
    let mut list: String = masters("master").split_inclusive('\n').take(2).collect();
    list += &line(4, "slave,fail", None, "");
    let mut nodes = Nodes::of_masters(&list);
    nodes.looks = format!(
        "redrill-files {} at=1000 slot=10923 snapshot-keys=9 snapshot-time=800 end\n\
         redrill-files {} at=1000 aof-time=700 aof-bytes=9 end\n",
        id(3),
        id(4)
    );
    let steps = [
        "m3 with appendonly no",
        "has appendonly yes, turn that on now",
        "Ask redrill again",
    ];
    assert_in_order(&nodes.advice(&list), &steps);
}

#[test]
fn the_only_copy_is_saved_before_its_start_unless_a_look_has_shown_its_file() {
    let list = masters("master,fail");
    let advice = |looks: String| {
        let nodes = Nodes::without_third(&list);
        Nodes { looks, ..nodes }.advice(&list)
    };
    assert_in_order(
        &advice(String::new()),
        &["Copy the files of m3", "Start the master m3"],
    );
    let seen = advice(format!(
        "redrill-files {} at=1000 aof-time=900 aof-bytes=9 end\n",
        id(3)
    ));
    assert_has(&seen, "Start the master m3");
    assert!(!seen.contains("Copy the files"), "{seen}");
}

#[test]
fn a_master_is_replaced_only_if_it_has_not_run_since_the_list() {
    let list = masters("master,fail") + &line(4, "slave,fail", Some(3), "");
    let list = list.replace("master - 0 0 2", "master - 0 999000 2");
    let keeping = |node| {
        Nodes {
            keep: vec![id(node)],
            ..Nodes::without_third(&list)
        }
        .script(&list)
    };
    let check = format!("not_heard_since {} 192.0.2.3:6379 999000", id(3));
    let script = keeping(4);
    let (before, after) = script.split_once("Start 192.0.2.4").unwrap();
    assert_has(before, &check);
    assert_in_order(after, &["has loading:0", &check, "try CLUSTER FAILOVER"]);
    assert!(!keeping(3).contains(&check));
}

#[test]
fn a_replica_that_serves_no_stale_data_is_allowed_to_for_its_save() {
    const SETTING: &str = "replica-serve-stale-data";
    let list = masters("master,fail") + &line(4, "slave", Some(3), "");
    let script = |value| {
        let mut nodes = Nodes::of_masters(&list).with(4, &list, 9, &unlinked(8, 500));
        nodes.answers.remove(&address(3));
        for answers in nodes.answers.values_mut() {
            answers.settings.set(SETTING, value).unwrap();
        }
        nodes.keep.push(id(3));
        nodes.script(&list)
    };
    assert_in_order(
        &script("no"),
        &["stale-data yes", "6379 SAVE", "stale-data no"],
    );
    assert!(!script("yes").contains(SETTING));
}

#[test]
fn the_table_calls_a_copy_the_newest_only_with_a_proof() {
    let list = masters("master,fail") + &line(4, "slave,fail", Some(3), "");
    let offset = format!(
        "snapshot-keys=9 snapshot-time=900 snapshot-id={} snapshot-offset",
        id(9)
    );
    for (field, remark) in [(&*offset, Some("newest")), ("aof-bytes=9 aof-time", None)] {
        let mut nodes = Nodes::without_third(&list);
        for (node, value) in [(3, 700), (4, 800)] {
            nodes.looks += &format!("redrill-files {} at=1000 {field}={value} end\n", id(node));
        }
        let copies = nodes.examine(&list).diagnosis.outage.unwrap().copies;
        assert!(copies[1].is_kept);
        assert_eq!(copies[1].remark.as_deref(), remark);
    }
}

#[test]
fn the_only_copies_of_two_shards_are_saved_before_either_starts() {
    let list = masters("master,fail").replace("master - 0 0 2", "master,fail - 0 0 2");
    let advice = Nodes::default().with(1, &list, 1000, "").advice(&list);
    assert_in_order(
        &advice,
        &["Copy the files of m2 and m3", "Start the masters"],
    );
}

#[test]
fn the_start_from_an_append_only_file_puts_appendonly_into_redis_conf() {
    let list = masters("master,fail");
    for config in [None, Some("cluster-enabled yes\nappendonly yes")] {
        let mut nodes = Nodes {
            config,
            ..Nodes::without_third(&list)
        };
        for answers in nodes.answers.values_mut() {
            answers.settings.set("appendonly", "yes").unwrap();
        }
        nodes.looks = format!(
            "redrill-files {} at=1000 aof-time=900 aof-bytes=9 end\n",
            id(3)
        );
        let advice = nodes.advice(&list);
        assert_in_order(&advice, &["with appendonly yes in redis.conf", "script"]);
    }
}

#[test]
fn a_frozen_replica_may_still_end_the_outage() {
    let list = masters("master,fail") + &line(4, "slave,fail", Some(3), "");
    for hangs in [false, true] {
        let mut nodes = Nodes::without_third(&list);
        nodes.answers.entry(address(4)).or_default().hangs = hangs;
        let said = nodes
            .examine(&list)
            .diagnosis
            .outage
            .unwrap()
            .paragraph()
            .in_drill();
        assert_eq!(said.contains("a paused process continues"), hangs, "{said}");
    }
}

#[test]
fn a_stopped_replica_is_promoted_over_its_barred_sibling_also_if_other_shards_lack_replicas() {
    let list = masters("master,fail")
        + &line(4, "slave,fail", Some(3), "")
        + &line(5, "slave", Some(3), "");
    let nodes = Nodes {
        keep: vec![id(4)],
        ..Nodes::without_third(&list)
    };
    assert_in_order(
        &nodes.script(&list),
        &["no-failover yes", "Start 192.0.2.4", "try CLUSTER FAILOVER"],
    );
}

#[test]
fn a_wiped_master_is_stopped_before_the_look_only_if_a_running_replica_has_keys() {
    let list = masters("master,fail,noaddr").replace("master - 0 0 2", "master,fail - 0 0 2")
        + &line(4, "slave", Some(3), "")
        + &line(5, "slave,fail", Some(2), "");
    for keys in [0, 9] {
        let nodes =
            Nodes::default()
                .with(1, &list, 1000, "")
                .with(4, &list, keys, &unlinked(8, 500));
        let advice = nodes.advice(&list);
        assert_has(&advice, "Look at the files");
        assert_eq!(
            advice.starts_with("If m3 came back empty: Stop"),
            keys > 0,
            "{advice}"
        );
    }
}

#[test]
fn a_silent_replica_needs_a_second_look_only_until_it_is_marked() {
    for (flags, needs_look) in [("slave", true), ("slave,fail", false)] {
        let list = masters("master") + &line(4, flags, Some(3), "").replace(" 0 0 ", " 900 0 ");
        let warnings = Nodes::of_masters(&list).examine(&list).diagnosis.warnings;
        let said: String = warnings
            .iter()
            .map(|found| found.paragraph().in_drill())
            .collect();
        assert_eq!(said.contains("Look again after"), needs_look, "{said}");
    }
}

#[test]
fn the_files_of_a_replica_are_saved_before_its_running_master_is_stopped_for_it() {
    let list = masters("master") + &line(4, "slave,fail", Some(3), "");
    let restarted = "server_time_usec:1000000000 uptime_in_seconds:50 loading:0";
    let mut nodes = Nodes::of_masters(&list).with(3, &list, 0, restarted);
    nodes.looks = format!(
        "redrill-files {} at=1000 snapshot-keys=100 snapshot-time=900 end\n",
        id(4)
    );
    assert_in_order(&nodes.advice(&list), &["Copy the files of r3", "Stop m3"]);
}

#[test]
fn a_running_replica_is_saved_before_the_start_of_any_master() {
    let list = masters("master,fail").replace("master - 0 0 2", "master,fail - 0 0 2")
        + &line(4, "slave", Some(3), "");
    let mut nodes =
        Nodes::default()
            .with(1, &list, 1000, "")
            .with(4, &list, 900, &unlinked(8, 500));
    nodes.keep = vec![id(2), id(3)];
    assert_in_order(
        &nodes.script(&list),
        &["Save the data of the replica 192.0.2.4", "Start 192.0.2.2"],
    );
}

/// The advice if node 1 has this list, in which the owner of slot 7 has this mark, and no other node answers.
fn of_open_slot(list: &str, mark: &str) -> String {
    let list = list.replacen(SLOTS[0], &format!("{} {mark}", SLOTS[0]), 1);
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("nodes.txt"), own(1, &list)).unwrap();
    let out = redrill(folder.path(), &["incident", "nodes.txt"]).out;
    assert!(!out.contains("--cluster fix"), "{out}");
    out.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn an_open_slot_goes_to_the_master_that_has_its_moved_keys() {
    let mark = format!("[7->-{}]", id(4));
    let moves_to = |node| format!("slot 7 from {} to {}.", address(1), address(node));
    let with = |flags, master| masters("master") + &line(4, flags, master, "");
    let empty = of_open_slot(&with("master", None), &mark);
    assert_in_order(&empty, &["AT RISK", &moves_to(4), "remedy-1.sh"]);
    let replaced = of_open_slot(&with("slave", Some(2)), &mark);
    assert_in_order(&replaced, &["DOWN", &moves_to(2), "repair-1.sh"]);
    let down = of_open_slot(&with("master,fail", None), &mark);
    assert_in_order(&down, &["DOWN", "Ask redrill again when"]);
    assert!(!down.contains(".sh"), "{down}");
}

#[test]
fn a_slot_that_stays_with_its_source_is_not_called_moved() {
    let list = masters("master") + &line(4, "slave", Some(1), "");
    let stays = of_open_slot(&list, &format!("[7->-{}]", id(4)));
    assert_in_order(&stays, &["Leave slot 7 with 192.0.2.1:6379", "7 STABLE"]);
    assert!(!stays.contains("MIGRATE"), "{stays}");
}
