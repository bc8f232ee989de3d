//! A document in Markdown, such as the summary page of GitHub Actions shows.

use super::{Block, Document, Section, run_in};
use crate::diagnostics::{RealNames, Sentence};
use crate::text::clock;
use crate::text::escape::{markdown, markdown_code, printable};
use crate::text::table::Table;

impl Document {
    /// Its titles have the fourth level. The last line has no end.
    #[must_use]
    pub fn markdown(&self) -> String {
        let writer = Markdown { names: &self.names };
        let sections = self.shown_sections();
        Vec::from_iter(sections.flat_map(|section| writer.section(section))).join("\n\n")
    }
}

/// Each of its methods returns paragraphs.
struct Markdown<'a> {
    names: &'a RealNames,
}

impl Markdown<'_> {
    fn section(&self, section: &Section) -> Vec<String> {
        let title = self.words(&section.title);
        let mut paragraphs = match &section.tag {
            Some((_, tag)) => vec![format!("#### {}: {title}", markdown(tag))],
            None if title.is_empty() => Vec::new(),
            None => vec![format!("#### {title}")],
        };
        paragraphs.extend(self.blocks(&section.blocks));
        paragraphs
    }

    fn blocks(&self, blocks: &[Block]) -> Vec<String> {
        let is_event = |block: &Block| matches!(block, Block::Event { .. });
        let mut paragraphs = Vec::new();
        for same in blocks.chunk_by(|one, next| is_event(one) && is_event(next)) {
            let shown = same.iter().filter(|block| !block.is_empty());
            let own = Vec::from_iter(shown.flat_map(|block| self.block(block)));
            if is_event(&same[0]) {
                paragraphs.push(own.join("\n"));
            } else {
                paragraphs.extend(own);
            }
        }
        paragraphs
    }

    fn block(&self, block: &Block) -> Vec<String> {
        let paragraph = match block {
            Block::Paragraph(text) => self.words(text),
            Block::List(items) => {
                let each = items.iter().map(|item| format!("- {}", self.words(item)));
                each.collect::<Vec<_>>().join("\n")
            }
            Block::Caution(text) => format!("**Caution:** {}", self.words(text)),
            Block::Event { at_ms, text, .. } => {
                format!("- {}: {}", clock(*at_ms), self.words(text))
            }
            Block::Command(text) | Block::Code(text) => code(text),
            Block::Output(lines) => code(&lines.join("\n")),
            Block::Table { table, .. } => self.table(table),
            Block::Indented(blocks) => return self.blocks(blocks),
            Block::Labelled { label, blocks, .. } => return self.labelled(label, blocks),
            Block::Folded(title, blocks) => {
                let inside = self.blocks(blocks).join("\n\n");
                format!("<details><summary>{title}</summary>\n\n{inside}\n\n</details>")
            }
        };
        vec![paragraph]
    }

    /// Sentences and single lines of code follow the label in its paragraph.
    fn labelled(&self, label: &Sentence, blocks: &[Block]) -> Vec<String> {
        let inline = blocks.iter().map_while(|block| {
            if let Block::Paragraph(text) = block {
                Some(self.words(text))
            } else if let Block::Code(line) = block {
                (!line.contains('\n')).then(|| markdown_code(line))
            } else {
                None
            }
        });
        let inline: Vec<String> = inline.collect();
        let label = markdown(&run_in(label, self.names));
        let mut paragraphs = vec![format!("**{label}** {}", inline.join(" "))];
        paragraphs.extend(self.blocks(&blocks[inline.len()..]));
        paragraphs
    }

    fn table(&self, table: &Table<Sentence>) -> String {
        let line = |cells: Vec<String>| format!("| {} |", cells.join(" | "));
        let titles = table.columns().iter().map(|(title, _)| markdown(title));
        let mut lines = vec![
            line(titles.collect()),
            line(vec!["---".to_owned(); table.columns().len()]),
        ];
        for row in table.rows() {
            lines.push(line(row.iter().map(|cell| self.words(cell)).collect()));
        }
        lines.join("\n")
    }

    fn words(&self, text: &Sentence) -> String {
        markdown(&text.shown(self.names))
    }
}

/// The fence is longer than any run of backticks in the text, so no text can end it.
fn code(text: &str) -> String {
    let longest = text.split(|letter| letter != '`').map(str::len).max();
    let fence = "`".repeat(3.max(longest.unwrap_or(0) + 1));
    format!("{fence}\n{}\n{fence}", printable(text.trim_end()))
}
