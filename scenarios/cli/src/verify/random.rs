//! `redrill verify` without a drill: random drills, and the smallest one for each difference.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use indicatif::{ProgressBar, ProgressStyle};
use redrill::RealServers;
use redrill::hunt::Hunt;
use redrill_operate::verify::{Comparison, Differing, Verifier};
use redrill_reports::summary::DrillOutcome;
use redrill_reports::summary::command_line;
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};
use redrill_sim::{RunError, in_parallel};
use serde::Serialize;

use super::{VerifyArguments, text};
use crate::sweep::Seeds;
use crate::{Exit, files, output};

/// Drills that each thread compares before we look at the clock.
const DRILLS_PER_LOOK: usize = 2;

#[derive(Serialize)]
struct Searched {
    schema_version: u32,
    servers: String,
    /// The number of drills that were compared.
    compared: u64,
    differences: Vec<Difference>,
    /// The seeds of the drills that could not be compared, with the reason.
    failed: Vec<(u64, String)>,
    interrupted: bool,
}

#[derive(Serialize)]
struct Difference {
    seed: u64,
    /// The command that compares the saved drill.
    command: String,
    comparison: Comparison,
}

pub(super) fn verify(arguments: &VerifyArguments, servers: RealServers, stop: &AtomicBool) -> Exit {
    let hunt = match Hunt::new(&[]).on(servers.clone()) {
        Ok(hunt) => hunt,
        Err(bad) => {
            output::invalid_drill(&bad);
            return Exit::Usage;
        }
    };
    let verifier = Verifier {
        servers: &servers,
        stop,
    };
    let (mut searched, found) = match search(arguments, &hunt, verifier) {
        Ok(found) => found,
        Err(error) => return Exit::NothingRan.because(error),
    };
    let _lock = (!found.is_empty()).then(|| crate::files::lock_folder(&arguments.out));
    crate::one_result::begin(&arguments.out);
    let mut saved = Exit::Pass;
    let mut shrunk = BTreeSet::new();
    for (seed, mut differing) in found {
        // Shrinking takes a minute, and drills that differ in the same row mostly have the same cause.
        let clearest = differing.comparison.differences()[0].name.clone();
        if shrunk.insert(clearest) {
            output::message(&format!("making the drill of seed {seed} smaller"));
            differing = verifier.shrink(differing);
        }
        let command = save(arguments, &servers, seed, &differing).unwrap_or_else(|error| {
            saved = Exit::Usage.because(error);
            String::new()
        });
        searched.differences.push(Difference {
            seed,
            command,
            comparison: differing.comparison,
        });
    }
    let is_conclusive = !searched.interrupted && searched.compared > searched.failed.len() as u64;
    let printed = output::print_as(arguments.format, &searched, || {
        page(&searched, is_conclusive)
    });
    let outcome = DrillOutcome::of_comparison(!searched.differences.is_empty(), is_conclusive);
    Exit::of(outcome).max(printed.max(saved))
}

fn search(
    arguments: &VerifyArguments,
    hunt: &Hunt,
    verifier: Verifier<'_>,
) -> Result<(Searched, Vec<(u64, Differing)>), RunError> {
    let (mut seeds, end) = match &arguments.seeds {
        Some(Seeds(seeds)) => (seeds.clone(), None),
        None => (0..u64::MAX, Instant::now().checked_add(arguments.time.0)),
    };
    let jobs = crate::threads(arguments.jobs);
    let progress = ProgressBar::new_spinner();
    if let Ok(style) = ProgressStyle::with_template("{pos} drills, {msg} differ") {
        progress.set_style(style);
    }
    let is_stopped = || verifier.stop.load(Ordering::Relaxed);
    let (mut compared, mut found, mut failed) = (0, Vec::new(), Vec::new());
    while !seeds.is_empty() && !is_stopped() && end.is_none_or(|end| Instant::now() < end) {
        let next: Vec<u64> = seeds.by_ref().take(jobs * DRILLS_PER_LOOK).collect();
        let compare = |index: usize| verifier.difference(&hunt.case(next[index]));
        for (seed, result) in next.iter().zip(in_parallel(next.len(), jobs, compare)?) {
            compared += u64::from(result.is_ok());
            match result {
                Ok(differing) => found.extend(differing.map(|it| (*seed, it))),
                Err(_) if is_stopped() => {}
                Err(why) => failed.push((*seed, why)),
            }
        }
        progress.set_position(compared);
        progress.set_message(found.len().to_string());
    }
    progress.finish_and_clear();
    let searched = Searched {
        schema_version: 1,
        servers: hunt
            .real()
            .map(|it| it.builds.to_string())
            .unwrap_or_default(),
        compared,
        differences: Vec::new(),
        failed,
        interrupted: is_stopped(),
    };
    Ok((searched, found))
}

/// Writes the drill, and returns the command that compares it.
fn save(
    arguments: &VerifyArguments,
    servers: &RealServers,
    seed: u64,
    differing: &Differing,
) -> Result<String, String> {
    let file = arguments.out.join(format!("differs-{seed}.toml"));
    let mut words = Vec::from(["redrill", "verify", &file.to_string_lossy()].map(str::to_owned));
    words.extend_from_slice(servers.arguments());
    let verdict = text::verdict(&differing.comparison);
    let head = verdict.trim_end().replace('\n', "\n# ");
    files::write_text(&file, &format!("# {head}\n\n{}", differing.case.text()))?;
    Ok(command_line(&words))
}

fn page(searched: &Searched, is_conclusive: bool) -> String {
    let line = |text: String| wrapped(&text, TERMINAL_WIDTH) + "\n";
    let both = format!("the built-in nodes and {}", searched.servers);
    let drills = counted(searched.compared, "random drill");
    let mut page = line(match searched.differences.len() {
        0 if is_conclusive => format!("AGREE  {both} behave alike in {drills}."),
        0 => format!("INCONCLUSIVE  {both} were compared in only {drills}."),
        count => format!("DIFFER  {both} differ in {count} of {drills}."),
    });
    if searched.interrupted {
        page.push_str("interrupted: these are the results of the drills that had finished\n");
    }
    if let Some((seed, why)) = searched.failed.first() {
        let drills = counted(searched.failed.len() as u64, "drill");
        page += &line(format!(
            "not compared: {drills}, the first with seed {seed}: {why}"
        ));
    }
    for found in &searched.differences {
        let _ = writeln!(page, "\nseed {}, built-in against real:", found.seed);
        for row in found.comparison.differences() {
            page += &line(format!("  {}", text::difference(row)));
        }
        let _ = writeln!(page, "  {}", found.command);
    }
    page
}
