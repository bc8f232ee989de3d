//! What the page can ask the lab to do.

use redrill::{Drill, LibraryDrill};
use serde::Deserialize;

use super::console::{self, Question};
use super::differences;
use super::edit::Edit;
use super::game::{self, Move};
use super::history::Gesture;
use super::limits;
use super::state::{Lab, State};
use super::tours::Tour;
use crate::cluster::is_list_of_nodes;

/// `Request` in `page/types.d.ts`.
#[derive(Debug, Deserialize)]
#[serde(tag = "request", rename_all = "kebab-case")]
pub(super) enum Request {
    Edit {
        edit: Edit,
        gesture: Option<Gesture>,
    },
    /// The user has typed. This text need not be valid.
    Text {
        text: String,
        gesture: Option<Gesture>,
    },
    Library {
        name: String,
    },
    Tour {
        tour: Tour,
    },
    /// The user has pasted a list of nodes.
    Cluster {
        text: String,
        /// The values of `--zone`, separated by spaces.
        zones: String,
    },
    /// Adds the limits that all seeds suggest.
    MakeTest,
    Undo,
    Redo,
    /// Shows a run of the current variant, or returns to the pinned one for it.
    Show {
        /// A number of JavaScript cannot hold each seed.
        seed: String,
        pinned: bool,
    },
    /// Pins the present variant, and applies one of its remedies.
    Try {
        remedy: usize,
    },
    Game(Move),
    Repair,
    Pin,
    Unpin,
    Ask(Question),
    Save,
    Downloaded,
}

impl Request {
    /// An error is a sentence for the user. Nothing has changed then.
    pub(super) fn carry_out(self, lab: &Lab) -> Result<(), String> {
        if lab.state().secret_game().is_some() && !matches!(self, Self::Ask(_) | Self::Game(_)) {
            return Err("finish or leave the game first".to_owned());
        }
        match self {
            Self::Ask(question) => console::ask(lab, question),
            Self::Game(chosen) => game::play(lab, chosen),
            Self::Try { remedy } => lab.change(|state| state.try_remedy(remedy)),
            Self::Edit { edit, gesture } => lab.change(|state| {
                let drill = state.edited(&edit, gesture)?;
                state.history.change(drill.text().to_owned(), gesture);
                state.take(drill);
                Ok(())
            }),
            Self::Text { text, .. } if !text.contains(" = ") && is_list_of_nodes(&text) => {
                lab.change(|state| state.open_cluster(&text, ""))
            }
            Self::Cluster { text, zones } => lab.change(|state| state.open_cluster(&text, &zones)),
            Self::Tour { tour } => lab.change(|state| {
                let text = tour.text(&state.current.drill)?;
                state.open(text)
            }),
            Self::MakeTest => lab.change(|state| {
                state.check_text()?;
                if state.current.missing_seed().is_some() {
                    return Err("not all seeds have run yet".to_owned());
                }
                state.replace_text(limits::added(&state.current)?, None)
            }),
            Self::Text { text, gesture } => lab.change(|state| state.replace_text(text, gesture)),
            Self::Library { name } => {
                let drill = LibraryDrill::named(&name).ok_or("the library has no such drill")?;
                lab.change(|state| {
                    let text = state
                        .document
                        .text_of(&drill, state.history.overrides())
                        .map_err(|why| format!("{name} does not fit your cluster: {why}"))?;
                    state.open(text)
                })
            }
            Self::Undo => lab.change(|state| {
                state.history.undo();
                state.read_text();
                Ok(())
            }),
            Self::Redo => lab.change(|state| {
                state.history.redo();
                state.read_text();
                Ok(())
            }),
            Self::Show { seed, pinned } => lab.change(|state| state.show(&seed, pinned)),
            Self::Repair => lab.change(|state| {
                state.repaired = Some(state.current.id);
                Ok(())
            }),
            Self::Pin | Self::Unpin => lab.change(|state| {
                state.pinned = matches!(self, Self::Pin).then(|| state.current.clone());
                Ok(())
            }),
            Self::Save => lab.change(|state| {
                if state.game.is_some() {
                    return Err(
                        "this is the drill of a game. Download it, or leave the game".to_owned(),
                    );
                }
                state.check_text()?;
                state.document.save(state.history.text())
            }),
            Self::Downloaded => lab.change(|state| {
                if state.game.is_none() {
                    state.document.downloaded(state.history.text());
                }
                Ok(())
            }),
        }
    }
}

impl State {
    fn check_text(&self) -> Result<(), String> {
        match self.rejection {
            Some(_) => {
                Err("the text of the drill has a mistake. Mend that first, or undo it".to_owned())
            }
            None => Ok(()),
        }
    }

    /// The drill after an edit. The edits of a gesture all start from the text before it.
    pub(super) fn edited(&self, edit: &Edit, gesture: Option<Gesture>) -> Result<Drill, String> {
        self.check_text()?;
        let text = edit.apply(
            self.history.before(gesture),
            &self.current.drill.scenario().cluster,
        )?;
        self.document
            .parse(&text)
            .map_err(|rejection| rejection.in_words())
    }

    pub(super) fn replace_text(
        &mut self,
        text: String,
        gesture: Option<Gesture>,
    ) -> Result<(), String> {
        redrill::internal::check_size(text.len() as u64, redrill_sim::limits::TEXT_MB)
            .map_err(|error| error.to_string())?;
        self.history.change(text, gesture);
        self.read_text();
        Ok(())
    }

    /// Another drill, for which the console and the seed of the last one mean nothing.
    fn open(&mut self, text: String) -> Result<(), String> {
        self.leave();
        self.console.clear();
        self.seed = self.first_seed;
        self.replace_text(text, None)
    }

    fn open_cluster(&mut self, list: &str, zones: &str) -> Result<(), String> {
        if self.document.has_file() {
            return Err(
                "a list of nodes would replace your file. Start the lab without one".to_owned(),
            );
        }
        let (text, overrides) = self
            .document
            .import(list, zones, self.history.overrides())?;
        self.open(text)?;
        self.history.set_overrides(overrides);
        Ok(())
    }

    fn try_remedy(&mut self, index: usize) -> Result<(), String> {
        self.check_text()?;
        let mut remedies = self
            .current
            .remedies
            .iter()
            .flatten()
            .flat_map(|found| &found.remedies);
        let remedy = remedies
            .nth(index)
            .ok_or("the drill has changed since this remedy was found")?;
        let text = differences::with_overrides(&self.current.drill, &remedy.set)?;
        self.pinned = Some(self.current.clone());
        self.replace_text(text, None)
    }

    fn show(&mut self, seed: &str, of_pinned: bool) -> Result<(), String> {
        let seed = seed.parse().map_err(|_| "a seed is a number")?;
        if let Some(pinned) = self.pinned.as_ref().filter(|_| of_pinned) {
            self.replace_text(pinned.drill.text().to_owned(), None)?;
        }
        self.seed = seed;
        self.progress = 0.0;
        Ok(())
    }
}
