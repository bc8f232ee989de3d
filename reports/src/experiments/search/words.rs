//! A search in words: where runs miss the limits, how sure that is, and a run from each side.

use std::collections::BTreeMap;

use super::{Breaks, Line, Missed, Point, Range, Tally, Trial};
use crate::document::Block;
use crate::experiments::brief::{Brief, commands, how_sure, paragraphs, troubles};
use crate::results::summary::DrillOutcome;
use crate::text::table::{Side, Table};
use crate::text::{capitalized, counted, servers, some_of, span};

/// A share of runs within this distance of 50 % is called half.
const ABOUT_HALF: f64 = 0.1;

/// The default of `--seeds` for the built-in nodes.
const USUAL_RUNS: usize = 60;

/// The columns of a bar for all runs.
const BAR: f64 = 20.0;

/// The most reasons that the result lists.
const MOST_REASONS: usize = 3;

impl Breaks {
    #[must_use]
    pub fn brief(&self) -> Brief {
        let subject = &self.data.subject;
        let lines = self.data.trials.lines.iter().zip(&self.ranges);
        let mut blocks = Vec::from_iter(subject.notes.iter().map(Block::sentences));
        let mut details = Vec::new();
        let headline = if let ([line], [ranges]) = (&self.data.trials.lines[..], &self.ranges[..]) {
            blocks.push(self.table(line));
            blocks.extend(sides(line, ranges, ""));
            self.sentences(&line.points, ranges)
        } else {
            let answers = lines
                .clone()
                .map(|(line, ranges)| format!("{}: {}.", line.label, answer(&line.points, ranges)));
            blocks.push(paragraphs(answers.collect()));
            let with = |line: &Line| format!(" with {}", line.label);
            let mut all_sides = lines
                .clone()
                .filter_map(|(line, ranges)| sides(line, ranges, &with(line)));
            blocks.extend(all_sides.next());
            blocks.push(Block::sentences(
                "--details and the report have a table and such runs for each of them.",
            ));
            for (line, ranges) in lines {
                details.push(Block::sentences(format!(
                    "{} {}:",
                    subject.axes.join(", "),
                    line.label
                )));
                details.push(self.table(line));
                details.extend(sides(line, ranges, &with(line)));
            }
            format!(
                "For each {}, these are the values of {} at which runs {}:",
                subject.axes.join(" and "),
                subject.path,
                self.failure()
            )
        };
        blocks.extend(troubles(&self.data.trials));
        blocks.push(paragraphs(self.basis()));
        Brief {
            name: subject.drill.clone(),
            outcome: self.outcome(),
            headline,
            blocks,
            details,
        }
    }

    /// Such as `missed "failovers max <= 0"`, if that is the only way in which runs have failed.
    fn failure(&self) -> String {
        let reasons = self.reasons();
        match &self.data.subject.limits[..] {
            [limit] if reasons.iter().all(|(why, _)| why == limit) => format!("missed \"{limit}\""),
            _ => "failed".to_owned(),
        }
    }

    /// `With step.1.for up to 6 s, no run failed. At 7.2 s, half did. From 8.5 s, all did.`
    fn sentences(&self, points: &[Point], ranges: &[Range]) -> String {
        let (path, failure) = (&self.data.subject.path, self.failure());
        let mut has_verb = false;
        let each = bands(points, ranges).enumerate().map(|(index, band)| {
            let place = if index == 0 {
                format!("With {path} {}", band.place)
            } else {
                capitalized(&band.place)
            };
            let Some(runs) = band.runs else {
                return format!("{place}, the runs could not be judged.");
            };
            let verb = if has_verb { "did" } else { &failure };
            has_verb = true;
            format!("{place}, {runs} {verb}{}.", band.extremes)
        });
        each.collect::<Vec<_>>().join(" ")
    }

    /// Why runs have failed, the most frequent reason first.
    fn reasons(&self) -> Vec<(&str, usize)> {
        let mut reasons: BTreeMap<&str, usize> = BTreeMap::new();
        let runs = self.data.trials.runs().map(|(_, run)| run);
        for why in runs
            .filter(|run| has_missed(run))
            .filter_map(|run| run.why.as_deref())
        {
            *reasons.entry(why).or_default() += 1;
        }
        let mut reasons: Vec<_> = reasons.into_iter().collect();
        reasons.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        reasons
    }

    /// One row for neighbouring values with the same result.
    fn table(&self, line: &Line) -> Block {
        let same = |one: &Point, next: &Point| Tally::of(&one.runs) == Tally::of(&next.runs);
        let rows = line.points.chunk_by(same).map(|points| {
            let tally = Tally::of(&points[0].runs);
            let bar = "#".repeat((tally.share().unwrap_or(0.0) * BAR).ceil() as usize);
            let undecided =
                (tally.undecided > 0).then(|| format!("({} undecided)", tally.undecided));
            let notes = [bar]
                .into_iter()
                .chain(undecided)
                .collect::<Vec<_>>()
                .join(" ");
            let failed = format!("{} of {}", tally.missed, tally.judged());
            vec![from_to(points), failed, notes.trim().to_owned()]
        });
        let mut table = Table::new(&[
            (&self.data.subject.path, Side::Right),
            ("runs that fail", Side::Right),
            ("", Side::Left),
        ]);
        rows.for_each(|row| table.row(row));
        Block::table(table, 1)
    }

    fn basis(&self) -> Vec<String> {
        let (subject, trials) = (&self.data.subject, &self.data.trials);
        let mut sentences = Vec::new();
        let reasons = self.reasons();
        if subject.limits.len() != 1 || reasons.iter().any(|(why, _)| *why != subject.limits[0]) {
            if !subject.limits.is_empty() {
                sentences.push(format!("Limits: {}.", subject.limits.join(", ")));
            }
            let reasons = reasons.iter().take(MOST_REASONS);
            sentences
                .extend(reasons.map(|(why, count)| {
                    format!("{} failed: {why}", counted(*count as u64, "run"))
                }));
        }
        sentences.extend(
            self.fewest_runs_of_never()
                .map(|runs| how_sure(runs, USUAL_RUNS)),
        );
        sentences.push(format!(
            "This is a simulation: {}, {}. A narrow range between two values that ran can go unnoticed.",
            servers(&subject.engine, &subject.world),
            counted(trials.runs().count() as u64, "run"),
        ));
        sentences
    }

    fn fewest_runs_of_never(&self) -> Option<usize> {
        let lines = self.data.trials.lines.iter().zip(&self.ranges);
        let points = lines.flat_map(|(line, ranges)| {
            let never = ranges.iter().filter(|range| range.missed == Missed::Never);
            never.flat_map(|range| &line.points[range.points.clone()])
        });
        points.map(|point| Tally::of(&point.runs).judged()).min()
    }
}

fn has_missed(run: &Trial) -> bool {
    run.outcome >= DrillOutcome::ExpectationMissed
}

/// A range of values, in words.
struct Band {
    /// Such as `up to 6 s`.
    place: String,
    /// Those that have failed, such as `half of the runs`. `None` if they could not be judged.
    runs: Option<String>,
    /// In brackets, for a range with mixed results.
    extremes: String,
}

/// `no run up to 5.4 s, half of the runs at 7.1 s, all runs from 9 s`
fn answer(points: &[Point], ranges: &[Range]) -> String {
    let each = bands(points, ranges).map(|band| {
        let runs = band.runs.as_deref().unwrap_or("undecided");
        format!("{runs} {}{}", band.place, band.extremes)
    });
    each.collect::<Vec<_>>().join(", ")
}

fn bands<'a>(all: &'a [Point], ranges: &'a [Range]) -> impl Iterator<Item = Band> + 'a {
    ranges.iter().enumerate().map(|(index, range)| {
        let points = &all[range.points.clone()];
        let (is_first, is_last) = (index == 0, index + 1 == ranges.len());
        let place = match (points, is_first, is_last) {
            ([only], ..) => format!("at {}", only.words()),
            ([.., last], true, false) => format!("up to {}", last.words()),
            ([first, ..], false, true) => format!("from {}", first.words()),
            _ => format!("from {}", from_to(points)),
        };
        let is_between = |one, other| {
            !is_first
                && !is_last
                && [ranges[index - 1].missed, ranges[index + 1].missed] == [one, other]
        };
        let is_slope =
            is_between(Missed::Never, Missed::Always) || is_between(Missed::Always, Missed::Never);
        let (runs, extremes) = match range.missed {
            Missed::Never => (Some("no run"), String::new()),
            Missed::Always => (Some("all runs"), String::new()),
            Missed::Undecided => (None, String::new()),
            Missed::Sometimes if is_slope || points.len() == 1 => return halfway(points),
            Missed::Sometimes => (
                Some("some runs"),
                format!(" ({})", extremes(points, is_first, is_last)),
            ),
        };
        Band {
            place,
            runs: runs.map(str::to_owned),
            extremes,
        }
    })
}

/// The value at which the share of failed runs is closest to a half.
fn halfway(points: &[Point]) -> Band {
    let distance = |point: &Point| {
        Tally::of(&point.runs)
            .share()
            .map_or(1.0, |share| (share - 0.5).abs())
    };
    let nearest = points
        .iter()
        .min_by(|one, other| distance(one).total_cmp(&distance(other)));
    let nearest = nearest.unwrap_or(&points[0]);
    let runs = if distance(nearest) <= ABOUT_HALF {
        "half of the runs".to_owned()
    } else {
        failed_runs(nearest)
    };
    Band {
        place: format!("at {}", nearest.words()),
        runs: Some(runs),
        extremes: String::new(),
    }
}

fn failed_runs(point: &Point) -> String {
    let tally = Tally::of(&point.runs);
    some_of(tally.missed as u64, tally.judged() as u64, "run")
}

/// The peak of a range with mixed results, and where it is at the ends of the search.
fn extremes(points: &[Point], is_first: bool, is_last: bool) -> String {
    let missed = |index: &usize| Tally::of(&points[*index].runs).missed;
    let peak = (0..points.len()).rev().max_by_key(missed);
    let ends = [
        is_first.then_some(0),
        peak,
        is_last.then_some(points.len() - 1),
    ];
    let mut named: Vec<usize> = ends.into_iter().flatten().collect();
    named.dedup();
    let named = named.into_iter().map(|index| {
        format!(
            "{} at {}",
            failed_runs(&points[index]),
            points[index].words()
        )
    });
    named.collect::<Vec<_>>().join(", ")
}

fn from_to(points: &[Point]) -> String {
    match points {
        [first, .., last] => span(&first.words(), " to ", &last.words()),
        _ => points.iter().map(Point::words).collect(),
    }
}

/// For each end of a range without failures, one seed on both sides of it. Without such an end, the first change.
fn sides(line: &Line, ranges: &[Range], with: &str) -> Option<Block> {
    let ends = ranges
        .windows(2)
        .filter(|pair| pair.iter().any(|range| range.missed == Missed::Never));
    let pair = |index: usize| both_sides(&line.points[index - 1], &line.points[index]);
    let mut pairs: Vec<_> = ends
        .filter_map(|pair_of_ranges| pair(pair_of_ranges[1].points.start))
        .collect();
    if pairs.is_empty() {
        pairs.extend((1..line.points.len()).find_map(pair));
    }
    let mut runs: Vec<(&Point, &Trial)> = pairs.into_iter().flatten().collect();
    if runs.is_empty() {
        let first = line.points.first()?;
        runs.extend(
            first
                .runs
                .iter()
                .find(|run| has_missed(run))
                .map(|run| (first, run)),
        );
    }
    let runs = runs.into_iter().map(|(point, run)| {
        let measured = run
            .measured
            .as_ref()
            .map(|measured| format!(" has {measured}, and"));
        let result = match &run.why {
            Some(why) if has_missed(run) => format!("fails: {why}"),
            Some(why) => format!("passes. This command still fails, because {why}"),
            None => "passes".to_owned(),
        };
        let (value, measured) = (point.words(), measured.unwrap_or_default());
        let about = format!("At {value}{with}, seed {}{measured} {result}", run.seed);
        (about, point.repeat(run.seed))
    });
    let runs: Vec<_> = runs.collect();
    (!runs.is_empty()).then_some(commands(runs))
}

/// A seed that passes with one value, and fails with the other.
fn both_sides<'a>(low: &'a Point, high: &'a Point) -> Option<[(&'a Point, &'a Trial); 2]> {
    let differs =
        |one: &Trial, other: &Trial| one.outcome == DrillOutcome::Pass && has_missed(other);
    let mut runs = low.runs.iter().zip(&high.runs);
    let (one, other) = runs.find(|(one, other)| differs(one, other) || differs(other, one))?;
    Some([(low, one), (high, other)])
}
