//! Where a drill has passwords, so that no result and no message shows them.
//!
//! We find a password by its position, not by its value: one such as `redis` also occurs in text that is no secret.

use std::ops::Range;

use redrill_node::formats::resp::split_args;

/// What results show instead of a password, as Redis does in its slow log.
pub const HIDDEN: &str = "(redacted)";

/// The ACL rules that contain a password or its hash begin with these.
pub(crate) const RULES: [char; 4] = ['>', '<', '#', '!'];

/// Whether a directive of this name sets a password. The start or the end is enough, so most misspelled names do too.
#[must_use]
pub fn is_directive(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let (starts, ends) = (
        ["requirep", "mastera", "primarya"],
        ["pass", "password", "auth"],
    );
    starts.iter().any(|start| name.starts_with(start)) || ends.iter().any(|end| name.ends_with(end))
}

/// The value of a directive as results show it.
#[must_use]
pub fn shown_value(name: &str, value: String) -> String {
    match is_directive(name) && !value.is_empty() {
        true => HIDDEN.to_owned(),
        false if name == "user" => replace(&value, &in_rules(&value, 0..value.len()), |_| {
            HIDDEN.to_owned()
        }),
        false => value,
    }
}

/// A command as results show it.
#[must_use]
pub fn shown_command(line: &str) -> String {
    replace(line, &in_command(line), |_| HIDDEN.to_owned())
}

/// The `path=value` of a `--set` as results show it.
#[must_use]
pub fn shown_override(text: &str) -> String {
    replace(text, &in_override(text), |_| HIDDEN.to_owned())
}

/// Replaces the parts of a text that one of the functions below has found.
pub fn replace(text: &str, found: &[Range<usize>], mut by: impl FnMut(&str) -> String) -> String {
    let (mut replaced, mut end) = (String::new(), 0);
    for range in found {
        replaced.push_str(&text[end..range.start]);
        replaced.push_str(&by(&text[range.clone()]));
        end = range.end;
    }
    replaced + &text[end..]
}

/// A word of a command without its quotes and escapes.
#[must_use]
pub fn unquoted(word: &str) -> String {
    match split_args(word.as_bytes()).as_deref() {
        Some([bytes]) => String::from_utf8_lossy(bytes).into_owned(),
        Some(_) | None => word.to_owned(),
    }
}

/// The words of a command for `redis-cli` that are passwords.
#[must_use]
pub fn in_command(line: &str) -> Vec<Range<usize>> {
    let ranges = word_ranges(line);
    let words = ranges
        .iter()
        .map(|range| unquoted(&line[range.clone()]).to_ascii_lowercase());
    let words: Vec<String> = words.collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let is_password = |index: usize| match words[..index] {
        ["auth"] => words.len() != 3,
        ["auth", ..]
        | ["hello", .., "auth", _]
        | ["migrate", .., "auth"]
        | ["migrate", .., "auth2", _] => true,
        ["acl", "setuser", _, ..] => words[index].starts_with(RULES),
        // `CONFIG` can be renamed or misspelled.
        [_, "set", .., name] => is_directive(name),
        _ => false,
    };
    let found = (0..words.len()).filter(|&index| !words[index].is_empty() && is_password(index));
    found.map(|index| ranges[index].clone()).collect()
}

/// The passwords in the `path=value` of a `--set`.
#[must_use]
pub fn in_override(text: &str) -> Vec<Range<usize>> {
    let Some((path, value)) = text.split_once(['=', ' ']) else {
        return Vec::new();
    };
    let key = path.rsplit('.').next().unwrap_or(path).trim_matches(QUOTES);
    let start = text.len() - value.trim_start_matches(['=', ' ']).len();
    // The value need not be TOML, so nothing ends it. Its own quotes stay.
    let is_quoted = text[start..].starts_with(QUOTES) && quote_end(text, start) + 1 == text.len();
    let value = start + usize::from(is_quoted)..text.len() - usize::from(is_quoted);
    match can_have_one(key) {
        true => in_value(text, key, value),
        false => in_toml(text),
    }
}

/// The passwords in the text of a drill. It need not be valid: messages about mistakes show its lines.
#[must_use]
pub fn in_toml(text: &str) -> Vec<Range<usize>> {
    let is_in_key = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
    let (mut found, mut at) = (Vec::new(), 0);
    while let Some(skipped) = text[at..].find(is_in_key) {
        let start = at + skipped;
        at = text[start..]
            .find(|c| !is_in_key(c))
            .map_or(text.len(), |len| start + len);
        let key = &text[start..at];
        if !can_have_one(key) {
            continue;
        }
        let after_key = text[at..]
            .trim_start_matches(QUOTES)
            .trim_start_matches(BLANKS);
        // A line that was copied from `redis.conf` has no `=`.
        let before_key = text[..start].trim_end_matches(BLANKS);
        let begins_line = before_key.is_empty() || before_key.ends_with('\n');
        let after_equals = after_key.strip_prefix(['=', ':']);
        if let Some(value) = after_equals.or(begins_line.then_some(after_key)) {
            let value = toml_value(text, text.len() - value.trim_start_matches(BLANKS).len());
            at = value.end;
            found.extend(in_value(text, key, value));
        }
    }
    found
}

const QUOTES: [char; 2] = ['"', '\''];
const BLANKS: [char; 2] = [' ', '\t'];

fn can_have_one(key: &str) -> bool {
    ["run", "session", "user"].contains(&key) || is_directive(key)
}

/// The passwords in the value of a step with commands, or of a directive that sets one.
fn in_value(text: &str, key: &str, value: Range<usize>) -> Vec<Range<usize>> {
    if key == "user" {
        return in_rules(text, value);
    } else if key == "session" {
        // The end of a line can be written as `\n`, and a mistaken drill may have a list of lines.
        let mut lines = text[value.clone()].replace("\\n", " \n");
        if text[..value.start].ends_with('[') || lines.starts_with('[') {
            lines = lines.replace(['"', '\'', '[', ']'], "\n");
        }
        let mut at = value.start;
        let found = lines.split('\n').flat_map(|line| {
            let start = at;
            at += line.len() + 1;
            in_value(text, "run", start..start + line.trim_end().len())
        });
        return found.collect();
    } else if key != "run" {
        return Vec::from_iter((!value.is_empty()).then_some(value));
    }
    let found = in_command(&text[value.clone()]).into_iter();
    found
        .map(|range| value.start + range.start..value.start + range.end)
        .collect()
}

/// The passwords in the ACL rules of one user, or of a list of them.
fn in_rules(text: &str, value: Range<usize>) -> Vec<Range<usize>> {
    let mut at = value.start;
    let words = text[value]
        .split_inclusive(char::is_whitespace)
        .map(|word| {
            at += word.len();
            (at - word.len(), word.trim_end())
        });
    let secret = words.filter(|(_, word)| {
        word.trim_start_matches(['"', '\'', '\\'])
            .starts_with(RULES)
    });
    let ranges = secret
        .map(|(start, word)| start..start + word.trim_end_matches(['"', '\'', ',', ']']).len());
    // A `#` alone begins a comment.
    ranges.filter(|it| it.len() > 1).collect()
}

/// The content of the string or the list at `start`. If there is none, the rest of the line.
fn toml_value(text: &str, start: usize) -> Range<usize> {
    let rest = &text[start..];
    if let Some(quotes) = ["\"\"\"", "'''"]
        .into_iter()
        .find(|quotes| rest.starts_with(quotes))
    {
        return start + 3
            ..rest[3..]
                .find(quotes)
                .map_or(text.len(), |len| start + 3 + len);
    }
    if rest.starts_with('[') {
        let mut lines = rest.split_inclusive('\n');
        let open: usize = lines
            .clone()
            .take_while(|it| !it.trim_end().ends_with(']'))
            .map(str::len)
            .sum();
        let last = lines.find(|it| it.trim_end().ends_with(']'));
        if let Some(last) = last {
            return start..start + open + last.trim_end().len();
        }
    }
    let line = &text[..rest
        .find(['\r', '\n'])
        .map_or(text.len(), |len| start + len)];
    if !rest.starts_with(QUOTES) {
        return start..line.len();
    }
    let end = quote_end(line, start);
    let after = line.get(end + 1..).unwrap_or_default().trim_start();
    // Otherwise the quote is a part of the password, and was not escaped.
    let ends_there = after.is_empty() || after.starts_with([',', '}', '#']);
    start + 1..if ends_there { end } else { line.len() }
}

/// Where the quote at `start` is closed; the end of the text if it is not.
fn quote_end(text: &str, start: usize) -> usize {
    let bytes = text.as_bytes();
    let mut at = start + 1;
    while at < bytes.len() && bytes[at] != bytes[start] {
        at += if bytes[at] == b'\\' { 2 } else { 1 };
    }
    at.min(bytes.len())
}

/// The words of a command with their quotes.
fn word_ranges(line: &str) -> Vec<Range<usize>> {
    let (bytes, mut words, mut at) = (line.as_bytes(), Vec::new(), 0);
    while at < bytes.len() {
        let start = at;
        while at < bytes.len() && !bytes[at].is_ascii_whitespace() {
            if QUOTES.contains(&char::from(bytes[at])) {
                at = quote_end(line, at);
            }
            at += 1;
        }
        words.extend((at > start).then(|| start..at.min(bytes.len())));
        at += 1;
    }
    words
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use redrill_node::Config;

    use super::*;

    /// `«` and `»` are around each password.
    #[track_caller]
    fn assert_finds(find: fn(&str) -> Vec<Range<usize>>, all: &[&str]) {
        for marked in all {
            let text = marked.replace(['«', '»'], "");
            assert_eq!(
                replace(&text, &find(&text), |it| format!("«{it}»")),
                *marked
            );
        }
    }

    #[test]
    fn only_directives_with_passwords_are_secret() {
        let names = Config::directives().iter().map(|directive| directive.name);
        let mut secret: Vec<&str> = names.filter(|name| is_directive(name)).collect();
        secret.sort_unstable();
        let tls = ["tls-client-key-file-pass", "tls-key-file-pass"];
        assert_eq!(secret, [["masterauth", "requirepass"], tls].concat());
        assert!(is_directive("primaryauth"));
    }

    #[test]
    fn passwords_are_found_in_commands() {
        assert_finds(
            in_command,
            &[
                "AUTH «x»",
                "auth default «'x y'»",
                "HELLO 3 AUTH default «x» SETNAME a",
                "CONFIG SET timeout 0 MasterAuth «\"x \\\" y\"» requirepass «z»",
                "MIGRATE {address:m2} k 0 5 AUTH «x»",
                "MIGRATE h 1 \"\" 0 5 AUTH2 default «x» KEYS a",
                "ACL SETUSER default on «>x»",
                "CONFIG SET requirepass \"\"",
                "CONFIG GET requirepass timeout",
                "SET auth 1",
            ],
        );
    }

    #[test]
    fn passwords_are_found_in_overrides() {
        assert_finds(
            in_override,
            &[
                "config.requirepass=«x, y = z»",
                "config.r1.masterauth = \"«x»\"",
                "step.1.run=CONFIG SET requirepass «x»",
                "config={requirepass=\"«x»\", timeout=1}",
                "config.requirepass=",
                "question=Does auth work?",
            ],
        );
    }

    #[test]
    fn passwords_are_found_in_drills_with_mistakes() {
        assert_finds(
            in_toml,
            &[
                "config = { \"requirepass\" = \"«x\\\"y»\", masterauth = '«z»' }",
                "requirepass = «x y»\r\ntimeout = 1",
                "[config]\n  requirepass «x»\nrequirpass = \"«y»",
                "requirepass = \"«x\"y\"»",
                "requirepass = '''«\nx»'''",
                "run = \"AUTH «x»\"\non = \"m1\"",
                "question = \"Does auth work in a run?\"",
            ],
        );
    }

    proptest! {
        #[test]
        fn any_text_can_be_searched(text in r#"(auth|run|pass|set|[ =.é\n"'\\x]){0,12}"#) {
            for find in [in_command, in_override, in_toml] {
                prop_assert_eq!(&replace(&text, &find(&text), str::to_owned), &text);
            }
        }
    }
}
