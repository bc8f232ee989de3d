//! Heat maps of sweeps over two axes.

use redrill_sim::scenario::Measure;

use super::colour_scale::{colour, text_on};
use super::frame::{Frame, Look};
use super::line::ends;
use super::words::{advised, facts, short_number, tick_time};
use crate::drawing::font;
use crate::drawing::sheet::{Anchor, Rect, Sheet, TextStyle};
use crate::experiments::sweep::{DAYS_PER_YEAR, Statistics, Sweep};
use crate::text::capitalized;

/// The statistic that a heat map shows.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum HeatMapStatistic {
    Failovers,
    FalseFailovers,
    WriteGap,
}

/// The content of a cell.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Cell {
    Value(f64),
    /// No event was observed. The rate is below this bound.
    Below(f64),
    /// Only its ends are known. The colour is that of the upper one.
    Range([f64; 2]),
    /// The value lies among events that had not happened when their run ended.
    Never,
    /// Nothing was measured.
    Nothing,
}

/// Maximum width of the row names.
const NAMES: f64 = 220.0;
/// With more columns or rows than this, the cells would be too small.
const MAX: usize = 200;

impl HeatMapStatistic {
    pub(super) const fn words(self) -> &'static str {
        match self {
            Self::Failovers => "share of runs with failovers",
            Self::FalseFailovers => "false failovers per cluster and year",
            Self::WriteGap => "write gap p95",
        }
    }

    /// `None` if nothing was measured.
    fn of(self, statistics: &Statistics, has_drift: bool) -> Option<Cell> {
        let value = match self {
            Self::Failovers => {
                let runs = statistics.measure(Measure::Failovers)?.runs_with_any;
                let runs = runs.filter(|runs| runs.of > 0)?;
                Some(runs.hits as f64 / runs.of as f64)
            }
            Self::FalseFailovers => {
                let rate = statistics.measure(Measure::FalseFailovers)?.rate()?;
                if let Some(high) = rate.high.filter(|high| rate.amount == 0.0 && *high > 0.0) {
                    return Some(Cell::Below(high * DAYS_PER_YEAR));
                }
                if has_drift {
                    let ends = [rate.low, rate.high?];
                    return Some(Cell::Range(ends.map(|end| end * DAYS_PER_YEAR)));
                }
                Some(rate.estimate * DAYS_PER_YEAR)
            }
            Self::WriteGap => statistics.measure(Measure::WriteGap)?.p95.estimate,
        };
        let finite = value.filter(|value| value.is_finite());
        Some(finite.map_or(Cell::Never, Cell::Value))
    }

    fn value(self, value: f64) -> String {
        match self {
            Self::Failovers => format!("{:.0} %", value * 100.0),
            Self::FalseFailovers => short_number(value),
            Self::WriteGap => tick_time(value),
        }
    }

    /// The value at the upper end of the colour scale, which begins at 0.
    fn high(self, cells: &[Vec<Cell>]) -> f64 {
        if self == Self::Failovers {
            return 1.0;
        }
        let values = cells.iter().flatten().filter_map(|cell| match cell {
            Cell::Value(value) | Cell::Range([_, value]) => Some(*value),
            Cell::Below(_) | Cell::Never | Cell::Nothing => None,
        });
        let (_, high) = ends(values);
        if high > 0.0 { high } else { 1.0 }
    }
}

/// Returns `None` unless the sweep has two axes and at least one value above 0.
pub(super) fn draw(sweep: &Sweep, shown: HeatMapStatistic, look: Look) -> Option<Sheet> {
    let [horizontal, vertical] = &sweep.data.axes[..] else {
        return None;
    };
    let (columns, rows) = (horizontal.values.len(), vertical.values.len());
    if columns.min(rows) < 1 || columns.max(rows) > MAX {
        return None;
    }
    let has_drift = sweep.has_drift();
    let mut cells = vec![vec![Cell::Nothing; columns]; rows];
    for (configuration, statistics) in sweep.data.configurations.iter().zip(&sweep.statistics) {
        if let [column, row] = configuration.value_indexes[..]
            && let Some(cell) = cells.get_mut(row).and_then(|row| row.get_mut(column))
        {
            *cell = shown.of(statistics, has_drift).unwrap_or(Cell::Nothing);
        }
    }
    let is_nothing = |cell: &Cell| match cell {
        Cell::Value(value) | Cell::Range([_, value]) => *value == 0.0,
        Cell::Below(_) | Cell::Nothing => true,
        Cell::Never => false,
    };
    if cells.iter().flatten().all(is_nothing) {
        return None;
    }
    let mut frame = Frame::new(look, &capitalized(shown.words()), &facts(sweep));
    let high = shown.high(&cells);
    key(&mut frame, shown, high, &cells);
    let style = frame.soft(11.0);
    let widths = vertical
        .values
        .iter()
        .map(|it| font::width(it.text.trim_matches('"'), style.size, style.weight));
    let names = (widths.fold(24.0, f64::max) + 14.0)
        .min(NAMES)
        .min(look.width * 0.3);
    let map = Map {
        margin: look.margin,
        shown,
        names,
        high,
        top: frame.sheet.y + 32.0,
        width: (look.room() - names) / columns as f64,
        height: (420.0 / rows as f64).clamp(12.0, 46.0),
    };
    map.write_names(&mut frame, sweep);
    for (row, values) in cells.iter().enumerate() {
        for (column, cell) in values.iter().enumerate() {
            map.cell(&mut frame, (column, row), *cell);
        }
    }
    map.frame_marked_cells(&mut frame, sweep);
    frame.sheet.y = map.top + map.height * rows as f64 + 42.0;
    Some(frame.finish())
}

/// Draws the legend of the colour scale.
fn key(frame: &mut Frame, shown: HeatMapStatistic, high: f64, cells: &[Vec<Cell>]) {
    const STEPS: u32 = 48;
    const LONG: f64 = 240.0;
    let y = frame.sheet.y + 4.0;
    let style = frame.text_style(11.0);
    let least = shown.value(0.0);
    let margin = frame.look.margin;
    frame.text(&least, (margin, y + 11.0), style);
    let left = margin + style.space(&least, (0.0, 0.0)).right + 8.0;
    for step in 0..STEPS {
        let share = f64::from(step) / f64::from(STEPS - 1);
        let x = left + LONG * f64::from(step) / f64::from(STEPS);
        let area = Rect::new(x, y, x + LONG / f64::from(STEPS) + 0.5, y + 14.0);
        frame.sheet.fill(area, colour(share));
    }
    let right = left + LONG + 8.0;
    let most = shown.value(high);
    frame.text(&most, (right, y + 11.0), style);
    let mut x = right + style.space(&most, (0.0, 0.0)).right + 24.0;
    let mut y = y;
    for (wanted, words) in [
        (Cell::Never, "open: had not ended when the run did"),
        (Cell::Nothing, "nothing measured"),
    ] {
        if cells.iter().flatten().any(|cell| *cell == wanted) {
            let needed = 28.0 + style.space(words, (0.0, 0.0)).right;
            if x + needed > frame.look.width - margin {
                (x, y) = (margin, y + 20.0);
            }
            let area = Rect::new(x, y, x + 22.0, y + 14.0);
            without_value(frame, area, wanted);
            frame.text(words, (x + 28.0, y + 11.0), style);
            x += needed + 20.0;
        }
    }
    frame.sheet.y = y + 18.0;
}

/// Draws a cell without a colour: hatched if the event never happened, empty if nothing was
/// measured.
fn without_value(frame: &mut Frame, area: Rect, cell: Cell) {
    let (rule, soft) = (frame.theme.rule, frame.theme.soft_ink);
    frame.sheet.outline(area, rule, 1.0);
    if cell == Cell::Never {
        frame
            .sheet
            .hatch(area, crate::drawing::theme::Hatch::Diagonal, soft);
    }
}

struct Map {
    margin: f64,
    shown: HeatMapStatistic,
    high: f64,
    names: f64,
    top: f64,
    width: f64,
    height: f64,
}

impl Map {
    fn area(&self, (column, row): (usize, usize)) -> Rect {
        let left = self.margin + self.names + column as f64 * self.width;
        let top = self.top + row as f64 * self.height;
        Rect::new(left, top, left + self.width, top + self.height)
    }

    fn write_names(&self, frame: &mut Frame, sweep: &Sweep) {
        let [horizontal, vertical] = &sweep.data.axes[..] else {
            return;
        };
        let bottom = self.top + self.height * vertical.values.len() as f64;
        let style = frame.text_style(12.0);
        let middle = style.anchor(Anchor::Middle);
        let room = frame.look.room() - self.names;
        let at = (self.margin + self.names + room / 2.0, bottom + 36.0);
        frame.shortened(&horizontal.path, at, middle, room);
        frame.shortened(
            &vertical.path,
            (self.margin, self.top - 14.0),
            style,
            frame.look.room(),
        );
        let style = frame.soft(11.0);
        for (column, value) in horizontal.values.iter().enumerate() {
            let area = self.area((column, 0));
            let at = (f64::midpoint(area.left, area.right), bottom + 16.0);
            let words = value.text.trim_matches('"');
            frame.shortened(
                words,
                at,
                style.anchor(Anchor::Middle),
                self.width.max(44.0) - 6.0,
            );
        }
        for (row, value) in vertical.values.iter().enumerate() {
            let area = self.area((0, row));
            let y = f64::midpoint(area.top, area.bottom) + 4.0;
            let words = value.text.trim_matches('"');
            let right = style.anchor(Anchor::Right);
            frame.shortened_name(words, (area.left - 8.0, y), right, self.names - 12.0);
        }
    }

    fn cell(&self, frame: &mut Frame, at: (usize, usize), cell: Cell) {
        let area = self.area(at);
        let area = Rect::new(area.left, area.top, area.right - 1.0, area.bottom - 1.0);
        let mut coloured = |value: f64| {
            let ground = colour(value / self.high);
            frame.sheet.fill(area, ground);
            TextStyle::new(12.0).colour(text_on(ground))
        };
        let number = |value| self.shown.value(value);
        let (words, style) = match cell {
            Cell::Value(value) => (number(value), coloured(value)),
            Cell::Below(high) => (format!("< {}", number(high)), coloured(0.0)),
            Cell::Range([low, high]) => (
                format!("{} to {}", number(low), number(high)),
                coloured(high),
            ),
            Cell::Never | Cell::Nothing => {
                without_value(frame, area, cell);
                let words = if cell == Cell::Never { "open" } else { "" };
                (words.to_owned(), frame.text_style(12.0).bold())
            }
        };
        let width = font::width(&words, style.size, style.weight);
        let fits = width + 6.0 <= area.right - area.left && self.height >= 16.0;
        if fits && !words.is_empty() {
            let (x, y) = (
                f64::midpoint(area.left, area.right),
                f64::midpoint(area.top, area.bottom),
            );
            if cell == Cell::Never {
                let half = width / 2.0 + 4.0;
                let paper = frame.theme.paper;
                let behind = Rect::new(x - half, y - 9.0, x + half, y + 9.0);
                frame.sheet.fill(behind, paper);
            }
            frame.text(&words, (x, y + 4.0), style.anchor(Anchor::Middle));
        }
    }

    /// Draws frames around the cells of the current and the recommended configuration.
    fn frame_marked_cells(&self, frame: &mut Frame, sweep: &Sweep) {
        let (ink, paper) = (frame.theme.ink, frame.theme.paper);
        let current = sweep.data.current.map(|it| (it, "current"));
        for (configuration, word) in current.into_iter().chain(advised(sweep)) {
            let [column, row] = sweep.data.configurations[configuration].value_indexes[..] else {
                continue;
            };
            let area = self.area((column, row));
            let inner = Rect::new(area.left, area.top, area.right - 1.0, area.bottom - 1.0);
            frame.sheet.outline(inner, ink, 3.0);
            frame.sheet.outline(inner.grown(-2.0, -2.0), paper, 1.5);
            let style = frame.text_style(11.0).bold().anchor(Anchor::Middle);
            let x = f64::midpoint(area.left, area.right);
            let rows = sweep.data.axes[1].values.len() as f64;
            let below = self.top + rows * self.height + 28.0;
            let words = format!("{word} (framed)");
            let positions = [
                ((x, self.top - 3.0), Anchor::Middle),
                ((x, below), Anchor::Middle),
            ];
            frame.label(&words, style, &positions);
        }
    }
}
