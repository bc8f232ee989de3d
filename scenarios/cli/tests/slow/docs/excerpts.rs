//! Code blocks that show a part of some output.
//!
//! A comment before the block chooses the parts: `<!-- output: PASS | Failures :3 -->`. Each part starts at the next line
//! that begins with these words, and runs to the end of its paragraph, or for the given number of lines.
//!
//! With `UPDATE_DOCS=1`, the blocks are rewritten instead of compared.

use std::fs;
use std::path::PathBuf;

use crate::support::root;

#[derive(Clone, Copy)]
pub(super) enum Numbers {
    Exact,
    MayDiffer,
}

pub(super) struct Page {
    path: PathBuf,
    pub(super) blocks: Vec<Block>,
    last_prose: String,
}

pub(super) struct Block {
    prose_before: String,
    pub(super) language: String,
    pub(super) code: String,
}

fn is_updating() -> bool {
    std::env::var_os("UPDATE_DOCS").is_some()
}

impl Page {
    pub(super) fn read(name: &str) -> Self {
        let path = root().join(name);
        let text = fs::read_to_string(&path).unwrap();
        let mut parts: Vec<&str> = text.split("```").collect();
        let last_prose = parts.pop().unwrap().to_owned();
        let blocks = parts.chunks(2).map(|pair| {
            let (language, code) = pair[1].split_once('\n').unwrap();
            Block {
                prose_before: pair[0].to_owned(),
                language: language.to_owned(),
                code: code.to_owned(),
            }
        });
        Self {
            path,
            blocks: blocks.collect(),
            last_prose,
        }
    }

    pub(super) fn text(&self) -> String {
        let mut text = String::new();
        for block in &self.blocks {
            text += &format!(
                "{}```{}\n{}```",
                block.prose_before, block.language, block.code
            );
        }
        text + &self.last_prose
    }

    pub(super) fn save_if_asked(&self) {
        if is_updating() {
            fs::write(&self.path, self.text()).unwrap();
        }
    }
}

impl Block {
    /// What follows the label in the comment right before the block.
    pub(super) fn comment(&self, label: &str) -> Option<&str> {
        let line = self.prose_before.trim_end().lines().next_back()?;
        let comment = line.strip_prefix("<!-- ")?.strip_suffix("-->")?;
        comment.strip_prefix(label).map(str::trim)
    }

    pub(super) fn assert_excerpt(&mut self, label: &str, printed: &str, numbers: Numbers) {
        let parts = self.comment(label).expect("a text block lacks its comment");
        let wanted = excerpt(parts, printed);
        if is_updating() {
            self.code.clone_from(&wanted);
        }
        let agrees = match numbers {
            Numbers::Exact => self.code == wanted,
            Numbers::MayDiffer => without_numbers(&self.code) == without_numbers(&wanted),
        };
        assert!(
            agrees,
            "the page shows\n{}\nbut the output is\n{wanted}\nTo rewrite the page: \
             UPDATE_DOCS=1 .ci/with-tools cargo t --test slow docs::tutorials -- --include-ignored",
            self.code
        );
    }
}

fn excerpt(parts: &str, printed: &str) -> String {
    let mut lines = printed.lines();
    let mut paragraphs = Vec::new();
    for part in parts.split(" | ") {
        let (start, length) = match part.rsplit_once(" :") {
            Some((start, length)) => (start, length.parse().unwrap()),
            None => (part, usize::MAX),
        };
        let paragraph: Vec<&str> = lines
            .by_ref()
            .skip_while(|line| !line.trim_start().starts_with(start))
            .take_while(|line| !line.is_empty() && *line != "```")
            .take(length)
            .collect();
        assert!(
            !paragraph.is_empty(),
            "no line begins with `{start}`:\n{printed}"
        );
        paragraphs.push(paragraph.join("\n") + "\n");
    }
    paragraphs.join("\n")
}

/// Units stay, so seconds cannot turn into milliseconds or hours.
fn without_numbers(text: &str) -> Vec<&str> {
    let words = text.split_whitespace();
    words.filter(|word| word.parse::<f64>().is_err()).collect()
}
