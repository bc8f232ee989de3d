//! Random numbers of a run: a separate stream for each purpose and entity.
//!
//! If one entity draws more numbers than before, no other entity is affected. Two configurations
//! with the same seed therefore get the same faults and the same latency, and can be compared.

use std::convert::Infallible;

use rand::{Rng, SeedableRng, TryRng};
use rand_chacha::ChaCha8Rng;

/// What a stream is for. The numbers decide what a seed means, so never change or reuse one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u64)]
pub enum Purpose {
    /// Ids of nodes.
    NodeId = 1,
    /// The seed of a node's own random numbers, new for each start of its process.
    NodeSeed = 2,
    /// When the first `clusterCron` of a node runs, within its period of 100 ms.
    CronPhase = 3,
    /// The wall clock at the beginning of the run.
    Epoch = 4,
    /// When a step happens. Entity: the step.
    StepTime = 5,
    /// Which nodes a step affects. Entity: the step.
    StepTarget = 6,
    /// Latency.
    Weather = 7,
    /// Lost segments.
    Loss = 8,
    /// Which keys a client uses. Entity: the client.
    ClientKeys = 9,
    /// Whether an operation reads or writes, and from which node it reads. Entity: the client.
    ClientOperations = 10,
    /// When a client starts, within one interval of its rate. Entity: the client.
    ClientPhase = 11,
    /// How long fsyncs take. Entity: the host.
    Disk = 12,
    /// How much is left of a file that a loss of power tears. Entity: the host.
    TornFile = 13,
    /// Periods with bad links. Entity: the period and its links.
    WeatherSpell = 14,
    /// Pauses of processes. Entity: the pause and its host.
    WeatherPause = 15,
    /// Outages of zones. Entity: the outage and the zone.
    WeatherOutage = 16,
    /// Crashes of hosts. Entity: the crash and its host.
    WeatherCrash = 17,
    /// Ids of shards. Entity: the master with which the shard begins.
    ShardId = 18,
    /// At which times of a recording a run replays it.
    WeatherRecording = 19,
    /// A fault that is added to the weather.
    ExtraFault = 20,
    /// Which nodes an exam chooses. Entity: the task.
    Exam = 21,
    /// Repeated faults. Entity: the entry of the drill for the times, and a drawn number for the targets.
    WeatherFault = 22,
    /// When probes run, within their period. Entity: the node.
    Probe = 30,
}

/// All streams of one seed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Streams {
    seed: u64,
}

/// A stream of random numbers. ChaCha8 gives the same numbers on every platform and in every
/// version of its crate.
#[derive(Clone, Debug)]
pub struct Stream(ChaCha8Rng);

impl Streams {
    #[must_use]
    pub const fn new(seed: u64) -> Self {
        Self { seed }
    }

    /// The seed of the run.
    #[must_use]
    pub const fn seed(&self) -> u64 {
        self.seed
    }

    /// The stream for a purpose and an entity, from its beginning.
    #[must_use]
    pub fn stream(&self, purpose: Purpose, entity: u64) -> Stream {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&self.seed.to_le_bytes());
        key[8..16].copy_from_slice(&(purpose as u64).to_le_bytes());
        key[16..24].copy_from_slice(&entity.to_le_bytes());
        key[24..].copy_from_slice(b"redrill.");
        Stream(ChaCha8Rng::from_seed(key))
    }

    /// The key for [`draw`].
    #[must_use]
    pub fn key(&self, purpose: Purpose) -> u64 {
        self.stream(purpose, 0).word()
    }
}

impl TryRng for Stream {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        self.0.try_next_u32()
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        self.0.try_next_u64()
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        self.0.try_fill_bytes(bytes)
    }
}

impl Stream {
    /// 64 random bits.
    pub fn word(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// A number in `0..bound`; 0 if `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        scale(self.word(), bound)
    }

    /// A number in `0.0..1.0`.
    pub fn unit(&mut self) -> f64 {
        unit(self.word())
    }

    pub fn bytes<const N: usize>(&mut self) -> [u8; N] {
        let mut bytes = [0; N];
        self.0.fill_bytes(&mut bytes);
        bytes
    }
}

/// 64 random bits that depend only on the arguments, not on earlier draws. This is how latency
/// stays the same whatever the cluster sends.
#[must_use]
pub const fn draw(key: u64, entity: u64, time: u64) -> u64 {
    let keyed = mix(key ^ entity.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    mix(keyed ^ time.wrapping_mul(0xd1b5_4a32_d192_ed03))
}

/// Converts 64 random bits into a number in `0..bound`.
#[must_use]
pub const fn scale(word: u64, bound: u64) -> u64 {
    ((word as u128 * bound as u128) >> 64) as u64
}

/// Converts 64 random bits into a number in `0.0..1.0`.
#[must_use]
pub const fn unit(word: u64) -> f64 {
    // Processors convert signed integers in one instruction.
    (word >> 11) as i64 as f64 / (1_u64 << 53) as f64
}

/// Makes every bit of the result depend on every bit of `word` (variant 13 of the MurmurHash3
/// finalizer).
const fn mix(mut word: u64) -> u64 {
    word ^= word >> 30;
    word = word.wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word ^= word >> 27;
    word = word.wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_depends_only_on_seed_purpose_and_entity() {
        let first = |seed, purpose, entity| Streams::new(seed).stream(purpose, entity).word();
        let base = first(1, Purpose::NodeId, 0);
        assert_eq!(base, first(1, Purpose::NodeId, 0));
        assert_ne!(base, first(2, Purpose::NodeId, 0));
        assert_ne!(base, first(1, Purpose::NodeSeed, 0));
        assert_ne!(base, first(1, Purpose::NodeId, 1));
    }

    #[test]
    fn a_seed_means_the_same_on_every_machine() {
        let mut stream = Streams::new(42).stream(Purpose::StepTime, 3);
        assert_eq!(stream.word(), 3_144_785_606_270_746_737);
        assert_eq!(stream.below(1000), 942);
        assert_eq!(draw(1, 2, 3), 14_546_638_518_784_374_023);
    }

    #[test]
    fn draws_are_even() {
        let mut buckets = [0_u32; 10];
        for time in 0..100_000 {
            buckets[scale(draw(7, 8, time), 10) as usize] += 1;
        }
        for count in buckets {
            assert!((9_500..10_500).contains(&count), "{buckets:?}");
        }
    }
}
