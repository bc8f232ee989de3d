//! Parses selectors, which choose nodes and clients by name, zone or role.

use std::collections::BTreeSet;
use std::net::IpAddr;

use redrill_node::key_slot;
use redrill_sim::judge::cluster_state::Quorum;
use redrill_sim::scenario::deployment::Deployment;
use redrill_sim::scenario::{ClientSpec, Cluster, NodeSpec, Selector};
use rustc_hash::FxHashMap;

use super::diagnostic::{Diagnostics, Draft};
use super::source::{Span, Spanned};
use super::suggest::{did_you_mean, nearest};
use super::units::ParseError;

/// What a selector may choose, depending on the key it is used in.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Scope {
    /// Network links: nodes and clients.
    Links,
    /// A group of a partition: nodes, clients, or `rest`.
    Group,
    /// Processes, clocks and disks: only nodes.
    Processes,
    /// The same, and programs by their names.
    Programs,
}

impl Scope {
    const fn is_of_processes(self) -> bool {
        matches!(self, Self::Processes | Self::Programs)
    }
}

/// The names that a selector can refer to.
pub(crate) struct Names<'a> {
    pub(crate) cluster: &'a Cluster,
    pub(crate) clients: &'a [ClientSpec],
    pub(crate) deployment: &'a Deployment,
    /// False if the cluster definition has errors. Unknown names are then not reported.
    pub(crate) complete: bool,
    by_name: FxHashMap<&'a str, Member>,
}

/// A node or a client, by its index in the scenario.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Member {
    Node(usize),
    Client(usize),
}

/// How many selectors can be nested, as in `one:replica-of:m1`.
const MAX_DEPTH: usize = 8;

const WORDS: &[&str] = &[
    "masters", "replicas", "all", "clients", "programs", "one", "minority", "rest",
];

const ADD_PROGRAM: &str = "add --client, or a [[program]] with a name";

const PREFIXES: &[&str] = &["zone", "host", "master-of", "replica-of", "one"];

/// The keywords of selectors, so that tests can try them all.
pub fn selector_words() -> impl Iterator<Item = &'static str> {
    WORDS.iter().chain(PREFIXES).copied()
}

/// Parses a list of selectors into one selector.
pub(crate) fn read_all(
    written: &[Spanned<String>],
    scope: Scope,
    names: &Names<'_>,
    diagnostics: &mut Diagnostics,
) -> Option<Selector> {
    let mut selectors = read_each(written, scope, names, diagnostics)?;
    match selectors.len() {
        1 => selectors.pop(),
        _ => Some(Selector::Union(selectors)),
    }
}

/// Parses a list of selectors and reports all invalid ones.
pub(crate) fn read_each(
    written: &[Spanned<String>],
    scope: Scope,
    names: &Names<'_>,
    diagnostics: &mut Diagnostics,
) -> Option<Vec<Selector>> {
    let read: Vec<Option<Selector>> = (written.iter())
        .map(|text| read(text, scope, names, diagnostics))
        .collect();
    read.into_iter().collect()
}

/// Parses a selector. Reports it if it is invalid or cannot match anything.
pub(crate) fn read(
    text: &Spanned<String>,
    scope: Scope,
    names: &Names<'_>,
    diagnostics: &mut Diagnostics,
) -> Option<Selector> {
    let reader = Reader { names, scope };
    let found = match is_too_deep(&text.value) {
        true => Err(invalid(
            "too many selectors inside of each other",
            "too deep",
        )),
        false => reader.selector(text.value.trim()),
    };
    let found = found.and_then(|selector| {
        reader.check(&selector)?;
        Ok(selector)
    });
    match found {
        Ok(selector) => Some(selector),
        Err(SelectorError::ClusterInvalid) => None,
        Err(SelectorError::Invalid(error)) => {
            diagnostics
                .add(Draft::error(error.message, text.span, error.label).help_if(error.help));
            None
        }
    }
}

fn is_too_deep(text: &str) -> bool {
    fn inner(text: &str) -> Option<&str> {
        let (prefix, rest) = text.split_once(':')?;
        let takes_selector = ["one", "master-of", "replica-of"].contains(&prefix.trim());
        takes_selector.then_some(rest)
    }
    std::iter::successors(Some(text), |text| inner(text)).count() > MAX_DEPTH
}

/// Reports a node or client that is in two groups of a partition.
pub(crate) fn report_overlap(
    groups: &[(Vec<Selector>, Span)],
    names: &Names<'_>,
    diagnostics: &mut Diagnostics,
) {
    let members: Vec<(BTreeSet<Member>, Span)> = groups
        .iter()
        .map(|(selectors, span)| {
            let members = selectors.iter().filter_map(|it| fixed_members(it, names));
            (members.flatten().collect(), *span)
        })
        .collect();
    for (index, (group, span)) in members.iter().enumerate() {
        for (earlier, earlier_span) in &members[..index] {
            let Some(both) = group.intersection(earlier).next() else {
                continue;
            };
            let name = names.name_of(*both);
            diagnostics.add(
                Draft::error(
                    format!("`{name}` is in two groups of the partition"),
                    *span,
                    "here",
                )
                .also(*earlier_span, "and here"),
            );
            return;
        }
    }
}

/// The members of a selector, if they do not depend on the seed or on the state of the cluster.
pub(crate) fn fixed_members(selector: &Selector, names: &Names<'_>) -> Option<BTreeSet<Member>> {
    let members = match selector {
        Selector::Name(name) => names.find(name).into_iter().collect(),
        Selector::Zones(zones) => names.in_zones(zones).collect(),
        Selector::All => names.nodes().collect(),
        Selector::Clients => names.client_members().collect(),
        Selector::Union(parts) => {
            let mut members = BTreeSet::new();
            for part in parts {
                members.extend(fixed_members(part, names)?);
            }
            members
        }
        Selector::MasterOfSlot(_)
        | Selector::Host(_)
        | Selector::ReplicaOf(_)
        | Selector::MasterOf(_)
        | Selector::Masters
        | Selector::Replicas
        | Selector::One(_)
        | Selector::Minority
        | Selector::Rest => return None,
    };
    Some(members)
}

impl<'a> Names<'a> {
    pub(crate) fn new(
        cluster: &'a Cluster,
        deployment: &'a Deployment,
        clients: &'a [ClientSpec],
        complete: bool,
    ) -> Self {
        let nodes = cluster.nodes.iter().map(|node| node.name.as_str());
        let nodes = nodes.zip((0..).map(Member::Node));
        let all = clients.iter().map(|client| client.name.as_str());
        let all = all.zip((0..).map(Member::Client)).chain(nodes);
        Self {
            cluster,
            clients,
            deployment,
            complete,
            by_name: all.collect(),
        }
    }
}

impl Names<'_> {
    pub(crate) fn find(&self, name: &str) -> Option<Member> {
        self.by_name.get(name).copied()
    }

    /// The nodes with this address or host name, with or without a port. Nodes of one host share it.
    fn at_address(&self, text: &str) -> Option<Selector> {
        if self.find(text).is_some() {
            return None;
        }
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if port.parse::<u16>().is_ok() => (host, port.parse::<u16>().ok()),
            _ => (text, None),
        };
        let host = host.trim_matches(['[', ']']);
        let ip: Option<IpAddr> = host.parse().or_else(|_| text.parse()).ok();
        let port = port.filter(|_| text.parse::<IpAddr>().is_err());
        let is_meant = |node: &&NodeSpec| {
            let hostname = node
                .config
                .as_ref()
                .and_then(|config| config.announce_hostname.as_deref());
            let is_there = (ip.is_some() && node.ip == ip) || hostname == Some(host);
            is_there && port.is_none_or(|port| port == node.port)
        };
        let found = self.cluster.nodes.iter().filter(is_meant);
        let mut found: Vec<Selector> = found
            .map(|node| Selector::Name(node.name.clone()))
            .collect();
        match found.len() {
            0 => None,
            1 => found.pop(),
            _ => Some(Selector::Union(found)),
        }
    }

    fn nodes(&self) -> impl Iterator<Item = Member> + use<> {
        (0..self.cluster.nodes.len()).map(Member::Node)
    }

    fn client_members(&self) -> impl Iterator<Item = Member> + use<> {
        (0..self.clients.len()).map(Member::Client)
    }

    fn in_zones(&self, zones: &[usize]) -> impl Iterator<Item = Member> {
        let zone_of = |member: &Member| match *member {
            Member::Node(node) => self.cluster.nodes[node].zone,
            Member::Client(client) => self.clients[client].zone,
        };
        (self.nodes())
            .chain(self.client_members())
            .filter(move |member| zones.contains(&zone_of(member)))
    }

    fn name_of(&self, member: Member) -> &str {
        match member {
            Member::Node(node) => &self.cluster.nodes[node].name,
            Member::Client(client) => &self.clients[client].name,
        }
    }

    pub(crate) fn node_names(&self) -> Vec<&str> {
        (self.cluster.nodes.iter())
            .map(|node| node.name.as_str())
            .collect()
    }

    fn masters(&self) -> usize {
        (self.cluster.nodes.iter())
            .filter(|node| node.replica_of.is_none())
            .count()
    }

    fn replicas(&self) -> usize {
        self.cluster.nodes.len() - self.masters()
    }
}

enum SelectorError {
    /// The name is unknown, but the cluster definition has errors, which have been reported.
    ClusterInvalid,
    Invalid(ParseError),
}

fn invalid(message: impl Into<String>, label: impl Into<String>) -> SelectorError {
    SelectorError::Invalid(ParseError::new(message, label))
}

impl SelectorError {
    fn help(mut self, text: Option<String>) -> Self {
        if let Self::Invalid(error) = &mut self {
            error.help = text;
        }
        self
    }
}

struct Reader<'a> {
    names: &'a Names<'a>,
    scope: Scope,
}

impl Reader<'_> {
    fn selector(&self, text: &str) -> Result<Selector, SelectorError> {
        if let Some(nodes) = self.names.at_address(text) {
            return Ok(nodes);
        }
        if let Some((prefix, rest)) = text
            .split_once(':')
            .filter(|_| self.names.find(text).is_none())
        {
            return self.prefixed(prefix.trim(), rest.trim());
        }
        match text {
            "masters" | "master" => Ok(Selector::Masters),
            "replicas" | "replica" => Ok(Selector::Replicas),
            "all" => Ok(Selector::All),
            "clients" | "client" => Ok(Selector::Clients),
            "programs" if self.names.find(text).is_none() => self.programs(),
            "one" => Ok(Selector::One(Box::new(Selector::All))),
            "minority" => Ok(Selector::Minority),
            "rest" => Ok(Selector::Rest),
            "" => Err(invalid("empty selector", "expected a name or a role")),
            "each" if self.names.find(text).is_none() => {
                let help = "add each = \"masters\" or each = \"replicas\" to this step";
                Err(invalid("each of what?", "no `each` key").help(Some(help.to_owned())))
            }
            names if names.contains(',') && self.names.find(names).is_none() => {
                let each = names.split(',').map(|name| self.name(name.trim()));
                Ok(Selector::Union(each.collect::<Result<_, _>>()?))
            }
            name => self.name(name),
        }
    }

    fn programs(&self) -> Result<Selector, SelectorError> {
        let programs = self.names.clients.iter().filter(|it| it.is_program);
        let all = Vec::from_iter(programs.map(|it| Selector::Name(it.name.clone())));
        match all.is_empty() {
            true => Err(
                invalid("this selector matches nothing", "the drill has no programs")
                    .help(Some(ADD_PROGRAM.to_owned())),
            ),
            false => Ok(Selector::Union(all)),
        }
    }

    fn prefixed(&self, prefix: &str, rest: &str) -> Result<Selector, SelectorError> {
        match prefix {
            "zone" | "zones" => self.zones(rest),
            "host" => self.host(rest),
            "master-of" => match rest.split_once(':') {
                Some(("slot", slot)) => slot_number(slot).map(Selector::MasterOfSlot),
                Some(("key", key)) => Ok(Selector::MasterOfSlot(key_slot(key.as_bytes()))),
                Some(_) | None => Ok(Selector::MasterOf(Box::new(self.selector(rest)?))),
            },
            "replica-of" => Ok(Selector::ReplicaOf(Box::new(match rest.split_once(':') {
                Some(("slot" | "key", _)) => self.prefixed("master-of", rest)?,
                Some(_) | None => self.selector(rest)?,
            }))),
            "one" => Ok(Selector::One(Box::new(self.selector(rest)?))),
            share if share.contains('/') => self.share(share, rest),
            other => {
                let help = nearest(other, PREFIXES.iter().copied()).map_or_else(
                    || format!("known: {}:", PREFIXES.join(":, ")),
                    |near| format!("did you mean `{near}:`?"),
                );
                Err(invalid(
                    format!("unknown selector `{other}:`"),
                    "not a selector prefix",
                )
                .help(Some(help)))
            }
        }
    }

    /// `1/3:masters`: the first ones of those that have this role at the start, and at least one.
    fn share(&self, share: &str, role: &str) -> Result<Selector, SelectorError> {
        let number = |text: &str| text.trim().parse::<u16>().ok().map(usize::from);
        let share = share
            .split_once('/')
            .and_then(|(a, b)| number(a).zip(number(b)));
        let share = share.filter(|(part, whole)| (1..=*whole).contains(part));
        let (Some((part, whole)), "masters" | "replicas") = (share, role) else {
            return Err(invalid(
                "invalid share",
                "expected a share such as `1/3:masters`",
            ));
        };
        let has_role = |it: &&NodeSpec| match role {
            "masters" => !it.slots.is_empty(),
            _ => it.replica_of.is_some(),
        };
        let nodes = self.names.cluster.nodes.iter().filter(has_role);
        let mut all = Vec::from_iter(nodes.map(|it| Selector::Name(it.name.clone())));
        all.truncate((all.len() * part / whole).max(1));
        match (all.is_empty(), self.names.complete) {
            (false, _) => Ok(Selector::Union(all)),
            (true, true) => Err(invalid(
                "this selector matches nothing",
                format!("the drill has no {role}"),
            )),
            (true, false) => Err(SelectorError::ClusterInvalid),
        }
    }

    fn name(&self, name: &str) -> Result<Selector, SelectorError> {
        if self.names.find(name).is_some() {
            return Ok(Selector::Name(name.to_owned()));
        }
        if let found @ (Ok(_) | Err(SelectorError::ClusterInvalid)) = self.host(name) {
            return found;
        }
        let zone = (self.names.cluster.zones.iter()).find(|zone| *zone == name);
        let help = match zone {
            Some(zone) => Some(format!("for the zone, write `zone:{zone}`")),
            None if name.starts_with("program")
                && !self.names.clients.iter().any(|it| it.is_program) =>
            {
                Some(ADD_PROGRAM.to_owned())
            }
            None => {
                let nodes = self.names.node_names();
                let clients = self.names.clients.iter().map(|client| client.name.as_str());
                let near = nearest(
                    name,
                    (nodes.iter().copied())
                        .chain(clients)
                        .chain(WORDS.iter().copied()),
                );
                near.map(|near| format!("did you mean `{near}`?"))
                    .or_else(|| did_you_mean(name, nodes))
            }
        };
        Err(invalid(
            format!("there is no node or client `{name}`"),
            "unknown name",
        )
        .help(help))
    }

    fn host(&self, name: &str) -> Result<Selector, SelectorError> {
        let known = || {
            self.names
                .deployment
                .hosts
                .iter()
                .map(|it| it.name.as_str())
        };
        if known().any(|it| it == name) {
            return Ok(Selector::Host(name.to_owned()));
        }
        if !self.names.complete {
            return Err(SelectorError::ClusterInvalid);
        }
        let help = did_you_mean(name, known()).filter(|_| known().next().is_some());
        let help = help.unwrap_or_else(|| "give each [[cluster.node]] a `host`".to_owned());
        Err(invalid(format!("there is no host `{name}`"), "unknown name").help(Some(help)))
    }

    fn zones(&self, list: &str) -> Result<Selector, SelectorError> {
        let known = &self.names.cluster.zones;
        let mut zones = Vec::new();
        for name in list.split(',').map(str::trim) {
            match known.iter().position(|zone| zone == name) {
                Some(zone) if !zones.contains(&zone) => zones.push(zone),
                Some(_) => {}
                None if !self.names.complete => return Err(SelectorError::ClusterInvalid),
                None => {
                    let help = did_you_mean(name, known.iter().map(String::as_str));
                    return Err(
                        invalid(format!("there is no zone `{name}`"), "unknown name").help(help),
                    );
                }
            }
        }
        Ok(Selector::Zones(zones))
    }

    /// Checks that a selector is allowed in this scope and can match something.
    fn check(&self, selector: &Selector) -> Result<(), SelectorError> {
        if let Selector::One(of) | Selector::ReplicaOf(of) | Selector::MasterOf(of) = selector
            && matches!(**of, Selector::Minority | Selector::Rest)
        {
            return Err(invalid(
                "`minority` and `rest` cannot be used inside another selector",
                "not allowed here",
            ));
        }
        self.check_scope(selector)?;
        if self.names.complete {
            self.check_matches(selector)?;
        }
        Ok(())
    }

    fn check_scope(&self, selector: &Selector) -> Result<(), SelectorError> {
        match selector {
            Selector::Rest if self.scope != Scope::Group => Err(invalid(
                "`rest` is only allowed in a partition",
                "not a partition",
            )),
            Selector::Clients if self.scope.is_of_processes() => Err(clients_have_no_server()),
            Selector::Name(name) if self.scope.is_of_processes() => match self.names.find(name) {
                Some(Member::Client(it))
                    if self.scope == Scope::Programs && self.names.clients[it].is_program =>
                {
                    Ok(())
                }
                Some(Member::Client(_)) => Err(clients_have_no_server()),
                Some(Member::Node(_)) | None => Ok(()),
            },
            Selector::One(of) => self.check_scope(of),
            // Only nodes have masters and replicas, whatever the outer scope allows.
            Selector::ReplicaOf(of) | Selector::MasterOf(of) => Reader {
                names: self.names,
                scope: Scope::Processes,
            }
            .check_scope(of),
            Selector::Union(parts) => parts.iter().try_for_each(|part| self.check_scope(part)),
            Selector::Name(_)
            | Selector::Zones(_)
            | Selector::Host(_)
            | Selector::MasterOfSlot(_)
            | Selector::Masters
            | Selector::Replicas
            | Selector::All
            | Selector::Clients
            | Selector::Minority
            | Selector::Rest => Ok(()),
        }
    }

    fn check_matches(&self, selector: &Selector) -> Result<(), SelectorError> {
        let nothing = |why: String| Err(invalid("this selector matches nothing", why));
        match selector {
            Selector::Zones(zones) => {
                let mut members = self.names.in_zones(zones);
                let fits = |member: Member| {
                    !self.scope.is_of_processes() || matches!(member, Member::Node(_))
                };
                if members.any(fits) {
                    Ok(())
                } else {
                    nothing("this zone has no nodes".to_owned())
                }
            }
            Selector::Replicas if self.names.replicas() == 0 => {
                nothing("the drill has no replicas".to_owned())
            }
            Selector::Clients if self.names.clients.is_empty() => {
                nothing("the drill has no clients".to_owned())
            }
            Selector::Minority if Quorum::of(self.names.masters()).spare() == 0 => {
                nothing(format!(
                    "the drill has {} masters, but a minority needs at least 3",
                    self.names.masters()
                ))
            }
            Selector::ReplicaOf(of) => {
                if self.names.replicas() == 0 {
                    return nothing("the drill has no replicas".to_owned());
                }
                self.check_matches(of)
            }
            Selector::MasterOf(of) | Selector::One(of) => self.check_matches(of),
            Selector::Union(parts) => parts.iter().try_for_each(|part| self.check_matches(part)),
            Selector::Name(_)
            | Selector::Host(_)
            | Selector::MasterOfSlot(_)
            | Selector::Masters
            | Selector::Replicas
            | Selector::All
            | Selector::Clients
            | Selector::Minority
            | Selector::Rest => Ok(()),
        }
    }
}

fn clients_have_no_server() -> SelectorError {
    invalid("this action applies only to nodes", "a client")
}

fn slot_number(text: &str) -> Result<u16, SelectorError> {
    let slot = text.trim().parse::<u16>().ok().filter(|slot| *slot < 16384);
    slot.ok_or_else(|| {
        invalid(format!("`{text}` is not a slot"), "invalid slot")
            .help(Some("slots go from 0 to 16383".to_owned()))
    })
}
