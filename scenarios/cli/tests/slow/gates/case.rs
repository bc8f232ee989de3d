//! A drill whose harm follows from the protocol, so that we know without a run that it must fail.

use redrill_testing::Dice;

/// It writes one key, and takes a long pause when no node accepts that.
pub(super) const PROGRAM: &str = r#"
import os, signal, socket, time

def is_written(address):
    host, port = address.rsplit(":", 1)
    try:
        with socket.create_connection((host, int(port)), 0.3) as link:
            link.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n")
            return link.recv(100) == b"+OK\r\n"
    except OSError:
        return False

def work(seconds, pause):
    nodes, end = os.environ["REDRILL_NODES"].replace(",", " ").split(), time.time() + seconds
    while time.time() < end:
        master = next(filter(is_written, nodes), None)
        nodes.sort(key=lambda node: node != master)
        time.sleep(0.2 if master else pause)

if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    work(3600, 10)
"#;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Harm {
    /// A failover takes at least the node-timeout, and the limit is below that.
    SlowFailover,
    /// A master without persistence is back before its failover.
    EmptyRestart,
    /// A master takes the writes of the clients for a node-timeout, and is then replaced.
    SplitBrain,
    /// The cluster meets the limit, but [`PROGRAM`] does not.
    LateProgram,
}

#[derive(Clone, Debug)]
pub(super) struct Limit {
    pub(super) measure: &'static str,
    pub(super) value: String,
}

#[derive(Debug)]
pub(super) struct Case {
    pub(super) harm: Harm,
    pub(super) seed: u64,
    pub(super) engine: &'static str,
    pub(super) masters: u64,
    pub(super) node_timeout_ms: u64,
    /// `None`: the default for lost writes.
    pub(super) limit: Option<Limit>,
    at_ms: u64,
}

impl Case {
    pub(super) fn draw(number: u64) -> Self {
        const HARMS: [Harm; 3] = [Harm::SlowFailover, Harm::EmptyRestart, Harm::SplitBrain];
        let mut dice = Dice::new(number);
        // A drill with a program takes as long as thirty others.
        let harm = if number % 128 == 3 {
            Harm::LateProgram
        } else {
            HARMS[number as usize % HARMS.len()]
        };
        let node_timeout_ms = match harm {
            Harm::LateProgram => 1000 + dice.number_below(500),
            Harm::SlowFailover | Harm::EmptyRestart | Harm::SplitBrain => {
                4000 + dice.number_below(3000)
            }
        };
        Self {
            harm,
            seed: dice.number_below(1000),
            engine: dice.pick(&[
                "redis-6.2",
                "redis-7.0",
                "redis-8.8",
                "valkey-8.1",
                "valkey-9.1",
            ]),
            masters: 3 + dice.number_below(3),
            node_timeout_ms,
            limit: Self::draw_limit(harm, node_timeout_ms, &mut dice),
            at_ms: 3000 + dice.number_below(2000),
        }
    }

    fn draw_limit(harm: Harm, node_timeout_ms: u64, dice: &mut Dice) -> Option<Limit> {
        let (measure, bound) = match harm {
            Harm::SlowFailover => (
                dice.pick(&["write-gap", "read-gap", "coverage-gap", "failover-time"]),
                format!("{}ms", 2500 + dice.number_below(node_timeout_ms - 3000)),
            ),
            Harm::LateProgram => ("write-gap", format!("{}ms", 6000 + dice.number_below(500))),
            Harm::EmptyRestart | Harm::SplitBrain => match dice.below(4) {
                0 => ("lost-acked-writes", dice.number_below(3).max(1).to_string()),
                1 => ("loss", format!("{}ms", 100 + dice.number_below(2000))),
                _ => return None,
            },
        };
        let value = format!("max {} {bound}", dice.pick(&["<", "<="]));
        Some(Limit { measure, value })
    }

    pub(super) fn duration_s(&self) -> u64 {
        if self.harm == Harm::LateProgram {
            17
        } else {
            22
        }
    }

    /// The keys of the cluster, with this node-timeout.
    pub(super) fn cluster(&self, node_timeout_ms: u64) -> String {
        let Self {
            engine, masters, ..
        } = self;
        format!(
            "engine = '{engine}'\ncluster.masters = {masters}\ncluster.zones = ['a', 'b', 'c']\n\
             config.cluster-node-timeout = {node_timeout_ms}\nconfig.save = ''\n"
        )
    }

    /// All keys except the cluster and the limit.
    pub(super) fn steps(&self) -> String {
        let fault = match self.harm {
            Harm::SlowFailover | Harm::LateProgram => "crash = 'master-of:key:k'",
            Harm::EmptyRestart => "crash = 'master-of:key:k'\nrestart-after = '200ms'",
            Harm::SplitBrain => "partition = [['master-of:key:k', 'clients'], 'rest']\nfor = '14s'",
        };
        format!(
            "duration = '{}s'\nworkload.clients = {{ count = 2, rate = '60/s' }}\n[[step]]\nat = '{}ms'\n{fault}\n",
            self.duration_s(),
            self.at_ms
        )
    }

    /// The line of the drill that has its limit.
    pub(super) fn limit_line(&self) -> String {
        let line = |limit: &Limit| format!("expect.{} = '{}'\n", limit.measure, limit.value);
        self.limit.as_ref().map(line).unwrap_or_default()
    }

    /// What a failure for the right reason says.
    pub(super) fn reason(&self) -> String {
        let text = |limit: &Limit| format!("{} {}", limit.measure, limit.value);
        self.limit
            .as_ref()
            .map_or_else(|| "A normal failover loses".to_owned(), text)
    }
}
