//! Hunts for the faults with which a program fails.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use redrill::hunt::{HuntReport, ProgramHunt, ProgramHunted};

use super::*;

/// Books ten orders, and repeats a command after an error. `SADD` may be repeated, but `APPEND` may not.
async fn book(cluster: Cluster, is_idempotent: bool) -> io::Result<()> {
    let mut link = Link::to(0, &cluster);
    let (write, read) = match is_idempotent {
        true => ("SADD", "SCARD"),
        false => ("APPEND", "STRLEN"),
    };
    let writes = (0..10).map(|order| format!("{write} orders {order}"));
    for command in writes.chain([format!("{read} orders")]) {
        let reply = loop {
            pause(100).await;
            if let Ok(reply) = link.send(&command).await {
                break reply;
            }
        };
        assert_ne!(reply, ":11", "an order was booked twice");
    }
    Ok(())
}

fn hunt(drill: &Drill, drills: u64) -> (ProgramHunted, String) {
    let folder = tempfile::tempdir().unwrap();
    let found = drill.hunt(drills, folder.path().join("r.toml")).unwrap();
    let text = found.to_string();
    (found, Vec::from_iter(text.split_whitespace()).join(" "))
}

#[test]
fn a_write_that_is_repeated_is_found_and_stays_a_regression_until_it_is_fixed() {
    let (folder, is_fixed) = (
        tempfile::tempdir().unwrap(),
        Arc::new(AtomicBool::new(false)),
    );
    let (file, fixed) = (folder.path().join("new/r.toml"), Arc::clone(&is_fixed));
    let shop = drill("").client("shop", move |it| book(it, fixed.load(Ordering::Relaxed)));
    let text = |drills| shop.hunt(drills, &file).unwrap().to_string();
    let found = text(1);
    for part in [
        "booked twice",
        "but was executed",
        "has 1 step",
        "Right after shop sends a write to orders, for 1",
    ] {
        assert!(found.contains(part), "{found}");
    }
    assert!(!found.contains("as master"), "{found}");
    assert!(text(0).contains("A regression still fails"));
    is_fixed.store(true, Ordering::Relaxed);
    assert!(text(1).starts_with("No program failed in 1 drill and 1 regression."));
}

/// Writes to m1 or r1, and waits for so long when neither takes the write.
async fn back_off(cluster: Cluster, ms: u64) {
    let mut links = [0, 3].map(|node| Link::to(node, &cluster));
    while !cluster.is_over() {
        if links[0].send("SET orders 1").await.is_err() {
            links.reverse();
            if links[0].send("SET orders 1").await.is_err() {
                pause(ms).await;
            }
        }
        pause(100).await;
    }
}

#[test]
fn a_hunt_limits_only_the_part_of_a_gap_that_is_the_fault_of_the_program() {
    let limits = "expect = { write-gap = 'max < 1500ms', failovers = 'max == 0' }
        duration = '15s'\nstep = [{ at = '0s', degrade = { between = ['m2', 'm3'], delay = '1ms' } }]";
    for (ms, is_late) in [(50, false), (5000, true)] {
        let shop = Drill::parse(limits)
            .unwrap()
            .client("shop", move |cluster| back_off(cluster, ms));
        let (_, text) = hunt(&shop, 3);
        let said = "although it could reach a serving master";
        assert_eq!(text.contains(said), is_late, "{text}");
        assert_eq!(text.starts_with("No program failed"), !is_late, "{text}");
        assert!(
            is_late || text.contains("miss them by design: failovers max == 0."),
            "{text}"
        );
    }
}

#[test]
fn a_program_that_fails_by_itself_or_sends_nothing_gets_no_fault() {
    let (found, text) = hunt(
        &drill("").client("shop", |_| async { Err::<(), _>("no") }),
        9,
    );
    assert!(
        !found.passed() && text.contains("It fails without any fault"),
        "{text}"
    );
    let (found, text) = hunt(&drill("").client("shop", |_| async {}), 9);
    assert!(
        !found.passed() && text.contains("So the hunt has added no fault"),
        "{text}"
    );
}

#[test]
fn a_regression_whose_command_is_never_sent_does_not_count_as_passed() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("r.toml");
    let drill_text = "duration = '1s'\nworkload.clients = []\nprogram = [{ name = 'shop' }]\n\
                      cluster.masters = 1\nstep = [{ after = 'shop writes carts', cut = 'shop' }]";
    let entry = format!(
        "[[regression]]\nfound = 'x'\nprograms = ['shop']\nseed = 0\ndrill = {drill_text:?}"
    );
    std::fs::write(&file, entry).unwrap();
    let found = drill("")
        .client("shop", |it| count(it, 100))
        .hunt(0, file)
        .unwrap();
    assert!(
        !found.passed()
            && found.to_string().contains(
                "A regression was not repeated: step 1 did not run: \"shop writes carts\" did not"
            ),
        "{found}"
    );
}

#[test]
fn every_tactic_writes_a_drill_that_hits_its_target() {
    let text =
        "duration = '1s'\nconfig.cluster-node-timeout = 500\nconfig.repl-diskless-sync-delay = 0";
    let drill = Drill::parse(text)
        .unwrap()
        .client("shop", |cluster| async move {
            let _ = Link::to(0, &cluster).send("SET {b}:17 x PX 100").await;
            pause(100).await;
        });
    let (found, text) = hunt(&drill, 13);
    let reasons = Vec::from_iter(found.hunted.reasons.iter().map(|it| &it.words));
    assert!(found.passed() && found.hunted.runs == 13, "{text}");
    assert!(
        reasons
            .iter()
            .all(|it| it.starts_with("The client shop ended")),
        "{reasons:?}"
    );
}

#[test]
fn a_hunt_says_what_it_cannot_check() {
    let drill = drill("").client("shop", |cluster| async move {
        let _ = Link::to(0, &cluster).send("MONITOR").await;
    });
    assert!(
        hunt(&drill, 1)
            .1
            .contains("of shop succeeded. Not checked: a connection of shop")
    );
}

#[test]
fn a_hunt_goes_on_after_a_failure_and_one_that_is_accepted_excuses_only_its_own_fault() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("r.toml");
    let shop = drill("").client("shop", |cluster| async move {
        let mut link = Link::to(0, &cluster);
        link.send("INCR orders")
            .await
            .map(drop)
            .map_err(|_| "no reply")
    });
    let found = shop.hunt(3, &file).unwrap().to_string();
    assert!(found.contains("It also fails with dead-master"), "{found}");
    let after_accepting = |fault: &str| {
        let line = format!("fault = {fault:?}");
        let text = std::fs::read_to_string(&file).unwrap();
        std::fs::write(
            &file,
            text.replace(&line, &format!("{line}\naccepted = 'we know'")),
        )
        .unwrap();
        shop.hunt(3, &file).unwrap()
    };
    assert!(!after_accepting("late-reply").passed());
    let found = after_accepting("dead-master");
    assert!(
        found.passed()
            && found
                .to_string()
                .contains("accepted (we know), in 2 drills"),
        "{found}"
    );
}

/// A file that accepts this alarm for any fault.
fn accepting(folder: &tempfile::TempDir, programs: &[&str], alarm: &str) -> std::path::PathBuf {
    let names: Vec<String> = programs
        .iter()
        .map(|name| format!("{{ name = '{name}' }}"))
        .collect();
    let drill_text = format!(
        "duration = '1s'\nworkload.clients = []\nprogram = [{}]\nstep = [{{ at = '900ms', cut = 'r1' }}]",
        names.join(", ")
    );
    let entry = format!(
        "[[regression]]\nfound = 'x'\nalarm = {alarm:?}\naccepted = 'we know'\n\
         programs = {programs:?}\nseed = 0\ndrill = {drill_text:?}\n"
    );
    let file = folder.path().join("r.toml");
    std::fs::write(&file, entry).unwrap();
    file
}

/// An error that keeps its lines, like the output of a process.
struct Printed(&'static str);

impl std::fmt::Debug for Printed {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(self.0)
    }
}

async fn fail_after(ms: u64, error: &'static str) -> Result<(), Printed> {
    pause(ms).await;
    Err(Printed(error))
}

#[test]
fn an_accepted_failure_of_one_program_does_not_hide_that_of_another() {
    let folder = tempfile::tempdir().unwrap();
    let file = accepting(&folder, &["shop", "mailer"], "shop error*");
    let both = drill("")
        .client("shop", |_| fail_after(100, "no stock"))
        .client("mailer", |_| fail_after(200, "no mail"));
    let found = both.hunt(1, file).unwrap();
    assert!(
        !found.passed() && found.to_string().contains("no mail"),
        "{found}"
    );
}

#[test]
fn a_new_failure_in_the_drill_of_a_regression_gets_an_entry_of_its_own() {
    let folder = tempfile::tempdir().unwrap();
    let file = accepting(&folder, &["shop"], "shop stopped");
    let shop = drill("").client("shop", |_| fail_after(100, "no stock"));
    let text = || shop.hunt(0, &file).unwrap().to_string();
    assert!(text().contains("This failure is new"));
    assert!(text().contains("A regression still fails"));
    let entries = std::fs::read_to_string(&file).unwrap();
    assert_eq!(entries.matches("[[regression]]").count(), 2, "{entries}");
}

#[test]
fn accepting_one_failed_test_of_pytest_accepts_no_other() {
    let passes = |output| {
        let folder = tempfile::tempdir().unwrap();
        let file = accepting(&folder, &["shop"], "shop error a.py::test_1");
        let suite = drill("").client("shop", move |_| fail_after(100, output));
        let found = suite.hunt(0, file).unwrap();
        println!("{found}");
        found.passed()
    };
    assert!(passes("code 1\nFAILED a.py::test_1 - no\n1 failed in 3s"));
    assert!(!passes("code 1\nFAILED a.py::test_2 - no\n1 failed in 3s"));
    assert!(!passes(
        "code 1\nFAILED a.py::test_1\nFAILED a.py::test_2\n2 failed in 3s"
    ));
}

#[test]
fn regressions_of_programs_with_other_names_are_not_skipped_in_silence() {
    let text = |name: &str| {
        let folder = tempfile::tempdir().unwrap();
        let file = accepting(&folder, &[name], "shop error late");
        let shop = drill("").client("shop", |cluster| book(cluster, true));
        shop.hunt(0, file).unwrap().to_string()
    };
    let skipped = "A regression was not repeated: it has programs";
    assert!(text("cart").contains(skipped) && !text("shop").contains(skipped));
}

#[test]
fn a_hunt_that_passes_says_how_much_each_program_did() {
    let both = drill("")
        .client("shop", |cluster| book(cluster, true))
        .client("worker", |_| async {});
    let (found, text) = hunt(&both, 1);
    let work = "11 commands of shop and 0 commands of worker succeeded";
    assert!(found.passed() && text.contains(work), "{text}");
}

#[test]
fn a_program_that_needs_its_old_master_fails_and_the_result_lists_the_faults_that_did_not_come() {
    let text = "duration = '1s'\nconverge-within = '2s'\nconfig = { cluster-node-timeout = 500, repl-diskless-sync-delay = 0 }";
    let drill = Drill::parse(text)
        .unwrap()
        .client("shop", |cluster| async move {
            while !cluster.is_over() {
                let reply = Link::to(0, &cluster).send("INCR b").await;
                // Only an error reply leads it to the replica.
                if reply.is_err_and(|error| error.kind() == io::ErrorKind::Other) {
                    let _ = Link::to(3, &cluster).send("INCR b").await;
                }
                pause(100).await;
            }
        });
    let (found, text) = hunt(&drill, 3);
    assert_eq!(found.failures.len(), 1, "{text}");
    assert_eq!(found.hunted.coverage.count("kill"), 1);
    assert!(
        text.contains("never returns")
            && text.contains("(occurrence 2)")
            && text.contains("r1 replaced m1 as master.")
            && text.contains("Tried 3 of 13 kinds of fault. Not tried: moved-slot,")
            && text
                .replace('\n', " ")
                .contains("Tried: late-reply, lost-write, gone-master."),
        "{text}"
    );
}

/// The broken `book`, beside some kinds of harmless command that a hunt takes for more promising.
fn with_heartbeats(kinds: usize) -> Drill {
    drill("").client("shop", move |cluster| async move {
        for key in ["alive", "cache", "session"].iter().take(kinds) {
            let _ = Link::to(0, &cluster)
                .send(&format!("SET {key} 1 EX 5"))
                .await;
        }
        book(cluster, false).await
    })
}

fn hunt_all_pairs(drill: Drill) -> ProgramHunted {
    let wants_more = |found: &ProgramHunted| found.hunted.runs == 0 || found.lacks_pairs();
    ProgramHunt::new(drill)
        .search(&mut (0..), &[], &|| false, &wants_more, &|_| ())
        .unwrap()
}

/// Repeats the command until it has a reply.
async fn insist(link: &mut Link, command: &str) -> String {
    loop {
        if let Ok(reply) = link.send(command).await {
            return reply;
        }
        pause(100).await;
    }
}

#[test]
#[ignore = "long"]
fn harmless_commands_of_the_same_name_hide_no_bug_however_the_keys_are_written() {
    let prefixes = ["", "shop:", "{shop}.", "v2/", "prod:eu:", "user:17:"];
    let keys = prefixes
        .iter()
        .flat_map(|prefix| ["", ":4f1c", "-7"].map(|id| format!("INCR {prefix}WORD{id}")));
    let script = r#"EVAL "return redis.call('HINCRBY', KEYS[1], 'WORD', 1)" 1 shop"#;
    for form in keys.chain([script.to_owned()]) {
        let [hits, orders] = ["hits", "orders"].map(|word| form.replace("WORD", word));
        let shop = drill("").client("shop", move |cluster| {
            let (hits, orders) = (hits.clone(), orders.clone());
            async move {
                let mut link = Link::to(0, &cluster);
                for _ in 0..10 {
                    insist(&mut link, &hits).await;
                    pause(100).await;
                }
                assert_eq!(insist(&mut link, &orders).await, ":1", "booked twice");
            }
        });
        let found = hunt_all_pairs(shop).to_string();
        assert!(found.contains("booked twice"), "{form}: {found}");
    }
}

#[test]
fn a_kind_that_only_seed_0_sends_gets_its_faults_with_that_seed_in_any_part_of_a_hunt() {
    let shop = drill("").client("shop", |cluster| async move {
        let mut link = Link::to(0, &cluster);
        for key in ["a", "b", "c"] {
            insist(&mut link, &format!("INCR {key}")).await;
        }
        if cluster.seed() == 0 {
            assert_eq!(insist(&mut link, "INCR rare").await, ":1", "booked twice");
        }
    });
    let found = ProgramHunt::new(shop)
        .search(&mut (15..16), &[], &|| false, &|_| true, &|_| ())
        .unwrap();
    assert!(found.to_string().contains("booked twice"), "{found}");
    assert_eq!(HuntReport::of_programs(&found).seed_of_drill(15), 0);
}

#[test]
fn harmless_commands_never_make_a_broken_program_pass_a_hunt_without_a_limit() {
    for kinds in 0..=3 {
        let found = hunt_all_pairs(with_heartbeats(kinds));
        assert!(
            found.to_string().contains("booked twice"),
            "{kinds}: {found}"
        );
    }
}

#[test]
fn a_hunt_names_the_pairs_that_its_limit_has_left_out() {
    let (found, text) = hunt(&with_heartbeats(1), 5);
    assert!(
        found.passed() && text.contains("Tried 5 of 15 pairs"),
        "{text}"
    );
    assert!(text.contains("APPEND orders: all faults"), "{text}");
    let (_, text) = hunt(&drill("").client("shop", |cluster| count(cluster, 100)), 5);
    assert!(
        text.ends_with(
            "Tried 5 of 5 pairs of a fault and a kind of command. The kinds are: INCR orders."
        ),
        "{text}"
    );
}

#[test]
fn each_kind_gets_its_round_although_the_seeds_send_the_kinds_unequally_often() {
    let shop = drill("").client("shop", |cluster| async move {
        let mut link = Link::to(0, &cluster);
        let most_often = ["a", "c", "b"][(cluster.seed() % 3) as usize];
        while !cluster.is_over() {
            for key in ["a", "b", "c", most_often] {
                let _ = link.send(&format!("INCR {key}")).await;
            }
            pause(200).await;
        }
    });
    let (_, text) = hunt(&shop, 15);
    assert!(text.contains("Tried 15 of 15 pairs"), "{text}");
}

#[test]
fn a_program_that_cannot_follow_ask_fails_with_a_whole_reshard() {
    let drill = drill("").set("cluster.masters=2").unwrap();
    let shop = drill.client("shop", |cluster| async move {
        let mut stream = cluster.connect(cluster.addresses()[0]).await?;
        for story in 0..10 {
            pause(100).await;
            stream
                .write_all(format!("GET story:{story}{{b}}\r\n").as_bytes())
                .await?;
            let mut reply = [0; 200];
            let length = stream.read(&mut reply).await?;
            assert!(!reply[..length].starts_with(b"-ASK"), "unknown redirect");
        }
        io::Result::Ok(())
    });
    let (_, text) = hunt(&shop, 2);
    for part in ["unknown redirect", "has 3 steps", "IMPORTING", "MIGRATING"] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
#[ignore = "long"]
fn a_command_without_a_key_gets_its_faults_on_a_master_and_on_a_replica() {
    let drill = drill("").set("cluster.replicas-per-master=1").unwrap();
    for command in ["PUBLISH news 1", "SCAN 0", "TIME"] {
        for node in [0, 1] {
            let shop = drill.clone().client("shop", move |cluster| async move {
                let mut link = Link::to(node, &cluster);
                insist(&mut link, "DBSIZE").await;
                link.send(command).await.map(drop)
            });
            let found = hunt_all_pairs(shop).to_string();
            let name = command.split(' ').next().unwrap();
            assert!(
                found.contains("late-reply") && found.contains(&format!("after shop sends {name}")),
                "{command} to node {node}: {found}"
            );
        }
    }
}
