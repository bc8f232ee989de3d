//! What the function of a test tells redrill from its process.
//!
//! Messages travel as marked lines of its output, because that already reaches us in simulated and in real time, and belongs
//! to one run. A value is cut into lines that a pipe passes whole.

const MARK: &str = "\u{1e}redrill:";
/// A letter has up to four bytes, and a pipe passes 4096.
const PART_LETTERS: usize = 900;

const BEGINS: char = '[';
const PART: char = '+';
const ENDS: char = ']';

/// What one process has told.
#[derive(Clone, Default, Debug)]
pub struct Messages {
    /// The last one that it has handed over, as JSON.
    pub value: Option<String>,
    parts: String,
}

/// `json` has no line break.
#[must_use]
pub fn handing_over(mut json: &str) -> Vec<String> {
    let mut lines = vec![format!("{MARK}{BEGINS}\n")];
    while !json.is_empty() {
        let next = json.char_indices().nth(PART_LETTERS);
        let (part, rest) = json.split_at(next.map_or(json.len(), |(at, _)| at));
        lines.push(format!("{MARK}{PART}{part}\n"));
        json = rest;
    }
    lines.push(format!("{MARK}{ENDS}\n"));
    lines
}

impl Messages {
    /// Returns what the program itself has printed in this line. `None` if it has only a message.
    pub fn take<'a>(&mut self, line: &'a [u8]) -> Option<&'a [u8]> {
        let Some(at) = memchr::memmem::find(line, MARK.as_bytes()) else {
            return Some(line);
        };
        let message = String::from_utf8_lossy(&line[at + MARK.len()..]);
        let mut letters = message.trim_end_matches('\n').chars();
        match letters.next() {
            Some(BEGINS) => self.parts.clear(),
            Some(PART) => self.parts += letters.as_str(),
            Some(ENDS) => self.value = Some(std::mem::take(&mut self.parts)),
            Some(_) | None => return Some(line),
        }
        (at > 0).then_some(&line[..at])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_whole_value_arrives_beside_unfinished_output() {
        let long = format!("\"{}\"", "ä ".repeat(PART_LETTERS));
        let mut lines = [handing_over("1"), handing_over(&long), handing_over("2")].concat();
        lines.pop();
        let mut messages = Messages::default();
        for line in lines {
            let line = format!("paid{line}");
            assert_eq!(messages.take(line.as_bytes()), Some(&b"paid"[..]));
        }
        assert_eq!(messages.value, Some(long));
    }
}
