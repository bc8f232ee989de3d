//! What goes wrong with the first shard before the operator looks.

use redrill_testing::Dice;

use crate::design::{Design, name, run, step};

/// By then, the cluster is built and has its keys.
pub(crate) const BEGINS_MS: u64 = 25_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Damage {
    None,
    DeadMaster,
    TwoDeadMasters,
    DeadShard,
    DeadReplica,
    LinkDown(Length),
    /// No replication traffic passes, but neither end has closed the connection.
    LinkSilent,
    DeadMasterAfterLinkDown(Length),
    RestartedReplica,
    DeadMasterAndRestartedReplica,
    /// Before a replica can take over. Clients write to it afterwards.
    RestartedMaster,
    OpenSlot,
    ForgottenMaster,
    ForgottenDeadMaster,
    CutOffMaster,
    CutOffShard,
    CutOffReplica,
    /// Two of them do not reach each other.
    MastersApart,
    /// Only the two do not reach each other, so each has a `fail?` that never becomes `fail`.
    ReplicaApartFromMaster,
    FullMemory,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Length {
    Brief,
    BeyondValidity,
}

/// Steps of a drill, one after another.
pub(crate) struct Steps {
    pub(crate) text: String,
    pub(crate) end_ms: u64,
}

impl Steps {
    fn add(&mut self, keys: &str) -> &mut Self {
        self.text += &step(self.end_ms, keys);
        self.wait(20)
    }

    const fn wait(&mut self, ms: u64) -> &mut Self {
        self.end_ms += ms;
        self
    }

    fn kill(&mut self, nodes: &[usize]) -> &mut Self {
        self.add(&format!("crash = '{}'", names(nodes)))
    }

    fn block_link(&mut self, design: &Design) -> &mut Self {
        let shard = design.built(0);
        let [replica, master] = [shard.replicas[0], shard.master].map(name);
        self.add(&format!(
            "block = {{ from = '{replica}', to = '{master}' }}\nport = 'client'"
        ))
    }

    fn close_link(&mut self, design: &Design, length: Length) -> &mut Self {
        self.block_link(design);
        self.add(&run(design.built(0).replicas[0], "CLIENT KILL TYPE master"));
        self.wait(match length {
            Length::Brief => 1000,
            Length::BeyondValidity => design.stale_after_ms(),
        })
    }

    /// No node can show a partition before it has noticed it, so we wait for that.
    fn partition(&mut self, design: &Design, one: &str, other: &str) -> &mut Self {
        self.add(&format!("partition = ['{one}', '{other}']"))
            .wait(2 * design.timeout_ms)
    }

    fn open_slot(&mut self, design: &Design) -> &mut Self {
        let [source, target] = [0, 1].map(|shard| design.built(shard).master);
        let slot = design.shards[0].first_slot;
        let open = |state, peer| format!("CLUSTER SETSLOT {slot} {state} {{id:{}}}", name(peer));
        self.add(&run(target, &open("IMPORTING", source)));
        self.add(&run(source, &open("MIGRATING", target)))
    }

    /// Its replicas refuse that.
    fn forget(&mut self, master: usize) -> &mut Self {
        self.add(&format!(
            "run = 'CLUSTER FORGET {{id:{}}}'\non = 'all'",
            name(master)
        ))
    }
}

fn names(nodes: &[usize]) -> String {
    let names: Vec<_> = nodes.iter().copied().map(name).collect();
    names.join(",")
}

/// The keys of a step. The node is back well within the node-timeout.
pub(crate) fn quick_restart(node: usize) -> String {
    format!("crash = '{}'\nrestart-after = '500ms'", name(node))
}

/// A command that writes so many keys with this prefix.
pub(crate) fn write_keys(prefix: &str, count: usize) -> String {
    format!("EVAL \"for i = 1, {count} do redis.call('SET', KEYS[1] .. i, 'x') end\" 1 {prefix}")
}

impl Damage {
    pub(crate) fn draw(dice: &mut Dice, design: &Design) -> Self {
        if dice.one_in(4) {
            return Self::None;
        }
        if design.setting("maxmemory").is_some() && dice.one_in(3) {
            return Self::FullMemory;
        }
        dice.pick(&[
            Self::DeadMaster,
            Self::DeadMaster,
            Self::TwoDeadMasters,
            Self::DeadShard,
            Self::DeadReplica,
            Self::DeadReplica,
            Self::LinkDown(Length::Brief),
            Self::LinkDown(Length::BeyondValidity),
            Self::LinkSilent,
            Self::DeadMasterAfterLinkDown(Length::Brief),
            Self::DeadMasterAfterLinkDown(Length::BeyondValidity),
            Self::RestartedReplica,
            Self::DeadMasterAndRestartedReplica,
            Self::RestartedMaster,
            Self::RestartedMaster,
            Self::OpenSlot,
            Self::ForgottenMaster,
            Self::ForgottenDeadMaster,
            Self::CutOffMaster,
            Self::CutOffShard,
            Self::CutOffReplica,
            Self::MastersApart,
            Self::ReplicaApartFromMaster,
        ])
    }

    pub(crate) fn steps(self, design: &Design) -> Steps {
        let shard = design.built(0);
        let (master, replica, tag) = (shard.master, shard.replicas[0], &shard.tag);
        let mut steps = Steps {
            text: String::new(),
            end_ms: BEGINS_MS,
        };
        match self {
            Self::None => &mut steps,
            Self::DeadMaster => steps.kill(&[master]),
            Self::TwoDeadMasters => steps.kill(&[master, design.built(1).master]),
            Self::DeadShard => steps.kill(&shard.replicas).kill(&[master]),
            Self::DeadReplica => steps.kill(&[replica]),
            Self::LinkDown(length) => steps.close_link(design, length),
            Self::LinkSilent => steps.block_link(design).wait(15_000),
            Self::DeadMasterAfterLinkDown(length) => {
                steps.close_link(design, length).kill(&[master])
            }
            Self::RestartedReplica => steps.add(&quick_restart(replica)).wait(600),
            Self::DeadMasterAndRestartedReplica => {
                steps.kill(&[master]).add(&quick_restart(replica)).wait(600)
            }
            Self::RestartedMaster => steps
                .add(&quick_restart(master))
                .wait(10_000)
                .add(&run(master, &write_keys(&format!("{tag}later"), 10))),
            Self::OpenSlot => steps.open_slot(design),
            Self::ForgottenMaster => steps.forget(master),
            Self::ForgottenDeadMaster => steps.kill(&[master]).forget(master),
            Self::CutOffMaster | Self::CutOffShard | Self::CutOffReplica => {
                steps.partition(design, &names(&self.cut_off(design)), "rest")
            }
            Self::ReplicaApartFromMaster => steps.partition(design, &name(replica), &name(master)),
            Self::MastersApart => {
                steps.partition(design, &name(master), &name(design.built(1).master))
            }
            Self::FullMemory => steps.add(&run(master, &format!("SETRANGE {tag}large 9000000 x"))),
        };
        steps
    }

    /// The nodes that clients do not reach. The operator still does.
    pub(crate) fn cut_off(self, design: &Design) -> Vec<usize> {
        let shard = design.built(0);
        let mut nodes = Vec::new();
        if matches!(self, Self::CutOffMaster | Self::CutOffShard) {
            nodes.push(shard.master);
        }
        if self == Self::CutOffReplica {
            nodes.push(shard.replicas[0]);
        }
        if self == Self::CutOffShard {
            nodes.extend(shard.replicas);
        }
        nodes
    }

    /// Whether nothing passes on a replication link that both ends call up.
    pub(crate) const fn silences_link(self) -> bool {
        matches!(self, Self::LinkSilent | Self::ReplicaApartFromMaster)
    }

    /// Whether the nodes that run have different views for a long time.
    pub(crate) const fn splits_views(self) -> bool {
        matches!(
            self,
            Self::ForgottenMaster
                | Self::ForgottenDeadMaster
                | Self::CutOffMaster
                | Self::CutOffShard
                | Self::CutOffReplica
                | Self::MastersApart
                | Self::ReplicaApartFromMaster
        )
    }

    /// Whether no reply can show that it will last: a network can heal, and clients can delete keys.
    pub(crate) const fn may_pass(self) -> bool {
        self.splits_views()
            || matches!(
                self,
                Self::LinkDown(_) | Self::LinkSilent | Self::FullMemory
            )
    }
}
