//! What the director can do to real servers.

use redrill_node::{CommandLine, Reply, Word, write_digest_of};

use super::host::{Host, Running};
use super::observer::is;
use super::{RealWorld, folder_error};
use crate::client::WrittenKey;
use crate::director::status::NodeStatus;
use crate::director::world::{CommandId, KeyReply, KeyRequest, World};
use crate::log::trace::{ClientNumber, NodeNumber, ProcessChange};
use crate::machine::disk::HostDisk;
use crate::machine::network::{FaultNumber, Network};
use crate::scenario::{CrashKind, NodeChange};

impl RealWorld<'_> {
    fn server(&self, node: NodeNumber) -> Option<&Running> {
        self.hosts[usize::from(node)].server.as_ref()
    }

    fn host(&mut self, node: NodeNumber) -> &mut Host {
        &mut self.hosts[usize::from(node)]
    }

    fn on_server(&mut self, node: NodeNumber, work: impl FnOnce(&mut Running)) {
        self.host(node).server.as_mut().map(work);
    }

    /// The director uses two commands that not every server has.
    fn translate(&mut self, node: NodeNumber, command: CommandLine) -> CommandLine {
        let words = |text: &str| {
            text.split(' ')
                .map(|it| Word::copy_from_slice(it.as_bytes()))
                .collect::<Vec<_>>()
        };
        if is(&command, &["DEBUG", "RESYNC"]) {
            self.on_server(node, |server| {
                server.traffic.forgets_history = server.observer.is_replica()
            });
            return words("CLIENT KILL TYPE master").into();
        }
        let engine = self.host(node).config.engine;
        let is_redis_6 = self
            .run
            .servers
            .of(engine)
            .is_some_and(|it| super::config::is_redis_6(it.build.engine));
        if !is_redis_6 || !is(&command, &["CLUSTER", "ADDSLOTSRANGE"]) {
            return command;
        }
        let number = |word: &Word| String::from_utf8_lossy(word).parse::<u16>().unwrap_or(0);
        let (ranges, _) = command[2..].as_chunks();
        let slots = ranges
            .iter()
            .flat_map(|[first, last]| number(first)..=number(last));
        let slots = slots.map(|slot| Word::from(slot.to_string().into_bytes()));
        words("CLUSTER ADDSLOTS").into_iter().chain(slots).collect()
    }
}

impl World for RealWorld<'_> {
    fn look(&self, node: NodeNumber, look: &mut dyn FnMut(&dyn NodeStatus)) -> bool {
        let status = self.server(node).and_then(|it| it.status.as_ref());
        status.map(|status| look(status)).is_some()
    }

    fn read(&mut self, node: NodeNumber, key: &WrittenKey, request: KeyRequest) -> KeyReply {
        if !self.answers(node) {
            return KeyReply::Silent;
        }
        let get: &[&[u8]] = &[b"GET", &key.key];
        let asking: &[&[u8]] = &[b"ASKING"];
        let reply = self.on_host(node, |host, run| {
            host.ask(run, |questions, _, history| {
                let mut replies = match request {
                    KeyRequest::Get => questions.ask(&[get])?,
                    KeyRequest::Asking => questions.ask(&[asking, get])?,
                    KeyRequest::Stored => {
                        match questions.value_digests([&key.key].into_iter())?.pop()? {
                            0 => return Some(KeyReply::Found(None)),
                            digest => {
                                return Some(KeyReply::Found(Some(
                                    history.write_of(&key.key, digest)?,
                                )));
                            }
                        }
                    }
                };
                Some(match replies.pop()? {
                    Reply::Bulk(value) => {
                        KeyReply::Found(Some(write_digest_of(key.digest, &value)))
                    }
                    Reply::Error(text) => KeyReply::Error(text.into_owned()),
                    _ => KeyReply::Found(None),
                })
            })
        });
        reply.flatten().flatten().unwrap_or(KeyReply::Silent)
    }

    fn answers(&self, node: NodeNumber) -> bool {
        self.server(node)
            .is_some_and(|it| !it.is_frozen && it.status.is_some() && it.kernel.can_be_asked())
    }

    fn change_node(&mut self, node: NodeNumber, change: NodeChange) {
        self.on_host(node, |host, run| {
            change.apply(&mut host.config);
            if change.new_address {
                let is_reused = run.scenario.addressing.reuses_after(change);
                run.net.sockets.leave_address(node, is_reused);
            }
            match change.empty_disk {
                true => host.folder.erase().map_err(folder_error),
                false => Ok(()),
            }
        });
    }

    fn edit_config(&mut self, node: NodeNumber, edit: &mut dyn FnMut(&mut redrill_node::Config)) {
        edit(&mut self.host(node).config);
    }

    fn start(&mut self, node: NodeNumber) {
        self.run.net.sockets.network.set_powered_off(node, false);
        self.on_host(node, Host::start);
    }

    fn prepare_kill(&mut self, node: NodeNumber) {
        self.on_host(node, |host, run| {
            host.record_last_packets(run);
            Ok(())
        });
    }

    fn crash(&mut self, node: NodeNumber, how: CrashKind) {
        self.read_counters(node);
        match how {
            CrashKind::Shutdown => {
                self.on_host(node, Host::record_last_data);
                return self.on_server(node, |server| server.kernel.terminate());
            }
            CrashKind::PowerOff => self.run.net.sockets.lose_power(node, self.run.now_us),
            CrashKind::Kill => {}
        }
        self.on_host(node, |host, run| host.kill(how, run));
    }

    fn runs(&self, node: NodeNumber) -> bool {
        self.server(node).is_some()
    }

    fn freeze(&mut self, node: NodeNumber) {
        self.on_server(node, |server| server.is_frozen = true);
    }

    fn thaw(&mut self, node: NodeNumber) {
        self.on_server(node, |server| {
            if std::mem::take(&mut server.is_frozen) {
                server.kernel.continued();
            }
        });
    }

    fn change_network(&mut self, change: &mut dyn FnMut(&mut Network)) {
        let (sockets, now_us) = (&mut self.run.net.sockets, self.run.now_us);
        sockets.update_all(now_us);
        change(&mut sockets.network);
        (self.run.recorder.borrow_mut()).contact(now_us, &sockets.network, self.numbers.nodes);
        self.pass_news();
    }

    fn jump_clock(&mut self, node: NodeNumber, by_ms: i64) {
        self.host(node).clock.jump(by_ms);
        self.on_server(node, |server| {
            server.kernel.jump_clock(by_ms);
            server.observer.clock_has_jumped();
        });
    }

    fn change_disk(&mut self, node: NodeNumber, change: &dyn Fn(&mut HostDisk)) {
        change(&mut self.host(node).folder.disk);
    }

    fn take_processor(&mut self, node: NodeNumber, fault: FaultNumber, share: Option<f64>) {
        self.host(node).processor.take(fault, share);
    }

    fn operate(&mut self, id: CommandId, node: NodeNumber, command: CommandLine, timeout_us: u64) {
        let command = self.translate(node, command);
        let commands = self.run.access.of_operator.before(command);
        let route = (self.numbers.operator(), node);
        (self.clients).operate(id, route, commands, timeout_us, &mut self.run.net);
    }

    fn tell(&mut self, id: CommandId, node: NodeNumber, command: CommandLine) -> bool {
        let (route, logins) = (
            (self.numbers.operator(), node),
            &self.run.access.of_operator,
        );
        (self.clients).tell(id, route, command, logins, &mut self.run.net)
    }

    fn start_clients(&mut self) {
        let run = (self.run.scenario, self.run.plan, self.numbers);
        (self.clients).start(run, &self.run.access.of_clients, &mut self.run.net);
        if let Err(why) = self.programs.start(&mut self.run) {
            self.failure = Some(why);
        }
    }

    fn set_load(&mut self, factor: f64) {
        self.clients.set_load(factor, &mut self.run.net);
    }

    fn clients_are_idle(&self) -> bool {
        self.clients.are_idle() && self.programs.have_ended()
    }

    fn change_program(&mut self, client: ClientNumber, change: ProcessChange) {
        self.run
            .net
            .change_power(self.numbers.client(client), change);
        if let Err(why) = self.programs.change(client, change, &mut self.run) {
            self.failure = Some(why);
        }
        self.pass_news();
    }

    fn end_programs(&mut self) {
        self.programs.end();
    }

    fn unfinished_programs(&mut self) -> Vec<(ClientNumber, String)> {
        self.programs.unfinished(&mut self.run)
    }

    fn take_written(&mut self) -> Vec<WrittenKey> {
        self.clients.take_written()
    }
}
