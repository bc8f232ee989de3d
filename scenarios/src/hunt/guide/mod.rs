//! Lets a hunt use what it has seen.
//!
//! A rare state needs several rare events, and independent drills must hit them all at once. So we keep each drill that has
//! shown something new (`sights`), and make further drills from it (`changes`).
//!
//! The trade-off: a drill then depends on the results of earlier seeds. To keep it independent of the threads, what a round
//! of seeds has shown takes effect only in the next round.

mod changes;
mod folder;
mod sights;

use std::collections::BTreeSet;
use std::path::PathBuf;

use toml::Table;

pub(super) use self::changes::changed;
pub(super) use self::sights::Sights;
use super::Alarm;
use super::dice::Dice;

/// Seeds in a round.
const ROUND: usize = 32;

/// The highest probability that the hunt changes a kept drill instead of generating a new one. The hunt reaches it after a
/// round without new coverage. Otherwise it prefers new drills, because a changed drill mostly runs the same code as the original.
const CHANGED_SHARE: f64 = 0.8;

/// A drill that has shown something new.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Kept {
    drill: Table,
    /// Only what was new.
    sights: Sights,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Guide {
    kept: Vec<Kept>,
    /// One alarm for each problem without a known cause.
    unexplained: Vec<Alarm>,
    /// How many of both are from before this round.
    usable: (usize, usize),
    seen: BTreeSet<u64>,
    runs: usize,
    /// How many drills of the last round showed nothing new.
    dull: usize,
    /// How many kept drills are from earlier hunts.
    pub(super) inherited: usize,
    /// With the number of kept drills that it has.
    folder: Option<(PathBuf, usize)>,
}

impl Guide {
    /// Continues with the drills in a folder.
    pub(super) fn in_folder(folder: PathBuf) -> Result<Self, String> {
        let kept = folder::read(&folder)?;
        Ok(Self {
            seen: kept.iter().flat_map(|it| it.sights.ids()).collect(),
            usable: (kept.len(), 0),
            unexplained: Vec::new(),
            runs: 0,
            dull: ROUND,
            inherited: kept.len(),
            folder: Some((folder, kept.len())),
            kept,
        })
    }

    /// Adds the new drills to its folder, if it has one.
    pub(super) fn save(&mut self) -> Result<(), String> {
        if let Some((folder, saved)) = &mut self.folder {
            for kept in &self.kept[*saved..] {
                folder::write(folder, *saved, kept)?;
                *saved += 1;
            }
        }
        Ok(())
    }

    /// Without the drills of earlier hunts.
    pub(super) const fn kept(&self) -> usize {
        self.kept.len() - self.inherited
    }

    /// Earlier hunts may have had the same seeds, and we do not want their drills again.
    pub(super) const fn fresh(&self, seed: u64) -> u64 {
        seed ^ (self.inherited as u64) << 40
    }

    pub(super) fn unexplained(&self) -> &[Alarm] {
        &self.unexplained[..self.usable.1]
    }

    pub(super) const fn left_in_round(&self) -> usize {
        ROUND - self.runs % ROUND
    }

    /// The drill to change; `None` for a new one. What was found late is rare, so later drills are chosen more often.
    pub(super) fn parent(&self, dice: &mut Dice) -> Option<&Kept> {
        let is_changed =
            dice.chance(CHANGED_SHARE * self.dull as f64 / ROUND as f64) && self.usable.0 > 0;
        let [one, other] = [(); 2].map(|()| dice.draw(0..self.usable.0.max(1)));
        self.kept.get(one.max(other)).filter(|_| is_changed)
    }

    /// Call it for each run, in the order of the seeds.
    pub(super) fn observe<'a>(
        &mut self,
        drill: &Table,
        mut sights: Sights,
        unexplained: impl IntoIterator<Item = &'a Alarm>,
    ) {
        for alarm in unexplained {
            if !self.unexplained.iter().any(|it| it.is_same(alarm)) {
                self.unexplained.push(alarm.clone());
            }
        }
        sights.retain(|id| self.seen.insert(id));
        if sights.ids().next().is_some() {
            let drill = drill.clone();
            self.kept.push(Kept { drill, sights });
        }
        self.runs += 1;
        if self.runs.is_multiple_of(ROUND) {
            self.dull = ROUND - (self.kept.len() - self.usable.0);
            self.usable = (self.kept.len(), self.unexplained.len());
        }
    }
}
