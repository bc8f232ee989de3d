//! Selects the nodes that get a column, computes the column widths, and renders lines.

use redrill_sim::trace::NodeNumber;
use rustc_hash::FxHashMap;
use unicode_width::UnicodeWidthStr as _;

use super::lines::Line;
use super::symbols::Symbol;
use super::{Page, wrapped};
use crate::drawing::model::{Model, NodeTimeline, short_names};

/// Width of the time column.
const TIME: usize = 9;
/// Space between the time, the node columns and the text.
const GAP: usize = 3;
/// Maximum number of columns if not every node can have one.
const SOME: usize = 14;
/// Minimum width of the text.
const WORDS: usize = 26;
/// The style that makes a text less prominent.
const FAINT: &str = "dim";

/// The columns of a timeline.
pub(super) struct Columns<'a> {
    /// The name and the columns of each zone.
    zones: Vec<(String, Vec<Column<'a>>)>,
    /// Number of nodes without a column.
    left_out: usize,
    /// Whether the node names are written vertically, one character per line.
    vertical: bool,
}

struct Column<'a> {
    node: &'a NodeTimeline,
    name: String,
    /// Width including the gap to the next column.
    width: usize,
}

impl<'a> Columns<'a> {
    pub(super) fn new(model: &'a Model, width: usize) -> Self {
        let room = width - TIME - 2 * GAP - WORDS;
        let total = model.nodes().count();
        let zone_gaps = model.zones.len();
        let level: usize = model
            .nodes()
            .map(|node| model.short_name(node.number).width() + 2)
            .sum();
        let vertical = level + zone_gaps > room.min(width / 2);
        let most = if vertical {
            room.saturating_sub(zone_gaps) / 2
        } else {
            total
        };
        let all = if vertical { most } else { total };
        let shown = model.nodes_to_draw(model.run, all, most.clamp(1, SOME));
        let zones: Vec<(String, Vec<Column<'_>>)> = model
            .zones_of(&shown)
            .into_iter()
            .map(|(name, nodes)| {
                let columns = nodes.into_iter().map(|node| column(model, node, vertical));
                (printable(name), columns.collect())
            })
            .collect();
        let room = |(_, columns): &(String, Vec<Column<'_>>)| {
            columns.iter().map(|column| column.width).sum::<usize>() - 1
        };
        let least = zones.iter().map(room).min().unwrap_or(0);
        let names: Vec<&str> = zones.iter().map(|(name, _)| name.as_str()).collect();
        let names = short_names(&names, least).into_iter();
        let columns = zones.into_iter().map(|(_, columns)| columns);
        Self {
            zones: names.zip(columns).collect(),
            left_out: total - shown.len(),
            vertical,
        }
    }

    /// Writes the names of the zones and the nodes.
    pub(super) fn head(&self, page: &mut Page) {
        let mut line = format!("{:>TIME$}{}", "zone", " ".repeat(GAP));
        for (name, columns) in &self.zones {
            let room: usize = columns.iter().map(|column| column.width).sum();
            let name = fitted(name, room.saturating_sub(1));
            line.push_str(&name);
            line.push_str(&" ".repeat(room + 1 - name.width()));
        }
        page.line(&line);
        let rows = if self.vertical {
            self.columns()
                .map(|column| column.name.chars().count())
                .max()
                .unwrap_or(0)
        } else {
            1
        };
        for row in 0..rows {
            let mut line = if row + 1 == rows {
                format!("{:>TIME$}{}", "seconds", " ".repeat(GAP))
            } else {
                " ".repeat(TIME + GAP)
            };
            for (_, columns) in &self.zones {
                for column in columns {
                    let text = if self.vertical {
                        column.name.chars().nth(row).unwrap_or(' ').to_string()
                    } else {
                        column.name.clone()
                    };
                    line.push_str(&text);
                    line.push_str(&" ".repeat(column.width.saturating_sub(text.width())));
                }
                line.push(' ');
            }
            page.line(&line);
        }
    }

    /// Says how many nodes have no column.
    pub(super) fn foot(&self, page: &mut Page) {
        if self.left_out > 0 {
            let words = format!("{} more nodes are not shown.", self.left_out);
            page.paragraph(&words, 0);
        }
    }

    /// Writes a line: the time, the state of every node, the symbols of an event, and its text.
    pub(super) fn line(&self, page: &mut Page, time: Option<&str>, event: &Line) {
        let marks: FxHashMap<NodeNumber, Symbol> = event.marks.iter().copied().collect();
        let used = TIME
            + 2 * GAP
            + self.columns().map(|column| column.width).sum::<usize>()
            + self.zones.len();
        let room = page.width.saturating_sub(used).max(WORDS.min(page.width));
        for (index, part) in wrapped(&event.text, room, 0).iter().enumerate() {
            let mut line = match time {
                Some(time) if index == 0 => page.painted(&format!("{time:>TIME$}"), FAINT),
                _ => " ".repeat(TIME),
            };
            line.push_str(&" ".repeat(GAP));
            for (_, columns) in &self.zones {
                for column in columns {
                    let mark = marks.get(&column.node.number).filter(|_| index == 0);
                    let symbol = mark.map_or_else(|| state(column.node, event.at_us), |mark| *mark);
                    line.push_str(&page.painted(&symbol.character().to_string(), symbol.colour()));
                    line.push_str(&" ".repeat(column.width - 1));
                }
                line.push(' ');
            }
            line.push_str(&" ".repeat(GAP - 1));
            line.push_str(&page.painted(part, event.symbol.map_or("", Symbol::colour)));
            page.line(&line);
        }
    }

    /// The symbols for the states of all nodes that have a column.
    pub(super) fn state_symbols(&self) -> Vec<Symbol> {
        self.columns()
            .map(|column| column.node)
            .flat_map(|node| {
                let roles = node.roles.iter().map(|role| Symbol::of_role(role.role));
                let problems = node.problems.iter();
                roles.chain(problems.map(|problem| Symbol::of_problem(problem.problem)))
            })
            .collect()
    }

    fn columns(&self) -> impl Iterator<Item = &Column<'a>> {
        self.zones.iter().flat_map(|(_, columns)| columns)
    }
}

fn column<'a>(model: &Model, node: &'a NodeTimeline, vertical: bool) -> Column<'a> {
    let name = printable(model.short_name(node.number));
    Column {
        node,
        width: if vertical { 2 } else { name.width() + 2 },
        name,
    }
}

fn printable(text: &str) -> String {
    text.chars()
        .filter(|character| !character.is_control())
        .collect()
}

fn state(node: &NodeTimeline, at_us: u64) -> Symbol {
    match node.problem_at(at_us) {
        Some(problem) => Symbol::of_problem(problem),
        None => Symbol::of_role(node.role_at(at_us)),
    }
}

/// Shortens a name. Names often differ only at their end, so the start is removed.
fn fitted(name: &str, room: usize) -> String {
    if name.width() <= room {
        return name.to_owned();
    }
    let mut rest = name.chars();
    while rest.as_str().width() + 1 > room && rest.next().is_some() {}
    format!("…{}", rest.as_str())
}
