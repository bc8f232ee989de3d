//! Recognizes a CSV file by its content. Exports have any titles, or none, and lines before the titles.

use csv::ByteRecord;
use memchr::memmem::find;
use rustc_hash::FxHashSet;

use super::line_prefixes::Entry;
use super::node_labels::Fields;

/// How a table is to be read.
#[derive(Debug)]
pub(super) struct Layout {
    pub(super) delimiter: u8,
    /// Without a row of titles, the columns are called `1`, `2` and so on.
    pub(super) titles: Vec<String>,
    pub(super) naming: Naming,
}

/// Which column of a table names the node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Naming {
    /// That of `--node-field`, or one with a usual title.
    Known,
    /// The only one that has names in it.
    Inferred(String),
    /// None that we could tell. These are the titles.
    Unknown(Vec<String>),
}

/// If the start of a file has no line of a server, only its first rows can be titles.
const MOST_BEFORE_TITLES: usize = 10;

/// The values of a column with the log level or the stream.
const LEVELS: [&str; 10] = [
    "debug", "verbose", "info", "notice", "warn", "warning", "error", "default", "stdout", "stderr",
];

pub(super) fn reader<R: std::io::Read>(file: R, delimiter: u8) -> csv::Reader<R> {
    let mut builder = csv::ReaderBuilder::new();
    builder
        .delimiter(delimiter)
        .has_headers(false)
        .flexible(true)
        .from_reader(file)
}

impl Layout {
    /// `head` is the start of a file. `None` if that is no table with lines of servers.
    pub(super) fn of(head: &[u8], node_field: Option<&str>) -> Option<Self> {
        let is_json = matches!(
            head.trim_ascii_start(),
            [b'{', ..] | [b'[', b'{' | b'[' | b'"', ..]
        );
        let mut delimiters = b",;\t".iter().filter(|_| !is_json);
        delimiters.find_map(|delimiter| Self::with(head, *delimiter, node_field))
    }

    fn with(head: &[u8], delimiter: u8, node_field: Option<&str>) -> Option<Self> {
        let rows = Vec::from_iter(
            reader(head, delimiter)
                .into_byte_records()
                .map_while(Result::ok),
        );
        let first = rows.iter().position(|row| row.iter().any(has_line));
        let (before, data) = rows.split_at(first.unwrap_or(rows.len().min(MOST_BEFORE_TITLES)));
        let data = Vec::from_iter(data.iter().filter(|row| row.iter().any(has_line)));
        let mut widths = Vec::from_iter(data.iter().map(|it| it.len()));
        widths.sort_unstable();
        let width = widths.get(widths.len() / 2).copied();
        let fitting = || {
            before
                .iter()
                .filter(|it| width.is_none_or(|width| it.len() == width) && it.len() > 1)
        };
        // In plain text, only some lines have commas. The last row may be cut.
        let is_even = || data.iter().rev().skip(1).all(|it| Some(it.len()) == width);
        // A collector writes the same before a line of a server and before any other.
        let is_of_data = |row: &ByteRecord| {
            data.iter()
                .any(|it| it.iter().zip(row).any(|(one, other)| one == other))
        };
        let titles = match fitting()
            .rfind(|row| may_be_titles(row) && row.iter().any(is_title_of_message))
        {
            Some(row) => Some(row),
            None if width? > 1 && is_even() => {
                fitting().find(|row| may_be_titles(row) && !is_of_data(row))
            }
            None => return None,
        };
        let titles: Vec<String> = match titles {
            Some(row) => row.iter().map(|it| text(it).trim().to_owned()).collect(),
            // Collectors put a tab between the node and its line.
            None if b",;".contains(&delimiter) && data.iter().all(|row| has_bare_line(row)) => {
                (1..=width?).map(|number| number.to_string()).collect()
            }
            None => return None,
        };
        let naming = naming(&titles, &data, node_field);
        Some(Self {
            delimiter,
            titles,
            naming,
        })
    }
}

fn text(cell: &[u8]) -> std::borrow::Cow<'_, str> {
    String::from_utf8_lossy(cell)
}

fn has_line(cell: &[u8]) -> bool {
    Entry::parse(cell, 0).is_some()
        || find(cell, b"\"pid\":").is_some() && find(cell, b"\"message\":").is_some()
}

/// Whether a cell after the first one is a line of a server, and nothing else.
fn has_bare_line(row: &ByteRecord) -> bool {
    row.iter()
        .skip(1)
        .any(|cell| Entry::parse(cell, 0).is_some_and(|it| it.prefix.is_empty()))
}

fn is_title_of_message(cell: &[u8]) -> bool {
    const TITLES: [&str; 9] = [
        "message",
        "msg",
        "log",
        "line",
        "raw",
        "content",
        "textpayload",
        "text",
        "body",
    ];
    let cell = text(cell);
    let last = cell.rsplit('.').next().unwrap_or(&cell);
    let letters = last.trim_matches(|letter: char| !letter.is_ascii_alphanumeric());
    TITLES
        .iter()
        .any(|title| title.eq_ignore_ascii_case(letters))
}

/// A spreadsheet fills a line before the titles up with empty cells. The column of row numbers has no title.
fn may_be_titles(row: &ByteRecord) -> bool {
    let is_title = |cell: &[u8]| {
        !cell.contains(&b'{')
            && cell
                .trim_ascii()
                .first()
                .is_some_and(|it| !it.is_ascii_digit())
    };
    row.iter().skip(1).all(is_title) && (row[0].is_empty() || is_title(&row[0]))
}

fn naming(titles: &[String], rows: &[&ByteRecord], node_field: Option<&str>) -> Naming {
    let column = |index: usize| FxHashSet::from_iter(rows.iter().filter_map(|row| row.get(index)));
    let mut fields = Fields::new(node_field);
    for (title, cell) in rows.iter().flat_map(|row| titles.iter().zip(*row)) {
        fields.add("", title, text(cell));
    }
    // Labels in JSON, tags, or a prefix of the line may name the node.
    let has_label = |cell: &[u8]| {
        cell.starts_with(b"{")
            || find(cell, b"pod_name:").is_some()
            || Entry::parse(cell, 0).is_some_and(|it| !it.prefix.is_empty())
    };
    if !fields.label().name.is_empty() || rows.first().is_none_or(|row| row.iter().any(has_label)) {
        return Naming::Known;
    }
    let is_pid = |index: usize| {
        rows.iter().all(|row| {
            let pid = row
                .iter()
                .find_map(|cell| Entry::parse(cell, 0))
                .map(|it| it.pid.to_string());
            row.get(index) == pid.as_deref().map(str::as_bytes)
        })
    };
    let has_names = |index: &usize| {
        let values = column(*index);
        (2..=rows.len() / 2).contains(&values.len())
            && values.iter().all(|it| is_name(&text(it)))
            && !is_pid(*index)
    };
    match Vec::from_iter((0..titles.len()).filter(has_names))[..] {
        [only] if node_field.is_none() => Naming::Inferred(titles[only].clone()),
        _ => Naming::Unknown(titles.to_vec()),
    }
}

/// A word, an address or a port. No time, and no log level.
fn is_name(cell: &str) -> bool {
    let is_word = cell.starts_with(char::is_alphabetic) && cell.len() > 1 && !cell.contains(' ');
    let is_address = cell.matches('.').count() == 3 && !cell.contains(' ');
    let is_port = cell.parse::<u16>().is_ok_and(|port| port > 1023);
    (is_word || is_address || is_port) && !LEVELS.iter().any(|it| it.eq_ignore_ascii_case(cell))
}
