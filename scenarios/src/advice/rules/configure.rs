//! The way of a setting to the running nodes and to their next start. A fix that a restart undoes is no fix.

use std::net::IpAddr;

use redrill_reports::diagnostics::sentence;

use crate::advice::change::Change;
use crate::advice::change::act::{Act, Kept, Setting, Work};
use crate::advice::change::durations::gossip_s;
use crate::advice::change::step::Fact;
use crate::drill::operations::ConfigFile;
use crate::layout::Layout;

/// Without `CONFIG` and without another way, the change still has that command, and the caller must reject it.
pub fn set(layout: &Layout, nodes: &[&str], setting: &Setting) -> Change {
    if !layout.operations.has_config()
        && let Some(change) = by_restarts(layout, nodes, setting)
    {
        return change;
    }
    let mut change = for_good(layout, nodes, setting, |kept| Act::Set {
        setting: setting.clone(),
        kept,
    });
    change.title = sentence!(
        "Set {} to {} on the running nodes",
        setting.name,
        setting.shown_value()
    );
    change
}

/// The `refused` replicas try it first. `password` is quoted as in a drill. The change has no title.
pub fn set_masterauth(layout: &Layout, refused: &[&str], nodes: &[&str], password: &str) -> Change {
    let mut first = Change::default();
    first.on_each(
        refused.iter().copied(),
        [Act::LogIn {
            password: password.to_owned(),
        }],
    );
    let shown = Setting::new("masterauth", "PASSWORD");
    first.then(&for_good(layout, nodes, &shown, |kept| Act::SetPassword {
        password: password.to_owned(),
        kept,
    }))
}

fn for_good(layout: &Layout, nodes: &[&str], shown: &Setting, act: impl Fn(Kept) -> Act) -> Change {
    let mut change = Change::default();
    let command = format!("Each node gets CONFIG SET {}", shown.line());
    let Some(sentence) = work_by_hand(layout, shown) else {
        change.on_each(nodes.iter().copied(), [act(Kept::ByRewrite)]);
        change.cautions.push(sentence!("{command}, and then CONFIG REWRITE. If the arguments of the servers or a tool that writes redis.conf have \
             this setting, change it there afterwards."));
        return change;
    };
    change.on_each(nodes.iter().copied(), [act(Kept::ByHand)]);
    change.cautions.push(sentence!(
        "{command}, which a restart undoes. So the last step is yours: {sentence}"
    ));
    let all = nodes.iter().map(|node| (*node).to_owned()).collect();
    change.on_each(
        nodes.first().copied(),
        [Act::ByHand(Work::Keep {
            nodes: all,
            sentence: sentence.into(),
        })],
    );
    change
}

/// `None` if `CONFIG REWRITE` is enough.
pub(crate) fn work_by_hand(layout: &Layout, setting: &Setting) -> Option<String> {
    let line = setting.line();
    let has_pods = layout.scenario.deployment.has_pods();
    let is_argument = layout.operations.is_argument(setting.name);
    Some(match layout.operations.config_file {
        _ if has_pods && is_argument => format!(
            "Give the container the argument --{line} in your chart or manifest, because no file can override it. That \
             replaces all pods, as a rolling update does."
        ),
        _ if has_pods => {
            format!("Put {line} into the ConfigMap, or wherever a new pod gets its settings.")
        }
        ConfigFile::None => format!(
            "The servers have no config file, so put --{line} on the command line of their next start."
        ),
        _ if is_argument => format!(
            "An argument overrides redis.conf, so put --{line} on the command line of the next start."
        ),
        ConfigFile::Shared => format!(
            "Put {line} into each redis.conf, as its last line. Do not use CONFIG REWRITE: nodes share their file, and \
             would restart with one node id."
        ),
        ConfigFile::Unknown if has_neighbours(layout) => format!(
            "Put {line} into each redis.conf, as its last line. Use CONFIG REWRITE only if each node has a file of its own."
        ),
        ConfigFile::Writable | ConfigFile::Unknown if layout.operations.has_config() => {
            return None;
        }
        ConfigFile::Writable | ConfigFile::Unknown | ConfigFile::ReadOnly => {
            format!("Put {line} into the redis.conf of each node, as its last line.")
        }
    })
}

/// Whether some host has two nodes. All loopback addresses belong to one machine.
fn has_neighbours(layout: &Layout) -> bool {
    let addresses = layout.nodes().iter().filter_map(|node| node.ip);
    let mut places = layout.places().into_iter();
    addresses.filter(IpAddr::is_loopback).count() > 1
        || places.any(|place| place.kind == "host" && place.nodes.len() > 1)
}

/// Only replicas restart: one that comes back empty copies its master again. `None` if a master has no replica, and for
/// pods, which share their file.
fn by_restarts(layout: &Layout, nodes: &[&str], setting: &Setting) -> Option<Change> {
    let mut change = Change::new(format!(
        "Restart one node after another with {}",
        setting.line()
    ));
    change.cautions.push(
        "CONFIG is disabled (rename-command), so the restarts are yours. A master hands its slots over first, and gets \
         them back. Change the file of a node only at its step.".into(),
    );
    if layout.operations.config_file == ConfigFile::Shared {
        let caution = "Nodes share their file, so first give each node a copy of its own.";
        change.cautions.push(caution.into());
    }
    let restart = [
        Act::ByHand(Work::RestartWith(setting.clone())),
        Act::Sleep { seconds: 1 },
        Act::until_in_sync(),
        Act::Wait(Fact::AofIsWritten),
    ];
    for name in nodes {
        let node = layout.find(name).filter(|node| !layout.is_pod(*node))?;
        if layout.nodes()[node].replica_of.is_some() {
            change.on(name, restart.clone());
            continue;
        }
        let heir = layout.name(*layout.replicas_of(node).first()?);
        change.on(heir, [Act::take_over_from(name)]);
        change.on(name, restart.clone());
        // The masters must have heard of the first failover.
        let seconds = gossip_s(&layout.scenario);
        change.on(name, [Act::Sleep { seconds }, Act::take_over_from(heir)]);
    }
    Some(change)
}
