//! The drill of each seed, and the runs of many seeds.

use std::path::Path;

use redrill_sim::trace::Trace;
use redrill_sim::{RunError, WorldKind, in_parallel};
use toml::Table;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::dice::{Dice, Purpose};
use super::generate::{self, Shape};
use super::guide::{self, Guide, Sights};
use super::{Alarm, Case, CaseResult, Hunt, Hunted, Known, Servers, deployment, steps};
use crate::run::servers::RealServers;

impl Hunt {
    /// The same hunt, in which [`Self::search`] changes the drills that have shown something new. With a corpus, it
    /// continues with those of earlier hunts in the same kind of node, engines and drill.
    ///
    /// # Errors
    /// Why the corpus cannot be read.
    pub fn guided(mut self, corpus: Option<&Path>) -> Result<Self, String> {
        let guide = corpus.map(|it| Guide::in_folder(it.join(self.name())));
        self.guide = Some(guide.transpose()?.unwrap_or_default());
        Ok(self)
    }

    /// The same hunt with drills that depend only on their seeds.
    #[must_use]
    pub fn unguided(&self) -> Self {
        Self {
            guide: None,
            named: Default::default(),
            ..self.clone()
        }
    }

    /// Such as `real-valkey-9.1`.
    fn name(&self) -> String {
        let kind = if self.real.is_some() {
            "real"
        } else {
            "built-in"
        };
        let engines = Vec::from_iter(self.engines.iter().map(|it| it.name())).join(",");
        let drill = self.base.as_ref().map(|it| it.0.to_string());
        match (drill, &self.engines[..]) {
            (None, [_]) => format!("{kind}-{engines}"),
            (drill, _) => format!(
                "{kind}-{:08x}",
                xxh3_64((engines + &drill.unwrap_or_default()).as_bytes()) as u32
            ),
        }
    }

    /// The number of drills with which a guided hunt has shown something new.
    #[must_use]
    pub fn kept(&self) -> Option<usize> {
        self.guide.as_ref().map(Guide::kept)
    }

    /// The number of drills that it has read from its corpus.
    #[must_use]
    pub fn inherited(&self) -> usize {
        self.guide.as_ref().map_or(0, |it| it.inherited)
    }

    /// Adds the drills that were kept since the last call to the corpus.
    ///
    /// # Errors
    /// Why a file cannot be written.
    pub fn save_corpus(&mut self) -> Result<(), String> {
        self.guide.as_mut().map_or(Ok(()), Guide::save)
    }

    /// The drill of a seed. In a guided hunt, that of a seed which has raised an alarm or was inconclusive, or of the next one.
    #[must_use]
    pub fn case(&self, seed: u64) -> Case {
        if let Some(case) = self.named.get(&seed) {
            return case.clone();
        }
        let fresh = self.guide.as_ref().map_or(seed, |it| it.fresh(seed));
        let drill = self
            .changed_drill(fresh)
            .unwrap_or_else(|| self.new_drill(fresh));
        let case = Case { drill, seed };
        match self.servers {
            Servers::Fixed => case.without_known_bugs(),
            Servers::Released => case,
        }
    }

    fn new_drill(&self, seed: u64) -> Table {
        let mut drill = match &self.base {
            None => self.random_drill(seed),
            Some((drill, shape)) => generate::more_faults(seed, drill, shape, self.style),
        };
        // The exam takes as long as the drill, and it can repair what the faults have broken.
        if seed.is_multiple_of(2) {
            drill.insert("exam".into(), true.into());
        }
        let Some(real) = &self.real else { return drill };
        real.fit(&mut drill);
        if let Some((abilities, shape)) = real.abilities.as_ref().zip(self.shape_of(&drill)) {
            // The cluster of a user keeps its settings.
            if self.base.is_none() {
                abilities.add_settings(&mut drill, seed);
            }
            // Half of those with an exam, and half of the others.
            if seed % 4 >= 2 {
                drill = generate::crowded(seed, drill, &shape, self.style);
            }
            abilities.add_commands(&mut drill, &shape, seed);
        }
        drill
    }

    /// Real servers have time for few drills, so a slow one gets a second draw.
    fn random_drill(&self, seed: u64) -> Table {
        let draw = |seed| generate::drill(seed, &self.engines, self.style);
        let mut drill = draw(seed);
        if let Some(real) = self.real.as_ref().filter(|it| it.abilities.is_some()) {
            real.fit(&mut drill);
            if self
                .shape_of(&drill)
                .is_some_and(|it| is_slow(it.nodes().len(), it.node_timeout_ms))
            {
                return draw(!seed);
            }
        }
        drill
    }

    fn changed_drill(&self, seed: u64) -> Option<Table> {
        let dice = &mut Dice::new(seed, Purpose::Changes);
        let parent = self.guide.as_ref()?.parent(dice)?;
        let own = self.base.as_ref().map_or(0, |it| steps::of(&it.0).len());
        let mut drill = guide::changed(parent, |it| self.shape_of(it), own, dice)?;
        self.real.iter().for_each(|real| real.fit(&mut drill));
        Some(drill)
    }

    /// `None` if the drill is invalid. No step may know the node of a second cluster.
    fn shape_of(&self, drill: &Table) -> Option<Shape> {
        let (alone, built_in) = (deployment::second_cluster(drill), RealServers::default());
        let drill = drill.clone();
        let servers = self.real.as_ref().map_or(&built_in, |it| &it.servers);
        let parsed = Case { drill, seed: 0 }.parse_for(servers).ok()?;
        let mut shape = Shape::of(&parsed.scenario);
        shape.shards.retain(|it| it.first() != alone.as_ref());
        Some(shape)
    }

    /// Runs the drills of all these seeds on `jobs` threads. Nothing is learned from them.
    ///
    /// # Errors
    /// [`RunError::Threads`] if the threads cannot be started.
    pub fn run(&self, seeds: &[u64], jobs: usize) -> Result<Hunted, RunError> {
        let mut hunted = Hunted::default();
        for (_, result, _) in in_parallel(seeds.len(), jobs, |index| self.run_seed(seeds[index]))? {
            hunted.merge(result);
        }
        Ok(hunted)
    }

    /// The same, but a guided hunt learns from them. The results do not depend on how the seeds are divided among calls.
    ///
    /// # Errors
    /// [`RunError::Threads`] if the threads cannot be started.
    pub fn search(&mut self, mut seeds: &[u64], jobs: usize) -> Result<Hunted, RunError> {
        let mut hunted = Hunted::default();
        while let Some(guide) = self.guide.as_ref().filter(|_| !seeds.is_empty()) {
            let (round, rest) = seeds.split_at(guide.left_in_round().min(seeds.len()));
            for (case, result, sights) in
                in_parallel(round.len(), jobs, |index| self.run_seed(round[index]))?
            {
                let unknown = result.groups.iter().filter(|it| it.cause.is_none());
                self.observe(&case, sights, unknown.map(|it| &it.alarm));
                if !result.groups.is_empty() || result.inconclusive > 0 {
                    self.named.insert(case.seed, case);
                }
                hunted.merge(result);
            }
            seeds = rest;
        }
        hunted.merge(self.run(seeds, jobs)?);
        Ok(hunted)
    }

    pub(super) fn observe<'a>(
        &mut self,
        case: &Case,
        sights: Sights,
        unexplained: impl IntoIterator<Item = &'a Alarm>,
    ) {
        if let Some(guide) = &mut self.guide {
            guide.observe(&case.drill, sights, unexplained);
        }
    }

    fn run_seed(&self, seed: u64) -> (Case, Hunted, Sights) {
        let case = self.case(seed);
        let result = match &self.real {
            Some(real) => real.run(&case),
            None => case.run(WorldKind::Event),
        };
        let sights = self.sights_of(&result);
        let mut hunted = Hunted::of(seed, result);
        for group in &mut hunted.groups {
            let known = self.cause_of(&case, &group.alarm);
            group.cause = known.map(|known| known.name.to_owned());
        }
        hunted.drills = xxh3_64_with_seed(case.text().as_bytes(), seed);
        (case, hunted, sights)
    }

    /// This takes several runs. We still ask for each drill, because different bugs raise the same alarm, and a known one
    /// must not hide a new one.
    fn cause_of(&self, case: &Case, alarm: &Alarm) -> Option<Known> {
        let unexplained = self.guide.as_ref().map_or(&[][..], Guide::unexplained);
        match (&self.real, self.servers) {
            (Some(real), _) => real.cause_of(case, alarm, unexplained),
            (None, Servers::Released) => Known::behind(case, alarm),
            (None, Servers::Fixed) => Known::by_design(alarm),
        }
    }

    /// A drill with an alarm is not kept: its successors would raise the same one again and again. Nor is a slow one, because a
    /// quick one will show the same.
    pub(super) fn sights_of(&self, result: &CaseResult) -> Sights {
        let is_quick = |it: &&Trace| {
            self.base.is_some()
                || !is_slow(
                    it.header.nodes.len(),
                    it.header.node_timeout_ms.unsigned_abs(),
                )
        };
        let trace = result.trace.as_ref().filter(is_quick);
        let trace = trace.filter(|_| self.guide.is_some() && result.alarms.is_empty());
        let mut sights = trace.map(Sights::of).unwrap_or_default();
        if let Some(real) = self.real.as_ref().filter(|_| trace.is_some()) {
            sights.add_code(&result.reached, &real.builds.to_string());
        }
        sights
    }
}

/// Such a drill takes as long as five others.
const fn is_slow(nodes: usize, node_timeout_ms: u64) -> bool {
    nodes > 9 || node_timeout_ms > 2000
}
