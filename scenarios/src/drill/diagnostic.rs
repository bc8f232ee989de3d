//! Errors and warnings about a drill, each with its position in the text and a hint.

use std::ops::Range;
use std::sync::Arc;
use std::{fmt, iter};

use annotate_snippets::{Annotation, AnnotationKind, Group, Level, Renderer, Snippet};

use redrill_reports::escape::printable;
use redrill_reports::text::wrapped;
use redrill_sim::limits::TooMany;
use redrill_sim::scenario::caveat::{Bearing, Caveat};

use super::source::{Sources, Span};

/// Line width of messages that are not printed to a terminal, columns.
const PLAIN_WIDTH_COLUMNS: usize = 100;

/// More errors or warnings are only counted.
const MAX_SHOWN: usize = 50;

/// Longer values are marked only at their start, bytes.
const MAX_MARKED: usize = 200;

/// An error or a warning about a drill.
#[derive(Clone, Debug)]
pub struct Diagnostic {
    severity: Severity,
    message: String,
    labels: Vec<Label>,
    help: Option<String>,
    source: Option<SourceText>,
    position: (usize, usize),
}

/// A drill with errors. They are in the order of the file.
#[derive(Clone)]
pub struct InvalidDrill {
    /// At least one.
    pub errors: Vec<Diagnostic>,
    pub warnings: Vec<Diagnostic>,
}

/// Colours and width of text output.
#[derive(Clone, Copy, Debug)]
pub struct TextStyle {
    pub color: bool,
    /// Line width, columns.
    pub width_columns: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Severity {
    Error,
    Warning(Bearing),
}

#[derive(Clone, Debug)]
struct Label {
    bytes: Range<usize>,
    text: String,
}

#[derive(Clone, Debug)]
struct SourceText {
    name: String,
    text: Arc<str>,
}

/// Collects errors and warnings while a drill is read. Reading continues after an error, so that
/// all of them are reported at once.
#[derive(Debug, Default)]
pub(crate) struct Diagnostics {
    found: Vec<Draft>,
}

/// An error or warning whose spans are not yet resolved to source text.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Draft {
    severity: Severity,
    message: String,
    labels: Vec<(Span, String)>,
    help: Option<String>,
}

impl Default for TextStyle {
    fn default() -> Self {
        Self {
            color: false,
            width_columns: PLAIN_WIDTH_COLUMNS,
        }
    }
}

impl Draft {
    pub(crate) fn error(message: impl Into<String>, span: Span, label: impl Into<String>) -> Self {
        Self {
            severity: Severity::Error,
            message: message.into(),
            labels: vec![(span, label.into())],
            help: None,
        }
    }

    pub(crate) fn warning(
        bearing: Bearing,
        message: impl Into<String>,
        span: Span,
        label: impl Into<String>,
    ) -> Self {
        Self {
            severity: Severity::Warning(bearing),
            ..Self::error(message, span, label)
        }
    }

    pub(crate) fn into_warning(self, bearing: Bearing) -> Self {
        let severity = Severity::Warning(bearing);
        Self { severity, ..self }
    }

    /// Adds a label at a second position.
    pub(crate) fn also(mut self, span: Span, label: impl Into<String>) -> Self {
        self.labels.push((span, label.into()));
        self
    }

    /// Adds a hint that says how to fix it.
    pub(crate) fn help(self, help: impl Into<String>) -> Self {
        self.help_if(Some(help.into()))
    }

    pub(crate) fn help_if(mut self, help: Option<String>) -> Self {
        self.help = help;
        self
    }

    fn resolve(self, sources: &Sources) -> Diagnostic {
        let first = self.labels.first().map(|(span, _)| *span);
        let source = first.map(|span| sources.of(span));
        Diagnostic {
            severity: self.severity,
            message: self.message,
            position: first.map_or((0, 0), |span| {
                (usize::from(!span.in_file()), span.range().start)
            }),
            labels: self
                .labels
                .iter()
                // A message can show only one source. Labels in another source are left out.
                .filter(|(span, _)| source == Some(sources.of(*span)))
                .map(|(span, label)| Label {
                    bytes: marked(sources, *span),
                    text: label.clone(),
                })
                .collect(),
            help: self.help,
            source: source.map(|source| SourceText {
                name: source.name.clone(),
                text: Arc::clone(&source.text),
            }),
        }
    }
}

/// The part of a span that a message marks: all, or its first line if it is long.
fn marked(sources: &Sources, span: Span) -> Range<usize> {
    let text = sources.text(span);
    if text.len() <= MAX_MARKED {
        return span.range();
    }
    let start = &text[..text.floor_char_boundary(MAX_MARKED)];
    let line = start.find('\n').unwrap_or(start.len()).max(1);
    span.range().start..span.range().start + line
}

impl Diagnostics {
    pub(crate) fn add(&mut self, draft: Draft) {
        self.found.push(draft);
    }

    /// Whether there are errors; warnings do not count.
    pub(crate) fn any(&self) -> bool {
        self.count() > 0
    }

    /// The number of errors, without warnings.
    pub(crate) fn count(&self) -> usize {
        self.found
            .iter()
            .filter(|draft| draft.severity == Severity::Error)
            .count()
    }

    /// Resolves all spans and sorts by position. Returns the errors and the warnings.
    pub(crate) fn resolve(self, sources: &Sources) -> (Vec<Diagnostic>, Vec<Diagnostic>) {
        let mut resolved: Vec<Diagnostic> = (self.found.into_iter())
            .map(|draft| draft.resolve(sources))
            .collect();
        resolved.sort_by_key(|diagnostic| diagnostic.position);
        (resolved.into_iter()).partition(|diagnostic| diagnostic.severity == Severity::Error)
    }
}

impl Diagnostic {
    /// An error without a position, such as an unreadable file.
    pub(crate) fn without_position(message: impl Into<String>, help: impl Into<String>) -> Self {
        Self {
            severity: Severity::Error,
            message: message.into(),
            labels: Vec::new(),
            help: Some(help.into()),
            source: None,
            position: (0, 0),
        }
    }

    /// A warning without a position.
    pub(crate) fn warning_without_position(
        bearing: Bearing,
        message: impl Into<String>,
        help: impl Into<String>,
    ) -> Self {
        Self {
            severity: Severity::Warning(bearing),
            ..Self::without_position(message, help)
        }
    }

    /// The message in one line, without position and hint.
    #[must_use]
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Its line in the drill, from 1. `None` if it is about no line, or about another file.
    #[must_use]
    pub fn line(&self) -> Option<usize> {
        let (0, offset) = self.position else {
            return None;
        };
        let before = self.source.as_ref()?.text.as_bytes().get(..offset)?;
        Some(1 + before.iter().filter(|byte| **byte == b'\n').count())
    }

    /// For a page: all that it says, without the text of the drill, which can have passwords.
    #[must_use]
    pub fn sentences(&self) -> String {
        let line = self
            .line()
            .map(|line| format!("Line {line} of the drill: "));
        let marks = self.labels.iter().map(|label| &label.text);
        let more: String = marks
            .chain(&self.help)
            .map(|text| format!(" ({text})"))
            .collect();
        format!("{}{}{more}.", line.unwrap_or_default(), self.message)
    }

    /// For a warning that weakens the result of a run.
    pub(crate) fn caveat(&self) -> Option<Caveat> {
        let Severity::Warning(Bearing::Weakens(kind)) = self.severity else {
            return None;
        };
        let place = self.line().map_or_else(
            || "In the drill".to_owned(),
            |line| format!("In line {line}"),
        );
        let words = format!("{place}, {}.", self.message);
        Some(Caveat { kind, words })
    }

    /// The way out.
    #[must_use]
    pub fn hint(&self) -> Option<&str> {
        self.help
            .as_deref()
            .or_else(|| Some(&self.labels.first()?.text))
    }

    /// The first messages of a list as text, and how many there are in addition.
    #[must_use]
    pub fn render_list(all: &[Self], style: TextStyle) -> String {
        let first = all.iter().take(MAX_SHOWN);
        let mut text: String = first.map(|one| one.render(style) + "\n").collect();
        if let Some(more @ 1..) = all.len().checked_sub(MAX_SHOWN) {
            text.push_str(&format!("and {more} more\n"));
        }
        text
    }

    /// The message with the source lines it refers to.
    #[must_use]
    pub fn render(&self, style: TextStyle) -> String {
        let level = match self.severity {
            Severity::Error => Level::ERROR,
            Severity::Warning(_) => Level::WARNING,
        };
        // The renderer indents the further lines of a text, but does not wrap it.
        let wrap = |text: &str, start: &str| {
            let width = style.width_columns.saturating_sub(start.len());
            let lines: Vec<String> = text.lines().map(|line| wrapped(line, width)).collect();
            printable(&lines.join("\n")).into_owned()
        };
        let title = level.primary_title(wrap(&self.message, "warning: "));
        let help = self
            .help
            .iter()
            .map(|help| Level::HELP.message(wrap(help, "1234 = help: ")));
        let group = Group::with_title(title)
            .elements(self.snippet())
            .elements(help);
        let renderer = if style.color {
            Renderer::styled()
        } else {
            Renderer::plain()
        };
        renderer.term_width(style.width_columns).render(&[group]) + "\n"
    }

    /// The lines that have a label. The renderer would index all lines of a file.
    fn snippet(&self) -> Option<Snippet<'_, Annotation<'_>>> {
        let SourceText { name, text } = self.source.as_ref()?;
        let start = self.labels.iter().map(|label| label.bytes.start).min()?;
        let end = self.labels.iter().map(|label| label.bytes.end).max()?;
        let (before, after) = (text.get(..start)?, text.get(end..)?);
        let first = before.rfind('\n').map_or(0, |line_end| line_end + 1);
        let last = end
            + after
                .find('\n')
                .map_or(after.len(), |line_end| line_end + 1);
        let kinds =
            iter::once(AnnotationKind::Primary).chain(iter::repeat(AnnotationKind::Context));
        let annotations = kinds
            .zip(&self.labels)
            .map(|(kind, Label { bytes, text })| {
                kind.span(bytes.start - first..bytes.end - first)
                    .label(text)
            });
        let snippet = Snippet::source(&text[first..last])
            .path(name)
            .line_start(1 + before.matches('\n').count());
        Some(snippet.annotations(annotations))
    }
}

impl InvalidDrill {
    /// At least one error.
    pub(crate) fn new(errors: Vec<Diagnostic>, warnings: Vec<Diagnostic>) -> Self {
        Self { errors, warnings }
    }

    pub(crate) fn one(diagnostic: Diagnostic) -> Self {
        Self::new(vec![diagnostic], Vec::new())
    }

    /// All errors with the source lines they refer to, and their number.
    #[must_use]
    pub fn render(&self, style: TextStyle) -> String {
        let mut text = Diagnostic::render_list(&self.errors, style);
        text.push_str(&match self.errors.len() {
            1 => "1 error".to_owned(),
            count => format!("{count} errors"),
        });
        text
    }
}

impl From<TooMany> for InvalidDrill {
    fn from(error: TooMany) -> Self {
        let message = format!(
            "{}, at most {} are supported",
            error.problem(),
            error.limit.most
        );
        Self::one(Diagnostic::without_position(message, error.limit.way_out))
    }
}

impl fmt::Display for Diagnostic {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl std::error::Error for Diagnostic {}

impl fmt::Display for InvalidDrill {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "invalid drill\n{}",
            printable(&self.render(TextStyle::default()))
        )
    }
}

redrill_sim::debug_as_display!(InvalidDrill);

impl std::error::Error for InvalidDrill {}

/// For the command. Any release may change these.
#[doc(hidden)]
impl InvalidDrill {
    /// The error for a file that cannot be read.
    pub fn about_file(shown: &str, why: &str) -> Self {
        Self::one(Diagnostic::without_position(
            format!("cannot read {shown}: {why}"),
            "check that it is a readable text file",
        ))
    }

    /// A running server that cannot be asked.
    pub fn about_server(address: &str, why: &str) -> Self {
        let is_about = |words: &[&str]| words.iter().any(|word| why.contains(word));
        let help = if is_about(&["NOAUTH", "WRONGPASS", "NOPERM", "ERR AUTH"]) {
            "give the password in REDISCLI_AUTH or with --askpass, and the user with --user"
        } else if is_about(&["BUSY"]) {
            "a script blocks this node. `redrill explain node-busy` has the ways out"
        } else if is_about(&["CertificateRequired", "HandshakeFailure"]) {
            "the server wants a client certificate: use --cert and --key"
        } else if is_about(&["UnknownIssuer", "UnsupportedCertVersion", "NotValidForName"]) {
            "use --cacert with the certificate of the authority that signed that of the server"
        } else {
            "check the address, and whether the server needs --tls. If it is down, ask another node"
        };
        Self::one(Diagnostic::without_position(
            format!("{address}: {why}"),
            help,
        ))
    }

    /// An error that is about no line of a file.
    pub fn with_help(message: String, help: &str) -> Self {
        Self::one(Diagnostic::without_position(message, help))
    }

    /// An error in these bytes of a text. `shown` is the name of that text in messages.
    pub fn in_text(
        shown: &str,
        text: &str,
        bytes: Range<usize>,
        message: &str,
        label: &str,
        help: &str,
    ) -> Self {
        let mut sources = Sources::default();
        let whole = sources.add(shown, &super::pasted_passwords::hidden(text));
        let span = whole.part(&super::tree::non_empty_range(text, bytes));
        let mut diagnostics = Diagnostics::default();
        diagnostics.add(Draft::error(message, span, label).help(help));
        let (errors, warnings) = diagnostics.resolve(&sources);
        Self::new(errors, warnings)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn any_part_of_any_text_can_be_marked(
            parts in proptest::collection::vec("[a \\t\\r\\né漢🦀\\u{301}\\u{1b}]{0,4}|[a \\t漢\\u{301}]{0,150}", 5),
            width_columns in 0..120_usize,
        ) {
            let mut sources = Sources::default();
            let whole = sources.add("mine.toml", &parts.concat());
            let offset = |count: usize| parts[..count].concat().len();
            let draft = Draft::error("wrong", whole.part(&(offset(1)..offset(2))), "here")
                .also(whole.part(&(offset(3)..offset(4))), "and here");
            let text = draft.resolve(&sources).render(TextStyle { color: false, width_columns });
            let line = 1 + parts[0].matches('\n').count();
            prop_assert!(text.contains("and here"), "{text}");
            prop_assert!(parts[1].is_empty() || text.contains(&format!("mine.toml:{line}:")), "{text}");
        }
    }
}
