//! `redrill museum`: measures how fast random drills find bugs that servers once had.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use redrill::hunt::{Exhibit, Shrunk, Style};
use redrill_reports::summary::DrillOutcome;
use redrill_reports::table::{Side, Table};
use redrill_reports::text::TERMINAL_WIDTH;
use redrill_sim::in_parallel;
use serde_json::{Value, json};

use super::{Exit, Format, files, interrupt, output};
use crate::exit::OrExit;
use crate::hunt::Time;

/// Measure how fast random drills find bugs that servers once had.
///
/// Each bug is searched for with the same random drills as in hunt. It counts as found only if the same drill with the
/// same seed passes without it.
#[derive(Debug, clap::Args)]
pub(crate) struct MuseumArguments {
    /// The bugs to search for; all by default.
    #[arg(value_name = "BUG")]
    bugs: Vec<String>,
    /// The time limit for each bug.
    #[arg(long = "for", value_name = "TIME", default_value = "60s")]
    time: Time,
    /// The first seed.
    #[arg(long = "seed", value_name = "N", default_value_t = 0)]
    from: u64,
    /// Also search with uniformly random faults.
    #[arg(long)]
    baseline: bool,
    /// The folder for the smallest drill that shows each bug. Without it no files are written.
    #[arg(long, short, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

/// What the search for one bug gave.
struct Searched {
    exhibit: Exhibit,
    /// The number of drills until one found it, with all times in seconds of one core.
    found: Option<(u64, f64)>,
    shrunk: Option<Shrunk>,
    /// The same for uniformly random faults.
    baseline: Option<u64>,
}

impl Searched {
    fn json(&self) -> Value {
        let (drills, took_s) = self.found.unzip();
        json!({
            "bug": self.exhibit.bug.name(),
            "engine": self.exhibit.engine.name(),
            "drills": drills,
            "took_s": took_s,
            "uniform_drills": self.baseline,
            "smallest_drill": self.shrunk.as_ref().map(|shrunk| shrunk.case.text()),
        })
    }
}

pub(crate) fn museum(arguments: &MuseumArguments) -> Result<Exit, Exit> {
    let known: Vec<Exhibit> = Exhibit::all().collect();
    let wanted = |exhibit: &&Exhibit| {
        arguments.bugs.is_empty() || arguments.bugs.iter().any(|name| name == exhibit.bug.name())
    };
    let exhibits: Vec<Exhibit> = known.iter().filter(wanted).copied().collect();
    if let Some(unknown) = arguments
        .bugs
        .iter()
        .find(|name| known.iter().all(|known| known.bug.name() != **name))
    {
        return Err(Exit::Usage.because(format!(
            "unknown bug {unknown}; `redrill explain` lists them"
        )));
    }
    let jobs = super::threads(arguments.jobs);
    let stop = interrupt::flag();
    let searched = in_parallel(exhibits.len(), jobs, |index| {
        search(exhibits[index], arguments, &stop)
    });
    let searched = Vec::from_iter(searched.or_exit(Exit::NothingRan)?.into_iter().flatten());
    let bugs: Vec<_> = searched.iter().map(Searched::json).collect();
    let printed = output::print_as(
        arguments.format,
        &json!({"schema_version": 1, "bugs": bugs}),
        || page(&searched),
    );
    save(&searched, arguments.out.as_deref()).or_exit(Exit::Usage)?;
    let (done, all) = (searched.len(), exhibits.len());
    if done < all {
        output::message(&format!(
            "interrupted: these are the results of {done} of {all} bugs"
        ));
        return Ok(Exit::of(DrillOutcome::Inconclusive));
    }
    Ok(printed)
}

/// `None` if it was interrupted.
fn search(exhibit: Exhibit, arguments: &MuseumArguments, stop: &AtomicBool) -> Option<Searched> {
    let first_find = |style| first_find(exhibit, style, arguments.from, arguments.time.0, stop);
    let (found, hit) = first_find(Style::Swarm);
    let shrunk = hit.map(|(case, alarm)| exhibit.shrink(case, alarm));
    let baseline = (arguments.baseline).then(|| first_find(Style::Uniform).0);
    let baseline = baseline.flatten().map(|(drills, _)| drills);
    (!stop.load(Ordering::Relaxed)).then_some(Searched {
        exhibit,
        found,
        shrunk,
        baseline,
    })
}

type Hit = (redrill::hunt::Case, redrill::hunt::Alarm);

fn first_find(
    exhibit: Exhibit,
    style: Style,
    from: u64,
    limit: Duration,
    stop: &AtomicBool,
) -> (Option<(u64, f64)>, Option<Hit>) {
    let began = Instant::now();
    let drills = (1..).zip(exhibit.search(from, style));
    for (count, (case, alarm)) in drills.take_while(|_| !stop.load(Ordering::Relaxed)) {
        if let Some(alarm) = alarm {
            return (
                Some((count, began.elapsed().as_secs_f64())),
                Some((case, alarm)),
            );
        }
        if began.elapsed() > limit {
            break;
        }
    }
    (None, None)
}

fn page(searched: &[Searched]) -> String {
    let with_baseline = searched.iter().any(|one| one.baseline.is_some());
    let mut columns = vec![
        ("bug", Side::Left),
        ("engine", Side::Left),
        ("drills", Side::Right),
        ("CPU s", Side::Right),
        ("broken", Side::Left),
        ("steps", Side::Right),
        ("nodes", Side::Right),
    ];
    if with_baseline {
        columns.push(("uniform", Side::Right));
    }
    let mut table = Table::new(&columns);
    for one in searched {
        let dash = || "-".to_owned();
        let (drills, seconds) = one.found.map_or_else(
            || ("not found".to_owned(), dash()),
            |(drills, seconds)| (drills.to_string(), format!("{seconds:.1}")),
        );
        let shrunk = one.shrunk.as_ref();
        let mut row = vec![
            one.exhibit.bug.name().to_owned(),
            one.exhibit.engine.name().to_owned(),
            drills,
            seconds,
            shrunk.map_or_else(dash, |shrunk| shrunk.alarm.kind.to_string()),
            shrunk.map_or_else(dash, |shrunk| shrunk.case.step_count().to_string()),
            shrunk.map_or_else(dash, |shrunk| shrunk.case.node_count().to_string()),
        ];
        if with_baseline {
            row.push(one.baseline.map_or_else(dash, |drills| drills.to_string()));
        }
        table.row(row);
    }
    let mut seconds: Vec<f64> = searched
        .iter()
        .filter_map(|one| Some(one.found?.1))
        .collect();
    seconds.sort_by(f64::total_cmp);
    let median = seconds.get(seconds.len() / 2);
    let median = median.map_or_else(String::new, |median| format!(", median {median:.1} s"));
    format!(
        "{}\n{} of {} bugs found{median}\n",
        table.render_within(TERMINAL_WIDTH, "", 1),
        seconds.len(),
        searched.len()
    )
}

/// Writes the smallest drill for each bug that was found.
fn save(searched: &[Searched], folder: Option<&Path>) -> Result<(), String> {
    let Some(folder) = folder else { return Ok(()) };
    let _lock = files::lock_folder(folder);
    crate::one_result::begin(folder);
    for one in searched {
        let Some(shrunk) = &one.shrunk else { continue };
        let name = one.exhibit.bug.name();
        let text = format!(
            "# {}\n# Breaks with seed {}, and passes without the bug.\n\n{}",
            shrunk.alarm,
            shrunk.case.seed,
            shrunk.case.text()
        );
        files::write_text(&folder.join(format!("{name}.toml")), &text)?;
    }
    Ok(())
}
