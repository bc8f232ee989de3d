//! The shell functions that the steps call. Plans, repairs and blocks share their conditions, actions and `step`.
//!
//! They differ in a few functions that `step` calls, such as `stop`, `look` and `is_due`. A file gets its whole runtime,
//! so that a reader who has reviewed it once need only read the steps. A block gets only what it calls, because people
//! see all of it.

#[cfg(test)]
#[cfg(unix)]
mod tests;

use std::collections::BTreeSet;

macro_rules! after_shared {
    ($($file:literal),+) => {
        concat!(
            include_str!("ask.sh"), "\n",
            include_str!("conditions.sh"), "\n",
            include_str!("counts.sh"), "\n",
            include_str!("claims.sh"), "\n",
            include_str!("slots.sh"), "\n",
            include_str!("steps.sh"),
            $("\n", include_str!($file)),+
        )
    };
}

pub(super) const OF_PLAN: &str = after_shared!(
    "progress.sh",
    "expectations.sh",
    "plan.sh",
    "watch.sh",
    "stop.sh"
);
pub(super) const OF_REPAIR: &str = after_shared!("progress.sh", "unwatched.sh", "repair.sh");
const OF_BLOCK: &str = after_shared!("unwatched.sh", "block.sh");

/// A whole script without its first comment. `steps` is the body of that function, and `cluster` has its data.
pub(super) fn file(steps: &str, cluster: &str, runtime: &str) -> String {
    let identity = xxhash_rust::xxh3::xxh3_64(format!("{steps}{cluster}").as_bytes());
    format!(
        "# ---- The steps: step NUMBER NODE SECONDS --if BEFORE --until AFTER ACTION ----\n\n{}\n\
         # ---- Your cluster ----\n\nplan={identity:016x}\n{cluster}\n\
         # ---- The runtime. The rest of this file does not depend on your cluster. ----\n\n{runtime}\n\
         begin \"$@\"\nsteps\nfinish\n",
        function("steps", steps)
    )
}

/// `body` has whole lines, or none.
pub(super) fn function(name: &str, body: &str) -> String {
    if body.is_empty() {
        format!("{name}() {{ :; }}\n")
    } else {
        format!("{name}() {{\n{body}}}\n")
    }
}

/// The definitions that these lines of a block need. They have no comments, which zsh would run in a terminal.
pub(super) fn called_by(lines: &str) -> String {
    let all = definitions(OF_BLOCK);
    let mut called = BTreeSet::new();
    let mut unread = vec![lines];
    while let Some(text) = unread.pop() {
        let words = possible_calls(text);
        for Definition { name, text: body } in &all {
            // `says` finds the words for a condition by its name.
            let is_claim = name
                .strip_prefix("says_")
                .is_some_and(|condition| text == lines && words.contains(condition));
            if (is_claim || words.contains(*name)) && called.insert(*name) {
                unread.push(body);
            }
        }
    }
    let needed = all.iter().filter(|found| called.contains(found.name));
    needed.map(|found| found.text.as_str()).collect()
}

struct Definition<'a> {
    name: &'a str,
    text: String,
}

fn definitions(runtime: &str) -> Vec<Definition<'_>> {
    let mut all = Vec::new();
    for line in runtime.split_inclusive('\n') {
        if line.starts_with(['#', '\n']) {
            continue;
        }
        if let Some((name, _)) = line.split_once("() {") {
            let text = String::new();
            all.push(Definition { name, text });
        }
        if let Some(last) = all.last_mut() {
            last.text += line;
        }
    }
    all
}

/// The words outside single quotes, except variables and options. Double quotes can have conditions.
fn possible_calls(text: &str) -> BTreeSet<String> {
    let mut code = String::new();
    let mut is_in_double_quotes = false;
    let mut letters = text.chars();
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => _ = letters.next(),
            '\'' if !is_in_double_quotes => _ = letters.find(|next| *next == '\''),
            _ => code.push(letter),
        }
        is_in_double_quotes ^= letter == '"';
    }
    let words = code.split(|letter: char| letter.is_whitespace() || "\"(),;|&".contains(letter));
    words.map(str::to_owned).collect()
}
