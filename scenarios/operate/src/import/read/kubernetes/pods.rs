//! The pods of a file, also those that a StatefulSet would create, and the container of the server in each.

use std::collections::BTreeMap;
use std::net::IpAddr;

use redrill_node::{Engine, ServerVersion};
use redrill_sim::limits::NODES;
use rustc_hash::FxHashSet;
use serde_json::Value;

use super::object::{Fields, named};
use super::shell::variable_in;

pub(super) const PROBES: [&str; 3] = ["startupProbe", "livenessProbe", "readinessProbe"];

/// We know the entry point and the folders only of these images.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Image {
    Official,
    Bitnami,
    Other,
}

#[derive(Clone)]
pub(crate) struct Pod<'a> {
    pub(super) objects: &'a [Value],
    pub(super) name: String,
    pub(super) namespace: &'a str,
    /// The pod, or the template of its set.
    pub(super) object: &'a Value,
    /// The name of its StatefulSet.
    pub(super) owner: Option<&'a str>,
    /// That set, if the file has it.
    pub(super) set: Option<&'a Value>,
    pub(super) container: &'a Value,
}

/// In the order of their namespaces, sets and numbers.
pub(crate) fn all(objects: &[Value]) -> Vec<Pod<'_>> {
    let sets = Vec::from_iter(objects.iter().filter(|it| it.is("StatefulSet")));
    // A pod that has ended keeps its address, which another pod can have now.
    let runs =
        |it: &&Value| it.is("Pod") && !["Succeeded", "Failed"].contains(&it.text("status.phase"));
    let real = objects.iter().filter(runs).map(|object| {
        let namespace = object.text("metadata.namespace");
        let owner = object
            .list("metadata.ownerReferences")
            .iter()
            .find(|it| it.is("StatefulSet"));
        let owner = owner.map(|it| it.text("name"));
        let set = sets
            .iter()
            .copied()
            .find(|it| Some(it.name()) == owner && it.is_in(namespace));
        let (name, container) = (object.name().to_owned(), server(object));
        Pod {
            objects,
            name,
            namespace,
            object,
            owner,
            set,
            container,
        }
    });
    let mut pods = BTreeMap::from_iter(real.map(|it| (it.order(), it)));
    let have_pods = FxHashSet::from_iter(pods.values().map(|it| (it.namespace, it.owner)));
    let planned = sets.iter().flat_map(|set| {
        let (first, count) = (
            set.number("spec.ordinals.start"),
            set.number("spec.replicas"),
        );
        let template = Pod::of_template(objects, set);
        let is_needed =
            template.is_server() && !have_pods.contains(&(template.namespace, template.owner));
        let numbers = (u64::from(first.unwrap_or(0))..).take(if is_needed {
            count.unwrap_or(1) as usize
        } else {
            0
        });
        numbers.map(move |number| Pod {
            name: format!("{}-{number}", set.name()),
            ..template.clone()
        })
    });
    // One more than a drill can have, so that it is refused and not cut.
    pods.extend(
        planned
            .take(NODES.most as usize + 1)
            .map(|it| (it.order(), it)),
    );
    pods.into_values().collect()
}

/// The container that is most like a server.
fn server(pod: &Value) -> &Value {
    let containers = pod.list("spec.containers").iter().rev();
    containers
        .max_by_key(|it| likeness(it))
        .unwrap_or(&Value::Null)
}

/// Positive for a server.
fn likeness(container: &Value) -> i32 {
    const HELPERS: [&str; 10] = [
        "exporter",
        "metrics",
        "sentinel",
        "operator",
        "proxy",
        "insight",
        "commander",
        "agent",
        "backup",
        "predixy",
    ];
    let has = |text: &str, words: &[&str]| words.iter().any(|it| text.contains(it));
    let (name, image) = (container.text("name"), image(container).0);
    let has_port = |port| {
        container
            .list("ports")
            .iter()
            .any(|it| it.number("containerPort") == Some(port))
    };
    let command = command_line(container).join(" ");
    let signs = [
        (
            has(
                &command,
                &["redis-server", "valkey-server", "cluster-enabled"],
            ),
            4,
        ),
        (has_port(6379) || has_port(16379), 3),
        (has(image, &["redis", "valkey"]), 2),
        (has(name, &["redis", "valkey"]), 1),
        (has(name, &HELPERS) || has(image, &HELPERS), -8),
    ];
    signs.iter().filter(|it| it.0).map(|it| it.1).sum()
}

/// The last part of the image's path, and its tag.
fn image(container: &Value) -> (&str, &str) {
    let path = container
        .text("image")
        .split('@')
        .next()
        .unwrap_or_default();
    let last = path.rsplit('/').next().unwrap_or_default();
    last.split_once(':').unwrap_or((last, ""))
}

pub(super) fn command_line(container: &Value) -> Vec<&str> {
    [container.texts("command"), container.texts("args")].concat()
}

/// Whether a path is a folder, or is in it.
pub(super) fn is_under(path: &str, folder: &str) -> bool {
    let rest = path.strip_prefix(folder.trim_end_matches('/'));
    !folder.is_empty() && rest.is_some_and(|it| it.is_empty() || it.starts_with('/'))
}

/// A path as seen from a folder, without `.` and `..`.
pub(super) fn joined(folder: &str, path: &str) -> String {
    let folder = if path.starts_with('/') { "" } else { folder };
    let mut parts = Vec::new();
    for part in folder.split('/').chain(path.split('/')) {
        match part {
            "" | "." => {}
            ".." => _ = parts.pop(),
            name => parts.push(name),
        }
    }
    format!("/{}", parts.join("/"))
}

impl<'a> Pod<'a> {
    pub(super) fn of_template(objects: &'a [Value], set: &'a Value) -> Self {
        let object = set.at("spec.template");
        Self {
            objects,
            name: set.name().to_owned(),
            namespace: set.text("metadata.namespace"),
            object,
            owner: Some(set.name()),
            set: Some(set),
            container: server(object),
        }
    }

    fn order(&self) -> (&'a str, Option<&'a str>, Option<usize>, String) {
        (self.namespace, self.owner, self.number(), self.name.clone())
    }

    pub(super) fn number(&self) -> Option<usize> {
        self.name
            .strip_prefix(self.owner?)?
            .strip_prefix('-')?
            .parse()
            .ok()
    }

    pub(super) fn is_server(&self) -> bool {
        likeness(self.container) > 0
    }

    pub(super) fn is_ready(&self) -> bool {
        let mut conditions = self.object.list("status.conditions").iter();
        conditions.any(|condition| {
            condition.text("type") == "Ready" && condition.text("status") == "True"
        })
    }

    pub(super) fn labels(&self) -> &'a Value {
        self.object.at("metadata.labels")
    }

    pub(super) fn host(&self) -> Option<&'a str> {
        Some(self.object.text("spec.nodeName")).filter(|it| !it.is_empty())
    }

    pub(super) fn ips(&self) -> Vec<IpAddr> {
        let all = self
            .object
            .list("status.podIPs")
            .iter()
            .map(|it| it.text("ip"));
        let all = [self.object.text("status.podIP")].into_iter().chain(all);
        all.filter_map(|it| it.parse().ok()).collect()
    }

    /// Another object in the namespace of the pod.
    pub(super) fn beside(&self, kind: &str, name: &str) -> Option<&'a Value> {
        let mut objects = self.objects.iter();
        objects.find(|it| it.is(kind) && it.name() == name && it.is_in(self.namespace))
    }

    /// `None` also if the file does not have its value.
    pub(super) fn variable(&self, name: &str) -> Option<&'a str> {
        let in_map = |map: &str, key: &str| self.beside("ConfigMap", map)?["data"][key].as_str();
        let Some(variable) = named(self.container.list("env"), name) else {
            let mut sources = self.container.list("envFrom").iter().rev();
            return sources.find_map(|source| {
                in_map(
                    source.text("configMapRef.name"),
                    name.strip_prefix(source.text("prefix"))?,
                )
            });
        };
        let source = variable.at("valueFrom.configMapKeyRef");
        variable["value"]
            .as_str()
            .or_else(|| in_map(source.text("name"), source.text("key")))
    }

    /// Replaces a variable that is the whole word, or the start of a path, if the file has its value.
    pub(super) fn expanded(&self, word: &str) -> String {
        let (first, rest) = word.split_at(word.find('/').unwrap_or(word.len()));
        let value = variable_in(first).and_then(|name| self.variable(name));
        format!("{}{rest}", value.unwrap_or(first))
    }

    pub(super) fn grace_seconds(&self) -> u32 {
        self.object
            .number("spec.terminationGracePeriodSeconds")
            .unwrap_or(30)
    }

    pub(super) fn image(&self) -> Image {
        let owner = self.container.text("image").rsplit('/').nth(1);
        match (owner, image(self.container).0) {
            (None | Some("library" | "docker.io"), "redis") | (Some("valkey"), "valkey") => {
                Image::Official
            }
            (Some("bitnami" | "bitnamilegacy"), _) => Image::Bitnami,
            _ => Image::Other,
        }
    }

    /// Whether the variables that Bitnami documents have an effect.
    pub(super) fn runs_scripts_of_bitnami(&self) -> bool {
        let command = command_line(self.container).concat();
        self.image() == Image::Bitnami && (command.is_empty() || command.contains("/entrypoint.sh"))
    }

    /// A variable that the images of Redis and Valkey have with their own prefix.
    pub(super) fn server_variable(&self, name: &str) -> Option<&'a str> {
        ["REDIS", "VALKEY"]
            .iter()
            .find_map(|it| self.variable(&format!("{it}_{name}")))
    }

    pub(super) fn is_valkey(&self) -> bool {
        image(self.container).0.contains("valkey")
    }

    pub(super) fn version(&self) -> Option<ServerVersion> {
        let (name, tag) = image(self.container);
        let server = ["valkey", "redis"]
            .into_iter()
            .find(|it| name.contains(it))?;
        let numbers = tag.trim_start_matches('v').split(['-', '_']).next()?;
        // An image of one's own can have a version of its own, or a date.
        let major: u32 = numbers.split('.').next()?.parse().ok()?;
        // A tag such as `7` follows the newest release with that number.
        let prefix = format!("{server}-{numbers}.");
        let newest = Engine::ALL
            .iter()
            .rfind(|engine| engine.name().starts_with(&prefix));
        ServerVersion::new(server, numbers)
            .or(newest.map(|engine| (*engine).into()))
            .or_else(|| ServerVersion::from_name(&format!("{prefix}0")))
            .filter(|_| (3..20).contains(&major))
    }

    /// The innermost mount around a path.
    pub(super) fn mount_of(&self, path: &str) -> Option<&'a Value> {
        let folder = |mount: &Value| joined("/", mount.text("mountPath"));
        let mounts = self.container.list("volumeMounts").iter();
        mounts
            .filter(|mount| is_under(path, &folder(mount)))
            .max_by_key(|mount| folder(mount).len())
    }

    /// A file that the container has from a ConfigMap.
    pub(super) fn file(&self, path: &str) -> Option<&'a str> {
        let mount = self.mount_of(path)?;
        let inside = path.strip_prefix(&joined("/", mount.text("mountPath")))?;
        let name = format!("{}{inside}", mount.text("subPath"));
        let name = name.trim_start_matches('/');
        let volume = named(self.object.list("spec.volumes"), mount.text("name"))?;
        let sources = volume.list("projected.sources").iter().chain([volume]);
        sources
            .filter_map(|source| source.get("configMap"))
            .find_map(|source| {
                let key = match source.list("items") {
                    [] => name,
                    items => items
                        .iter()
                        .find(|item| item.text("path") == name)?
                        .text("key"),
                };
                self.beside("ConfigMap", source.text("name"))?["data"][key].as_str()
            })
    }

    /// A field that we read as a number, if it has something else.
    pub(super) fn bad_number(&self) -> Option<&'static str> {
        const FIELDS: [&str; 10] = [
            "initialDelaySeconds",
            "periodSeconds",
            "timeoutSeconds",
            "failureThreshold",
            "successThreshold",
            "terminationGracePeriodSeconds",
            "lifecycle.preStop.sleep.seconds",
            "minReadySeconds",
            "replicas",
            "updateStrategy.rollingUpdate.partition",
        ];
        let mut parts = vec![self.container, &self.object["spec"]];
        parts.extend(PROBES.map(|probe| &self.container[probe]));
        parts.extend(self.set.map(|set| &set["spec"]));
        FIELDS.into_iter().find(|field| {
            parts
                .iter()
                .any(|part| part.has(field) && part.number(field).is_none())
        })
    }
}
