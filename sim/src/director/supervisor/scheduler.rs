//! When a new pod is created, and which host it gets.
//!
//! The real scheduler also weighs free memory and other applications, which we do not know. A pod that has just left a
//! host has made room there, so we put it back if that is allowed.

use super::{Life, Pod, time};
use crate::director::Director;
use crate::director::unhealthy::NodeNames;
use crate::log::supervised::Happening;
use crate::log::trace::NodeNumber;
use crate::scenario::deployment::{Address, HardSpread, Spread, Volume};

impl<'a> Director<'a> {
    /// `left` is the host of the pod before. If the drill names none, there is always one.
    pub(super) fn schedule(
        &mut self,
        now_us: u64,
        node: NodeNumber,
        pod: &mut Pod<'a>,
        left: Option<usize>,
    ) {
        let host = left.map(|it| self.best_host(pod, it)).transpose();
        let host = host.map_err(|why| format!("has no host: {why}"));
        let host = match self.predecessor(node, pod).map_or(host, Err) {
            Ok(host) => host,
            Err(words) => {
                if std::mem::replace(&mut pod.life, Life::Pending(left)) != Life::Pending(left) {
                    self.note(now_us, node, Happening::Pending, words);
                }
                return;
            }
        };
        self.roles.set_host(node, host);
        let moves = pod.revision.template.address == Address::Host && host != left;
        self.change_next_start(node, moves, false);
        let starts_in_us = pod.revision.template.starts_in_us;
        let place = host.map_or(String::new(), |it| {
            format!(" on {}", self.scenario.deployment.hosts[it].name)
        });
        let words = format!(
            "gets a new pod{place}, which starts in {}",
            time(starts_in_us)
        );
        self.note(now_us, node, Happening::Scheduled, words);
        pod.life = Life::Waiting(now_us + starts_in_us);
    }

    /// Why an ordered set does not create the pod yet.
    fn predecessor(&self, node: NodeNumber, pod: &Pod<'a>) -> Option<String> {
        let set = Some(self.supervisor(pod)).filter(|it| it.is_ordered)?;
        let mut before = set
            .nodes
            .iter()
            .map(|it| *it as NodeNumber)
            .take_while(|it| *it != node);
        let late = before.find(|it| self.supervision.is_ready(*it) == Some(false))?;
        Some(format!(
            "gets no pod while {} is not ready: its set starts them in order",
            self.node(late)
        ))
    }

    fn best_host(&self, pod: &Pod<'a>, left: usize) -> Result<usize, &'static str> {
        let (hosts, template) = (&self.scenario.deployment.hosts, pod.revision.template);
        let pods_on = |host: usize| {
            let nodes = self.supervisor(pod).nodes.iter();
            nodes
                .filter(|it| self.roles.host(**it as NodeNumber) == Some(host))
                .count()
        };
        let closed = self.supervision.cordoned.union(&self.supervision.lost);
        let is_closed = |host: &usize| closed.clone().any(|it| it.0 == *host);
        let is_near = |host: usize| hosts[host].zone == hosts[left].zone;
        let mut open = Vec::from_iter((0..hosts.len()).filter(|it| !is_closed(it)));
        let mut keep = |why, fits: &dyn Fn(usize) -> bool| {
            open.retain(|it| fits(*it));
            open.first().map(|_| ()).ok_or(why)
        };
        keep("all are cordoned or lost", &|_| true)?;
        keep("its volume is on one that is cordoned or lost", &|it| {
            template.volume != Volume::Local || it == left
        })?;
        keep("no other one is in the zone of its volume", &|it| {
            template.volume != Volume::Zonal || is_near(it)
        })?;
        keep("all that it may use have a pod of its set", &|it| {
            template.spread != Spread::Apart || pods_on(it) == 0
        })?;
        keep("its port is in use on all that it may use", &|host| {
            template.address != Address::Host || pods_on(host) == 0
        })?;
        keep("its hard spread (DoNotSchedule) allows no other", &|host| {
            self.is_within_skew(pod, host, &pods_on)
        })?;
        let crowd = |host: usize| {
            pods_on(host) * usize::from(template.spread != Spread::None || host != left)
        };
        let best = open
            .into_iter()
            .min_by_key(|it| (crowd(*it), *it != left, !is_near(*it)));
        Ok(best.unwrap_or(left))
    }

    /// Whether a hard spread allows one more pod on a host.
    fn is_within_skew(&self, pod: &Pod<'a>, host: usize, pods_on: &dyn Fn(usize) -> usize) -> bool {
        let hosts = &self.scenario.deployment.hosts;
        let template = pod.revision.template;
        let pods_in_zone_of = |host: usize| -> usize {
            let near = (0..hosts.len()).filter(|other| hosts[*other].zone == hosts[host].zone);
            near.map(pods_on).sum()
        };
        let fits = |count: &dyn Fn(usize) -> usize| {
            let own = count(host);
            (0..hosts.len()).all(|other| own.saturating_sub(count(other)) < template.max_skew)
        };
        match template.hard_spread {
            HardSpread::None => true,
            HardSpread::Hosts => fits(pods_on),
            HardSpread::Zones => fits(&pods_in_zone_of),
            HardSpread::Both => fits(pods_on) && fits(&pods_in_zone_of),
        }
    }
}
