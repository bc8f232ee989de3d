//! Compares two results: two sweeps, or two runs of a drill.

use redrill_sim::checkers::Verdict as OfInvariants;
use redrill_sim::scenario::{Measure, Unit};
use rustc_hash::FxHashMap;
use serde::Serialize;

use super::weather_runs::by_seed;
use super::{DAYS_PER_YEAR, WeatherRun};
use super::{SweepData, paired, values_of_run};
pub use crate::experiments::bad_results::BadResults;
use crate::results::measures::Definition;
use crate::results::summary::{RunSummary, Summary};
use crate::statistics::{Compared, Difference, FEWEST_RUNS, Finding, compare_unpaired};
use crate::text::table::{Side, Table};
use crate::text::{TERMINAL_WIDTH, counted, grouped, in_unit, span, time, wrapped};

/// Version of the format of a comparison.
pub const SCHEMA_VERSION: u32 = 1;

/// A result that was read from a file.
#[derive(Clone, PartialEq, Debug)]
pub struct Results {
    pub drill: String,
    pub world: String,
    /// The label and the runs of each configuration. A run of a drill has a single one with an
    /// empty label.
    pub configurations: Vec<(String, Vec<RunSummary>)>,
}

/// Two results cannot be compared.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Incomparable {
    #[error(
        "they have no configuration in common: the first has {first}; the second has {second}. \
         Sweep the same values, or compare two runs of one configuration each"
    )]
    NoneInCommon {
        /// The configurations of the first result.
        first: String,
        /// The configurations of the second result.
        second: String,
    },
    /// There is no measure with values in both results.
    #[error("no measure has values in both of them")]
    NothingMeasured,
}

/// The comparison of two results.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Comparison {
    /// Always [`SCHEMA_VERSION`].
    pub schema_version: u32,
    /// The names of the drills.
    pub drills: [String; 2],
    /// The common configurations, in the order of the first result.
    pub configurations: Vec<ConfigurationComparison>,
    /// The configurations that exist in only one of the results.
    pub left_out: [Vec<String>; 2],
}

/// The comparison of two configurations.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct ConfigurationComparison {
    /// The label in each result; empty for a run of a drill.
    pub labels: [String; 2],
    /// Whether runs with the same seed were compared with each other. They had the same weather.
    pub paired: bool,
    /// The reason if they were not.
    pub not_paired: Option<NotPaired>,
    /// Number of runs in each result.
    pub runs: [usize; 2],
    /// Number of those that broke an invariant.
    pub broken: [usize; 2],
    /// Number of seeds that occur in both results.
    pub common_seeds: usize,
    /// The measures that have values in both results.
    pub measures: Vec<Verdict>,
    /// For each result, the measures that have values only there.
    pub only_in: [Vec<Measure>; 2],
    /// The measures that are not compared, because some run has only a lower bound.
    pub incomplete: Vec<Measure>,
}

/// Why the runs of two results cannot be paired.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NotPaired {
    OtherDrill,
    OtherWorld,
    OtherSimulation,
    OtherSeeds,
}

/// The difference between two configurations in one measure.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Verdict {
    pub measure: Measure,
    /// Whether the values are rates per day, and not means per run.
    #[serde(rename = "per_day", skip_serializing_if = "std::ops::Not::not")]
    pub is_per_day: bool,
    /// Whether the second result is better.
    pub verdict: BetterOrWorse,
    #[serde(flatten)]
    pub difference: Difference,
}

/// Whether the second result is better than the first one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum BetterOrWorse {
    Better,
    Worse,
    /// Every pair has equal values.
    Same,
    /// The interval contains 0.
    Inconclusive,
}

/// The measures that are compared, with their statistics. What clients notice comes first.
fn compared() -> impl Iterator<Item = (Measure, &'static [Compared])> {
    let mut measures = Measure::ALL.to_vec();
    measures.sort_by_key(|it| !matches!(it, Measure::WriteGap | Measure::ReadGap));
    let measures = measures
        .into_iter()
        .filter(|it| Definition::of(*it).is_compared);
    measures.map(|it| match it.unit() == Unit::Time && !it.adds_up() {
        true => (it, &[Compared::Quantile(0.5), Compared::Quantile(0.95)][..]),
        false => (it, &[Compared::Mean][..]),
    })
}

impl From<SweepData> for Results {
    fn from(data: SweepData) -> Self {
        let configurations = data.configurations.into_iter();
        Self {
            drill: data.drill,
            world: data.world,
            configurations: configurations.map(|it| (it.label, it.runs)).collect(),
        }
    }
}

impl From<Summary> for Results {
    fn from(summary: Summary) -> Self {
        Self {
            drill: summary.drill,
            world: summary.world,
            configurations: vec![(String::new(), summary.runs)],
        }
    }
}

impl Comparison {
    /// Compares the second result with the first one.
    ///
    /// # Errors
    /// [`Incomparable`] if they have no configuration or no measure in common.
    pub fn of(first: &Results, second: &Results) -> Result<Self, Incomparable> {
        let pairs = pairs(first, second);
        if pairs.is_empty() {
            let labels = |results: &Results| {
                let labels = results.configurations.iter().map(|it| match it.0.as_str() {
                    "" => "one without a label",
                    label => label,
                });
                labels.collect::<Vec<_>>().join("; ")
            };
            return Err(Incomparable::NoneInCommon {
                first: labels(first),
                second: labels(second),
            });
        }
        let weather = if first.drill != second.drill {
            Some(NotPaired::OtherDrill)
        } else if first.world != second.world {
            Some(NotPaired::OtherWorld)
        } else {
            None
        };
        let configurations: Vec<ConfigurationComparison> = pairs
            .iter()
            .map(|(one, other)| {
                let (one, other) = (&first.configurations[*one], &second.configurations[*other]);
                configuration(one, other, weather)
            })
            .collect();
        if configurations.iter().all(|it| it.measures.is_empty()) {
            return Err(Incomparable::NothingMeasured);
        }
        let left_out = |results: &Results, taken: &dyn Fn(usize) -> bool| {
            let configurations = results.configurations.iter().enumerate();
            let left = configurations.filter(|(index, _)| !taken(*index));
            left.map(|(_, it)| it.0.clone()).collect()
        };
        Ok(Self {
            schema_version: SCHEMA_VERSION,
            drills: [first.drill.clone(), second.drill.clone()],
            left_out: [
                left_out(first, &|index| pairs.iter().any(|pair| pair.0 == index)),
                left_out(second, &|index| pairs.iter().any(|pair| pair.1 == index)),
            ],
            configurations,
        })
    }
}

impl Comparison {
    /// Whether a measure was compared, and chance can explain all of its differences.
    #[must_use]
    pub fn is_unclear(&self, measure: Measure) -> bool {
        let all = self.configurations.iter().flat_map(|it| &it.measures);
        let mut own = all.filter(|it| it.measure == measure).peekable();
        own.peek().is_some() && own.all(|it| it.verdict == BetterOrWorse::Inconclusive)
    }
}

/// Finds the configurations with equal labels. If both results have a single one, these are
/// compared.
fn pairs(first: &Results, second: &Results) -> Vec<(usize, usize)> {
    if let ([_], [_]) = (&first.configurations[..], &second.configurations[..]) {
        return vec![(0, 0)];
    }
    let indexes: FxHashMap<&str, usize> = (second.configurations.iter().zip(0..))
        .map(|(it, index)| (it.0.as_str(), index))
        .collect();
    let pairs = first.configurations.iter().enumerate();
    pairs
        .filter_map(|(index, it)| Some((index, *indexes.get(it.0.as_str())?)))
        .collect()
}

fn configuration(
    (first_label, first): &(String, Vec<RunSummary>),
    (second_label, second): &(String, Vec<RunSummary>),
    weather: Option<NotPaired>,
) -> ConfigurationComparison {
    let by_seed: FxHashMap<u64, &RunSummary> = second.iter().map(|run| (run.seed, run)).collect();
    let common: Vec<(&RunSummary, &RunSummary)> = first
        .iter()
        .filter_map(|run| Some((run, *by_seed.get(&run.seed)?)))
        .collect();
    let is_other = common
        .iter()
        .any(|(run, other)| run.simulation != other.simulation);
    let not_paired = weather
        .or(common.is_empty().then_some(NotPaired::OtherSeeds))
        .or(is_other.then_some(NotPaired::OtherSimulation));
    // Results of sweeps have rates, and older ones are converted to them.
    let has_rates = |runs: &[RunSummary]| runs.iter().any(|run| !run.weather_runs.is_empty());
    let is_per_day = has_rates(first) || has_rates(second);
    let days = is_per_day.then_some(1.0);
    let values = |measure: Measure, runs: &[RunSummary]| {
        let counts = super::is_sampled(measure, runs);
        let runs = runs.iter().filter(|run| counts(run));
        Vec::from_iter(runs.map(|run| values_of_run(measure, run, days)))
    };
    let mut measures = Vec::new();
    let is_complete = |it: &Measure| super::is_complete(*it, first.iter().chain(second));
    for (measure, list) in compared().filter(|it| is_complete(&it.0)) {
        let counts = [first, second].map(|runs| super::is_sampled(measure, runs));
        let mut common = common.clone();
        common.retain(|(one, other)| counts[0](one) && counts[1](other));
        let difference = |compared: Compared| match not_paired {
            None => paired(measure, compared, &common, days, common.len()),
            Some(_) => {
                compare_unpaired(&values(measure, first), &values(measure, second), compared)
            }
        };
        let found = list.iter().filter_map(|compared| difference(*compared));
        measures.extend(found.map(|difference| Verdict {
            measure,
            is_per_day: is_per_day && super::is_rate(measure),
            verdict: verdict(&difference),
            difference,
        }));
    }
    let is_loss = |row: &Verdict| row.measure == Measure::LostAckedWrites;
    if let Some(last) = measures.iter().rposition(is_loss)
        && let Some(of_weather) = losses_by_weather(first, second)
    {
        measures.insert(last + 1, of_weather);
    }
    let has = |measure, runs: &[RunSummary]| values(measure, runs).iter().any(|it| !it.is_empty());
    let only_in = |one: &[RunSummary], other: &[RunSummary]| {
        let measures = compared().map(|it| it.0);
        measures
            .filter(|measure| has(*measure, one) && !has(*measure, other))
            .collect()
    };
    let is_broken = |run: &&RunSummary| run.verdict == OfInvariants::Invalid;
    ConfigurationComparison {
        broken: [first, second].map(|runs| runs.iter().filter(is_broken).count()),
        incomplete: compared()
            .map(|it| it.0)
            .filter(|it| !is_complete(it))
            .collect(),
        only_in: [only_in(first, second), only_in(second, first)],
        labels: [first_label.clone(), second_label.clone()],
        paired: not_paired.is_none(),
        not_paired,
        runs: [first.len(), second.len()],
        common_seeds: common.len(),
        measures,
    }
}

/// The rare faults of the weather can lose far more than the steps do. `None` if they lost nothing, or did not run.
fn losses_by_weather(first: &[RunSummary], second: &[RunSummary]) -> Option<Verdict> {
    let [first, second] = [first, second].map(|runs| {
        let per_day = |runs: &[WeatherRun]| {
            let lost = runs
                .iter()
                .filter_map(|run| Some(run.per_year * run.harm?.lost_acked_writes as f64));
            vec![lost.sum::<f64>() / DAYS_PER_YEAR]
        };
        let has_rates = runs.iter().any(|run| !run.weather_runs.is_empty());
        has_rates.then(|| Vec::from_iter(by_seed(runs).into_iter().map(per_day)))
    });
    let (first, second) = (first?, second?);
    let has_losses = first
        .iter()
        .chain(&second)
        .flatten()
        .any(|lost| *lost > 0.0);
    let difference = compare_unpaired(&first, &second, Compared::Mean).filter(|_| has_losses)?;
    Some(Verdict {
        measure: Measure::LostAckedWrites,
        is_per_day: true,
        verdict: verdict(&difference),
        difference,
    })
}

/// For all compared measures, lower is better.
pub(crate) fn verdict(difference: &Difference) -> BetterOrWorse {
    let is_same = [difference.estimate, difference.low, difference.high] == [0.0; 3];
    match difference.finding {
        Finding::Lower => BetterOrWorse::Better,
        Finding::Higher => BetterOrWorse::Worse,
        Finding::Inconclusive if is_same => BetterOrWorse::Same,
        Finding::Inconclusive => BetterOrWorse::Inconclusive,
    }
}

/// Renders a comparison for the terminal, at most 80 columns wide.
#[must_use]
pub fn render(comparison: &Comparison) -> String {
    let mut text = String::new();
    for configuration in &comparison.configurations {
        if !text.is_empty() {
            text.push('\n');
        }
        text.push_str(&head(configuration));
        text.push_str(&broken(configuration));
        text.push_str(&answer(configuration));
        text.push_str(&table(configuration));
    }
    for (labels, which) in comparison.left_out.iter().zip(["first", "second"]) {
        if !labels.is_empty() {
            let line = format!("only in the {which} result: {}", labels.join("; "));
            text.push_str(&format!("\n{}\n", wrapped(&line, TERMINAL_WIDTH)));
        }
    }
    text
}

fn head(configuration: &ConfigurationComparison) -> String {
    let [first, second] = &configuration.labels;
    let name = match (first.as_str(), second.as_str()) {
        ("", "") => String::new(),
        (one, other) if one == other => format!("{one}: "),
        (one, "") | ("", one) => format!("{one}: "),
        (one, other) => format!("{other} against {one}: "),
    };
    let [one, other] = configuration.runs.map(|runs| runs as u64);
    let (one, other) = (counted(one, "run"), grouped(other));
    let seeds = counted(configuration.common_seeds as u64, "common seed");
    match configuration.not_paired {
        None => format!("{name}paired by {seeds}\n"),
        Some(why) => {
            let why = match why {
                NotPaired::OtherDrill => "the drills are different",
                NotPaired::OtherWorld => "they ran in different worlds",
                NotPaired::OtherSimulation => "the simulation of redrill has changed",
                NotPaired::OtherSeeds => "they have no seed in common",
            };
            format!("{name}not paired, because {why}: {one} against {other}\n")
        }
    }
}

/// A server that skips a rule can be faster, so this comes before the measures.
fn broken(configuration: &ConfigurationComparison) -> String {
    if configuration.broken == [0, 0] {
        return String::new();
    }
    let [first, second] = [0, 1].map(|side| {
        let [broken, runs] = [configuration.broken, configuration.runs].map(|it| it[side] as u64);
        format!("{} of {}", grouped(broken), grouped(runs))
    });
    let line =
        format!("  runs with a BROKEN invariant: {first} in the first, {second} in the second");
    wrapped(&line, TERMINAL_WIDTH) + "\n"
}

/// The measures with a clear difference. One can be better in its median, and worse in its tail.
fn answer(configuration: &ConfigurationComparison) -> String {
    let sentence = |verdict, word| {
        let found = configuration
            .measures
            .iter()
            .filter(|row| row.verdict == verdict);
        let mut names: Vec<&str> = found.map(|row| row.measure.name()).collect();
        names.dedup();
        (!names.is_empty()).then(|| format!("  The second is {word} in {}.", names.join(", ")))
    };
    let mut sentences = Vec::from_iter(sentence(BetterOrWorse::Worse, "worse"));
    sentences.extend(sentence(BetterOrWorse::Better, "better"));
    if sentences.is_empty() {
        sentences.push("  No compared measure shows a clear difference.".to_owned());
    }
    sentences
        .iter()
        .map(|text| wrapped(text, TERMINAL_WIDTH) + "\n")
        .collect()
}

fn table(configuration: &ConfigurationComparison) -> String {
    let mut table = Table::new(&[
        ("", Side::Left),
        ("", Side::Left),
        ("first", Side::Right),
        ("difference [95 %]", Side::Right),
        ("", Side::Left),
    ]);

    let is_same = |it: &&Verdict| it.verdict == BetterOrWorse::Same;
    for it in configuration.measures.iter().filter(|it| !is_same(it)) {
        let difference = &it.difference;
        let unit = it.measure.unit();
        table.row(vec![
            it.measure.name().to_owned(),
            match difference.compared {
                Compared::Mean if it.is_per_day => "per day".to_owned(),
                Compared::Mean => "mean".to_owned(),
                Compared::Quantile(0.5) => "median".to_owned(),
                Compared::Quantile(share) => format!("p{}", (share * 100.0).round()),
            },
            shown(difference.first, unit),
            with_interval(difference, unit),
            match it.verdict {
                BetterOrWorse::Better => "better",
                BetterOrWorse::Worse => "worse",
                BetterOrWorse::Same => "the same",
                BetterOrWorse::Inconclusive => "unclear",
            }
            .to_owned(),
        ]);
    }
    let by_measure = (configuration.measures).chunk_by(|a, b| a.measure == b.measure);
    let same = by_measure.filter(|statistics| statistics.iter().all(|it| is_same(&it)));
    let same = Vec::from_iter(same.map(|statistics| statistics[0].measure));
    let differing = configuration.measures.iter().any(|it| !is_same(&it));
    let mut notes = Vec::new();
    for (title, measures) in [
        ("the same:", &same),
        ("only the first has values of", &configuration.only_in[0]),
        ("only the second has values of", &configuration.only_in[1]),
        ("not measured completely:", &configuration.incomplete),
    ] {
        let names = Vec::from_iter(measures.iter().map(|it| it.name())).join(", ");
        notes.extend((!names.is_empty()).then(|| format!("  {title} {names}")));
    }
    let runs = match configuration.paired {
        true => configuration.common_seeds,
        false => configuration.runs[0].min(configuration.runs[1]),
    };
    if differing && runs < FEWEST_RUNS {
        notes.push(format!(
            "  Too few runs to tell a difference from chance. Use --seeds {FEWEST_RUNS} or more."
        ));
    }
    let table = differing.then(|| table.render_within(TERMINAL_WIDTH, "  ", 2));
    let notes = notes.iter().map(|it| wrapped(it, TERMINAL_WIDTH) + "\n");
    table.into_iter().chain(notes).collect()
}

fn shown(value: f64, unit: Unit) -> String {
    match (value.is_finite(), unit) {
        (false, _) => "unfinished".to_owned(),
        (true, Unit::Number) if value >= 100.0 => grouped(value.round() as u64),
        (true, Unit::Number) => format!("{value:.2}"),
        (true, Unit::Time | Unit::Share | Unit::ByteRate) => in_unit(value, unit),
    }
}

/// An infinite difference: only one side has an event that had not ended when its run did.
pub(super) fn endless(difference: f64) -> String {
    String::from(if difference > 0.0 {
        "now unfinished"
    } else {
        "now ends"
    })
}

fn with_interval(difference: &Difference, unit: Unit) -> String {
    let estimate = signed(difference.estimate, unit);
    let [low, high] = [difference.low, difference.high].map(|it| match it.is_finite() {
        true => signed(it, unit),
        false => "?".to_owned(),
    });
    if !difference.estimate.is_finite() || !difference.has_interval() {
        return estimate;
    }
    // With its unit twice, a rate of bytes makes the table too wide for the terminal.
    let unit = estimate.rfind(' ').map_or("", |space| &estimate[space..]);
    match low.strip_suffix(unit).zip(high.strip_suffix(unit)) {
        Some((low, high)) => format!("{estimate} [{low}, {high}]"),
        None => format!("{estimate} [{}]", span(&low, ", ", &high)),
    }
}

fn signed(value: f64, unit: Unit) -> String {
    let sign = if value > 0.0 { "+" } else { "" };
    if value.is_infinite() {
        return endless(value);
    }
    match unit {
        Unit::Time => format!("{sign}{}", time(value)),
        Unit::Number if value.abs() >= 100.0 => {
            let sign = if value > 0.0 { "+" } else { "-" };
            format!("{sign}{}", grouped(value.abs().round() as u64))
        }
        Unit::Number => format!("{sign}{value:.2}"),
        Unit::Share => format!("{sign}{:.2} %", value * 100.0),
        Unit::ByteRate => format!("{sign}{}", in_unit(value, unit)),
    }
}
