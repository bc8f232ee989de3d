//! Writes that a retry applies twice. The referee is the length of the list to which the program has pushed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use proptest::prelude::*;
use proptest::sample::select;
use redrill::{Cluster, Drill, Outcome};
use redrill_reports::measures::programs::RepeatedWrites;
use redrill_reports::summary::DrillOutcome;

use super::{Link, drill, pause};

const LATE_REPLY: &str = "step = [{ after = 'shop writes', nth = 5, block = { from = 'm1', to = 'shop' }, for = '500ms' }]";
const LIMIT: &str = "expect.repeated-writes = 'count == 0'";

/// Sends each command until it has a reply, to these nodes in turn. `#` becomes its number. Returns the last reply.
async fn retry(cluster: Cluster, command: &str, nodes: &[usize]) -> String {
    let mut nodes = nodes.iter().cycle().map(|node| Link::to(*node, &cluster));
    let mut link = nodes.next().unwrap();
    let mut last = String::new();
    for number in 0..10 {
        last = loop {
            pause(50).await;
            match link.send(&command.replace('#', &number.to_string())).await {
                Ok(reply) => break reply,
                Err(_) => link = nodes.next().unwrap(),
            }
        };
    }
    last
}

fn retrying(keys: &str, command: &'static str) -> Drill {
    drill(keys).client("shop", move |cluster| async move {
        retry(cluster, command, &[0]).await;
    })
}

fn repeated(outcome: &Outcome) -> &RepeatedWrites {
    outcome.summary.measures()[0].programs[0]
        .repeated_writes
        .as_ref()
        .unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 16, max_shrink_iters: 8, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn as_many_writes_count_as_repeated_as_the_list_has_too_many(
        deaf in select(&["shop", "shop,r1"][..]),
        then in select(&["crash = 'm1', how = 'power-off'", "stall = 'm1', for = '6s'", "stall = 'm1', for = '300ms'", "cut = 'r3'"][..]),
        nth in 3..9,
        seed in 0..1000_u64,
    ) {
        let when = format!("after = 'shop writes', nth = {nth}");
        let text = format!(
            "duration = '8s'\nworkload.clients = []\nprogram = [{{ name = 'shop' }}]\nconfig.cluster-node-timeout = 1000
             step = [{{ {when}, block = {{ from = 'm1', to = '{deaf}' }}, for = '400ms' }}, {{ {when}, delay = '20ms', {then} }}]"
        );
        let length = Arc::new(AtomicU64::new(0));
        let seen = Arc::clone(&length);
        let drill = Drill::parse(&text)?.client("shop", move |cluster| {
            let seen = Arc::clone(&seen);
            async move {
                let reply = retry(cluster, "RPUSH orders #", &[0, 3]).await;
                seen.fetch_max(reply[1..].parse().unwrap(), Ordering::Relaxed);
            }
        });
        let outcome = drill.seed(seed).simulate(&|_| ())?;
        let (found, too_many) = (repeated(&outcome), length.load(Ordering::Relaxed) - 10);
        prop_assert_eq!((found.certain, found.possible), (too_many, 0), "{}", outcome);
    }
}

#[test]
fn a_limit_is_missed_by_a_retry_undecided_by_a_possible_one_and_met_by_a_harmless_one() {
    let guarded = "EVAL \"if redis.call('SADD', KEYS[1], #) == 1 then redis.call('INCR', KEYS[2]) end\" 2 {a}ids {a}sum";
    for (command, wanted, words) in [
        (
            "RPUSH orders #",
            DrillOutcome::ExpectationMissed,
            Some("shop applied 1 write twice. `RPUSH orders` went to m1 at"),
        ),
        (
            "ZADD orders INCR 1 user#",
            DrillOutcome::ExpectationMissed,
            Some("shop applied 1 write twice. `ZADD orders` went to m1 at"),
        ),
        ("ZADD orders 1 user#", DrillOutcome::Pass, None),
        (
            "XADD orders * id #",
            DrillOutcome::ExpectationMissed,
            Some("give each write an id"),
        ),
        (
            "INCR orders",
            DrillOutcome::Inconclusive,
            Some("may have been a new command"),
        ),
        (
            "EVAL \"redis.call('SET', KEYS[1], #)\" 1 a",
            DrillOutcome::Inconclusive,
            Some("perhaps to the same values"),
        ),
        ("SET order:# paid", DrillOutcome::Pass, None),
        (guarded, DrillOutcome::Pass, None),
    ] {
        let outcome = retrying(&format!("{LIMIT}\n{LATE_REPLY}"), command)
            .simulate(&|_| ())
            .unwrap();
        let text = crate::one_line(&outcome);
        assert_eq!(outcome.summary.outcome, wanted, "{command}: {text}");
        assert_eq!(
            text.contains(words.unwrap_or("twice")),
            words.is_some(),
            "{text}"
        );
    }
}

#[test]
fn a_hunt_reports_them_and_fails_only_with_a_limit() {
    let folder = tempfile::tempdir().unwrap();
    for keys in ["", LIMIT] {
        let found = retrying(keys, "RPUSH orders #")
            .hunt(1, folder.path().join("found.toml"))
            .unwrap();
        assert!(
            found.to_string().contains("shop applied 1 write twice"),
            "{found}"
        );
        assert_eq!(found.passed(), keys.is_empty(), "{found}");
    }
}
