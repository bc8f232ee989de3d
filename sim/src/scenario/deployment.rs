//! What runs the nodes: hosts, and the supervisors that start, probe and replace their processes.
//!
//! Kubernetes and systemd differ in their defaults, and in that a pod can be replaced. So one type describes both.

use std::collections::BTreeMap;

use super::{CrashKind, NodeChange, StepAction};

const SECOND_US: u64 = 1_000_000;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Deployment {
    pub hosts: Vec<Host>,
    /// By node, an index into [`Self::hosts`]. Empty if the drill names no host.
    pub host_of: Vec<Option<usize>>,
    pub supervisors: Vec<Supervisor>,
    pub budgets: Vec<Budget>,
    /// What a node loses each time that a fault ends its process: `files` and `address` of `[next-start]`.
    pub next_start: NodeChange,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Host {
    pub name: String,
    /// Index into [`super::Cluster::zones`].
    pub zone: usize,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Supervisor {
    pub kind: Kind,
    pub name: String,
    /// Indexes into [`super::Cluster::nodes`], in the order of the numbers of their pods.
    pub nodes: Vec<usize>,
    pub names: Names,
    pub owner: Option<Owner>,
    pub not_simulated: Vec<NotSimulated>,
    /// Whether a new revision waits until somebody deletes the pods.
    pub is_on_delete: bool,
    /// `OrderedReady`: a pod is created only if those before it are ready.
    pub is_ordered: bool,
    /// A rolling update leaves so many of the first pods alone.
    pub partition: usize,
    pub template: Template,
    pub revisions: BTreeMap<String, Template>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// It starts a process again in the same place, as systemd and Docker do.
    Process,
    /// Pods of another controller. Their kubelet restarts them, but we do not know how they are replaced.
    Pod,
    StatefulSet,
}

/// What writes the manifest of the pods, and so undoes a patch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Owner {
    Helm,
    /// The kind of its resource, such as `RedisCluster`.
    Operator(String),
}

/// A part of the real deployment that the simulation lacks. It changes no run; a rehearsal names it beside the results.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NotSimulated {
    Operator,
    /// It may repair `nodes.conf`, or join the cluster.
    StartScript,
    /// Another container that may send commands to the server.
    Sidecar,
    SidecarProxy,
    /// What a `preStop` does besides a failover or a sleep.
    HookScript,
    /// The data outlives `nodes.conf`. In the simulation, both end together.
    DataKept,
    /// `nodes.conf` outlives the data.
    IdKept,
    /// A pod can leave the host that has its files.
    HostPath,
    /// A rolling update with `maxUnavailable` above 1.
    ParallelUpdate,
    /// A rule for the scheduler about other labels than hosts and zones.
    PlacementRule,
    /// A budget with `AlwaysAllow`.
    UnreadyEviction,
}

/// What only commands for people need.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Names {
    pub namespace: Option<String>,
    pub container: Option<String>,
    /// The labels that select its pods, as `app=redis,set=redis`.
    pub labels: Option<String>,
    pub cli: Option<String>,
    /// A variable of the environment, or a path in the container.
    pub password_from: Option<String>,
}

/// How each node of a supervisor is run. A pod keeps the template with which it was created.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Template {
    pub restart: Restart,
    /// It doubles with each restart, up to the longest one.
    pub back_off_us: u64,
    pub longest_back_off_us: u64,
    /// From the start of `pre_stop` to `SIGKILL`.
    pub grace_us: u64,
    pub pre_stop: PreStop,
    pub sigterm: Sigterm,
    /// From the end of a pod to the start of the next one.
    pub starts_in_us: u64,
    pub min_ready_us: u64,
    pub volume: Volume,
    pub address: Address,
    pub spread: Spread,
    pub hard_spread: HardSpread,
    /// With a hard spread, how many more pods a host or zone may have than the emptiest one.
    pub max_skew: usize,
    pub liveness: Option<Probe>,
    pub readiness: Option<Probe>,
    pub startup: Option<Probe>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Restart {
    Always,
    OnFailure,
    Never,
}

/// What happens before `SIGTERM`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PreStop {
    None,
    /// A master sends `CLUSTER FAILOVER` to its first replica that is online, and waits until it is a replica itself.
    Failover,
    /// In µs.
    Sleep(u64),
}

/// Whether the supervisor's `SIGTERM` reaches the server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sigterm {
    Delivered,
    /// Process 1 is a shell without a trap. The server runs on until `SIGKILL`.
    Ignored,
}

/// The address of a new pod.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Address {
    New,
    /// That of its host: `hostNetwork`. The pods of a set have the same port, so a host takes only one.
    Host,
    /// That of the old pod, as with a Service for each pod.
    Kept,
}

/// `DoNotSchedule`. A host that is cordoned or lost still counts, so a pod may have to wait for it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HardSpread {
    None,
    Hosts,
    Zones,
    Both,
}

/// Where the files of a node are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Volume {
    /// They follow the pod to any host.
    Network,
    /// They follow it within its zone.
    Zonal,
    /// They bind it to its host.
    Local,
    /// They end with the pod: `emptyDir`.
    Pod,
    /// They end with the process.
    None,
}

/// Which host a new pod gets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Spread {
    /// The one that it has left, if it can.
    None,
    /// One with the fewest pods of its set.
    Even,
    /// Only one without a pod of its set.
    Apart,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Probe {
    /// All of them must hold.
    pub checks: Vec<Check>,
    pub initial_delay_us: u64,
    pub period_us: u64,
    pub timeout_us: u64,
    /// So many in a row change the result.
    pub failures: u32,
    pub successes: u32,
    /// Replaces that of the template when this probe stops the process.
    pub grace_us: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Check {
    /// The port accepts a connection. The kernel does that for a process that is paused, too.
    Tcp,
    /// `PING` gets any reply, also `LOADING`.
    Answer,
    /// `PING` gets `PONG`.
    Ping,
    /// It is a master, or a replica whose link is up.
    InSync,
    /// `INFO` or `CLUSTER INFO` has this line.
    Line(String),
}

/// A `PodDisruptionBudget`. It limits evictions, and nothing else.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Budget {
    pub name: String,
    pub nodes: Vec<usize>,
    pub max_unavailable: usize,
}

impl Deployment {
    /// Adds [`Self::next_start`] to the action of a step or of the weather.
    pub fn apply_next_start(&self, action: &mut StepAction) {
        if let StepAction::Crash { change, .. } | StepAction::Restart { change, .. } = action {
            change.empty_disk |= self.next_start.empty_disk;
            change.new_address |= self.next_start.new_address;
        }
    }

    /// Whether a kubelet ends this fault, whatever length the drill gives it. The cluster has so many nodes.
    #[must_use]
    pub fn kubelet_undoes(&self, action: &StepAction, nodes: usize) -> bool {
        let sets = self.supervisors.iter();
        let restarting =
            sets.filter(|set| set.kind.has_kubelet() && set.template.restart == Restart::Always);
        matches!(
            action,
            StepAction::Crash {
                how: CrashKind::Kill | CrashKind::Shutdown,
                ..
            }
        ) && restarting.map(|set| set.nodes.len()).sum::<usize>() >= nodes.max(1)
    }

    #[must_use]
    pub fn supervisor_of(&self, node: usize) -> Option<&Supervisor> {
        self.supervisors.iter().find(|it| it.nodes.contains(&node))
    }

    pub fn stateful_sets(&self) -> impl Iterator<Item = &Supervisor> {
        let all = self.supervisors.iter();
        all.filter(|it| it.kind == Kind::StatefulSet)
    }

    #[must_use]
    pub fn has_pods(&self) -> bool {
        self.stateful_sets().next().is_some()
    }

    /// `None` if the node is no pod.
    #[must_use]
    pub fn stateful_set_of(&self, node: usize) -> Option<&Supervisor> {
        self.stateful_sets().find(|it| it.nodes.contains(&node))
    }

    /// The host of a node when the drill begins.
    #[must_use]
    pub fn host(&self, node: usize) -> Option<&Host> {
        self.hosts.get((*self.host_of.get(node)?)?)
    }
}

impl Supervisor {
    /// The name of the pod of a node. A node that is not named after its pod has that of its position.
    #[must_use]
    pub fn pod_name(&self, node: usize, node_name: &str) -> String {
        let rest = node_name.strip_prefix(&self.name);
        let number = rest.and_then(|it| it.strip_prefix('-')?.parse().ok());
        let position = self.nodes.iter().position(|it| *it == node);
        format!("{}-{}", self.name, number.or(position).unwrap_or(0))
    }
}

impl Kind {
    #[must_use]
    pub const fn has_kubelet(self) -> bool {
        matches!(self, Self::Pod | Self::StatefulSet)
    }
}

impl NotSimulated {
    pub const ALL: [Self; 11] = [
        Self::Operator,
        Self::StartScript,
        Self::Sidecar,
        Self::SidecarProxy,
        Self::HookScript,
        Self::DataKept,
        Self::IdKept,
        Self::HostPath,
        Self::ParallelUpdate,
        Self::PlacementRule,
        Self::UnreadyEviction,
    ];

    /// As a drill writes it.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Operator => "operator",
            Self::StartScript => "start-script",
            Self::Sidecar => "sidecar",
            Self::SidecarProxy => "sidecar-proxy",
            Self::HookScript => "hook-script",
            Self::DataKept => "data-kept",
            Self::IdKept => "id-kept",
            Self::HostPath => "host-path",
            Self::ParallelUpdate => "parallel-update",
            Self::PlacementRule => "placement-rule",
            Self::UnreadyEviction => "unready-eviction",
        }
    }
}

impl Volume {
    pub const ALL: [Self; 5] = [
        Self::Zonal,
        Self::Network,
        Self::Local,
        Self::Pod,
        Self::None,
    ];

    /// As a drill writes it.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            Self::Zonal => "zonal",
            Self::Network => "network",
            Self::Local => "local",
            Self::Pod => "pod",
            Self::None => "none",
        }
    }
}

impl Template {
    /// The defaults of systemd, or those of Kubernetes.
    #[must_use]
    pub const fn of(kind: Kind) -> Self {
        let (back_off_us, longest_back_off_us, grace_us, volume) = match kind {
            Kind::Process => (100_000, 100_000, 90 * SECOND_US, Volume::Local),
            Kind::Pod | Kind::StatefulSet => (
                10 * SECOND_US,
                300 * SECOND_US,
                30 * SECOND_US,
                Volume::Zonal,
            ),
        };
        Self {
            restart: Restart::Always,
            back_off_us,
            longest_back_off_us,
            grace_us,
            pre_stop: PreStop::None,
            sigterm: Sigterm::Delivered,
            starts_in_us: 8 * SECOND_US,
            min_ready_us: 0,
            volume,
            address: Address::New,
            spread: Spread::None,
            hard_spread: HardSpread::None,
            max_skew: 1,
            liveness: None,
            readiness: None,
            startup: None,
        }
    }
}

impl Probe {
    /// With the defaults of Kubernetes.
    #[must_use]
    pub const fn new(checks: Vec<Check>) -> Self {
        Self {
            checks,
            initial_delay_us: 0,
            period_us: 10 * SECOND_US,
            timeout_us: SECOND_US,
            failures: 3,
            successes: 1,
            grace_us: None,
        }
    }
}

impl Check {
    /// As a drill writes it.
    #[must_use]
    pub fn word(&self) -> &str {
        match self {
            Self::Tcp => "tcp",
            Self::Answer => "answer",
            Self::Ping => "ping",
            Self::InSync => "in-sync",
            Self::Line(line) => line,
        }
    }
}
