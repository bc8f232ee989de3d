//! `all.txt` shows all that a run can say: one example of each kind of sentence, from the drills in `drills.toml`.
//!
//! A kind is one `say!` in `reports/src/results/words`. To add one, add a drill that says it, run this test with
//! `UPDATE_DOCS=1`, and read the new line aloud.

mod programs;
mod templates;

use std::collections::BTreeMap;
use std::sync::Mutex;

use rayon::prelude::*;
use redrill::Drill;
use redrill_reports::measures::Story;
use redrill_reports::summary::{Asker, Label, Reader, Summary};
use serde::Deserialize;

use self::templates::Templates;

const SNAPSHOT: &str = "tests/sentences/all.txt";

/// What the drills have in common, unless they set it.
const USUAL: [(&str, &str); 2] = [
    ("cluster-node-timeout", "config.cluster-node-timeout = 2000"),
    ("duration", "duration = '16s'"),
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Example {
    drill: Option<String>,
    /// In place of `drill`.
    library: Option<String>,
    /// The first and the one after the last.
    seeds: Option<[u64; 2]>,
    /// As in `--story`.
    key: Option<String>,
}

impl Example {
    fn drill(&self) -> Drill {
        let Some(own) = &self.drill else {
            return Drill::from_library(self.library.as_ref().unwrap()).unwrap();
        };
        let usual = USUAL
            .iter()
            .filter(|(key, _)| !own.contains(&format!("{key} = ")));
        let usual: String = usual.map(|(_, line)| format!("{line}\n")).collect();
        Drill::parse(&(usual + own)).unwrap()
    }

    fn texts(&self) -> Vec<String> {
        let [first, end] = self.seeds.unwrap_or([0, 1]);
        let of_key = Mutex::new(Vec::new());
        let drill = self.drill().with_repairs(redrill_operate::add_repair);
        let outcome = drill.seeds(first..end).jobs(1).simulate(&|run| {
            let story = self.key.as_ref().and_then(|key| run.story_of_key(key));
            of_key
                .lock()
                .unwrap()
                .extend(story.iter().flat_map(of_story));
        });
        [
            texts(&outcome.unwrap().summary),
            of_key.into_inner().unwrap(),
        ]
        .concat()
    }
}

fn of_story(story: &Story) -> Vec<String> {
    let events = story.events.iter().map(|event| event.text.clone());
    events
        .chain(story.notes.clone())
        .chain([format!("{}.", story.title)])
        .collect()
}

/// The answer, and then what only the details and the JSON have.
fn texts(summary: &Summary) -> Vec<String> {
    let answer = summary.answer(Asker::default());
    let mut all: Vec<String> = answer.sentences().map(|said| said.text.clone()).collect();
    all.extend(summary.explanations.clone());
    for run in summary.measures() {
        all.extend(run.stories.iter().flat_map(of_story));
        all.extend(run.outages.iter().map(|outage| outage.explanation.clone()));
        all.extend(
            run.side_effects
                .iter()
                .map(|effect| effect.explanation.clone()),
        );
    }
    all
}

#[test]
fn each_kind_of_sentence_has_an_example_from_a_run() {
    let examples: BTreeMap<String, Example> =
        toml::from_str(&std::fs::read_to_string("tests/sentences/drills.toml").unwrap()).unwrap();
    let mut said: Vec<(&str, Vec<String>)> = examples
        .par_iter()
        .map(|(name, example)| (name.as_str(), example.texts()))
        .collect();
    said.push((
        "programs",
        programs::summaries().iter().flat_map(texts).collect(),
    ));
    let of_test = examples["master-loses-its-files"].drill().seed(0);
    let answer = of_test.simulate(&|_| ()).unwrap().summary.answer(Asker {
        reader: Reader::OfTest,
        ..Asker::default()
    });
    let to_do = answer.sentences_of(Label::ToDo).map(|it| it.text.clone());
    said.push(("a test", to_do.collect()));
    let mut templates = Templates::read("../reports/src/results/words");
    for (drill, texts) in &said {
        texts
            .iter()
            .for_each(|text| templates.find_examples(text, drill));
    }
    let repeat = "cargo t --test slow sentences";
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(SNAPSHOT, templates.to_string()).unwrap();
    }
    assert!(
        templates.without_example().is_empty(),
        "no drill says these: {:#?}\n{repeat}",
        templates.without_example()
    );
    let saved = std::fs::read_to_string(SNAPSHOT).unwrap();
    assert!(
        saved == templates.to_string(),
        "{SNAPSHOT} is out of date:\nUPDATE_DOCS=1 {repeat}"
    );
}
