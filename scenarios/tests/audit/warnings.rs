//! A run never refutes what a warning has said before it.

use redrill::internal::TextStyle;

use crate::result::{list, number};
use crate::run::{Run, parse};
use crate::sentences;
use crate::span::Span;

pub(crate) fn check(run: &Run) {
    let drill = parse(&run.case, &run.case.to_string());
    for warning in drill.warnings() {
        let text = warning.render(TextStyle {
            color: false,
            width_columns: 200,
        });
        let Some(line) = sentences::line_of_warning(&text) else {
            continue;
        };
        if sentences::says_cannot_be_met(&text) {
            let limits = list(&run.json["expectations"]);
            let limit = limits
                .iter()
                .find(|limit| number(&limit["line"]) as usize == line)
                .unwrap();
            require!(
                run,
                limit["outcome"] != "met",
                "a limit that cannot be met is met",
                limit["text"]
            );
        }
        if sentences::says_no_failover_is_possible(&text) {
            let steps = (0..)
                .zip(&drill.scenario().steps)
                .filter(|(_, step)| step.line <= line);
            let (index, written) = steps.min_by_key(|(_, step)| line - step.line).unwrap();
            let Some(fault) = run
                .log
                .faults
                .iter()
                .find(|fault| fault.step == Some(index))
            else {
                continue;
            };
            let length_ms = written
                .length_us()
                .map_or(f64::INFINITY, |us| us as f64 / 1000.0);
            let during = Span::new(fault.at, fault.at + length_ms).within(run.log.drill());
            // A warning without names is about the quorum, and so about every master.
            let named = sentences::names(warning.message());
            let mut wins = run.log.wins.iter().filter(|win| during.contains(win.at));
            let fits = !wins.any(|win| named.is_empty() || named.contains(&run.log.name(win.old)));
            require!(
                run,
                fits,
                "an impossible failover happens",
                warning.message()
            );
        }
    }
}
