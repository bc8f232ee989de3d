//! The script of a page, as one text.
//!
//! Its modules import each other, so that `tsc` can check their types. A page that works from a file cannot load modules, and
//! redrill must build without Node.js. So we join them here, and leave out their `import` and `export`. The price: their names
//! share one scope, and a module must follow those whose classes and constants it needs while it starts.

/// What shows a run.
const RUN: [&str; 15] = [
    include_str!("report.js"),
    include_str!("script/dom.js"),
    include_str!("script/moment.js"),
    include_str!("script/card.js"),
    include_str!("script/links.js"),
    include_str!("script/flows.js"),
    include_str!("script/search.js"),
    include_str!("script/layout.js"),
    include_str!("script/walls.js"),
    include_str!("script/strip.js"),
    include_str!("script/story.js"),
    include_str!("script/theme.js"),
    include_str!("script/picture.js"),
    include_str!("script/player.js"),
    include_str!("script/run.js"),
];

/// The modules that show a run, followed by those of one page.
#[must_use]
pub fn script_with(own: &[&str]) -> String {
    let mut script = "\"use strict\";\n(() => {\n".to_owned();
    let lines = RUN.iter().chain(own).flat_map(|module| module.lines());
    for line in lines.filter(|line| !line.starts_with("import ")) {
        script.push_str(line.strip_prefix("export ").unwrap_or(line));
        script.push('\n');
    }
    script + "})();\n"
}

pub(super) fn of_report() -> String {
    script_with(&[include_str!("script/main.js")])
}
