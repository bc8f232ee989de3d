//! Says what each line of a paste is, so that every reader gets only its own lines.

use redrill_node::Config;
use redrill_node::formats::resp::split_args;
use rustc_hash::FxHashSet;

use super::config_file::name_and_value;
use super::look::Look;
use super::settings::NodeSettings;
use super::{pasted, shards, slow_log};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// It begins like a line of `CLUSTER NODES`.
    Node,
    /// A field of `INFO` or `CLUSTER INFO`.
    Field,
    Directive,
    /// What `look.sh` prints.
    Look,
    /// Prose, prompts, and the formats whose lines say nothing by themselves.
    Other,
}

pub(crate) struct Lines(Vec<(Kind, String)>);

impl Lines {
    pub(crate) fn of(text: &str) -> Self {
        let plain = slow_log::without_commands(&pasted::without_fences(text));
        let context = Context::of(&plain);
        let lines = plain.lines().map(|line| {
            let bare = bare(line);
            match kind(bare, &context) {
                kind @ (Kind::Field | Kind::Directive | Kind::Look) => (kind, bare.to_owned()),
                kind @ (Kind::Node | Kind::Other) => (kind, line.to_owned()),
            }
        });
        Self(lines.collect())
    }

    pub(crate) fn only(&self, kinds: &[Kind]) -> String {
        self.text(|kind, _| kinds.contains(&kind))
    }

    /// All that can be part of a list of nodes, in any format.
    pub(crate) fn list_with_prose(&self) -> String {
        self.only(&[Kind::Node, Kind::Other])
    }

    /// Prose and log lines with a node id look like damaged nodes.
    pub(crate) fn list_without_mentions(&self) -> String {
        self.text(|kind, line| match kind {
            Kind::Node => true,
            Kind::Other => {
                let may_be_cut = line.split_whitespace().count() < 3;
                may_be_cut || !pasted::may_be_a_damaged_node(line)
            }
            Kind::Field | Kind::Directive | Kind::Look => false,
        })
    }

    /// The other lines are empty, so that all keep their numbers.
    fn text(&self, is_kept: impl Fn(Kind, &str) -> bool) -> String {
        let lines = self.0.iter().map(|(kind, line)| {
            if is_kept(*kind, line) {
                line.as_str()
            } else {
                ""
            }
        });
        lines.flat_map(|line| [line, "\n"]).collect()
    }

    pub(crate) fn has(&self, wanted: Kind) -> bool {
        self.0.iter().any(|(kind, _)| *kind == wanted)
    }
}

/// The number of the first line that a reader would miss or misread, because it has bold text. Prose may be bold.
pub(crate) fn bold_line(text: &str) -> Option<usize> {
    const OF_CHECK: [&str; 4] = ["M: ", "S: ", "slots:", "replicates "];
    if !text.contains("**") {
        return None;
    }
    let text = slow_log::without_commands(&pasted::without_fences(text));
    let context = Context::of(&text);
    let shards = shards::lines_of_reply(&text);
    let is_data = |index: usize, line: &str| {
        let plain = line.replace("**", "");
        match kind(bare(&plain), &context) {
            Kind::Node | Kind::Field | Kind::Look => true,
            // A password can begin with asterisks.
            Kind::Directive => !is_directive(bare(line)),
            Kind::Other => {
                shards.contains(&index)
                    || OF_CHECK.iter().any(|start| bare(&plain).starts_with(start))
            }
        }
    };
    let mut lines = text.lines().enumerate();
    let (index, _) = lines.find(|(index, line)| pasted::has_bold(line) && is_data(*index, line))?;
    Some(index + 1)
}

/// A line that says what it is may be marked as code.
fn bare(line: &str) -> &str {
    pasted::unquoted(line).trim_matches([' ', '`'])
}

/// What the whole text says about its lines.
struct Context<'a> {
    /// The ids of the nodes that have a whole line.
    listed: FxHashSet<&'a str>,
    has_shard_pairs: bool,
}

impl<'a> Context<'a> {
    fn of(text: &'a str) -> Self {
        let whole_lines = text.lines().map(bare).filter(|line| has_link_state(line));
        Self {
            listed: whole_lines.filter_map(pasted::first_id).collect(),
            has_shard_pairs: shards::has_pairs(text),
        }
    }
}

fn kind(line: &str, context: &Context<'_>) -> Kind {
    let is_shard_pair = context.has_shard_pairs && shards::is_pair(line);
    if Look::is_in(line) {
        Kind::Look
    } else if !is_shard_pair && is_directive(line) {
        Kind::Directive
    } else if is_field(line) {
        Kind::Field
    } else if is_node(line, context) {
        Kind::Node
    } else {
        Kind::Other
    }
}

/// A sentence can begin with the name of a directive, but it does not go on with a valid value.
fn is_directive(line: &str) -> bool {
    let Some((directive, value)) =
        name_and_value(line).and_then(|(name, value)| Some((Config::directive(&name)?, value)))
    else {
        return false;
    };
    let words = split_args(value.as_bytes()).unwrap_or_default();
    let mut settings = NodeSettings::default();
    (words.len() == 1 || directive.words)
        && settings.read_configuration(line).is_ok()
        && settings.unknown_values.is_empty()
}

fn is_field(line: &str) -> bool {
    line.split_once(':').is_some_and(|(name, value)| {
        let is_word = name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        // `redis-cli --cluster check` has `slots:`, and a wrapped list can have `redis1:6379@16379`.
        let is_of_info = name.contains('_')
            || ["role", "loading", "maxmemory"].contains(&name)
            || value.starts_with("ip=")
            || value.starts_with("keys=");
        is_word && is_of_info && !value.contains([' ', '@'])
    })
}

/// A sentence can have an id, but no address and flags after it. A line that is cut can end anywhere.
fn is_node(line: &str, context: &Context<'_>) -> bool {
    const FLAGS: [&str; 7] = [
        "myself",
        "master",
        "slave",
        "handshake",
        "noflags",
        "noaddr",
        "fail",
    ];
    let is_flag = |word: &str| {
        FLAGS
            .iter()
            .any(|flag| word.starts_with(flag) || flag.starts_with(word))
    };
    if !pasted::may_be_a_damaged_node(line) || line.starts_with("M: ") || line.starts_with("S: ") {
        return false;
    }
    let start = pasted::id_start(line).unwrap_or_default();
    let words: Vec<_> = line[start..].split_whitespace().take(3).collect();
    has_link_state(line)
        || match words[..] {
            [id, address, flags] => {
                let flags = pasted::without_final_signs(flags);
                // Signs alone can be the mark of a cut, or an arrow before a question.
                let is_question = flags.is_empty() && context.listed.contains(id);
                address.contains(':') && is_flag(flags) && !is_question
            }
            [id, ..] => start == 0 && id.bytes().all(|byte| byte.is_ascii_hexdigit()),
            [] => false,
        }
}

fn has_link_state(line: &str) -> bool {
    line.contains(':') && line.split(' ').any(pasted::is_link_state)
}
