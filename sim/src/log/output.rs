//! How messages show the output of a server or a program.

/// How many lines a message shows.
pub const LAST_LINES: usize = 6;

/// How far from the end of an output we look for an error.
pub const SEARCHED_LINES: usize = 200;

/// The error of async code that has panicked. The message of the panic follows in a record of its own.
pub const PANICKED: &str = "it panicked";

const LINE_CHARACTERS: usize = 200;

/// The part of a program's output that says why it has failed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Excerpt {
    pub lines: Vec<String>,
    /// The line with the error, or else the last one that its log level does not call harmless.
    pub error: Option<String>,
    /// The tests of pytest that have failed, also those above `lines`.
    pub failed_tests: Vec<String>,
}

impl Excerpt {
    /// Python prints an error after its stack, so the last lines have it. Most other languages print it first.
    #[must_use]
    pub fn of(lines: &[impl AsRef<str>]) -> Self {
        let plain: Vec<_> = lines
            .iter()
            .map(|line| console::strip_ansi_codes(line.as_ref()))
            .collect();
        let lines: Vec<&str> = plain.iter().map(AsRef::as_ref).collect();
        let above_stack = (0..lines.len())
            .rfind(|index| is_error(&lines[*index..]))
            .filter(|index| is_stack(&lines[index + 1..]));
        let tail = lines.len().saturating_sub(LAST_LINES);
        let shown = &lines[above_stack.map_or(tail, |index| index.min(tail))..];
        let last = shown
            .iter()
            .rfind(|line| !is_harmless(line))
            .or(lines.last());
        let error = above_stack.map(|index| &lines[index]).or(last);
        Self {
            lines: shown
                .iter()
                .take(LAST_LINES)
                .map(|line| printable(line))
                .collect(),
            error: error.map(|line| printable(line)),
            failed_tests: lines
                .iter()
                .copied()
                .filter_map(failed_test)
                .map(printable)
                .collect(),
        }
    }
}

/// Whether the first line names an error. Go has the name of a function above each indented path, and npm adds a report
/// of its own.
fn is_error(lines: &[&str]) -> bool {
    let [line, rest @ ..] = lines else {
        return false;
    };
    let is_function = rest.first().is_some_and(|next| next.starts_with("\t/"));
    let line = line.to_ascii_lowercase();
    !is_function
        && !is_frame(&line)
        && !line.starts_with("npm ")
        && ["error", "exception", "panic", "fatal"]
            .iter()
            .any(|word| line.contains(word))
}

/// Whether an error was the last news: only a few lines follow the frames of its stack.
fn is_stack(lines: &[&str]) -> bool {
    let frames = lines.iter().filter(|line| is_frame(line)).count();
    let is_of_python = lines.iter().any(|line| line.starts_with("Traceback"));
    frames > 0 && 3 * frames >= lines.len() && !is_of_python
}

/// pytest ends each failure with the same line of counts. The lines above it name the tests: `FAILED a.py::test_b - why`.
fn failed_test(line: &str) -> Option<&str> {
    let rest = line
        .strip_prefix("FAILED ")
        .or(line.strip_prefix("ERROR "))?;
    rest.split(" - ")
        .next()
        .filter(|test| test.contains(".py::"))
}

/// The message in a line of a logger, which puts the time and its name before the level.
#[must_use]
pub fn without_level(error: &str) -> &str {
    error
        .split_once(" ERROR ")
        .map_or(error, |(_, message)| message)
}

/// Services often log that they shut down after their error.
fn is_harmless(line: &str) -> bool {
    let mut words = line.split(|character: char| !character.is_alphabetic());
    let levels = [
        "DEBUG", "INFO", "WARN", "WARNING", "ERROR", "CRITICAL", "FATAL",
    ];
    matches!(
        words.find(|word| levels.contains(word)),
        Some("DEBUG" | "INFO")
    )
}

fn is_frame(line: &str) -> bool {
    line.starts_with([' ', '\t', '#'])
}

fn printable(line: &str) -> String {
    let characters = line.chars().filter(|character| !character.is_control());
    characters.take(LINE_CHARACTERS).collect()
}

/// The end of a message about a process.
pub fn last_lines(lines: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let lines: String = lines
        .into_iter()
        .map(|line| format!("\n  {}", printable(line.as_ref())))
        .collect();
    match lines.is_empty() {
        true => "It printed nothing.".to_owned(),
        false => format!("Its last lines:{lines}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(before: &str, repeated: &str, after: &str) -> String {
        let output = format!("an old error\n{before}\n{}{after}", repeated.repeat(9));
        let excerpt = Excerpt::of(&output.lines().collect::<Vec<_>>());
        excerpt
            .error
            .filter(|error| excerpt.lines.contains(error))
            .unwrap()
    }

    #[test]
    fn the_error_is_shown_whether_its_stack_comes_before_or_after_it() {
        assert_eq!(
            error("Error: late", "    at onError (a.js:1)\n", "Node.js v20"),
            "Error: late"
        );
        assert_eq!(
            error(
                "panic: late",
                "main.onError()\n\t/a.go:1\n",
                "exit status 2"
            ),
            "panic: late"
        );
        assert_eq!(
            error("Traceback:", "  File a.py\n", "shop.Late: no"),
            "shop.Late: no"
        );
    }

    #[test]
    fn an_error_is_shown_although_a_harmless_line_follows_it() {
        assert_eq!(
            error(
                "",
                "paid\n",
                "ERROR INFO has failed\nINFO:root:shutting down"
            ),
            "ERROR INFO has failed"
        );
    }

    #[test]
    fn colours_hide_no_stack_and_leave_no_trace() {
        let frame = "\x1b[2m    at pay (a.js:1)\x1b[0m\n";
        assert_eq!(
            error("\x1b[31mError\x1b[0m: late", frame, ""),
            "Error: late"
        );
    }

    #[test]
    fn an_error_that_the_program_has_survived_is_not_shown() {
        assert_eq!(
            error("Error: late\n  at a.js", "paid\n", "wrong sum"),
            "wrong sum"
        );
    }

    #[test]
    fn failed_tests_above_the_quoted_lines_count_too() {
        let tests: Vec<_> = (0..9)
            .map(|number| format!("a.py::test_{number}"))
            .collect();
        let mut lines: Vec<_> = tests
            .iter()
            .map(|test| format!("FAILED {test} - no"))
            .collect();
        lines.extend(["ERROR no reply".to_owned(), "9 failed in 3s".to_owned()]);
        assert_eq!(Excerpt::of(&lines).failed_tests, tests);
    }
}
