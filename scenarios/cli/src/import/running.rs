//! Asks a running cluster for its nodes, its settings and its load.

use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use redrill_node::Slot;
use redrill_operate::import::{
    AVAILABILITY_ZONE, HOST_SETTINGS, NodeAnswers, RunningNodes, settings,
};

use super::access::Access;
use super::connection::{self, Connection, Question};

/// The time between two replies to `INFO`, from which the write rate follows.
const MEASURED: Duration = Duration::from_secs(1);

/// How many nodes are asked at the same time.
const AT_ONCE: usize = 64;

/// How many questions are sent before their replies are read. Both must fit into the buffers of a socket.
const PIPELINED: usize = 512;

/// The output of `CLUSTER NODES` of one node.
///
/// # Errors
/// Why the node cannot be asked.
pub(super) fn nodes(address: &str, access: &Access) -> Result<String, String> {
    let mut connection = Connection::open(address, access)?;
    let reply = connection.ask(Question::ClusterNodes)?;
    Ok(reply.concat())
}

/// The nodes that let us in with this access.
pub(super) struct Nodes<'a>(pub(super) &'a Access);

impl RunningNodes for Nodes<'_> {
    fn answers(&mut self, addresses: &[String]) -> Vec<NodeAnswers> {
        at_once(addresses, |address| answer(address, self.0))
    }

    fn count_keys(&mut self, address: &str, slots: &[Slot]) -> Option<Vec<u64>> {
        let mut connection = Connection::open(address, self.0).ok()?;
        let mut answers = NodeAnswers::default();
        answers.set_info(&info(&mut connection).ok()?);
        let mut counts = vec![0; slots.len()];
        add_counts(&mut connection, slots, &mut counts)?;
        for (database, _) in answers.databases().filter(|(database, _)| *database > 0) {
            connection.ask(Question::Select(database)).ok()?;
            add_counts(&mut connection, slots, &mut counts)?;
        }
        Some(counts)
    }
}

/// The words of each reply to `SLOWLOG GET`; `None` if a node refuses it.
pub(super) fn slowlogs(addresses: &[String], access: &Access) -> Vec<Option<Vec<String>>> {
    at_once(addresses, |address| {
        let connection = Connection::open(address, access);
        let reply = connection.and_then(|mut connection| connection.ask(Question::Slowlog));
        reply.ok()
    })
}

fn at_once<T: Clone + Default + Send>(
    addresses: &[String],
    ask: impl Fn(&str) -> T + Sync,
) -> Vec<T> {
    let waiting = Mutex::new(addresses.iter().enumerate());
    let answers = Mutex::new(vec![T::default(); addresses.len()]);
    let next = || locked(&waiting).next();
    thread::scope(|scope| {
        for _ in 0..addresses.len().min(AT_ONCE) {
            scope.spawn(|| {
                while let Some((index, address)) = next() {
                    let answer = ask(address);
                    locked(&answers)[index] = answer;
                }
            });
        }
    });
    answers
        .into_inner()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}

/// Those of the selected database.
fn add_counts(connection: &mut Connection, slots: &[Slot], counts: &mut [u64]) -> Option<()> {
    for (slots, counts) in slots.chunks(PIPELINED).zip(counts.chunks_mut(PIPELINED)) {
        let questions = slots.iter().map(|slot| Question::CountKeysInSlot(*slot));
        for (reply, count) in connection.ask_all(questions).ok()?.iter().zip(counts) {
            *count = count.checked_add(reply.concat().parse().ok()?)?;
        }
    }
    Some(())
}

fn locked<T>(shared: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    shared
        .lock()
        .unwrap_or_else(std::sync::PoisonError::into_inner)
}

fn answer(address: &str, access: &Access) -> NodeAnswers {
    let mut answers = NodeAnswers::default();
    let asked = Connection::open(address, access).and_then(|mut connection| {
        // The load before our own questions.
        let started = Instant::now();
        let info = info(&mut connection);
        if let Ok(reply) = &info {
            answers.set_info(reply);
        }
        match connection.ask(Question::ClusterNodes) {
            Ok(reply) => answers.set_nodes(&reply.concat()),
            Err(refusal) => answers.is_busy = refusal.starts_with("BUSY"),
        }
        // Redis 6.2 lacks this command, and an ACL may forbid it.
        if answers.lists_silent_peer()
            && let Ok(words) = connection.ask(Question::ClusterShards)
        {
            answers.set_shards(&words);
        }
        read_settings(&mut connection, &mut answers);
        info?;
        measure_writes(&mut connection, &mut answers, started)?;
        answers.holds_back_probe = answers.key_to_probe().map(|key| {
            let probe = Connection::open(address, access)?;
            probe.holds_back(Question::Cardinality(&key), &mut connection)
        });
        Ok(())
    });
    answers.hangs = asked.is_err()
        && answers.number("uptime_in_seconds").is_none()
        && connection::hangs(address);
    answers.problems.extend(asked.err());
    answers
}

fn info(connection: &mut Connection) -> Result<String, String> {
    let reply = connection.ask(Question::Info);
    let reply = reply.map_err(|refused| format!("INFO was refused ({refused})"))?;
    Ok(reply.concat())
}

/// Stops at the first refusal: a server that renames `CONFIG` refuses all.
fn read_settings(connection: &mut Connection, answers: &mut NodeAnswers) {
    for name in settings().chain([AVAILABILITY_ZONE]).chain(HOST_SETTINGS) {
        match connection.ask(Question::ConfigGet(name)) {
            Ok(reply) => {
                if let [name, value] = &reply[..] {
                    // The settings keep a value that redrill does not know, for a warning.
                    let _ = answers.settings.set(name, value);
                }
            }
            Err(refused) => {
                // The rest repeats the command.
                let refused = refused.split(", with args").next().unwrap_or_default();
                answers
                    .problems
                    .push(format!("CONFIG GET was refused ({refused})"));
                return;
            }
        }
    }
}

/// Counts the keys that clients change on a master in about a second.
fn measure_writes(
    connection: &mut Connection,
    answers: &mut NodeAnswers,
    started: Instant,
) -> Result<(), String> {
    const CHANGES: &str = "rdb_changes_since_last_save";
    let Some(before) = answers.number(CHANGES).filter(|_| answers.is_master()) else {
        return Ok(());
    };
    thread::sleep(MEASURED.saturating_sub(started.elapsed()));
    let mut later = NodeAnswers::default();
    later.set_info(&info(connection)?);
    let seconds = started.elapsed().as_secs_f64();
    // The count starts again after a save.
    let changed = later
        .number(CHANGES)
        .map(|after| after - before)
        .filter(|it| *it >= 0.0);
    answers.writes_per_s = changed.map(|changed| changed / seconds);
    Ok(())
}
