//! Reads the keys that a fault declares, and reports errors at their position.

use std::collections::BTreeMap;

use redrill_node::{Config, Engine, SlotRange};
use redrill_sim::fault::syntax::{self, Key, Type, Values};
use redrill_sim::operator::Placeholder;
use redrill_sim::scenario::Selector;

use super::Checker;
use super::cluster_nodes::slot_ranges;
use crate::drill::diagnostic::Draft;
use crate::drill::is_simulated;
use crate::drill::read::{AnyValue, Context, Fraction, FromNode, OneOrMany};
use crate::drill::schema::hint_for_misplaced_key;
use crate::drill::selector::{self, Names, Scope};
use crate::drill::source::{Span, Spanned};
use crate::drill::suggest::did_you_mean;
use crate::drill::tree::{Node, Table, Value, report_unknown_keys};
use crate::drill::units::{Duration, Jump};

/// Reads the keys of one fault.
pub(super) struct KeyReader<'a> {
    /// The name and the position of the fault.
    pub(super) fault: Spanned<&'a str>,
    /// The help for errors that have none of their own.
    pub(super) usage: String,
    pub(super) names: &'a Names<'a>,
}

/// The keys that were found, each with its position, and its value if that is valid.
type Found = BTreeMap<&'static str, Spanned<Option<syntax::Value>>>;

impl KeyReader<'_> {
    /// Reads `keys` from a table, passes their values to `build`, and reports what that rejects.
    pub(super) fn read<T>(
        &self,
        table: &Table,
        keys: &[Key],
        build: fn(&mut Values) -> Option<T>,
        checker: &mut Checker<'_, '_>,
    ) -> Option<T> {
        let mut found = self.find(table, keys, checker)?;
        // The caller reads `for`, but a fault may want to know that it is there.
        found.extend(
            table
                .get("for")
                .map(|it| ("for", Spanned::new(None, it.value.span))),
        );
        let mut values = Values {
            written: found
                .iter()
                .map(|(key, it)| (*key, it.value.clone()))
                .collect(),
            lacks_clients: self.names.clients.is_empty() && self.names.complete,
            mistakes: Vec::new(),
        };
        let built = build(&mut values);
        let span = |key| found.get(key).map_or(self.fault.span, |it| it.span);
        for mistake in values.mistakes {
            let ((key, label), others) = mistake.at.split_first()?;
            let draft = Draft::error(mistake.message, span(key), *label);
            // An example helps only if something is missing.
            let draft = draft.help_if(label.starts_with("missing").then(|| self.usage.clone()));
            checker.add(
                others
                    .iter()
                    .fold(draft, |draft, (key, label)| draft.also(span(key), *label)),
            );
        }
        built
    }

    fn find(&self, table: &Table, keys: &[Key], checker: &mut Checker<'_, '_>) -> Option<Found> {
        let mut found = Found::new();
        for key @ Key { name, .. } in keys {
            let Some(node) = table.get(name).map(|entry| &entry.value) else {
                if key.is_required {
                    let message = format!("`{}` has no `{name}`", self.fault.value);
                    checker.add(self.error(message, self.fault.span, format!("missing `{name}`")));
                }
                continue;
            };
            if let Type::Table(keys) = key.value {
                let Value::Table(inner) = &node.value else {
                    checker
                        .context()
                        .type_error(node, &format!("a table for `{name}`"));
                    return None;
                };
                let known: Vec<&str> = keys.iter().map(|key| key.name).collect();
                let (place, hint) = (format!("in `{name}`"), hint_for_misplaced_key);
                report_unknown_keys(inner, &known, &place, hint, checker.diagnostics);
                found.extend(self.find(inner, keys, checker)?);
            }
            found.insert(
                name,
                Spanned::new(self.value(key, node, checker), node.span),
            );
        }
        Some(found)
    }

    fn error(&self, message: impl Into<String>, span: Span, label: impl Into<String>) -> Draft {
        Draft::error(message, span, label).help(&self.usage)
    }

    fn value(
        &self,
        key: &Key,
        node: &Node,
        checker: &mut Checker<'_, '_>,
    ) -> Option<syntax::Value> {
        use syntax::Value::{Engine, Groups, Latency, Number, Pair, Selector, Slots, Text, Time};
        let (name, names) = (key.name, self.names);
        Some(match key.value {
            Type::Node => Selector(self.one_node(name, node, checker)?),
            Type::Nodes => Selector(set(&checker.read(node)?, Scope::Processes, names, checker)?),
            Type::Processes => {
                Selector(set(&checker.read(node)?, Scope::Programs, names, checker)?)
            }
            Type::Hosts => Selector(set(&checker.read(node)?, Scope::Links, names, checker)?),
            Type::Pods | Type::Hosted => {
                self.report_missing_pods(matches!(key.value, Type::Hosted), checker);
                Selector(set(&checker.read(node)?, Scope::Processes, names, checker)?)
            }
            Type::Set | Type::Revision => Text(self.of_set(key, node, checker)?),
            Type::Count(most) => Number(checker.read::<u64>(node)?.value.min(most) as f64),
            Type::Pair => Pair(self.pair(name, node, checker)?),
            Type::Groups => Groups(self.groups(node, checker)?),
            Type::Address => self.address(node, checker)?,
            Type::Command => Text(self.command(node, checker)?),
            Type::Setting => syntax::Value::Setting(self.setting(node, checker)?),
            Type::Slots => Slots(self.slots(node, checker)?),
            Type::Jump => Time(checker.read::<Jump>(node)?.value.us),
            Type::Latency => Latency(checker.read(node)?.value),
            Type::Fraction => Number(checker.read::<Fraction>(node)?.value.0),
            Type::Length => Time(above_zero(name, &checker.read(node)?, checker).cast_signed()),
            Type::Engine => Engine(checker.read(node).map(|word| checker.engine(&word))?),
            Type::Word(words) => {
                let written = checker.read(node)?;
                let words: Vec<(&str, &str)> = words.iter().map(|word| (*word, *word)).collect();
                Text(checker.choice(&written, name, &words).to_owned())
            }
            Type::Number(least, most) => {
                let number = checker.read(node)?.value;
                if !(least..=most).contains(&number) {
                    let (message, label) = (
                        format!("`{name}` is out of range"),
                        format!("expected {least} to {most}"),
                    );
                    checker.add(Draft::error(message, node.span, label));
                }
                Number(number)
            }
            Type::Table(_) => return None,
        })
    }

    /// Returns whether the drill has a StatefulSet.
    fn report_missing_pods(&self, needs_hosts: bool, checker: &mut Checker<'_, '_>) -> bool {
        let (deployment, name, span) = (self.names.deployment, self.fault.value, self.fault.span);
        let has_set = deployment.has_pods();
        if !has_set {
            let draft = Draft::error(
                format!("`{name}` needs pods"),
                span,
                "the drill has no StatefulSet",
            );
            checker.add(
                draft.help(
                    "add [supervisor] with kind = \"statefulset\", or a --cluster that has one",
                ),
            );
        } else if needs_hosts && deployment.host_of.is_empty() {
            let draft = Draft::error(
                format!("`{name}` needs hosts"),
                span,
                "the drill names none",
            );
            checker.add(draft.help("give each [[cluster.node]] a `host`"));
        }
        has_set
    }

    /// The name of a StatefulSet, or of a revision of one.
    fn of_set(&self, key: &Key, node: &Node, checker: &mut Checker<'_, '_>) -> Option<String> {
        let (written, sets) = (
            checker.read::<String>(node)?,
            self.names.deployment.stateful_sets(),
        );
        let known: Vec<&str> = match matches!(key.value, Type::Set) {
            true if !self.report_missing_pods(false, checker) => return None,
            true => sets.map(|it| it.name.as_str()).collect(),
            false => sets
                .flat_map(|it| it.revisions.keys().map(String::as_str))
                .collect(),
        };
        if known.is_empty() {
            let draft = Draft::error("the drill has no revision", node.span, "unknown name");
            checker.add(draft.help("add [supervisor.revision.NAME] with the keys that differ"));
            return None;
        }
        let words = Vec::from_iter(known.into_iter().map(|it| (it, it)));
        Some(checker.choice(&written, key.name, &words).to_owned())
    }

    fn one_node(&self, key: &str, node: &Node, checker: &mut Checker<'_, '_>) -> Option<Selector> {
        let selector = set(&checker.read(node)?, Scope::Processes, self.names, checker)?;
        let members = selector::fixed_members(&selector, self.names);
        if let Some(count @ 2..) = members.map(|members| members.len()) {
            let message = format!("`{key}` must select one node");
            checker.add(self.error(message, node.span, format!("this selects {count}")));
        }
        Some(selector)
    }

    fn address(&self, node: &Node, checker: &mut Checker<'_, '_>) -> Option<syntax::Value> {
        let written = checker.read::<String>(node)?.value;
        let draft = match written.trim().strip_prefix("of:").map(str::trim) {
            None if written.trim() == "new" => return Some(syntax::Value::Text(written)),
            None => {
                let message = format!("unknown value `{written}` for `address`");
                Draft::error(message, node.span, "expected `new`, or `of:` and a node")
            }
            Some(name) => {
                if let Some(selector::Member::Node(other)) = self.names.find(name) {
                    return Some(syntax::Value::Node(other as u16));
                }
                self.names.complete.then_some(())?;
                Draft::error(
                    format!("there is no node `{name}`"),
                    node.span,
                    "not a node of this drill",
                )
                .help_if(did_you_mean(name, self.names.node_names()))
            }
        };
        checker.add(draft);
        None
    }

    fn pair(&self, key: &str, node: &Node, checker: &mut Checker<'_, '_>) -> Option<[Selector; 2]> {
        let ends: Vec<Spanned<OneOrMany<String>>> = checker.read(node)?.value;
        let [one, other] = &ends[..] else {
            let message = format!("`{key}` needs two selectors");
            checker.add(self.error(message, node.span, format!("found {}", ends.len())));
            return None;
        };
        let [one, other] = [one, other].map(|end| set(end, Scope::Links, self.names, checker));
        Some([one?, other?])
    }

    fn groups(&self, node: &Node, checker: &mut Checker<'_, '_>) -> Option<Vec<Vec<Selector>>> {
        let written = checker.read::<OneOrMany<AnyValue>>(node)?;
        let mut groups = Vec::new();
        for group in &written.value.0 {
            let members = group_members(group, checker)?;
            let (names, diagnostics) = (self.names, &mut *checker.diagnostics);
            let selectors = selector::read_each(&members, Scope::Group, names, diagnostics);
            groups.push((selectors, group.span));
        }
        if groups.len() < 2 {
            checker.add(
                Draft::error(
                    "a partition needs at least two groups",
                    written.span,
                    "only one group",
                )
                .help(
                    "write two groups, for example [\"zone:a\", \"rest\"], or use `cut` to isolate \
                     nodes from all others",
                ),
            );
            return None;
        }
        let groups: Vec<(Vec<Selector>, Span)> = (groups.into_iter())
            .map(|(selectors, span)| Some((selectors?, span)))
            .collect::<Option<_>>()?;
        selector::report_overlap(&groups, self.names, checker.diagnostics);
        Some(groups.into_iter().map(|(selectors, _)| selectors).collect())
    }

    fn slots(&self, node: &Node, checker: &mut Checker<'_, '_>) -> Option<Vec<SlotRange>> {
        let slots = checker.read::<OneOrMany<AnyValue>>(node)?.value;
        if slots.0.is_empty() {
            checker.add(self.error("`slots` is empty", node.span, "expected at least one slot"));
        }
        let ranges = slot_ranges(&slots, checker);
        let mut sorted = ranges.clone();
        sorted.sort_by_key(|(range, _)| *range);
        if let Some(pair) = sorted
            .windows(2)
            .find(|pair| pair[1].0.first <= pair[0].0.last)
        {
            checker.add(
                Draft::error("a slot is listed twice", pair[1].1, "here")
                    .also(pair[0].1, "and here"),
            );
        }
        Some(ranges.into_iter().map(|(range, _)| range).collect())
    }

    fn command(&self, node: &Node, checker: &mut Checker<'_, '_>) -> Option<String> {
        let written = checker.read::<String>(node)?;
        let command = written.value.trim();
        if command.is_empty() {
            checker.add(self.error("empty command", node.span, "expected a Redis command"));
        }
        self.report_unknown_ids(&written, checker);
        Some(command.to_owned())
    }

    /// A line of `redis.conf`, as its directive and its value.
    fn setting(&self, node: &Node, checker: &mut Checker<'_, '_>) -> Option<(String, String)> {
        let line = checker.read::<String>(node)?.value;
        let (name, value) = line
            .trim()
            .split_once(char::is_whitespace)
            .unwrap_or((line.trim(), ""));
        let value = match value.trim() {
            "\"\"" | "''" => "",
            value => value,
        };
        let directive = Config::directive(name).filter(|it| is_simulated(it));
        let accepts = |engine: &Engine| Config::of_engine(*engine).set(name, value).is_ok();
        let label = match directive {
            Some(directive) if Engine::ALL.iter().any(accepts) => {
                return Some((directive.name.to_owned(), value.to_owned()));
            }
            Some(directive) => format!("allowed: {}", directive.allowed()),
            None => "not a directive that redrill simulates".to_owned(),
        };
        checker.add(self.error("invalid line for redis.conf", node.span, label));
        None
    }

    /// Reports `{id:NAME}` and `{address:NAME}` if there is no node with this name.
    fn report_unknown_ids(&self, command: &Spanned<String>, checker: &mut Checker<'_, '_>) {
        let pieces = (Placeholder::ALL.iter())
            .flat_map(|placeholder| command.value.split(placeholder.prefix()).skip(1));
        for piece in pieces {
            let name = piece.split('}').next().unwrap_or_default();
            let node = self.names.find(name);
            if self.names.complete && !matches!(node, Some(selector::Member::Node(_))) {
                let nodes = self.names.node_names();
                checker.add(
                    Draft::error(
                        format!("there is no node `{name}`"),
                        command.span,
                        "{id:NAME} stands for the id of a node, {address:NAME} for its address",
                    )
                    .help_if(did_you_mean(name, nodes)),
                );
            }
        }
    }
}

impl Checker<'_, '_> {
    pub(super) fn context(&mut self) -> Context<'_> {
        Context {
            sources: self.sources,
            diagnostics: self.diagnostics,
        }
    }

    pub(super) fn read<T: FromNode>(&mut self, node: &Node) -> Option<Spanned<T>> {
        let value = T::from_node(node, &mut self.context())?;
        Some(Spanned::new(value, node.span))
    }
}

/// Reads a selector, or a list of them as one.
pub(super) fn set(
    written: &Spanned<OneOrMany<String>>,
    scope: Scope,
    names: &Names<'_>,
    checker: &mut Checker<'_, '_>,
) -> Option<Selector> {
    if written.value.0.is_empty() {
        checker.add(Draft::error(
            "this selector matches nothing",
            written.span,
            "empty list",
        ));
        return None;
    }
    selector::read_all(&written.value.0, scope, names, checker.diagnostics)
}

/// The time in µs. Reports it if it is zero.
pub(super) fn above_zero(
    key: &str,
    time: &Spanned<Duration>,
    checker: &mut Checker<'_, '_>,
) -> u64 {
    if time.value.us == 0 {
        let message = format!("`{key}` must not be zero");
        checker.add(Draft::error(message, time.span, "expected more than zero"));
    }
    time.value.us
}

/// The selectors of a partition group: one selector or a list.
fn group_members(
    group: &Spanned<AnyValue>,
    checker: &mut Checker<'_, '_>,
) -> Option<Vec<Spanned<String>>> {
    if let Value::Text(text) = &group.value.0 {
        return Some(vec![Spanned::new(text.clone(), group.span)]);
    }
    let nodes = if let Value::List(nodes) = &group.value.0 {
        nodes.as_slice()
    } else {
        &[]
    };
    let mut members = Vec::new();
    for node in nodes {
        if let Value::Text(text) = &node.value {
            members.push(Spanned::new(text.clone(), node.span));
        }
    }
    if members.is_empty() || members.len() < nodes.len() {
        checker.add(
            Draft::error(
                "invalid group of a partition",
                group.span,
                "expected selectors",
            )
            .help("write a selector such as \"zone:a\", or a list such as [\"m1\", \"c1\"]"),
        );
        return None;
    }
    Some(members)
}
