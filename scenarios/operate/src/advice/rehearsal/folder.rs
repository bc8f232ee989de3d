//! The files of a rehearsal: a drill and a page for each failure, so that each row of the table can be repeated.

use std::path::Path;
use std::sync::OnceLock;

use redrill_reports::diagnostics::RealNames;
use redrill_reports::rehearsal::Runs;
use redrill_reports::summary::{Invocation, ON_CLUSTER};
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
    ) -> Vec<Runs> {
        let stem = |it: &Tested| format!("{inner}{}", it.scenario.name);
        let invocations = Vec::from_iter(
            results
                .iter()
                .map(|it| self.add_drill(layout, (&(stem(it) + ".toml"), cluster), &it.drill)),
        );
        // A quote can cost a run too, so we make the words beside the pages.
        let work: Vec<_> = results.iter().zip(&invocations).collect();
        let done = bench
            .runner
            .run("writing pages", &work, |&(tested, invocation)| {
                let (page, seed) = (OnceLock::new(), tested.worst().summary.seed);
                Trial::watched(&tested.scenario, seed, &invocation.repeat(seed), &|run| {
                    drop(page.set(run.report()))
                })?;
                let runs = runs(tested, invocation, &tested.names);
                Ok::<_, RunError>((runs, page.into_inner().flatten()))
            });
        let done = done
            .into_iter()
            .flatten()
            .chain(std::iter::repeat_with(|| None));
        let each =
            results
                .iter()
                .zip(&invocations)
                .zip(done)
                .map(|((tested, invocation), done)| {
                    // After an interrupt, the words of the runs keep the names of the drill.
                    let (runs, page) = done
                        .unwrap_or_else(|| (runs(tested, invocation, &RealNames::default()), None));
                    let report = page.is_some().then(|| stem(tested) + ".html");
                    self.files.extend(report.clone().zip(page));
                    Runs { report, ..runs }
                });
        each.collect()
    }
}

fn explanation(trial: &Trial) -> Option<String> {
    let worst = &trial.summary;
    let sentences = worst
        .explanations()
        .into_iter()
        .filter(|it| !worst.assumed.contains(it));
    let sentences = Vec::from_iter(worst.error.clone().into_iter().chain(sentences).take(2));
    (!sentences.is_empty()).then(|| format!("Seed {}: {}", worst.seed, sentences.join(" ")))
}

/// Without their report.
fn runs(tested: &Tested, invocation: &Invocation, names: &RealNames) -> Runs {
    let worst = tested.worst();
    Runs {
        command: invocation.repeat_all(&Vec::from_iter(
            tested.trials.iter().map(|it| it.summary.seed),
        )),
        report: None,
        runs: tested.trials.len(),
        effect: tested.effect,
        broken: worst.broken(names),
        unfinished: tested.unfinished(),
        explanation: worst.quote(names, explanation),
    }
}
