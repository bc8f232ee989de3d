//! What failed, and the commands that repeat it.

use redrill_reports::summary::{Failure, Summary};
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};

use super::Page;

/// The limit for the seeds whose failures are printed, and again for those that are only named.
const MOST_SEEDS: usize = 10;

impl Page {
    pub(super) fn failures(&mut self, summary: &Summary) {
        let Some(worst) = summary.failures.first() else {
            return;
        };
        self.title("Failures");
        let by_seed = summary.failures_by_seed();
        if summary.runs.len() == 1 {
            for (_, failures) in by_seed {
                self.failures_of(None, &failures);
            }
            return self.line(&format!("  reproduce it with: {}", worst.repeat));
        }
        let mut shown = summary.failed_seeds();
        shown.truncate(MOST_SEEDS);
        let mut others = Vec::new();
        for (seed, failures) in by_seed {
            if let Some(seed) = seed.filter(|seed| !shown.contains(seed)) {
                others.push(seed);
            } else if let Some(first) = failures.first() {
                self.failures_of(seed, &failures);
                self.line(&format!("    {}", first.repeat));
            }
        }
        self.other_seeds(&others);
    }

    fn failures_of(&mut self, seed: Option<u64>, failures: &[&Failure]) {
        let label = seed.map_or_else(String::new, |seed| format!("seed {seed}: "));
        for failure in failures {
            // Further lines are what a process has printed.
            let mut lines = failure.words.lines();
            let first = lines.next().unwrap_or_default();
            self.line(&wrapped(&format!("  {label}{first}"), TERMINAL_WIDTH));
            lines.for_each(|line| self.line(&format!("  {line}")));
        }
    }

    fn other_seeds(&mut self, seeds: &[u64]) {
        if seeds.is_empty() {
            return;
        }
        let mut names: Vec<_> = seeds.iter().take(MOST_SEEDS).map(u64::to_string).collect();
        names.extend((seeds.len() > MOST_SEEDS).then(|| "...".to_owned()));
        let count = counted(seeds.len() as u64, "more seed");
        let line = format!("  {count} failed: {}", names.join(", "));
        self.line(&wrapped(&line, TERMINAL_WIDTH));
    }
}
