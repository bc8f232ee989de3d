//! Joins lines that a terminal, an editor or a mail program has wrapped.

use super::pasted;

/// Text whose wrapped lines are joined.
pub(crate) struct Joined {
    pub(crate) text: String,
    /// Where line ends were removed, as positions in `text`, with the number of bytes.
    removed: Vec<(usize, usize)>,
}

/// How a program breaks lines.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Break {
    /// At the last column, also within a word, as terminals do.
    Anywhere,
    /// Between words, as mail programs do.
    BetweenWords,
}

impl Joined {
    /// The position in the original text.
    pub(crate) fn original(&self, position: usize) -> usize {
        let before = self.removed.iter().take_while(|(at, _)| *at <= position);
        position + before.map(|(_, bytes)| bytes).sum::<usize>()
    }
}

/// The ways to read a text whose lines may be wrapped, the most likely one first. Empty if no line is.
pub(crate) fn readings(text: &str) -> Vec<Joined> {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let columns = |line: &str| line.trim_end_matches(['\r', '\n']).chars().count();
    let width = lines.iter().map(|line| columns(line)).max().unwrap_or(0);
    let mut open = Open::default();
    let mut continues: Vec<bool> = Vec::with_capacity(lines.len());
    for (index, line) in lines.iter().enumerate() {
        let previous = index.checked_sub(1).map(|before| columns(lines[before]));
        let first_word = line.split_whitespace().next().map_or(0, str::len);
        let did_not_fit = previous.is_some_and(|columns| columns + 1 + first_word > width);
        continues.push(did_not_fit && open.goes_on_with(line));
        open.read(line, continues[index]);
    }
    if !continues.contains(&true) {
        return Vec::new();
    }
    let mut broken = (1..lines.len()).filter(|index| continues[*index]);
    // A blank in the last column is often lost.
    let fills_width = broken.all(|index| columns(lines[index - 1]) + 1 >= width);
    let order = match fills_width {
        true => [Break::Anywhere, Break::BetweenWords],
        false => [Break::BetweenWords, Break::Anywhere],
    };
    let read = |kind| {
        join(&lines, &continues, |line| {
            kind == Break::Anywhere && columns(line) == width
        })
    };
    order.map(read).into()
}

/// `is_cut` says whether a word goes on in the next line.
fn join(lines: &[&str], continues: &[bool], is_cut: impl Fn(&str) -> bool) -> Joined {
    let mut joined = Joined {
        text: String::new(),
        removed: Vec::new(),
    };
    for (index, line) in lines.iter().enumerate() {
        let goes_on = continues.get(index + 1) == Some(&true);
        if !goes_on {
            joined.text.push_str(line);
            continue;
        }
        let content = line.trim_end_matches(['\r', '\n']);
        joined.text.push_str(content);
        let mut removed = line.len() - content.len();
        if !is_cut(line) {
            joined.text.push(' ');
            removed -= 1;
        }
        if removed > 0 {
            joined.removed.push((joined.text.len(), removed));
        }
    }
    joined
}

/// What the lines so far have begun.
#[derive(Default)]
struct Open {
    /// A line of `CLUSTER NODES`, or the slots of `redis-cli --cluster check`.
    text: String,
}

impl Open {
    fn goes_on_with(&self, line: &str) -> bool {
        let line = line.trim();
        if self.text.is_empty() || line.is_empty() || starts_something(line) {
            return false;
        }
        let of_slots = |letter: char| {
            letter.is_ascii_hexdigit() || letter.is_whitespace() || ",-[]<>".contains(letter)
        };
        let is_complete = match self.text.contains("slots:") {
            true => self.text.contains(" slots)"),
            false => (self.text.split_whitespace())
                .any(|word| matches!(word, "connected" | "disconnected")),
        };
        !is_complete || line.chars().all(of_slots)
    }

    fn read(&mut self, line: &str, continues: bool) {
        if !continues {
            self.text.clear();
            if !starts_something(line) {
                return;
            }
        }
        self.text.push_str(line.trim_end_matches(['\r', '\n']));
    }
}

/// Whether a node or a list of slots starts in this line.
fn starts_something(line: &str) -> bool {
    let Some(start) = pasted::id_start(line) else {
        return line.trim_start().starts_with("slots:");
    };
    // In the rest of a wrapped line, numbers follow the id of the master.
    let next = line[start..].split_whitespace().nth(1);
    next.is_none_or(|word| word.contains(':'))
}
