//! How messages show the output of a server or a program.

/// How many lines a message shows.
pub const LAST_LINES: usize = 6;

const LINE_CHARACTERS: usize = 200;

/// The end of a message about a process.
pub fn last_lines(lines: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let lines = String::from_iter(lines.into_iter().map(|line| {
        let printable = line.as_ref().chars().filter(|it| !it.is_control());
        format!("\n  {}", String::from_iter(printable.take(LINE_CHARACTERS)))
    }));
    match lines.is_empty() {
        true => "It printed nothing.".to_owned(),
        false => format!("Its last lines:{lines}"),
    }
}
