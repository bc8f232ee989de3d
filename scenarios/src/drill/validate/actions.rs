//! Finds the fault that a table names, and reads it.

use redrill_sim::fault::syntax::{Lasts, Syntax};
use redrill_sim::fault::{FAULTS, StepAction};
use redrill_sim::words::list;

use super::Checker;
use super::values::KeyReader;
use crate::drill::diagnostic::Draft;
use crate::drill::selector::Names;
use crate::drill::source::{Span, Spanned};
use crate::drill::tree::Table;

pub(super) struct Action {
    pub(super) syntax: &'static Syntax,
    pub(super) span: Span,
    /// The position of the key that says how long it lasts, if there is one.
    pub(super) length: Option<Span>,
    /// `None` if a key is invalid.
    pub(super) value: Option<StepAction>,
}

/// Reports a table without an action or with several. `what` is its name in messages.
pub(super) fn action(
    table: &Table,
    what: &str,
    whole: Span,
    names: &Names<'_>,
    checker: &mut Checker<'_, '_>,
) -> Option<Action> {
    let span_of = |key| table.get(key).map(|entry| entry.value.span);
    let mut given = FAULTS
        .iter()
        .filter_map(|it| Some((it, span_of(it.syntax.name())?)));
    let Some((fault, span)) = given.next() else {
        let all: Vec<&str> = FAULTS.iter().map(|fault| fault.syntax.name()).collect();
        checker.add(
            Draft::error(
                format!("this {what} has no action"),
                whole,
                "missing action",
            )
            .help(format!("add one of {}", all.join(", "))),
        );
        return None;
    };
    let syntax = &fault.syntax;
    if let Some((other, second)) = given.next() {
        checker.add(
            Draft::error(
                format!("this {what} has two actions"),
                second,
                other.syntax.name(),
            )
            .also(span, syntax.name())
            .help(format!("write one {what} for each action")),
        );
    }
    report_misplaced_keys(table, syntax, checker);
    let reader = KeyReader {
        fault: Spanned::new(syntax.name(), span),
        usage: format!("write {}", syntax.example.replace('\n', " and ")),
        names,
    };
    let mut value = reader.read(table, syntax.keys, fault.read, checker);
    if let Some(action) = &mut value {
        super::programs::fit(action, span, names.clients, checker);
    }
    Some(Action {
        syntax,
        span,
        length: span_of("for").or(span_of(syntax.length_key())),
        value,
    })
}

/// Reports keys that belong to other faults.
fn report_misplaced_keys(table: &Table, syntax: &Syntax, checker: &mut Checker<'_, '_>) {
    for entry in &table.entries {
        let key = entry.key.value.as_str();
        let has_key = |syntax: &&Syntax| syntax.keys[1..].iter().any(|it| it.name == key);
        let owners = FAULTS.iter().map(|fault| &fault.syntax).filter(has_key);
        let owners: Vec<String> = owners.map(|it| format!("`{}`", it.name())).collect();
        let label = if key == "for" && syntax.lasts == Lasts::Never {
            "only for an action that can be undone".to_owned()
        } else if !owners.is_empty() && !has_key(&syntax) {
            format!("only for {}", list(&owners))
        } else {
            continue;
        };
        let message = format!("`{key}` cannot be combined with `{}`", syntax.name());
        checker.add(Draft::error(message, entry.value.span, label));
    }
}
