//! What `run` and `replay` add to a summary: the story of a key, what would help, and the commands that tell more.

use std::path::Path;

use redrill::Drill;
use redrill::reports::html::seed_folder;
use redrill::reports::measures::Story;
use redrill::reports::remedies::{Harm, Remedies};
use redrill::reports::summary::{DrillOutcome, Invocation, Summary, command_line};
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
    /// It follows the last lines of the summary. A saved log has no `invocation`.
    pub(crate) fn text(
        &self,
        summary: &Summary,
        invocation: Option<&Invocation>,
        has_details: bool,
    ) -> String {
        let mut text = String::new();
        if Harm::is_any_in(&summary.runs) && self.what_helps.is_none() {
            let how = if invocation.is_some() {
                "add"
            } else {
                "run the drill with"
            };
            text += &format!("remedy  {how} --what-helps\n");
        }
        text.extend(
            tune_command(summary, invocation).map(|command| format!("tune    {command}\n")),
        );
        text.extend(self.story_of_key.iter().map(|story| format!("\n{story}")));
        text.extend(
            self.what_helps
                .iter()
                .map(|found| format!("\n{}", found.text(has_details))),
        );
        text
    }
}

/// It finds a node-timeout with which the longest pause would not have caused a failover.
fn tune_command(summary: &Summary, invocation: Option<&Invocation>) -> Option<String> {
    let pauses_ms = summary
        .measures()
        .into_iter()
        .flat_map(|run| run.replaced_after_pauses_ms());
    let seconds = (pauses_ms.copied().reduce(f64::max)? / 100.0)
        .round()
        .max(1.0)
        / 10.0;
    let mut words = vec!["redrill".to_owned(), "tune".to_owned()];
    if let Some(invocation) = invocation {
        words.push(invocation.drill.clone());
        words.extend(invocation.overrides());
    }
    words.extend(["--pause".to_owned(), format!("{seconds}s")]);
    Some(command_line(&words))
}

/// The line with the command that opens the worst run of a failed drill. The lab runs no programs, and chooses no world.
pub(crate) fn lab_line(summary: &Summary, drill: &Drill, folder: Option<&Path>) -> Option<String> {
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
            .find(|log| log.exists())?;
        words.push(log.display().to_string());
    }
    Some(format!("lab     {}\n", command_line(&words)))
}
