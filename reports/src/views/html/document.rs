//! A document on a page.

use maud::{Html, html};

use super::sections::{Column, table};
use crate::diagnostics::{RealNames, Sentence, Tone};
use crate::document::{Block, Document, Section, run_in};
use crate::text::clock;
use crate::text::table::{Side, Table};

impl Document {
    pub(super) fn html(&self) -> Html {
        let page = Page { names: &self.names };
        html! { @for section in self.shown_sections() { (page.section(section)) } }
    }
}

/// A note has a heading of a lower rank, so it would read as one more question without a title above it.
#[cfg(feature = "command")]
pub(super) fn questions_and_notes(answer: &crate::diagnostics::Answer) -> Html {
    let notes = answer.document(answer.notes(true));
    html! {
        (answer.document([answer.questions(true)]).html())
        @if !notes.sections.is_empty() { h2 { "Notes" } (notes.html()) }
    }
}

struct Page<'a> {
    names: &'a RealNames,
}

impl Page<'_> {
    fn section(&self, section: &Section) -> Html {
        let (title, blocks) = (self.words(&section.title), self.blocks(&section.blocks));
        html! {
            @if let Some((tone, tag)) = &section.tag {
                article.blocks.diagnostic.alarm[*tone == Tone::Bad] {
                    h3 { (title) " " span.note { (tag) } }
                    (blocks)
                }
            } @else {
                section.blocks { @if !section.title.is_empty() { h2 { (title) } } (blocks) }
            }
        }
    }

    fn blocks(&self, blocks: &[Block]) -> Html {
        let is_event = |block: &Block| matches!(block, Block::Event { .. });
        html! {
            @for same in blocks.chunk_by(|one, next| is_event(one) && is_event(next)) {
                @if is_event(&same[0]) {
                    details.story name="story" data-story="answer" open {
                        summary { "What happened" }
                        ol { @for block in same { (self.block(block)) } }
                    }
                } @else if !same[0].is_empty() {
                    (self.block(&same[0]))
                }
            }
        }
    }

    fn block(&self, block: &Block) -> Html {
        html! {
            @match block {
                Block::Paragraph(text) => p { (self.words(text)) },
                Block::List(items) => ul { @for item in items { li { (self.words(item)) } } },
                Block::Caution(text) => p.caution { b { "Caution: " } (self.words(text)) },
                Block::Event { at_ms, done_ms, text } => (event(*at_ms, *done_ms, &self.words(text))),
                Block::Command(text) | Block::Code(text) => pre tabindex="0" { code { (text) } },
                Block::Output(lines) => pre.log aria-label="The last output of the program" { (lines.join("\n")) },
                Block::Table { table, .. } => (self.table(table)),
                Block::Indented(blocks) => div.indented { (self.blocks(blocks)) },
                Block::Labelled { label, blocks, .. } => div.labelled {
                    b class=[label.tone().map(class)] { (run_in(label, self.names)) } " "
                    (self.blocks(blocks))
                },
                Block::Folded(title, blocks) => details.more { summary { (title) } (self.blocks(blocks)) },
            }
        }
    }

    fn table(&self, cells: &Table<Sentence>) -> Html {
        let columns = cells.columns().iter().map(|(title, side)| match side {
            Side::Left => Column::Words(title),
            Side::Right => Column::Number(title),
        });
        let rows = html! {
            @for row in cells.rows() {
                tr {
                    @for (cell, (_, side)) in row.iter().zip(cells.columns()) {
                        td.number[*side == Side::Right] { (self.words(cell)) }
                    }
                }
            }
        };
        table(&columns.collect::<Vec<_>>(), &rows)
    }

    fn words(&self, text: &Sentence) -> Html {
        html! {
            @for (tone, words) in text.spans(self.names) {
                @match tone {
                    Some(tone) => b class=(class(tone)) { (with_code(&words)) },
                    None => (with_code(&words)),
                }
            }
        }
    }
}

const fn class(tone: Tone) -> &'static str {
    match tone {
        Tone::Strong => "strong",
        Tone::Good => "valid",
        Tone::Doubt => "unknown",
        Tone::Bad => "invalid",
    }
}

/// A click shows the cluster at `done_ms`.
pub(super) fn event(at_ms: f64, done_ms: f64, text: &Html) -> Html {
    html! { li { button type="button" data-ms=(done_ms) { span.at { (clock(at_ms)) } " " span { (text) } } } }
}

/// Our sentences have backticks around keys and commands.
pub(super) fn with_code(text: &str) -> Html {
    let is_paired = text.matches('`').count().is_multiple_of(2);
    html! {
        @if is_paired {
            @for (index, part) in text.split('`').enumerate() {
                @if index % 2 == 1 { code { (part) } } @else { (part) }
            }
        } @else { (text) }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Each block has a word that is markup in Markdown and in HTML, with a number of its own.
    fn numbered(kinds: &[u8], words: &mut Vec<String>) -> Vec<Block> {
        let mut blocks = Vec::new();
        for (index, kind) in kinds.iter().enumerate() {
            let word = format!("<i>*w{}*", words.len());
            words.push(word.clone());
            let mut inner =
                || numbered(&kinds[index + 1..][..(kinds.len() - index - 1) / 3], words);
            blocks.push(match kind {
                0 => Block::paragraph(Sentence::toned(Tone::Bad, word)),
                1 => Block::list([word]),
                2 => Block::Caution(word.into()),
                3 => Block::Command(word),
                4 => Block::Code(format!("```\n{word}")),
                5 => Block::Output(vec![word]),
                6 => {
                    let mut table = Table::new(&[("title", Side::Left)]);
                    table.row(vec![word]);
                    Block::table(table, 1)
                }
                7 => Block::Event {
                    at_ms: 0.0,
                    done_ms: 0.0,
                    text: word.into(),
                },
                8 => Block::labelled("label", [vec![Block::paragraph(word)], inner()].concat()),
                _ => Block::Folded("more", [vec![Block::sentences(word)], inner()].concat()),
            });
        }
        blocks
    }

    proptest! {
        #[test]
        fn each_format_shows_each_block_in_order_and_as_text(kinds in prop::collection::vec(0..10_u8, 1..12)) {
            let mut words = Vec::new();
            let document = Document::new([Section::untitled(numbered(&kinds, &mut words))]);
            let page = scraper::Html::parse_fragment(&document.html().into_string());
            let page: String = page.root_element().text().collect();
            for text in [document.text(false), document.markdown().replace('\\', ""), page] {
                let places: Vec<_> = words.iter().map(|word| text.find(word)).collect();
                prop_assert!(places[0].is_some() && places.is_sorted(), "{text}");
            }
        }
    }
}
