//! Reads the limits of `--expect`.

use redrill_reports::rehearsal::limits::{Limit, Limited};

/// Reads a list such as `outage < 30s, loss <= 1s`.
///
/// # Errors
/// What is wrong, and an example.
pub fn parse_limits(text: &str) -> Result<Vec<Limit>, String> {
    let each = text.split(',').map(str::trim).map(|text| {
        limit(text).ok_or_else(|| {
            format!(
                "`{text}` is no limit of a rehearsal. Write, for example, 'outage < 30s, loss <= 1s' or 'lost-acked-writes == 0'"
            )
        })
    });
    each.collect()
}

fn limit(text: &str) -> Option<Limit> {
    let (name, rest) = text.split_at(text.find(['<', '='])?);
    let name = name.trim().trim_end_matches(" max").trim();
    let (comparison, bound) = ["<=", "==", "<", "="]
        .into_iter()
        .find_map(|it| Some((it, rest.strip_prefix(it)?.trim())))?;
    let (of, comparison, bound) = match (name, comparison, bound) {
        ("outage" | "coverage-gap", ..) => (Limited::Outage, comparison, bound),
        ("loss", ..) => (Limited::Loss, comparison, bound),
        // A rehearsal has its own clients, so no other number of writes says anything about yours.
        ("lost-acked-writes", "<", "1") | ("lost-acked-writes", "<=" | "==" | "=", "0") => {
            (Limited::Loss, "==", "0")
        }
        _ => return None,
    };
    let bound_ms = match bound {
        "0" | "none" => 0.0,
        time => crate::drill::duration(time)?.as_secs_f64() * 1000.0,
    };
    let is_inclusive = comparison != "<";
    (is_inclusive || bound_ms > 0.0).then(|| Limit {
        text: text.to_owned(),
        of,
        bound_ms,
        is_inclusive,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_are_upper_bounds_with_a_unit() {
        let read = |text| {
            parse_limits(text)
                .map(|all| Vec::from_iter(all.iter().map(|it| (it.bound_ms, it.is_inclusive))))
        };
        assert_eq!(
            read("outage<30s, loss = 0"),
            Ok(vec![(30_000.0, false), (0.0, true)])
        );
        for wrong in ["", "outage > 3s", "outage < 30", "latency < 1s", "loss < 0"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
