//! Reads what a command has said. All sentences that the test depends on are in this file.

use std::collections::BTreeSet;

use crate::support::one_line;
use serde_json::Value;

const SEVERITIES: [&str; 6] = ["down", "outage", "problem", "warning", "question", "note"];

/// The diagnostics of one result.
pub(crate) struct Said {
    /// Such as `down[no-quorum]`.
    pub(crate) labels: BTreeSet<String>,
    /// In one line.
    text: String,
}

/// What it says about waiting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Prospect {
    Wait,
    StaysDown,
    /// Unless something is the case that the nodes know.
    StaysDownOrUnseen,
    /// Unless something else happens, for example to the network.
    StaysDownOrPasses,
}

impl Said {
    /// From the terminal, or from a page.
    pub(crate) fn in_text(text: &str) -> Self {
        let is_label = |word: &&str| {
            let severity = word.split_once('[').map(|(severity, _)| severity);
            severity.is_some_and(|severity| SEVERITIES.contains(&severity)) && word.ends_with(']')
        };
        let labels = text.split([' ', '\n', ':', '<', '>']).filter(is_label);
        Self {
            labels: labels.map(str::to_owned).collect(),
            text: one_line(text),
        }
    }

    /// With the repairs of a rehearsal, but not its ways out of failures that have not happened.
    pub(crate) fn in_json(json: &Value) -> Self {
        let label = |found: &Value| {
            let [severity, code] = ["severity", "code"].map(|key| found[key].as_str().unwrap());
            format!("{severity}[{code}]")
        };
        let diagnostics = &json["diagnostics"];
        let mut text = format!("{diagnostics} {}", json["plan"]["changes"]);
        for way in json["on_the_day"].as_array().into_iter().flatten() {
            let when = way["when"].as_str().unwrap();
            if !when.contains("and you cannot wait for it") && !when.contains("and is back") {
                text += &way.to_string();
            }
        }
        Self {
            labels: diagnostics.as_array().unwrap().iter().map(label).collect(),
            text,
        }
    }

    pub(crate) fn has(&self, code: &str) -> bool {
        self.labels
            .iter()
            .any(|label| label.ends_with(&format!("[{code}]")))
    }

    pub(crate) fn is_down(&self) -> bool {
        self.labels.iter().any(|label| label.starts_with("down["))
    }

    /// Whether it says that it lacks a fact. The terminal shows questions without their labels.
    pub(crate) fn admits_gap(&self) -> bool {
        let sentences = ["Not checked:", "The input does not show"];
        self.refuses_list()
            || self.has("unknown-fact")
            || self.has("incomplete-list")
            || self.assumes_values()
            || sentences
                .iter()
                .any(|sentence| self.text.contains(sentence))
    }

    /// A command that needs a drill cannot use a list without a master.
    pub(crate) fn refuses_list(&self) -> bool {
        ["the list is not complete", "use the complete output"]
            .iter()
            .any(|sentence| self.text.contains(sentence))
    }

    pub(crate) fn assumes_values(&self) -> bool {
        self.text.contains("The input has unknown values")
    }

    /// Whether it says that the list may show only one side.
    pub(crate) fn doubts_list(&self) -> bool {
        self.exception()
            .is_some_and(|exception| exception.contains("list"))
    }

    pub(crate) fn awaits_migration(&self) -> bool {
        self.exception()
            .is_some_and(|exception| exception.contains("migrates"))
    }

    /// The rest of the sentence that says that the cluster stays down.
    fn exception(&self) -> Option<&str> {
        let (_, rest) = self.text.split_once("cannot recover")?;
        rest.split('"').next()?.split(". ").next()
    }

    pub(crate) fn prospect(&self) -> Option<Prospect> {
        if self.text.contains("may take over by itself") {
            return Some(Prospect::Wait);
        }
        let exception = self.exception()?;
        Some(if !exception.contains("unless") {
            Prospect::StaysDown
        } else if exception.contains("election") || self.doubts_list() {
            Prospect::StaysDownOrUnseen
        } else {
            Prospect::StaysDownOrPasses
        })
    }

    pub(crate) fn promotions(&self) -> Vec<&'static str> {
        let mut kinds = vec!["FORCE", "TAKEOVER"];
        kinds.retain(|kind| self.text.contains(&format!("FAILOVER {kind}")));
        kinds
    }

    /// Whether it calls the cluster down, and must see the copies of a shard before any promotion.
    pub(crate) fn asks_for_copies(&self) -> bool {
        let questions = ["which copy is the newest", "Look at the files"];
        self.is_down() && questions.iter().any(|words| self.text.contains(words))
    }

    /// Whether the table of `check` has no failure that keeps the cluster down.
    pub(crate) fn survives_all(&self) -> Option<bool> {
        let (_, table) = self.text.split_once("if this fails")?;
        if table.contains(" NO not by itself") {
            return Some(false);
        }
        (!table.contains(" ? unknown")).then_some(true)
    }
}

/// The names of two rows of a rehearsal.
pub(crate) fn kill_of(address: &str) -> String {
    format!("master {address} is killed")
}

pub(crate) fn restart_of(address: &str) -> String {
    format!("{address} crashes and restarts at once")
}

/// A node in the first picture of a page.
pub(crate) struct Card {
    pub(crate) is_master: bool,
    pub(crate) is_down: bool,
}

pub(crate) fn card(page: &str, address: &str) -> Option<Card> {
    let mut cards = page
        .split("<div class=\"node ")
        .skip(1)
        .filter_map(|rest| rest.split("</div>").next());
    let card = cards.find(|card| card.contains(address))?;
    Some(Card {
        is_master: card.split('"').next()?.contains("master"),
        is_down: [">down<", ">gone<", ">replaced<"]
            .iter()
            .any(|tag| card.contains(tag)),
    })
}

/// The first word of a page.
pub(crate) fn badge(page: &str) -> Option<&str> {
    let (_, rest) = page.split_once("<span class=\"badge")?;
    rest.split(['>', '<']).nth(1)
}
