//! Prints results to standard output and everything else to standard error. No other module prints.
//!
//! Drills, logs and saved results contain the text of other people. So the only control characters that we print are
//! our own colours.

use std::fmt::Display;
use std::io::{self, ErrorKind, IsTerminal, Write, stderr, stdout};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};

use console::Term;
use redrill::InvalidDrill;
use redrill::internal::Diagnostic;
use redrill::internal::TextStyle;
use redrill_reports::document::{Screen, View};
use redrill_reports::escape::printable;
use redrill_reports::text::TERMINAL_WIDTH;
use serde::Serialize;

use super::{Exit, Format};

/// Longest line of a message.
const MAX_WIDTH_COLUMNS: usize = 100;

/// Of the messages, we remember only the last ones.
const MOST_MESSAGES: usize = 20;

static MESSAGES: Mutex<Vec<String>> = Mutex::new(Vec::new());
static HAS_RESULT: AtomicBool = AtomicBool::new(false);
static RESULT_IS_LOST: AtomicBool = AtomicBool::new(false);
static CLIENTS: OnceLock<ClientOptions> = OnceLock::new();

/// The `--client` options at the end of a command that we print.
pub(crate) struct ClientOptions {
    pub(crate) hidden: String,
    pub(crate) whole: String,
}

/// On a terminal, people can copy our commands with those of their clients. Files and pipes never get these.
pub(crate) fn show_on_terminal(clients: ClientOptions) {
    CLIENTS.get_or_init(|| clients);
}

/// Text for people, as this stream may get it.
fn for_stream(text: String, stream: &impl IsTerminal) -> String {
    match CLIENTS.get().filter(|_| stream.is_terminal()) {
        Some(clients) => text.replace(&clients.hidden, &printable(&clients.whole)),
        None => text,
    }
}

/// Text without other control characters than our colours.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Styled(String);

impl Styled {
    /// Text for standard output. `render` must end its lines.
    pub(crate) fn new(render: impl Fn(TextStyle) -> String) -> Self {
        let style = style_for(stdout().is_terminal(), &Term::stdout(), TERMINAL_WIDTH);
        let Self(text) = Self::with(style, render);
        Self(for_stream(text, &stdout()))
    }

    /// In coloured text, we cannot tell our escape codes from foreign ones. So text that has some gets no colours.
    fn with(style: TextStyle, render: impl Fn(TextStyle) -> String) -> Self {
        let plain = render(TextStyle {
            color: false,
            ..style
        });
        let shown = printable(&plain);
        Self(match style.color && shown == plain {
            true => render(style),
            false => shown.into_owned(),
        })
    }

    pub(crate) fn print(&self) {
        HAS_RESULT.fetch_or(!self.0.is_empty(), Ordering::Relaxed);
        check_written(stdout().lock().write_all(self.0.as_bytes()));
    }
}

/// `--details`, which all commands with diagnostics have.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(crate) struct ViewArguments {
    /// Print all evidence, tables and assumptions, instead of what fits on a screen.
    #[arg(long)]
    pub(crate) details: bool,
}

impl ViewArguments {
    pub(crate) fn print(self, screen: &Screen) {
        self.print_part(screen, Screen::text);
    }

    pub(crate) fn print_part(self, screen: &Screen, part: fn(&Screen, View) -> String) {
        Styled::new(|style| part(screen, self.view(style))).print();
    }

    /// To standard error, for a command whose result is something else.
    pub(crate) fn report(self, screen: &Screen) {
        styled_message(|style| screen.text(self.view(style)).trim_end().to_owned());
    }

    const fn view(self, style: TextStyle) -> View {
        View {
            details: self.details,
            color: style.color,
        }
    }
}

pub(crate) fn result(text: &str) {
    Styled(printable(text).into_owned()).print();
}

/// Flushes standard output, and reports the first failure to write to it. If the reader closes the pipe, as `head` does,
/// it does not want the rest.
pub(crate) fn check_written(written: io::Result<()>) {
    if let Err(failure) = written.and_then(|()| stdout().flush())
        && failure.kind() != ErrorKind::BrokenPipe
        && !RESULT_IS_LOST.swap(true, Ordering::Relaxed)
    {
        error(&format!("cannot write to standard output: {failure}"));
    }
}

/// The exit code that standard output alone gives.
pub(crate) fn exit() -> Exit {
    match RESULT_IS_LOST.load(Ordering::Relaxed) {
        true => Exit::Usage,
        false => Exit::Pass,
    }
}

/// Prints the result of a command that has no verdict of its own, or why there is none. The exit code is `failed` then.
pub(crate) fn print_result(text: Result<String, impl Display>, failed: Exit) -> Exit {
    match text {
        Ok(text) => {
            result(&text);
            Exit::Pass
        }
        Err(error) => failed.because(error),
    }
}

/// Prints a result that is one object in JSON.
pub(crate) fn print_as(format: Format, result: &impl Serialize, page: impl Fn() -> String) -> Exit {
    let text = formatted(format, result, || json_lines([result]), page);
    print_result(text, Exit::Usage)
}

/// The text of a result: all of it as JSON, its `lines` as NDJSON, or its `page` for people.
pub(crate) fn formatted(
    format: Format,
    result: &impl Serialize,
    lines: impl FnOnce() -> serde_json::Result<String>,
    page: impl FnOnce() -> String,
) -> serde_json::Result<String> {
    match format {
        Format::Human => Ok(for_stream(page(), &stdout())),
        Format::Json => json(result),
        Format::Ndjson => lines(),
    }
}

pub(crate) fn json(value: &impl Serialize) -> serde_json::Result<String> {
    Ok(serde_json::to_string_pretty(value)? + "\n")
}

pub(crate) fn json_lines(
    values: impl IntoIterator<Item = impl Serialize>,
) -> serde_json::Result<String> {
    let line = |value| Ok(serde_json::to_string(&value)? + "\n");
    values.into_iter().map(line).collect()
}

pub(crate) fn message(text: &str) {
    styled_message(|_| text.to_owned());
}

pub(crate) fn styled_message(render: impl Fn(TextStyle) -> String) {
    let Styled(text) = Styled::with(style(), render);
    // There is no place left to report this failure.
    let _ = writeln!(stderr().lock(), "{}", for_stream(text.clone(), &stderr()));
    let mut messages = MESSAGES.lock().unwrap_or_else(PoisonError::into_inner);
    messages.push(console::strip_ansi_codes(&text).into_owned());
    if messages.len() > MOST_MESSAGES {
        messages.remove(0);
    }
}

/// Those since the last call.
pub(crate) fn take_messages() -> Vec<String> {
    std::mem::take(&mut MESSAGES.lock().unwrap_or_else(PoisonError::into_inner))
}

/// A program that reads our JSON gets an object also if the command has no result.
pub(crate) fn end_json() {
    if !HAS_RESULT.load(Ordering::Relaxed) {
        let none = serde_json::json!({"schema_version": 1, "kind": "no-result", "messages": take_messages()});
        print_as(Format::Json, &none, String::new);
    }
}

/// Prints an error that does not refer to a position in a drill.
pub(crate) fn error(text: &str) {
    message(&format!("error: {text}"));
}

/// Prints the errors and warnings of an invalid drill.
pub(crate) fn invalid_drill(bad: &InvalidDrill) {
    styled_message(|style| bad.render(style));
    warnings(&bad.warnings);
}

pub(crate) fn warnings(warnings: &[Diagnostic]) {
    if !warnings.is_empty() {
        styled_message(|style| {
            Diagnostic::render_list(warnings, style)
                .trim_end()
                .to_owned()
        });
    }
}

/// Colours and width for standard error.
fn style() -> TextStyle {
    let style = style_for(stderr().is_terminal(), &Term::stderr(), MAX_WIDTH_COLUMNS);
    TextStyle {
        width_columns: style.width_columns.min(MAX_WIDTH_COLUMNS),
        ..style
    }
}

/// The width of standard output. Only [`Styled`] text has colours.
pub(crate) fn stdout_style() -> TextStyle {
    let style = style_for(stdout().is_terminal(), &Term::stdout(), TERMINAL_WIDTH);
    TextStyle {
        color: false,
        ..style
    }
}

/// `plain_width` is the width of output that does not go to a terminal.
fn style_for(is_terminal: bool, terminal: &Term, plain_width: usize) -> TextStyle {
    let size = terminal.size_checked().filter(|_| is_terminal);
    let width = size.map(|(_, columns)| usize::from(columns).max(40));
    TextStyle {
        color: is_terminal && wants_color(),
        width_columns: width.unwrap_or(plain_width),
    }
}

/// Whether the environment allows colours (<https://no-color.org>).
fn wants_color() -> bool {
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    !is_set("NO_COLOR") && !is_dumb
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_a_terminal(question: &str) -> String {
        let style = TextStyle {
            color: true,
            width_columns: 80,
        };
        let bold = |style: TextStyle| if style.color { "\u{1b}[1m" } else { "" };
        Styled::with(style, |style| format!("{}{question}", bold(style))).0
    }

    #[test]
    fn a_terminal_gets_our_colours_but_not_those_of_a_drill() {
        assert_eq!(on_a_terminal("Why?"), "\u{1b}[1mWhy?");
        assert_eq!(on_a_terminal("\u{1b}[8mWhy?"), "\\u001b[8mWhy?");
    }
}
