//! What people read about a result, before it has a format.
//!
//! Each result selects what to say, and builds a [`Document`]. The renderers for terminals, Markdown and pages select nothing:
//! they show each block. So a format cannot lack a warning that another one has. A page adds pictures and further tables.

mod markdown;
mod screen;
#[cfg(test)]
mod screen_tests;
mod steps;
mod terminal;

use crate::diagnostics::{RealNames, Sentence, Tone};
use crate::text::table::Table;

pub use screen::{Screen, View, WrittenFile};

#[derive(Clone, Debug, Default)]
pub struct Document {
    pub sections: Vec<Section>,
    /// What people read for its nodes.
    pub names: RealNames,
}

/// It is left out if it has neither blocks nor a tag.
#[derive(Clone, Debug)]
pub struct Section {
    /// That of a diagnostic, such as `problem[no-replica]`.
    pub tag: Option<(Tone, String)>,
    /// It may be empty.
    pub title: Sentence,
    pub blocks: Vec<Block>,
}

#[derive(Clone, Debug)]
pub enum Block {
    Paragraph(Sentence),
    /// Each item begins a line.
    List(Vec<Sentence>),
    /// A warning about data, or what not to do.
    Caution(Sentence),
    /// A moment of a story. A page shows the cluster at `done_ms`.
    Event {
        at_ms: f64,
        done_ms: f64,
        text: Sentence,
    },
    /// What to type into a shell, after a prompt.
    Command(String),
    /// Paths, commands and lines of files. They are never wrapped.
    Code(String),
    /// What a user's program has printed.
    Output(Vec<String>),
    /// If it is too wide for a terminal, each of its pieces repeats the first `keys` columns.
    Table {
        table: Table<Sentence>,
        keys: usize,
    },
    Indented(Vec<Self>),
    /// In a terminal, all lines of the blocks begin at `column`, and the first has the label before it.
    Labelled {
        label: Sentence,
        column: usize,
        blocks: Vec<Self>,
    },
    /// Pages and Markdown show only the title at first. A terminal shows only the blocks.
    Folded(&'static str, Vec<Self>),
}

impl Document {
    /// With the names of the drill.
    pub fn new(sections: impl IntoIterator<Item = Section>) -> Self {
        Self {
            sections: sections.into_iter().collect(),
            names: RealNames::default(),
        }
    }

    #[must_use]
    pub fn with_names(mut self, names: &RealNames) -> Self {
        self.names.clone_from(names);
        self
    }

    pub(crate) fn shown_sections(&self) -> impl Iterator<Item = &Section> {
        let all = self.sections.iter();
        all.filter(|section| section.tag.is_some() || !section.blocks.iter().all(Block::is_empty))
    }
}

impl Section {
    pub fn new(title: impl Into<Sentence>, blocks: impl IntoIterator<Item = Block>) -> Self {
        Self {
            tag: None,
            title: title.into(),
            blocks: blocks.into_iter().collect(),
        }
    }

    pub fn untitled(blocks: impl IntoIterator<Item = Block>) -> Self {
        Self::new("", blocks)
    }

    /// All blocks are indented below the title.
    pub fn indented(title: impl Into<Sentence>, blocks: impl IntoIterator<Item = Block>) -> Self {
        Self::new(title, [Block::indented(blocks)])
    }

    /// What the command has printed about its input before the runs.
    pub fn about_input(warnings: &[String]) -> Self {
        let cautions = warnings.iter().map(|text| Block::Caution(text.into()));
        Self::untitled(cautions)
    }

    pub fn of_sentences(
        title: &str,
        sentences: impl IntoIterator<Item = impl Into<Sentence>>,
    ) -> Self {
        Self::indented(title, [Block::list(sentences)])
    }
}

impl Block {
    pub fn paragraph(text: impl Into<Sentence>) -> Self {
        Self::Paragraph(text.into())
    }

    /// An indented paragraph.
    pub fn sentences(text: impl Into<Sentence>) -> Self {
        Self::indented([Self::paragraph(text)])
    }

    pub fn list(items: impl IntoIterator<Item = impl Into<Sentence>>) -> Self {
        Self::List(items.into_iter().map(Into::into).collect())
    }

    pub fn indented(blocks: impl IntoIterator<Item = Self>) -> Self {
        Self::Indented(blocks.into_iter().collect())
    }

    /// The blocks begin one space after the label.
    pub fn labelled(label: impl Into<Sentence>, blocks: impl IntoIterator<Item = Self>) -> Self {
        let label = label.into();
        let column = console::measure_text_width(&label.in_drill()) + 1;
        Self::in_column(label, column, blocks)
    }

    pub fn in_column(
        label: impl Into<Sentence>,
        column: usize,
        blocks: impl IntoIterator<Item = Self>,
    ) -> Self {
        Self::Labelled {
            label: label.into(),
            column,
            blocks: blocks.into_iter().collect(),
        }
    }

    /// An indented paragraph behind a label, such as a time.
    pub fn item(label: impl Into<Sentence>, text: impl Into<Sentence>) -> Self {
        Self::indented([Self::labelled(label, [Self::paragraph(text)])])
    }

    /// A paragraph behind a word such as `PASS`.
    pub fn verdict(tone: Tone, word: &str, text: impl Into<Sentence>) -> Self {
        let label = Sentence::toned(tone, word);
        Self::in_column(label, word.len() + 2, [Self::paragraph(text)])
    }

    /// An indented table.
    pub fn table(table: Table<impl Into<Sentence>>, keys: usize) -> Self {
        let table = table.map(Into::into);
        Self::indented([Self::Table { table, keys }])
    }

    /// The same for one that cannot be split.
    pub fn whole_table(table: Table<impl Into<Sentence>>) -> Self {
        let keys = table.columns().len();
        Self::table(table, keys)
    }

    pub(crate) fn is_empty(&self) -> bool {
        match self {
            Self::Paragraph(text) => text.is_empty(),
            Self::List(items) => items.is_empty(),
            Self::Output(lines) => lines.is_empty(),
            Self::Indented(blocks) | Self::Labelled { blocks, .. } | Self::Folded(_, blocks) => {
                blocks.iter().all(Self::is_empty)
            }
            Self::Caution(_)
            | Self::Event { .. }
            | Self::Command(_)
            | Self::Code(_)
            | Self::Table { .. } => false,
        }
    }
}

/// A label for formats without columns, in which a word such as `Why` needs a colon. A verdict has its colour instead.
pub(crate) fn run_in(label: &Sentence, names: &RealNames) -> String {
    let text = label.shown(names);
    let is_word = text.ends_with(char::is_alphabetic) && label.tone().is_none();
    format!("{}{}", text.trim(), if is_word { ":" } else { "" })
}
