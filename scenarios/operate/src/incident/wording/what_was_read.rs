//! What was read.

use redrill_reports::text::counted;

use super::names_and_times::length;
use crate::incident::read::{Naming, dates};
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::node_timeout::Timeout;

/// Of more things of one kind, only the first are named.
pub(crate) const MOST: usize = 3;

impl Analysis {
    pub(crate) fn span(&self) -> String {
        let (first_ms, last_ms) = self.span_ms();
        let time = |ms| self.time_of_day(ms)[..8].to_owned();
        let local_ms = |ms| self.input.clock_changes.local_ms(ms);
        let until = match dates::is_same_day(local_ms(first_ms), local_ms(last_ms)) {
            true => time(last_ms),
            false => format!("{} {}", self.day(last_ms), time(last_ms)),
        };
        format!("{} {} to {until}", self.day(first_ms), time(first_ms))
    }

    pub(crate) fn what_was_read(&self) -> Vec<String> {
        let logs = self.names(self.nodes.logged().map(|it| it.0));
        let mut read = vec![format!(
            "{} of {logs}, from {}.",
            counted(self.input.count, "line"),
            self.span()
        )];
        read.extend(self.names_of_logs());
        for (who, node) in self.nodes.logged().filter(|(_, node)| node.ahead_ms != 0) {
            let way = if node.ahead_ms > 0 { "ahead" } else { "behind" };
            let (name, by) = (self.name(who), length(node.ahead_ms.abs()));
            read.push(format!("The clock of {name} is {by} {way}, judging by the events that other logs have too. Its times are corrected."));
        }
        read.extend(origin_of_timeout(self.timeout));
        read.extend(self.tables());
        let skipped = &self.input.skipped;
        read.extend(skipped.iter().take(MOST).map(|(file, error)| match error {
            Some(error) if !self.hides => {
                format!("{} could not be read: {error}.", self.files[*file])
            }
            Some(_) => format!("{} could not be read.", self.files[*file]),
            None => format!("{} has no line of a server.", self.files[*file]),
        }));
        if skipped.len() > MOST {
            read.push(format!(
                "The same is true for {}.",
                counted((skipped.len() - MOST) as u64, "more file")
            ));
        }
        read
    }

    /// A drill and JSON call a node after its log.
    fn names_of_logs(&self) -> Option<String> {
        let renamed = self
            .nodes
            .logged()
            .filter(|(who, node)| self.name(*who) != node.name);
        let pairs: Vec<_> = renamed
            .map(|(who, node)| format!("{} is {}", node.name, self.name(who)))
            .collect();
        (!pairs.is_empty()).then(|| {
            format!(
                "In the names of the logs, in a drill and in JSON, {}.",
                pairs.join(", ")
            )
        })
    }

    /// How the lines of a table were given to nodes, if no title said it.
    fn tables(&self) -> impl Iterator<Item = String> {
        let shown = |titles: &[String]| match self.hides {
            true => String::new(),
            false => format!(" ({})", titles.join(", ").replace(char::is_control, " ")),
        };
        self.input.tables.iter().take(MOST).map(move |(file, naming)| {
            let how = match naming {
                Naming::Inferred(title) => format!("the only column with names{} is taken for the node", shown(std::slice::from_ref(title))),
                Naming::Unknown(titles) => format!("no column{} is known to name the node, so only process ids tell nodes apart", shown(titles)),
                Naming::Known => String::new(),
            };
            format!("In {}, {how}. --node-field NAME chooses the column.", self.files[*file])
        })
    }
}

fn origin_of_timeout(timeout: Timeout) -> Option<String> {
    Some(match timeout {
        Timeout::Unknown | Timeout::Given(_) => return None,
        Timeout::OfDrill(ms) => format!(
            "The node-timeout, {}, is that of the drill's cluster.",
            length(ms)
        ),
        Timeout::Doubtful { ms, after_ms } => format!(
            "The drill's node-timeout, {}, is not used: a node was marked FAIL only {} after its process had ended. Either \
             it hung before, or the real node-timeout is shorter.",
            length(ms),
            length(after_ms)
        ),
    })
}
