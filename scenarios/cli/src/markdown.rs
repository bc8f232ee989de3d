//! Shows a section of a page of `docs/reference` in a terminal.

use redrill_reports::text::{TERMINAL_WIDTH, wrapped};

/// Paragraphs and lists are wrapped again, examples are indented, and a link keeps its text and names its page.
pub(crate) fn for_terminal(section: &str) -> String {
    let mut blocks = Vec::new();
    for (index, part) in section.split("```").enumerate() {
        if index % 2 == 0 {
            let paragraphs = part.split("\n\n").map(str::trim);
            blocks.extend(paragraphs.filter(|it| !it.is_empty()).map(paragraph));
        } else {
            blocks.push(example(part));
        }
    }
    blocks.join("\n\n")
}

fn paragraph(text: &str) -> String {
    let flowed = |text: &str| without_links(&Vec::from_iter(text.split_whitespace()).join(" "));
    let Some(list) = text.strip_prefix("- ") else {
        return wrapped(&flowed(text), TERMINAL_WIDTH);
    };
    let item = |it| wrapped(&format!("  {}", flowed(it)), TERMINAL_WIDTH).replacen(' ', "-", 1);
    Vec::from_iter(list.split("\n- ").map(item)).join("\n")
}

/// The first line names the language. Output can be wrapped again, a drill cannot.
fn example(block: &str) -> String {
    let (language, text) = block.trim_end().split_once('\n').unwrap_or_default();
    let lines = match (language, text.split_once('\n')) {
        ("console", Some((command, output))) => vec![command.to_owned(), output.replace('\n', " ")],
        _ => text.lines().map(str::to_owned).collect(),
    };
    let indented = |line: &String| wrapped(&format!("  {line}"), TERMINAL_WIDTH);
    Vec::from_iter(lines.iter().map(indented)).join("\n")
}

fn without_links(text: &str) -> String {
    let link = text
        .split_once("](")
        .and_then(|(start, end)| Some((start.rsplit_once('[')?, end.split_once(')')?)));
    let Some(((before, words), (target, after))) = link else {
        return text.to_owned();
    };
    let page = match target.split('#').next() {
        Some("") | None => String::new(),
        Some(page) => match page.strip_prefix("../") {
            Some(page) => format!(" (docs/{page})"),
            None => format!(" (docs/reference/{page})"),
        },
    };
    format!("{before}{words}{page}{}", without_links(after))
}
