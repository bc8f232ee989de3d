//! Proposes to give the next start the settings that run now.

use indexmap::IndexSet;
use redrill_node::Config;
use redrill_reports::diagnostics::{Sentence, sentence};
use redrill_sim::scenario::passwords;
use redrill_sim::words::list;
use toml::{Table, Value};

use super::configure::work_by_hand;
use crate::advice::change::Change;
use crate::advice::change::act::{Act, Setting, Work};
use crate::drill::Difference;
use crate::layout::Layout;

pub fn keep_running(layout: &Layout) -> Option<Change> {
    let mut change = Change::default();
    let mut directives = IndexSet::new();
    let mut rewritten = IndexSet::new();
    for difference in layout
        .next_start
        .differences
        .iter()
        .filter(|difference| is_kept(layout, difference))
    {
        let nodes =
            layout.names(&layout.all(|node| layout.runs(node) && difference.nodes.contains(&node)));
        let Some(&first) = nodes.first() else {
            continue;
        };
        directives.insert(difference.directive);
        let value = if passwords::is_directive(difference.directive) {
            "PASSWORD"
        } else {
            &difference.running
        };
        match work_by_hand(layout, &Setting::new(difference.directive, value)) {
            Some(sentence) => {
                let sentence = Sentence::from(sentence);
                change.cautions.push(sentence.clone());
                let nodes = nodes.into_iter().map(str::to_owned).collect();
                change.on(first, [Act::ByHand(Work::Keep { nodes, sentence })]);
            }
            None => rewritten.extend(nodes),
        }
    }
    let caution = "CONFIG REWRITE writes what runs into redis.conf. If the file has the value that you want, use CONFIG SET \
                   instead, and rehearse again. If an argument, an included file or a tool sets it, change it there: \
                   CONFIG REWRITE does not.";
    change
        .cautions
        .extend((!rewritten.is_empty()).then(|| caution.into()));
    change.on_each(rewritten, [Act::Rewrite]);
    change.keeps = directives.into_iter().collect();
    change.title = sentence!(
        "Keep the running {} for the next start",
        list(&change.keeps)
    );
    (!change.tasks.is_empty()).then_some(change)
}

/// Some node must be known to have the value. We leave `appendonly yes` in a file, because another rule turns it on.
fn is_kept(layout: &Layout, difference: &Difference) -> bool {
    let directive = difference.directive;
    let starts_aof =
        |difference: &Difference| difference.directive == "appendonly" && difference.next == "yes";
    let is_wanted =
        directive == "appendonly" && layout.next_start.differences.iter().any(starts_aof);
    !is_wanted
        && difference
            .nodes
            .iter()
            .any(|node| layout.is_certain(*node, directive))
}

/// The cluster whose next start has the running values of these directives.
pub(crate) fn without_differences(layout: &Layout, directives: &[&str]) -> Result<Layout, String> {
    let remove = |table: &mut Table| {
        table.retain(|key, _| {
            Config::directive(key).is_none_or(|directive| !directives.contains(&directive.name))
        });
    };
    layout.with_keys(|keys| {
        if let Some(Value::Table(next_start)) = keys.get_mut("next-start") {
            next_start
                .iter_mut()
                .filter_map(|(_, value)| value.as_table_mut())
                .for_each(remove);
            remove(next_start);
        }
    })
}
