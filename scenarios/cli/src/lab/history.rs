//! The text of the drill, with undo and redo.

use std::collections::VecDeque;

/// We forget the oldest texts beyond this many, or beyond this size.
const MOST_TEXTS: usize = 500;
const MOST_BYTES: usize = 50_000_000;

/// The page gives the same number to the edits of one drag, or of one burst of typing. They are undone together.
pub(super) type Gesture = u64;

#[derive(Debug)]
pub(super) struct History {
    text: String,
    earlier: VecDeque<String>,
    later: Vec<String>,
    gesture: Option<Gesture>,
}

impl History {
    pub(super) const fn new(text: String) -> Self {
        Self {
            text,
            earlier: VecDeque::new(),
            later: Vec::new(),
            gesture: None,
        }
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    /// The text before a gesture began.
    pub(super) fn before(&self, gesture: Option<Gesture>) -> &str {
        let earlier = self.earlier.back().filter(|_| self.continues(gesture));
        earlier.unwrap_or(&self.text)
    }

    fn continues(&self, gesture: Option<Gesture>) -> bool {
        gesture.is_some() && gesture == self.gesture
    }

    pub(super) fn change(&mut self, text: String, gesture: Option<Gesture>) {
        if text == self.text {
            return;
        }
        let before = std::mem::replace(&mut self.text, text);
        if !self.continues(gesture) {
            self.earlier.push_back(before);
        }
        self.gesture = gesture;
        self.later.clear();
        let mut bytes: usize = self.earlier.iter().map(String::len).sum();
        while (self.earlier.len() > MOST_TEXTS || bytes > MOST_BYTES)
            && let Some(oldest) = self.earlier.pop_front()
        {
            bytes -= oldest.len();
        }
    }

    pub(super) fn can_undo(&self) -> bool {
        !self.earlier.is_empty()
    }

    pub(super) const fn can_redo(&self) -> bool {
        !self.later.is_empty()
    }

    pub(super) fn undo(&mut self) {
        if let Some(text) = self.earlier.pop_back() {
            self.later.push(std::mem::replace(&mut self.text, text));
            self.gesture = None;
        }
    }

    pub(super) fn redo(&mut self) {
        if let Some(text) = self.later.pop() {
            self.earlier
                .push_back(std::mem::replace(&mut self.text, text));
        }
    }
}
