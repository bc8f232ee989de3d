//! Damages the lists of drawn clusters as terminals, chats and people do. The result is the cluster, or names the damage.

use std::collections::BTreeSet;

use redrill_node::{NodeFlags, SavedNode};
use redrill_testing::Dice;

use crate::import::facts::former_masters;
use crate::import::facts::paste::{Material, Part};
use crate::import::read::list_doubts::Doubt;
use crate::import::read::lists;
use crate::import::{ImportError, RealCluster};

#[derive(Clone, Default)]
struct Node {
    id: String,
    ip: String,
    master: Option<usize>,
    slots: Vec<String>,
    epoch: usize,
    is_down: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Format {
    Nodes,
    Check,
    Shards,
}

const FORMATS: [Format; 4] = [Format::Nodes, Format::Nodes, Format::Check, Format::Shards];

/// The masters come first.
#[derive(Clone)]
struct Cluster(Vec<Node>);

impl Cluster {
    fn draw(dice: &mut Dice) -> Self {
        let masters = 3 + dice.below(3);
        let count = masters * (2 + dice.below(2));
        let node = |index: usize| Node {
            id: (0..40).map(|_| format!("{:x}", dice.below(16))).collect(),
            ip: format!("10.0.{index}.{}", 1 + dice.below(250)),
            master: (index >= masters).then_some(index % masters),
            epoch: 1 + index % masters,
            ..Node::default()
        };
        let mut nodes: Vec<Node> = (0..count).map(node).collect();
        let ranges = masters + dice.below(6);
        let mut first = 0;
        for range in 1..=ranges {
            let last = if range == ranges {
                16383
            } else {
                first + 1 + dice.below(1500)
            };
            nodes[range % masters].slots.push(format!("{first}-{last}"));
            first = last + 1;
        }
        Self(nodes)
    }

    /// The first master is down, and a replica has its slots.
    fn after_failover(&self) -> Self {
        let mut nodes = self.0.clone();
        let winner = nodes
            .iter()
            .position(|node| node.master == Some(0))
            .unwrap();
        for node in nodes.iter_mut().filter(|node| node.master == Some(0)) {
            node.master = Some(winner);
            node.epoch = 20;
        }
        nodes[winner].master = None;
        nodes[winner].slots = std::mem::take(&mut nodes[0].slots);
        nodes[0].is_down = true;
        Self(nodes)
    }

    fn print(&self, format: Format, dice: &mut Dice) -> String {
        let myself = 1 + dice.below(self.0.len() - 1);
        let part = |index: usize| match format {
            Format::Nodes => self.line(index, index == myself),
            Format::Check => self.checked(index),
            Format::Shards => self.shard(index),
        };
        let mut parts: Vec<String> = (0..self.0.len()).map(part).collect();
        parts.sort_by_cached_key(|_| dice.below(1000));
        parts.concat()
    }

    fn line(&self, index: usize, is_myself: bool) -> String {
        let node @ Node { id, ip, epoch, .. } = &self.0[index];
        let myself = if is_myself { "myself," } else { "" };
        let role = match node.master {
            Some(master) => format!("slave {}", self.0[master].id),
            None if node.is_down => "master,fail -".to_owned(),
            None => "master -".to_owned(),
        };
        let slots = node.slots.join(" ");
        let line = format!(
            "{id} {ip}:6379@16379 {myself}{role} 0 1700000000000 {epoch} connected {slots}"
        );
        format!("{}\n", line.trim_end())
    }

    fn checked(&self, index: usize) -> String {
        let node @ Node { id, ip, .. } = &self.0[index];
        match node.master {
            Some(master) => format!(
                "S: {id} {ip}:6379\n   slots: (0 slots) slave\n   replicates {}\n",
                self.0[master].id
            ),
            None if node.is_down => String::new(),
            None => format!(
                "M: {id} {ip}:6379\n   slots:[{}] (9 slots) master\n",
                node.slots.join("],[")
            ),
        }
    }

    fn shard(&self, index: usize) -> String {
        let master = &self.0[index];
        if master.master.is_some() {
            return String::new();
        }
        let member = |node: &Node| {
            let role = if node.master.is_some() {
                "replica"
            } else {
                "master"
            };
            let health = if node.is_down { "fail" } else { "online" };
            format!(
                "id\n{}\nport\n6379\nip\n{}\nrole\n{role}\nreplication-offset\n14\nhealth\n{health}\n",
                node.id, node.ip
            )
        };
        let replicas: String = self
            .0
            .iter()
            .filter(|node| node.master == Some(index))
            .map(member)
            .collect();
        let slots = master.slots.join("\n").replace('-', "\n");
        format!("slots\n{slots}\nnodes\n{}{replicas}", member(master))
    }

    /// Whether the nodes that run have their addresses, masters and slots.
    fn is(&self, read: &RealCluster) -> bool {
        let drawn = |node: &Node| {
            let master = node.master.map(|master| &self.0[master].ip);
            format!("{}:6379 {master:?} {:?}", node.ip, node.slots)
        };
        let ip = |node: &SavedNode| node.address.ip.unwrap().to_string();
        let found = |node: &SavedNode| {
            let master = read
                .nodes
                .iter()
                .find(|master| Some(master.id) == node.replica_of)
                .map(ip);
            let slots: Vec<String> = node
                .slots
                .ranges()
                .iter()
                .map(ToString::to_string)
                .collect();
            format!("{}:{} {master:?} {slots:?}", ip(node), node.address.port)
        };
        let expected: BTreeSet<String> = self
            .0
            .iter()
            .filter(|node| !node.is_down)
            .map(drawn)
            .collect();
        expected
            == read
                .nodes
                .iter()
                .filter(|node| !node.flags.contains(NodeFlags::FAIL))
                .map(found)
                .collect()
    }
}

/// `PASTES=10000` draws more.
fn for_drawn_clusters(test: impl Fn(&Cluster, &mut Dice)) {
    let count = std::env::var("PASTES").map_or(60, |count| count.parse().unwrap());
    for seed in 0..count {
        let mut dice = Dice::new(seed);
        test(&Cluster::draw(&mut dice), &mut dice);
    }
}

#[track_caller]
fn reads_as(text: &str, cluster: &Cluster) -> RealCluster {
    let read = RealCluster::parse(text, "").unwrap_or_else(|error| panic!("{error}:\n{text}"));
    assert!(cluster.is(&read), "{text}");
    read
}

#[track_caller]
fn is_right_or_named(text: &str, cluster: &Cluster) {
    match RealCluster::parse(text, "") {
        Ok(read) => {
            let names_cut = |doubt: &Doubt| {
                doubt.forbids_repair() || matches!(doubt, Doubt::MissingSlots | Doubt::StrayLine(_))
            };
            assert!(
                cluster.is(&read) || read.doubts.iter().any(names_cut),
                "{text}"
            );
        }
        Err(error) => drop(error.explain("nodes.txt", text)),
    }
}

/// As in the log of a container.
fn prefixed(text: &str) -> String {
    String::from_iter(text.lines().map(|line| format!("redis-0 | {line}\n")))
}

/// A reply of `CLUSTER SHARDS` as a terminal shows it, but without the nesting.
fn numbered(reply: &str) -> String {
    let item = |(line, number): (&str, u32)| match line.parse::<u16>() {
        Ok(_) => format!("{number}) (integer) {line}\n"),
        Err(_) => format!("{number}) \"{line}\"\n"),
    };
    reply.lines().zip(1..).map(item).collect()
}

fn cut(line: &str, columns: usize, mark: &str) -> String {
    if line.len() > columns {
        format!("{}{mark}\n", &line[..columns])
    } else {
        format!("{line}\n")
    }
}

#[test]
fn unusual_spaces_change_nothing() {
    for_drawn_clusters(|cluster, dice| {
        let text = cluster.print(dice.pick(&FORMATS), dice);
        let text = text.replace(
            ' ',
            dice.pick(&[" ", "\u{a0}", "\u{202f}", " \u{a0}", "\t"]),
        );
        assert_eq!(reads_as(&text, cluster).doubts, []);
    });
}

#[test]
fn a_fence_may_touch_a_list() {
    for_drawn_clusters(|cluster, dice| {
        let list = cluster.print(dice.pick(&FORMATS), dice);
        reads_as(&format!("```{}```", list.trim_end()), cluster);
    });
}

#[test]
fn a_list_with_a_line_as_code_or_in_quotes_is_read_or_refused() {
    for_drawn_clusters(|cluster, dice| {
        let list = cluster.print(dice.pick(&FORMATS), dice);
        let mut lines = Vec::from_iter(list.lines().map(str::to_owned));
        let any = dice.below(lines.len());
        let (line, mark) = (dice.pick(&[0, any]), dice.pick(&["`", "\""]));
        lines[line] = format!("{mark}{}{mark}", lines[line]);
        is_right_or_named(&lines.join("\n"), cluster);
    });
}

#[test]
fn a_list_with_a_line_in_bold_is_refused_with_that_line() {
    for_drawn_clusters(|cluster, dice| {
        let list = cluster.print(dice.pick(&FORMATS), dice);
        let mut lines: Vec<_> = list
            .lines()
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect();
        let index = dice.below(lines.len());
        lines[index] = format!("**{}**", lines[index].trim());
        let text = format!("**My slots are gone**\n{}", lines.join("\n"));
        let error = RealCluster::parse(&text, "").err();
        assert_eq!(error, Some(ImportError::Bold { line: index + 2 }), "{text}");
    });
}

#[test]
fn a_list_of_shards_that_lacks_a_port_is_refused() {
    for_drawn_clusters(|cluster, dice| {
        let reply = cluster.print(Format::Shards, dice);
        assert_is_cut(&reply.replacen("port\n6379\n", "", 1));
    });
}

#[test]
fn a_note_that_begins_with_code_changes_no_list_of_shards() {
    for_drawn_clusters(|cluster, dice| {
        let reply = cluster.print(Format::Shards, dice);
        let start = dice.pick(&["slots 5461 10922", "port 7777", "slots", "id"]);
        let before = dice.pick(&["\nonline\n", "\nmaster\n"]);
        let note = format!("{before}`{start}` time out\n");
        reads_as(&reply.replacen(before, &note, 1), cluster);
    });
}

#[test]
fn a_value_as_code_may_have_a_note_after_it() {
    for_drawn_clusters(|cluster, dice| {
        let reply = cluster.print(Format::Shards, dice);
        let mut lines = Vec::from_iter(reply.lines().map(str::to_owned));
        let key = dice.pick(&["slots", "port", "ip", "role", "health"]);
        let value = 1 + lines.iter().position(|line| line == key).unwrap();
        if !["", "nodes"].contains(&lines[value].as_str()) {
            lines[value] = format!("`{}` <-- here", lines[value]);
        }
        reads_as(&lines.join("\n"), cluster);
    });
}

#[test]
fn a_note_about_slots_between_two_nodes_invents_no_shard() {
    for_drawn_clusters(|cluster, dice| {
        let reply = cluster.print(Format::Shards, dice);
        let note = "\nonline\nslots 5461 10922 time out\n";
        is_right_or_named(&reply.replacen("\nonline\n", note, 1), cluster);
    });
}

#[test]
fn a_list_may_be_in_one_line() {
    for_drawn_clusters(|cluster, dice| {
        reads_as(
            &cluster.print(Format::Nodes, dice).replace('\n', " "),
            cluster,
        );
    });
}

#[test]
fn of_two_lists_the_newer_one_counts() {
    for_drawn_clusters(|before, dice| {
        let format = dice.pick(&FORMATS);
        let after = before.after_failover();
        let mut lists = [before.print(format, dice), after.print(format, dice)];
        if format == Format::Nodes && dice.below(2) == 0 {
            lists.reverse();
        }
        let text = lists.join(dice.pick(&["", "\n", "and then:\n"]));
        assert_eq!(reads_as(&text, &after).doubts, [Doubt::SeveralLists(2)]);
    });
}

#[test]
fn lists_of_two_clusters_are_refused() {
    for_drawn_clusters(|cluster, dice| {
        let text =
            cluster.print(Format::Nodes, dice) + &Cluster::draw(dice).print(Format::Nodes, dice);
        let error = RealCluster::parse(&text, "").unwrap_err();
        assert!(error.to_string().contains("two lists"), "{error}");
    });
}

#[test]
fn shortened_ids_are_read_or_refused_and_never_reach_the_drill() {
    for_drawn_clusters(|cluster, dice| {
        let format = dice.pick(&FORMATS);
        let mut text = cluster.print(format, dice);
        let mark = dice.pick(&["", "...", "…"]);
        for node in &cluster.0 {
            while text.contains(&node.id) {
                text = text.replacen(
                    &node.id,
                    &format!("{}{mark}", &node.id[..7 + dice.below(9)]),
                    1,
                );
            }
        }
        is_right_or_named(&text, cluster);
        if format == Format::Nodes {
            let drill = reads_as(&text, cluster).drill("short", &[]).unwrap();
            assert!(!drill.text.contains("\nid ="), "{}", drill.text);
        }
    });
}

#[test]
fn shards_or_a_check_with_shortened_ids_count_as_a_damaged_list() {
    for_drawn_clusters(|cluster, dice| {
        let mut text = cluster.print(dice.pick(&[Format::Shards, Format::Check]), dice);
        for node in &cluster.0 {
            text = text.replace(&node.id, &format!("{}...", &node.id[..8]));
        }
        assert!(lists::is_cut(&text), "{text}");
        if text.contains("S: ") {
            let without_brackets = text.replace(['[', ']'], "");
            assert!(lists::is_cut(&without_brackets), "{without_brackets}");
            assert!(lists::is_cut(&prefixed(&text)), "{text}");
        }
    });
}

#[test]
fn a_narrow_screen_never_gives_wrong_slots_silently() {
    for_drawn_clusters(|cluster, dice| {
        let text = cluster.print(dice.pick(&FORMATS), dice);
        let widest = text.lines().map(str::len).max().unwrap();
        let columns = widest - dice.below(widest / 3);
        let mark = dice.pick(&["", "", "$", ">", "..."]);
        let text: String = text.lines().map(|line| cut(line, columns, mark)).collect();
        is_right_or_named(&text, cluster);
    });
}

#[test]
fn a_line_that_is_cut_at_any_place_is_named() {
    for_drawn_clusters(|cluster, dice| {
        let text = cluster.print(dice.pick(&[Format::Nodes, Format::Check]), dice);
        let lines: Vec<&str> = text.lines().collect();
        let line = dice.pick(&lines);
        // The slots are at the end.
        for columns in [1 + dice.below(line.len()), line.len() - dice.below(14)] {
            let rest = cut(line, columns, dice.pick(&["", "", "$", "..."]));
            is_right_or_named(&text.replacen(&format!("{line}\n"), &rest, 1), cluster);
        }
    });
}

#[test]
fn the_line_of_a_replica_that_is_cut_in_its_flags_is_named_with_any_mark() {
    let mut dice = Dice::new(0);
    let cluster = Cluster::draw(&mut dice);
    let text = cluster.print(Format::Nodes, &mut dice);
    let line = text.lines().find(|line| line.contains(" slave ")).unwrap();
    let flags = line.find("slave").unwrap();
    for end in flags..flags + "slave".len() {
        for mark in ["", "$", ">", "...", "…", "[...]", "→", "»", "\"", "\\", "+"] {
            let rest = format!("{}{mark}", &line[..end]);
            is_right_or_named(&text.replace(line, &rest), &cluster);
            if !mark.is_empty() {
                let with_note = format!("{rest} (same as above)");
                is_right_or_named(&text.replace(line, &with_note), &cluster);
            }
        }
    }
}

#[test]
fn a_question_that_names_a_node_and_its_address_is_no_cut_line() {
    for_drawn_clusters(|cluster, dice| {
        let (list, node) = (cluster.print(Format::Nodes, dice), &cluster.0[0]);
        let before = dice.pick(&["", "What is wrong with "]);
        let mark = dice.pick(&["...", "-", "<--", "->", "←", "?"]);
        let after = dice
            .pick(&[" is it healthy?", mark, &format!("{mark} is it healthy?")])
            .to_owned();
        let ports = dice.pick(&["6379", "6379@16379"]);
        let text = format!("{list}{before}{} {}:{ports} {after}", node.id, node.ip);
        assert_eq!(reads_as(&text, cluster).doubts, []);
    });
}

#[test]
fn a_label_above_a_list_and_info_below_it_change_nothing() {
    let labels = [
        "",
        "dc1:",
        "7000:",
        "A:",
        "1)",
        "Size M, three shards",
        "Why does S: 6db9699d 10.0.0.4:6379 lag?",
    ];
    let info = format!("run_id:{}\nconnected_clients:3\n", "ab".repeat(20));
    for_drawn_clusters(|cluster, dice| {
        let (label, list) = (dice.pick(&labels), cluster.print(dice.pick(&FORMATS), dice));
        let text = format!("{label}\n{list}{}", dice.pick(&["", &info]));
        assert_eq!(reads_as(&text, cluster).doubts, [], "{text}");
    });
}

/// What people type after a reply.
const AFTER_A_REPLY: [&str; 17] = [
    "",
    "$ ",
    "...",
    "Why do the slots 5461 to 10922 not move?",
    "Who owns the slots 5461",
    "We have 16384 slots 6 nodes and get errors",
    "Why is the pod id changed after a restart?",
    "Why does request id 4711 fail?",
    "Our app connects to port 7001 and gets errors.",
    "port 7001 gives errors",
    "The ip of the pod has changed.",
    "Its health fails since noon.",
    "Its health failed at noon.",
    "Why is the health online?",
    "Please check the health of my cluster.",
    "Should it have the role master again?",
    "Which availability-zone should I use?",
];

#[test]
#[ignore = "slow"]
fn a_list_of_shards_that_ends_within_the_slots_or_a_node_of_a_later_shard_is_refused() {
    for_drawn_clusters(|cluster, dice| {
        let text = cluster.print(Format::Shards, dice);
        let second = text.find("\nslots\n").unwrap();
        for (end, _) in text.match_indices('\n').filter(|(end, _)| *end > second) {
            let (before, _) = text[..end].rsplit_once('\n').unwrap();
            let question = dice.pick(&AFTER_A_REPLY);
            if !before.ends_with("health") {
                assert_is_cut(&format!("{}\n{question}", &text[..end]));
            }
        }
    });
}

#[test]
fn a_list_of_shards_that_lacks_the_end_of_its_first_node_or_its_first_line_is_refused() {
    for_drawn_clusters(|cluster, dice| {
        let text = cluster.print(Format::Shards, dice);
        let key = dice.pick(&["\nport\n", "\nip\n", "\nrole\n", "\nhealth\n"]);
        assert_is_cut(&text[..text.find(key).unwrap()]);
        assert_is_cut(text.strip_prefix("slots\n").unwrap());
    });
}

#[track_caller]
fn assert_is_cut(text: &str) {
    let error = RealCluster::parse(text, "").expect_err(text);
    assert!(error.to_string().contains("the list is cut"), "{error}");
}

#[test]
fn a_question_around_a_list_of_shards_changes_nothing() {
    for_drawn_clusters(|cluster, dice| {
        let of_node = format!("Why does id {} show health fail?", cluster.0[0].id);
        let question = match dice.below(4) {
            0 => &of_node,
            _ => dice.pick(&AFTER_A_REPLY),
        };
        for reply in with_and_without_shard_ids(cluster, dice) {
            let text = format!("Output below shows id ip port role for all:\n{reply}{question}");
            reads_as(&text, cluster);
            assert!(lists::zones(&text).is_empty(), "{text}");
        }
    });
}

/// Up to five words of a reply and of prose, in any order.
fn note(dice: &mut Dice) -> String {
    let words = [
        "this",
        "had",
        "slots",
        "nodes",
        "id",
        "port 7001",
        "ip 10.9.9.9",
        "role replica",
        "role master",
        "health failed",
    ];
    let words = Vec::from_iter((0..=dice.below(5)).map(|_| dice.pick(&words)));
    format!(
        "{} {}",
        dice.pick(&["<--", "#", "//", "←"]),
        words.join(" ")
    )
}

fn with_note(reply: &str, dice: &mut Dice) -> String {
    let (end, _) = dice.pick(&Vec::from_iter(reply.match_indices('\n')));
    format!("{} {}{}", &reply[..end], note(dice), &reply[end..])
}

#[test]
fn a_note_beside_any_line_of_a_list_of_shards_changes_nothing() {
    for_drawn_clusters(|cluster, dice| {
        for reply in with_and_without_shard_ids(cluster, dice) {
            reads_as(&with_note(&reply, dice), cluster);
            let of_terminal = with_note(&numbered(&reply), dice);
            reads_as(&of_terminal, cluster);
            reads_as(&prefixed(&of_terminal), cluster);
            reads_as(&of_terminal.replace('\n', " "), cluster);
        }
    });
}

#[test]
fn a_raw_list_of_shards_may_have_line_breaks_between_any_words() {
    for_drawn_clusters(|cluster, dice| {
        for reply in with_and_without_shard_ids(cluster, dice) {
            let endpoint = dice.pick(&["\nrole\n", "\nendpoint\n?\nrole\n"]);
            let words_in_line = dice.pick(&[2, 10, 1000]);
            let mut text = dice.pick(&["", "Reply from port 7301: "]).to_owned();
            for word in reply.replace("\nrole\n", endpoint).lines() {
                text += word;
                text.push(if dice.one_in(words_in_line) {
                    '\n'
                } else {
                    ' '
                });
            }
            reads_as(&text, cluster);
        }
    });
}

/// As `redis-cli -3` prints a reply of `CLUSTER SHARDS`.
fn in_pairs(reply: &str, separator: &str) -> String {
    let keys = [
        "slots",
        "nodes",
        "id",
        "port",
        "ip",
        "role",
        "replication-offset",
        "health",
    ];
    let end = |line| {
        if keys.contains(&line) {
            separator
        } else {
            "\n"
        }
    };
    reply.lines().flat_map(|line| [line, end(line)]).collect()
}

#[test]
fn a_list_of_shards_may_be_quoted_or_lose_its_marks_and_a_prefix_is_named() {
    for_drawn_clusters(|cluster, dice| {
        let reply = cluster.print(Format::Shards, dice);
        let pairs = in_pairs(&reply, " ");
        for raw in [&reply, &pairs] {
            reads_as(&format!("> {}", raw.replace('\n', "\n> ")), cluster);
            reads_as(&format!("`{}`", raw.replace('\n', "`\n`")), cluster);
            reads_as(&format!("```\n{raw}\n```\n"), cluster);
        }
        assert!(lists::is_cut(&prefixed(&pairs)), "{pairs}");
        let without_quotes = in_pairs(&reply, " => ").replace("port => ", "2# port => (integer) ");
        reads_as(&without_quotes, cluster);
        let of_terminal = numbered(&reply);
        let without_numbers = of_terminal
            .lines()
            .map(|line| line.split_once(' ').unwrap().1);
        reads_as(&Vec::from_iter(without_numbers).join(" "), cluster);
    });
}

#[test]
fn an_incident_takes_no_port_of_a_list_of_shards_for_a_setting() {
    for_drawn_clusters(|cluster, dice| {
        let text = in_pairs(&cluster.print(Format::Shards, dice), " ");
        let mut material = Material::default();
        material.add("paste", &text);
        let sorted = material.sort(None);
        assert!(cluster.is(&sorted.cluster), "{text}");
        assert_eq!(sorted.used, [("paste".to_owned(), vec![Part::List])]);
    });
}

#[test]
fn a_note_within_a_raw_list_of_shards_in_one_line_loses_no_node_silently() {
    for_drawn_clusters(|cluster, dice| {
        for reply in with_and_without_shard_ids(cluster, dice) {
            is_right_or_named(&with_note(&reply, dice).replace('\n', " "), cluster);
        }
    });
}

#[test]
fn a_list_of_shards_that_lacks_the_lines_from_a_health_to_the_next_shard_is_refused() {
    for_drawn_clusters(|cluster, dice| {
        let text = cluster.print(Format::Shards, dice);
        let (before, rest) = text.split_once("\nhealth\n").unwrap();
        let next_shard = &rest[rest.find("\nslots\n").unwrap()..];
        assert_is_cut(&format!("{before}{next_shard}"));
    });
}

#[test]
fn a_list_of_shards_may_be_csv_with_line_breaks_anywhere() {
    let cell = |word: &str| match word.parse::<u16>() {
        Ok(number) => number.to_string(),
        Err(_) => format!("\"{word}\""),
    };
    for_drawn_clusters(|cluster, dice| {
        for reply in with_and_without_shard_ids(cluster, dice) {
            let mut csv = Vec::from_iter(reply.lines().map(cell)).join(",");
            for _ in 0..dice.below(8) {
                csv.insert(dice.below(csv.len()), '\n');
            }
            let quote = dice.pick(&["", "`"]);
            let question = dice.pick(&AFTER_A_REPLY);
            reads_as(&format!("{quote}{csv}{quote}\n{question}"), cluster);
        }
    });
}

fn with_and_without_shard_ids(cluster: &Cluster, dice: &mut Dice) -> [String; 2] {
    let reply = cluster.print(Format::Shards, dice);
    let id = format!("id\n{}\n", "f".repeat(40));
    let with_ids = reply.replace("\nslots\n", &format!("\n{id}slots\n")) + &id;
    [with_ids, reply]
}

#[test]
fn a_check_that_lacks_a_master_or_a_replica_of_its_first_lines_is_refused() {
    let cluster = Cluster::draw(&mut Dice::new(0));
    let master = &cluster.0[0];
    let parts = Vec::from_iter((0..cluster.0.len()).map(|index| cluster.checked(index)));
    let text = |parts: &[String]| {
        let (ip, id) = (&master.ip, &master.id[..8]);
        format!(
            "{ip}:6379 ({id}...) -> 0 keys | 9 slots | 1 slaves.\n{}",
            parts.concat()
        )
    };
    reads_as(&text(&parts), &cluster);
    let failed_over = cluster.after_failover();
    let later = Vec::from_iter((0..parts.len()).map(|index| failed_over.checked(index)));
    reads_as(&text(&later), &failed_over);
    let masters = cluster
        .0
        .iter()
        .filter(|node| node.master.is_none())
        .count();
    let error = RealCluster::parse(&text(&parts[..masters]), "").unwrap_err();
    assert!(error.to_string().contains("0 of the 1 replicas"), "{error}");
    let error = RealCluster::parse(&text(&parts[1..masters]), "").unwrap_err();
    assert!(error.to_string().contains("lacks this master"), "{error}");
}

#[test]
fn a_drill_is_not_taken_for_the_configuration_of_a_server() {
    let error = RealCluster::parse("[config]\ncluster-node-timeout = 5000\n", "").unwrap_err();
    assert!(
        error.to_string().contains("does not list the nodes"),
        "{error}"
    );
}

#[test]
fn a_former_master_is_assumed_in_the_shard_that_it_had() {
    for_drawn_clusters(|before, dice| {
        let after = before.after_failover();
        let read = reads_as(
            &after.print(dice.pick(&[Format::Nodes, Format::Shards]), dice),
            &after,
        );
        let former = &former_masters::find(&read)[0];
        assert!(former.is_assumed);
        assert_eq!(
            former.successor.slots.ranges()[0].to_string(),
            before.0[0].slots[0]
        );
    });
}

#[test]
fn a_part_of_a_cluster_gets_no_repair() {
    let cluster = Cluster::draw(&mut Dice::new(0));
    for text in [
        cluster.line(0, true),
        cluster.line(0, false) + &cluster.line(1, false),
    ] {
        let drill = RealCluster::parse(&text, "")
            .unwrap()
            .drill("part", &[])
            .unwrap();
        assert!(
            drill.problems[0].contains("no repair"),
            "{:?}",
            drill.problems
        );
        assert!(!drill.text.contains("cannot recover"), "{}", drill.text);
    }
}
