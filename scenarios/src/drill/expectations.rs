//! `[expect]`: parses expectations such as `failover-time = "p(99) < 10s"`.

use std::ops::Range;

use redrill_sim::scenario::subject::{Clients, Subject};
use redrill_sim::scenario::{
    Author, Cluster, Comparison, Expectation, Measure, Per, Statistic, Unit,
};

use super::diagnostic::Draft;
use super::read::{Context, FromNode, OneOrMany};
use super::source::{Span, Spanned};
use super::suggest::did_you_mean;
use super::tree::{Entry, Table, Value};
use super::units::{Duration, FromText, ParseError};

pub fn measure_of(name: &str) -> Option<Measure> {
    if name == "outage" {
        return Some(Measure::CoverageGap);
    }
    Measure::ALL
        .iter()
        .copied()
        .find(|measure| measure.name() == name)
}

pub(crate) fn is_measure(name: &str) -> bool {
    measure_of(name).is_some()
}

/// The value of `loss` that allows all.
pub(super) const ANY: &str = "any";

/// Whether `[expect]` has `loss = "any"`.
pub(crate) fn allows_any_loss(table: &Table) -> bool {
    table.get(Measure::Loss.name()).is_some_and(|entry| {
        let values = if let Value::List(values) = &entry.value.value {
            values
        } else {
            std::slice::from_ref(&entry.value)
        };
        values
            .iter()
            .any(|value| value.value.as_text() == Some(ANY))
    })
}

pub(crate) struct WrittenLimit {
    pub limit: Expectation,
    pub span: Span,
}

/// Reads `[expect]`, or a table in it that is about `subject`.
pub(crate) fn read(
    table: &Table,
    subject: &Subject,
    cluster: &Cluster,
    context: &mut Context<'_>,
) -> Vec<WrittenLimit> {
    let mut limits = Vec::new();
    for entry in &table.entries {
        let is_client = match entry.key.value.as_str() {
            "client" if subject.clients.is_none() => true,
            "shard" if subject.shard.is_none() => false,
            _ => {
                limits.extend(read_measure(entry, subject, context));
                continue;
            }
        };
        for named in table_in(entry, context)
            .into_iter()
            .flat_map(|names| &names.entries)
        {
            let mut narrower = subject.clone();
            match named.key.value.as_str() {
                "all" if is_client => narrower.clients = Some(Clients::All),
                name if is_client => narrower.clients = Some(Clients::Named(name.to_owned())),
                _ => narrower.shard = Some(shard(&named.key, cluster, context)),
            }
            if let Some(inner) = table_in(named, context) {
                limits.extend(read(inner, &narrower, cluster, context));
            }
        }
    }
    limits
}

fn table_in<'a>(entry: &'a Entry, context: &mut Context<'_>) -> Option<&'a Table> {
    let table = entry.value.value.as_table();
    if table.is_none() {
        let draft = Draft::error(
            "the limits of a client or a shard need a table with its name",
            entry.value.span,
            "not a table",
        );
        context
            .diagnostics
            .add(draft.help("write them under [expect.client.NAME] or [expect.shard.m1]"));
    }
    table
}

fn shard(name: &Spanned<String>, cluster: &Cluster, context: &mut Context<'_>) -> String {
    let shards = || {
        cluster
            .masters()
            .map(|master| cluster.nodes[master].name.as_str())
    };
    if shards().all(|shard| shard != name.value) {
        let draft = Draft::error(
            format!("unknown shard `{}`", name.value),
            name.span,
            "a shard has the name of its first master",
        );
        context
            .diagnostics
            .add(draft.help_if(did_you_mean(&name.value, shards())));
    }
    name.value.clone()
}

fn read_measure(entry: &Entry, subject: &Subject, context: &mut Context<'_>) -> Vec<WrittenLimit> {
    let measure = match measure_in(entry, subject) {
        Ok(measure) => measure,
        Err(draft) => {
            context.diagnostics.add(*draft);
            return Vec::new();
        }
    };
    let lines = OneOrMany::<String>::from_node(&entry.value, context)
        .into_iter()
        .flat_map(|lines| lines.0);
    let mut limits = Vec::new();
    let allows_all = |text: &str| measure == Measure::Loss && subject.is_whole_run() && text == ANY;
    for line in lines.filter(|line| !allows_all(&line.value)) {
        match parse(&line.value, measure) {
            Ok(mut limit) => {
                limit.line = context.sources.line(line.span);
                limit.text += &subject.suffix();
                limit.subject = subject.clone();
                if line.span.in_file() && context.sources.is_of_library() {
                    limit.author = Author::Library;
                }
                limits.push(WrittenLimit {
                    limit,
                    span: line.span,
                });
            }
            Err(error) => {
                let node = Spanned::new(Value::Text(line.value.clone()), line.span);
                context.parse_error(&node, &line.value, error);
            }
        }
    }
    limits
}

fn measure_in(entry: &Entry, subject: &Subject) -> Result<Measure, Box<Draft>> {
    let Spanned { value: name, span } = &entry.key;
    let fits = |measure: &Measure| {
        (subject.clients.is_none() || measure.is_of_client())
            && (subject.shard.is_none() || measure.is_of_shard())
    };
    let names = Measure::ALL.iter().copied().filter(fits).map(Measure::name);
    let unknown = Draft::error(
        format!("unknown measure `{name}` in [expect]"),
        *span,
        "not a measure",
    );
    let mistake = match (measure_of(name), &entry.value.value) {
        (None, Value::Table(_)) => unknown.help(format!(
            "did you mean [expect.client.{name}] or [expect.shard.{name}]?"
        )),
        (None, _) => unknown.help_if(did_you_mean(name, names)),
        (Some(measure), _) if !fits(&measure) => Draft::error(
            format!("`{name}` has no value{}", subject.suffix()),
            *span,
            "move it to [expect]",
        )
        .help(format!(
            "these have one: {}",
            names.collect::<Vec<_>>().join(", ")
        )),
        (Some(_), Value::Integer(_) | Value::Float(_)) => Draft::error(
            "this expectation has no comparison",
            entry.value.span,
            "only a number",
        )
        .help(USAGE),
        (Some(measure), _) => return Ok(measure),
    };
    Err(Box::new(mistake))
}

const USAGE: &str = "write a statistic, a comparison and a bound, as in \"p(99) < 10s\" or \
                     \"count == 0\"";

pub(super) fn parse(text: &str, measure: Measure) -> Result<Expectation, ParseError> {
    let (comparison, symbol) = comparison(text, USAGE)?;
    let bound_text = text[symbol.end..].trim();
    // Without a statistic, each value must meet the limit.
    let statistic = match (text[..symbol.start].trim(), comparison) {
        ("", Comparison::Greater | Comparison::GreaterOrEqual) => Ok(Statistic::Min),
        ("", Comparison::Equal) if bound_text != "0" => Err(ParseError::new(
            "this expectation has no statistic",
            "expected a statistic",
        )
        .help(USAGE)),
        (written, _) => statistic(written),
    };
    let statistic = statistic.map_err(|error| error.at(0..symbol.start))?;
    let bound_at = text.len() - text[symbol.end..].trim_start().len();
    let bound = bound(bound_text, statistic, measure)
        .map_err(|error| error.shifted(bound_at, bound_text.len()))?;
    Ok(Expectation {
        measure,
        subject: Default::default(),
        author: Default::default(),
        statistic,
        comparison,
        bound,
        text: format!("{} {}", measure.name(), text.trim()),
        line: 0,
    })
}

/// The comparison operator in a text, and its range.
pub(super) fn comparison(
    text: &str,
    usage: &str,
) -> Result<(Comparison, Range<usize>), ParseError> {
    let Some(at) = text.find(['<', '>', '=', '!']) else {
        return Err(ParseError::new(
            "this expectation has no comparison",
            "no comparison operator",
        )
        .help(usage));
    };
    let symbol_length = text[at..]
        .find(|letter: char| !"<>=!".contains(letter))
        .unwrap_or(text.len() - at);
    let range = at..at + symbol_length;
    let comparison = match &text[range.clone()] {
        "<" => Comparison::Less,
        "<=" => Comparison::LessOrEqual,
        "==" => Comparison::Equal,
        ">=" => Comparison::GreaterOrEqual,
        ">" => Comparison::Greater,
        other => {
            let error =
                ParseError::new(format!("unknown comparison `{other}`"), "not a comparison")
                    .at(range.clone());
            return Err(error.help(match other {
                "=" => "did you mean `==`?",
                "=<" => "did you mean `<=`?",
                "=>" => "did you mean `>=`?",
                _ => "known: <, <=, ==, >=, >",
            }));
        }
    };
    Ok((comparison, range))
}

fn statistic(text: &str) -> Result<Statistic, ParseError> {
    const NAMES: &[&str] = &["min", "mean", "median", "p(99)", "max", "count"];
    match text {
        "min" => return Ok(Statistic::Min),
        "mean" | "avg" => return Ok(Statistic::Mean),
        "median" => return Ok(Statistic::Median),
        "max" | "" => return Ok(Statistic::Max),
        "count" => return Ok(Statistic::Count),
        _ => {}
    }
    if let Some(number) = text.strip_prefix('p') {
        let number = number.trim().trim_start_matches('(').trim_end_matches(')');
        if let Ok(percent) = number.trim().parse::<f64>() {
            if (0.0..=100.0).contains(&percent) {
                return Ok(Statistic::Percentile(percent));
            }
            return Err(ParseError::new(
                format!("a percentile of {percent} does not exist"),
                "expected 0 to 100",
            ));
        }
    }
    let error = ParseError::new(format!("unknown statistic `{text}`"), "not a statistic");
    Err(match did_you_mean(text, NAMES.iter().copied()) {
        Some(help) => error.help(help),
        None => error,
    })
}

/// Parses a bound into the unit of [`Expectation::bound`].
fn bound(text: &str, statistic: Statistic, measure: Measure) -> Result<f64, ParseError> {
    if text.is_empty() {
        return Err(ParseError::new(
            "this expectation has no bound",
            "expected a value after the comparison",
        )
        .help(USAGE));
    }
    let counts = statistic == Statistic::Count;
    match measure.unit() {
        Unit::Time | Unit::Share if counts && measure.per() == Per::Run => Err(ParseError::new(
            "`count` does not apply to a measure with one value per run",
            "use min, mean, median, p(..) or max",
        )),
        Unit::Time if counts => number(text, "`count` is compared with a number"),
        Unit::Time => {
            if text == "0" {
                return Ok(0.0);
            }
            Ok(Duration::from_text(text)?.us as f64 / 1000.0)
        }
        Unit::Number | Unit::ByteRate => number(text, "expected a number"),
        Unit::Share => match text.strip_suffix('%') {
            Some(percent) => Ok(number(percent.trim(), "expected a percentage")? / 100.0),
            None => number(text, "expected a fraction such as 0.05 or 5%"),
        },
    }
}

pub(super) fn number(text: &str, label: &str) -> Result<f64, ParseError> {
    let number = text.replace('_', "").parse::<f64>().ok();
    number
        .filter(|number| number.is_finite() && *number >= 0.0)
        .ok_or_else(|| ParseError::new(format!("`{text}` is not a number"), label))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn time(text: &str) -> Result<Expectation, ParseError> {
        parse(text, Measure::FailoverTime)
    }

    #[test]
    fn an_expectation_is_a_statistic_a_comparison_and_a_bound() {
        let expectation = time("p(99) < 10s").unwrap();
        assert_eq!(expectation.statistic, Statistic::Percentile(99.0));
        assert_eq!(expectation.comparison, Comparison::Less);
        assert_eq!(expectation.bound, 10_000.0);
        assert_eq!(expectation.text, "failover-time p(99) < 10s");
        assert_eq!(time("p95<=1.5s").unwrap().bound, 1500.0);
        assert_eq!(time("count >= 1").unwrap().bound, 1.0);
    }

    #[test]
    fn a_bound_is_in_the_unit_of_its_measure() {
        let share = |text| parse(text, Measure::FailedOperations);
        assert_eq!(share("max < 5%").unwrap().bound, 0.05);
        assert_eq!(share("max < 0.05").unwrap().bound, 0.05);
        assert!(share("count == 0").is_err());
        let count = |text| parse(text, Measure::LostAckedWrites);
        assert_eq!(count("max <= 600").unwrap().bound, 600.0);
        assert!(count("max <= 6s").is_err());
        assert!(time("max < 5").is_err());
    }

    #[test]
    fn errors_have_their_position_in_the_line() {
        assert_eq!(time("max = 5s").unwrap_err().range, Some(4..5));
        assert_eq!(time("maximum < 5s").unwrap_err().range, Some(0..8));
        assert_eq!(time("max < 5sek").unwrap_err().range, Some(7..10));
        assert!(time("max 5s").is_err());
        assert!(time("p(101) < 5s").is_err());
        assert!(time("== 5s").is_err());
        assert!(time("max <").is_err());
    }

    #[test]
    fn a_limit_without_a_statistic_is_for_each_value() {
        assert_eq!(time("< 5s").unwrap().statistic, Statistic::Max);
        assert_eq!(time("> 5s").unwrap().statistic, Statistic::Min);
    }
}
