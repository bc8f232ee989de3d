//! Drills up to each limit are accepted, and larger ones get a message with the limit and a way out.

use std::time::{Duration, Instant};

use redrill::Drill;
use redrill_sim::limits::{
    CLIENTS, EXPECTATIONS, Limit, NAME_BYTES, NODES, OPERATIONS, OVERRIDES, RUNS, STEPS,
    WEATHER_ENTRIES, ZONES,
};

/// A check takes about a second in a release build.
const SOON: Duration = Duration::from_secs(30);

#[track_caller]
fn assert_limit(limit: Limit, read: impl Fn(u64) -> Result<Drill, redrill::InvalidDrill>) {
    let start = Instant::now();
    if let Err(invalid) = read(limit.most) {
        panic!("{}: {invalid}", limit.what);
    }
    let message = read(limit.most + 1).unwrap_err().to_string();
    let words = |text: &str| {
        text.split_whitespace()
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let message = words(&message).join(" ");
    for part in [limit.what, &limit.most.to_string(), limit.way_out] {
        assert!(message.contains(part), "no `{part}` in: {message}");
    }
    assert!(
        start.elapsed() < SOON,
        "{}: {:?}",
        limit.what,
        start.elapsed()
    );
}

/// A drill with a list of this many items.
fn listed(limit: Limit, item: impl Fn(u64) -> String) {
    assert_limit(limit, |count| {
        let items: Vec<String> = (1..=count).map(&item).collect();
        Drill::parse(items.concat())
    });
}

#[test]
fn the_cluster_and_its_clients() {
    assert_limit(NODES, |count| {
        Drill::parse(format!(
            "[cluster]\nmasters = 1000\nreplicas-per-master = 0\nspares = {}",
            count - 1000
        ))
    });
    listed(NODES, |number| {
        let slots = if number == 1 {
            "slots = \"0-16383\""
        } else {
            "replica-of = \"n1\""
        };
        format!(
            "[[cluster.node]]\nname = \"n{number}\"\naddress = \":{}\"\n{slots}\n",
            7000 + number
        )
    });
    assert_limit(ZONES, |count| {
        let zones: Vec<String> = (0..count).map(|zone| format!("\"z{zone}\"")).collect();
        Drill::parse(format!(
            "[cluster]\nzones = [{}]\n[workload]\nclients = {{ count = 1 }}",
            zones.join(", ")
        ))
    });
    listed(CLIENTS, |_| {
        "[[workload.clients]]\ncount = 1\nrate = \"1/min\"\n".to_owned()
    });
    assert_limit(CLIENTS, |count| {
        Drill::parse(format!(
            "[workload]\nclients = {{ count = {count}, rate = \"1/min\" }}"
        ))
    });
    assert_limit(OPERATIONS, |count| {
        let rate = count as f64 / 100.0;
        Drill::parse(format!(
            "duration = \"100s\"\n[workload]\nclients = {{ count = 1, rate = \"{rate}/s\" }}"
        ))
    });
}

#[test]
fn the_lists_of_a_drill() {
    listed(STEPS, |number| {
        format!("[[step]]\nat = \"{number}s\"\nstall = \"m1\"\nfor = \"9s\"\n")
    });
    listed(STEPS, |number| {
        format!("[[step]]\nat = \"{number}s\"\ncrash = \"one:master\"\n")
    });
    for (table, keys) in [
        ("pause", "cause = \"fork\"\nlength = \"1s\""),
        ("spell", "for = \"1s\"\nloss = 0.1"),
        ("crash", "restart-after = \"1s\""),
        ("zone-outage", "length = \"1s\"\nhow = \"power-off\""),
    ] {
        let on = if table == "zone-outage" {
            ""
        } else {
            "on = \"m1\"\n"
        };
        let item = format!("[[weather.{table}]]\n{on}rate = \"1/h\"\n{keys}\n");
        listed(WEATHER_ENTRIES, |_| item.clone());
    }
    assert_limit(EXPECTATIONS, |count| {
        let limits: Vec<String> = (0..count)
            .map(|ms| format!("\"max < {}ms\"", 20_000 + ms))
            .collect();
        Drill::parse(format!("[expect]\nfailover-time = [{}]", limits.join(", ")))
    });
}

#[test]
fn names_and_overrides() {
    let name = |count: u64| "x".repeat(count as usize);
    assert_limit(NAME_BYTES, |count| {
        Drill::parse(format!("name = \"{}\"", name(count)))
    });
    assert_limit(NAME_BYTES, |count| {
        Drill::parse(format!("[cluster]\nzones = [\"{}\", \"b\"]", name(count)))
    });
    assert_limit(OVERRIDES, |count| {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("empty.toml");
        std::fs::write(&file, "").unwrap();
        let overrides =
            (0..count).map(|count| format!("config.cluster-node-timeout={}", 2000 + count));
        Drill::from_file_with(&file, &overrides.collect::<Vec<_>>())
    });
}

#[test]
fn runs() {
    let drill = Drill::parse("").unwrap();
    let error = drill.seeds(0..RUNS.most + 1).run().unwrap_err().to_string();
    assert!(error.contains(RUNS.way_out), "{error}");
}

#[test]
fn a_value_that_is_nested_too_deeply_is_refused() {
    let deep = |word: &str| word.repeat(30_000);
    let selector = format!("[[step]]\nat = \"1s\"\ncrash = \"{}m1\"", deep("one:"));
    let error = Drill::parse(&selector).unwrap_err().to_string();
    assert!(
        error.contains("too many selectors inside of each other"),
        "{error}"
    );
    let error = Drill::parse("")
        .unwrap()
        .set(&(deep("a.") + "a=1"))
        .unwrap_err()
        .to_string();
    assert!(error.contains("there is no such value"), "{error}");
}
