//! Leads the cluster through its exam. `crate::exam` has the tasks and their limits.

use redrill_node::{
    Engine, Fact, NodeId, Quirk, ReplicationId, RoleChange, VoteRefusal, WallMillis,
};

use super::formation::Command;
use super::status::Peer;
use super::unhealthy::NodeNames;
use super::{Director, Sender, node_infos};
use crate::director::world::World;
use crate::judge::cluster_state::Quorum;
use crate::judge::dead_ends::needs_operator;
use crate::judge::exam::{Examined, Limits, Task};
use crate::log::state::ClusterState;
use crate::log::trace::{Event, FaultSource, NodeNumber, Record};
use crate::machine::rng::Purpose;
use crate::scenario::CrashKind;
use crate::scenario::Step;
use crate::scenario::commands::{is_harmless, is_of_data};
use crate::scenario::words::list;

/// The source of the one crash in an exam.
const SOURCE: FaultSource = FaultSource::Weather(u32::MAX);

#[derive(Clone, Debug)]
pub(super) struct Exam {
    task: Task,
    limits: Limits,
    began_us: u64,
    /// The exam waits until this time, so that votes and failure reports from the faults expire.
    rests_until_us: u64,
    /// The node that was killed.
    killed: Option<(NodeNumber, NodeId)>,
    killed_us: u64,
    /// The replicas of which one has to take over.
    heirs: Vec<NodeNumber>,
    /// The masters and their positions when the cluster had recovered.
    positions: Vec<(NodeId, (ReplicationId, u64))>,
    /// The pings without an answer when the cluster had recovered.
    pings: Vec<Ping>,
    /// The state of a cluster that has not recovered, and since when it has not changed.
    last_state: Option<(ClusterState, u64)>,
    /// When that state is read again. Reading all tables is slow.
    next_look_us: u64,
    is_last_task: bool,
}

/// Sender, receiver, and the sender's time.
type Ping = (NodeNumber, NodeId, WallMillis);

/// A node as it sees itself.
struct Member {
    node: NodeNumber,
    id: NodeId,
    master: Option<NodeId>,
    has_slots: bool,
    in_sync: bool,
    migrates_slots: bool,
    /// The replication history and the offset in it.
    position: (ReplicationId, u64),
}

impl Exam {
    pub(super) fn new(limits: Limits, now_us: u64) -> Self {
        Self {
            task: Task::Recovery,
            limits,
            began_us: now_us,
            rests_until_us: 0,
            killed: None,
            killed_us: 0,
            heirs: Vec::new(),
            positions: Vec::new(),
            pings: Vec::new(),
            last_state: None,
            next_look_us: 0,
            is_last_task: false,
        }
    }
}

impl Director<'_> {
    /// For a drill without an exam whose cluster is not healthy in time: an exam of only the recovery, which tells a slow
    /// cluster from a broken one. `None` if that may not be the fault of the servers: nodes have lost each other's
    /// addresses, one waits for a MEET or a FORGET, or we cannot know what users have done.
    pub(super) fn last_chance(&self, now_us: u64, world: &dyn World) -> Option<Exam> {
        let (state, nodes) = (self.state(world), node_infos(self.scenario, self.plan));
        // A write to a key cannot keep a cluster from recovering.
        let is_known = |line: &str| is_harmless(line) || is_of_data(line);
        let is_foreign = |step: &Step| !step.action.commands().into_iter().all(is_known);
        let is_excused = state.nodes.contains(&None)
            || needs_operator(&state, &nodes)
            || (state.running().flat_map(|it| &it.1.silent)).any(|it| it.has_moved)
            || (state.nodes.iter().flatten())
                .any(|it| !(2..=nodes.len()).contains(&(it.knows as usize)))
            || self.steps.values().any(is_foreign)
            || self.supervision.has_interfered()
            || self
                .scenario
                .workload
                .clients
                .iter()
                .any(|it| it.is_program);
        let began_us = now_us.saturating_sub(self.scenario.converge_within_us);
        (!is_excused).then(|| Exam {
            is_last_task: true,
            ..Exam::new(Limits::of(self.whole_drill()), began_us)
        })
    }

    /// Continues the exam. Returns true when it is over.
    pub(super) fn examine(&mut self, now_us: u64, exam: &mut Exam, world: &mut dyn World) -> bool {
        if now_us < exam.rests_until_us {
            return false;
        }
        if exam.rests_until_us > 0 {
            exam.rests_until_us = 0;
            return self.kill_one(now_us, exam, world);
        }
        let problem = self.problem_in(now_us, exam, world);
        let limit_us = exam.limits.get(exam.task);
        if problem.is_some() && now_us < exam.began_us + limit_us {
            let is_lost = exam.task == Task::Recovery && self.needs_operator(now_us, exam, world);
            if is_lost {
                self.record_state(now_us, world);
            }
            return is_lost;
        }
        if exam.task == Task::Recovery {
            self.record_state(now_us, world);
        }
        if problem.is_some() && self.was_unlucky(exam) {
            // No number of attempts is sure to succeed, so this proves nothing.
            self.restart_killed(now_us, exam, world);
            exam.begin(Task::Recovery, now_us);
            exam.is_last_task = true;
            return false;
        }
        let is_over = problem.is_some();
        let killed = exam.killed.map(|(node, _)| node);
        let result = Examined {
            task: exam.task,
            node: killed.or(exam.heirs.first().copied()),
            limit_us,
            problem,
        };
        self.record(now_us, Event::Examined(Box::new(result)));
        if is_over || exam.is_last_task {
            self.restart_killed(now_us, exam, world);
            return true;
        }
        self.next_task(now_us, exam, world)
    }

    fn next_task(&mut self, now_us: u64, exam: &mut Exam, world: &mut dyn World) -> bool {
        match exam.task {
            Task::Recovery => {
                let members = self.examined_members(world);
                let masters = members.iter().filter(|it| it.master.is_none());
                exam.positions = masters.map(|it| (it.id, it.position)).collect();
                exam.pings = self.open_pings(world);
                exam.begin(Task::Replication, now_us);
                // An old server cannot copy the data of a new one, and the end of a migration changes epochs.
                return self.whole_drill().engines().len() > 1
                    || members.iter().any(|it| it.migrates_slots);
            }
            Task::Replication if self.can_fail_over_at_once(exam) => {
                return self.fail_over(now_us, Task::FailoverAtOnce, exam, world);
            }
            Task::Replication | Task::FailoverAtOnce => {
                exam.rests_until_us = now_us + exam.limits.rest_us()
            }
            Task::Detection if !exam.heirs.is_empty() => exam.begin(Task::Election, now_us),
            Task::Detection | Task::Election => {
                self.restart_killed(now_us, exam, world);
                exam.begin(Task::Return, now_us);
            }
            Task::Return => return self.fail_over(now_us, Task::Failover, exam, world),
            Task::Failover => exam.begin(Task::Settling, now_us),
            Task::Settling => return true,
        }
        false
    }

    /// What is still missing.
    fn problem_in(&mut self, now_us: u64, exam: &Exam, world: &dyn World) -> Option<String> {
        match exam.task {
            Task::Recovery | Task::Return | Task::Settling => {
                let problem = self.find_problem(world).map(|problem| problem.words(self));
                let is_healthy = self.is_healthy_long_enough(now_us, problem.is_none());
                (!is_healthy)
                    .then(|| problem.unwrap_or_else(|| "it was healthy only at last".to_owned()))
            }
            Task::Replication => self
                .find_stalled(exam, world)
                .or_else(|| self.find_unanswered(exam, world)),
            Task::Detection => self.find_blind(exam, world),
            Task::FailoverAtOnce | Task::Election | Task::Failover => {
                self.find_idle_heirs(exam, world)
            }
        }
    }

    /// Whether only an operator can help, so that there is nothing to wait for.
    fn needs_operator(&self, now_us: u64, exam: &mut Exam, world: &dyn World) -> bool {
        if now_us < exam.next_look_us {
            return false;
        }
        exam.next_look_us = now_us + exam.limits.node_timeout_us();
        let state = self.state(world);
        match &exam.last_state {
            Some((last, since_us)) if *last == state => {
                let stable_us = 5 * exam.limits.node_timeout_us() + 5_000_000;
                let is_stable = now_us >= since_us + stable_us;
                is_stable && needs_operator(&state, &node_infos(self.scenario, self.plan))
            }
            _ => {
                exam.last_state = Some((state, now_us));
                false
            }
        }
    }

    /// Kills a master that has a replica and whose vote is not needed, or else a replica.
    fn kill_one(&mut self, now_us: u64, exam: &mut Exam, world: &mut dyn World) -> bool {
        let members = self.examined_members(world);
        let voters: Vec<&Member> = members.iter().filter(|it| it.votes()).collect();
        let heirs = |master: &Member| -> Vec<NodeNumber> {
            let heirs = members.iter().filter(|it| it.master == Some(master.id));
            heirs.map(|it| it.node).collect()
        };
        let is_replaced = Quorum::of(voters.len()).allows_failovers() && exam.limits.leave_time();
        // A replica that has just migrated to this master may still wait for its data.
        let has_heir = |master: &Member| members.iter().any(|it| it.follows(master));
        let masters = voters.iter().filter(|it| is_replaced && has_heir(it));
        let mut victims: Vec<&Member> = masters.copied().collect();
        if victims.is_empty() {
            victims = members.iter().filter(|it| it.master.is_some()).collect();
        }
        let one_is_enough = self.all_engines_have(Quirk::SoleMasterMarksFail)
            || self.all_engines_have(Quirk::SuspicionMarksFail);
        if victims.is_empty() || voters.len() < 2 && !one_is_enough {
            return self.fail_over(now_us, Task::Failover, exam, world);
        }
        let mut chance = self.plan.streams.stream(Purpose::Exam, 0);
        let victim = victims[chance.below(victims.len() as u64) as usize];
        exam.killed = Some((victim.node, victim.id));
        exam.killed_us = now_us;
        exam.heirs = heirs(victim);
        self.stop_process(now_us, victim.node, CrashKind::Kill, SOURCE, world);
        exam.begin(Task::Detection, now_us);
        false
    }

    fn restart_killed(&mut self, now_us: u64, exam: &Exam, world: &mut dyn World) {
        if let Some((node, _)) = exam.killed
            && !world.runs(node)
        {
            self.restart_process(now_us, node, SOURCE, world);
        }
    }

    /// Lets a replica take over. Returns true if there is none, which ends the exam.
    fn fail_over(
        &mut self,
        now_us: u64,
        task: Task,
        exam: &mut Exam,
        world: &mut dyn World,
    ) -> bool {
        let members = self.examined_members(world);
        let has_voter = |it: &&Member| {
            members
                .iter()
                .any(|master| it.follows(master) && master.votes())
        };
        let replicas: Vec<&Member> = members.iter().filter(has_voter).collect();
        if replicas.is_empty() {
            return true;
        }
        let mut chance = self.plan.streams.stream(Purpose::Exam, 1 + task as u64);
        let any = replicas[chance.below(replicas.len() as u64) as usize].node;
        // An earlier election of the same replica can block it.
        let stood = self
            .last_candidate()
            .filter(|node| replicas.iter().any(|it| it.node == *node));
        let heir = stood
            .filter(|_| task == Task::FailoverAtOnce)
            .unwrap_or(any);
        (exam.heirs, exam.killed) = (vec![heir], None);
        let command = Command::new("CLUSTER FAILOVER".to_owned());
        self.send_command(heir, command, Sender::Nobody, world);
        exam.begin(task, now_us);
        false
    }

    /// The node that asked for votes last.
    fn last_candidate(&self) -> Option<NodeNumber> {
        let recorder = self.recorder.borrow();
        let mut facts = latest_facts(recorder.records_from(0), 0);
        let last = facts.find(|(_, fact)| matches!(fact, Fact::ElectionStarted { .. }));
        last.map(|(node, _)| node)
    }

    fn was_unlucky(&self, exam: &Exam) -> bool {
        match exam.task {
            Task::Election => self.had_unlucky_votes(exam),
            Task::FailoverAtOnce | Task::Failover => self.has_heir_migrated(exam),
            Task::Recovery
            | Task::Replication
            | Task::Detection
            | Task::Return
            | Task::Settling => false,
        }
    }

    /// A replica can move to an orphaned master while our command is on its way. It must then copy that master's data first.
    fn has_heir_migrated(&self, exam: &Exam) -> bool {
        let recorder = self.recorder.borrow();
        latest_facts(recorder.records_from(0), exam.began_us).any(|(node, fact)| {
            exam.heirs.contains(&node)
                && matches!(fact, Fact::Role { why, .. } if *why == RoleChange::ReplicaMigration)
        })
    }

    /// Whether replicas have split the votes since the kill, or a request has overtaken the FAIL message.
    fn had_unlucky_votes(&self, exam: &Exam) -> bool {
        let recorder = self.recorder.borrow();
        let mut candidate = None;
        latest_facts(recorder.records_from(0), exam.killed_us).any(|(node, fact)| {
            if let Fact::VoteRefused { why, .. } = fact {
                return matches!(**why, VoteRefusal::MasterIsUp);
            }
            matches!(fact, Fact::VoteReceived { .. }) && *candidate.get_or_insert(node) != node
        })
    }

    /// A replica that has not received what its master had when the cluster had recovered.
    fn find_stalled(&self, exam: &Exam, world: &dyn World) -> Option<String> {
        let members = self.examined_members(world);
        let is_stalled = |it: &&Member| {
            let Some(master) = members.iter().find(|master| Some(master.id) == it.master) else {
                return false;
            };
            let (history, offset) = master.position;
            // A master begins another history when it gets its first replica.
            let mut before = exam.positions.iter();
            let before = before.find(|(id, then)| *id == master.id && then.0 == history);
            let needed = before.map_or(0, |(_, then)| then.1).min(offset);
            it.position.0 != history || it.position.1 < needed
        };
        let stalled = members.iter().find(is_stalled)?;
        Some(format!(
            "{} receives nothing from its master",
            self.node(stalled.node)
        ))
    }

    /// A ping from before the exam that still has no answer. If only one direction was blocked, no node is suspected, but
    /// TCP can wait for a long time before it retransmits.
    fn find_unanswered(&self, exam: &Exam, world: &dyn World) -> Option<String> {
        let mut open = self.open_pings(world).into_iter();
        let (node, peer, _) = open.find(|ping| exam.pings.contains(ping))?;
        let (node, peer) = (self.node(node), self.id(peer));
        Some(format!("{node} gets no answer from {peer}"))
    }

    /// The pings without an answer, except those to old ids.
    fn open_pings(&self, world: &dyn World) -> Vec<Ping> {
        let mut pings = Vec::new();
        for node in self.members(world) {
            world.look(node, &mut |status| {
                let peers = status.peers().filter(|peer| !peer.is_failed());
                pings.extend(peers.filter_map(|peer| Some((node, peer.id, peer.ping_sent?))));
            });
        }
        pings
    }

    /// Masters that have not marked the killed node FAIL.
    fn find_blind(&self, exam: &Exam, world: &dyn World) -> Option<String> {
        let (killed, id) = exam.killed?;
        // A master that knows the successor already needs no mark.
        let is_over =
            |peer: Peer<'_>| peer.is_failed() || !exam.heirs.is_empty() && peer.slots.is_empty();
        let knows = |node| {
            world.status(node, |status| {
                status
                    .peers()
                    .find(|peer| peer.id == id)
                    .is_some_and(is_over)
            })
        };
        let members = self.examined_members(world);
        let blind = members
            .iter()
            .filter(|it| it.votes() && knows(it.node) == Some(false));
        let blind: Vec<String> = blind.map(|it| self.node(it.node)).collect();
        let killed = self.node(killed);
        (!blind.is_empty()).then(|| {
            format!(
                "{killed} was killed, but it is not FAIL according to {}",
                list(&blind)
            )
        })
    }

    /// The replicas that should take over, if none has.
    fn find_idle_heirs(&self, exam: &Exam, world: &dyn World) -> Option<String> {
        let members = self.examined_members(world);
        let took_over = |it: &Member| exam.heirs.contains(&it.node) && it.votes();
        let heirs: Vec<String> = exam.heirs.iter().map(|heir| self.node(*heir)).collect();
        (!members.iter().any(took_over)).then(|| format!("{} did not take over", list(&heirs)))
    }

    /// The nodes that belong to the cluster. A node that was reset or lost its files does not, until somebody joins it.
    fn examined_members(&self, world: &dyn World) -> Vec<Member> {
        let member = |node| {
            world.status(node, |status| {
                let (myself, info) = (status.myself(), status.info());
                Member {
                    node,
                    id: myself.id,
                    master: myself.master,
                    has_slots: !myself.slots.is_empty(),
                    in_sync: info.in_sync,
                    migrates_slots: info.migrates_slots == Some(true),
                    position: (info.replication_id, info.replication_offset),
                }
            })
        };
        self.members(world).into_iter().filter_map(member).collect()
    }

    /// In older engines, an earlier election or vote can block a manual failover. So can a `CLUSTER FORGET` in any engine.
    fn can_fail_over_at_once(&self, exam: &Exam) -> bool {
        !exam.limits.has_blacklist()
            && self.all_engines_have(Quirk::ManualFailoverResetsElection)
            && self.all_engines_have(Quirk::NoVoteGuard)
    }

    fn all_engines_have(&self, quirk: Quirk) -> bool {
        self.scenario
            .engines()
            .iter()
            .all(|engine: &Engine| engine.has(quirk))
    }
}

/// What nodes have recorded since a time, the newest first.
fn latest_facts(records: &[Record], since_us: u64) -> impl Iterator<Item = (NodeNumber, &Fact)> {
    let latest = records
        .iter()
        .rev()
        .take_while(move |it| it.at_us >= since_us);
    latest.filter_map(|record| {
        let Event::Node { node, fact } = &record.event else {
            return None;
        };
        Some((*node, fact))
    })
}

impl Exam {
    fn begin(&mut self, task: Task, now_us: u64) {
        (self.task, self.began_us) = (task, now_us);
    }
}

impl Member {
    fn follows(&self, master: &Self) -> bool {
        self.master == Some(master.id) && self.in_sync
    }

    const fn votes(&self) -> bool {
        self.master.is_none() && self.has_slots
    }
}
