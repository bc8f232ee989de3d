//! What a manifest decides is read, and what it leaves open is unknown.

use super::*;
use crate::import::facts::real_cluster::RealCluster;

impl File {
    /// A key of the drill, which is imported with this reply to `CONFIG GET`. Empty if the drill lacks it.
    fn value_with(&self, reply: &str, path: &str) -> String {
        let mut cluster = RealCluster::parse(&nodes("10.1.0"), "nodes.txt").unwrap();
        if !reply.is_empty() {
            cluster = cluster.with_config(reply, "config.txt").unwrap();
        }
        let file = Kubernetes::parse(&self.text(), "pods.yaml").unwrap();
        let text = file
            .add_to(cluster)
            .unwrap()
            .drill("mine", &[])
            .unwrap()
            .text;
        assert!(!text.contains(SECRET), "{text}");
        Drill::parse(&text).unwrap();
        let drill = json!(text.parse::<toml::Table>().unwrap());
        let value = [&drill["supervisor"][0], &drill]
            .map(|table| table.at(path))
            .into_iter()
            .find(|value| !value.is_null());
        value.map_or_else(String::new, |value| {
            value.text("").to_owned() + &value.texts("").join(" ")
        })
    }

    fn value(&self, path: &str) -> String {
        self.value_with("", path)
    }

    fn command(self, line: &str) -> Self {
        self.server("args", json!([]))
            .server("command", json!(shlex::split(line)))
    }

    /// With a claim at `/data`, and these files in `/conf`.
    fn mounted(self, files: &Value) -> Self {
        let claim = json!({"name": "data", "persistentVolumeClaim": {"claimName": "c"}});
        self.with(json!({"kind": "ConfigMap", "metadata": {"name": "m"}, "data": files}))
            .pod("volumes", json!([claim, {"name": "m", "configMap": {"name": "m"}}]))
            .server("volumeMounts", json!([{"name": "data", "mountPath": "/data/"}, {"name": "m", "mountPath": "/conf"}]))
    }

    /// The volume of that claim needs a host with this label.
    fn bound(self, label: &str) -> Self {
        let terms = json!([{"matchExpressions": [{"key": label, "values": ["x"]}]}]);
        let spec = json!({"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}});
        self.with(json!({"kind": "PersistentVolumeClaim", "metadata": {"name": "c"}, "spec": {"volumeName": "v"}}))
            .with(json!({"kind": "PersistentVolume", "metadata": {"name": "v"}, "spec": spec}))
    }
}

const ZONE: &str = "topology.kubernetes.io/zone";

#[test]
fn a_probe_is_recognized_exactly_or_is_unknown() {
    let some_ping = "unknown: ping or answer";
    let check = |probe| {
        file()
            .server("readinessProbe", probe)
            .value("readiness.check")
    };
    for (script, expected) in [
        ("redis-cli -h $(hostname) ping", "answer"),
        ("valkey-cli -e ping", "ping"),
        (
            "redis-cli -a hunter-two PING 2>&1 | grep -q PONG || exit 1",
            "ping",
        ),
        ("# PONG\nredis-cli ping | grep -E 'PONG|LOADING'", "answer"),
        ("redis-cli ping | grep PONG || true", "answer"),
        ("test \"`redis-cli ping`\" = PONG", "ping"),
        (
            "r=$(timeout 1 redis-cli ping)\nif [ \"$r\" != PONG ]; then echo $r; exit 1; fi",
            "ping",
        ),
        (
            "redis-cli -e ping && redis-cli cluster info | grep cluster_state:ok",
            "ping cluster_state:ok",
        ),
        ("redis-cli ping | grep PONG; echo done", some_ping),
        ("redis-cli ping | grep -v LOADING", some_ping),
        ("redis-cli info | grep cluster_state:ok", "unknown"),
        ("redis-cli info | grep loading:0", "unknown"),
        (
            "redis-cli cluster info | grep -x cluster_state:ok",
            "unknown",
        ),
        ("redis-cli -h other ping", "unknown"),
        ("redis-cli ping && /ours.sh", "unknown"),
        ("/scripts/ping_liveness_local.sh hunter-two", "unknown"),
    ] {
        assert_eq!(check(sh(script)), expected, "{script}");
    }
    assert_eq!(check(json!({"tcpSocket": {"port": 6379}})), "tcp");
    assert_eq!(check(json!({"tcpSocket": {"port": 9121}})), "unknown");
    assert_eq!(check(json!({"httpGet": {"port": 80}})), "unknown");
    let without_shell = ["redis-cli", "ping", "|", "grep", "PONG"];
    assert_eq!(check(json!({"exec": {"command": without_shell}})), "answer");
}

#[test]
fn a_hook_of_the_user_is_never_known_to_fail_over() {
    let without_password = redrill::drill::pod_scripts::failover(&Default::default());
    let pre_stop = |hook| {
        file()
            .server("lifecycle", json!({"preStop": hook}))
            .value("pre-stop")
    };
    for (hook, expected) in [
        (json!({"sleep": {"seconds": 5}}), "5s"),
        (json!({"exec": {"command": ["sleep", 7]}}), "7s"),
        (sh("redis-cli -a \"$P\" CLUSTER FAILOVER; sleep 9"), "9s"),
        (
            sh("redis-cli -h $r CLUSTER FAILOVER; sleep 9"),
            "unknown: failover or 9s",
        ),
        (sh("sleep $TIME"), "unknown: none or 30s"),
        (sh("/ours.sh"), "unknown: none or failover"),
    ] {
        assert_eq!(pre_stop(hook), expected);
    }
    assert!(pre_stop(sh(&without_password)).starts_with("unknown"));
}

#[test]
fn sigterm_reaches_only_a_server_that_replaces_its_shell() {
    let scripts = json!({"exec.sh": "if true; then :; fi\nexec \"$@\"", "call.sh": "redis-server", "self.sh": "exec /conf/self.sh"});
    for (command, expected) in [
        ("tini -- redis-server", ""),
        ("sh -c 'cat <<E >a\nredis-server\nE\nexec redis-server'", ""),
        ("/conf/exec.sh redis-server", ""),
        ("bash -c redis-server", ""),
        ("sh /conf/call.sh", "ignored"),
        ("sh -c 'redis-server & wait'", "ignored"),
        ("sh -c 'exec redis-server | tee log'", "ignored"),
        ("sh -c redis-server", "unknown"),
        ("sh -c 'trap stop TERM; redis-server & wait'", "unknown"),
        ("/ours.sh redis-server", "unknown"),
        ("/conf/self.sh", "unknown"),
    ] {
        assert_eq!(
            file().mounted(&scripts).command(command).value("sigterm"),
            expected,
            "{command}"
        );
    }
    let own_image = file().server("image", "ours/redis".into());
    assert_eq!(own_image.value("sigterm"), "unknown");
    assert_eq!(
        own_image.value_with("redis_version:7.2.11\nprocess_id:1\n", "sigterm"),
        ""
    );
}

#[test]
fn a_script_that_is_cut_or_too_deep_is_not_split() {
    let script = "if [ \"$(a `b` ${c})\" ]; then d=(é) <<-E 2>&1 | f '\\'\nE\nfi";
    assert!(shell::Script::parse(script).is_some());
    for (end, _) in script.char_indices().skip(2) {
        assert!(shell::Script::parse(&script[..end]).is_none(), "{end}");
    }
    assert!(shell::Script::parse(&("$( ".repeat(9999) + &")".repeat(9999))).is_none());
}

#[test]
fn the_volume_must_have_both_the_data_folder_and_nodes_conf() {
    for (arguments, reply, expected) in [
        ("", "", "zonal"),
        ("--dir /database", "", "none"),
        ("--dir sub --cluster-config-file ../nodes.conf", "", "zonal"),
        ("--cluster-config-file /data/../tmp/nodes.conf", "", "none"),
        ("/unseen.conf", "", "unknown: zonal or none"),
        ("/unseen.conf", "dir\n/srv\n", "none"),
        ("/unseen.conf", "dir\n/data\n", "unknown: zonal or none"),
        (
            "/unseen.conf",
            "dir\n/data\ncluster-config-file\nn.conf\n",
            "zonal",
        ),
    ] {
        let file = file()
            .mounted(&json!({}))
            .bound(ZONE)
            .command(&format!("redis-server {arguments}"));
        assert_eq!(
            file.value_with(reply, "volume"),
            expected,
            "{arguments} {reply}"
        );
    }
}

#[test]
fn only_the_persistent_volume_says_where_a_claim_can_go() {
    let claim = || file().mounted(&json!({}));
    assert_eq!(file().value("volume"), "pod");
    let one_unseen =
        claim()
            .bound(ZONE)
            .text()
            .replacen(r#""claimName": "c""#, r#""claimName": "d""#, 1);
    assert!(
        imported(&one_unseen, None)
            .unwrap()
            .contains("volume = \"unknown")
    );
    assert_eq!(
        claim().value("volume"),
        "unknown: zonal or network or local"
    );
    assert_eq!(
        claim().bound("kubernetes.io/hostname").value("volume"),
        "local"
    );
    assert_eq!(
        claim()
            .bound("topology.kubernetes.io/region")
            .value("volume"),
        "network"
    );
}

#[test]
fn the_next_start_has_the_arguments_over_the_file_that_the_command_names() {
    let files = json!({"on.conf": "cluster-enabled yes\nappendonly yes", "off.conf": "include /conf/on.conf\nappendonly no", "self.conf": "include /conf/self.conf"});
    for (command, expected) in [
        ("redis-server /conf/on.conf", ""),
        ("redis-server /conf/off.conf", "no"),
        ("redis-server /conf/on.conf --appendonly no", "no"),
        ("redis-server /conf/off.conf '--appendonly yes'", ""),
        ("redis-server --cluster-enabled yes", "no"),
        ("redis-server /conf/on.conf --appendonly $(AOF)", "unknown"),
        ("redis-server /conf/on.conf --port 6379 $(MORE)", "unknown"),
        ("redis-server /conf/self.conf", "unknown"),
        ("/ours.sh /conf/on.conf", "unknown"),
    ] {
        let file = file().mounted(&files).command(command);
        assert_eq!(
            file.value_with("appendonly\nyes\n", "next-start.appendonly"),
            expected,
            "{command}"
        );
    }
}

#[test]
fn pods_and_a_template_with_other_arguments_are_a_conflict() {
    let newer = file().command("redis-server --cluster-enabled yes --appendonly yes");
    assert_eq!(
        file()
            .with(set("kv", 6, &newer.spec))
            .value("config.appendonly"),
        "conflict: no or yes"
    );
}

#[test]
fn commands_connect_as_the_probe_does_or_as_the_settings_say() {
    let cli = "redis-cli -p 7000 --tls --cacert /tls/ca --user probe";
    let probed = file().server(
        "livenessProbe",
        sh(&format!("{cli} -a \"$(cat /data/word)\" ping")),
    );
    assert_eq!(probed.value("cli"), cli);
    assert_eq!(probed.value("password-from"), "/data/word");
    let reply = "port\n0\ntls-port\n6380\ntls-ca-cert-file\n/ca\n";
    assert_eq!(
        file().value_with(reply, "cli"),
        "redis-cli -p 6380 --tls --cacert /ca"
    );
    assert!(
        file()
            .server("env", json!([]))
            .drill()
            .contains("The servers have a password")
    );
}

#[test]
fn a_probe_has_its_own_grace_period_and_only_whole_numbers() {
    let with = |seconds: f64| {
        file().server(
            "livenessProbe",
            json!({"tcpSocket": {}, "terminationGracePeriodSeconds": seconds}),
        )
    };
    assert_eq!(with(5.0).value("liveness.grace-period"), "5s");
    assert!(
        imported(&with(5.5).text(), None)
            .unwrap_err()
            .contains("not a whole number")
    );
}

#[test]
fn host_network_and_do_not_schedule_get_into_the_drill() {
    assert_eq!(
        file().pod("hostNetwork", true.into()).value("pod-address"),
        "host"
    );
    let hard_spread = |when| {
        let rule = json!({"labelSelector": {}, "topologyKey": ZONE, "whenUnsatisfiable": when});
        file()
            .pod("topologySpreadConstraints", json!([rule]))
            .value("hard-spread")
    };
    assert_eq!(
        ["DoNotSchedule", "ScheduleAnyway"].map(hard_spread),
        ["zones", ""]
    );
}

#[test]
fn the_drill_names_the_owner_and_what_is_not_simulated() {
    let mut own = set("kv", 6, &file().spec);
    own["metadata"]["labels"] = json!({"app.kubernetes.io/managed-by": "Helm"});
    assert_eq!(file().with(own.clone()).value("owner"), "helm");
    own["metadata"]["ownerReferences"] = json!([{"kind": "RedisCluster"}]);
    assert_eq!(file().with(own.clone()).value("owner"), "RedisCluster");
    let rules = json!([{"labelSelector": {}, "topologyKey": ZONE}]);
    let one_per_zone =
        json!({"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": rules}});
    let proxy = json!([{"name": "istio-proxy", "restartPolicy": "Always"}]);
    for (file, expected) in [
        (file(), ""),
        (file().with(own), "operator"),
        (file().pod("affinity", one_per_zone), "placement-rule"),
        (file().command("/ours.sh"), "start-script"),
        (file().pod("initContainers", proxy), "sidecar-proxy"),
        (
            file().server("lifecycle", json!({"preStop": sh("redis-cli save")})),
            "hook-script",
        ),
        (
            file().command("redis-server --cluster-config-file /tmp/n"),
            "data-kept",
        ),
    ] {
        assert_eq!(file.value("not-simulated"), expected);
    }
}

#[test]
fn complete_manifests_leave_nothing_of_a_set_unknown() {
    let file = file()
        .mounted(&json!({}))
        .bound(ZONE)
        .server("livenessProbe", sh("redis-cli ping"));
    let own = set("kv", 6, &file.spec);
    let drill: toml::Table = file.with(own).drill().parse().unwrap();
    let keys = format!("{} {}", drill["supervisor"], drill["config"]);
    assert!(!keys.contains("unknown"), "{keys}");
}

#[test]
fn servers_without_cluster_mode_are_refused() {
    let text = file().command("redis-server").text();
    assert!(imported(&text, None).unwrap_err().contains("not a cluster"));
    assert!(
        imported(&text.replace("metrics", "sentinel"), None)
            .unwrap_err()
            .contains("Sentinel")
    );
}

#[test]
fn a_start_script_with_rm_may_lose_the_files() {
    for (first, expected) in [
        ("rm -f nodes.conf", "unknown: zonal or none"),
        ("echo rm", "zonal"),
    ] {
        let command = format!("sh -c '{first}; exec redis-server'");
        assert_eq!(
            file()
                .mounted(&json!({}))
                .bound(ZONE)
                .command(&command)
                .value("volume"),
            expected
        );
    }
}

#[test]
fn the_file_of_bitnamis_chart_counts_except_for_what_its_scripts_set() {
    let path = "/opt/bitnami/redis/etc/redis-default.conf";
    let file = file()
        .mounted(&json!({"default": "appendonly no\ncluster-replica-no-failover yes"}))
        .server(
            "volumeMounts",
            json!([{"name": "m", "mountPath": path, "subPath": "default"}]),
        )
        .server("image", "bitnami/redis-cluster:8.2.1".into())
        .server("args", json!([]));
    assert_eq!(file.value("config.cluster-replica-no-failover"), "yes");
    assert_eq!(file.value("config.appendonly"), "unknown");
}

#[test]
fn a_suspected_node_whose_pod_is_ready_is_not_down() {
    let list = nodes("10.1.0").replacen("master", "master,fail?", 2);
    for (status, is_down) in [("True", false), ("False", true)] {
        let ready =
            format!(r#""conditions": [{{"type": "Ready", "status": "{status}"}}], "podIP""#);
        let drill = imported(&file().text().replace("\"podIP\"", &ready), Some(&list)).unwrap();
        assert_eq!(drill.contains("state = \"down\""), is_down);
        assert_eq!(drill.contains("cannot reach"), !is_down);
    }
}

#[test]
fn a_config_map_with_which_no_server_starts_is_refused() {
    let files = json!({"redis.conf": "cluster-enabled yes\nsave 900 1 # hunter-two"});
    let text = file()
        .mounted(&files)
        .command("redis-server /conf/redis.conf")
        .text();
    assert!(imported(&text, None).unwrap_err().contains("line 2 of"));
}

#[test]
fn a_tag_with_one_number_means_its_newest_release() {
    for (image, expected) in [
        ("redis:7-alpine", "redis-7.4"),
        ("valkey/valkey:8", "valkey-8.1"),
        ("redis:5", "redis-5.0"),
    ] {
        let engine = file().server("image", image.into()).value("engine");
        assert!(engine.starts_with(expected), "{engine}");
    }
}
