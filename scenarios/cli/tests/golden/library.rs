//! Each drill of the library with seed 0: what people read, and the verdict, the measures and the trace hash of its run.

use std::fs;

use redrill::LIBRARY;
use redrill_sim::in_parallel;
use serde_json::Value;

use super::transcript::Transcript;

#[test]
fn each_drill_has_its_known_result() {
    let transcripts = in_parallel(LIBRARY.len(), redrill::internal::cores(), |index| {
        run(LIBRARY[index].name)
    });
    for (drill, transcript) in LIBRARY.iter().zip(transcripts.unwrap()) {
        transcript.assert_is("library", drill.name);
    }
}

fn run(name: &str) -> Transcript {
    let mut transcript = Transcript::new();
    transcript.run(&format!("run {name} --out out"));
    let summary = fs::read(transcript.path("out/summary.json")).unwrap();
    let mut run = serde_json::from_slice::<Value>(&summary).unwrap()["runs"][0].take();
    // The text above tells the main story.
    run.as_object_mut().unwrap().remove("stories");
    transcript.add_json("the run in summary.json", run);
    transcript
}
