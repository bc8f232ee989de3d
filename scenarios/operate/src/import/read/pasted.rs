//! Reads what people copy from a terminal or a chat: the lines of the nodes, with other text around
//! them.
//!
//! All other text is replaced by spaces, so that an error still has its position in the original.

use console::AnsiCodeIterator;

/// Length of a node id, in hexadecimal digits.
const ID_LENGTH: usize = 40;

/// A line with so many hexadecimal digits in a row probably contains a damaged id.
const DAMAGED_ID_LENGTH: usize = 20;

/// Replaces everything but the lines of nodes by spaces: prompts, commands, colours, quotes, line
/// numbers, and other output. The result has the length of `text`.
pub(crate) fn only_nodes(text: &str) -> String {
    let plain = without_fences(text);
    // In a quoted reply, each line end is written as `\n`.
    let plain = plain.replace("\\r\\n", "   \n").replace("\\n", " \n");
    let plain = with_line_ends(&plain);
    let lines = plain.split_inclusive('\n');
    lines.map(|line| only_node(&without_cells(line))).collect()
}

/// A web page, or `echo` without quotes, puts all nodes into one line.
fn with_line_ends(text: &str) -> String {
    let mut result = String::with_capacity(text.len());
    for line in text.split_inclusive('\n') {
        let mut has_node = false;
        for word in line.split_inclusive(' ') {
            if has_node && id_start(word) == Some(0) {
                result.pop();
                result.push('\n');
                has_node = false;
            }
            has_node |= is_link_state(word.trim_end());
            result.push_str(word);
        }
    }
    result
}

pub(crate) fn is_link_state(word: &str) -> bool {
    matches!(word, "connected" | "disconnected")
}

/// Replaces the separators and quotes of a row of a spreadsheet by spaces.
fn without_cells(line: &str) -> String {
    let Some(start) = id_start(line) else {
        return line.to_owned();
    };
    let after = line[start + ID_LENGTH..]
        .trim_start_matches('"')
        .chars()
        .next();
    let separator = after.filter(|letter| matches!(letter, ',' | ';'));
    let mut is_quoted = false;
    let cells = line.chars().map(|letter| {
        is_quoted ^= letter == '"';
        let is_between = letter == '"' || (Some(letter) == separator && !is_quoted);
        if is_between && separator.is_some() {
            ' '
        } else {
            letter
        }
    });
    cells.collect()
}

/// Replaces colour codes and unusual spaces by simple spaces.
pub(crate) fn plain(text: &str) -> String {
    let mut plain = String::with_capacity(text.len());
    for (part, is_code) in AnsiCodeIterator::new(text) {
        for letter in part.chars() {
            let is_space = letter.is_whitespace() && letter != '\n';
            if is_code || is_space || matches!(letter, '\u{200b}' | '\u{feff}') {
                plain.extend(std::iter::repeat_n(' ', letter.len_utf8()));
            } else {
                plain.push(letter);
            }
        }
    }
    plain
}

/// Like [`plain`], for a text from a chat. There, the fences of Markdown touch the first and the last word.
pub(crate) fn without_fences(text: &str) -> String {
    plain(text).replace("```", "   ")
}

/// Whether a word is in the bold of Markdown. Other asterisks mask a part of an address, or belong to a password.
pub(crate) fn has_bold(line: &str) -> bool {
    line.match_indices("**").any(|(start, mark)| {
        let is_in_word = |letter: char| letter.is_alphanumeric() || matches!(letter, '.' | '*');
        !line[..start].ends_with(is_in_word)
            && line[start + mark.len()..]
                .starts_with(|letter| !matches!(letter, '.' | '*' | ' ' | ':'))
    })
}

/// Mails and chats quote lines.
pub(crate) fn unquoted(line: &str) -> &str {
    line.trim_start_matches([' ', '>'])
}

pub(crate) fn without_final_signs(text: &str) -> &str {
    text.trim_end_matches(|letter: char| !letter.is_alphanumeric())
}

/// Editors and pagers mark the end of a line that is wider than the screen, with signs such as `$`, `[...]` or an arrow.
/// The colon of a label and the end of a question are no such mark.
pub(crate) fn without_cut_mark(text: &str) -> &str {
    let words = without_final_signs(text);
    let mut signs = text[words.len()..].chars();
    let is_mark = signs.any(|sign| matches!(sign, '.' | '$' | '>') || !sign.is_ascii());
    if is_mark { words } else { text }
}

/// The number of a line beside a node that has only the first digits of an id.
pub(crate) fn stray_line(text: &str) -> Option<usize> {
    let plain = without_fences(text);
    let has_node = |line: &str| id_start(line).is_some();
    let is_stray = |line: &str| {
        let digits = without_cut_mark(line.trim());
        !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
    };
    let lines: Vec<&str> = plain.lines().collect();
    let is_beside_node = |index: usize| {
        lines[index.saturating_sub(1)..]
            .iter()
            .take(3)
            .any(|line| has_node(line))
    };
    let index = (0..lines.len()).find(|index| is_stray(lines[*index]) && is_beside_node(*index))?;
    Some(index + 1)
}

/// The server's error, if the text contains one.
pub(crate) fn server_error(text: &str) -> Option<&str> {
    const STARTS: [&str; 5] = ["(error)", "ERR ", "NOAUTH ", "NOPERM ", "Could not connect"];
    let mut lines = text.lines().map(str::trim);
    lines.find(|line| STARTS.iter().any(|start| line.starts_with(start)))
}

fn only_node(line: &str) -> String {
    let Some(start) = id_start(line) else {
        return match may_be_a_damaged_node(line) {
            true => line.to_owned(),
            false => blank(line),
        };
    };
    let (before, node) = line.split_at(start);
    if may_be_a_damaged_node(before) || before.contains('@') {
        return line.to_owned();
    }
    if before.to_lowercase().contains("cluster ") {
        // A command with an id, such as CLUSTER FORGET.
        return blank(line);
    }
    let is_closing = |letter: char| letter.is_whitespace() || "\"'`,;|".contains(letter);
    let end = node.trim_end_matches(is_closing).len();
    format!("{}{}{}", blank(before), &node[..end], blank(&node[end..]))
}

/// The start of the first node id in a line.
pub(crate) fn id_start(line: &str) -> Option<usize> {
    let mut words = words(line);
    let is_hex = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
    words
        .find(|(_, word)| word.len() == ID_LENGTH && word.bytes().all(is_hex))
        .map(|(start, _)| start)
}

pub(crate) fn first_id(line: &str) -> Option<&str> {
    Some(&line[id_start(line)?..][..ID_LENGTH])
}

/// The words of letters and digits, and where they start.
fn words(line: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut start = 0;
    line.split(|letter: char| !letter.is_ascii_alphanumeric())
        .map(move |word| {
            let at = start;
            // The separator can be longer than a byte.
            let rest = &line[at + word.len()..];
            start = at + word.len() + rest.chars().next().map_or(0, char::len_utf8);
            (at, word)
        })
        .filter(|(_, word)| !word.is_empty())
}

pub(crate) fn may_be_a_damaged_node(line: &str) -> bool {
    // In a sentence, no epoch comes before `disconnected`.
    let mut may_follow_epoch = line.is_ascii();
    words(line).any(|(_, word)| {
        let is_hex = word.bytes().all(|byte| byte.is_ascii_hexdigit());
        let is_field = may_follow_epoch && is_link_state(word);
        may_follow_epoch = word.bytes().all(|byte| byte.is_ascii_digit());
        is_field || (is_hex && word.len() >= DAMAGED_ID_LENGTH)
    })
}

/// Spaces of the same length, with the line end of the original.
fn blank(text: &str) -> String {
    let line_end = if text.ends_with('\n') { "\n" } else { "" };
    " ".repeat(text.len() - line_end.len()) + line_end
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = "86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 10.1.0.1:6379@16379 myself,master \
                        - 0 0 1 connected 0-16383";

    #[track_caller]
    fn keeps(before: &str, after: &str) {
        let text = format!("{before}{LINE}{after}");
        let cleaned = only_nodes(&text);
        assert_eq!(cleaned.trim(), LINE, "{text}");
        assert_eq!(cleaned.len(), text.len(), "{text}");
        assert_eq!(cleaned.find(LINE), text.find(LINE), "{text}");
    }

    #[test]
    fn text_around_a_node_is_ignored() {
        keeps("", "");
        keeps("Why is my replica disconnected?\n", "");
        keeps("10.0.0.1:6379> cluster nodes\n   ", "\n10.0.0.1:6379> ");
        keeps("user@db-1:~$ redis-cli -h 10.0.0.1 CLUSTER NODES\n", "\r\n");
        keeps(
            "$ kubectl exec redis-0 -- redis-cli cluster nodes | cat\n",
            "\n$",
        );
        keeps(
            "Warning: Using a password with '-a' may not be safe.\n",
            "\n",
        );
        keeps("> ", "\n");
        keeps("  12: ", "");
        keeps("redis-0 | ", "");
        keeps("```\n", "\n```\n");
        keeps("\"", "\\n\"\n(0.52s)");
        keeps("b'", "\\n'");
        keeps("\u{1b}[32m", "\u{1b}[0m\n");
        keeps("\u{feff}\u{a0}", "\u{a0}\n");
        keeps(
            "10.0.0.1:6379> CLUSTER FORGET ffffffffffffffffffffffffffffffffffffffff\nOK\n",
            "",
        );
    }

    #[test]
    fn only_asterisks_around_words_are_bold() {
        for line in [
            "role:**slave**",
            "10.0.0.1:**7001**@17001",
            "-a **** -p **7001**",
        ] {
            assert!(has_bold(line), "{line}");
        }
        for word in [
            "10.1**.2**.1",
            "10.**.**.1",
            "**.**.0.**",
            "***.***.0.1",
            "73**",
            "hun**ter",
        ] {
            assert!(!has_bold(word), "{word}");
        }
    }

    #[test]
    fn a_damaged_node_is_kept_for_the_error_message() {
        for damaged in [&LINE[1..], &LINE[..39], &LINE[30..]] {
            assert_eq!(only_nodes(damaged), damaged);
        }
        let replica = format!("{} 10.0.0.1:6379@16379 slave {}", &LINE[1..40], &LINE[..40]);
        assert_eq!(only_nodes(&replica), replica);
    }
}
