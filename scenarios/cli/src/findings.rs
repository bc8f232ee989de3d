//! `redrill findings`: which of the known bugs does a real server have?

use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};

use indicatif::ProgressBar;
use redrill_operate::findings::{self, FINDINGS, Finding, Share};
use redrill_reports::summary::DrillOutcome;
use redrill_reports::table::{Side, Table};
use redrill_reports::text::{TERMINAL_WIDTH, wrapped};
use redrill_sim::find_server;
use redrill_sim::scenario::servers::{Build, Server};
use serde::Serialize;

use crate::exit::OrExit;
use crate::sweep::Seeds;
use crate::{Exit, Format, drills, files, interrupt, output};

const LEGEND: &str = "A cell has the runs that showed the finding, and all runs. A dash: the drill does not apply to this \
                      server. A question mark: it did not run.";

/// Test which known bugs your servers have.
///
/// Each finding has a drill, which `redrill run` takes by its name. Without --server, they are listed. With it, they run on
/// each server, and a table says in how many seeds the bug showed.
#[derive(Debug, clap::Args)]
pub(crate) struct FindingsArguments {
    /// The findings; all by default.
    #[arg(value_name = "NAME", value_parser = named)]
    names: Vec<Finding>,
    /// A redis-server or valkey-server: a path, or a name in PATH. Can be given several times.
    #[arg(long, value_name = "PATH")]
    server: Vec<PathBuf>,
    /// The seeds of each drill.
    #[arg(long, value_name = "N|A..B", default_value = "10")]
    seeds: Seeds,
    /// Also write the table to this file, in Markdown.
    #[arg(long, value_name = "FILE", requires = "server", value_parser = files::result_path())]
    markdown: Option<PathBuf>,
    /// The format of the results on standard output.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,
    /// Number of threads; one per core by default. The results do not depend on it.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZeroUsize>,
}

fn named(name: &str) -> Result<Finding, &'static str> {
    findings::named(name).ok_or("there is no such finding; `redrill findings` lists them")
}

#[derive(Serialize)]
struct Results {
    schema_version: u32,
    servers: Vec<Build>,
    findings: Vec<Row>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    interrupted: bool,
}

#[derive(Serialize)]
struct Row {
    name: &'static str,
    /// For each server. `None` if the drill does not apply to it.
    shares: Vec<Option<Share>>,
}

pub(crate) fn findings(arguments: &FindingsArguments) -> Result<Exit, Exit> {
    let findings = match &arguments.names[..] {
        [] => FINDINGS,
        named => named,
    };
    if arguments.server.is_empty() {
        return Ok(drills::print_list(
            findings.iter().map(|it| it.drill),
            arguments.format,
        ));
    }
    let servers = arguments.server.iter().map(|path| find_server(path));
    let servers: Result<Vec<Server>, _> = servers.collect();
    let servers = servers.or_exit(Exit::Usage)?;
    let stop = interrupt::flag();
    let progress = ProgressBar::new(findings.len() as u64);
    let rows = progress.wrap_iter(findings.iter());
    let results = Results {
        schema_version: 1,
        findings: Vec::from_iter(rows.map(|it| row(arguments, *it, &servers, &stop))),
        servers: servers.into_iter().map(|it| it.build).collect(),
        interrupted: stop.load(Ordering::Relaxed),
    };
    progress.finish_and_clear();
    let mut exit = output::print_as(arguments.format, &results, || results.text());
    if let Some(file) = &arguments.markdown {
        let written = files::write_named(file, &results.markdown()).map(|()| String::new());
        exit = exit.max(output::print_result(written, Exit::Usage));
    }
    let mut shares = results.findings.iter().flat_map(|it| &it.shares).flatten();
    Ok(match results.interrupted || shares.any(|it| it.runs == 0) {
        true => exit.max(Exit::of(DrillOutcome::Inconclusive)),
        false => exit,
    })
}

fn row(
    arguments: &FindingsArguments,
    finding: Finding,
    servers: &[Server],
    stop: &AtomicBool,
) -> Row {
    let name = finding.drill.name;
    let share = |server: &Server| {
        let drill =
            findings::drill_on(finding, server, servers)?.jobs(crate::threads(arguments.jobs));
        let share = findings::share(finding, drill, arguments.seeds.0.clone(), stop);
        Some(share.unwrap_or_else(|error| {
            output::error(&format!("{name} on {}: {error}", server.build.name));
            Share { shown: 0, runs: 0 }
        }))
    };
    let shares = servers.iter().map(share).collect();
    Row { name, shares }
}

impl Row {
    fn cells(&self) -> impl Iterator<Item = String> {
        self.shares.iter().map(|share| match share {
            None => "-".to_owned(),
            Some(Share { runs: 0, .. }) => "?".to_owned(),
            Some(Share { shown, runs }) => format!("{shown}/{runs}"),
        })
    }
}

impl Results {
    fn legend(&self) -> String {
        match self.interrupted {
            true => format!("It was interrupted, so runs are missing. {LEGEND}"),
            false => LEGEND.to_owned(),
        }
    }

    fn text(&self) -> String {
        let mut columns = vec![("finding", Side::Left)];
        columns.extend(self.servers.iter().map(|it| (&*it.name, Side::Right)));
        let mut table = Table::new(&columns);
        for row in &self.findings {
            table.row(Vec::from_iter(
                [row.name.to_owned()].into_iter().chain(row.cells()),
            ));
        }
        let table = table.render_within(TERMINAL_WIDTH, "", 1);
        format!("{table}\n{}\n", wrapped(&self.legend(), TERMINAL_WIDTH))
    }

    fn markdown(&self) -> String {
        let line =
            |first: &str, cells: Vec<String>| format!("| {first} | {} |\n", cells.join(" | "));
        let names = self.servers.iter().map(|it| it.name.replacen('-', " ", 1));
        let mut page = "# Which servers have which finding\n\n".to_owned();
        page += &wrapped(
            &format!("`redrill findings` wrote this page. {}", self.legend()),
            120,
        );
        page += &format!("\n\n{}", line("finding", names.collect()));
        page += &line("---", vec!["---:".to_owned(); self.servers.len()]);
        let rows = self.findings.iter();
        page.extend(rows.map(|row| line(&format!("`{}`", row.name), row.cells().collect())));
        page
    }
}
