//! What a change sends to the nodes, for people to read. The lines have prompts and placeholders, so that they cannot
//! be pasted without the checks of the script.

use redrill_node::SlotRange;
use redrill_reports::diagnostics::{Sentence, sentence};

use redrill::advice::change::Change;
use redrill::advice::change::step::{Action, Step, Word};

/// If more nodes get the same commands, they are counted.
const MOST_NAMED: usize = 4;

/// `CLUSTER ADDSLOTS` can have thousands.
const MOST_WORDS: usize = 10;

pub(super) fn outline(change: &Change) -> Vec<Sentence> {
    let mut lines = Vec::new();
    for task in &change.tasks {
        let nodes = match task.nodes.len() {
            ..=MOST_NAMED => Sentence::join(task.nodes.iter().map(Sentence::node), ", "),
            count => sentence!("{count} nodes"),
        };
        let steps = task.acts.iter().flat_map(|act| act.steps(&task.nodes[0]));
        for step in steps {
            let is_for_each = step.node == task.nodes[0];
            let prompt = if is_for_each {
                nodes.clone()
            } else {
                Sentence::node(&step.node)
            };
            if let Action::Import { from, slots } = &step.action {
                lines.extend(import(&prompt, from, slots));
            }
            lines.extend(command(&step).map(|command| sentence!("{}> {}", prompt, command)));
        }
    }
    lines
}

/// For each slot.
fn import(target: &Sentence, source: &str, slots: &[SlotRange]) -> [Sentence; 5] {
    let source = Sentence::node(source);
    let set = match slots {
        [only] if only.count() == 1 => format!("CLUSTER SETSLOT {}", only.first),
        _ => "CLUSTER SETSLOT <slot>".to_owned(),
    };
    [
        sentence!("{}> {set} IMPORTING <id of source>", target),
        sentence!("{}> {set} MIGRATING <id of target>", source),
        sentence!("{}> MIGRATE <each key of CLUSTER GETKEYSINSLOT>", source),
        sentence!("{}> {set} NODE <id of target>", target),
        sentence!("{}> {set} NODE <id of target>", source),
    ]
}

/// The title of a change names the work of people and of `kubectl`.
fn command(step: &Step) -> Option<Sentence> {
    match &step.action {
        Action::Send(words) | Action::Try(words) => {
            let mut shown: Vec<_> = words.iter().take(MOST_WORDS).map(word).collect();
            shown.extend((words.len() > MOST_WORDS).then(|| "...".into()));
            Some(Sentence::join(shown, " "))
        }
        Action::None
        | Action::Import { .. }
        | Action::Sleep { .. }
        | Action::CompareKeys { .. }
        | Action::Pod(_)
        | Action::ByHand(_) => None,
    }
}

fn word(word: &Word) -> Sentence {
    match word {
        Word::Text(_) | Word::Config => word.in_drill().into(),
        Word::Id(name) => sentence!("<id of {}>", Sentence::node(name)),
        Word::OldId { name, .. } => sentence!("<old id of {}>", Sentence::node(name)),
        Word::Address(name) => sentence!("<address of {}>", Sentence::node(name)),
        Word::Password(_) => "<password>".into(),
    }
}
