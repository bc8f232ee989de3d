use redrill_sim::checkers;
use redrill_sim::scenario::{Comparison, Expectation, Measure, Statistic};
use scraper::{Html, Selector};

use super::*;
use crate::results::expectations::evaluate;
use crate::results::summary::{Invocation, RunSummary, Summary};
use crate::sample::{kill_master, partition_and_stall};

const COMMAND: &str = "redrill run scenarios/drills/kill-master.toml --seed 42";

fn made(trace: &Trace) -> String {
    repeated_by(trace, COMMAND)
}

fn repeated_by(trace: &Trace, command: &str) -> String {
    let findings = checkers::check(trace);
    let measures = Measures::of(trace, &findings);
    let expectations = [Expectation {
        measure: Measure::FailoverTime,
        subject: Default::default(),
        author: Default::default(),
        statistic: Statistic::Max,
        comparison: Comparison::Less,
        bound: 3000.0,
        text: "failover-time: max < 3s".to_owned(),
        line: 40,
    }];
    let (expected, hash) = (trace.header.expected.as_ref(), redrill_sim::TraceHash(0));
    let run = RunReport {
        summary: &RunSummary::judged(expected, trace, hash, &findings, measures.clone()),
        trace,
        findings: &findings,
        measures: &measures,
        expectations: &evaluate(&expectations, &[&measures]),
        command,
    };
    report(&run, &[], None)
}

fn texts(document: &Html, selector: &str) -> Vec<String> {
    document
        .select(&Selector::parse(selector).unwrap())
        .map(|element| element.text().collect::<String>())
        .collect()
}

#[test]
fn a_report_loads_nothing() {
    let page = made(&kill_master());
    let document = Html::parse_document(&page);
    for element in document.select(&Selector::parse("*").unwrap()) {
        for (name, value) in element.value().attrs() {
            let fetches = matches!(name, "src" | "srcset" | "action" | "poster" | "data");
            assert!(!fetches, "{name}={value}");
            if name == "href" {
                assert!(value.starts_with('#'), "{value}");
            }
        }
        assert!(!["link", "iframe", "object", "img", "base"].contains(&element.value().name()));
    }
    let policy = Selector::parse("meta[http-equiv=Content-Security-Policy]").unwrap();
    let policy = document.select(&policy).next().unwrap();
    assert!(
        policy
            .attr("content")
            .unwrap()
            .starts_with("default-src 'none'")
    );
    let namespace = "http://www.w3.org/2000/svg";
    assert!(!page.replace(namespace, "").contains("http:"));
    assert!(!page.contains("https:") && !page.contains("@import") && !page.contains("url(http"));
}

#[test]
fn a_report_shows_the_phases_of_a_failover() {
    let page = made(&kill_master());
    let document = Html::parse_document(&page);
    assert_eq!(texts(&document, "h1"), ["kill-master"]);
    let parts = texts(&document, ".failover .part");
    let expected = [
        "detection2.11 s",
        "agreement706 ms",
        "election706 ms",
        "convergence43 ms",
        "write gap of clients3.62 s",
    ];
    assert_eq!(parts, expected);
    let expectation = texts(&document, "section[aria-labelledby=expectations] tbody td");
    let missed = ["failover-time: max < 3s", "3.52 s", "1", "✗ missed"];
    assert_eq!(expectation, missed);
    assert_eq!(texts(&document, "#again"), [COMMAND]);
    let rows = texts(&document, "section[aria-labelledby=invariants] tbody tr");
    assert_eq!(rows.len(), checkers::Invariant::ALL.len());
}

#[test]
fn names_in_a_drill_cannot_inject_markup() {
    let evil = "</script></title></style><script>alert(1)</script><img src=x onerror=alert(2)>";
    let mut trace = kill_master();
    trace.header.drill = evil.to_owned();
    trace.header.question = Some(format!("{evil}\u{2028}\" onload=\"alert(3)"));
    trace.header.nodes[1].name = evil.to_owned();
    trace.header.zones[0] = evil.to_owned();
    trace.header.clients[0].name = evil.to_owned();
    trace.header.config.insert(evil.to_owned(), evil.to_owned());
    for record in &mut trace.records {
        if let redrill_sim::trace::Event::FaultBegan { targets, .. } = &mut record.event {
            targets.words = evil.into();
        }
    }
    let page = repeated_by(&trace, evil);
    let document = Html::parse_document(&page);
    let scripts = texts(&document, "script");
    assert_eq!(scripts.len(), 2, "only our own scripts");
    assert!(scripts[0].starts_with("{\"origin\""));
    assert_eq!(scripts[1], script::of_report());
    assert_eq!(document.select(&Selector::parse("img").unwrap()).count(), 0);
    assert!(serde_json::from_str::<serde_json::Value>(&scripts[0]).is_ok());
    assert!(!page.contains("<img"));
}

#[test]
fn the_script_gets_all_the_data_it_needs() {
    let page = made(&partition_and_stall());
    let document = Html::parse_document(&page);
    let data: serde_json::Value = serde_json::from_str(&texts(&document, "#run")[0]).unwrap();
    let events = data["events"].as_array().unwrap();
    let strings = data["strings"].as_array().unwrap().len() as u64;
    let kinds = data["kinds"].as_array().unwrap().len() as u64;
    for event in events {
        assert!(event[5].as_u64().unwrap() < strings && event[6].as_u64().unwrap() < strings);
        assert!(event[2].as_u64().unwrap() < kinds);
    }
    for part in [
        "origin",
        "run",
        "window",
        "zones",
        "nodes",
        "faults",
        "failovers",
        "lanes",
    ] {
        assert!(!data[part].is_null(), "{part}");
    }
    let ids = [
        "chart",
        "main",
        "strip",
        "tip",
        "announcer",
        "paint",
        "where",
        "theme",
        "rows",
    ];
    for id in ids {
        let found = document
            .select(&Selector::parse(&format!("#{id}")).unwrap())
            .count();
        assert_eq!(found, 1, "#{id}");
    }
}

#[test]
fn the_size_of_a_report_does_not_depend_on_the_number_of_operations() {
    let mut trace = kill_master();
    let operations: Vec<_> = trace
        .records
        .iter()
        .filter(|record| matches!(record.event, redrill_sim::trace::Event::Operation(_)))
        .cloned()
        .collect();
    for _ in 0..40 {
        trace.records.extend(operations.iter().cloned());
    }
    trace.records.sort_by_key(|record| record.at_us);
    let page = made(&trace);
    assert!(page.len() < 1_000_000, "{} bytes", page.len());
}

/// Writes the sample reports to `target/pictures`.
#[test]
#[ignore = "writes files for visual inspection"]
fn write_sample_reports() {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/pictures");
    std::fs::create_dir_all(&folder).unwrap();
    for trace in [kill_master(), partition_and_stall()] {
        let file = folder.join(format!("{}.html", trace.header.drill));
        std::fs::write(file, made(&trace)).unwrap();
    }
}

/// The report on these seeds of a drill that expects a failover within 3 s.
fn made_of_runs(seeds: &[u64]) -> String {
    let mut runs = Vec::new();
    let mut trace = kill_master();
    let findings = checkers::check(&trace);
    let measures = Measures::of(&trace, &findings);
    let scenario = crate::results::summary::tests::expecting_a_failover_within_3_s();
    for seed in seeds {
        trace.header.seed = *seed;
        let hash = redrill_sim::TraceHash(0);
        runs.push(RunSummary::new(
            &scenario,
            &trace,
            hash,
            &findings,
            measures.clone(),
        ));
    }
    let summary = Summary::new(&scenario, "event", &Invocation::default(), runs);
    let worst = RunReport {
        trace: &trace,
        findings: &findings,
        measures: &measures,
        expectations: &[],
        summary: &summary.runs[summary.runs.len() - 1],
        command: COMMAND,
    };
    runs_report(&RunsReport {
        summary: &summary,
        worst: Some(&worst),
        input_warnings: &[],
        command: COMMAND,
    })
}

#[test]
fn a_report_on_many_seeds_links_to_one_seed_of_each_kind_of_failure() {
    let page = made_of_runs(&[3, 4, 41]);
    let document = Html::parse_document(&page);
    let links = Selector::parse("section[aria-labelledby=failures] a").unwrap();
    let links: Vec<&str> = document
        .select(&links)
        .filter_map(|it| it.attr("href"))
        .collect();
    assert_eq!(links, ["seed-3/report.html"]);
    let failed = texts(&document, "section[aria-labelledby=failures] td");
    assert!(
        failed[0].starts_with("failover-time 3.52 s, expected < 3 s"),
        "{failed:?}"
    );
}

#[test]
fn a_report_on_many_seeds_shows_the_distribution_of_each_expected_measure() {
    let page = made_of_runs(&[3, 4]);
    let document = Html::parse_document(&page);
    let caption = &texts(&document, ".distribution figcaption")[..];
    let expected = "failover-time median 3.52 s, p95 3.52 s, maximum 3.52 s of 2 values✗ missed: failover-time: max < 3s";
    assert_eq!(caption, [expected]);
    assert_eq!(texts(&document, ".distribution .bar").len(), 1);
    assert_eq!(texts(&document, ".distribution .bound").len(), 1);
    assert_eq!(
        texts(&document, "svg#main").len(),
        1,
        "the timeline of the worst seed"
    );
}

#[test]
fn a_page_begins_with_one_line_and_the_picture() {
    for page in [made(&kill_master()), made_of_runs(&[3, 4])] {
        let document = Html::parse_document(&page);
        let headline = &texts(&document, "main > .answer:first-child .headline")[0];
        assert!(
            headline.starts_with("MISSED")
                && headline.contains("m2's shard")
                && headline.len() < 120,
            "{headline}"
        );
        let note = &texts(&document, "main > .answer:first-child .note")[0];
        assert!(
            note.contains("max < 3s: ") && note.contains("3.52 s"),
            "{note}"
        );
        assert_eq!(texts(&document, ".answer + .opening + .lead").len(), 1);
    }
}
