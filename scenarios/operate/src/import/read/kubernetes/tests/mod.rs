use redrill_sim::scenario::deployment::{
    Check, Kind, PreStop, Probe, Spread, Supervisor, Template,
};
use serde_json::{Value, json};

use super::*;
use crate::advice::script::kubectl;
use crate::import::facts::real_cluster::RealCluster;
use redrill::Drill;

mod facts;

const SECRET: &str = "hunter-two";

/// A file, which a test changes before it is read.
struct File {
    /// The `spec` of all pods.
    spec: Value,
    others: Vec<Value>,
}

fn file() -> File {
    let env = json!([{"name": "REDIS_PASSWORD", "value": SECRET}]);
    let server = json!({"name": "db", "image": "redis:7.2.11", "args": ["--cluster-enabled", "yes", "--requirepass", SECRET], "env": env, "volumeMounts": [{"name": "data", "mountPath": "/data"}]});
    let sidecar = json!({"name": "metrics", "image": "redis_exporter:v9.1", "livenessProbe": {"tcpSocket": {"port": 9121}}});
    let spec =
        json!({"containers": [sidecar, server], "volumes": [{"name": "data", "emptyDir": {}}]});
    File {
        spec,
        others: Vec::new(),
    }
}

fn set(name: &str, replicas: usize, spec: &Value) -> Value {
    let template = json!({"metadata": {"labels": {"app": "kv"}}, "spec": spec});
    let spec = json!({"replicas": replicas, "selector": {"matchLabels": {"app": "kv"}}, "template": template});
    json!({"kind": "StatefulSet", "metadata": {"name": name, "namespace": "shop"}, "spec": spec})
}

fn host(name: &str, zone: &str, spec: &Value) -> Value {
    json!({"kind": "Node", "metadata": {"name": name, "labels": {"topology.kubernetes.io/zone": zone}}, "spec": spec})
}

/// The pods with the highest numbers are the masters.
fn nodes(network: &str) -> String {
    let slots = ["10923-16383", "5461-10922", "0-5460"];
    let line = |pod: usize| match pod {
        0..3 => format!(
            "{:040} {network}.{pod}:6379@16379 slave {:040} 0 0 {pod} connected\n",
            pod + 1,
            pod + 4
        ),
        _ => format!(
            "{:040} {network}.{pod}:6379@16379 master - 0 0 {pod} connected {}\n",
            pod + 1,
            slots[pod - 3]
        ),
    };
    (0..6).map(line).collect()
}

fn imported(text: &str, nodes: Option<&str>) -> Result<String, String> {
    let all = || {
        let file = Kubernetes::parse(text, "pods.yaml")?;
        let listed = nodes.map(|it| Ok(RealCluster::parse(it, "nodes.txt").unwrap()));
        let cluster = file.add_to(listed.unwrap_or_else(|| file.cluster())?)?;
        assert!(!format!("{cluster:?}").contains(SECRET));
        Ok(cluster.drill("mine", &[]).unwrap().text)
    };
    let result = all().map_err(|it: InvalidDrill| it.errors[0].message().to_owned());
    assert!(!format!("{result:?}").contains(SECRET), "{result:?}");
    result
}

impl File {
    fn server(mut self, key: &str, value: Value) -> Self {
        self.spec["containers"][1][key] = value;
        self
    }

    fn pod(mut self, key: &str, value: Value) -> Self {
        self.spec[key] = value;
        self
    }

    fn with(mut self, object: Value) -> Self {
        self.others.push(object);
        self
    }

    /// Six pods of the set `kv`, on the hosts `h0` to `h2`.
    fn text(&self) -> String {
        let pods = (0..6).map(|number| {
            let owners = json!([{"kind": "StatefulSet", "name": "kv"}]);
            let metadata = json!({"name": format!("kv-{number}"), "namespace": "shop", "labels": {"app": "kv"}, "ownerReferences": owners});
            let mut pod = json!({"kind": "Pod", "metadata": metadata, "spec": self.spec, "status": {"podIP": format!("10.1.0.{number}")}});
            pod["spec"]["nodeName"] = format!("h{}", number % 3).into();
            pod
        });
        let items = Vec::from_iter(self.others.iter().cloned().chain(pods));
        format!("{:#}\n", json!({"kind": "List", "items": items}))
    }

    fn drill(&self) -> String {
        imported(&self.text(), Some(&nodes("10.1.0"))).unwrap()
    }

    fn scenario(&self) -> redrill_sim::scenario::Scenario {
        Drill::parse(self.drill()).unwrap().scenario().clone()
    }

    fn supervisor(&self) -> Supervisor {
        self.scenario().deployment.supervisors.remove(0)
    }
}

fn sh(script: &str) -> Value {
    json!({"exec": {"command": ["sh", "-c", script]}})
}

/// Each node with its master.
fn roles(drill: &str) -> String {
    let drill = Drill::parse(drill).unwrap();
    let nodes = &drill.scenario().cluster.nodes;
    let replicas = nodes
        .iter()
        .filter_map(|it| Some(format!("{}>{}", it.name, nodes[it.replica_of?].name)));
    Vec::from_iter(replicas).join(" ")
}

#[test]
fn nodes_get_the_names_hosts_and_zones_of_their_pods() {
    let file = (0..3).fold(file(), |it, number| {
        it.with(host(
            &format!("h{number}"),
            &format!("z{number}"),
            &json!({}),
        ))
    });
    assert_eq!(roles(&file.drill()), "kv-2>kv-5 kv-1>kv-4 kv-0>kv-3");
    let scenario = file.scenario();
    let set = &scenario.deployment.supervisors[0];
    let place = |node: &usize| {
        let (spec, host) = (
            &scenario.cluster.nodes[*node],
            scenario.deployment.host(*node).unwrap(),
        );
        format!(
            "{} {} {}",
            spec.name, host.name, scenario.cluster.zones[spec.zone]
        )
    };
    assert_eq!(
        Vec::from_iter(set.nodes[2..4].iter().map(place)),
        ["kv-2 h2 z2", "kv-3 h0 z0"]
    );
    assert_eq!(
        (scenario.engine.name(), set.names.container.as_deref()),
        ("redis-7.2", Some("db"))
    );
    assert_eq!(
        (&set.template.liveness, set.names.password_from.as_deref()),
        (&None, Some("REDIS_PASSWORD"))
    );
    assert!(!file.drill().contains("no Node objects"));
    assert!(self::file().drill().contains("no Node objects"));
}

#[test]
fn a_host_without_a_pod_counts_only_if_it_can_take_one() {
    let taint = |key| json!({"taints": [{"key": key, "effect": "NoSchedule"}]});
    let hosts = [
        ("h0", json!({})),
        ("free", json!({})),
        ("cordoned", json!({"unschedulable": true})),
        ("tainted", taint("gpu")),
        ("tolerated", taint("cache")),
    ];
    let file = file().pod(
        "tolerations",
        json!([{"key": "cache", "operator": "Exists"}]),
    );
    let file = hosts
        .iter()
        .fold(file, |it, (name, spec)| it.with(host(name, "z", spec)));
    let names = |file: &File| {
        Vec::from_iter(
            file.scenario()
                .deployment
                .hosts
                .into_iter()
                .map(|it| it.name),
        )
        .join(" ")
    };
    assert_eq!(names(&file), "free h0 h1 h2 tolerated");
    assert_eq!(
        names(&file.pod("nodeSelector", json!({"pool": "cache"}))),
        "h0 h1 h2"
    );
}

#[test]
fn a_name_counts_more_than_an_address_and_a_file_of_another_cluster_is_refused() {
    let text = file().text();
    let by_name = (0..6).fold(nodes("10.1.0"), |all, pod| {
        all.replace(
            &format!(".{pod}:6379@16379"),
            &format!(".{pod}:6379@16379,kv-{}.kv.shop.svc", 5 - pod),
        )
    });
    assert_eq!(
        roles(&imported(&text, Some(&by_name)).unwrap()),
        "kv-3>kv-0 kv-4>kv-1 kv-5>kv-2"
    );
    assert!(
        imported(&text, Some(&nodes("10.2.0")))
            .unwrap_err()
            .contains("no pod has the address")
    );
    let moved = imported(
        &text
            .replace("10.1.0.2", "10.1.0.9")
            .replace("10.1.0.1", "10.1.0.8"),
        Some(&nodes("10.1.0")),
    )
    .unwrap();
    assert!(
        moved.contains("the pods kv-1,") && moved.contains("name of 10.1.0.2:6379"),
        "{moved}"
    );
}

#[test]
fn manifests_alone_get_the_roles_with_which_their_cluster_is_created() {
    let spec = file().spec;
    let created = |sets: &[(&str, usize)]| {
        let text = String::from_iter(
            sets.iter()
                .map(|(name, count)| format!("---\n{}\n", set(name, *count, &spec))),
        );
        imported(&text, None)
            .inspect(|it| assert!(it.contains("roles are assumed") && !it.contains("\nid = ")))
            .map(|it| roles(&it))
    };
    assert_eq!(created(&[("a", 6)]).unwrap(), "a-4>a-0 a-5>a-1 a-3>a-2");
    assert_eq!(created(&[("a", 3)]).unwrap(), "");
    assert_eq!(
        created(&[("a-leader", 3), ("a-follower", 1)]).unwrap(),
        "a-follower-0>a-leader-0"
    );
    assert_eq!(
        created(&[("s0", 2), ("s1", 2), ("s2", 2)]).unwrap(),
        "s0-1>s0-0 s1-1>s1-0 s2-1>s2-0"
    );
    assert!(
        created(&[("a", 6), ("b", 6)])
            .unwrap_err()
            .contains("2 StatefulSets")
    );
    assert!(created(&[("a", 1)]).unwrap_err().ends_with("is 1"));
    assert!(!file().drill().contains("roles are assumed"));
}

#[test]
fn scripts_and_settings_come_from_config_maps_and_arguments() {
    let conf = format!(
        "cluster-enabled yes\ncluster-node-timeout 4000\nappendonly no\nrequirepass {SECRET}\nmaxmemory-policy {SECRET}\n"
    );
    let data = json!({"redis.conf": conf, "live.sh": "redis-cli ping | grep PONG"});
    let file = file()
        .with(json!({"kind": "ConfigMap", "metadata": {"name": "ours"}, "data": data}))
        .pod(
            "volumes",
            json!([{"name": "c", "configMap": {"name": "ours"}}]),
        )
        .server(
            "volumeMounts",
            json!([{"name": "c", "mountPath": "/etc/kv"}]),
        )
        .server(
            "args",
            json!([
                "/etc/kv/redis.conf",
                "--appendonly",
                "yes",
                "--port 7000",
                "--masterauth",
                SECRET
            ]),
        )
        .server("livenessProbe", sh("/etc/kv/live.sh"));
    let (config, set) = (file.scenario().config, file.supervisor());
    assert_eq!(
        (
            config.cluster_node_timeout_ms,
            config.get("appendonly").as_deref()
        ),
        (4000, Some("yes"))
    );
    assert_eq!(set.names.cli.as_deref(), Some("redis-cli -p 7000"));
    assert_eq!(set.template.liveness.unwrap().checks, [Check::Ping]);
}

#[test]
fn a_budget_becomes_a_number_of_pods() {
    let most = |mut spec: Value, namespace, app| {
        spec["selector"] =
            json!({"matchExpressions": [{"key": "app", "operator": "In", "values": [app]}]});
        let budget = json!({"kind": "PodDisruptionBudget", "metadata": {"name": "b", "namespace": namespace}, "spec": spec});
        file()
            .with(budget)
            .scenario()
            .deployment
            .budgets
            .first()
            .map(|it| it.max_unavailable)
    };
    // A real disruption controller allows the same.
    assert_eq!(
        most(json!({"maxUnavailable": "20%"}), "shop", "kv"),
        Some(2)
    );
    assert_eq!(most(json!({"minAvailable": "60%"}), "shop", "kv"), Some(2));
    assert_eq!(most(json!({}), "shop", "kv"), Some(0));
    assert_eq!(most(json!({"minAvailable": 5}), "shop", "kv"), Some(1));
    assert_eq!(most(json!({"minAvailable": 5}), "other", "kv"), None);
    assert_eq!(most(json!({"minAvailable": 5}), "shop", "web"), None);
}

#[test]
fn pods_keep_their_old_template_until_they_are_replaced() {
    let newer = file().pod("terminationGracePeriodSeconds", 60.into());
    let read = file().with(set("kv", 6, &newer.spec)).supervisor();
    assert_eq!(
        (read.template.grace_us, read.revisions["pending"].grace_us),
        (30_000_000, 60_000_000)
    );
    assert!(
        file()
            .with(set("kv", 6, &file().spec))
            .supervisor()
            .revisions
            .is_empty()
    );
}

#[test]
fn a_set_is_ordered_unless_it_is_parallel() {
    let mut own = set("kv", 6, &file().spec);
    assert!(file().with(own.clone()).supervisor().is_ordered);
    own["spec"]["podManagementPolicy"] = "Parallel".into();
    assert!(!file().with(own).supervisor().is_ordered);
}

#[test]
fn a_node_can_announce_the_address_of_its_own_service() {
    let spec = json!({"clusterIP": "10.9.0.2", "selector": {"statefulset.kubernetes.io/pod-name": "kv-2"}});
    let text = file().with(json!({"kind": "Service", "spec": spec})).text();
    let drill = imported(
        &text,
        Some(&nodes("10.1.0").replace("10.1.0.2", "10.9.0.2")),
    );
    assert!(roles(&drill.unwrap()).starts_with("kv-2>kv-5"));
}

#[test]
fn pods_of_no_stateful_set_are_only_restarted() {
    let text = file().text().replace("StatefulSet", "ReplicaSet");
    let drill = Drill::parse(imported(&text, Some(&nodes("10.1.0"))).unwrap()).unwrap();
    let pods = &drill.scenario().deployment.supervisors[0];
    assert_eq!(
        (pods.kind, pods.nodes.len(), pods.template.back_off_us),
        (Kind::Pod, 6, 10_000_000)
    );
}

#[test]
fn what_a_patch_sets_is_read_again() {
    let old = file().supervisor();
    let state = Check::Line("cluster_state:ok".to_owned());
    for spread in [Spread::Even, Spread::Apart] {
        let new = Template {
            grace_us: 45_000_000,
            pre_stop: PreStop::Failover,
            spread,
            liveness: Some(Probe::new(vec![Check::Answer])),
            readiness: Some(Probe::new(vec![Check::Ping, state.clone(), Check::InSync])),
            startup: Some(Probe {
                failures: 60,
                ..Probe::new(vec![Check::Ping])
            }),
            ..old.template.clone()
        };
        let words = shlex::split(&kubectl::patch(&old, &old.template, &new)).unwrap();
        assert_eq!(
            words[..6].join(" "),
            "kubectl -n shop patch statefulset/kv --patch"
        );
        let patch = yaml::documents(&words[6]).ok().unwrap().remove(0);
        let fields = |path| {
            patch
                .pointer(path)
                .unwrap()
                .as_object()
                .unwrap()
                .clone()
                .into_iter()
        };
        let patched = fields("/spec/template/spec/containers/0")
            .fold(file(), |it, (key, value)| it.server(&key, value));
        let patched = fields("/spec/template/spec")
            .filter(|it| it.0 != "containers")
            .fold(patched, |it, (key, value)| it.pod(&key, value));
        assert_eq!(patched.supervisor().template, new);
    }
}

#[test]
fn a_patch_has_only_what_differs() {
    let set = file().supervisor();
    let probe = |failures| {
        Some(Probe {
            failures,
            ..Probe::new(vec![Check::Ping])
        })
    };
    let [old, new] = [3, 9].map(|it| Template {
        liveness: probe(it),
        ..Template::of(Kind::StatefulSet)
    });
    let words = Vec::from_iter(
        kubectl::patch(&set, &old, &new)
            .split_whitespace()
            .skip(9)
            .map(str::to_owned),
    );
    assert_eq!(
        words.join(" "),
        "spec: containers: - name: db livenessProbe: failureThreshold: 9'"
    );
}

#[test]
fn messages_around_the_objects_change_nothing() {
    let (text, list) = (file().text(), nodes("10.1.0"));
    let before = "me@laptop:~$ kubectl get pods -o json\nWarning: v1 is deprecated\nE0102 10:11:12.000000 1 memcache.go:2] no\n";
    let after = "Error from server (Forbidden): nodes is forbidden\n";
    for saved in [
        format!("{before}{text}{after}me@laptop:~$"),
        format!("{before}---\n{text}{after}"),
        text.replace('\n', "\r\n"),
    ] {
        assert_eq!(imported(&saved, Some(&list)).unwrap(), file().drill());
    }
}

#[test]
fn a_wrong_file_gets_its_cause_and_is_not_quoted() {
    let text = file().text();
    let aliases =
        (1..12).map(|it| format!("a{it}: &a{it} [{}]\n", format!("*a{}, ", it - 1).repeat(9)));
    for (wrong, cause) in [
        (" \n".to_owned(), "empty"),
        (
            "NAME   READY   STATUS\nkv-0   1/1     Running\n".to_owned(),
            "output for people",
        ),
        (
            "Error from server (Forbidden): pods is forbidden\n".to_owned(),
            "error of kubectl",
        ),
        ("kind: List\nitems: []\n".to_owned(), "no pod"),
        (
            "kind: Pod\n{{- if .Values.a }}\na: b\n".to_owned(),
            "template of a chart",
        ),
        (
            text[..text.find(SECRET).unwrap() + SECRET.len()].to_owned(),
            "not valid JSON",
        ),
        (
            format!("kind: Pod\nvalue: {SECRET}: b\n"),
            "line 2 is not valid YAML",
        ),
        (
            format!("kind: &a0 Pod\n{}", String::from_iter(aliases)),
            "aliases",
        ),
        (
            format!("kind: Pod\na:\n{}b", "- ".repeat(10_000)),
            "too deeply",
        ),
        (text.replace("\"h1\"", "\"$(h1)\""), "does not allow"),
    ] {
        let message = imported(&wrong, None).unwrap_err();
        assert!(message.contains(cause), "{message}");
    }
}

#[test]
fn one_node_with_an_old_address_gets_the_pod_that_is_left_but_two_do_not() {
    let stale = |old: &[&str]| {
        let nodes = old.iter().fold(nodes("10.1.0"), |all, it| {
            all.replace(&format!("10.1.0.{it}:"), &format!("10.9.9.{it}:"))
        });
        imported(&file().text(), Some(&nodes)).unwrap()
    };
    let one = stale(&["5"]);
    assert_eq!(roles(&one), roles(&file().drill()));
    assert!(
        one.contains("The pod kv-5 has the address of no node"),
        "{one}"
    );
    assert!(!stale(&["4", "5"]).contains("has the address of no node"));
    assert!(!file().drill().contains("has the address of no node"));
}

#[test]
fn commands_use_the_port_of_the_container_and_a_password_file_in_any_place() {
    let file = file().server(
        "env",
        json!([{"name": "REDIS_PASSWORD_FILE", "value": SECRET}]),
    );
    let set = file
        .server(
            "ports",
            json!([{"containerPort": 7001}, {"containerPort": 7000}]),
        )
        .supervisor();
    let function = kubectl::exec_function("f", &set);
    assert!(
        function.contains(r#"$(cat "$REDIS_PASSWORD_FILE")" redis-cli -p 7000"#),
        "{function}"
    );
}
