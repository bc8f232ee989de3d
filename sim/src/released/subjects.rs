//! Where a drill and its log keep the [`Subject`] of a limit.
//!
//! [`Expectation`](crate::scenario::Expectation) can get no field for it. So the text of a limit is its key: that ends with
//! its subject, and is the same only for limits that mean the same.

use std::collections::BTreeMap;

use crate::log::hidden_event::HiddenEvent;
use crate::log::trace::Trace;
use crate::scenario::Scenario;
use crate::scenario::subject::{Clients, Subject};

impl Scenario {
    /// By the text of the limit.
    #[doc(hidden)]
    #[must_use]
    pub const fn subjects(&self) -> &BTreeMap<String, Subject> {
        &self.deployment.annex.subjects
    }

    #[doc(hidden)]
    pub fn set_subject(&mut self, limit: &str, subject: Subject) {
        if subject != Subject::default() {
            self.deployment
                .annex
                .subjects
                .insert(limit.to_owned(), subject);
        }
    }

    /// Lets the limits that name no client, but could, be about each program.
    #[doc(hidden)]
    pub fn limit_each_program(&mut self) {
        let mut limits = self.all_expectations();
        let written = std::mem::take(&mut self.deployment.annex.subjects);
        for limit in &mut limits {
            let mut subject = written.get(&limit.text).cloned().unwrap_or_default();
            if limit.measure.is_of_client() && subject.clients.is_none() {
                limit.text += &subject.clients.insert(Clients::EachProgram).suffix();
            }
            self.set_subject(&limit.text, subject);
        }
        self.set_expectations(&limits);
    }
}

impl Trace {
    #[doc(hidden)]
    #[must_use]
    pub fn subject_of(&self, text: &str) -> Option<&Subject> {
        let mut first = self
            .records
            .iter()
            .map_while(|record| record.event.hidden());
        first.find_map(|event| {
            let HiddenEvent::Subject { limit, subject } = event else {
                return None;
            };
            (limit == text).then_some(subject)
        })
    }
}
