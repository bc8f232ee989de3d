//! What a drill says, and the released [`Scenario`] has no field for. Its hidden field `deployment` carries that.
//!
//! [`Scenario`]: crate::scenario::Scenario

use std::collections::{BTreeMap, BTreeSet};

use super::any_outcome::StepId;
use crate::scenario::subject::Subject;
use crate::scenario::{AnyMeasure, Expectation};

#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct ScenarioAnnex {
    /// The steps with `expect = "any"`.
    pub(super) any_outcome: BTreeSet<StepId>,
    /// The limits that `Scenario::expectations` cannot name.
    pub(super) later_limits: Vec<Expectation<AnyMeasure>>,
    /// By the text of their limit.
    pub(super) subjects: BTreeMap<String, Subject>,
    /// Empty if the file has each step once.
    pub(super) step_numbers: BTreeMap<StepId, u32>,
}
