//! Where a pod has the files of its server: we compare `dir` and `cluster-config-file` with its mounts.

use redrill_sim::judge::cluster_state::Files as Lifetime;
use redrill_sim::scenario::deployment::{NotSimulated, Volume};
use serde_json::Value;

use super::directives::Directives;
use super::keys::Found;
use super::object::{Fields, named};
use super::pods::{Pod, joined};
use super::start::deletes_files;

/// What a claim can be. Most disks stay in their zone, so a plain run takes that.
const CLAIMS: [Volume; 3] = [Volume::Zonal, Volume::Network, Volume::Local];

/// What may be behind a path.
#[derive(Clone)]
struct Storage {
    kinds: Vec<Volume>,
    why: &'static str,
    /// Whether the files stay on a host to which nothing binds the pod.
    is_host_path: bool,
}

impl Storage {
    fn new(kinds: &[Volume], why: &'static str) -> Self {
        Self {
            kinds: kinds.to_vec(),
            why,
            is_host_path: false,
        }
    }

    fn host_path() -> Self {
        Self {
            is_host_path: true,
            ..Self::new(&[Volume::Local], "hostPath")
        }
    }

    fn outlives(&self, other: &Self) -> bool {
        self.kinds.iter().all(|own| {
            other
                .kinds
                .iter()
                .all(|theirs| Lifetime::on(*own) > Lifetime::on(*theirs))
        })
    }
}

/// A drill has one volume for all files: the one that ends first, or binds the pod most.
fn weaker(one: Volume, other: Volume) -> Volume {
    let order = [Volume::None, Volume::Pod, Volume::Local, Volume::Zonal];
    order
        .into_iter()
        .find(|kind| [one, other].contains(kind))
        .unwrap_or(Volume::Network)
}

pub(super) struct Files {
    data: Storage,
    /// Of `nodes.conf`.
    state: Storage,
    /// Whether the server is known to write neither an append-only file nor snapshots.
    is_cache: bool,
}

impl Files {
    pub(super) fn read(pod: &Pod<'_>, directives: &Directives) -> Self {
        let folder = directives.data_folder();
        let data = match &folder {
            Some(folder) => behind(pod, folder, "no volume has the data folder"),
            None => anywhere(pod, "CONFIG GET dir shows the data folder"),
        };
        let lost = "no volume has the cluster-config-file, so each start gives a new id";
        let mut state = match (directives.state_file(), &folder) {
            (Some(file), _) if file.starts_with('/') => behind(pod, &joined("/", file), lost),
            (Some(file), Some(folder)) => behind(pod, &joined(folder, file), lost),
            (_, None) => data.clone(),
            (None, Some(_)) => anywhere(
                pod,
                "CONFIG GET cluster-config-file shows whether nodes.conf is on the volume",
            ),
        };
        if deletes_files(pod) && !state.kinds.contains(&Volume::None) {
            state.kinds.push(Volume::None);
            state.why = "a script runs rm before the server starts";
        }
        let is_cache =
            directives.get("appendonly") == Some("no") && directives.get("save") == Some("");
        Self {
            data,
            state,
            is_cache,
        }
    }

    fn kinds(&self) -> Vec<Volume> {
        if self.is_cache && self.state.outlives(&self.data) || self.state.kinds == self.data.kinds {
            return self.state.kinds.clone();
        }
        let with = |state: Volume| self.data.kinds.iter().map(move |data| weaker(*data, state));
        let possible: Vec<_> = self.state.kinds.iter().copied().flat_map(with).collect();
        Volume::ALL
            .into_iter()
            .filter(|kind| possible.contains(kind))
            .collect()
    }

    /// The value of `volume`.
    pub(super) fn volume(&self) -> Found<String> {
        let kinds = self.kinds();
        let deciding = if kinds == self.data.kinds {
            &self.data
        } else {
            &self.state
        };
        Found::one_of(kinds.into_iter().map(Volume::word), deciding.why)
    }

    pub(super) fn may_outlive_pod(&self) -> bool {
        self.kinds()
            .into_iter()
            .any(|kind| Lifetime::on(kind) == Lifetime::Last)
    }

    pub(super) fn not_simulated(&self) -> Option<NotSimulated> {
        if !self.is_cache && self.data.outlives(&self.state) {
            Some(NotSimulated::DataKept)
        } else if !self.is_cache && self.state.outlives(&self.data) {
            Some(NotSimulated::IdKept)
        } else {
            (self.data.is_host_path || self.state.is_host_path).then_some(NotSimulated::HostPath)
        }
    }
}

/// The value of `volume` for pods whose claims are of different kinds. A drill has one for the whole set.
pub(super) fn of_mixed_claims(pods: &[Files]) -> Option<Found<String>> {
    let differ = pods
        .windows(2)
        .any(|pair| pair[0].kinds() != pair[1].kinds());
    let words = pods.iter().flat_map(Files::kinds).map(Volume::word);
    (differ && pods.iter().all(Files::may_outlive_pod))
        .then(|| Found::one_of(words, "the volumes of the pods differ"))
}

/// `why` is for a path on no volume.
fn behind(pod: &Pod<'_>, path: &str, why: &'static str) -> Storage {
    pod.mount_of(path)
        .and_then(|mount| mounted(pod, mount))
        .unwrap_or_else(|| Storage::new(&[Volume::None], why))
}

/// For a path that we do not know.
fn anywhere(pod: &Pod<'_>, why: &'static str) -> Storage {
    let mounts = pod.container.list("volumeMounts").iter();
    let all: Vec<_> = mounts.filter_map(|mount| mounted(pod, mount)).collect();
    if all.is_empty() {
        return Storage::new(&[Volume::None], "the container has no volume for files");
    }
    let can_write_elsewhere = !pod
        .container
        .is_true("securityContext.readOnlyRootFilesystem");
    let is_possible = |kind: &Volume| {
        *kind == Volume::None && can_write_elsewhere
            || all.iter().any(|storage| storage.kinds.contains(kind))
    };
    Storage {
        kinds: Volume::ALL.into_iter().filter(is_possible).collect(),
        why,
        is_host_path: false,
    }
}

/// `None` if a server cannot write there.
fn mounted(pod: &Pod<'_>, mount: &Value) -> Option<Storage> {
    if mount.is_true("readOnly") {
        return None;
    }
    let name = mount.text("name");
    let mut templates = pod
        .set
        .iter()
        .flat_map(|set| set.list("spec.volumeClaimTemplates"));
    let volume = named(pod.object.list("spec.volumes"), name);
    // The claim of a set replaces a volume with its name.
    if templates.any(|claim| claim.name() == name) && !(pod.object.is("Pod") && volume.is_some()) {
        return Some(claimed(pod, &format!("{name}-{}", pod.name)));
    }
    let volume = volume?;
    let source = volume.as_object()?.keys().find(|key| *key != "name");
    Some(match source.map_or("emptyDir", String::as_str) {
        "configMap" | "secret" | "projected" | "downwardAPI" | "image" => return None,
        "persistentVolumeClaim" => claimed(pod, volume.text("persistentVolumeClaim.claimName")),
        "emptyDir" => Storage::new(&[Volume::Pod], "emptyDir"),
        "ephemeral" => Storage::new(&[Volume::Pod], "ephemeral"),
        "hostPath" => Storage::host_path(),
        "nfs" => Storage::new(&[Volume::Network], "nfs"),
        _ => Storage::new(
            &[Volume::Zonal, Volume::Network, Volume::Local, Volume::Pod],
            "a kind of volume that redrill does not know",
        ),
    })
}

fn claimed(pod: &Pod<'_>, name: &str) -> Storage {
    const WHY: &str = "from the PersistentVolume";
    let claim = pod.beside("PersistentVolumeClaim", name);
    let Some(volume) =
        claim.and_then(|claim| pod.beside("PersistentVolume", claim.text("spec.volumeName")))
    else {
        return Storage::new(&CLAIMS, "a claim. Add pvc,pv to kubectl get");
    };
    let terms = volume.list("spec.nodeAffinity.required.nodeSelectorTerms");
    let rules = terms.iter().flat_map(|term| {
        term.list("matchExpressions")
            .iter()
            .chain(term.list("matchFields"))
    });
    let rules: Vec<_> = rules
        .filter(|rule| !rule.text("key").ends_with("region"))
        .collect();
    let names_one = |endings: &[&str]| {
        let is_meant = |rule: &&Value| {
            rule.list("values").len() == 1
                && endings
                    .iter()
                    .any(|ending| rule.text("key").ends_with(ending))
        };
        terms.len() == 1 && rules.iter().any(is_meant)
    };
    if volume.has("spec.local") || names_one(&["hostname", "nodename", "/node", "metadata.name"]) {
        Storage::new(&[Volume::Local], WHY)
    } else if volume.has("spec.hostPath") {
        Storage::host_path()
    } else if rules.is_empty() {
        Storage::new(&[Volume::Network], WHY)
    } else if names_one(&["zone"]) {
        Storage::new(&[Volume::Zonal], WHY)
    } else {
        Storage::new(
            &CLAIMS,
            "the PersistentVolume names neither one host nor one zone",
        )
    }
}
