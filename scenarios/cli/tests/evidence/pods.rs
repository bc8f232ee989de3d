//! A StatefulSet with hidden troubles: what it really does, and what `kubectl get` shows of it.

use std::collections::BTreeSet;

use redrill_testing::Dice;
use serde_json::{Value, json};

use super::cluster::{Cluster, Node};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum OnVolume {
    Everything,
    OnlyData,
    Nothing,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Hook {
    None,
    FailsOver,
    /// A master refuses `CLUSTER FAILOVER`, so only the sleep remains.
    AsksItself,
    /// A script in the image, which no manifest shows.
    Opaque {
        fails_over: bool,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Pods {
    on_volume: OnVolume,
    hook: Hook,
    /// Process 1 is a shell that does not pass `SIGTERM` on.
    pub(super) has_shell: bool,
    /// `--appendonly` overrides a ConfigMap that says the opposite.
    pub(super) has_argument: bool,
}

impl Pods {
    pub(super) fn draw(dice: &mut Dice) -> Self {
        let fails_over = dice.one_in(2);
        Self {
            on_volume: match dice.below(6) {
                0 => OnVolume::Nothing,
                1 => OnVolume::OnlyData,
                _ => OnVolume::Everything,
            },
            hook: dice.pick(&[
                Hook::None,
                Hook::FailsOver,
                Hook::AsksItself,
                Hook::Opaque { fails_over },
            ]),
            has_shell: dice.one_in(5),
            has_argument: dice.one_in(4),
        }
    }

    /// No manifest proves that a user's own script completes a failover.
    pub(super) fn has_unproven_hook(self) -> bool {
        matches!(self.hook, Hook::FailsOver | Hook::Opaque { .. })
    }

    pub(super) fn dir(self) -> &'static str {
        match self.on_volume {
            OnVolume::Everything | OnVolume::OnlyData => "/data",
            OnVolume::Nothing => "/var/lib/redis",
        }
    }

    pub(super) fn cluster_config_file(self) -> &'static str {
        match self.on_volume {
            OnVolume::Everything | OnVolume::Nothing => "nodes.conf",
            OnVolume::OnlyData => "/tmp/nodes.conf",
        }
    }

    /// The truth, as a table of a drill.
    pub(super) fn supervisor(self) -> String {
        let mut text = "\n[[supervisor]]\nname = \"kv\"\nkind = \"statefulset\"\nstart-order = \"parallel\"\n\
                        grace-period = \"10s\"\nreadiness = { check = \"tcp\", initial-delay = \"10s\", period = \"2s\" }\n"
            .to_owned();
        text += match self.on_volume {
            OnVolume::Everything => "",
            // A drill cannot keep the data without `nodes.conf`. In both cases the node does not rejoin.
            OnVolume::OnlyData | OnVolume::Nothing => "volume = \"none\"\n",
        };
        text += match self.hook {
            Hook::None | Hook::Opaque { fails_over: false } => "",
            Hook::FailsOver | Hook::Opaque { fails_over: true } => "pre-stop = \"failover\"\n",
            Hook::AsksItself => "pre-stop = \"5s\"\n",
        };
        if self.has_shell {
            text += "sigterm = \"ignored\"\n";
        }
        text
    }

    /// The output of `kubectl get statefulsets,pods,pvc,pv,nodes -o json`, and with a file also that of `configmaps`.
    pub(super) fn manifests(self, cluster: &Cluster, file: Option<&str>) -> String {
        let spec = json!({
            "terminationGracePeriodSeconds": 10,
            "containers": [self.container(&cluster.nodes[0])],
            "volumes": [{"name": "conf", "configMap": {"name": "kv"}}],
        });
        let mut items = vec![stateful_set(cluster, &spec)];
        items.extend(cluster.nodes.iter().map(|node| pod(node, spec.clone())));
        let hosts: BTreeSet<usize> = cluster.nodes.iter().map(|node| node.host).collect();
        items.extend(hosts.into_iter().map(worker));
        items.extend(cluster.nodes.iter().flat_map(claim_and_volume));
        items.extend(file.map(config_map));
        format!(
            "{:#}\n",
            json!({"apiVersion": "v1", "kind": "List", "items": items})
        )
    }

    fn container(self, node: &Node) -> Value {
        let mut command = vec!["redis-server", "/conf/redis.conf"];
        if self.has_argument {
            command.extend(["--appendonly", node.next_start["appendonly"]]);
        }
        let mut container = json!({
            "name": "redis",
            "image": "redis:7.0.15",
            "command": command,
            "readinessProbe": {"tcpSocket": {"port": 6379}, "initialDelaySeconds": 10, "periodSeconds": 2},
            "volumeMounts": [{"name": "data", "mountPath": "/data"}, {"name": "conf", "mountPath": "/conf"}],
        });
        if self.has_shell {
            container["command"] = json!(["sh", "-c", format!("{} &\nwait", command.join(" "))]);
        }
        if let Some(script) = self.hook_script() {
            container["lifecycle"] =
                json!({"preStop": {"exec": {"command": ["sh", "-c", script]}}});
        }
        if !node.running["requirepass"].is_empty() {
            let secret = json!({"secretKeyRef": {"name": "kv", "key": "password"}});
            container["env"] = json!([{"name": "REDISCLI_AUTH", "valueFrom": secret}]);
        }
        container
    }

    fn hook_script(self) -> Option<&'static str> {
        match self.hook {
            Hook::None => None,
            Hook::FailsOver => Some(
                r#"r=$(redis-cli role | sed -n 3p); redis-cli -h "$r" cluster failover; sleep 5"#,
            ),
            Hook::AsksItself => Some("redis-cli cluster failover; sleep 5"),
            Hook::Opaque { .. } => Some("/opt/hooks/failover.sh"),
        }
    }
}

fn stateful_set(cluster: &Cluster, spec: &Value) -> Value {
    json!({
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": {"name": "kv", "namespace": "default"},
        "spec": {
            "replicas": cluster.nodes.len(),
            "serviceName": "kv",
            "podManagementPolicy": "Parallel",
            "selector": {"matchLabels": {"app": "kv"}},
            "template": {"metadata": {"labels": {"app": "kv"}}, "spec": spec},
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}}],
        },
    })
}

fn pod(node: &Node, mut spec: Value) -> Value {
    let claim = json!({"claimName": format!("data-{}", node.name())});
    let volumes = spec["volumes"].as_array_mut().unwrap();
    volumes.push(json!({"name": "data", "persistentVolumeClaim": claim}));
    spec["nodeName"] = json!(format!("worker-{}", node.host));
    json!({
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": node.name(),
            "namespace": "default",
            "labels": {"app": "kv"},
            "ownerReferences": [{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "kv", "controller": true}],
        },
        "spec": spec,
        "status": {"phase": "Running", "podIP": node.ip},
    })
}

fn claim_and_volume(node: &Node) -> [Value; 2] {
    let name = format!("data-{}", node.name());
    let in_zone = json!({"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["a"]});
    let claim = json!({
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"volumeName": name},
    });
    let volume = json!({
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": name},
        "spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [in_zone]}]}}},
    });
    [claim, volume]
}

fn worker(host: usize) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": format!("worker-{host}"), "labels": {"topology.kubernetes.io/zone": "a"}},
    })
}

fn config_map(file: &str) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "kv", "namespace": "default"},
        "data": {"redis.conf": file},
    })
}
