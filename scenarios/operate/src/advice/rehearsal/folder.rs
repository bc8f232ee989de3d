//! The files of a rehearsal: a drill and a page for each failure, so that each row of the table can be repeated.

use std::path::Path;
use std::sync::OnceLock;

use redrill::internal::with_real_names;
use redrill_reports::diagnostics::{RealNames, Sentence};
use redrill_reports::rehearsal::Runs;
use redrill_reports::summary::{Invocation, ON_CLUSTER, RunSummary};
use redrill_sim::RunError;

use redrill::advice::failures::bench::{Bench, Tested};
use redrill::advice::trial::Trial;
use redrill::drill::written::NewDrill;
use redrill::layout::Layout;

pub(super) struct Folder<'a> {
    /// Its path, for the commands.
    pub(super) path: &'a Path,
    /// Paths in it, and their texts.
    pub(super) scripts: Vec<String>,
    pub(super) files: Vec<(String, String)>,
}

impl Folder<'_> {
    /// Adds a drill that takes its cluster from the file beside it.
    pub(super) fn add_drill(
        &mut self,
        layout: &Layout,
        (file, cluster): (&str, &str),
        drill: &NewDrill,
    ) -> Invocation {
        self.files.push((
            file.to_owned(),
            layout.text_of(drill.clone().set(ON_CLUSTER, cluster)),
        ));
        Invocation {
            drill: self.path.join(file).display().to_string(),
            further: layout.servers().arguments().to_vec(),
            ..Invocation::default()
        }
    }

    /// `inner` is empty, or a folder with its slash. The worst seed of each failure runs again for its page.
    pub(super) fn add_results(
        &mut self,
        bench: Bench<'_>,
        layout: &Layout,
        (inner, cluster): (&str, &str),
        results: &[Tested],
    ) -> Result<Vec<Runs>, String> {
        let stem = |it: &Tested| format!("{inner}{}", it.scenario.name);
        let invocations = Vec::from_iter(
            results
                .iter()
                .map(|it| self.add_drill(layout, (&(stem(it) + ".toml"), cluster), &it.drill)),
        );
        let work: Vec<_> = results.iter().zip(&invocations).collect();
        let pages = bench
            .runner
            .run("writing pages", &work, |&(tested, invocation)| {
                Page::of(tested, invocation, &layout.real_names)
            })
            .map_err(|error| error.to_string())?;
        let each = work.into_iter().zip(pages);
        let each = each.map(|((tested, invocation), page)| {
            // After an interrupt, the words of the runs keep the names of the drill.
            let page = page.unwrap_or_default();
            let report = page.html.is_some().then(|| stem(tested) + ".html");
            self.files.extend(report.clone().zip(page.html));
            let runs = runs(tested, invocation, page.with_real_names.as_ref());
            Runs { report, ..runs }
        });
        Ok(each.collect())
    }
}

/// What only the event log of the worst run gives. A rehearsal makes too many runs to keep their logs.
#[derive(Default)]
struct Page {
    /// `None` if the run was aborted.
    html: Option<String>,
    with_real_names: Option<RunSummary>,
}

impl Page {
    fn of(tested: &Tested, invocation: &Invocation, names: &RealNames) -> Result<Self, RunError> {
        let (page, seed) = (OnceLock::new(), tested.worst().summary.seed);
        Trial::watched(&tested.scenario, seed, &invocation.repeat(seed), &|run| {
            page.get_or_init(|| Self {
                html: run.report(),
                with_real_names: with_real_names(run, names),
            });
        })?;
        Ok(page.into_inner().unwrap_or_default())
    }
}

fn explanation(run: &RunSummary) -> Option<String> {
    let all = run.explanations().into_iter();
    let sentences = all.filter(|sentence| !run.notes().contains(sentence));
    let sentences = Vec::from_iter(run.error.clone().into_iter().chain(sentences).take(2));
    (!sentences.is_empty()).then(|| format!("Seed {}: {}", run.seed, sentences.join(" ")))
}

/// Without their report. `with_real_names` is about the worst of them.
fn runs(tested: &Tested, invocation: &Invocation, with_real_names: Option<&RunSummary>) -> Runs {
    let quote = |words: fn(&RunSummary) -> Option<String>| {
        let in_drill = words(&tested.worst().summary)?;
        Some(match with_real_names.and_then(words) {
            Some(real) => Sentence::quote(in_drill, real),
            None => in_drill.into(),
        })
    };
    Runs {
        command: invocation.repeat_all(&Vec::from_iter(
            tested.trials.iter().map(|it| it.summary.seed),
        )),
        report: None,
        runs: tested.trials.len(),
        effect: tested.effect,
        broken: quote(|run| Some(run.violations.first()?.words.clone())),
        unfinished: tested.unfinished(),
        explanation: quote(explanation),
    }
}
