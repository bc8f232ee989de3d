use redrill_node::{Word, write_digest};

use super::*;

/// What a client did on a connection. Each line of the script takes a second: `> ` sends inline commands, `< ` receives
/// replies, and `x ` abandons commands; `;` separates them. `close` and `reset` end the connection.
fn observed(script: &[&str]) -> (ObservedConnection, Recorder) {
    let (mut client, mut recorder) = (ObservedClient::new(0), Recorder::new());
    let log = &mut Log {
        client: &mut client,
        recorder: &mut recorder,
        now_us: 0,
    };
    let mut connection = ObservedConnection::new(None, log);
    for (second, line) in (1..).zip(script) {
        log.now_us = second * 1_000_000;
        let (action, text) = line.split_once(' ').unwrap_or((line, ""));
        let bytes = format!("{};", text.trim_end()).replace(';', "\r\n");
        match action {
            ">" => connection.sent(bytes.as_bytes(), log),
            // Replies can arrive in any pieces.
            "<" => (bytes.bytes()).for_each(|byte| connection.received(&[byte], log)),
            "x" => connection.abandoned(bytes.as_bytes(), 0, log),
            "close" => connection.closed(ClosedBy::Client, log),
            _ => connection.closed(ClosedBy::Peer, log),
        }
    }
    (connection, recorder)
}

/// What the log says about each attempt.
fn attempts(script: &[&str]) -> Vec<String> {
    let words = |record: crate::log::trace::Record| {
        let Event::Attempt(it) = record.event else {
            return None;
        };
        let expires = it.expires_ms.map(|ms| format!(" ({ms} ms)"));
        Some(format!(
            "{}{} {}",
            it.words(),
            expires.unwrap_or_default(),
            it.end_words()
        ))
    };
    observed(script)
        .1
        .take_records()
        .into_iter()
        .filter_map(words)
        .collect()
}

fn session(script: &[&str]) -> Vec<Operation> {
    let records = observed(script).1.take_records().into_iter();
    let operations = records.filter_map(|record| {
        let Event::Operation(operation) = record.event else {
            return None;
        };
        Some(operation)
    });
    operations.collect()
}

/// The same for `requests` that are sent at 1 s, 2 s and so on, before any reply.
fn operations(requests: &[&str], replies: &str) -> Vec<Operation> {
    let requests = requests.iter().map(|request| format!("> {request}"));
    let script: Vec<String> = requests.chain([format!("< {replies}")]).collect();
    session(&Vec::from_iter(script.iter().map(String::as_str)))
}

/// The outcome of each operation; "acknowledged" for a successful write.
fn outcomes(script: &[&str]) -> String {
    let word = |it: Operation| match (it.outcome, it.write()) {
        (Outcome::Ok, Some(_)) => "acknowledged".to_owned(),
        (outcome, _) => format!("{outcome:?}").to_lowercase(),
    };
    Vec::from_iter(session(script).into_iter().map(word)).join(" ")
}

#[test]
fn a_request_for_a_key_is_an_operation() {
    let done = operations(&["SET k v", "PING", "GET k"], "+OK\r\n+PONG\r\n$1\r\nv\r\n");
    let outcomes: Vec<_> = done.iter().map(|it| (it.number, it.outcome)).collect();
    assert_eq!(outcomes, [(0, Outcome::Ok), (1, Outcome::Ok)]);
    assert_eq!(done[0].write(), Some(write_digest(b"k", b"v")));
    assert_eq!((done[1].write(), done[1].issued_us), (None, 3_000_000));
}

#[test]
fn a_redirected_request_is_one_operation_with_the_latency_of_all_attempts() {
    let requests = ["SET k v", "SET k v"];
    let done = operations(&requests, "-MOVED 12706 127.0.0.1:7002\r\n+OK\r\n");
    assert_eq!(done.len(), 1);
    assert_eq!((done[0].issued_us, done[0].requests), (1_000_000, 2));
}

#[test]
fn a_retry_after_an_error_has_the_latency_of_all_attempts() {
    let done = operations(
        &["INCR k", "INCR k"],
        "-CLUSTERDOWN The cluster is down\r\n:1\r\n",
    );
    let outcomes: Vec<_> = done.iter().map(|it| (it.outcome, it.issued_us)).collect();
    let first_us = 1_000_000;
    assert_eq!(
        outcomes,
        [(Outcome::ClusterDown, first_us), (Outcome::Ok, first_us)]
    );
}

#[test]
fn a_refused_write_is_not_an_acknowledged_one() {
    let done = operations(&["INCR k"], "-WRONGTYPE Operation against a key\r\n");
    assert_eq!((done[0].outcome, done[0].write()), (Outcome::Ok, None));
}

#[test]
fn a_script_is_one_write_unless_it_is_unknown_or_read_only() {
    let requests = ["EVALSHA a 1 k", "EVAL b 1 k", "FCALL_RO c 1 k"];
    let done = operations(&requests, "-NOSCRIPT No matching script\r\n:1\r\n:1\r\n");
    let writes: Vec<_> = done.iter().map(|it| it.write()).collect();
    let digest = command_digest(&["EVAL", "b", "1", "k"].map(Word::from));
    assert_eq!(writes, [None, Some(digest), None]);
}

#[test]
fn a_transaction_is_acknowledged_by_its_exec() {
    let requests = ["MULTI", "SET k v", "EXEC"];
    let executed = operations(&requests, "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n");
    assert!(executed[0].write().is_some() && executed.len() == 1);
    let aborted = operations(&requests, "+OK\r\n+QUEUED\r\n*-1\r\n");
    assert!(aborted[0].write().is_none() && aborted.len() == 1);
}

#[test]
fn a_discarded_write_is_not_acknowledged_by_the_next_transaction() {
    let script = [
        "> MULTI;SET k v;DISCARD;MULTI;GET k;EXEC",
        "< +OK;+QUEUED;+OK;+OK;+QUEUED;*1;$-1",
    ];
    assert_eq!(outcomes(&script), "ok");
}

#[test]
fn requests_without_a_reply_fail_when_the_connection_ends() {
    assert_eq!(
        outcomes(&["> SET k v;GET k", "< +OK", "reset"]),
        "acknowledged lost"
    );
    assert_eq!(outcomes(&["> SET k v", "close"]), "timeout");
}

#[test]
fn a_worker_that_stops_waiting_has_not_failed() {
    assert_eq!(outcomes(&["> BLPOP jobs 0", "close"]), "");
    assert_eq!(outcomes(&["> BLPOP jobs 0", "reset"]), "lost");
}

#[test]
fn a_write_with_wait_is_acknowledged_only_by_enough_replicas() {
    let with = |end| outcomes(&["> SET k v", "< +OK", "> wait 2 100", end]);
    assert_eq!(with("< :2"), "acknowledged");
    assert_eq!(with("< :1"), "error");
    assert_eq!(with("< -UNBLOCKED force unblock"), "error");
    assert_eq!(with("close"), "timeout");
    assert_eq!(with("reset"), "lost");
}

#[test]
fn a_wait_is_about_the_writes_since_the_previous_one() {
    let script = [
        "> SET a 1;WAIT 1 9",
        "< +OK;:1",
        "> SET b 1",
        "< +OK",
        "> SET c 1;SET d 1;WAIT 1 9",
        "< +OK;+OK;:0",
        "> SET e 1;WAIT 1 9",
        "< +OK;:1",
    ];
    assert_eq!(
        outcomes(&script),
        "acknowledged ok error error acknowledged"
    );
}

#[test]
fn a_repeated_wait_can_acknowledge_a_write() {
    let script = ["> SET k v;WAIT 1 9", "< +OK;:0", "> WAIT 1 9", "< :1"];
    assert_eq!(outcomes(&script), "acknowledged");
}

#[test]
fn a_reply_that_only_the_library_reads_is_no_acknowledgement() {
    let expected = "timeout acknowledged";
    assert_eq!(
        outcomes(&["> INCR k;INCR k", "x INCR k", "< :1;:2"]),
        expected
    );
    assert_eq!(
        outcomes(&["> INCR k;INCR k", "< :1;:2", "x INCR k"]),
        expected
    );
}

#[test]
fn a_client_without_the_password_fails() {
    assert_eq!(
        outcomes(&["> GET k", "< -NOAUTH Authentication required."]),
        "error"
    );
}

#[test]
fn messages_do_not_show_a_password() {
    let (connection, recorder) = observed(&["> HELLO 3 AUTH default secret"]);
    let waits = what_waits([&connection].into_iter(), &recorder, 2_000_000, &[]);
    assert_eq!(
        waits,
        "its last unanswered command was `HELLO`, sent 1.0 s earlier"
    );
}

#[test]
fn a_connection_that_ends_before_it_was_used_is_a_failed_connect() {
    assert_eq!(attempts(&["reset"]), ["connect was refused"]);
    assert_eq!(attempts(&["close"]), ["connect timed out"]);
    assert_eq!(
        attempts(&["> PING", "< +PONG", "reset"]),
        ["connect succeeded", "PING succeeded"]
    );
}

#[test]
fn an_attempt_has_the_key_its_expiry_and_the_code_of_an_error_but_no_other_argument() {
    let script = [
        "> set lock secret nx px 900;nope secret;cluster slots;MONITOR",
        "close",
    ];
    assert_eq!(attempts(&script)[4], "MONITOR was not checked");
    let script = [
        "> set lock secret nx px 900;nope secret;cluster slots",
        "< $-1;-ERR unknown secret",
        "reset",
    ];
    let expected = [
        "SET lock (900 ms) was answered with nil",
        "NOPE was answered with ERR",
        "CLUSTER SLOTS lost its connection",
    ];
    assert_eq!(attempts(&script)[1..], expected);
}

#[test]
fn replies_keep_their_commands_beside_a_subscription() {
    let frame = |start: char, word: &str, channel: &str| {
        format!("{start}3;${};{word};$1;{channel};:1", word.len())
    };
    for start in ['*', '>'] {
        let (confirms, message) = (frame(start, "subscribe", "a"), frame(start, "message", "a"));
        let script = [
            "> SUBSCRIBE a b;SSUBSCRIBE c;UNSUBSCRIBE;LRANGE k 0 2;INCR k",
            &format!(
                "< {confirms};{};{message};-MOVED 1 x",
                frame(start, "subscribe", "b")
            ),
            &format!(
                "< {};{}",
                frame(start, "unsubscribe", "a"),
                frame(start, "unsubscribe", "b")
            ),
            &format!("< {};:1", frame('*', "message", "a")),
        ];
        let wanted = [
            "SUBSCRIBE succeeded",
            "SSUBSCRIBE was answered with MOVED",
            "UNSUBSCRIBE succeeded",
            "LRANGE k succeeded",
            "INCR k succeeded",
            "MESSAGE succeeded",
        ];
        assert_eq!(attempts(&script)[1..], wanted);
        assert_eq!(outcomes(&script), "ok acknowledged");
    }
}
