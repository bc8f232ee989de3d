use redrill_sim::weather::{PauseCause, Replay};

use crate::drill::{Diagnostic, InvalidDrill, ParsedDrill, TextStyle, parse};

/// Three hosts. The first one has the nodes 0 and 3.
const DRILL: &str = r#"
weather.records = "."
cluster.node = [
  { name = "m1", address = "10.0.0.1:7000", slots = ["0-99"] },
  { name = "m2", address = "10.0.0.2:7000", slots = ["100-199"] },
  { name = "m3", address = "10.0.0.3:7000", slots = ["200-16383"] },
  { name = "r2", address = "10.0.0.1:7001", replica-of = "m2" },
]"#;

/// A record from 1000 s to 1400 s. Blanks separate its lines.
fn record(name: &str, lines: &str) -> String {
    format!("unix_s,event,ms,name 1000,start,0,{name} {lines} 1400,alive,0, ").replace(' ', "\n")
}

fn read(records: &[String]) -> Result<ParsedDrill, InvalidDrill> {
    let folder = tempfile::tempdir().unwrap();
    for (number, text) in records.iter().enumerate() {
        std::fs::write(folder.path().join(format!("{number}.csv")), text).unwrap();
    }
    parse(
        folder.path().join("drill.toml").to_str().unwrap(),
        "drill",
        DRILL,
        &[],
    )
}

fn three(lines: [&str; 3]) -> ParsedDrill {
    read(&[
        record("m1", lines[0]),
        record("m2", lines[1]),
        record("m3", lines[2]),
    ])
    .unwrap()
}

/// Second, node and milliseconds of each pause.
fn pauses(drill: &ParsedDrill) -> Vec<(u64, u16, u64)> {
    let pauses = drill.scenario.weather.recorded_pauses.iter();
    pauses
        .map(|it| (it.at_us / 1_000_000, it.node.unwrap(), it.lasts_us / 1000))
        .collect()
}

/// Second, round trip in milliseconds, and loss.
fn links(drill: &ParsedDrill) -> Vec<(u64, u64, f64)> {
    let links = drill.scenario.weather.recorded_links.iter();
    links
        .map(|it| (it.at_us / 1_000_000, it.round_trip_us / 1000, it.loss))
        .collect()
}

fn assert_says(diagnostics: &[Diagnostic], words: &str) {
    let text = Diagnostic::render_list(
        diagnostics,
        TextStyle {
            color: false,
            width_columns: 300,
        },
    );
    assert!(text.contains(words), "{text}");
}

#[test]
fn a_record_pauses_all_nodes_with_its_name_or_address() {
    let records = [
        record("z", "1000,address,0,10.0.0.1 1010,pause,900,"),
        record("m2", "1020,pause,60,"),
        record("10.0.0.3", "1330,fsync,70,"),
    ];
    let drill = read(&records).unwrap();
    assert_eq!(
        pauses(&drill),
        [(10, 0, 900), (10, 3, 900), (20, 1, 60), (330, 2, 70)]
    );
    assert_eq!(
        drill.scenario.weather.recorded_pauses[3].cause,
        PauseCause::AofFsync
    );
    assert_eq!(drill.scenario.duration_us, 60_000_000);
    assert!(drill.warnings.is_empty());
}

#[test]
fn hosts_without_a_record_borrow_one_at_other_times() {
    let drill = read(&[record("laptop", "1010,pause,900,")]).unwrap();
    assert_eq!(
        pauses(&drill),
        [(10, 0, 900), (10, 3, 900), (210, 1, 900), (310, 2, 900)]
    );
    assert_says(&drill.warnings, "laptop as m1");
    assert_says(&drill.warnings, "at other times: m2, m3");
}

#[test]
fn time_without_one_recorder_is_not_calm_time() {
    let drill = three([
        "1100,alive,0, 1300,start,0,m1",
        "1200,pause,4000, 1350,pause,80,",
        "",
    ]);
    assert_eq!(
        drill.scenario.weather.replay,
        Replay::Blocks {
            length_us: 200_000_000
        }
    );
    assert_eq!(pauses(&drill), [(150, 1, 80)]);
    assert_says(&drill.warnings, "leaves out `pause` for 4.00 s on m2");
}

#[test]
fn a_link_is_as_bad_as_either_end_has_measured() {
    let drill = three([
        "",
        "1000,usual-rtt,2,10.0.0.3 1010,lost,3000,10.0.0.3",
        "1011,lost,4000,10.0.0.2 1050,rtt,300,10.0.0.2",
    ]);
    assert_eq!(
        links(&drill),
        [
            (0, 2, 0.0),
            (10, 2, 1.0),
            (15, 2, 0.0),
            (50, 300, 0.0),
            (51, 2, 0.0)
        ]
    );
}

#[test]
fn a_pause_is_not_also_a_slow_disk_or_a_lost_link() {
    let drill = three([
        "",
        "1010,pause,3000, 1010,fsync,3001,",
        "1010.5,lost,3000,10.0.0.2",
    ]);
    assert_eq!(
        (pauses(&drill), links(&drill)),
        (vec![(10, 1, 3000)], vec![])
    );
}

#[test]
fn a_record_may_be_saved_on_windows_or_cut_off() {
    let text = record("m2", "1010,pause,900,");
    let weather = |text: String| read(&[text]).unwrap().scenario.weather;
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    for other in [
        windows,
        text.trim_end().to_owned(),
        text.clone() + "1401,pause,12",
        text.clone() + "\0\0",
    ] {
        assert_eq!(weather(other), weather(text.clone()));
    }
}

#[test]
fn unusable_records_are_refused_with_the_reason() {
    let later = "2000,start,0,m2\n2100,alive,0,\n".to_owned();
    for (records, reason) in [
        (vec![], "contains no records"),
        (vec![record("m1", "1010,puase,5,")], "did you mean `pause`?"),
        (vec![record("m1", "1e30,pause,5,")], "is not a time"),
        (vec![record("m1", ""); 2], "second record of m1"),
        (vec![record("m1", ""), later], "no time in which all hosts"),
    ] {
        assert_says(&read(&records).unwrap_err().errors, reason);
    }
}

#[test]
fn a_record_may_be_saved_by_a_spreadsheet() {
    let text = record("m2", "1010.5,pause,900.125,");
    let weather = |text: &str| read(&[text.to_owned()]).unwrap().scenario.weather;
    let quoted = format!(
        "\"{}\"",
        text.trim_end()
            .replace(',', "\",\"")
            .replace('\n', "\"\n\"")
    );
    let german = text.replace(',', ";").replace('.', ",");
    for other in [quoted, german, text.replace(',', "\t"), text.to_uppercase()] {
        assert_eq!(weather(&other), weather(&text), "{other}");
    }
}

fn trace(text: &str) -> Result<ParsedDrill, InvalidDrill> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("pauses.csv"), text).unwrap();
    let path = folder.path().join("drill.toml");
    parse(
        path.to_str().unwrap(),
        "drill",
        "weather.trace = 'pauses.csv'",
        &[],
    )
}

#[test]
fn a_trace_may_be_saved_by_a_spreadsheet() {
    for text in [
        "\"at_ms\",\"node\",\"pause_ms\"\n\"5000\", \"m2\",\"850.5\"",
        "sep=;\nAT_MS;Node;Pause (ms);Cause\n5000;M2;850,5;FORK\n;;;\n",
        "Pauses of May, by host\n\nnode\tat_ms\tpause_ms\nm2\t5000\t850.5\n",
        "# a \"comment,\"\n,at_ms,node,pause_ms,\n0,5000,m2,850.5,\n",
        "5000,0;m2;850,5",
        "at_ms,node,pause_ms,cause,ticket\n5000,m2,850.5,fork,17",
    ] {
        let drill = trace(text).unwrap_or_else(|error| panic!("{text}\n{error}"));
        assert_eq!(pauses(&drill), [(5, 1, 850)], "{text}");
        assert_eq!(drill.scenario.weather.recorded_pauses[0].lasts_us, 850_500);
    }
}

#[test]
fn a_trace_that_could_be_misread_is_refused() {
    for (text, reason) in [
        ("5000;m1;6.200", "`6.200` is ambiguous"),
        ("5000,m1,\"6,200\"", "`6,200` is ambiguous"),
        (
            "at_ms,node,pause_ms\n5000,m1,6,200",
            "more numbers than columns",
        ),
        (
            "5000,m1,6,fork,\"note\n6000,m2,7\n",
            "quotation mark is not closed",
        ),
        ("soon,m1,6\n6000,m2,7", "`soon` is not a time"),
    ] {
        assert_says(&trace(text).unwrap_err().errors, reason);
    }
}
