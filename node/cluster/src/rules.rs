//! The quirks and bugs of a node, as bits.
//!
//! Rules ask for them several times per message. Hunts switch off every known bug, and searching that list for each question
//! took a fifth of their time.

use crate::bug::Bug;
use crate::quirk::Quirk;
use crate::settings::Settings;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Rules {
    quirks: u128,
    bugs: u128,
}

const _: () = assert!(Quirk::ALL.len() <= 128 && Bug::ALL.len() <= 128);

impl Rules {
    pub(crate) fn of(settings: &Settings) -> Self {
        let quirks = Quirk::ALL.iter().filter(|it| settings.has_quirk(**it));
        let bugs = Bug::ALL.iter().filter(|it| settings.has_bug(**it));
        Self {
            quirks: quirks.map(|it| 1 << *it as u32).sum(),
            bugs: bugs.map(|it| 1 << *it as u32).sum(),
        }
    }

    #[inline]
    pub(crate) const fn has_quirk(&self, quirk: Quirk) -> bool {
        self.quirks >> quirk as u32 & 1 == 1
    }

    #[inline]
    pub(crate) const fn has_bug(&self, bug: Bug) -> bool {
        self.bugs >> bug as u32 & 1 == 1
    }
}
