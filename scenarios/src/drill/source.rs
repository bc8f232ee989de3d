//! Positions in the texts that a drill is read from: the file, `--set` arguments, and trace files.

use std::ops::Range;
use std::sync::Arc;

use redrill_sim::scenario::passwords;

/// A byte range in one of the [`Sources`] of a drill.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Span {
    source: u16,
    start: usize,
    end: usize,
}

/// A value and its position.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Spanned<T> {
    pub(crate) value: T,
    pub(crate) span: Span,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Source {
    /// The name in messages.
    pub(crate) name: String,
    /// As messages show it: each byte of a password is a `*`, so that all positions stay.
    pub(crate) text: Arc<str>,
    pub(super) written: Arc<str>,
}

/// All texts that a drill is read from. The first one is the drill file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Sources {
    texts: Vec<Source>,
    /// Where the lines of the drill file start.
    lines: Vec<usize>,
}

impl Span {
    pub(crate) fn range(self) -> Range<usize> {
        self.start..self.end
    }

    /// A part of this span. `range` is relative to its start and is cut off at its end.
    pub(crate) fn part(self, range: &Range<usize>) -> Self {
        Self {
            source: self.source,
            start: (self.start + range.start).min(self.end),
            end: (self.start + range.end).min(self.end),
        }
    }

    /// Whether it is in the drill file, and not in a `--set` or a trace.
    pub(crate) fn in_file(self) -> bool {
        self.source == 0
    }
}

impl<T> Spanned<T> {
    pub(crate) fn new(value: T, span: Span) -> Self {
        Self { value, span }
    }
}

impl Sources {
    /// Adds a text and returns the span of the whole text.
    pub(crate) fn add(&mut self, name: impl Into<String>, text: &str) -> Span {
        if self.texts.is_empty() {
            let breaks = text.match_indices('\n').map(|(at, _)| at + 1);
            self.lines = std::iter::once(0).chain(breaks).collect();
        }
        let name = name.into();
        let passwords = match name.as_str() {
            "--set" => passwords::in_override(text),
            _ => passwords::in_toml(text),
        };
        let written: Arc<str> = text.into();
        let star = |byte| if byte == b'\n' { '\n' } else { '*' };
        let shown = match passwords.is_empty() {
            true => Arc::clone(&written),
            false => {
                passwords::replace(text, &passwords, |it| it.bytes().map(star).collect()).into()
            }
        };
        self.texts.push(Source {
            name,
            text: shown,
            written,
        });
        Span {
            source: (self.texts.len() - 1) as u16,
            start: 0,
            end: text.len(),
        }
    }

    /// A text that is no TOML can be a script or a `redis.conf`, which have their passwords in other places. Lines that
    /// look like TOML stay, so that their mistakes can be seen.
    pub(crate) fn hide_pasted_passwords(&mut self) {
        for source in &mut self.texts {
            let hidden = super::pasted_passwords::hidden(&source.text);
            let lines = source
                .text
                .split_inclusive('\n')
                .zip(hidden.split_inclusive('\n'));
            let shown =
                lines.map(|(line, hidden)| if line.contains(" = ") { line } else { hidden });
            source.text = shown.collect::<String>().into();
        }
    }

    /// Whether the drill file is one of the library.
    pub(crate) fn is_of_library(&self) -> bool {
        let file = self.texts.first();
        file.is_some_and(|file| super::library::is_of_library(&file.name, &file.written))
    }

    pub(crate) fn of(&self, span: Span) -> &Source {
        &self.texts[usize::from(span.source)]
    }

    /// The text of a span.
    pub(crate) fn text(&self, span: Span) -> &str {
        self.of(span).written.get(span.range()).unwrap_or_default()
    }

    /// The line number where a span starts, counted from 1; 0 if it is not in the drill file.
    pub(crate) fn line(&self, span: Span) -> usize {
        match span.in_file() {
            true => self.lines.partition_point(|start| *start <= span.start),
            false => 0,
        }
    }
}
