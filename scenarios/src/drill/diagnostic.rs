//! Errors and warnings about a drill, each with its position in the text and a hint.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use miette::{
    GraphicalReportHandler, GraphicalTheme, LabeledSpan, MietteError, MietteSpanContents,
    SourceCode, SourceSpan, SpanContents,
};
use tiny_sort::stable::sort_by_key;

use redrill_reports::escape::printable;
use redrill_sim::limits::TooMany;

use super::source::{Sources, Span};

/// Line width of messages that are not printed to a terminal, columns.
const PLAIN_WIDTH_COLUMNS: usize = 100;

/// More errors or warnings are only counted.
const MAX_SHOWN: usize = 50;

/// Longer lines are shown in part, bytes.
const MAX_LINE: usize = 400;

/// Longer values are marked only at their start, bytes.
const MAX_MARKED: usize = 200;

/// An error or a warning about a drill.
#[derive(Clone, Debug)]
pub struct Diagnostic {
    severity: miette::Severity,
    message: String,
    labels: Vec<LabeledSpan>,
    help: Option<String>,
    source: Option<WholeLines>,
    position: (usize, usize),
}

/// A drill with errors. They are in the order of the file.
#[derive(Clone)]
pub struct InvalidDrill {
    /// At least one.
    pub errors: Vec<Diagnostic>,
    pub warnings: Vec<Diagnostic>,
    /// The same as `errors`.
    #[doc(hidden)]
    #[deprecated(since = "0.2.0", note = "is now called `errors`")]
    pub mistakes: Vec<Diagnostic>,
}

/// Colours and width of text output.
#[derive(Clone, Copy, Debug)]
pub struct TextStyle {
    pub color: bool,
    /// Line width, columns.
    pub width_columns: usize,
}

/// Source code for miette that shows exactly the lines of a span, without context lines.
#[derive(Clone, Debug)]
struct WholeLines {
    name: String,
    text: Arc<str>,
}

impl SourceCode for WholeLines {
    fn read_span<'a>(
        &'a self,
        span: &SourceSpan,
        lines_before: usize,
        _lines_after: usize,
    ) -> Result<Box<dyn SpanContents<'a> + 'a>, MietteError> {
        let text = &*self.text;
        let (first, last) = (span.offset(), span.offset() + span.len());
        let (Some(before), Some(after)) = (text.get(..first), text.get(last..)) else {
            return Err(MietteError::OutOfBounds);
        };
        // Of a long line, only the part around the span.
        let from = before.floor_char_boundary(first.saturating_sub(MAX_LINE));
        let to = after.floor_char_boundary(MAX_LINE);
        let whole_start = before.rfind('\n').map_or(0, |at| at + 1);
        let line_start = whole_start.max(from);
        let line_end = last + after[..to].find(['\r', '\n']).unwrap_or(to);
        // A call without context lines asks for the position of the span itself.
        let column = match lines_before {
            0 => before[whole_start..].chars().count(),
            _ => 0,
        };
        let lines = &text[line_start..line_end];
        Ok(Box::new(MietteSpanContents::new_named(
            self.name.clone(),
            lines.as_bytes(),
            (line_start, lines.len()).into(),
            before.matches('\n').count(),
            column,
            lines.matches('\n').count() + 1,
        )))
    }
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
    severity: miette::Severity,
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
            severity: miette::Severity::Error,
            message: message.into(),
            labels: vec![(span, label.into())],
            help: None,
        }
    }

    pub(crate) fn warning(
        message: impl Into<String>,
        span: Span,
        label: impl Into<String>,
    ) -> Self {
        Self {
            severity: miette::Severity::Warning,
            ..Self::error(message, span, label)
        }
    }

    pub(crate) fn into_warning(self) -> Self {
        let severity = miette::Severity::Warning;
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
                .map(|(span, label)| LabeledSpan::at(marked(sources, *span), label))
                .collect(),
            help: self.help,
            source: source.map(|source| WholeLines {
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
            .filter(|draft| draft.severity == miette::Severity::Error)
            .count()
    }

    /// Resolves all spans and sorts by position. Returns the errors and the warnings.
    pub(crate) fn resolve(self, sources: &Sources) -> (Vec<Diagnostic>, Vec<Diagnostic>) {
        let mut resolved: Vec<Diagnostic> = (self.found.into_iter())
            .map(|draft| draft.resolve(sources))
            .collect();
        sort_by_key(&mut resolved, |diagnostic| diagnostic.position);
        (resolved.into_iter())
            .partition(|diagnostic| diagnostic.severity == miette::Severity::Error)
    }
}

impl Diagnostic {
    /// An error without a position, such as an unreadable file.
    pub(crate) fn without_position(message: impl Into<String>, help: impl Into<String>) -> Self {
        Self {
            severity: miette::Severity::Error,
            message: message.into(),
            labels: Vec::new(),
            help: Some(help.into()),
            source: None,
            position: (0, 0),
        }
    }

    /// A warning without a position.
    pub(crate) fn warning_without_position(
        message: impl Into<String>,
        help: impl Into<String>,
    ) -> Self {
        Self {
            severity: miette::Severity::Warning,
            ..Self::without_position(message, help)
        }
    }

    /// The message in one line, without position and hint.
    #[must_use]
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Its line in the drill, from 1. `None` if it is about no line, or about another file.
    #[doc(hidden)]
    #[must_use]
    pub fn line(&self) -> Option<usize> {
        let (0, offset) = self.position else {
            return None;
        };
        let before = self.source.as_ref()?.text.as_bytes().get(..offset)?;
        Some(1 + before.iter().filter(|byte| **byte == b'\n').count())
    }

    /// The way out.
    #[doc(hidden)]
    #[must_use]
    pub fn hint(&self) -> Option<&str> {
        self.help
            .as_deref()
            .or_else(|| self.labels.first()?.label())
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
        let theme = if style.color {
            GraphicalTheme::unicode()
        } else {
            GraphicalTheme::unicode_nocolor()
        };
        let mut text = String::new();
        let handler = GraphicalReportHandler::new_themed(theme)
            .with_width(style.width_columns)
            .with_word_splitter(textwrap::WordSplitter::NoHyphenation)
            .with_context_lines(1);
        // Writing to a string does not fail.
        let _ = handler.render_report(&mut text, self);
        text
    }
}

impl InvalidDrill {
    /// At least one error.
    #[allow(deprecated, reason = "the old field keeps its content")]
    pub(crate) fn new(errors: Vec<Diagnostic>, warnings: Vec<Diagnostic>) -> Self {
        Self {
            mistakes: errors.clone(),
            errors,
            warnings,
        }
    }

    pub(crate) fn one(diagnostic: Diagnostic) -> Self {
        Self::new(vec![diagnostic], Vec::new())
    }

    /// The error for a file that cannot be read.
    #[must_use]
    pub fn about_file(shown: &str, why: &str) -> Self {
        Self::one(Diagnostic::without_position(
            format!("cannot read {shown}: {why}"),
            "check that it is a readable text file",
        ))
    }

    /// A running server that cannot be asked.
    #[must_use]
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

impl miette::Diagnostic for Diagnostic {
    fn severity(&self) -> Option<miette::Severity> {
        Some(self.severity)
    }

    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        let help = self.help.as_ref()?;
        Some(Box::new(help))
    }

    fn source_code(&self) -> Option<&dyn SourceCode> {
        let source = self.source.as_ref()?;
        Some(source)
    }

    fn labels(&self) -> Option<Box<dyn Iterator<Item = LabeledSpan> + '_>> {
        if self.labels.is_empty() {
            return None;
        }
        Some(Box::new(self.labels.iter().cloned()))
    }
}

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
