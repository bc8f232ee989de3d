//! Makes a new drill from one that has shown something new.

use toml::Table;

use super::Kept;
use super::sights::Cue;
use crate::hunt::dice::Dice;
use crate::hunt::generate::{self, Shape, ms, table};
use crate::hunt::{Style, deployment, incidents, steps};

/// Without sessions. Longer drills take more time than they are worth.
const MOST_FAULTS: usize = 12;

/// The first `own` steps are those of the user, and stay. `None` if the result is no use.
pub(in crate::hunt) fn changed(
    parent: &Kept,
    shape_of: impl Fn(&Table) -> Option<Shape>,
    own: usize,
    dice: &mut Dice,
) -> Option<Table> {
    // Its steps must stay as they are.
    if deployment::second_cluster(&parent.drill).is_some() {
        return None;
    }
    let mut drill = parent.drill.clone();
    let mut all = steps::of(&drill);
    let mut change = Change {
        steps: all.split_off(own.min(all.len())),
        shape: &shape_of(&drill)?,
        dice,
    };
    for _ in 0..change.dice.draw(1..=2) {
        let cue = change.dice.pick(&parent.sights.cues()).copied();
        let number = change.dice.draw(0..10);
        match (number, cue) {
            (0..3, Some(cue)) => change.hit_at(cue),
            (0..6, _) => change.add_incident(),
            (6, _) => change.repeat_step(),
            (7, _) => change.remove_step(),
            _ => change.move_step(),
        }
    }
    let end_ms = change
        .end_ms()
        .max(steps::milliseconds(&drill, "duration").unwrap_or(0));
    let is_useful = change.is_useful() && end_ms <= 30 * change.shape.node_timeout_ms + 20_000;
    all.append(&mut change.steps);
    steps::replace(&mut drill, all);
    drill.insert("duration".into(), ms(end_ms));
    (is_useful && shape_of(&drill).is_some()).then_some(drill)
}

struct Change<'a> {
    steps: Vec<Table>,
    shape: &'a Shape,
    dice: &'a mut Dice,
}

impl Change<'_> {
    /// Lets the node that has shown something new fail at that moment, or another node of its shard.
    fn hit_at(&mut self, cue: &Cue) {
        let mut nodes = vec![cue.node.clone()];
        nodes.extend(steps::neighbors(
            &table([("on", cue.node.clone().into())]),
            self.shape,
        ));
        let mut step = self.dice.draw(incidents::failure(&nodes, self.shape));
        let moment = table([("after", cue.text.clone().into()), ("nth", cue.nth.into())]);
        steps::put_after(&mut step, &moment, steps::near_ms(self.shape, self.dice));
        self.steps.push(step);
    }

    /// The steps of a random drill begin near one of this drill, mostly in its shards.
    fn add_incident(&mut self) {
        let near = self
            .some_fault()
            .map(|it| self.steps[it].clone())
            .unwrap_or_default();
        let (mut shape, nodes) = (self.shape.clone(), steps::neighbors(&near, self.shape));
        if nodes.len() > 1 && self.dice.chance(0.5) {
            shape.shards.retain(|shard| nodes.contains(&shard[0]));
        }
        let seed = self.dice.draw(0..u64::MAX);
        let mut added = steps::of(&generate::more_faults(
            seed,
            &Table::new(),
            &shape,
            Style::Swarm,
        ));
        added.truncate(3);
        let first_ms = added
            .first()
            .and_then(|it| steps::milliseconds(it, "at"))
            .unwrap_or(0);
        let later_ms = steps::near_ms(self.shape, self.dice);
        for mut step in added {
            if let Some(at_ms) = steps::milliseconds(&step, "at") {
                steps::put_after(&mut step, &near, later_ms + at_ms.abs_diff(first_ms) as i64);
            }
            self.steps.push(step);
        }
    }

    fn repeat_step(&mut self) {
        if let Some(index) = self.some_fault() {
            self.steps.push(self.steps[index].clone());
            self.put_near_another(self.steps.len() - 1);
        }
    }

    fn remove_step(&mut self) {
        self.some_fault().map(|index| self.steps.remove(index));
    }

    fn move_step(&mut self) {
        self.some_fault()
            .into_iter()
            .for_each(|index| self.put_near_another(index));
    }

    fn put_near_another(&mut self, index: usize) {
        if let Some(other) = self.some_fault().map(|it| self.steps[it].clone()) {
            steps::put_after(
                &mut self.steps[index],
                &other,
                steps::near_ms(self.shape, self.dice),
            );
        }
    }

    fn faults(&self) -> Vec<usize> {
        (0..self.steps.len())
            .filter(|it| !self.steps[*it].contains_key("session"))
            .collect()
    }

    fn some_fault(&mut self) -> Option<usize> {
        let faults = self.faults();
        self.dice.pick(&faults).copied()
    }

    fn end_ms(&self) -> u64 {
        let last_ms = self
            .steps
            .iter()
            .filter_map(|it| steps::milliseconds(it, "at"))
            .max();
        last_ms.unwrap_or(0) + 3 * self.shape.node_timeout_ms + 4000
    }

    fn is_useful(&self) -> bool {
        let first = self.steps.iter().find_map(steps::reshard_of);
        (1..=MOST_FAULTS).contains(&self.faults().len())
            && self.steps.iter().all(|it| steps::goes_with(it, first))
    }
}
