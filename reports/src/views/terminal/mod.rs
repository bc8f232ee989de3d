//! The timeline of a run for the terminal: one column per node, one line per event.
//!
//! ```text
//!     zone   a        b        c
//!  seconds   m1  r3   m2  r1   m3  r2
//!    0.000   ┃   │    ×   │    ┃   │      fault: m2 is killed (SIGKILL)
//!   +2.108   ?   │    ·   ?    ?   │      m1, r1, m3: *** NODE m2 possibly failing
//! ```
//!
//! Every state and every event has its own symbol. Colours only repeat this information.

mod columns;
mod lines;
mod symbols;

use redrill_sim::trace::Trace;
use unicode_width::UnicodeWidthStr as _;

use crate::drawing::model::Model;
use crate::results::measures::{FailoverHow, Value};
use crate::text::grouped;
use columns::Columns;
use lines::Line;
use symbols::Symbol;

/// How to render the timeline.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Options {
    /// Width of the terminal in columns. Values outside of 60 to 200 are clamped.
    pub width: usize,
    /// Whether to use ANSI colours. Turn them off for files, pipes and `NO_COLOR`.
    pub colour: bool,
    /// Maximum number of event lines. If there are more, lines in the middle are omitted.
    pub most_lines: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            width: 80,
            colour: false,
            most_lines: 160,
        }
    }
}

/// Renders the timeline of a run. Every line ends with `\n` and fits the requested width.
#[must_use]
pub fn render(trace: &Trace, options: &Options) -> String {
    draw(&Model::of(trace), options)
}

/// Like [`render`], for a model that exists already.
#[must_use]
pub fn draw(model: &Model, options: &Options) -> String {
    let width = options.width.clamp(60, 200);
    let lines = lines::lines(model);
    let columns = Columns::new(model, width);
    let mut page = Page {
        text: String::new(),
        width,
        colour: options.colour,
    };
    head(&mut page, model);
    columns.head(&mut page);
    events(
        &mut page,
        model,
        &columns,
        &lines,
        options.most_lines.max(2),
    );
    columns.foot(&mut page);
    outcome(&mut page, model);
    legend(&mut page, &columns, &lines);
    page.text
}

/// The output so far.
struct Page {
    text: String,
    width: usize,
    colour: bool,
}

impl Page {
    /// Adds text, wrapped between words. Continuation lines are indented.
    fn paragraph(&mut self, text: &str, indent: usize) {
        for (index, line) in wrapped(text, self.width, indent).iter().enumerate() {
            if index > 0 {
                self.text.extend(std::iter::repeat_n(' ', indent));
            }
            self.line(line);
        }
    }

    fn line(&mut self, line: &str) {
        self.text.push_str(line.trim_end());
        self.text.push('\n');
    }

    /// Applies a style such as `red.bold`, if colours are enabled.
    fn painted(&self, text: &str, style: &str) -> String {
        let is_visible = !style.is_empty() && !text.is_empty();
        crate::text::paint(self.colour && is_visible, style, text)
    }
}

/// Wraps text. The first line may be `width` columns wide, all others `width - indent`.
fn wrapped(text: &str, width: usize, indent: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text
        .split(' ')
        .flat_map(|word| pieces(word, width.saturating_sub(indent).max(8)))
    {
        let room = if lines.len() == 1 {
            width
        } else {
            width.saturating_sub(indent)
        };
        let count = lines.len();
        let line = &mut lines[count - 1];
        if line.is_empty() {
            line.push_str(&word);
        } else if line.width() + 1 + word.width() <= room {
            line.push(' ');
            line.push_str(&word);
        } else {
            lines.push(word);
        }
    }
    lines
}

/// Splits a word into parts of at most `most` columns. Removes control characters.
fn pieces(word: &str, most: usize) -> Vec<String> {
    let mut pieces = vec![String::new()];
    for character in word.chars().filter(|character| !character.is_control()) {
        let count = pieces.len();
        let piece = &mut pieces[count - 1];
        let mut longer = piece.clone();
        longer.push(character);
        if longer.width() <= most || piece.is_empty() {
            *piece = longer;
        } else {
            pieces.push(character.to_string());
        }
    }
    pieces
}

fn head(page: &mut Page, model: &Model) {
    let header = &model.header;
    page.paragraph(
        &format!(
            "{}: {}, {}, seed {}, cluster-node-timeout {} ms",
            header.drill,
            header.nodes_in_words(),
            crate::text::world(&header.world),
            header.seed,
            header.node_timeout_ms
        ),
        2,
    );
    if let Some(question) = &header.question {
        page.paragraph(question, 2);
    }
    page.line("");
}

/// A longer pause between two events is marked by an empty line.
const PAUSE_US: u64 = 1_000_000;

fn events(page: &mut Page, model: &Model, columns: &Columns<'_>, lines: &[Line], most: usize) {
    let left_out = lines.len().saturating_sub(most);
    let first_part = if left_out > 0 {
        most * 2 / 3
    } else {
        lines.len()
    };
    let mut before_us = None;
    for (index, line) in lines.iter().enumerate() {
        if left_out > 0 && index >= first_part && index < first_part + left_out {
            if index == first_part {
                let words = format!("({left_out} more lines are omitted here)");
                columns.line(page, None, &Line::filler(line.at_us, words));
            }
            before_us = None;
            continue;
        }
        if before_us.is_some_and(|before_us| line.at_us.saturating_sub(before_us) > PAUSE_US) {
            columns.line(page, None, &Line::filler(line.at_us - 1, String::new()));
        }
        columns.line(page, Some(&model.relative_seconds(line.at_us, "-")), line);
        before_us = Some(line.last_us);
    }
}

/// Summarizes the failovers, the slot coverage and the client operations.
fn outcome(page: &mut Page, model: &Model) {
    page.line("");
    let name = |node| model.header.nodes[usize::from(node)].name.as_str();
    for failover in &model.failovers {
        let master = failover.master.map_or("its master", name);
        let phases: Vec<String> = failover
            .phases
            .iter()
            .map(|(phase, span)| format!("{} {}", phase.name(), seconds(span.length_us())))
            .collect();
        let since = match (failover.measured.fault_at_ms, failover.measured.how) {
            (_, FailoverHow::Manual | FailoverHow::Force | FailoverHow::Takeover) => {
                "on request".to_owned()
            }
            (Some(_), FailoverHow::Automatic) => {
                format!("{} after the fault", seconds(failover.length_us()))
            }
            (None, FailoverHow::Automatic) => "although its master had no fault".to_owned(),
        };
        let phases = phases.join(", ");
        let colon = if phases.is_empty() { "" } else { ": " };
        let words = format!(
            "{} replaced {master} {since}{colon}{phases}.",
            name(failover.winner)
        );
        page.paragraph(&words, 2);
        if let Some(value) = failover.measured.write_gap_ms {
            let at_least = failover.measured.write_gap_is_open;
            let gap = Value { value, at_least }.rough_time();
            page.paragraph(&format!("Clients could not write for {gap}."), 2);
        }
    }
    if model.failovers.is_empty() {
        page.paragraph("No replica was promoted.", 2);
    }
    if model.slots.longest_outage.us > 0 {
        let longest = Value::from(model.slots.longest_outage).rough_time();
        page.paragraph(&format!("The longest outage lasted {longest}."), 2);
    }
    let clients = &model.clients;
    if clients.ok + clients.failed > 0 {
        let words = format!(
            "Clients: {} operations acknowledged, {} failed.",
            grouped(clients.ok),
            grouped(clients.failed)
        );
        page.paragraph(&words, 2);
    }
}

fn seconds(length_us: u64) -> String {
    format!("{:.3} s", length_us as f64 / 1e6)
}

/// Explains the symbols that occur in the output.
fn legend(page: &mut Page, columns: &Columns<'_>, lines: &[Line]) {
    page.line("");
    let mut used: Vec<Symbol> = columns.state_symbols();
    for mark in lines.iter().flat_map(|line| &line.marks) {
        used.push(mark.1);
    }
    used.sort_unstable();
    used.dedup();
    let words: Vec<String> = used
        .iter()
        .map(|symbol| {
            format!(
                "{}\u{a0}{}",
                symbol.character(),
                symbol.words().replace(' ', "\u{a0}")
            )
        })
        .collect();
    for line in wrapped(&words.join("  "), page.width, 0) {
        page.line(&line.replace('\u{a0}', " "));
    }
}

#[cfg(test)]
mod tests;
