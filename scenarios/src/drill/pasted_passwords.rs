//! Hides passwords in pasted text, because error messages show its lines.

use redrill_sim::scenario::passwords::is_directive;

/// Besides the directives and options that are named after a password, these words come before one.
const BEFORE_PASSWORD: [&str; 5] = ["-a", "setuser", "user", "hello", "auth2"];

/// Replaces the rest of each line by stars, from where a password can begin. The result has the length of `text`.
pub fn hidden(text: &str) -> String {
    let mut hidden = String::with_capacity(text.len());
    let mut is_value = false;
    for line in text.split_inclusive('\n') {
        let content = line.trim_end();
        let start = if is_value { Some(0) } else { start(content) };
        // A reply of CONFIG GET has the value in the next line.
        is_value = !is_value && start == Some(content.len());
        let start = start.unwrap_or(content.len());
        hidden.push_str(&content[..start]);
        hidden.extend(std::iter::repeat_n('*', content.len() - start));
        hidden.push_str(&line[content.len()..]);
    }
    hidden
}

fn start(line: &str) -> Option<usize> {
    let mut end = 0;
    let ends_word = |letter: char| letter.is_whitespace() || ";&|".contains(letter);
    for word in line.split_inclusive(ends_word) {
        let of_url = word.find("://").map(|index| index + 3);
        let of_variable = (word.match_indices('=').map(|(index, _)| index))
            .find(|index| is_directive(&word[..*index]))
            .map(|index| index + 1);
        if let Some(at) = of_url.into_iter().chain(of_variable).min() {
            return Some(end + at).filter(|at| *at < line.len());
        }
        end += word.len();
        let bare = word.trim().trim_matches(['"', '\'', '`', ',', ':']);
        let mut others = BEFORE_PASSWORD.iter();
        if is_directive(bare) || others.any(|other| other.eq_ignore_ascii_case(bare)) {
            return Some(end);
        }
    }
    None
}
