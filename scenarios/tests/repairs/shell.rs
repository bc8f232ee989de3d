//! Runs the script of a repair in bash. Its `redis-cli`, `sleep` and `date` are functions that ask the simulated cluster.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use redrill_node::{SLOT_COUNT, Slot};

use crate::answer::Answer;
use crate::cluster::Cluster;
use crate::hands::Hands;
use crate::keys;

/// A request is one line of words with US between them. A reply ends with NUL, and its first character is the status.
const FUNCTIONS: &str = r#"
exec 8<&0 9>&1 </dev/null >"$OUTPUT" 2>&1
request() {
  { printf '%s\037' "${@//$'\n'/ }"; echo; } >&9
  IFS= read -r -d '' simulated <&8
  printf %s "${simulated:1}"
  return "${simulated:0:1}"
}
redis-cli() {
  if [ $# = 4 ] && [ "$1" = -h ]; then request pipe "$@" "$(tr '\n' '\036')"
  elif [ "${5-}" = --no-raw ]; then request quoted "$@" "$(tr '\n' '\036')"
  else request cli "$@"; fi
}
valkey-cli() { redis-cli "$@"; }
sleep() { request sleep "$1"; }
date() { request date; }
timeout() { shift; "$@"; }
"#;

/// The line of a script after which it only calls its functions.
const BEGIN: &str = "\nbegin \"$@\"\n";

/// These replace functions of the script. The operator sets its variables, and reads what it asks for.
const OPERATOR: &str = r#"
needs() { printf -v "$1" %s "$(request variable "$1")"; }
by_hand() { tell '  YOUR TURN:' "$@"; request by-hand "$label" "$*"; }
then_do() { tell "$@"; request by-hand end "$*"; }
"#;

const NEEDS_CONFIRMATION: i32 = 3;

/// Real servers take about 200 bytes for each command in a transaction. Near their limit, they then refuse it or evict keys.
const MOST_QUEUED: usize = 1000;

#[derive(Default)]
pub(crate) struct Pasted {
    pub(crate) has_stopped: bool,
    pub(crate) output: String,
    /// The slots whose keys the block has counted last.
    pub(crate) counted: Vec<Slot>,
    /// The requests that do more than read.
    pub(crate) changes: Vec<String>,
    /// Whether it has slept before its first change.
    pub(crate) has_waited_first: bool,
}

pub(crate) struct Terminal<'a, 'c, 'h> {
    cluster: &'a mut Cluster<'c>,
    hands: &'a mut Hands<'h>,
    answer: &'a Answer,
    is_memory_full: bool,
    pasted: Pasted,
    /// The last one that was the turn of the operator.
    last_step: Option<String>,
    /// Since the last change.
    slept_s: u64,
}

fn only_reads(request: &[&str]) -> bool {
    matches!(
        request,
        ["date" | "sleep" | "variable" | "pipe", ..]
            | ["cli", _, _, _, _, "INFO" | "PING" | "EVAL_RO", ..]
            | ["cli", _, _, _, _, "CONFIG", "GET", ..]
            | [
                "cli",
                _,
                _,
                _,
                _,
                "CLUSTER",
                "MYID" | "NODES" | "INFO" | "REPLICAS",
                ..
            ]
    )
}

impl<'a, 'c, 'h> Terminal<'a, 'c, 'h> {
    pub(crate) fn new(
        cluster: &'a mut Cluster<'c>,
        hands: &'a mut Hands<'h>,
        answer: &'a Answer,
        is_memory_full: bool,
    ) -> Self {
        Self {
            cluster,
            hands,
            answer,
            is_memory_full,
            pasted: Pasted::default(),
            last_step: None,
            slept_s: 0,
        }
    }

    /// The operator does what the script asks for, and confirms that.
    pub(crate) fn paste(mut self, block: &str) -> Pasted {
        assert!(block.contains(BEGIN), "this is no script: {block}");
        let folder = tempfile::tempdir().unwrap();
        let (mut options, mut confirmed) = (String::new(), Vec::new());
        loop {
            let script = block.replace(BEGIN, &format!("{OPERATOR}{options}{BEGIN}"));
            let code = self.run(&script, folder.path());
            let asked = self.last_step.take();
            let (Some(NEEDS_CONFIRMATION), Some(step)) = (code, asked) else {
                self.pasted.has_stopped = code != Some(0);
                return self.pasted;
            };
            assert!(!confirmed.contains(&step), "step {step} is asked for again");
            options = format!("set -- --done {step}");
            confirmed.push(step);
        }
    }

    /// Returns the exit code of one start of the script.
    fn run(&mut self, script: &str, folder: &Path) -> Option<i32> {
        std::fs::write(folder.join("lines"), format!("{FUNCTIONS}{script}")).unwrap();
        // A script ignores progress that is older than its file, so it must not know that we write it again.
        let mut bash = Command::new("bash")
            .args(["-c", ". ./lines", "repair.sh"])
            .current_dir(folder)
            .env("OUTPUT", "output")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut replies = bash.stdin.take().unwrap();
        for request in BufReader::new(bash.stdout.take().unwrap()).lines() {
            let request = request.unwrap();
            let words: Vec<&str> = request.split_terminator('\x1f').collect();
            let pasted = &mut self.pasted;
            pasted.has_waited_first |= words[0] == "sleep" && pasted.changes.is_empty();
            if !only_reads(&words) {
                pasted.changes.push(words.join(" "));
                self.slept_s = 0;
            }
            let reply = match self.serve(&words) {
                Ok(text) => format!("0{text}\n\0"),
                Err(text) => format!("1{text}\n\0"),
            };
            replies.write_all(reply.as_bytes()).unwrap();
        }
        let code = bash.wait().unwrap().code();
        self.pasted.output += &std::fs::read_to_string(folder.join("output")).unwrap();
        code
    }

    /// Each round of a wait costs a dozen processes, so a long wait has longer rounds.
    fn sleep(&mut self, seconds: u64) {
        let seconds = seconds.max(self.slept_s / 4);
        self.slept_s += seconds;
        self.cluster.sleep(seconds * 1000);
    }

    /// An error is a status other than 0.
    fn serve(&mut self, words: &[&str]) -> Result<String, String> {
        match words {
            ["date"] => return Ok((self.cluster.now_ms() / 1000).to_string()),
            ["sleep", seconds] => self.sleep(seconds.parse().unwrap()),
            ["by-hand", step, text] => {
                self.hands.obey(self.cluster, self.answer, text);
                self.last_step = Some((*step).to_owned());
            }
            ["variable", variable] => return Ok(self.variable(variable)),
            ["pipe", "-h", host, "-p", port, lines] => {
                return self.pipe(&format!("{host}:{port}"), lines);
            }
            ["quoted", "-h", host, "-p", port, "--no-raw", lines] => {
                return self.quoted(&format!("{host}:{port}"), lines);
            }
            ["cli", "-h", host, "-p", port, command @ ..] => {
                return self.send(&format!("{host}:{port}"), command);
            }
            _ => panic!("the test cannot do this: {words:?}"),
        }
        Ok(String::new())
    }

    /// A node that is down has the address of its last start, as far as the operator knows.
    fn variable(&self, variable: &str) -> String {
        let (what, name) = variable.split_once("_OF_").expect(variable);
        let node = self.answer.node(name, self.cluster);
        let address = node.and_then(|node| self.cluster.last_address(node));
        match (what, address) {
            ("IP", Some(address)) => address.ip().to_string(),
            ("PORT", Some(address)) => address.port().to_string(),
            _ => String::new(),
        }
    }

    fn node_at(&self, address: &str) -> Result<usize, String> {
        let refused = || format!("Could not connect to Redis at {address}: Connection refused");
        self.cluster.at(address).ok_or_else(refused)
    }

    fn send(&mut self, address: &str, command: &[&str]) -> Result<String, String> {
        let node = self.node_at(address)?;
        if let ["EVAL_RO", _, "0", ranges @ ..] = command {
            return self.tally(node, ranges);
        }
        let command = shlex::try_join(command.iter().copied()).unwrap();
        Ok(self
            .cluster
            .ask(node, &command)
            .unwrap_or_else(|error| error))
    }

    /// What the script that counts keys returns. It runs on real servers in the tests of the runtime.
    fn tally(&mut self, node: usize, ranges: &[&str]) -> Result<String, String> {
        let slots = ranges.iter().flat_map(|range| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            first.parse::<Slot>().unwrap()..=last.parse().unwrap()
        });
        let slots: Vec<Slot> = slots.collect();
        let total = keys::on(self.cluster, node).ok_or("no reply")?.len();
        let counts = keys::count(self.cluster, node, &slots).ok_or("no reply")?;
        if slots.len() < SLOT_COUNT {
            self.pasted.counted = slots;
        }
        Ok(format!("{} {total}", counts.iter().sum::<u64>()))
    }

    /// No client writes, so we need no transaction.
    fn pipe(&mut self, address: &str, input: &str) -> Result<String, String> {
        let node = self.node_at(address)?;
        if self.is_memory_full
            && input.starts_with("MULTI")
            && input.matches('\x1e').count() > MOST_QUEUED
        {
            self.pasted
                .changes
                .push("a long transaction evicts keys".to_owned());
            return Ok("OOM command not allowed when used memory > 'maxmemory'.".to_owned());
        }
        let all: Vec<Slot> = (0..SLOT_COUNT as Slot).collect();
        let counts = keys::count(self.cluster, node, &all).ok_or("no reply")?;
        let (mut replies, mut counted) = (Vec::new(), Vec::new());
        for line in input.split_terminator('\x1e') {
            if let Some(slot) = line.strip_prefix("CLUSTER COUNTKEYSINSLOT ") {
                let slot: Slot = slot.parse().unwrap();
                counted.push(slot);
                replies.push(counts[usize::from(slot)].to_string());
            } else if !["MULTI", "EXEC"].contains(&line) {
                replies.push(self.cluster.ask(node, line).unwrap_or_else(|error| error));
            }
        }
        if !input.starts_with("MULTI") {
            self.pasted.counted = counted;
        }
        Ok(replies.join("\n"))
    }

    /// The replies as `redis-cli --no-raw` prints them. Our keys have plain names.
    fn quoted(&mut self, address: &str, input: &str) -> Result<String, String> {
        let node = self.node_at(address)?;
        let mut replies = Vec::new();
        for line in input.split_terminator('\x1e') {
            if let Some(key) = line.strip_prefix("DUMP ") {
                // Each command has its own connection here, so `ASKING` has no effect.
                let mut keys = keys::on(self.cluster, node).ok_or("no reply")?.into_iter();
                let exists = keys.any(|own| format!("{own:?}") == key);
                replies.push(if exists { "\"payload\"" } else { "(nil)" }.to_owned());
                continue;
            }
            match self.cluster.ask(node, line) {
                Ok(keys) if line.contains("GETKEYSINSLOT") && keys != "(empty array)" => {
                    let numbered = (1..).zip(keys.lines());
                    replies.extend(numbered.map(|(number, key)| format!("{number}) {key:?}")));
                }
                Ok(reply) => replies.push(reply),
                Err(error) => replies.push(format!("(error) {error}")),
            }
        }
        Ok(replies.join("\n"))
    }
}
