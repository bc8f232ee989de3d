//! `redrill hunt --baseline OLD`: which problems does only this build have?
//!
//! Both builds run the same random drills. An alarm is new if the other build does not raise it for the same seed.

use std::ops::Range;
use std::path::Path;
use std::process::{Command, Stdio};

use redrill::hunt::{HuntReport, Hunted};
use redrill::reports::text::counted;

use super::HuntArguments;
use crate::sweep::Seeds;

/// Removes the alarms that another build raises too. Returns a sentence about them.
pub(super) fn keep_new(
    old: &Path,
    arguments: &HuntArguments,
    hunted: &mut Hunted,
) -> Result<String, String> {
    let seeds = match &arguments.seeds {
        Some(Seeds(seeds)) => seeds.clone(),
        None => arguments.from..arguments.from + hunted.runs,
    };
    let report = match old.extension().is_some_and(|it| it == "json") {
        true => read(old)?,
        false => run(old, arguments, &seeds)?,
    };
    let before = &report.hunted;
    if (before.runs, before.drills) != (hunted.runs, hunted.drills) {
        return Err(format!(
            "{} is about other drills. Compare two builds with the same scenarios/src/hunt, and use the same seeds, \
             engines and drill",
            old.display()
        ));
    }
    let count = |hunted: &Hunted| hunted.groups.iter().map(|it| it.seeds.len()).sum::<usize>();
    let all = count(hunted);
    for group in &mut hunted.groups {
        let same = before
            .groups
            .iter()
            .filter(|it| it.alarm.kind == group.alarm.kind);
        let old: Vec<u64> = same.flat_map(|it| it.seeds.iter().copied()).collect();
        group.seeds.retain(|seed| !old.contains(seed));
    }
    hunted.groups.retain(|group| !group.seeds.is_empty());
    let known = counted((all - count(hunted)) as u64, "alarm");
    Ok(format!("{known} of {all} also in the baseline"))
}

fn read(file: &Path) -> Result<HuntReport, String> {
    let error = |why: String| format!("cannot read {}: {why}", file.display());
    let report = redrill::reports::saved::json(&crate::saved::text(file)?);
    report
        .and_then(HuntReport::read)
        .map_err(|invalid| error(invalid.to_string()))
}

/// Lets another `redrill` run the same drills.
fn run(old: &Path, arguments: &HuntArguments, seeds: &Range<u64>) -> Result<HuntReport, String> {
    let out = arguments.out.join("baseline");
    // If the other build fails, we must not read the result of an earlier hunt.
    let _ = std::fs::remove_file(out.join("hunt.json"));
    let mut command = Command::new(old);
    command.arg("hunt").args(&arguments.drill);
    command.args(["--seeds", &format!("{}..{}", seeds.start, seeds.end)]);
    if !arguments.engine.is_empty() {
        let engines: Vec<&str> = arguments
            .engine
            .iter()
            .map(|engine| engine.name())
            .collect();
        command.args(["--engine", &engines.join(",")]);
    }
    if let Some(jobs) = arguments.jobs {
        command.args(["--jobs", &jobs.to_string()]);
    }
    command
        .arg("--out")
        .arg(&out)
        .arg("--regressions")
        .arg(out.join("regressions.toml"));
    let done = command.stdin(Stdio::null()).output();
    let done = done.map_err(|error| format!("cannot run {}: {error}", old.display()))?;
    read(&out.join("hunt.json")).map_err(|why| {
        let said = String::from_utf8_lossy(&done.stderr);
        let said = said.lines().find(|line| !line.trim().is_empty());
        said.map_or(why, |said| format!("{} failed: {said}", old.display()))
    })
}
