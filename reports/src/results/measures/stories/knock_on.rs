//! Tells what healthy shards suffered because of an outage.

use litemap::LiteMap;
use redrill_sim::trace::NodeNumber;

use super::{Group, up_to};
use crate::history::{Cause, Length, NOTABLE_US, Outage, State, Stretch};
use crate::results::measures::Value;

const CAUSES: [(Cause, &str); 2] = [
    (Cause::NoCoverage, "cluster-require-full-coverage is yes"),
    (Cause::NoQuorum, "the masters had lost their quorum"),
];

pub(super) struct KnockOn {
    /// That of the first shard.
    pub(super) first: Stretch,
    /// When its outage began.
    pub(super) from_us: u64,
    pub(super) words: String,
}

/// The longest time of each shard.
#[derive(Default)]
struct Refusals(LiteMap<NodeNumber, Length>);

impl Refusals {
    fn add(&mut self, shard: NodeNumber, length: Length) {
        let longest = self.0.entry(shard).or_insert(length);
        *longest = longest.max(length);
    }

    /// Words that are true for each shard.
    fn time(&self) -> String {
        let times_us = self.0.values().map(|length| length.us);
        let open = self.0.values().find(|length| length.is_lower_bound);
        match open.zip(times_us.clone().min()) {
            Some((open, us)) => Value::from(Length { us, ..*open }).rough_time(),
            None => up_to(times_us),
        }
    }
}

impl Group<'_> {
    /// What other shards suffered in the outages that began during these.
    pub(super) fn knock_ons(&self) -> Vec<KnockOn> {
        if self.first.outage.is_knock_on() {
            return Vec::new();
        }
        let span = self.first.outage.measured();
        let all = &self.history.outages;
        let [first, end] = [span.from_us, span.to_us]
            .map(|at_us| all.partition_point(|other| other.span.from_us < at_us));
        let each = CAUSES.into_iter().filter_map(|(cause, why)| {
            let stopped: Vec<&Outage> = all[first..end]
                .iter()
                .filter(|other| other.is_knock_on() && other.main.state == State::Down(cause))
                .collect();
            let is_notable = stopped.iter().any(|other| other.is_notable);
            is_notable.then(|| KnockOn {
                first: stopped[0].main,
                from_us: stopped[0].span.from_us,
                words: self.refusals(&stopped, why),
            })
        });
        each.collect()
    }

    fn refusals(&self, stopped: &[&Outage], why: &str) -> String {
        let (during, after) = self.split_at_end(stopped);
        let who = match self.is_everything(stopped.iter().copied()) {
            true => "all other shards".to_owned(),
            false => self.shards(&during),
        };
        let time = during.time();
        let meanwhile = format!("{who} refused writes for {time}, because {why}.");
        let subject = match after.0.len() {
            0 => return meanwhile,
            count if count == during.0.len() => "That".to_owned(),
            _ => format!("On {}, that", self.shards(&after)),
        };
        let time = after.time();
        format!("{meanwhile} {subject} went on for {time} after this outage.")
    }

    /// The parts before and after the end of the group's outages. A short rest counts for the first part.
    fn split_at_end(&self, stopped: &[&Outage]) -> (Refusals, Refusals) {
        let ends_us = self.all.iter().map(|course| course.outage.measured().to_us);
        let end_us = ends_us.fold(0, u64::max);
        let (mut during, mut after) = (Refusals::default(), Refusals::default());
        for other in stopped {
            let mut length = other.length;
            let us = other.measured().to_us.saturating_sub(end_us);
            if us >= NOTABLE_US {
                after.add(other.shard, Length { us, ..length });
                length = Length {
                    us: length.us - us,
                    is_lower_bound: false,
                };
            }
            during.add(other.shard, length);
        }
        (during, after)
    }

    fn shards(&self, refusals: &Refusals) -> String {
        let shards: Vec<_> = refusals.0.keys().copied().collect();
        self.history.model.names(&shards)
    }
}
