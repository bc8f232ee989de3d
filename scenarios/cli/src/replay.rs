//! `redrill replay`: checks and draws a saved event log again.

use std::path::PathBuf;
use std::sync::{Mutex, OnceLock};

use redrill_reports::summary::command_line;

use super::output::ViewArguments;
use super::{Exit, Format, files, human, one_result, output, saved};
use crate::exit::OrExit;
use crate::why::{Explained, Why};

/// Check and draw a saved event log again.
#[derive(Debug, clap::Args)]
pub(crate) struct ReplayArguments {
    /// The event log of a run, also in gzip.
    #[arg(value_name = "EVENTS.ndjson")]
    log: PathBuf,
    /// The folder for the output files. Without it no files are written.
    #[arg(long, short, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Tell what happened to the writes to this key.
    #[arg(long, value_name = "KEY")]
    story: Option<String>,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Print the timeline.
    #[arg(long)]
    timeline: bool,
    #[command(flatten)]
    view: ViewArguments,
}

pub(crate) fn replay(arguments: &ReplayArguments) -> Result<Exit, Exit> {
    let trace = saved::log(&arguments.log).or_exit(Exit::InvalidDrill)?;
    let shown = arguments.log.display().to_string();
    let command = command_line(&["redrill".into(), "replay".into(), shown]);
    let folder = arguments.out.as_deref();
    let _lock = folder.and_then(files::lock_folder);
    let written = Mutex::new(Ok(()));
    let story = OnceLock::new();
    let outcome = saved::replay(&arguments.log, &trace, &command, &|run| {
        story.get_or_init(|| run.story_of_key(arguments.story.as_ref()?));
        if let (Some(folder), Ok(mut written)) = (folder, written.lock()) {
            one_result::begin(folder);
            *written = files::write_run(run, folder);
        }
    })
    .or_exit(Exit::InvalidDrill)?;
    let summary = &outcome.summary;
    let mut exit = Exit::of(summary.outcome);
    let written = written.into_inner().unwrap_or(Ok(()));
    let written = written.and_then(|()| match folder {
        Some(folder) => files::write_summary(summary, folder),
        None => Ok(()),
    });
    if let Err(error) = written {
        exit = exit.max(Exit::Usage.because(error));
    }
    let why = Why {
        story_of_key: story.into_inner().flatten(),
        what_helps: None,
    };
    if arguments.format != Format::Human {
        return Ok(exit.max(output::print_as(
            arguments.format,
            &Explained { summary, why: &why },
            String::new,
        )));
    }
    if arguments.timeline {
        files::timeline(&trace).print();
    }
    let context = human::Context {
        folder,
        sections: why.text(arguments.view.details),
        ..human::Context::default()
    };
    human::print(summary, &context, arguments.view);
    Ok(exit)
}
