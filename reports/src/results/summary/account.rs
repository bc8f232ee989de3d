//! What people read: the explanations, with a story in place of each paragraph that has one.

use std::fmt;

use super::Assessment;
use super::explanations::Line;
use crate::results::measures::Story;
use crate::text::{TERMINAL_WIDTH, grouped, wrapped};

/// A short account has only the titles of further ones, except for the largest loss.
const MOST_STORIES: usize = 2;

/// Hours of weather have thousands of outages. The JSON has them all.
const MOST_STORIES_IN_FULL: usize = 20;

impl<'a> Assessment<'a> {
    /// For about one screen.
    #[must_use]
    pub fn account(&self) -> Vec<Line<'a>> {
        let mut lines = self.titled(self.explanations());
        let most_lost = lines
            .iter()
            .filter_map(|line| line.story)
            .map(|story| story.lost_writes)
            .fold(1, u64::max);
        let mut shown: Vec<&Story> = Vec::new();
        for line in &mut lines {
            line.story = line.story.filter(|story| {
                let is_largest_loss = story.lost_writes == most_lost
                    && shown.iter().all(|other| other.lost_writes < most_lost);
                is_largest_loss || shown.len() < MOST_STORIES
            });
            shown.extend(line.story);
        }
        lines
    }

    /// Of a single run, also the stories that no explanation has.
    #[must_use]
    pub fn full_account(&self) -> Vec<Line<'a>> {
        let mut lines = self.explanations();
        let stories = self
            .measures()
            .filter(|_| self.runs.len() == 1)
            .flat_map(|run| {
                let is_knock_on = |index: &usize| {
                    run.outages
                        .get(*index)
                        .is_some_and(|outage| outage.reason.is_knock_on())
                };
                run.stories()
                    .iter()
                    .filter(move |story| !story.outages.iter().any(is_knock_on))
            });
        let own = stories.take(MOST_STORIES_IN_FULL);
        let end = lines
            .iter()
            .rposition(|line| line.story.is_some())
            .map_or(0, |last| last + 1);
        lines.splice(end..end, own.map(Line::of_story));
        self.titled(lines)
    }

    /// Each story once, with its title as the text. Of several runs that went alike, the one that lost most.
    fn titled(&self, lines: Vec<Line<'a>>) -> Vec<Line<'a>> {
        let mut told: Vec<Line<'a>> = Vec::new();
        for mut line in lines {
            let Some(story) = line.story else {
                told.push(line);
                continue;
            };
            line.text = self.title_of(story, line.seed);
            let is_same =
                |other: &Story| other == story || self.runs.len() > 1 && other.is_like(story);
            match told
                .iter_mut()
                .find(|other| other.story.is_some_and(is_same))
            {
                Some(other)
                    if other
                        .story
                        .is_some_and(|other| other.lost_writes < story.lost_writes) =>
                {
                    *other = line
                }
                Some(_) => {}
                None => told.push(line),
            }
        }
        told
    }

    fn title_of(&self, story: &Story, seed: u64) -> String {
        if self.runs.len() == 1 {
            return format!("{}.", story.title);
        }
        let alike = self
            .measures()
            .filter(|run| run.stories().iter().any(|other| other.is_like(story)));
        let [alike, all] = [alike.count(), self.runs.len()].map(|count| grouped(count as u64));
        format!(
            "Seed {seed}: {}. {alike} of {all} runs went like this.",
            story.title
        )
    }
}

impl fmt::Display for Line<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{}", wrapped(&self.text, TERMINAL_WIDTH))?;
        for line in &self.output {
            writeln!(out, "  | {line}")?;
        }
        out.write_str(&self.story.map(Story::body).unwrap_or_default())
    }
}
