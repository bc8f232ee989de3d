//! Hides passwords in pasted text, because error messages show its lines.

/// The words after which a command line or a `redis.conf` has a password.
const BEFORE_PASSWORD: [&str; 7] = [
    "-a",
    "--pass",
    "auth",
    "requirepass",
    "masterauth",
    "primaryauth",
    "setuser",
];

/// Replaces the rest of each line by stars, from where a password can begin. The result has the length of `text`.
pub(super) fn hidden(text: &str) -> String {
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
    for word in line.split_inclusive(char::is_whitespace) {
        let inside = ["://", "_AUTH="].map(|mark| Some(word.find(mark)? + mark.len()));
        if let Some(at) = inside.into_iter().flatten().min() {
            return Some(end + at).filter(|at| *at < line.len());
        }
        end += word.len();
        let bare = word.trim().trim_matches(['"', '\'', '`', ',']);
        if (BEFORE_PASSWORD.iter()).any(|it| it.eq_ignore_ascii_case(bare)) {
            return Some(end);
        }
    }
    None
}
