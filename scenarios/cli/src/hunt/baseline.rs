//! `redrill hunt --baseline OLD`: which problems does only this build have?
//!
//! Both builds run the same random drills. An alarm is new if the other build does not raise it for the same seed.

use std::io::{self, Read, Seek};
use std::ops::Range;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use redrill::hunt::{Excuse, HuntReport, Hunted, Tolerated};
use redrill_reports::text::counted;

use super::HuntArguments;
use super::budget::Budget;
use super::search::Search;
use crate::sweep::Seeds;

/// Removes the alarms that another build raises too. Returns a sentence about them.
pub(super) fn keep_new(
    old: &Path,
    search: &Search<'_>,
    own: &mut HuntReport,
) -> Result<String, String> {
    let arguments = search.arguments;
    let hunted = &own.hunted;
    // The other build repeats the whole search.
    let limit = arguments
        .follow_up
        .0
        .saturating_add(Duration::from_secs_f64(2.0 * own.took_s));
    let seeds = match &arguments.seeds {
        Some(Seeds(seeds)) => seeds.clone(),
        None => arguments.from..arguments.from + hunted.runs,
    };
    let report = if is_saved(old) {
        read(old)
    } else {
        run(old, arguments, &seeds, Budget::new(limit, search.stop))
    };
    if search.is_stopped() {
        own.interrupted = true;
        return Ok("not compared with the baseline".to_owned());
    }
    let report = report?;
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
    take_shared(&mut own.hunted, before, &report, &mut own.tolerated);
    // Known bugs keep their names.
    let mut unknown = report.released.clone();
    unknown.groups.retain(|group| group.cause.is_none());
    take_shared(&mut own.released, &unknown, &report, &mut own.tolerated);
    let known = counted((all - count(&own.hunted)) as u64, "alarm");
    Ok(format!("{known} of {all} also in the baseline"))
}

/// `before` is the same search in the `baseline`, which may itself have tolerated some alarms.
fn take_shared(
    hunted: &mut Hunted,
    before: &Hunted,
    baseline: &HuntReport,
    tolerated: &mut Vec<Tolerated>,
) {
    let groups = before.groups.iter().map(|old| (&old.alarm, &old.seeds));
    let all = groups.chain(
        baseline
            .tolerated
            .iter()
            .map(|old| (&old.alarm, &old.seeds)),
    );
    for group in &mut hunted.groups {
        // Builds up to 0.5 write no ids.
        let same = all.clone().filter(|(old, _)| {
            old.is_same(&group.alarm) || old.id.is_empty() && old.kind == group.alarm.kind
        });
        let old: Vec<u64> = same.flat_map(|(_, seeds)| seeds.iter().copied()).collect();
        let seeds: Vec<u64> = group
            .seeds
            .extract_if(.., |seed| old.contains(seed))
            .collect();
        if !seeds.is_empty() {
            Tolerated {
                alarm: group.alarm.clone(),
                why: Excuse::Baseline,
                seeds,
            }
            .add_to(tolerated);
        }
    }
    hunted.groups.retain(|group| !group.seeds.is_empty());
}

/// Otherwise the baseline is another build.
pub(super) fn is_saved(baseline: &Path) -> bool {
    baseline.extension().is_some_and(|ending| ending == "json")
}

pub(super) fn read(file: &Path) -> Result<HuntReport, String> {
    let error = |why: String| format!("cannot read {}: {why}", file.display());
    let report = redrill_reports::saved::json(&crate::saved::text(file)?);
    report
        .and_then(HuntReport::read)
        .map_err(|invalid| error(invalid.to_string()))
}

/// Lets another `redrill` run the same drills.
fn run(
    old: &Path,
    arguments: &HuntArguments,
    seeds: &Range<u64>,
    budget: Budget<'_>,
) -> Result<HuntReport, String> {
    let out = arguments.out.join("baseline");
    // If the other build fails, we must not read the result of an earlier hunt.
    let result = out.join("hunt.json");
    crate::one_result::begin(&out);
    if result.exists() {
        return Err(format!(
            "{} is in the way. Move it, or choose another --out",
            result.display()
        ));
    }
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
    let said = run_within(&mut command, budget)
        .map_err(|error| format!("cannot run {}: {error}", old.display()))?;
    read(&result).map_err(|why| {
        let said = said.lines().find(|line| !line.trim().is_empty());
        said.map_or(why, |said| format!("{} failed: {said}", old.display()))
    })
}

/// Returns its messages. A hunt saves its alarms before it shrinks them, so one that we end may still have a result.
fn run_within(command: &mut Command, budget: Budget<'_>) -> io::Result<String> {
    let mut messages = tempfile::tempfile()?;
    let mut child = command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(messages.try_clone()?)
        .spawn()?;
    while child.try_wait()?.is_none() {
        if budget.is_spent() {
            child.kill()?;
            child.wait()?;
            return Ok("it did not finish in time. Raise --follow-up".to_owned());
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    let mut said = Vec::new();
    messages.rewind()?;
    messages.read_to_end(&mut said)?;
    Ok(String::from_utf8_lossy(&said).into_owned())
}
