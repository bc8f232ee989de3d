//! Removes the passwords of a drill from what programs say. They get one in `REDRILL_URL`, and many print that if they fail.

use crate::director::plan::Plan;
use crate::log::trace::{Event, Record};
use crate::scenario::Scenario;
use crate::scenario::passwords::HIDDEN;
use crate::scenario::servers::ConfigLine;

/// A shorter password is hidden only where it is a word of its own. Otherwise nothing would be readable.
const LONG: usize = 6;

/// Messages cut long lines, so the end of one with at least this many bytes can be the beginning of a password.
const MAY_BE_CUT: usize = 60;
const SHORTEST_PART: usize = 3;

/// All passwords of a run.
pub(crate) fn of(scenario: &Scenario, plan: &Plan) -> Vec<String> {
    let logins = plan.logins.passwords().iter();
    let logins = logins.map(|it| String::from_utf8_lossy(it).into_owned());
    let of_replicas = (plan.nodes.iter()).filter_map(|it| it.config.masterauth.as_deref());
    let servers = scenario.servers.iter();
    let of_lines = (servers.clone().flat_map(|it| &it.lines)).flat_map(ConfigLine::passwords);
    let secret = servers.filter_map(|it| it.secret.as_deref());
    let others = of_replicas.chain(secret).chain(of_lines).map(str::to_owned);
    logins.chain(others).filter(|it| !it.is_empty()).collect()
}

pub(crate) fn hide_in_log(records: &mut [Record], passwords: &[String]) {
    for record in records.iter_mut().filter(|_| !passwords.is_empty()) {
        if let Event::Printed { line, .. } = &mut record.event {
            *line = hidden(line, passwords).into();
        } else if let Event::ProgramEnded {
            error: Some(text), ..
        }
        | Event::Remark { text } = &mut record.event
        {
            *text = hidden(text, passwords);
        } else if let Event::Attempt(attempt) = &mut record.event {
            for text in attempt.key.iter_mut().chain(&mut attempt.qualifier) {
                *text = hidden(text, passwords).into();
            }
        }
    }
}

pub(crate) fn hidden(text: &str, passwords: &[String]) -> String {
    let lines = text.split('\n').map(|line| hidden_in_line(line, passwords));
    Vec::from_iter(lines).join("\n")
}

fn hidden_in_line(line: &str, passwords: &[String]) -> String {
    let (bytes, mut shown, mut at) = (line.as_bytes(), Vec::new(), 0);
    let is_in_word = |at: Option<usize>| {
        at.and_then(|it| bytes.get(it))
            .is_some_and(u8::is_ascii_alphanumeric)
    };
    while let Some(byte) = bytes.get(at) {
        let lengths = passwords.iter().filter_map(|password| {
            let length = length_at(&bytes[at..], password.as_bytes(), bytes.len() >= MAY_BE_CUT)?;
            let is_alone = !is_in_word(at.checked_sub(1)) && !is_in_word(Some(at + length));
            (password.len() >= LONG || is_alone).then_some(length)
        });
        let length = lengths.max();
        shown.extend(length.map_or(std::slice::from_ref(byte), |_| HIDDEN.as_bytes()));
        at += length.unwrap_or(1);
    }
    String::from_utf8_lossy(&shown).into_owned()
}

/// The length of a password at the start of a text. Libraries differ in which bytes they escape, so each may be plain,
/// percent-encoded or behind a backslash.
fn length_at(text: &[u8], password: &[u8], may_be_cut: bool) -> Option<usize> {
    let mut at = 0;
    for (index, byte) in password.iter().enumerate() {
        let digit = |it: &u8| char::from(*it).to_digit(16);
        let code = |high, low| Some(digit(high)? * 16 + digit(low)?);
        at += match &text[at..] {
            [b'%', high, low, ..] if code(high, low) == Some((*byte).into()) => 3,
            [b'\\', escaped, ..] if escaped == byte => 2,
            [plain, ..] if plain == byte => 1,
            [] | [b'%'] | [b'%', _] if may_be_cut && index >= SHORTEST_PART => {
                return Some(text.len());
            }
            _ => return None,
        };
    }
    Some(at)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str, password: &str) -> String {
        hidden(text, &[password.to_owned()]).replace(HIDDEN, "*")
    }

    #[test]
    fn a_password_is_hidden_however_it_is_escaped() {
        let text = r#"a-b"/ö1 :a%2Db%22%2F%C3%B61@ a-b%22%2f%c3%b61 "a-b\"\/ö1""#;
        assert_eq!(shown(text, "a-b\"/ö1"), r#"* :*@ * "*""#);
    }

    #[test]
    fn a_short_password_leaves_other_words_readable() {
        assert_eq!(
            shown("it exited: redis://:it@host", "it"),
            "* exited: redis://:*@host"
        );
    }

    #[test]
    fn a_line_that_was_cut_does_not_show_the_beginning_of_a_password() {
        let long = "x".repeat(200);
        assert_eq!(
            shown(&format!("{long}S3cr\nS3cr"), "S3cretpw"),
            format!("{long}*\nS3cr")
        );
    }
}
