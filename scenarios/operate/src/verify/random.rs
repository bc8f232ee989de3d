//! Searches for random drills in which the built-in nodes differ from real servers.
//!
//! Most drills agree, and a real server is slow. So a drill gets few seeds at first, and more only while its results are
//! suspicious. This finds what differs in most runs of a drill, and misses small shifts.

use std::sync::atomic::{AtomicBool, Ordering};

use redrill_sim::RunError;

use super::Comparison;
use super::observation::Quantity;
use super::samples::Samples;
use redrill::RealServers;
use redrill::hunt::{Case, smallest};

/// Runs of real servers, runs of built-in nodes, and the p-value below which a quantity stays suspicious. The first
/// stage asks whether the only real run lies outside of all built-in ones.
const STAGES: [(usize, usize, f64); 4] =
    [(1, 8, 0.2), (2, 12, 0.05), (4, 16, 0.02), (8, 24, 0.005)];

/// The stages that a smaller drill must pass. The smallest one gets all runs in the end.
const SHRINK_STAGES: usize = 2;

/// The runs that decide.
const ALL_RUNS: (usize, usize) = (16, 48);

/// The probability that a drill differs by chance. It is small, because a search compares hundreds of them.
const RISK: f64 = 0.001;

/// Most drills that are tried to make one smaller.
const SHRINK_TRIES: usize = 30;

/// A drill in which the two kinds of node differ.
#[derive(Clone, Debug)]
pub struct Differing {
    pub case: Case,
    pub comparison: Comparison,
    /// Where the difference is clearest.
    quantity: Quantity,
}

/// Compares the two kinds of node in single drills.
#[derive(Clone, Copy, Debug)]
pub struct Verifier<'a> {
    pub servers: &'a RealServers,
    pub stop: &'a AtomicBool,
}

impl Verifier<'_> {
    /// `None` if no difference was found.
    ///
    /// # Errors
    /// Why the drill could not be compared.
    pub fn difference(&self, case: &Case) -> Result<Option<Differing>, String> {
        self.with_samples(case, |samples| {
            let suspects = screen(samples, &STAGES, None)?;
            if suspects.is_empty() {
                return Ok(None);
            }
            samples.extend_to(ALL_RUNS.0, ALL_RUNS.1)?;
            let comparison = samples.comparison(RISK);
            let clearest = comparison.differences().into_iter().next();
            let mut quantities = samples.quantities().into_iter();
            let quantity = clearest.and_then(|row| quantities.find(|it| it.name() == row.name));
            Ok(quantity.map(|quantity| Differing {
                case: case.clone(),
                comparison,
                quantity,
            }))
        })
    }

    /// A smaller drill with the same difference, or else the same drill.
    #[must_use]
    pub fn shrink(&self, differing: Differing) -> Differing {
        let (stages, quantity) = (&STAGES[..SHRINK_STAGES], Some(&differing.quantity));
        let (case, _) = smallest(differing.case.clone(), SHRINK_TRIES, |smaller| {
            let suspects = self.with_samples(smaller, |it| screen(it, stages, quantity));
            suspects.is_ok_and(|it| !it.is_empty())
        });
        let smaller = (case != differing.case).then(|| self.difference(&case).ok()?);
        smaller.flatten().unwrap_or(differing)
    }

    fn with_samples<T>(
        &self,
        case: &Case,
        compare: impl FnOnce(&mut Samples<'_>) -> Result<T, RunError>,
    ) -> Result<T, String> {
        let parsed = case.parse_for(self.servers);
        let parsed = parsed.map_err(|invalid| format!("the drill is invalid: {invalid}"))?;
        let mut samples = Samples::new(&parsed.scenario, case.seed, 1, self.stop);
        let result = redrill_sim::panics::catch(|| compare(&mut samples))?;
        match self.stop.load(Ordering::Relaxed) {
            true => Err("interrupted".to_owned()),
            false => result.map_err(|error| error.to_string()),
        }
    }
}

/// The quantities that are suspicious in all stages.
fn screen(
    samples: &mut Samples<'_>,
    stages: &[(usize, usize, f64)],
    only: Option<&Quantity>,
) -> Result<Vec<Quantity>, RunError> {
    let mut suspects = only.cloned().map(|it| vec![it]);
    for &(real, built_in, below) in stages {
        samples.extend_to(real, built_in)?;
        let suspects = suspects.get_or_insert_with(|| samples.quantities());
        suspects.retain(|it| samples.p_value(it).is_some_and(|p_value| p_value < below));
        if suspects.is_empty() {
            break;
        }
    }
    Ok(suspects.unwrap_or_default())
}
