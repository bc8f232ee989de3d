//! `incident`, `check`, `rehearse`, `tune` and their pages agree with each other, and with what then happens.
//!
//! We draw a cluster and its damage, run it, and give the commands a part of what its nodes reply. The truth comes from
//! that run: we write to each shard, wait, kill and restart masters, and count keys. So the test shares no rule with the
//! diagnosis. With little evidence, an answer may be unknown. With all of it, that is wrong too.
//!
//! | variable | effect |
//! | --- | --- |
//! | `AGREEMENT_SEEDS=0..1000` | counts the right, unknown and wrong answers for these clusters |
//! | `AGREEMENT_SEEDS=7` | prints this drill, the evidence, the answers and the truth, and keeps the files |
//! | `AGREEMENT_SERVER=PATH` | this real server gives the replies and the truth |
//! | `REDRILL=PATH` | the command under test |

#![allow(
    clippy::expect_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::unwrap_used,
    clippy::wildcard_enum_match_arm
)]

mod case;
mod cluster;
mod cluster_check;
mod damage;
mod design;
mod evidence;
mod future;
mod listeners;
mod marks;
mod names;
mod operator;
mod present;
#[allow(dead_code, reason = "the test of imports uses the rest")]
#[path = "../evidence/rehearsal.rs"]
mod rehearsal;
mod replies;
mod said;
mod sample;
#[allow(dead_code, reason = "the other tests of the command use the rest")]
#[path = "../support/mod.rs"]
mod support;
mod truth;

use std::collections::BTreeMap;
use std::env;
use std::panic::catch_unwind;

use redrill_sim::in_parallel;
use redrill_testing::Generated;

use case::Case;
use marks::{Grade, Mark};
use present::Referee;
use sample::{EXAMPLES, Example, ONCE_WRONG};
use truth::Truth;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs several loopback addresses")]
fn the_commands_agree_about_the_first_example() {
    let example = &EXAMPLES[0];
    let mistakes = mistakes(Some(&judge(example.seed, false)), Some(example));
    assert!(
        mistakes.is_empty(),
        "{mistakes:#?}\nAGREEMENT_SEEDS={} cargo t --test agreement -- --ignored --nocapture",
        example.seed
    );
}

#[test]
#[ignore = "slow, and needs the loopback addresses of Linux"]
fn the_commands_agree_with_each_other_and_with_what_happens() {
    let part = if env::var_os("AGREEMENT_SERVER").is_some() {
        "agreement-real"
    } else {
        "agreement"
    };
    let generated = Generated {
        part,
        prefix: "AGREEMENT",
        test: "--test agreement",
    };
    let examples = generated.chosen_seeds().map_or(&EXAMPLES[..], |_| &[]);
    let seeds = generated.seeds(
        examples
            .iter()
            .map(|example| example.seed)
            .chain(ONCE_WRONG),
    );
    let jobs = std::thread::available_parallelism().map_or(1, usize::from);
    let is_alone = seeds.len() == 1;
    // A seed that panics does not keep the others from running.
    let judged = in_parallel(seeds.len(), jobs, |index| {
        catch_unwind(|| judge(seeds[index], is_alone)).ok()
    });
    let (mut by_seed, mut results) = (BTreeMap::new(), Vec::new());
    for (index, marks) in judged.unwrap().into_iter().enumerate() {
        let seed = seeds[index];
        let mistakes = mistakes(marks.as_deref(), examples.get(index));
        if !mistakes.is_empty() {
            let case = Case::draw(seed);
            let head = format!(
                "{:?}, {:?}, {:?}, {:?}",
                case.design.build, case.damage, case.moment, case.evidence
            );
            println!("seed {seed}: {head}\n  {}", mistakes.join("\n  "));
        }
        results.push((seed, mistakes.into_iter().next()));
        by_seed.extend(marks.map(|marks| (seed, marks)));
    }
    println!("{}", marks::summary(&by_seed));
    generated.assert_only_listed_fail(results);
}

fn judge(seed: u64, is_shown: bool) -> Vec<Mark> {
    let show = |text: &str| {
        if is_shown {
            println!("{text}\n");
        }
    };
    let mut files = tempfile::TempDir::with_prefix_in(
        format!("agreement-{seed}-"),
        env!("CARGO_TARGET_TMPDIR"),
    )
    .unwrap();
    files.disable_cleanup(is_shown);
    let folder = files.path();
    let case = &Case::draw(seed);
    let drill = cluster::drill(case);
    std::fs::write(folder.join("drill.toml"), &drill).unwrap();
    show(&format!("files: {}\n{case:?}\n\n{drill}", folder.display()));
    let (truth, replies) = &Truth::find(case);
    show(&evidence::write(case, replies, folder));
    let answers = &operator::ask(case, replies, truth, folder);
    show(&format!("{}\n{truth:?}", answers.transcript));
    let mut marks = Referee {
        case,
        truth,
        replies,
        answers,
    }
    .marks();
    marks.extend(future::marks(case, truth, replies, answers));
    marks
}

fn mistakes(marks: Option<&[Mark]>, example: Option<&Example>) -> Vec<String> {
    let Some(marks) = marks else {
        return vec!["the test has panicked".to_owned()];
    };
    let mut mistakes: Vec<_> = marks.iter().filter_map(Mark::mistake).collect();
    mistakes.dedup();
    if let Some(Example {
        what,
        command,
        question,
        ..
    }) = example
    {
        let answers = |mark: &Mark| {
            mark.command == *command && mark.question == *question && mark.grade == Grade::Right
        };
        if !marks.iter().any(answers) {
            mistakes.push(format!(
                "{question:?}, {command}: no right answer if {what}"
            ));
        }
    }
    mistakes
}
