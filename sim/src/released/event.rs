//! How an [`Event`] carries a [`HiddenEvent`]: in its hidden variant `Supervised`, whose name is frozen.

use crate::log::hidden_event::HiddenEvent;
use crate::log::trace::Event;

impl Event {
    #[doc(hidden)]
    #[must_use]
    pub const fn hidden(&self) -> Option<&HiddenEvent> {
        let Self::Supervised(event) = self else {
            return None;
        };
        Some(event)
    }
}

impl From<HiddenEvent> for Event {
    fn from(event: HiddenEvent) -> Self {
        Self::Supervised(Box::new(event))
    }
}
