//! The commands of a server, from `COMMAND` and `COMMAND DOCS`.

use std::collections::BTreeMap;

use redrill_node::Reply;
use redrill_sim::Ask;
use redrill_sim::operator::show;
use redrill_sim::scenario::command_table::items;

use super::grammar::{self, Argument, Cast};
use crate::hunt::dice::Dice;

/// Never drawn, with their subcommands. They would change who may do what, take over the connection, or compute for
/// long. `PFCOUNT` updates a cache in the value, even on a replica, which then has another digest.
const LEFT_OUT: &str = "acl auth command config debug lolwut module monitor pfcount pfdebug pfselftest psync replconf \
    restore-asking script|debug sync";

/// The groups of commands that take a key of any type.
const OF_ANY_TYPE: [&str; 4] = ["generic", "keyspace", "scripting", "server"];

#[derive(Clone, Debug)]
pub(super) struct Command {
    /// Such as `CLUSTER FORGET`.
    name: String,
    arguments: Vec<Argument>,
    /// Whether it can add data. The other writes do nothing without it.
    pub(super) grows: bool,
    pub(super) writes: bool,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Commands {
    /// The commands of each data type.
    pub(super) types: Vec<(String, Vec<Command>)>,
    /// The other groups of commands for clients, such as those of transactions.
    pub(super) themes: Vec<Vec<Command>>,
    /// Such as `PEXPIRE` and `RENAME`.
    pub(super) of_any_type: Vec<Command>,
    /// The administrative subcommands of `CLUSTER`.
    of_cluster: Vec<Command>,
    other_admin: Vec<Command>,
}

impl Command {
    pub(super) fn takes_time(&self) -> bool {
        self.arguments.iter().any(Argument::has_time)
    }

    pub(super) fn line(&self, cast: &Cast<'_>, dice: &mut Dice) -> String {
        grammar::line(&self.name, &self.arguments, cast, dice)
    }
}

impl Commands {
    pub(super) fn of(ask: &mut Ask<'_>) -> Self {
        let [all, docs] =
            [&["COMMAND"][..], &["COMMAND", "DOCS"]].map(|it| ask(it).unwrap_or(Reply::Nil));
        let mut entries = Vec::from_iter(items(&all).iter().flat_map(|entry| leaves(entry, &docs)));
        // A server lists them in the order of its hash table.
        entries.sort_by_cached_key(|it| it.name.clone());
        let (mut commands, mut groups) = (Self::default(), BTreeMap::<String, Vec<Command>>::new());
        for entry in entries.iter().filter(|it| !it.is_left_out()) {
            let (command, group) = (entry.command(), entry.group());
            let has_key = command.arguments.iter().any(Argument::has_key);
            let is_admin = entry.has("admin") || command.writes && !has_key;
            if is_admin && entry.name.starts_with("cluster|") {
                commands.of_cluster.push(command);
            } else if is_admin {
                commands.other_admin.push(command);
            } else if has_key && OF_ANY_TYPE.contains(&group.as_str()) {
                commands.of_any_type.push(command);
            } else {
                groups.entry(group).or_default().push(command);
            }
        }
        for (name, group) in groups {
            match group.iter().any(|it| it.grows && it.writes) {
                true => commands.types.push((name, group)),
                false => commands.themes.push(group),
            }
        }
        commands
    }

    pub(super) fn count(&self) -> usize {
        let others = [&self.of_any_type, &self.of_cluster, &self.other_admin];
        let types = self.types.iter().map(|it| &it.1);
        types.chain(&self.themes).chain(others).map(Vec::len).sum()
    }

    pub(super) fn pick_admin(&self, dice: &mut Dice) -> Option<&Command> {
        let pool = match dice.chance(0.6) {
            true => &self.of_cluster,
            false => &self.other_admin,
        };
        dice.pick(pool)
    }
}

/// What both replies say about a command.
struct Entry<'a> {
    /// Such as `cluster|forget`.
    name: String,
    /// Name, arity, flags, first key, last key, step, ACL categories, tips, key specs, subcommands.
    info: &'a [Reply],
    /// Redis 6.2 has none.
    docs: Option<&'a Reply>,
}

/// A command, or else its subcommands.
fn leaves<'a>(info: &'a Reply, all_docs: &'a Reply) -> Vec<Entry<'a>> {
    let info = items(info);
    let name = info.first().map(text).unwrap_or_default().to_lowercase();
    let docs = field(all_docs, &name);
    let subcommands = info.get(9).map_or(&[][..], items);
    match docs.and_then(|it| field(it, "subcommands")) {
        Some(docs) => subcommands.iter().flat_map(|it| leaves(it, docs)).collect(),
        None => vec![Entry { name, info, docs }],
    }
}

impl Entry<'_> {
    fn has(&self, flag: &str) -> bool {
        self.info.get(2).is_some_and(|it| has(it, flag))
    }

    fn doc(&self, name: &str) -> Option<&Reply> {
        field(self.docs?, name)
    }

    /// `syscmd` marks what only servers send to each other.
    fn is_left_out(&self) -> bool {
        LEFT_OUT
            .split(' ')
            .any(|it| self.name == it || self.name.split('|').next() == Some(it))
            || self.name.ends_with("|help")
            || self.doc("doc_flags").is_some_and(|it| has(it, "syscmd"))
    }

    fn group(&self) -> String {
        let categories = self.info.get(6).map_or(&[][..], items).iter().map(text);
        let mut of_type =
            categories.filter(|it| !["@write", "@read", "@fast", "@slow"].contains(&it.as_str()));
        let group = self.doc("group").map(text).or_else(|| of_type.next());
        group
            .unwrap_or_default()
            .replace(|it: char| !it.is_ascii_alphanumeric(), "")
    }

    fn command(&self) -> Command {
        let number = |index: usize| {
            self.info
                .get(index)
                .and_then(|it| text(it).parse::<i64>().ok())
                .unwrap_or(0)
        };
        let words = self.name.split('|').count() as u64;
        // The commands of modules mostly accept any number of words.
        let length = number(1).unsigned_abs().max(number(3).unsigned_abs() + 1);
        let arguments = match self.doc("arguments") {
            Some(arguments) => Argument::all(arguments),
            None => {
                Vec::from_iter((words..length).map(|it| Argument::plain(it as i64 == number(3))))
            }
        };
        let name = self.name.replace('|', " ").to_uppercase();
        Command {
            name,
            arguments,
            grows: self.has("denyoom"),
            writes: self.has("write"),
        }
    }
}

pub(super) fn text(reply: &Reply) -> String {
    if let Reply::Integer(number) = reply {
        number.to_string()
    } else {
        show(reply)
    }
}

/// The value for a name in a list of names and values.
pub(super) fn field<'a>(reply: &'a Reply, name: &str) -> Option<&'a Reply> {
    let mut pairs = items(reply).as_chunks().0.iter();
    pairs
        .find(|[key, _]| text(key).eq_ignore_ascii_case(name))
        .map(|[_, value]| value)
}

pub(super) fn has(flags: &Reply, flag: &str) -> bool {
    items(flags).iter().any(|it| text(it) == flag)
}
