//! The names by which people know the nodes of a drill. A [`Sentence`](super::Sentence) gets them when it is printed.

use indexmap::IndexMap;

use super::naming::{Identity, name_all};

/// It is empty for a drill that a person has written.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RealNames {
    by_name_in_drill: IndexMap<String, String>,
    /// Whether [`Self::retain`] has removed any.
    hides_some: bool,
}

impl RealNames {
    #[must_use]
    pub fn new(nodes: &[Identity]) -> Self {
        let pairs = nodes
            .iter()
            .map(|node| node.name.clone())
            .zip(name_all(nodes));
        Self {
            by_name_in_drill: pairs.filter(|(name, real)| name != real).collect(),
            hides_some: false,
        }
    }

    /// Keeps only some real names. The other nodes have those of the drill then, as have all nodes in the words of runs.
    pub fn retain(&mut self, may_show: impl Fn(&str) -> bool) {
        self.hides_some |= !self.by_name_in_drill.values().all(|real| may_show(real));
        self.by_name_in_drill.retain(|_, real| may_show(real));
    }

    #[must_use]
    pub fn of<'a>(&'a self, name: &'a str) -> &'a str {
        self.by_name_in_drill.get(name).map_or(name, String::as_str)
    }

    /// Whether there are real names, and none is hidden.
    pub(super) fn shows_all(&self) -> bool {
        !self.by_name_in_drill.is_empty() && !self.hides_some
    }

    /// For a result that points to a drill, or to the report of a run.
    #[must_use]
    pub fn legend(&self) -> Option<String> {
        let pairs: Vec<_> = self
            .by_name_in_drill
            .iter()
            .map(|(name, real)| format!("{name} is {real}"))
            .collect();
        let start = "In drills, in the reports of their runs and in JSON";
        (!pairs.is_empty()).then(|| format!("{start}, {}.", pairs.join(", ")))
    }
}
