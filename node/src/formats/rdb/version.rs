//! The version of a snapshot, which decides who can read it.
//!
//! After an upgrade, a master writes snapshots that replicas of the old version refuse. They keep up by
//! partial resyncs, until one of them needs a full one.

use redrill_cluster::{Engine, Quirk};

use super::cursor::{Halt, failed};
use super::error::RdbFault;

/// The version of an RDB file or of a `DUMP` (`RDB_VERSION`).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Version(pub u16);

/// From 9.0 on, Valkey has versions of its own, in files that begin with `VALKEY` (valkey#2422).
const FIRST_OF_VALKEY: Version = Version(80);

/// The last version that Redis and Valkey have in common, that of Redis 7.2.
const LAST_SHARED: Version = Version(11);

/// The first major version of Valkey with versions of its own.
const OWN_SINCE: u32 = 9;

impl Default for Version {
    fn default() -> Self {
        Self::REDIS_7_0
    }
}

impl Version {
    /// Every engine since Redis 7.0 reads this version, and all values can be written in it.
    pub const REDIS_7_0: Self = Self(10);

    /// Whether a snapshot ends with a checksum.
    pub(super) const fn has_checksum(self) -> bool {
        self.0 >= 5
    }

    /// The version that an engine writes.
    #[must_use]
    pub fn of(engine: Engine) -> Self {
        Self(engine.rdb_version())
    }

    /// The version that an engine sends to a replica with this major version; 0 if it is unknown.
    #[must_use]
    pub fn for_replica(engine: Engine, replica_major: u32) -> Self {
        let own = Self::of(engine);
        if engine.has(Quirk::SnapshotFitsReplica) && replica_major < OWN_SINCE {
            own.min(LAST_SHARED)
        } else {
            own
        }
    }

    /// Whether a replica can load the snapshot of its master.
    #[must_use]
    pub fn fits(master: Engine, replica: Engine) -> bool {
        let major = replica.version().split('.').next();
        let major = major.and_then(|major| major.parse().ok()).unwrap_or(0);
        Self::for_replica(master, major).refusal(replica).is_none()
    }

    /// Why an engine refuses a snapshot of this version; `None` if it reads it (`rdbIsVersionAccepted`).
    #[must_use]
    pub fn refusal(self, reader: Engine) -> Option<RdbFault> {
        let newest = Self::of(reader);
        let is_foreign =
            self > LAST_SHARED && (self >= FIRST_OF_VALKEY) != (newest >= FIRST_OF_VALKEY);
        if self >= FIRST_OF_VALKEY && reader < Engine::Valkey81 {
            // These engines do not know how such a file begins.
            Some(RdbFault::Signature)
        } else if is_foreign || self > newest {
            Some(RdbFault::Version(self.0.into()))
        } else {
            None
        }
    }

    /// The first bytes of a file of this version.
    pub(super) fn signature(self) -> String {
        if self >= FIRST_OF_VALKEY {
            format!("VALKEY{:03}", self.0)
        } else {
            format!("REDIS{:04}", self.0)
        }
    }

    /// Parses the first 9 bytes of a file. We know every version up to these.
    pub(super) fn parse(start: &[u8]) -> Result<Self, Halt> {
        let wrong = || failed(0, RdbFault::Signature);
        let (digits, known) = if let Some(digits) = start.strip_prefix(b"VALKEY") {
            (digits, FIRST_OF_VALKEY.0..=80)
        } else {
            (start.strip_prefix(b"REDIS").ok_or_else(wrong)?, 1..=14)
        };
        let version = std::str::from_utf8(digits).map_err(|_| wrong())?;
        let version: u16 = version.parse().map_err(|_| wrong())?;
        match known.contains(&version) {
            true => Ok(Self(version)),
            false => {
                let fault = RdbFault::Version(version.into());
                Err(failed(start.len() - digits.len(), fault))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replicas_load_the_snapshots_that_real_servers_load() {
        use Engine::{Redis70, Valkey81, Valkey90, Valkey91};
        // Measured with Redis 7.0.15 and Valkey 8.1.8, 9.0.0 and 9.1.2.
        let measured = [
            (Valkey81, Redis70, false),
            (Valkey90, Redis70, false),
            (Valkey91, Redis70, false),
            (Valkey90, Valkey81, false),
            (Valkey91, Valkey81, true),
            (Valkey91, Valkey90, true),
            (Valkey90, Valkey91, true),
            (Valkey81, Valkey91, true),
            (Redis70, Valkey91, true),
        ];
        for (master, replica, loads) in measured {
            assert_eq!(
                Version::fits(master, replica),
                loads,
                "{master:?} -> {replica:?}"
            );
        }
    }

    #[test]
    fn every_engine_loads_its_own_snapshots() {
        for engine in Engine::ALL {
            assert!(Version::fits(*engine, *engine), "{engine:?}");
        }
    }
}
