//! The keys of a drill that may be unknown, with the values that a rehearsal tries.

use super::logins::{FAILS_AFTER_FAILOVER, FAILS_AFTER_RESTART, WORKS};

/// Something about a real cluster that a key of the drill says.
#[derive(PartialEq, Eq, Debug)]
pub struct Fact {
    /// The table at the top of the drill, then the end of the path. A node or a revision may stand between them.
    pub key: &'static str,
    /// Completes "It is unknown ...".
    pub question: &'static str,
    /// Each with a clause that completes "if ...", from the best one to the worst.
    pub values: &'static [(&'static str, &'static str)],
    pub assumed: Assumed,
    pub tried: Tried,
    /// The command that shows it. `{address}`, `{pod}` and `{kubectl}` stand for those of the cluster.
    pub command: &'static str,
}

/// What a run takes for a plain `"unknown"`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Assumed {
    /// This is the default of the key, so the drill runs as without it.
    Default(&'static str),
    Value(&'static str),
    /// The next start has the value that runs now.
    AsRunning,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tried {
    /// Each value by itself, and also with the best and the worst values of the other facts.
    WithOthers,
    /// Its worst value would hide what other facts change. So it joins their worst values in a further case.
    Last,
    /// Each value by itself only, because none is the worst one.
    Alone,
    /// A number without a worst value. The results hold for the assumed one, and decide no limit.
    Never,
}

const INFO: &str = "redis-cli --cluster call {address} INFO";
const CONFIG_GET: &str = "redis-cli --cluster call {address} CONFIG GET '*'";
const CONFIG_FILE: &str = "grep -v '^#' redis.conf   # and the arguments of the server";
const POD: &str = "{kubectl} get pod {pod} -o yaml";

impl Fact {
    /// Whether an import of a running cluster asks for it.
    pub fn is_asked_for(&self) -> bool {
        [INFO, CONFIG_GET].contains(&self.command)
    }
}

/// Any other directive, if the drill lists its possible values.
pub(super) const RUNNING: Fact = Fact {
    key: "config",
    question: "which value the nodes run with",
    values: &[],
    assumed: Assumed::AsRunning,
    tried: Tried::Alone,
    command: CONFIG_GET,
};

pub(super) const AT_NEXT_START: Fact = Fact {
    key: "next-start",
    question: "which value the next start has",
    command: CONFIG_FILE,
    ..RUNNING
};

pub(super) const FACTS: &[Fact] = &[
    Fact {
        key: "engine",
        question: "which version the servers have",
        values: &[
            ("valkey-9.1", "the servers are Valkey 9.1"),
            ("redis-7.0", "the servers are Redis 7.0"),
        ],
        assumed: Assumed::Default("redis-7.0"),
        tried: Tried::Alone,
        command: INFO,
    },
    Fact {
        key: "config.cluster-node-timeout",
        question: "how long cluster-node-timeout is",
        values: &[("15000", "cluster-node-timeout is 15 s")],
        assumed: Assumed::Default("15000"),
        tried: Tried::Never,
        command: CONFIG_GET,
    },
    Fact {
        key: "config.appendonly",
        question: "whether the nodes write an append-only file",
        values: &[("yes", "appendonly is on"), ("no", "appendonly is off")],
        assumed: Assumed::Default("no"),
        tried: Tried::WithOthers,
        command: INFO,
    },
    Fact {
        key: "config.appendfsync",
        question: "how often the append-only file is synced",
        values: &[
            ("everysec", "appendfsync is everysec"),
            ("no", "appendfsync is no"),
        ],
        assumed: Assumed::Default("everysec"),
        tried: Tried::Last,
        command: CONFIG_GET,
    },
    Fact {
        key: "config.save",
        question: "whether the nodes save snapshots",
        values: &[
            ("3600 1 300 100 60 10000", "the nodes save snapshots"),
            ("", "the nodes save no snapshots"),
        ],
        assumed: Assumed::Default(""),
        tried: Tried::Last,
        command: CONFIG_GET,
    },
    Fact {
        key: "config.min-replicas-to-write",
        question: "whether a master refuses writes without a replica",
        values: &[
            ("0", "min-replicas-to-write is 0"),
            ("1", "min-replicas-to-write is 1"),
        ],
        assumed: Assumed::Default("0"),
        tried: Tried::Alone,
        command: CONFIG_GET,
    },
    Fact {
        key: "cluster.replicas-have-data",
        question: "whether the replicas have the data of their masters",
        values: &[
            ("yes", "the replicas are in sync"),
            ("no", "the replicas have never synced"),
        ],
        assumed: Assumed::Default("yes"),
        tried: Tried::Last,
        command: INFO,
    },
    Fact {
        key: "cluster.replica-login",
        question: "whether each node has the right masterauth",
        values: &[
            (WORKS, "each node has the right masterauth"),
            (FAILS_AFTER_FAILOVER, "the masters lack masterauth"),
            (FAILS_AFTER_RESTART, "a node cannot log in after a restart"),
        ],
        assumed: Assumed::Default(WORKS),
        tried: Tried::Alone,
        command: CONFIG_GET,
    },
    Fact {
        key: "next-start.appendonly",
        question: "whether a node has the same appendonly after a restart",
        values: &[
            ("yes", "each node next starts with appendonly yes"),
            ("no", "a node starts with appendonly no"),
        ],
        assumed: Assumed::AsRunning,
        tried: Tried::Last,
        command: CONFIG_FILE,
    },
    Fact {
        key: "next-start.files",
        question: "whether the files of a node survive its restart",
        values: &[
            ("kept", "a node restarts with its files"),
            ("lost", "a node restarts without its files"),
        ],
        assumed: Assumed::Default("kept"),
        tried: Tried::WithOthers,
        command: "findmnt --target DIR   # where a node runs; CONFIG GET dir shows DIR",
    },
    Fact {
        key: "next-start.address",
        question: "whether a node keeps its address when it restarts",
        values: &[
            ("same", "a node restarts with its address"),
            ("new", "a node restarts with a new address"),
        ],
        assumed: Assumed::Default("same"),
        tried: Tried::Alone,
        command: "hostname -i   # where a replica runs, before and after its restart",
    },
    Fact {
        key: "supervisor.volume",
        question: "what happens to the files of a pod",
        values: &[
            ("network", "the files follow a pod to any host"),
            ("zonal", "the files follow a pod within its zone"),
            ("local", "the files bind a pod to its host"),
            ("pod", "the files end with the pod"),
            ("none", "the files end with the process"),
        ],
        assumed: Assumed::Value("zonal"),
        tried: Tried::WithOthers,
        command: "{kubectl} get pods,statefulsets,configmaps,pvc,pv,pdb,nodes -o yaml",
    },
    Fact {
        key: "supervisor.pre-stop",
        question: "whether the preStop hook fails over",
        values: &[
            ("failover", "the hook fails over"),
            ("none", "the hook does nothing"),
        ],
        assumed: Assumed::Value("none"),
        tried: Tried::WithOthers,
        command: POD,
    },
    Fact {
        key: "supervisor.sigterm",
        question: "whether SIGTERM reaches the server",
        values: &[
            ("delivered", "the server gets SIGTERM"),
            ("ignored", "the server never gets SIGTERM"),
        ],
        assumed: Assumed::Value("delivered"),
        tried: Tried::WithOthers,
        command: "{kubectl} exec {pod} -- cat /proc/1/comm   # the server, or a shell?",
    },
    Fact {
        key: "supervisor.pod-address",
        question: "whether a new pod has the address of the old one",
        values: &[
            ("kept", "a new pod keeps the address"),
            ("host", "a pod has the address of its host"),
            ("new", "a new pod has a new address"),
        ],
        assumed: Assumed::Value("new"),
        tried: Tried::Alone,
        command: "{kubectl} get pods,services -o wide   # compare with CLUSTER NODES",
    },
    Fact {
        key: "supervisor.hard-spread",
        question: "whether a spread can leave a pod without a host",
        values: &[
            ("none", "no spread holds a pod back"),
            ("zones", "pods must be spread over zones"),
            ("hosts", "pods must be spread over hosts"),
            ("both", "pods must be spread over hosts and zones"),
        ],
        assumed: Assumed::Value("none"),
        tried: Tried::Alone,
        command: POD,
    },
    Fact {
        key: "supervisor.start-order",
        question: "whether a pod waits for those before it",
        values: &[
            ("parallel", "pods start in parallel"),
            ("ordered", "pods start in order"),
        ],
        assumed: Assumed::Value("ordered"),
        tried: Tried::Alone,
        command: "{kubectl} get statefulsets -o yaml",
    },
    Fact {
        key: "supervisor.liveness.check",
        question: "what the liveness probe checks",
        values: &[
            ("answer", "the liveness probe accepts any reply"),
            ("ping", "the liveness probe needs PONG"),
            (
                "cluster_state:ok",
                "the liveness probe needs cluster_state:ok",
            ),
        ],
        assumed: Assumed::Value("ping"),
        tried: Tried::WithOthers,
        command: POD,
    },
    Fact {
        key: "supervisor.readiness.check",
        question: "what the readiness probe checks",
        values: &[
            ("in-sync", "the readiness probe waits for the sync"),
            ("answer", "the readiness probe accepts any reply"),
        ],
        assumed: Assumed::Value("answer"),
        tried: Tried::WithOthers,
        command: POD,
    },
    Fact {
        key: "supervisor.startup.check",
        question: "what the startup probe checks",
        values: &[
            ("ping", "the startup probe needs PONG"),
            ("answer", "the startup probe accepts any reply"),
        ],
        assumed: Assumed::Value("answer"),
        tried: Tried::WithOthers,
        command: POD,
    },
];
