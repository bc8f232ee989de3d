//! What a `preStop` hook does. Only the hook that a plan prints is known to fail over: any other one can lack the password,
//! pick a wrong replica, or end too early.

use redrill_sim::scenario::deployment::Names;

use super::access;
use super::call::Call;
use super::directives::Directives;
use super::keys::Found;
use super::object::Fields;
use super::pods::Pod;
use super::scripts::Handler;
use super::shell::{Command, Joint};

const NONE: &str = "none";
const FAILOVER: &str = "failover";

pub(super) struct Hook {
    pub(super) pre_stop: Found<String>,
    /// Whether it may do what no value of `pre-stop` does, such as a `SAVE`.
    pub(super) may_do_more: bool,
}

pub(super) fn read(pod: &Pod<'_>, directives: &Directives) -> Hook {
    let exact = |value: String, why: &str| Hook {
        pre_stop: Found::read(value, why),
        may_do_more: false,
    };
    let hook = pod.container.at("lifecycle.preStop");
    if hook.is_null() {
        return exact(NONE.to_owned(), "");
    }
    if let Some(seconds) = hook.number("sleep.seconds") {
        return exact(sleep(seconds), "a sleep");
    }
    let handler = Handler::read(pod, hook);
    if handler
        .as_ref()
        .is_some_and(|handler| is_of_plan(handler) && access::can_log_in(pod, directives, handler))
    {
        return exact(FAILOVER.to_owned(), "the hook of a plan");
    }
    match handler.filter(Handler::shows_all_calls) {
        Some(handler) => of_script(pod, &handler),
        None => Hook {
            pre_stop: Found::one_of(
                [NONE, FAILOVER],
                "a hook that the file lacks, or that redrill does not know",
            ),
            may_do_more: true,
        },
    }
}

fn sleep(seconds: u32) -> String {
    if seconds == 0 {
        NONE.to_owned()
    } else {
        format!("{seconds}s")
    }
}

fn is_of_plan(handler: &Handler) -> bool {
    let lines = handler
        .text
        .lines()
        .skip_while(|line| line.starts_with("export REDISCLI_AUTH="));
    let words = lines.flat_map(str::split_whitespace);
    handler.calls().any(|call| {
        let names = Names {
            cli: Some(call.head.join(" ")),
            ..Names::default()
        };
        redrill::drill::pod_scripts::failover(&names)
            .split_whitespace()
            .eq(words.clone())
    })
}

/// For a script whose requests we all see.
fn of_script(pod: &Pod<'_>, handler: &Handler) -> Hook {
    // A master refuses `CLUSTER FAILOVER`, but Valkey has `SHUTDOWN FAILOVER`.
    let may_fail_over = |call: &Call| {
        call.request.contains(FAILOVER)
            && !(call.is_local(pod) && call.request.starts_with("cluster"))
    };
    let only_reads = |call: &Call| {
        let reads = [
            "ping",
            "role",
            "info",
            "cluster info",
            "cluster nodes",
            "cluster myid",
            "cluster replicas",
            "cluster slaves",
        ];
        reads
            .iter()
            .any(|request| call.request.starts_with(request))
    };
    let mut values = match slept_seconds(&handler.script.commands) {
        Some(seconds) => vec![sleep(seconds)],
        None => vec![NONE.to_owned(), sleep(pod.grace_seconds())],
    };
    let why = if handler.calls().any(|call| may_fail_over(&call)) {
        values.truncate(1);
        // A plain run takes the first. Without a wait, the failover lost against `SIGTERM` in 4 of 8 trials on Redis 7.0.
        let position = usize::from(!handler.script.calls(&["sleep"]));
        values.insert(position, FAILOVER.to_owned());
        "its script asks for a failover, which may not succeed before SIGTERM"
    } else if handler.calls().any(|call| call.request.contains(FAILOVER)) {
        "it sends CLUSTER FAILOVER to its own node, and a master refuses that"
    } else {
        "it asks for no failover"
    };
    let hands_over = |call: &Call| may_fail_over(call) && call.request == "cluster failover";
    Hook {
        pre_stop: Found::one_of(values.iter().map(String::as_str), why),
        may_do_more: handler
            .calls()
            .any(|call| !only_reads(&call) && !hands_over(&call)),
    }
}

/// `None` if it depends on a condition or a variable.
fn slept_seconds(commands: &[Command]) -> Option<u32> {
    let is_straight = commands.iter().all(|command| {
        !command.is_nested && !matches!(command.joint, Joint::Or | Joint::Background)
    });
    let mut sleeps = commands
        .iter()
        .filter(|command| command.program() == "sleep");
    sleeps.try_fold(0_u32, |sum, command| match command.texts()[..] {
        [_, time] if is_straight => sum.checked_add(time.trim_end_matches('s').parse().ok()?),
        _ => None,
    })
}
