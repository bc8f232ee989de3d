//! The files in which an operator finds how a server starts. Each form has a line that would mislead a reader who
//! understood only a part of it.

use redrill_testing::Dice;

use super::cluster::Node;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Start {
    OnlyFile,
    /// An argument overrides the file.
    Unit,
    /// The lines after an `include` override the included file.
    IncludeFirst,
    /// A drop-in replaces the command of the unit.
    UnitWithOverride,
    UnitWithVariable,
    /// It edits the file before the server starts.
    Script,
    MissingInclude,
    Template,
}

impl Start {
    pub(super) fn draw(dice: &mut Dice) -> Self {
        if dice.one_in(2) {
            return Self::OnlyFile;
        }
        dice.pick(&[
            Self::Unit,
            Self::IncludeFirst,
            Self::UnitWithOverride,
            Self::UnitWithVariable,
            Self::Script,
            Self::MissingInclude,
            Self::Template,
        ])
    }

    /// Whether redrill must understand all of it.
    pub(super) fn is_readable(self) -> bool {
        matches!(self, Self::OnlyFile | Self::Unit | Self::IncludeFirst)
    }

    /// The names and texts for `--config`. `file` has the settings with which the node really starts.
    pub(super) fn files(self, file: &str, node: &Node) -> Vec<(&'static str, String)> {
        let right = node.next_start["appendonly"];
        let wrong = if right == "yes" { "no" } else { "yes" };
        let overridden = format!("{file}appendonly {wrong}\n");
        let unit = |options: &str| {
            format!("[Service]\nUser=redis\nExecStart=/usr/bin/redis-server redis.conf {options}\n")
        };
        let (config, other) = match self {
            Self::OnlyFile => (file.to_owned(), None),
            Self::Unit => (overridden, Some(unit(&format!("--appendonly {right}")))),
            Self::IncludeFirst => (
                format!("include /etc/redis/other\n{file}appendonly {right}\n"),
                Some(format!("appendonly {wrong}\n")),
            ),
            Self::UnitWithOverride => {
                let old = unit(&format!("--appendonly {wrong}"));
                let new = unit("--supervised systemd");
                (file.to_owned(), Some(format!("{old}ExecStart=\n{new}")))
            }
            Self::UnitWithVariable => (overridden, Some(unit("--daemonize no $OPTIONS"))),
            Self::Script => {
                let edit = format!("sed -i '$s/{wrong}/{right}/' redis.conf");
                let script = format!("{edit} && redis-server redis.conf --daemonize no\n");
                (overridden, Some(script))
            }
            Self::MissingInclude => (overridden + "include /etc/redis/local.conf\n", None),
            Self::Template => (
                format!("{file}{{% if test %}}\nappendonly {wrong}\n{{% endif %}}\n"),
                None,
            ),
        };
        let other = other.map(|text| ("other", text));
        [("redis.conf", config)].into_iter().chain(other).collect()
    }
}
