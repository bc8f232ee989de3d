//! A finished sweep as text: tables, notes and advice. The terminal and the HTML report both use
//! it.

mod answer;
mod figures;
mod found;
mod recommendation;
#[cfg(test)]
mod tests;
mod title;
mod year;

use std::collections::BTreeMap;

use redrill_sim::checkers::{LossCause, Verdict};
use redrill_sim::scenario::{Measure, Unit};

use self::figures::Figures;
use super::compare::{self, BetterOrWorse};
use super::goal::{Judged, Judgement};
use super::statistics::{MeasureStatistics, PerDay, QuantileEstimate, Statistics};
use super::{Configuration, DAYS_PER_YEAR, Goal, GoalStatistic, Sweep, distinct, programs};
use crate::diagnostics::{Sentence, Tone, sentence};
use crate::document::{Block, Document, Section};
use crate::results::summary::RunSummary;
use crate::statistics::{Bound, Compared, Difference, FEWEST_RUNS, runs_for_upper_bound};
use crate::text::table::{Side, Table};
use crate::text::{TERMINAL_WIDTH, counted, gap, grouped, in_unit, percent, time};

pub(crate) use answer::section as answer_section;
pub use answer::{answer, forewarning};
pub(crate) use title::Title;

/// Maximum number of reasons for invalid or unknown runs. `sweep.json` contains all of them.
const MAX_REASONS: usize = 5;

/// A value that only has a lower bound, for example because the run ended first.
const UNFINISHED: &str = "unfinished";

/// An empty cell.
const NONE: &str = "-";

/// What a section is for. The HTML report has them in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    Advice,
    /// What a reader needs to understand the advice.
    Context,
    Notes,
    Detail,
}

/// For the terminal, with all tables.
#[must_use]
pub fn render(sweep: &Sweep, color: bool) -> String {
    document(sweep, sections(sweep)).text(color)
}

/// The same with only the advice, its table and the notes.
#[must_use]
pub fn render_advice(sweep: &Sweep, color: bool) -> String {
    let mut page = Page::new(sweep);
    page.advice_with_context();
    page.notes();
    page.paragraph("--details prints all tables. The report has them too.");
    document(sweep, page.sections).text(color)
}

fn document(sweep: &Sweep, sections: Vec<(Role, Section)>) -> Document {
    let about = sweep
        .data
        .question
        .iter()
        .cloned()
        .chain([parameters(sweep)]);
    let head = [
        answer::section(sweep, &answer(sweep), sweep.data.has_goals()),
        Section::new(&sweep.data.drill, about.map(Block::paragraph)),
    ];
    let sections = sections.into_iter().map(|(_, section)| section);
    Document::new(head.into_iter().chain(sections))
}

/// The engines, the world, and how much ran.
pub(crate) fn parameters(sweep: &Sweep) -> String {
    let data = &sweep.data;
    let days: f64 = sweep.statistics.iter().map(|it| it.observed_days).sum();
    let engines = distinct(data.configurations.iter().map(|it| it.engine.as_str()));
    format!(
        "{}, {} x {}, {:.1} simulated hours",
        crate::text::servers(&engines.join(", "), &data.world),
        counted(data.configurations.len() as u64, "configuration"),
        data.seeds_in_words(),
        days * 24.0
    )
}

pub(crate) fn sections(sweep: &Sweep) -> Vec<(Role, Section)> {
    let mut page = Page::new(sweep);
    page.advice_with_context();
    page.trade_offs();
    page.year_in_details();
    page.goals();
    page.gaps();
    page.survived();
    page.phases();
    page.false_alarms();
    page.costs();
    page.differences();
    page.notes();
    page.sections
}

/// Maximum width of the columns that identify a configuration. The other half of a terminal line is
/// for the results.
const MAX_KEY_WIDTH: usize = TERMINAL_WIDTH / 2;

/// For a sentence. A setting is known by its name alone.
fn varied(sweep: &Sweep) -> Vec<&str> {
    let paths = sweep.data.axes.iter().map(|axis| axis.path.as_str());
    paths
        .map(|path| path.strip_prefix("config.").unwrap_or(path))
        .collect()
}

/// Whether tables identify configurations by number, because their values need too much space.
fn needs_numbers(sweep: &Sweep) -> bool {
    let width = |axis: &super::Axis| {
        let values = axis.values.iter().map(|value| value.text.len());
        values.chain([axis.name().len()]).max().unwrap_or(0) + 2
    };
    sweep.data.axes.iter().map(width).sum::<usize>() > MAX_KEY_WIDTH
}

struct Page<'a> {
    sweep: &'a Sweep,
    sections: Vec<(Role, Section)>,
}

impl<'a> Page<'a> {
    const fn new(sweep: &'a Sweep) -> Self {
        Self {
            sweep,
            sections: Vec::new(),
        }
    }

    /// `about` is a sentence about its content, and may be empty.
    fn section(&mut self, role: Role, title: &str, about: &str) {
        let section = Section::new(title, [Block::paragraph(about)]);
        self.sections.push((role, section));
    }

    fn details(&mut self, title: &str, about: &str) {
        self.section(Role::Detail, title, about);
    }

    fn add(&mut self, block: Block) {
        let last = self.sections.len() - 1;
        self.sections[last].1.blocks.push(block);
    }

    fn paragraph(&mut self, text: impl Into<Sentence>) {
        self.add(Block::paragraph(text));
    }

    /// An indented paragraph.
    fn line(&mut self, text: &str) {
        self.add(Block::sentences(text));
    }

    fn alarm(&mut self, tone: Tone, word: &str, text: String) {
        self.add(Block::verdict(tone, word, text));
    }

    fn advice_with_context(&mut self) {
        self.configurations();
        self.recovery();
        self.programs();
        self.advice();
    }

    fn configurations(&mut self) {
        if needs_numbers(self.sweep) {
            self.section(Role::Context, "Configurations", "");
            for configuration in 0..self.sweep.data.configurations.len() {
                let words = self.words(configuration);
                self.line(&format!("{}: {words}", configuration + 1));
            }
        }
    }

    /// Adds a table with one row of statistics per configuration.
    fn table(&mut self, columns: &[&str], row: impl Fn(&Statistics) -> Vec<String>) {
        let sweep = self.sweep;
        self.rows(columns, |configuration| {
            row(&sweep.statistics[configuration])
        });
    }

    fn rows<Cell: Into<Sentence>>(&mut self, columns: &[&str], row: impl Fn(usize) -> Vec<Cell>) {
        let has_numbers = needs_numbers(self.sweep);
        let axes: Vec<&str> = match has_numbers {
            true => vec!["number"],
            false => self.sweep.data.axes.iter().map(super::Axis::name).collect(),
        };
        let titles = axes.iter().chain(columns);
        let mut table = Table::new(&Vec::from_iter(titles.map(|title| (*title, Side::Right))));
        for configuration in 0..self.sweep.data.configurations.len() {
            let mut cells = match has_numbers {
                true => vec![(configuration + 1).to_string()],
                false => self.values(configuration),
            };
            if let Some(first) = cells.first_mut()
                && self.sweep.data.current == Some(configuration)
            {
                *first = format!("* {first}");
            }
            let results = row(configuration).into_iter().map(Into::into);
            table.row(
                cells
                    .into_iter()
                    .map(Sentence::from)
                    .chain(results)
                    .collect(),
            );
        }
        self.add(Block::table(table, axes.len()));
    }

    /// The values of a configuration, one per axis.
    fn values(&self, configuration: usize) -> Vec<String> {
        let values = self.sweep.data.values_of(configuration).into_iter();
        values.map(str::to_owned).collect()
    }

    /// Describes a configuration: `cluster-node-timeout 2000, appendfsync always`.
    fn words(&self, configuration: usize) -> String {
        let names = self.sweep.data.axes.iter().map(super::Axis::name);
        let words: Vec<String> = names
            .zip(self.values(configuration))
            .map(|(name, value)| format!("{name} {value}"))
            .collect();
        words.join(", ")
    }

    fn has(&self, measure: Measure) -> bool {
        self.sweep
            .statistics
            .iter()
            .any(|it| it.measure(measure).is_some())
    }

    fn gaps(&mut self) {
        for (measure, title, about) in [
            (
                Measure::WriteGap,
                "Write gap",
                "How long clients could not write to the slots of a master that really failed.",
            ),
            (
                Measure::ReadGap,
                "Read gap",
                "How long clients could not read from these slots.",
            ),
            (
                Measure::FailoverTime,
                "Failover time",
                "From the fault to the promotion of a replica.",
            ),
        ] {
            // The write gap is the failover time as clients see it, so one of the two tables is
            // enough.
            let says_more = measure != Measure::FailoverTime || !self.has(Measure::WriteGap);
            if !self.has(measure) || !says_more {
                continue;
            }
            self.details(title, about);
            self.table(
                &["n", "unfinished", "p50", "p95", "p99", "max"],
                |it| match it.measure(measure) {
                    Some(it) => vec![
                        grouped(it.values as u64),
                        count_or_dash(it.censored as u64),
                        quantile(&it.p50),
                        quantile(&it.p95),
                        quantile(&it.p99),
                        it.max.map_or_else(|| NONE.to_owned(), time),
                    ],
                    None => vec![NONE.to_owned(); 6],
                },
            );
            let mut all = self
                .sweep
                .statistics
                .iter()
                .filter_map(|it| it.measure(measure));
            if all.any(|gaps| matches!(gaps.p99.high, Bound::TooFew { .. })) {
                let (p95, p99) = (runs_for_upper_bound(0.95), runs_for_upper_bound(0.99));
                self.line(&format!(
                    "?  no upper bound: it takes at least {p95} values for p95 and {p99} for p99"
                ));
            }
        }
    }

    /// Short gaps that must not hide the outages of failed masters.
    fn survived(&mut self) {
        if self.sweep.statistics.iter().all(|it| it.survived.is_none()) {
            return;
        }
        self.details(
            "Pauses that the host survived",
            "The write gaps of masters that were only paused or badly connected for at least 1 s, \
             or replaced without a failure. Objectives for gaps and failover times do not include \
             them.",
        );
        self.table(&["n", "unfinished", "p50", "p95", "max"], |it| {
            let Some(it) = &it.survived else {
                return vec![NONE.to_owned(); 5];
            };
            vec![
                grouped(it.values as u64),
                count_or_dash(it.censored as u64),
                estimate(&it.p50),
                estimate(&it.p95),
                it.max.map_or_else(|| NONE.to_owned(), time),
            ]
        });
    }

    fn phases(&mut self) {
        if !self.has(Measure::FailoverTime) {
            return;
        }
        const PHASES: [(Measure, &str); 7] = [
            (Measure::DetectionTime, "detection"),
            (Measure::AgreementTime, "agreement"),
            (Measure::ElectionDelay, "election delay"),
            (Measure::VoteTime, "votes"),
            (Measure::FailoverTime, "promotion"),
            (Measure::ConvergenceTime, "convergence"),
            (Measure::CatchUpTime, "first write"),
        ];
        self.details(
            "Where a failover's time goes",
            "Medians. The first four phases lead to the promotion, and the last two start there.",
        );
        self.table(&PHASES.map(|(_, name)| name), |it| {
            PHASES
                .map(|(measure, _)| median(it.measure(measure)))
                .to_vec()
        });
    }

    fn false_alarms(&mut self) {
        self.details(
            "Failovers and false alarms",
            "Rates per cluster and year, with 95 % intervals.",
        );
        // Only sweeps that observed the weather for hours know how long suspicions lasted.
        let has_lengths = !self.sweep.data.has_yearly_rates;
        let mut columns = vec![
            "failovers",
            "no failover",
            "false failovers/year",
            "false suspicions/year",
        ];
        if has_lengths {
            columns.extend(["lasting p50", "lasting p95"]);
        }
        let figures = Figures::of(self.sweep);
        self.table(&columns, |it| {
            let rate = |measure| {
                let rate = it.rate(measure);
                rate.map_or_else(
                    || NONE.to_owned(),
                    |rate| it.marked(measure, rate.amount, per_year(&rate, figures)),
                )
            };
            let length = it.measure(Measure::MistakeTime);
            let mut cells = vec![
                grouped(it.failovers),
                count_or_dash(it.unanswered),
                rate(Measure::FalseFailovers),
                rate(Measure::Mistakes),
            ];
            if has_lengths {
                cells.push(median(length));
                cells.push(length.map_or_else(|| NONE.to_owned(), |it| estimate(&it.p95)));
            }
            cells
        });
    }

    fn costs(&mut self) {
        self.details(
            "What it costs",
            "Means per run. Bus traffic is what one node sends.",
        );
        let columns = [
            "writes fail for",
            "reads fail for",
            "not served p95",
            "lost writes",
            "runs with losses",
            "bus traffic",
        ];
        self.table(&columns, |it| {
            let cell =
                |measure: Measure, of: &dyn Fn(&MeasureStatistics) -> Option<(f64, String)>| {
                    let found = it.measure(measure).and_then(of);
                    found.map_or_else(
                        || NONE.to_owned(),
                        |(value, text)| it.marked(measure, value, text),
                    )
                };
            let mean = |measure: Measure| {
                let text = |mean| match measure.unit() {
                    Unit::Time => gap(mean),
                    Unit::Number | Unit::Share | Unit::ByteRate => in_unit(mean, measure.unit()),
                };
                cell(measure, &|it| it.mean.map(|mean| (mean, text(mean))))
            };
            let with_losses = |it: &MeasureStatistics| {
                let lost = it.runs_with_any?;
                let text = match it.lower_bounds {
                    0 => share(lost.hits, lost.of, lost.high),
                    _ => format!("{}/{}", lost.hits, lost.of),
                };
                Some((lost.hits as f64, text))
            };
            vec![
                mean(Measure::WriteUnavailability),
                mean(Measure::ReadUnavailability),
                cell(Measure::CoverageGap, &|it| {
                    Some((it.p95.estimate?, estimate(&it.p95)))
                }),
                mean(Measure::LostAckedWrites),
                cell(Measure::LostAckedWrites, &with_losses),
                mean(Measure::BusBandwidth),
            ]
        });
    }

    fn causes_of_losses(&mut self) {
        for cause in LossCause::ALL {
            let statistics = self.sweep.statistics.iter();
            let losses = statistics.filter_map(|it| it.lost_by_cause.get(cause.code()));
            let lost: u64 = losses.sum();
            if lost > 0 {
                let (lost, words) = (counted(lost, "lost write"), cause.words());
                self.line(&format!("{lost} in all runs: {words}"));
            }
        }
    }

    fn differences(&mut self) {
        if self.sweep.data.configurations.len() < 2 {
            return;
        }
        let base = self.words(self.sweep.base);
        self.details(&format!("Compared with {base}"), &self.about_differences());
        let columns = [
            "write gap p50",
            "write gap p95",
            "failover p50",
            if self.sweep.data.has_yearly_rates {
                "false failovers/year"
            } else {
                "false failovers/run"
            },
            "lost writes/run",
        ];
        let sweep = self.sweep;
        let difference_of = sweep.shown_differences();
        self.rows(&columns, |configuration| {
            let find = |measure, compared| {
                let found = difference_of(configuration, (measure, compared));
                found.map_or_else(|| NONE.into(), |it| difference(it, measure.unit()))
            };
            vec![
                find(Measure::WriteGap, Compared::Quantile(0.5)),
                find(Measure::WriteGap, Compared::Quantile(0.95)),
                find(Measure::FailoverTime, Compared::Quantile(0.5)),
                find(Measure::FalseFailovers, Compared::Mean),
                find(Measure::LostAckedWrites, Compared::Mean),
            ]
        });
        self.line("= means no difference in these runs, and ~ that the interval contains 0.");
        let mut differences = sweep.differences.iter().flatten();
        if differences.any(|it| !it.difference.has_interval()) {
            self.line(&format!(
                "[?]  no interval: it takes {FEWEST_RUNS} independent runs"
            ));
        }
    }

    fn about_differences(&self) -> String {
        let data = &self.sweep.data;
        let current = match data.current == Some(self.sweep.base) {
            true => "This is the current configuration. ",
            false => "",
        };
        let mut seeds = data.configurations.iter().map(|it| it.runs.len());
        let differences = match seeds.all(|it| it == data.seeds.len()) {
            true => {
                "The differences are those between the values in the tables above, apart from rounding."
            }
            false => {
                "A difference uses only the seeds that both configurations ran, and the tables above use all."
            }
        };
        let weather = match data.axes.iter().any(|it| it.path.starts_with("weather")) {
            true => "",
            false => " A seed has the same weather in each configuration.",
        };
        [current, differences, weather].concat()
    }

    fn recovery(&mut self) {
        let all = &self.sweep.data.configurations;
        let seeds: Vec<_> = all.iter().map(Configuration::unrecovered_seeds).collect();
        if seeds.iter().all(Vec::is_empty) {
            return;
        }
        let about = "Slots were still down after the drill had undone all faults. Such a configuration \
                     misses every objective, and is never recommended.";
        self.section(Role::Advice, "The cluster did not recover", about);
        self.rows(&["seeds without recovery", "first seed"], |index| {
            let first = seeds[index].first().map_or(NONE.to_owned(), u64::to_string);
            vec![of_seeds(seeds[index].len(), &all[index]), first]
        });
    }

    fn programs(&mut self) {
        let configurations = &self.sweep.data.configurations;
        if !configurations.iter().any(Configuration::has_programs) {
            return;
        }
        let reasons = self.reasons(programs::failures);
        let about = match reasons.is_empty() || !self.sweep.data.has_goals() {
            true => "",
            false => "A configuration in which a program fails misses every objective.",
        };
        self.section(Role::Context, "Programs", about);
        self.rows(&["seeds with a failure"], |index| {
            let configuration = &configurations[index];
            vec![of_seeds(configuration.failed_seeds(), configuration)]
        });
        self.add(reasons);
    }

    fn notes(&mut self) {
        let statistics = &self.sweep.statistics;
        let sum = |of: fn(&Statistics) -> usize| statistics.iter().map(of).sum::<usize>() as u64;
        let (unknown, invalid) = (sum(|it| it.unknown), sum(|it| it.invalid));
        let has_censored = (statistics.iter())
            .flat_map(|it| it.measures.values())
            .any(|it| it.censored > 0);
        self.section(Role::Notes, "", "");
        let runs = (self.sweep.data.configurations.iter()).flat_map(|it| &it.runs);
        for server in crate::results::summary::unknown_servers(runs) {
            self.paragraph(server.to_string());
        }
        if self.sweep.data.current.is_some() {
            self.paragraph("*  current configuration, as written in the drill");
        }
        // Only the tables with details have such cells.
        let has_details = self.sections.iter().any(|(role, _)| *role == Role::Detail);
        if has_censored && has_details {
            self.paragraph(
                "unfinished: not over when the run ended. The tables count it as longer than all other values",
            );
        }
        if let Some(missing) = self.sweep.data.missing_parts() {
            let text = format!("{missing}; `redrill merge` combines the parts");
            self.alarm(Tone::Doubt, "INCOMPLETE", text);
        }
        if invalid > 0 {
            let text = format!("{} failed a check", counted(invalid, "run"));
            self.alarm(Tone::Bad, "BROKEN", text);
            let broken = self.reasons(|run| {
                let broken = run.violations.iter();
                broken
                    .map(|it| format!("{}: {}", it.code.label(), it.words))
                    .chain(problems(run, Verdict::Invalid))
                    .collect()
            });
            self.add(broken);
        }
        if unknown > 0 {
            let text = format!("{} runs could not be judged", grouped(unknown));
            self.alarm(Tone::Doubt, "UNKNOWN", text);
            let open = self.reasons(|run| {
                let unknown = run.unknowns.iter().chain(&run.error).cloned();
                unknown.chain(problems(run, Verdict::Unknown)).collect()
            });
            self.add(open);
        }
    }

    /// The most frequent reasons, each with the first run in which it occurred.
    fn reasons(&self, of: impl Fn(&RunSummary) -> Vec<String>) -> Block {
        let mut reasons: BTreeMap<String, (usize, String)> = BTreeMap::new();
        for (index, configuration) in self.sweep.data.configurations.iter().enumerate() {
            for run in &configuration.runs {
                for words in of(run) {
                    let first = || (0, format!("{}, seed {}", self.words(index), run.seed));
                    reasons.entry(words).or_insert_with(first).0 += 1;
                }
            }
        }
        let mut reasons: Vec<_> = reasons.into_iter().collect();
        reasons.sort_by_key(|(_, (count, _))| std::cmp::Reverse(*count));
        let lines = reasons
            .iter()
            .take(MAX_REASONS)
            .map(|(words, (count, first))| format!("{count} x {words} (first: {first})"));
        Block::indented([Block::list(lines)])
    }

    fn goals(&mut self) {
        let goals: Vec<_> = self.sweep.data.goals.iter().collect();
        if goals.is_empty() {
            return;
        }
        let about = match goals.iter().any(|it| it.statistic == GoalStatistic::Max) {
            true => {
                "A max holds only for these runs. Other objectives are met or missed with 95 % confidence."
            }
            false => "Met or missed with 95 % confidence.",
        };
        self.section(Role::Context, "Objectives", about);
        let titles: Vec<&str> = goals.iter().map(|goal| goal.text.as_str()).collect();
        let sweep = self.sweep;
        self.rows(&titles, |configuration| {
            let judged = sweep.advice.judged[configuration].iter().zip(&goals);
            judged
                .map(|(judged, goal)| judgement(judged, goal))
                .collect()
        });
    }
}

/// What was wrong in the runs that count harm by the weather.
fn problems(run: &RunSummary, wanted: Verdict) -> impl Iterator<Item = String> {
    let runs = super::weather_runs::all_of(run).filter(move |it| it.verdict == wanted);
    runs.filter_map(|it| it.problem.clone())
}

fn of_seeds(count: usize, configuration: &Configuration) -> String {
    let all = grouped(configuration.runs.len() as u64);
    format!("{} of {all}", grouped(count as u64))
}

/// Formats a count; 0 gives an empty cell.
fn count_or_dash(number: u64) -> String {
    match number {
        0 => NONE.to_owned(),
        number => grouped(number),
    }
}

fn median(it: Option<&MeasureStatistics>) -> String {
    it.map_or_else(|| NONE.to_owned(), |it| estimate(&it.p50))
}

fn estimate(quantile: &QuantileEstimate) -> String {
    quantile
        .estimate
        .map_or_else(|| UNFINISHED.to_owned(), time)
}

/// Formats a quantile with its bounds in the same unit: `3.49 s [3.41, 3.60]`.
fn quantile(quantile: &QuantileEstimate) -> String {
    let Some(value) = quantile.estimate else {
        return match quantile.low {
            Bound::At(low) => format!(">= {}", time(low)),
            Bound::Censored | Bound::TooFew { .. } => UNFINISHED.to_owned(),
        };
    };
    let (low, high) = (end(quantile.low, value), end(quantile.high, value));
    format!("{} [{low}, {high}]", time(value))
}

/// Formats a bound in the unit in which `reference` is shown.
fn end(bound: Bound, reference: f64) -> String {
    match bound {
        Bound::At(value) => bare_time(value, reference),
        Bound::Censored => UNFINISHED.to_owned(),
        Bound::TooFew { .. } => "?".to_owned(),
    }
}

/// Formats a time without its unit, which is that of `reference`.
fn bare_time(ms: f64, reference: f64) -> String {
    if ms.is_infinite() {
        return UNFINISHED.to_owned();
    }
    let text = match reference.abs() {
        long if long >= 1000.0 => format!("{:.2}", ms / 1000.0),
        short if short >= 10.0 => format!("{ms:.0}"),
        _ => format!("{ms:.1}"),
    };
    // Zero has no sign.
    let is_zero = text.chars().all(|letter| "-0.".contains(letter));
    match is_zero {
        true => text.trim_start_matches('-').to_owned(),
        false => text,
    }
}

/// Formats a share with its upper bound: `3/50 (<= 16.2 %)`. Without hits, the bound is 3/n (rule
/// of three).
fn share(hits: usize, of: usize, high: f64) -> String {
    match hits {
        0 => format!(
            "0/{of} (<= {})",
            percent(3.0_f64.min(of as f64) / of.max(1) as f64)
        ),
        hits => format!("{hits}/{of} (<= {})", percent(high)),
    }
}

fn rate_number(value: f64) -> String {
    match value {
        0.0 => "0".to_owned(),
        value if value >= 100.0 => grouped(value.round() as u64),
        value if value >= 1.0 => format!("{value:.1}"),
        value => format!("{value:.3}"),
    }
}

/// Formats a rate: `380 [330, 430]`, or `< 12` if nothing was observed. Only what is impossible is `0`.
fn per_year(rate: &PerDay, figures: Figures) -> String {
    let number = |per_day: f64| rate_number(per_day * DAYS_PER_YEAR);
    let high = rate.high.map_or_else(|| "?".to_owned(), number);
    match (rate.amount > 0.0, rate.high) {
        (false, Some(0.0)) => "0".to_owned(),
        (false, _) => format!("< {high}"),
        (true, _) => match figures {
            Figures::Estimates => {
                format!("{} [{}, {high}]", number(rate.estimate), number(rate.low))
            }
            Figures::Ranges => format!("[{}, {high}]", number(rate.low)),
        },
    }
}

fn percent_of(share: f64) -> String {
    format!("{:.0} %", share * 100.0)
}

/// Formats a difference with its interval: `+1.20 s [1.15, 1.24]`. A `~` marks inconclusive ones.
fn difference(it: &Difference, unit: Unit) -> Sentence {
    let (estimate, low, high) = (it.estimate, it.low, it.high);
    let sign = if estimate > 0.0 { "+" } else { "" };
    let number = |value: f64| match estimate.abs() {
        large if large >= 10.0 => format!("{value:.0}"),
        _ => format!("{value:.2}"),
    };
    let (text, [from, to]) = match unit {
        Unit::Time if estimate.is_infinite() => return compare::endless(estimate).into(),
        Unit::Time => (
            time(estimate),
            [low, high].map(|it| bare_time(it, estimate)),
        ),
        Unit::Number | Unit::Share | Unit::ByteRate => (number(estimate), [low, high].map(number)),
    };
    let text = match it.has_interval() {
        true => format!("{sign}{text} [{from}, {to}]"),
        false => format!("{sign}{text} [?]"),
    };
    match compare::verdict(it) {
        BetterOrWorse::Better => Sentence::toned(Tone::Good, text),
        BetterOrWorse::Worse => Sentence::toned(Tone::Bad, text),
        BetterOrWorse::Same => "=".into(),
        BetterOrWorse::Inconclusive => sentence!("{text} ~"),
    }
}

fn judgement(judged: &Judged, goal: &Goal) -> Sentence {
    let value = |value| in_unit_of(goal, value);
    if !judged.is_tested {
        return Sentence::toned(Tone::Doubt, "not tested");
    }
    let high = judged.high.map_or_else(
        || "no upper bound".to_owned(),
        |it| format!("<= {}", value(it)),
    );
    match judged.judgement {
        Judgement::Met => sentence!("{} ({high})", Sentence::toned(Tone::Good, "met")),
        Judgement::Missed => {
            let low = judged.low.map(|it| format!(" (>= {})", value(it)));
            Sentence::toned(Tone::Bad, "missed") + &low.unwrap_or_default()
        }
        Judgement::Inconclusive => sentence!("{} ({high})", Sentence::toned(Tone::Doubt, "open")),
    }
}

fn in_unit_of(goal: &Goal, value: f64) -> String {
    let (period, days) = goal.period();
    match goal.statistic {
        GoalStatistic::PerDay => match goal.measure.unit() {
            Unit::Time => format!("{}/{period}", time(value * days)),
            Unit::Number | Unit::Share | Unit::ByteRate => {
                format!("{}/{period}", rate_number(value * days))
            }
        },
        GoalStatistic::Quantile(_) | GoalStatistic::Max => in_unit(value, goal.measure.unit()),
    }
}
