//! Where a pod has the files of its server.

use serde_json::Value;

use super::directives::Directives;
use super::keys::Found;
use super::object::{Fields, named};
use super::pods::{Pod, is_under};

/// Parts of the names of storage classes.
const LOCAL_CLASSES: [&str; 5] = ["local", "hostpath", "lvm", "zfs", "directpv"];
const NETWORK_CLASSES: [&str; 8] = [
    "nfs",
    "efs",
    "azurefile",
    "filestore",
    "ceph",
    "rook",
    "longhorn",
    "gluster",
];

/// The value of `volume`.
pub(super) fn volume(pod: &Pod<'_>, directives: &Directives) -> Found<&'static str> {
    let mounts = pod.container.list("volumeMounts").iter();
    let mounts = Vec::from_iter(mounts.filter_map(|it| Some((it, kind(pod, it.text("name"))?))));
    let with_folder = |folder: &str| {
        let around = mounts
            .iter()
            .filter(|it| is_under(folder, it.0.text("mountPath")));
        around.max_by_key(|it| it.0.text("mountPath").len())
    };
    let is_kept = |it: &&(&Value, Found<&str>)| it.1.value != "pod";
    let is_for_data = |it: &&(&Value, _)| {
        it.0.text("mountPath").contains("data") || it.0.text("name").contains("data")
    };
    // The operator of OT-Container-Kit can keep `nodes.conf` alone.
    let is_for_state = |it: &&(&Value, _)| it.0.text("name") == "node-conf";
    let data = match directives.get("dir").filter(|it| it.starts_with('/')) {
        Some(folder) => with_folder(folder),
        None => with_folder("/data")
            .or_else(|| mounts.iter().filter(is_for_data).find(is_kept))
            .or_else(|| mounts.iter().find(is_for_data))
            .or_else(|| mounts.iter().filter(is_kept).find(|it| !is_for_state(it))),
    };
    let found = data.map_or_else(
        || Found::read("none", "no volume has the data folder"),
        |it| it.1.clone(),
    );
    match data.filter(is_kept).is_none()
        && mounts.iter().filter(is_kept).any(|it| is_for_state(&it))
    {
        true => Found::assumed(
            found.value,
            "only nodes.conf is kept, so a real pod returns with its id and without data",
        ),
        false => found,
    }
}

/// `None` for a ConfigMap, a secret and the like.
fn kind(pod: &Pod<'_>, name: &str) -> Option<Found<&'static str>> {
    let templates = pod
        .set
        .map_or(&[][..], |it| it.list("spec.volumeClaimTemplates"));
    let template = templates.iter().find(|it| it.name() == name);
    let Some(volume) = named(pod.object.list("spec.volumes"), name) else {
        return template.map(|it| claimed(pod, it));
    };
    if volume.has("persistentVolumeClaim") {
        let claim = pod.beside(
            "PersistentVolumeClaim",
            volume.text("persistentVolumeClaim.claimName"),
        );
        return Some(claimed(pod, claim.or(template).unwrap_or(&Value::Null)));
    }
    let has_no_source = volume.as_object().is_some_and(|it| it.len() == 1);
    let sources = [
        ("emptyDir", "pod"),
        ("ephemeral", "pod"),
        ("hostPath", "local"),
        ("nfs", "network"),
    ];
    let source = sources
        .into_iter()
        .find(|it| volume.get(it.0).is_some() || has_no_source);
    source.map(|(source, kind)| Found::read(kind, source))
}

fn claimed(pod: &Pod<'_>, claim: &Value) -> Found<&'static str> {
    if let Some(volume) = pod.beside("PersistentVolume", claim.text("spec.volumeName")) {
        let terms = volume.at("spec.nodeAffinity").to_string();
        let kind = match volume.has("spec.nodeAffinity") {
            _ if volume.has("spec.hostPath") => "local",
            true if terms.contains("zone") && !terms.contains("hostname") => "zonal",
            true => "local",
            false => "network",
        };
        return Found::read(kind, "from the PersistentVolume");
    }
    let class = claim.text("spec.storageClassName");
    let is_one_of = |parts: &[&str]| parts.iter().any(|it| class.contains(it));
    if is_one_of(&LOCAL_CLASSES) {
        Found::assumed("local", "from the name of the storage class")
    } else if is_one_of(&NETWORK_CLASSES) {
        Found::assumed("network", "from the name of the storage class")
    } else if claim.texts("spec.accessModes").contains(&"ReadWriteMany") {
        Found::assumed("network", "a claim for many hosts")
    } else {
        Found::assumed("zonal", "a claim, whose disk usually stays in its zone")
    }
}
