//! Game day: a drill whose text and future the page does not get.
//!
//! A step changes nothing before its time. So the whole run exists from the start, each action runs it again, and the page gets
//! only what an operator would have seen so far.

mod debrief;
mod exercises;

use std::sync::Arc;

use redrill::Drill;
use redrill_reports::html::Debrief;
use serde::Deserialize;

use self::exercises::Exercise;
use super::backup::Backup;
use super::console::Exchange;
use super::edit::{EFFECT_MS, Edit, Fault};
use super::history::History;
use super::state::{Lab, State, Variant};

/// Each action takes at least so long, so that the next one sees its effect.
const ACTION_MS: u32 = 100;

#[derive(Debug, Deserialize)]
#[serde(
    tag = "move",
    rename_all = "kebab-case",
    rename_all_fields = "camelCase"
)]
pub(super) enum Move {
    Begin {
        number: u32,
    },
    Advance {
        by_ms: u32,
    },
    Start {
        node: String,
    },
    Stop {
        node: String,
    },
    Finish,
    /// Takes back all actions from this time on.
    Retry {
        at_ms: u32,
    },
    Leave,
}

pub(super) struct Game {
    pub(super) number: u32,
    exercise: Exercise,
    pub(super) now_ms: u32,
    actions: Vec<Action>,
    pub(super) debrief: Option<Debrief>,
    /// For edits after the debrief.
    pub(super) backup: Backup,
    outside: Outside,
}

struct Action {
    at_ms: u32,
    words: String,
    /// The drill with it.
    text: String,
}

/// What the user gets back after the game.
struct Outside {
    history: History,
    drill: Arc<Drill>,
    pinned: Option<Variant>,
    seed: u64,
}

impl Game {
    pub(super) const fn end_ms(&self) -> u32 {
        self.exercise.duration_ms
    }

    pub(super) fn time_for_action(&self) -> Result<u32, String> {
        // A later action would make the drill longer.
        if self.now_ms + EFFECT_MS >= self.end_ms() {
            return Err("the time for actions is over. Press Finish".to_owned());
        }
        Ok(self.now_ms)
    }

    /// The drill as it was played.
    pub(super) fn text(&self) -> &str {
        self.actions
            .last()
            .map_or(&self.exercise.text, |action| &action.text)
    }

    fn advance(&mut self, by_ms: u32) {
        self.now_ms = self.now_ms.saturating_add(by_ms).min(self.end_ms());
    }
}

pub(super) fn play(lab: &Lab, chosen: Move) -> Result<(), String> {
    match chosen {
        Move::Begin { number } => lab.change(|state| state.begin(number)),
        Move::Advance { by_ms } => lab.change(|state| {
            // The player must not spend time that they cannot see.
            let by_ms = if state.is_shown() { by_ms } else { 0 };
            state.game.as_mut().ok_or(NO_GAME)?.advance(by_ms);
            Ok(())
        }),
        Move::Start { node } => lab.change(|state| state.act(Fault::Start, &node, "start")),
        Move::Stop { node } => lab.change(|state| state.act(Fault::Stop, &node, "stop")),
        Move::Finish => debrief::finish(lab),
        Move::Retry { at_ms } => lab.change(|state| state.retry(at_ms)),
        Move::Leave => {
            lab.change(State::leave);
            Ok(())
        }
    }
}

const NO_GAME: &str = "no game is going on";

impl State {
    fn begin(&mut self, number: u32) -> Result<(), String> {
        let cluster = self
            .game
            .as_ref()
            .map_or(&self.current.drill, |game| &game.outside.drill);
        let exercise = Exercise::draw(cluster, number)?;
        let drill = self
            .document
            .parse(&exercise.text)
            .map_err(|why| format!("this game does not fit your cluster: {}", why.in_words()))?;
        let backup = Backup::new()?;
        self.leave();
        let history = History::new(exercise.text.clone(), self.history.overrides().to_vec());
        let outside = Outside {
            history: std::mem::replace(&mut self.history, history),
            drill: Arc::clone(&self.current.drill),
            pinned: self.pinned.take(),
            seed: std::mem::replace(&mut self.seed, number.into()),
        };
        self.game = Some(Game {
            number,
            exercise,
            now_ms: 0,
            actions: Vec::new(),
            debrief: None,
            backup,
            outside,
        });
        self.console.clear();
        self.shown = None;
        self.take(drill);
        Ok(())
    }

    fn act(&mut self, fault: Fault, node: &str, verb: &str) -> Result<(), String> {
        let game = self.secret_game().ok_or(NO_GAME)?;
        let at_ms = game.time_for_action()?;
        if game.exercise.gone.as_deref() == Some(node) && at_ms >= game.exercise.fault_ms {
            return Err(format!("the host of {node} does not answer"));
        }
        let drill = self.edited(
            &Edit::Fault {
                fault,
                targets: vec![node.to_owned()],
                at_ms,
                lasts_ms: None,
            },
            None,
        )?;
        self.replace_text(drill.text().to_owned(), None)?;
        self.add_exchange(Exchange::of_button(node, verb, at_ms));
        self.note_action(at_ms, Some(format!("{verb} {node}")), 0);
        Ok(())
    }

    /// In a game, the operator waits for each reply. An action that has changed the drill has `words`.
    pub(super) fn note_action(&mut self, at_ms: u32, words: Option<String>, took_ms: u32) {
        if let Some(game) = self.game.as_mut().filter(|game| game.debrief.is_none()) {
            game.actions.extend(words.map(|words| Action {
                at_ms,
                words,
                text: self.history.text().to_owned(),
            }));
            game.advance(took_ms.max(ACTION_MS));
        }
    }

    fn retry(&mut self, at_ms: u32) -> Result<(), String> {
        let game = self
            .game
            .as_mut()
            .filter(|game| game.debrief.is_some())
            .ok_or("finish the game first")?;
        game.debrief = None;
        game.now_ms = at_ms.min(game.end_ms());
        game.actions.retain(|action| action.at_ms < at_ms);
        let text = game.text().to_owned();
        // Edits since the debrief keep their file.
        game.backup = Backup::new()?;
        self.seed = game.number.into();
        self.console.retain(|exchange| exchange.at_ms < at_ms);
        self.replace_text(text, None)
    }

    pub(super) fn leave(&mut self) {
        if let Some(Game { outside, .. }) = self.game.take() {
            self.history = outside.history;
            self.pinned = outside.pinned;
            self.seed = outside.seed;
            self.console.clear();
            self.shown = None;
            self.take(Arc::unwrap_or_clone(outside.drill));
            self.read_text();
        }
    }
}
