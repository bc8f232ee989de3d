//! What a step or the weather does.

use redrill_sim::scenario::CrashKind;

use super::names::Who;
use super::{Names, Said};
use crate::results::facts::Injected;

/// The text of a script would fill the screen.
const LONGEST_COMMAND: usize = 40;

pub(super) fn shortened(command: &str) -> String {
    let words: Vec<&str> = command.split_whitespace().collect();
    console::truncate_str(&words.join(" "), LONGEST_COMMAND, "...").into_owned()
}

impl Injected {
    pub(crate) fn said(&self, names: &Names) -> Said {
        let who = match self {
            Self::Crash(victims, _) | Self::Restart(victims) | Self::Freeze(victims) => {
                names.subject(victims)
            }
            Self::Cut(victims) | Self::Separation(victims, _) => names.hosts(victims),
            Self::Start(nodes)
            | Self::WakeUp(nodes)
            | Self::RoomOnDisk(nodes)
            | Self::Sleep(nodes, _)
            | Self::FullDisk(nodes)
            | Self::Command(nodes, _) => names.nodes(nodes),
            Self::Step(..)
            | Self::BeforeDrill(_)
            | Self::Random(_)
            | Self::Weather(_)
            | Self::Probe(_)
            | Self::NetworkBack
            | Self::StepEnds(_) => names.nodes(&[]),
        };
        let Who { s, is, has, .. } = who;
        match self {
            Self::Crash(_, CrashKind::Kill) => say!("{who} {is} killed."),
            Self::Crash(_, CrashKind::PowerOff) => say!("{who} lose{s} power."),
            Self::Crash(_, CrashKind::Shutdown) => say!("{who} shut{s} down."),
            Self::Restart(_) => say!("{who} shut{s} down to restart."),
            Self::Start(_) => say!("{who} start{s} again."),
            Self::Sleep(_, Some(us)) => say!(
                "{who} sleep{s} (DEBUG SLEEP {}).",
                (*us as f64 / 1e3).round() / 1e3
            ),
            Self::Sleep(_, None) => say!("{who} sleep{s} (DEBUG SLEEP)."),
            Self::Freeze(_) => say!("{who} {is} frozen (SIGSTOP)."),
            Self::Cut(victims) => match &victims.zone {
                Some(zone) => say!(
                    "The network cuts off zone {zone}: {}.",
                    names.roles(victims)
                ),
                None => say!("The network cuts off {who}."),
            },
            Self::Separation(_, others) => {
                say!("The network separates {who} from {}.", names.hosts(others))
            }
            Self::FullDisk(_) => say!("{who} run{s} out of disk space."),
            Self::Command(_, command) => say!("{who} get{s} the command `{}`.", shortened(command)),
            Self::Step(number, words) => say!("Step {number}: {words}."),
            Self::BeforeDrill(words) => say!("Before the drill: {words}."),
            Self::Random(fault) => fault.said(names),
            Self::Weather(words) => say!("A random fault, {words}."),
            Self::Probe(words) => say!("After a failed probe, {words}."),
            Self::NetworkBack => say!("The network is back."),
            Self::WakeUp(_) => say!("{who} wake{s} up."),
            Self::RoomOnDisk(_) => say!("{who} {has} disk space again."),
            Self::StepEnds(number) => say!("Step {number} ends."),
        }
    }
}
