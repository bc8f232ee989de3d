//! Repair files and blocks, from their start to their exit code.

use std::process::{Command, Stdio};

use redrill_node::SlotRange;

use super::servers::{Servers, is_installed};
use crate::advice::script::runtime::called_by;
use redrill::advice::change::act::{Kept, NO_FAILOVER, Setting};
use redrill::advice::change::chore::{Chore, Kind};
use redrill::advice::change::step::{Action, Fact, Step, words};
use redrill::advice::change::{Act, Change, Work};

struct Ended {
    code: Option<i32>,
    /// In one line.
    printed: String,
}

impl Ended {
    #[track_caller]
    fn assert(&self, code: i32, says: &[&str], never: &[&str]) {
        let has = |words: &&str| self.printed.contains(words);
        let is_right = self.code == Some(code) && says.iter().all(has) && !never.iter().any(has);
        assert!(is_right, "{:?}: {}", self.code, self.printed);
    }
}

/// `master` runs, and `other` has got this signal.
fn two_nodes(signal: &str) -> Option<Servers> {
    let mut servers = Servers::new()?;
    servers.start("master", "");
    servers.start("other", "");
    servers.signal("other", signal);
    Some(servers)
}

fn change(acts: impl IntoIterator<Item = (&'static str, Act)>) -> Change {
    let mut change = Change::new("Repair it");
    for (node, act) in acts {
        change.on(node, [act]);
    }
    change
}

fn save() -> (&'static str, Act) {
    let work = Work::Chores {
        chores: Vec::from_iter(Chore::of(Kind::SaveFiles, ["other"])),
        needs_confirmation: true,
    };
    ("other", Act::ByHand(work))
}

/// A server refuses this command the second time.
fn take_slot(slot: u16) -> (&'static str, Act) {
    ("master", Act::run(&format!("CLUSTER ADDSLOTS {slot}")))
}

fn try_to(command: &str) -> (&'static str, Act) {
    let step = Step::new("master", Action::Try(words(command)));
    ("master", Act::Repair(step))
}

fn has_no_aof() -> (&'static str, Act) {
    let (name, value) = ("appendonly", "no".to_owned());
    ("master", Act::Wait(Fact::Setting { name, value }))
}

impl Servers {
    fn write_repair(&self, acts: impl IntoIterator<Item = (&'static str, Act)>) {
        let script = self.with_shell(&["master"], |shell| shell.repair_file(&change(acts)));
        std::fs::write(self.folder("out").join("repair.sh"), script.unwrap()).unwrap();
    }

    fn run(&self, line: &str) -> Ended {
        let output = Command::new("sh")
            .args(["-c", &format!("exec 2>&1; {line}")])
            .current_dir(self.folder("out"))
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        Ended {
            code: output.status.code(),
            printed: printed.split_whitespace().collect::<Vec<_>>().join(" "),
        }
    }
}

#[test]
#[ignore = "needs Redis"]
fn a_repair_resumes_after_a_confirmation_and_repeats_the_check_before_it() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    servers.write_repair([take_slot(1), has_no_aof(), save(), take_slot(2)]);
    let asks = [
        "Copy the files of other to",
        "$ cp -a DATA_FOLDER",
        "sh repair.sh --done 3",
    ];
    servers.run("sh repair.sh").assert(3, &asks, &["Step 4"]);
    servers.run("sh repair.sh").assert(3, &asks, &["Step 1"]);
    servers.ask("master", "CONFIG SET appendonly yes");
    let changed = servers.run("PATIENCE=2 sh repair.sh --done 3");
    changed.assert(1, &["found: appendonly yes", "2 of 4"], &["Step 4"]);
    servers.ask("master", "CONFIG SET appendonly no");
    let rest = servers.run("sh repair.sh --done 3");
    rest.assert(0, &["Step 4", "All steps are done"], &["Step 1"]);
    // The same outage can come again.
    let again = servers.run("sh repair.sh");
    again.assert(1, &["Step 1 failed", "already busy"], &["All steps"]);
}

#[test]
#[ignore = "needs Redis"]
fn a_rewritten_repair_takes_neither_the_progress_nor_the_confirmation_of_the_old_one() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    servers.write_repair([has_no_aof(), save(), take_slot(1)]);
    servers.run("sh repair.sh").assert(3, &["--done 2"], &[]);
    // The first one has the same text, and the second one an old time.
    for (slot, year) in [(1, 2100), (2, 2000)] {
        servers.write_repair([has_no_aof(), save(), take_slot(slot)]);
        let line = format!("touch -t {year}01010000 repair.sh; sh repair.sh --done 2");
        servers.run(&line).assert(3, &["no effect"], &["Step 3"]);
    }
}

#[test]
#[ignore = "needs Redis"]
fn a_hanging_node_stops_only_the_repair_that_needs_it() {
    let Some(servers) = two_nodes("STOP") else {
        return;
    };
    servers.write_repair([take_slot(1), ("other", Act::run("CLUSTER BUMPEPOCH"))]);
    let stopped = servers.run("PATIENCE=2 sh repair.sh");
    let says = ["STOPPED", "other does not answer: no reply in 2 s"];
    stopped.assert(1, &says, &["Step 1"]);
    servers.write_repair([take_slot(1)]);
    servers.run("sh repair.sh").assert(0, &[], &["other"]);
}

#[test]
#[ignore = "needs Redis"]
fn a_node_that_hangs_at_its_command_stops_the_repair_and_a_second_start_goes_on() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    let hang = ("master", Act::run("CLIENT PAUSE 600000 WRITE"));
    servers.write_repair([hang, ("master", Act::run("FLUSHALL"))]);
    let stopped = servers.run("PATIENCE=2 sh repair.sh");
    stopped.assert(1, &["Step 2 failed on master. No reply", "1 of 2"], &[]);
    servers.ask("master", "CLIENT UNPAUSE");
    let rest = servers.run("sh repair.sh");
    rest.assert(0, &["Step 2"], &["Step 1"]);
}

#[test]
#[ignore = "needs Redis"]
fn a_count_that_is_false_stops_a_repair_without_a_wait() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    let has_keys = Fact::HasKeys(vec![SlotRange { first: 1, last: 1 }]);
    servers.write_repair([("master", Act::Wait(has_keys)), take_slot(1)]);
    let stopped = servers.run("sh repair.sh");
    stopped.assert(1, &["has no key in slot 1."], &["within", "Step 2"]);
    let accepted = servers.run("ACCEPT_EMPTY=yes sh repair.sh");
    accepted.assert(0, &["Step 2"], &[]);
}

#[test]
fn a_script_names_all_missing_variables_at_once() {
    let end = "variables() { needs A '' 'one'; needs B b 'two'; needs C '' 'three'; }; prepare";
    let script = called_by(end) + end;
    let output = Command::new("sh").args(["-c", &script]).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert_eq!(
        String::from_utf8_lossy(&output.stderr),
        "STOPPED. Export these variables first:\n  A: one\n  C: three\n"
    );
}

#[test]
#[ignore = "needs Redis"]
fn check_says_what_it_has_checked_and_what_not() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    let start = ("other", Act::ByHand(Work::Start));
    servers.write_repair([save(), start, ("other", Act::until_master())]);
    let says = [
        "step 1 will ask you to confirm: Copy the files",
        "Not checked yet: conditions of step 3.",
        "Nothing could be checked",
    ];
    servers
        .run("sh repair.sh --check")
        .assert(0, &says, &["true"]);
    servers.write_repair([has_no_aof(), take_slot(1)]);
    let says = [
        "true: master is the node that redrill saw.",
        "true: master has appendonly \"no\".",
        "true now: 2",
    ];
    servers.run("sh repair.sh --check").assert(0, &says, &[]);
    assert!(servers.ask("master", "CLUSTER INFO").contains("assigned:0"));
    servers.ask("master", "CLUSTER RESET HARD");
    for line in ["sh repair.sh --check", "sh repair.sh"] {
        let says = ["STOPPED", "Another node answers at master"];
        servers.run(line).assert(1, &says, &["Step 1"]);
    }
}

#[test]
#[ignore = "needs Redis"]
fn a_refusal_is_called_harmless_or_stops() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    servers.write_repair([take_slot(1), try_to("CLUSTER ADDSLOTS 1")]);
    let says = ["harmless here: Slot 1 is already busy", "All steps"];
    servers.run("sh repair.sh").assert(0, &says, &["ERR"]);
    servers.ask("master", "ACL SETUSER default -cluster|addslots");
    for command in ["CLUSTER ADDSLOTS 2", "CLUSTER ADDSLOTZ 2"] {
        servers.write_repair([try_to(command)]);
        let stopped = servers.run("sh repair.sh");
        stopped.assert(1, &["Step 1 failed"], &["harmless", "All steps"]);
    }
}

#[test]
#[ignore = "needs Redis"]
fn a_pasted_block_ends_at_a_refusal_and_leaves_the_shell_open() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    let shells = ["sh", "bash", "zsh"].into_iter();
    for (slot, shell) in (0..).zip(shells.filter(|shell| is_installed(shell))) {
        let acts = [
            has_no_aof(),
            take_slot(slot),
            take_slot(slot),
            take_slot(99),
        ];
        let block = servers.with_shell(&[], |shell| shell.block(&change(acts)));
        let block = block.unwrap().join("\n");
        assert!(!block.contains("count_keys") && !block.contains("\n#"));
        let pasted = format!("{block}\necho \"ended with $?.\"\n");
        std::fs::write(servers.folder("out").join("pasted"), pasted).unwrap();
        let says = ["STOPPED. Step 3 failed: ERR Slot", "ended with 1."];
        let ended = servers.run(&format!("{shell} <pasted"));
        ended.assert(0, &says, &["Step 4", "not found"]);
    }
}

#[test]
#[ignore = "needs Redis"]
fn a_repair_that_stops_names_the_nodes_that_it_leaves_barred() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    let bar = |value| {
        (
            "master",
            Act::Set {
                setting: Setting::new(NO_FAILOVER, value),
                kept: Kept::No,
            },
        )
    };
    for place in 0..3 {
        let mut acts = vec![bar("yes"), bar("no")];
        acts.insert(place, take_slot(u16::MAX));
        servers.write_repair(acts);
        let Ended { printed, .. } = servers.run("sh repair.sh");
        assert_eq!(
            printed.contains("master stays barred"),
            place == 1,
            "{printed}"
        );
    }
}

#[test]
#[ignore = "needs Redis"]
fn an_empty_line_after_a_pasted_block_is_no_confirmation() {
    let Some(servers) = two_nodes("KILL") else {
        return;
    };
    let block = servers.with_shell(&[], |shell| shell.block(&change([save(), take_slot(1)])));
    let block = block.unwrap().join("\n").replace("</dev/tty", "");
    std::fs::write(servers.folder("out").join("pasted"), block).unwrap();
    servers
        .run("echo | sh pasted")
        .assert(1, &["type yes"], &["Step 2"]);
    servers
        .run("{ echo; echo yes; } | sh pasted")
        .assert(0, &["Step 2"], &[]);
}
