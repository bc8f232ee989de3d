//! A document for a terminal: 80 columns wide, except for what must stay in one line to be copied.

use super::{Block, Document, Section};
use crate::diagnostics::{RealNames, Sentence, Tone};
use crate::text::escape::printable;
use crate::text::{TERMINAL_WIDTH, clock, paint, wrapped};

const INDENT: usize = 2;

/// That of the further lines of a diagnostic's title.
const TITLE_INDENT: usize = 4;

const TIME_WIDTH: usize = 8;

impl Document {
    /// Each line has its end, and an empty one stands between the sections.
    #[must_use]
    pub fn text(&self, color: bool) -> String {
        let terminal = Terminal {
            color,
            names: &self.names,
        };
        let sections = self.shown_sections().map(|section| {
            let lines = terminal.section(section).into_iter();
            lines.map(|line| line + "\n").collect::<String>()
        });
        sections.collect::<Vec<_>>().join("\n")
    }
}

struct Terminal<'a> {
    color: bool,
    names: &'a RealNames,
}

impl Terminal<'_> {
    fn section(&self, section: &Section) -> Vec<String> {
        let title = printable(&section.title.shown(self.names)).into_owned();
        let mut lines = match &section.tag {
            Some((tone, tag)) => self.tagged(&self.paint(*tone, &format!("{tag}:")), &title),
            None if title.is_empty() => Vec::new(),
            None => filled(&self.paint(Tone::Strong, &title), TERMINAL_WIDTH),
        };
        lines.extend(self.blocks(&section.blocks, TERMINAL_WIDTH));
        lines
    }

    fn tagged(&self, tag: &str, title: &str) -> Vec<String> {
        let head = format!("{tag} {}", self.paint(Tone::Strong, title));
        let mut lines = filled(&head, TERMINAL_WIDTH);
        let rest = lines.split_off(1).join(" ");
        lines.extend(behind("", TITLE_INDENT, TERMINAL_WIDTH, |width| {
            filled(&rest, width)
        }));
        lines
    }

    fn blocks(&self, blocks: &[Block], width: usize) -> Vec<String> {
        let each = blocks.iter().map(|block| self.block(block, width));
        each.flatten().collect()
    }

    fn block(&self, block: &Block, width: usize) -> Vec<String> {
        let paragraph = |text: &Sentence, width| filled(&self.words(text), width);
        match block {
            Block::Paragraph(text) => paragraph(text, width),
            Block::List(items) => items
                .iter()
                .flat_map(|item| paragraph(item, width))
                .collect(),
            Block::Caution(text) => {
                let sign = self.paint(Tone::Doubt, "!");
                behind(&sign, INDENT, width, |width| paragraph(text, width))
            }
            Block::Event { at_ms, text, .. } => {
                let time = format!("{:>TIME_WIDTH$}", clock(*at_ms));
                behind(&time, time.len() + 2, width, |width| paragraph(text, width))
            }
            Block::Command(line) => vec![format!("$ {}", printable(line))],
            Block::Code(text) => printable(text).lines().map(str::to_owned).collect(),
            Block::Output(lines) => {
                let each = lines.iter().map(|line| format!("  | {}", printable(line)));
                each.collect()
            }
            Block::Table { table, keys } => {
                let table = table.clone().map(|cell| self.words(&cell));
                let text = table.render_within(width, "", *keys);
                text.lines().map(str::to_owned).collect()
            }
            Block::Indented(blocks) => behind("", INDENT, width, |rest| self.blocks(blocks, rest)),
            Block::Labelled {
                label,
                column,
                blocks,
            } => behind(&self.words(label), *column, width, |rest| {
                self.blocks(blocks, rest)
            }),
            Block::Folded(_, blocks) => self.blocks(blocks, width),
        }
    }

    fn words(&self, text: &Sentence) -> String {
        let each = text.spans(self.names).map(|(tone, words)| match tone {
            Some(tone) => self.paint(tone, &printable(&words)),
            None => printable(&words).into_owned(),
        });
        each.collect()
    }

    fn paint(&self, tone: Tone, text: &str) -> String {
        let style = match tone {
            Tone::Strong => "bold",
            Tone::Good => "green.bold",
            Tone::Doubt => "yellow.bold",
            Tone::Bad => "red.bold",
        };
        paint(self.color, style, text)
    }
}

/// Moves some lines to a column, and puts a label before the first. `lines` gets the width that is left.
fn behind(
    mut label: &str,
    column: usize,
    width: usize,
    lines: impl FnOnce(usize) -> Vec<String>,
) -> Vec<String> {
    let each = lines(width.saturating_sub(column)).into_iter().map(|line| {
        let label = std::mem::take(&mut label);
        let start = console::pad_str(label, column, console::Alignment::Left, None);
        if line.is_empty() {
            start.trim_end().to_owned()
        } else {
            format!("{start}{line}")
        }
    });
    each.collect()
}

/// Wraps a text. A number of seconds stays on the line of its unit, and a seed on that of its number.
fn filled(text: &str, width: usize) -> Vec<String> {
    const JOINER: &str = "\u{a0}";
    let mut joined = String::new();
    for (index, word) in text.split(' ').enumerate() {
        let is_unit = matches!(word.trim_end_matches(['.', ',', ':']), "s" | "ms");
        let is_of_number = is_unit && joined.ends_with(|last: char| last.is_ascii_digit());
        if is_of_number || joined.ends_with(" seed") {
            joined += JOINER;
        } else if index > 0 {
            joined += " ";
        }
        joined += word;
    }
    let text = wrapped(&joined, width);
    text.lines().map(|line| line.replace(JOINER, " ")).collect()
}
