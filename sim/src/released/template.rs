//! A released method whose rule is in a later layer than its type.

use crate::judge::cluster_state::Files;
use crate::scenario::deployment::Template;

impl Template {
    /// Whether the next pod has the files of the last one.
    #[must_use]
    pub const fn keeps_files(&self) -> bool {
        matches!(Files::on(self.volume), Files::Last)
    }
}
