//! The values that programs hand over to their test.

use redrill_sim::trace::Event;
use std::collections::BTreeMap;

use redrill_sim::trace::Trace;
use serde::de::DeserializeOwned;

use crate::run::outcome::Outcome;

/// Why there is no value of a program.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct NoValue(String);

redrill_sim::debug_as_display!(NoValue);

impl Outcome {
    /// The last value that a program has [handed over](crate::ProgramCluster::hand_over) in each run, by seed.
    ///
    /// # Errors
    /// [`NoValue`] with the result if the drill has not passed, or for the first run that has none, or one of another type.
    pub fn values<T: DeserializeOwned>(
        &self,
        program: impl AsRef<str>,
    ) -> Result<BTreeMap<u64, T>, NoValue> {
        let program = program.as_ref();
        if !self.passed() {
            return Err(NoValue(self.to_string()));
        }
        let each = self.summary.runs.iter().map(|run| {
            let mut programs = run.measures.iter().flat_map(|measures| &measures.programs);
            let read = match programs.find(|result| result.name == program) {
                None => Err("the run has no result for a program with that name".to_owned()),
                Some(result) => match &result.value {
                    None => Err("it did not call hand_over".to_owned()),
                    Some(json) => serde_json::from_str(json).map_err(|error| error.to_string()),
                },
            };
            let no_value = |why| {
                NoValue(format!(
                    "seed {} has no value of {program}: {why}",
                    run.seed
                ))
            };
            Ok((run.seed, read.map_err(no_value)?))
        });
        each.collect()
    }
}

/// Takes them out of an event log, which may be saved. Each has the name of its program.
pub(crate) fn take(trace: &mut Trace) -> Vec<(String, String)> {
    let mut values = Vec::new();
    let clients = &trace.header.clients;
    trace.records.retain(|record| {
        let Event::HandedOver { client, json } = &record.event else {
            return true;
        };
        values.push((clients[usize::from(*client)].name.clone(), json.clone()));
        false
    });
    values
}
