//! The files of a rehearsal: a drill and a page for each failure, so that each row of the table can be repeated.

use std::path::Path;
use std::sync::OnceLock;

use redrill_reports::rehearsal::Runs;
use redrill_reports::summary::{Invocation, ON_CLUSTER, explanations};

use super::bench::{Bench, Tested};
use crate::advice::trial::Trial;
use crate::drill::written::NewDrill;
use crate::layout::Layout;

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
        let pages = redrill_sim::in_parallel(results.len(), bench.jobs, |index| {
            let (page, seed) = (OnceLock::new(), results[index].worst().summary.seed);
            let command = invocations[index].repeat(seed);
            if !bench.is_stopped() {
                Trial::watched(&results[index].scenario, seed, &command, &|run| {
                    drop(page.set(run.report()))
                })
                .ok()?;
                (bench.progress)("writing pages");
            }
            page.into_inner().flatten()
        });
        let pages = pages
            .into_iter()
            .flatten()
            .chain(std::iter::repeat_with(|| None));
        let each =
            results
                .iter()
                .zip(invocations)
                .zip(pages)
                .map(|((tested, invocation), page)| {
                    let report = page.is_some().then(|| stem(tested) + ".html");
                    self.files.extend(report.clone().zip(page));
                    runs(tested, &invocation, report)
                });
        each.collect()
    }
}

fn runs(tested: &Tested, invocation: &Invocation, report: Option<String>) -> Runs {
    let worst = &tested.worst().summary;
    let sentences = explanations(std::slice::from_ref(worst))
        .into_iter()
        .filter(|it| !worst.assumed.contains(it));
    let sentences = Vec::from_iter(worst.error.clone().into_iter().chain(sentences).take(2));
    Runs {
        command: invocation.repeat_all(&Vec::from_iter(
            tested.trials.iter().map(|it| it.summary.seed),
        )),
        report,
        runs: tested.trials.len(),
        effect: tested.effect,
        broken: worst.violations.first().map(|it| it.words.clone()),
        unfinished: tested.unfinished().map(str::to_owned),
        explanation: (!sentences.is_empty())
            .then(|| format!("Seed {}: {}", worst.seed, sentences.join(" "))),
    }
}
