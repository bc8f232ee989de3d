//! The text of the drill, with undo and redo.

use std::collections::VecDeque;

/// We forget the oldest texts beyond this many, or beyond this size.
const MOST_TEXTS: usize = 500;
const MOST_BYTES: usize = 50_000_000;

/// The page gives the same number to the edits of one drag, or of one burst of typing. They are undone together.
pub(super) type Gesture = u64;

#[derive(Debug)]
struct Version {
    text: String,
    /// What the drills of the library get: the last cluster that the user has named or pasted, and `--set`.
    overrides: Vec<String>,
}

#[derive(Debug)]
pub(super) struct History {
    present: Version,
    earlier: VecDeque<Version>,
    later: Vec<Version>,
    gesture: Option<Gesture>,
}

impl History {
    pub(super) const fn new(text: String, overrides: Vec<String>) -> Self {
        Self {
            present: Version { text, overrides },
            earlier: VecDeque::new(),
            later: Vec::new(),
            gesture: None,
        }
    }

    pub(super) fn text(&self) -> &str {
        &self.present.text
    }

    pub(super) fn overrides(&self) -> &[String] {
        &self.present.overrides
    }

    /// For the present text, and those that follow it.
    pub(super) fn set_overrides(&mut self, overrides: Vec<String>) {
        self.present.overrides = overrides;
    }

    /// The text before a gesture began.
    pub(super) fn before(&self, gesture: Option<Gesture>) -> &str {
        match self.earlier.back() {
            Some(earlier) if self.continues(gesture) => &earlier.text,
            Some(_) | None => self.text(),
        }
    }

    fn continues(&self, gesture: Option<Gesture>) -> bool {
        gesture.is_some() && gesture == self.gesture
    }

    pub(super) fn change(&mut self, text: String, gesture: Option<Gesture>) {
        if text == self.text() {
            return;
        }
        let overrides = self.present.overrides.clone();
        let before = std::mem::replace(&mut self.present, Version { text, overrides });
        if !self.continues(gesture) {
            self.earlier.push_back(before);
        }
        self.gesture = gesture;
        self.later.clear();
        let mut bytes: usize = self.earlier.iter().map(|version| version.text.len()).sum();
        while (self.earlier.len() > MOST_TEXTS || bytes > MOST_BYTES)
            && let Some(oldest) = self.earlier.pop_front()
        {
            bytes -= oldest.text.len();
        }
    }

    pub(super) fn can_undo(&self) -> bool {
        !self.earlier.is_empty()
    }

    pub(super) const fn can_redo(&self) -> bool {
        !self.later.is_empty()
    }

    pub(super) fn undo(&mut self) {
        if let Some(version) = self.earlier.pop_back() {
            self.later
                .push(std::mem::replace(&mut self.present, version));
            self.gesture = None;
        }
    }

    pub(super) fn redo(&mut self) {
        if let Some(version) = self.later.pop() {
            self.earlier
                .push_back(std::mem::replace(&mut self.present, version));
        }
    }
}
