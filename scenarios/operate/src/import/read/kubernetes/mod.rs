//! Reads what `kubectl get` or `helm template` printed, and turns it into keys of a drill.
//!
//! The file has secrets: in variables, arguments, scripts and annotations. So only names, numbers and our own words leave
//! this module, and no error quotes the file. No command of a manifest is ever run.
//!
//! Objects are plain JSON values, and not the types of `k8s-openapi`. We read about sixty fields, while that crate compiles
//! the types of the whole API, for one version of it. It also refuses an object in which any field has a wrong type.

mod access;
mod budgets;
mod call;
pub(crate) mod created;
pub(crate) mod declared;
pub(crate) mod deployed;
pub(crate) mod directives;
mod document;
mod hook;
mod hosts;
pub(crate) mod keys;
pub(crate) mod matching;
mod object;
mod placement;
pub(crate) mod pods;
mod probes;
mod scripts;
mod sets;
mod shell;
mod start;
mod surroundings;
mod template;
#[cfg(test)]
mod tests;
mod volumes;
mod yaml;

use redrill_sim::limits::{Limit, NODES};
use serde_json::Value;

use deployed::Deployed;
use directives::Directives;
use matching::Member;
use object::Fields;
use pods::Pod;
use redrill::drill::InvalidDrill;
use redrill::drill::deployment_file::DeploymentFile;

/// The objects of a file. It is not `Debug`, because they contain secrets.
pub struct Kubernetes {
    pub(crate) source: String,
    pub(crate) objects: Vec<Value>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum Problem {
    #[error("it is empty")]
    Empty,
    #[error("this is kubectl's output for people, which lacks probes and volumes")]
    Table,
    #[error("instead of objects, it has an error of kubectl")]
    Refused,
    #[error("this is the template of a chart, not its output")]
    Template,
    #[error("line {line} is not valid {format}: {problem}")]
    Syntax {
        format: &'static str,
        line: usize,
        problem: String,
    },
    #[error("it has no pod and no StatefulSet")]
    NoPods,
    #[error(
        "a pod, or its set, namespace, host or container, has a name that Kubernetes does not allow"
    )]
    BadName,
    #[error("{0} is not a whole number")]
    BadNumber(&'static str),
    #[error("line {0} of the server's file in the ConfigMap is invalid, so no new pod can start")]
    BadSetting(usize),
    #[error("these pods run Sentinel, and nothing enables cluster mode")]
    Sentinel,
    #[error("these servers are not a cluster: they start without cluster-enabled yes")]
    NoClusterMode,
    #[error("no pod has the address or the name of a node")]
    NoMatch,
    #[error("a cluster has 3 to {most} nodes, but the number of pods that run Redis or Valkey is {0}", most = NODES.most)]
    Servers(usize),
    #[error(
        "{0} StatefulSets run Redis or Valkey, and the file does not say which pods are masters"
    )]
    SeveralSets(usize),
    #[error(
        "some pods of {0} are not in the drill, so its other nodes must have the names of their pods"
    )]
    Gap(String),
}

impl Problem {
    pub(crate) fn explain(&self, source: &str) -> InvalidDrill {
        let help = match self {
            Self::Empty | Self::Table | Self::BadName => {
                "use the output of kubectl get pods,statefulsets,configmaps,pvc,pv,pdb,nodes -o yaml"
            }
            Self::NoPods => {
                "use the output of kubectl get pods,statefulsets,configmaps,pvc,pv,pdb,nodes -o yaml, with -n and the namespace of the cluster"
            }
            Self::Refused => {
                "run kubectl again, without the kinds that you may not list. Pods are enough"
            }
            Self::BadNumber(_) => "correct it: Kubernetes refuses it too",
            Self::BadSetting(_) => {
                "correct it before a pod restarts. A comment needs a line of its own"
            }
            Self::Sentinel | Self::NoClusterMode => {
                "redrill simulates only Redis Cluster. If this is one, also give the output of CLUSTER NODES"
            }
            Self::Template => "use the output of helm template",
            Self::Syntax { .. } => {
                "save the whole output of kubectl again. The line is not shown, because it can have a password"
            }
            Self::NoMatch => {
                "pods get new addresses, so save the nodes and the pods at the same time. Check the namespace too. If nodes announce the address of a Service, add services to kubectl get"
            }
            Self::Servers(_) | Self::SeveralSets(_) => {
                "check the namespace, or also give the output of CLUSTER NODES: redrill import nodes.txt --kubernetes FILE"
            }
            Self::Gap(_) => "import the cluster again, with --kubernetes",
        };
        InvalidDrill::with_help(format!("{source}: {self}"), help)
    }
}

impl Kubernetes {
    /// A pod takes about 15 KB as JSON, and a host 20 KB.
    pub const MOST_MB: Limit = Limit {
        what: "MB of Kubernetes objects",
        most: 50,
        way_out: "list one namespace, or select pods and nodes with -l",
    };

    /// `source` is the name of the text in messages.
    ///
    /// # Errors
    /// If the text is neither JSON nor YAML, or has no pod and no StatefulSet.
    pub fn parse(text: &str, source: &str) -> Result<Self, InvalidDrill> {
        if let Some(file @ DeploymentFile::Compose) = DeploymentFile::of(text) {
            return Err(file.refusal(source));
        }
        let objects = document::objects(text).map_err(|it| it.explain(source))?;
        Ok(Self {
            source: source.to_owned(),
            objects,
        })
    }

    /// `members` has the masters first, in the order of their slots.
    pub(crate) fn matched(
        &self,
        members: &[Member<'_>],
        pods: &[Pod<'_>],
    ) -> Result<Deployed, InvalidDrill> {
        let mut found = matching::pods_of(members, pods);
        if found.iter().any(Option::is_some) {
            let paired = matching::pair_the_rest(&mut found, pods).map(|it| &pods[it]);
            let note = paired.map(|pod| {
                let why = match pod.object.text("status.phase") {
                    "Pending" => "is Pending",
                    _ => "has the address of no node",
                };
                format!(
                    "The pod {} {why}. It is assumed to be the only node that has no pod.",
                    pod.name
                )
            });
            return self.deployed(pods, &found, Vec::from_iter(note));
        }
        // Manifests have no addresses.
        let shards = created::shards(pods)
            .map(|it| it.shards)
            .unwrap_or_default();
        let roles = shards
            .iter()
            .map(|it| &it[..1])
            .chain(shards.iter().map(|it| &it[1..]));
        let found = Vec::from_iter(roles.flatten().copied().map(Some));
        if found.len() != members.len()
            || found.iter().flatten().any(|it| !pods[*it].ips().is_empty())
        {
            return Err(Problem::NoMatch.explain(&self.source));
        }
        let note = "The file has no addresses of pods, so it is a guess which node is which pod. Check that before you type \
                    a command, or add pods to kubectl get.";
        self.deployed(pods, &found, vec![note.to_owned()])
    }

    pub(crate) fn deployed(
        &self,
        pods: &[Pod<'_>],
        found: &[Option<usize>],
        notes: Vec<String>,
    ) -> Result<Deployed, InvalidDrill> {
        Deployed::new(&self.source, &self.objects, pods, found, notes)
            .map_err(|it| it.explain(&self.source))
    }
}

/// The name of a pod in DNS, if its server tells clients to use names.
pub(crate) fn announced_name(pod: &Pod<'_>) -> Option<String> {
    let uses_names = Directives::of(pod).get("cluster-preferred-endpoint-type") == Some("hostname");
    let service = pod.set?.text("spec.serviceName");
    (uses_names && object::is_name(service)).then(|| format!("{}.{service}", pod.name))
}
