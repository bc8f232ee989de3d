use super::*;
use crate::sample::{kill_master, partition_and_stall};

fn drawn(width: usize) -> String {
    let options = Options {
        width,
        ..Options::default()
    };
    render(&kill_master(), &options)
}

#[test]
fn timeline_of_a_killed_master() {
    insta::assert_snapshot!(drawn(80));
}

#[test]
fn timeline_of_an_isolated_zone() {
    insta::assert_snapshot!(render(&partition_and_stall(), &Options::default()));
}

#[test]
fn timeline_of_a_killed_master_at_60_columns() {
    insta::assert_snapshot!(drawn(60));
}

#[test]
fn no_line_is_wider_than_the_terminal() {
    for trace in [kill_master(), partition_and_stall()] {
        for width in 60..=200 {
            let options = Options {
                width,
                ..Options::default()
            };
            for line in render(&trace, &options).lines() {
                assert!(line.width() <= width, "{} > {width}: {line}", line.width());
            }
        }
    }
}

#[test]
fn colours_do_not_change_the_text() {
    let options = Options {
        colour: true,
        ..Options::default()
    };
    let coloured = render(&kill_master(), &options);
    assert!(coloured.contains("\u{1b}["));
    let mut plain = String::new();
    let mut rest = coloured.as_str();
    while let Some((before, after)) = rest.split_once("\u{1b}[") {
        plain.push_str(before);
        rest = after.split_once('m').unwrap().1;
    }
    plain.push_str(rest);
    let trimmed = |text: &str| {
        text.lines()
            .map(str::trim_end)
            .collect::<Vec<_>>()
            .join("\n")
    };
    assert_eq!(
        trimmed(&plain),
        trimmed(&render(&kill_master(), &Options::default()))
    );
    assert!(!drawn(80).contains('\u{1b}'));
}

#[test]
fn control_characters_in_names_are_removed() {
    let mut trace = kill_master();
    trace.header.drill = "evil\u{1b}[2J\u{7}".to_owned();
    trace.header.nodes[1].name = "m2\u{1b}]0;x".to_owned();
    let text = render(&trace, &Options::default());
    assert!(
        !text
            .chars()
            .any(|character| character.is_control() && character != '\n')
    );
}

#[test]
fn a_large_cluster_shows_only_the_nodes_with_events() {
    let mut trace = kill_master();
    let quiet = trace.header.nodes[0].clone();
    for number in 0..300_u16 {
        let mut node = quiet.clone();
        node.name = format!("quiet-{number}");
        node.id.0 = [0xee; 20];
        node.id.0[0] = number as u8;
        node.id.0[1] = (number >> 8) as u8;
        node.slots.clear();
        trace.header.nodes.push(node);
    }
    let text = render(&trace, &Options::default());
    assert!(text.contains("more nodes are not shown"));
    assert!(text.lines().all(|line| line.width() <= 80));
    assert!(text.contains("r2: Failover election won"));
}

#[test]
fn a_long_timeline_is_shortened_in_the_middle() {
    let options = Options {
        most_lines: 6,
        width: 100,
        ..Options::default()
    };
    let text = render(&kill_master(), &options);
    assert!(text.contains("more lines are omitted here"));
    assert!(text.contains("fault: m2 is killed"));
    assert!(text.contains("is reachable again."));
}
