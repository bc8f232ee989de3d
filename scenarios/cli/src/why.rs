//! What `run` and `replay` add to a summary: the story of a key, what would help, and the command for the lab.

use std::path::Path;

use redrill::Drill;
use redrill_reports::html::seed_folder;
use redrill_reports::measures::Story;
use redrill_reports::remedies::Remedies;
use redrill_reports::summary::{DrillOutcome, Summary, command_line};
use serde::Serialize;

/// In JSON, these are further fields of the summary.
#[derive(Default, Serialize)]
pub(crate) struct Why {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) story_of_key: Option<Story>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) what_helps: Option<Remedies>,
}

#[derive(Serialize)]
pub(crate) struct Explained<'a> {
    #[serde(flatten)]
    pub(crate) summary: &'a Summary,
    #[serde(flatten)]
    pub(crate) why: &'a Why,
}

impl Why {
    /// Each section begins with an empty line.
    pub(crate) fn text(&self, has_details: bool) -> String {
        let story = self.story_of_key.iter().map(|story| format!("\n{story}"));
        let remedies = self
            .what_helps
            .iter()
            .map(|found| format!("\n{}", found.text(has_details)));
        story.chain(remedies).collect()
    }
}

/// The command that opens the worst run of a failed drill. The lab runs no programs, and chooses no world.
pub(crate) fn lab_command(
    summary: &Summary,
    drill: &Drill,
    folder: Option<&Path>,
) -> Option<String> {
    let seed = summary
        .worst_seed()
        .filter(|_| summary.outcome != DrillOutcome::Pass)?;
    let invocation = drill.invocation();
    let mut words = vec!["redrill".to_owned(), "lab".to_owned()];
    if invocation.world.is_none() && drill.scenario().program_clients().next().is_none() {
        words.extend([
            invocation.drill.clone(),
            "--seed".to_owned(),
            seed.to_string(),
        ]);
        words.extend(invocation.overrides());
        words.extend(invocation.further);
    } else {
        let folders = [folder?.join(seed_folder(seed)), folder?.to_owned()];
        let log = folders
            .map(|folder| folder.join("events.ndjson"))
            .into_iter()
            .find(|log| crate::one_result::has_written(log))?;
        words.push(log.display().to_string());
    }
    Some(command_line(&words))
}
