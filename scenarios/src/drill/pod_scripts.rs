//! The scripts of probes and hooks. They run in the server's container, so they need only a POSIX shell, `grep`, `cut`,
//! `date` and `tr`. They avoid single quotes, because the patch that contains them is in single quotes.

use redrill_sim::scenario::deployment::{Check, Names};

/// A word for the shell in the container.
fn quoted(word: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_./=:,+@%".contains(it);
    if word.chars().all(is_plain) {
        return word.to_owned();
    }
    let escaped = word
        .chars()
        .filter(|it| !it.is_control())
        .map(|it| match it {
            '"' | '$' | '`' | '\\' => format!("\\{it}"),
            _ => it.to_string(),
        });
    format!("\"{}\"", String::from_iter(escaped))
}

/// The program with its options, such as a port or those for TLS.
pub fn cli(names: &Names) -> String {
    let words = names.cli.as_deref().unwrap_or("redis-cli");
    Vec::from_iter(words.split_whitespace().map(quoted)).join(" ")
}

/// The assignment that gives the program its password. `valkey-cli` reads this variable too.
pub fn password(names: &Names) -> Option<String> {
    let from = names.password_from.as_deref()?;
    let is_variable = from
        .chars()
        .all(|it| it.is_ascii_alphanumeric() || it == '_');
    let value = match from {
        "REDISCLI_AUTH" | "VALKEYCLI_AUTH" => return None,
        _ if from.starts_with('/') => format!("$(cat {})", quoted(from)),
        _ if is_variable && from.ends_with("_FILE") => format!("$(cat \"${from}\")"),
        _ if is_variable => format!("${from}"),
        _ => format!("$(printenv {})", quoted(from)),
    };
    Some(format!("REDISCLI_AUTH=\"{value}\""))
}

fn script(names: &Names, body: &str) -> String {
    let export = password(names).map(|it| format!("export {it}\n"));
    export.unwrap_or_default() + body
}

/// See `PreStop::Failover`. The addresses are those of `CLUSTER NODES`: behind a sidecar proxy, `INFO` has only that of the
/// proxy. A failover that is refused or times out is tried again, but not for so long that the shutdown loses its time.
pub fn failover(names: &Names) -> String {
    let cli = cli(names);
    let body = format!(
        r#"table() {{ {cli} CLUSTER NODES; }}
serves() {{
  table | grep -q "myself,master.*connected [0-9]"
}}
id=$(table | grep myself | cut -d" " -f1)
end=$(($(date +%s) + 12))
while serves; do
  tried=
  for at in $(table | grep "slave.* $id .* connected" |
    grep -v ,fail | cut -d" " -f2 | cut -d@ -f1); do
    [ "$(date +%s)" -lt $end ] || exit 0
    ip=${{at%:*}} port=${{at##*:}}
    {cli} -h "$ip" -p "$port" INFO replication |
      grep -q master_link_status:up || continue
    tried=yes
    {cli} -h "$ip" -p "$port" CLUSTER FAILOVER |
      grep -q ^OK || continue
    for _ in 1 2 3 4 5 6; do
      sleep 1; serves || exit 0
    done
  done
  [ -n "$tried" ] || exit 0
  sleep 1
done"#
    );
    script(names, &body)
}

/// `None` if a TCP connection is all that is checked.
pub fn probe(names: &Names, checks: &[Check]) -> Option<String> {
    let cli = cli(names);
    let tests = Vec::from_iter(checks.iter().filter_map(|check| {
        Some(match check {
            Check::Tcp => return None,
            // It exits with 0 after an error reply too.
            Check::Answer => format!("{cli} PING"),
            Check::Ping => format!("{cli} PING | grep -q PONG"),
            Check::InSync => format!(
                "{cli} INFO replication |\n  grep -q -e role:master -e master_link_status:up"
            ),
            Check::Line(line) => format!(
                "{cli} {} | tr -d \"\\r\" |\n  grep -qxFe {}",
                command_with(line),
                quoted(line)
            ),
        })
    }));
    (!tests.is_empty()).then(|| script(names, &tests.join(" &&\n")))
}

fn command_with(line: &str) -> &'static str {
    let starts = |all: &[&str]| all.iter().any(|it| line.starts_with(it));
    match starts(&["cluster_", "total_cluster_"])
        && !starts(&["cluster_enabled:", "cluster_connections:"])
    {
        true => "CLUSTER INFO",
        false => "INFO",
    }
}
