//! Daylight saving time changes no length, and no time that a result quotes.

use redrill_operate::incident::Incidents;

use crate::incidents::{assert_says, read};
use crate::log_diagnostics::diagnostics;

/// A master whose cluster state is fail from the first time to the last one. At the others, it writes a routine line.
fn failed(day: &str, times: &[&str]) -> String {
    let line = |(index, time): (usize, &&str)| {
        let text = match index {
            0 => "Cluster state changed: fail",
            _ if index + 1 == times.len() => "Cluster state changed: ok",
            _ => "Accepted 10.0.0.9:5123",
        };
        format!("7:M {day} {time}.000 * {text}\n")
    };
    times.iter().enumerate().map(line).collect()
}

fn of_logs(logs: &[String]) -> Incidents {
    let folder = tempfile::tempdir().unwrap();
    for (number, log) in logs.iter().enumerate() {
        std::fs::write(folder.path().join(format!("n{number}.log")), log).unwrap();
    }
    read(&[folder.path().to_owned()])
}

fn lengths_s(incidents: &Incidents) -> Vec<i64> {
    let outages = incidents.outages().iter();
    outages
        .map(|outage| outage.lasted_ms as i64 / 1000)
        .collect()
}

fn said(incidents: &Incidents) -> String {
    let all = diagnostics(incidents).into_iter();
    all.map(|found| found.paragraph().in_drill()).collect()
}

#[test]
fn a_skipped_hour_is_left_out_and_asked_about() {
    for (day, times, hour) in [
        ("29 Mar 2026", ["01:59:56", "03:00:04"], "02:00"),
        ("29 Mar 2026", ["00:59:56", "02:00:04"], "01:00"),
        ("14 Mar 2027", ["01:59:56", "03:00:04"], "02:00"),
        ("04 Oct 2026", ["01:59:56", "03:00:04"], "02:00"),
    ] {
        let incidents = of_logs(&[failed(day, &times)]);
        assert_eq!(lengths_s(&incidents), [8], "{day}");
        assert_says(&said(&incidents), &format!("skipped the hour from {hour}"));
    }
}

#[test]
fn a_skipped_hour_just_after_an_outage_is_asked_about_too() {
    let log = failed("29 Mar 2026", &["01:59:40", "01:59:58"])
        + "7:M 29 Mar 2026 03:00:02.000 * Configuration change detected. Reconfiguring myself as a replica of a\n";
    assert_says(&said(&of_logs(&[log])), "skipped the hour from 02:00");
}

#[test]
fn an_outage_of_an_hour_stays_one_on_another_day_or_with_a_line_in_that_hour() {
    let with_line = ["01:59:56", "01:59:58", "02:30:00", "03:00:02", "03:00:04"];
    for log in [
        failed("22 Mar 2026", &["01:59:56", "03:00:04"]),
        failed("29 Mar 2026", &with_line),
        failed("25 Oct 2026", &with_line),
    ] {
        let incidents = of_logs(&[log]);
        assert_eq!(lengths_s(&incidents), [3608]);
        assert!(!said(&incidents).contains("daylight"));
    }
}

#[test]
fn a_repeated_hour_counts_twice_also_in_a_log_that_does_not_show_it() {
    let day = "25 Oct 2026";
    let short = failed(day, &["02:59:56", "02:59:58", "02:00:02", "02:00:04"]);
    let incidents = of_logs(&[short, failed(day, &["02:00:01", "02:00:04"])]);
    assert_eq!(lengths_s(&incidents), [8]);
    assert_says(&said(&incidents), "the clocks went back to 02:00");

    let long = failed(day, &["01:59:00", "02:50:00", "02:10:00", "03:01:00"]);
    assert_eq!(lengths_s(&of_logs(&[long])), [7320]);
}

#[test]
fn a_log_that_was_delivered_twice_repeats_no_hour() {
    let log = failed("25 Oct 2026", &["02:05:00", "02:45:00"]);
    assert_eq!(lengths_s(&of_logs(&[log.repeat(2)])), [2400]);
}

#[test]
fn times_after_a_change_are_those_of_the_logs() {
    let log = failed("29 Mar 2026", &["01:59:56", "03:00:04"])
        + &failed("29 Mar 2026", &["04:00:00", "04:00:05"])
        + &failed("29 Mar 2026", &["05:00:00", "05:00:05"]);
    let incidents = of_logs(&[log]);
    assert_eq!(incidents.outages()[1].time(), "04:00:00.000");
    assert_eq!(incidents.at("04:00").unwrap(), Some(1));
    let later = incidents.explain(1).unwrap();
    assert_eq!(later.title, "29 Mar 2026, 04:00:00");
    assert!(!format!("{:?}", later.diagnostics).contains("daylight"));
}

#[test]
fn no_hour_is_skipped_if_the_lines_show_that_their_zone_stays() {
    for (first, last, length_s) in [
        (
            "2026-03-29T01:59:56.000+00:00",
            "2026-03-29T03:00:04.000+00:00",
            3608,
        ),
        ("1774749596000", "1774753204000", 3608),
        (
            "2026-03-29T01:59:56.000+01:00",
            "2026-03-29T03:00:04.000+02:00",
            8,
        ),
    ] {
        let log = format!(
            "7:M {first} * Cluster state changed: fail\n7:M {last} * Cluster state changed: ok\n"
        );
        assert_eq!(lengths_s(&of_logs(&[log])), [length_s], "{first}");
    }
}

#[test]
fn a_silence_over_the_changes_of_two_zones_loses_one_hour() {
    let log = "7:M 26 Mar 2026 12:00:00.000 * Cluster state changed: fail\n\
               7:M 29 Mar 2026 12:00:00.000 * Cluster state changed: ok\n";
    assert_eq!(lengths_s(&of_logs(&[log.to_owned()])), [71 * 3600]);
}
