//! `--kubernetes`, and the commands for nodes that are pods.

use std::fs;

use tempfile::TempDir;

use crate::support::{one_line, redrill};

const CHART: &str = include_str!("data/kubernetes.yaml");

/// All that a command prints, in a folder with `chart.yaml` and with these files.
fn says(files: &[(&str, &[u8])], command: &str) -> String {
    let folder = TempDir::new().unwrap();
    for (name, bytes) in [("chart.yaml", CHART.as_bytes())].iter().chain(files) {
        fs::write(folder.path().join(name), bytes).unwrap();
    }
    let done = redrill(folder.path(), &Vec::from_iter(command.split(' ')));
    let text = done.err + &done.out;
    assert!(done.code == 0 && !text.contains("hunter-two"), "{text}");
    text
}

fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is not in:\n{text}");
    }
}

fn runbook(step: &str) -> String {
    let drill = format!(
        "duration = '40s'\n[workload]\nclients = {{ rate = '5/s' }}\n[[step]]\nat = '1s'\n{step}"
    );
    let command =
        "runbook mine.toml --kubernetes chart.yaml --seeds 1 --set supervisor.1.starts-in=1s";
    says(&[("mine.toml", drill.as_bytes())], command)
}

#[test]
fn a_chart_gives_the_same_drill_as_powershell_saves_it() {
    let command = "import --kubernetes chart.yaml";
    let plain = says(&[], command);
    let readiness = r#"readiness = { check = "ping", initial-delay = "0s", period = "1s""#;
    assert_has(
        &plain,
        &[
            "roles are assumed",
            "engine = \"valkey-8.1\"",
            "password-from = \"KV_AUTH\"",
            readiness,
        ],
    );
    let saved = format!("\u{feff}{}", CHART.replace('\n', "\r\n"));
    let saved = Vec::from_iter(saved.encode_utf16().flat_map(u16::to_le_bytes));
    assert_eq!(says(&[("chart.yaml", &saved)], command), plain);
}

#[test]
fn the_nodes_of_a_drill_keep_their_names_in_pods() {
    let node = |(index, slots)| {
        let name = format!(
            "[[cluster.node]]\nname = 'n{index}'\naddress = '10.0.0.{index}:6379'\nslots = '{slots}'\n"
        );
        format!(
            "{name}[config.n{index}]\ncluster-announce-hostname = 'kv-{}.kv'\n",
            2 - index
        )
    };
    let nodes = String::from_iter(
        ["0-5460", "5461-10922", "10923-16383"]
            .into_iter()
            .enumerate()
            .map(node),
    );
    let drill = format!("duration = '20s'\n{nodes}[[step]]\nat = '1s'\ndelete-pod = 'n0'");
    let text = says(
        &[("mine.toml", drill.as_bytes())],
        "runbook mine.toml --kubernetes chart.yaml --seeds 1",
    );
    assert_has(
        &text,
        &[
            "kubectl -n shop delete pod kv-2\n",
            "kv-3, kv-4, kv-5.",
            "--against mine.toml --kubernetes chart.yaml\n",
        ],
    );
}

#[test]
fn a_runbook_reaches_pods_only_through_kubectl() {
    let text = runbook("run = 'CLUSTER MEET {address:m2}'\non = 'm1'");
    let password = r#"REDISCLI_AUTH="$KV_AUTH" valkey-cli "$@""#;
    assert_has(
        &text,
        &[
            "pod_cli() {",
            password,
            "pod_cli kv-0 CLUSTER MEET",
            "get pod kv-1 -o 'jsonpath={.status.podIP}'",
        ],
    );
    assert!(
        !text.contains("-h 10.") && !text.contains("keep the supervisor"),
        "{text}"
    );
    assert_has(
        &runbook("stall = 'm1'\nfor = '3s'"),
        &[
            "signal_pod() {",
            "signal_pod kv-0 STOP",
            "signal_pod kv-0 CONT",
        ],
    );
}

#[test]
fn a_step_that_stops_many_pods_or_none_has_one_command() {
    let lost_host =
        "crash = 'm1'\nhow = 'power-off'\n[[step]]\nat = '5s'\ndelete-pod = 'm1'\nhow = 'force'";
    for (step, command) in [
        ("rolling-update = 'all'", "rollout restart statefulset/kv"),
        (
            "scale-down = 'kv'\nreplicas = 4",
            "scale statefulset/kv --replicas=4",
        ),
        (lost_host, "delete pod kv-0 --force"),
    ] {
        let text = runbook(step);
        assert_eq!(text.matches(command).count(), 1, "{text}");
    }
}

#[test]
fn each_command_names_a_manifest_or_a_compose_file_that_it_cannot_use() {
    let folder = TempDir::new().unwrap();
    let compose = "services:\n  kv:\n    command: valkey-server --requirepass hunter-two\n";
    fs::write(folder.path().join("compose.yaml"), compose).unwrap();
    fs::write(folder.path().join("chart.yaml"), CHART).unwrap();
    let refusal = |command: &str| {
        let done = redrill(folder.path(), &Vec::from_iter(command.split(' ')));
        assert!(
            done.code == 3 && !done.err.contains("hunter-two"),
            "{}",
            done.err
        );
        one_line(&done.err)
    };
    for command in [
        "rehearse",
        "check",
        "tune",
        "run kill-master --cluster",
        "import --kubernetes chart.yaml --config",
    ] {
        assert_has(
            &refusal(&format!("{command} compose.yaml")),
            &["Compose file", "HOST:PORT"],
        );
        assert_has(
            &refusal(&format!("{command} chart.yaml")),
            &["manifest", "--kubernetes"],
        );
    }
    for command in ["incident compose.yaml", "import --kubernetes compose.yaml"] {
        assert_has(&refusal(command), &["Compose file"]);
    }
}

#[test]
fn a_ticket_that_quotes_a_compose_file_is_read_for_its_list_of_nodes() {
    let list = include_str!("data/cluster-nodes.txt");
    for start in ["192.0.2.1:6379> CLUSTER NODES", "Subject: down", "nodes:"] {
        let ticket = format!("{start}\n{list}\nservices:\n  kv:\n    image: redis\n");
        let text = says(&[("ticket.txt", ticket.as_bytes())], "check ticket.txt");
        assert!(!text.contains("Compose"), "{start}: {text}");
    }
}

#[test]
fn a_config_map_that_a_script_copies_is_named_until_its_file_is_given() {
    let manifest = |start: &str| {
        format!(
            "apiVersion: v1\nkind: ConfigMap\nmetadata: {{ name: settings }}\n\
             data: {{ server.conf: \"cluster-enabled yes\\nrequirepass hunter-two\", probe.sh: \"set -e\\ntimeout 5 true\" }}\n---\n\
             apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{ name: kv }}\n\
             spec: {{ replicas: 6, template: {{ spec: {{ volumes: [{{ name: conf, configMap: {{ name: settings }} }}], \
             containers: [{{ name: server, image: 'redis:7.4', command: [sh, -c, '{start}'], \
             volumeMounts: [{{ name: conf, mountPath: /conf }}] }}] }} }} }}"
        )
    };
    let is_named = |start: &str, options: &str| {
        let manifest = manifest(start);
        let files = [
            ("mine.yaml", manifest.as_bytes()),
            ("redis.conf", b"cluster-enabled yes"),
        ];
        let text = says(&files, &format!("import --kubernetes mine.yaml{options}"));
        one_line(&text).contains("ConfigMap settings (server.conf) are not used")
    };
    let copies = "cp /conf/server.conf /run; exec redis-server /run/server.conf";
    assert!(is_named(copies, ""));
    assert!(!is_named(copies, " --config redis.conf"));
    assert!(!is_named("exec redis-server /conf/server.conf", ""));
}
