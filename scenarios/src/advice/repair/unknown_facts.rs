//! What a repair loses if unknown facts are not as assumed. The advice names these cases as cautions.

use redrill_reports::rehearsal::Loss;
use redrill_sim::judge::cluster_state::State;

use super::as_it_is::{Remedy, tried};
use crate::advice::trial::unknown_cases::Case;
use crate::layout::Layout;

/// The cases in which a repair ends otherwise. Each completes "if ...".
#[derive(Default)]
pub(crate) struct Doubts {
    /// It destroys no data then, although it does in the assumed case.
    pub(crate) safe: Vec<String>,
    /// It destroys more then.
    pub(crate) harmful: Vec<String>,
}

/// Orders losses by their kind alone, because the number of lost writes differs from run to run.
pub(crate) fn gravity(loss: Loss) -> u8 {
    u8::from(loss.is_grave()) + u8::from(loss == Loss::Shard)
}

/// A shard that never takes a write has nothing to lose, so its run says nothing about the real one.
fn gets_keys(layout: &Layout) -> bool {
    let healthy = State::at_start(&layout.scenario);
    healthy
        .owners()
        .all(|master| healthy.writes(master) == Ok(Ok(())))
}

/// Runs the repair in each case, and gives it a caution for each that differs.
pub(crate) fn add_to(remedy: &mut Remedy, cases: &[Case], progress: &dyn Fn(&str)) -> Doubts {
    let assumed = gravity(remedy.applied.cost.loss);
    let mut doubts = Doubts::default();
    for Case { when, layout, .. } in cases.iter().filter(|case| gets_keys(&case.layout)) {
        progress(&format!("a repair if {when}"));
        let loss = tried(layout, remedy.change.clone(), None).map(|other| other.applied.cost.loss);
        let result = match loss {
            Ok(Loss::Unknown) if remedy.applied.cost.loss != Loss::Unknown => {
                "what this loses is unknown".to_owned()
            }
            Ok(loss) if gravity(loss) == assumed => continue,
            Ok(loss) if !loss.is_grave() => {
                doubts.safe.push(when.clone());
                "this keeps the data".to_owned()
            }
            Ok(loss) => {
                doubts
                    .harmful
                    .extend((gravity(loss) > assumed).then(|| when.clone()));
                format!("this loses {}", loss.words())
            }
            Err(_) => {
                let remark = format!("If {when}, this does not repair all.");
                remedy.change.remarks.push(remark);
                continue;
            }
        };
        let caution = format!("If {when}, {result}.");
        remedy.change.cautions.push(caution);
    }
    doubts
}
