//! Plain-text tables with aligned columns and no border lines.

use console::measure_text_width;

/// The space between two columns.
const GAP: &str = "  ";

/// How the cells of a column are aligned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Side {
    /// For text.
    Left,
    /// For numbers.
    Right,
}

/// A table. ANSI colour codes in cells do not count towards the width of a column.
#[derive(Clone, Debug)]
pub struct Table<Cell = String> {
    columns: Vec<(String, Side)>,
    rows: Vec<Vec<Cell>>,
}

impl<Cell> Table<Cell> {
    /// Creates a table with these columns. There is no title row if all titles are empty.
    #[must_use]
    pub fn new(columns: &[(&str, Side)]) -> Self {
        let columns = columns.iter();
        Self {
            columns: columns.map(|&(title, side)| (title.into(), side)).collect(),
            rows: Vec::new(),
        }
    }

    /// Adds a row with one cell per column.
    pub fn row(&mut self, cells: Vec<Cell>) {
        self.rows.push(cells);
    }

    pub(crate) fn columns(&self) -> &[(String, Side)] {
        &self.columns
    }

    pub(crate) fn rows(&self) -> &[Vec<Cell>] {
        &self.rows
    }

    pub(crate) fn map<New>(self, convert: impl Fn(Cell) -> New) -> Table<New> {
        let row = |cells: Vec<Cell>| cells.into_iter().map(&convert).collect();
        Table {
            columns: self.columns,
            rows: self.rows.into_iter().map(row).collect(),
        }
    }
}

impl Table {
    /// The titles, if there are any, and the rows.
    fn lines(&self) -> impl Iterator<Item = Vec<&str>> {
        let titles = Vec::from_iter(self.columns.iter().map(|(title, _)| title.as_str()));
        let titles = Some(titles).filter(|all| all.iter().any(|title| !title.is_empty()));
        let rows = self.rows.iter();
        let rows = rows.map(|row| row.iter().map(String::as_str).collect());
        titles.into_iter().chain(rows)
    }

    /// Renders the table. Each line starts with `indent` and has no trailing blanks.
    #[must_use]
    pub fn render(&self, indent: &str) -> String {
        self.some_columns(indent, &self.widths(), &|_| true)
    }

    /// Renders the table in at most `width` columns, if possible. A table that is too wide is split
    /// into several ones, and each of them repeats the first `keys` columns. If the first column
    /// contains names, it first tries smaller gaps, and then a line of its own for each name.
    #[must_use]
    pub fn render_within(&self, width: usize, indent: &str, keys: usize) -> String {
        let widths = self.widths();
        let all = widths.iter().sum::<usize>() + indent.len();
        let gaps = widths.len().saturating_sub(1);
        let whole = |_| true;
        if all + gaps * GAP.len() <= width {
            return self.some_columns(indent, &widths, &whole);
        }
        let has_names = keys == 1 && matches!(self.columns[..], [(_, Side::Left), ..]);
        if has_names && all + gaps <= width {
            return self.with_gap(" ", indent, &widths, &whole);
        }
        if has_names && widths[0] > width / 3 {
            return self.names_above(indent, &widths);
        }
        self.split(width, indent, keys, &widths)
    }

    /// Renders several tables, each with the first `keys` columns and some of the others.
    fn split(&self, width: usize, indent: &str, keys: usize, widths: &[usize]) -> String {
        let room = |columns: &[usize]| columns.iter().map(|width| width + GAP.len()).sum::<usize>();
        let left = (width + GAP.len()).saturating_sub(indent.len() + room(&widths[..keys]));
        let mut tables = Vec::new();
        let mut from = keys;
        while from < widths.len() || tables.is_empty() {
            let mut to = widths.len().min(from + 1);
            while to < widths.len() && room(&widths[from..=to]) <= left {
                to += 1;
            }
            let shown = |column: usize| column < keys || (from..to).contains(&column);
            tables.push(self.some_columns(indent, widths, &shown));
            from = to;
        }
        tables.join("\n")
    }

    /// Writes the first cell of each row on a line above the others.
    fn names_above(&self, indent: &str, widths: &[usize]) -> String {
        let values = self.some_columns(&format!("{indent}  "), widths, &|column| column > 0);
        let mut text = String::new();
        for (row, values) in self.lines().zip(values.lines()) {
            let name = row.first().copied().unwrap_or_default();
            if !name.is_empty() {
                text.push_str(&format!("{indent}{name}\n"));
            }
            text.push_str(&format!("{values}\n"));
        }
        text
    }

    /// The width of each column.
    fn widths(&self) -> Vec<usize> {
        let width = |column: usize| {
            let cells = self.lines().filter_map(|row| row.get(column).copied());
            cells.map(measure_text_width).max().unwrap_or(0)
        };
        (0..self.columns.len()).map(width).collect()
    }

    fn some_columns(
        &self,
        indent: &str,
        widths: &[usize],
        shown: &dyn Fn(usize) -> bool,
    ) -> String {
        self.with_gap(GAP, indent, widths, shown)
    }

    fn with_gap(
        &self,
        gap: &str,
        indent: &str,
        widths: &[usize],
        shown: &dyn Fn(usize) -> bool,
    ) -> String {
        let mut text = String::new();
        for row in self.lines() {
            let cells = row.iter().zip(widths).zip(&self.columns).enumerate();
            let cells = cells.filter(|(column, _)| shown(*column));
            let cells: Vec<String> = cells
                .map(|(_, ((cell, width), (_, side)))| {
                    let blanks = " ".repeat(width.saturating_sub(measure_text_width(cell)));
                    match side {
                        Side::Left => format!("{cell}{blanks}"),
                        Side::Right => format!("{blanks}{cell}"),
                    }
                })
                .collect();
            let line = format!("{indent}{}", cells.join(gap));
            text.push_str(line.trim_end());
            text.push('\n');
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_aligned_and_colours_have_no_width() {
        let mut table = Table::new(&[("", Side::Left), ("value", Side::Right)]);
        table.row(vec!["median".into(), "7.70 s".into()]);
        table.row(vec!["\u{1b}[1mmax\u{1b}[0m".into(), "10.1 s".into()]);
        assert_eq!(
            table.render("  "),
            "           value\n  median  7.70 s\n  \u{1b}[1mmax\u{1b}[0m     10.1 s\n"
        );
    }

    #[test]
    fn a_wide_table_is_split_and_repeats_its_first_columns() {
        let mut table = Table::new(&[
            ("key", Side::Right),
            ("first", Side::Right),
            ("second", Side::Right),
        ]);
        table.row(vec!["a".into(), "1".into(), "2".into()]);
        assert_eq!(table.render_within(20, "", 1), table.render(""));
        assert_eq!(
            table.render_within(12, "", 1),
            "key  first\n  a      1\n\nkey  second\n  a       2\n"
        );
    }
    #[test]
    fn a_table_that_is_slightly_too_wide_gets_smaller_gaps() {
        let mut table = Table::new(&[("", Side::Left), ("a", Side::Right), ("b", Side::Right)]);
        table.row(vec!["m1 to r1".into(), "1.00 s".into(), "2.00 s".into()]);
        let text = table.render_within(24, "  ", 1);
        assert_eq!(text, "                a      b\n  m1 to r1 1.00 s 2.00 s\n");
    }

    #[test]
    fn long_names_are_written_above_their_values() {
        let mut table = Table::new(&[("", Side::Left), ("a", Side::Right), ("b", Side::Right)]);
        table.row(vec![
            "cache-1 to cache-2".into(),
            "1.00 s".into(),
            "2.00 s".into(),
        ]);
        let text = table.render_within(24, "", 1);
        assert_eq!(
            text,
            "       a       b\ncache-1 to cache-2\n  1.00 s  2.00 s\n"
        );
    }
}
