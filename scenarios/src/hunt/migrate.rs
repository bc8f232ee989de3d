//! Gives an older `hunt.json` today's form.
//!
//! | version | the hunt |
//! | --- | --- |
//! | 1 | had no programs |
//! | 2 to 5 | had programs |
//! | 2 | gave each seed to 48 drills in a row |
//! | up to 4 | saved the commands of its programs, which can contain secrets |

use super::report::{HuntReport, SCHEMA_VERSION};

const DRILLS_PER_SEED_IN_VERSION_2: u64 = 48;

pub(super) fn report(mut report: HuntReport) -> HuntReport {
    let version = std::mem::replace(&mut report.schema_version, SCHEMA_VERSION);
    report.is_of_programs |= (2..=5).contains(&version);
    if version == 2 {
        let groups = report.hunted.groups.iter();
        for &number in groups.flat_map(|group| &group.seeds) {
            let seed = number - number % DRILLS_PER_SEED_IN_VERSION_2;
            report.drill_seeds.insert(number, seed);
        }
    }
    if version <= 4 {
        for [option, value] in report.server_arguments.as_chunks_mut().0 {
            if option == "--client" {
                "...".clone_into(value);
            }
        }
    }
    report
}
