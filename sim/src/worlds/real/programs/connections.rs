//! Records the operations of a client's process, from what it writes to the nodes and reads from them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;

use crate::client::observed::{ClosedBy, Log, ObservedClient, ObservedConnection, what_waits};
use crate::log::recorder::Recorder;
use crate::log::trace::ClientNumber;
use crate::machine::network::Route;
use crate::worlds::real::Shared;
use crate::worlds::real::kernel::{Layer, ObjectId, Tap};

pub(super) struct Connections {
    client: ObservedClient,
    open: BTreeMap<ObjectId, ObservedConnection>,
    recorder: Rc<RefCell<Recorder>>,
    nodes: usize,
    pub(super) now_us: u64,
}

impl Connections {
    pub(super) fn new(client: ClientNumber, run: &Shared<'_>) -> Self {
        Self {
            client: ObservedClient::new(client),
            open: BTreeMap::new(),
            recorder: Rc::clone(&run.recorder),
            nodes: run.plan.nodes.len(),
            now_us: run.now_us,
        }
    }

    pub(super) fn what_waits(&self, run: &Shared<'_>) -> String {
        what_waits(
            self.open.values(),
            &self.recorder.borrow(),
            run.now_us,
            &run.scenario.cluster.nodes,
        )
    }

    fn observe(
        &mut self,
        object: ObjectId,
        observe: impl FnOnce(&mut ObservedConnection, &mut Log<'_>),
    ) {
        if let Some(connection) = self.open.get_mut(&object) {
            let mut log = Log {
                client: &mut self.client,
                recorder: &mut self.recorder.borrow_mut(),
                now_us: self.now_us,
            };
            observe(connection, &mut log);
        }
    }
}

/// Most TLS libraries do not show us their plain text, so we use it from none.
impl Tap for Connections {
    fn opened(&mut self, object: ObjectId, route: Route, _: SocketAddr, is_own: bool) {
        if !is_own {
            return;
        }
        let node = Some(route.acceptor).filter(|it| usize::from(*it) < self.nodes);
        let mut log = Log {
            client: &mut self.client,
            recorder: &mut self.recorder.borrow_mut(),
            now_us: self.now_us,
        };
        self.open
            .insert(object, ObservedConnection::new(node, &mut log));
    }

    fn read(&mut self, object: ObjectId, layer: Layer, bytes: &[u8], _: u64) {
        if layer == Layer::Socket {
            self.observe(object, |connection, log| connection.received(bytes, log));
        }
    }

    fn wrote(&mut self, object: ObjectId, layer: Layer, bytes: &[u8]) {
        if layer == Layer::Socket {
            self.observe(object, |connection, log| connection.sent(bytes, log));
        }
    }

    fn closed(&mut self, object: ObjectId, by: ClosedBy) {
        self.observe(object, |connection, log| connection.closed(by, log));
        self.open.remove(&object);
    }
}
