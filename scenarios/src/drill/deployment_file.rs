//! Recognizes the files that start a cluster. People give them where redrill wants a drill, a list of nodes or settings.

use super::{Diagnostic, InvalidDrill};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeploymentFile {
    Kubernetes,
    Compose,
}

impl DeploymentFile {
    /// We look only at the keys, so that a template of Helm counts too. A ticket that quotes such a file does not.
    #[must_use]
    pub fn of(text: &str) -> Option<Self> {
        let is_content = |line: &&str| !line.trim().is_empty() && !line.starts_with(['#', '-']);
        let mut lines = text.lines().filter(is_content);
        let first = lines.clone().next()?;
        if first.starts_with('{') && text.contains("\"apiVersion\":") && text.contains("\"kind\":")
        {
            return Some(Self::Kubernetes);
        }
        let word = first.split_whitespace().next()?;
        let is_key = word.ends_with(':') && word.starts_with(char::is_lowercase);
        let has = |key: &str| lines.clone().any(|line| line.starts_with(key));
        if !is_key && !first.starts_with("{{") {
            None
        } else if has("apiVersion:") && has("kind:") {
            Some(Self::Kubernetes)
        } else {
            let has_services = lines.any(|line| line.starts_with("services:"));
            has_services.then_some(Self::Compose)
        }
    }

    /// Completes "this is".
    pub const fn what(self) -> &'static str {
        match self {
            Self::Kubernetes => {
                "a Kubernetes manifest, which only --kubernetes of rehearse, check and import reads"
            }
            Self::Compose => "a Docker Compose file, which redrill does not read",
        }
    }

    pub const fn way_out(self) -> &'static str {
        match self {
            Self::Kubernetes => {
                "use redrill rehearse --kubernetes FILE. For other commands, make a drill of it: \
                 redrill import --kubernetes FILE --out mine.toml. For --config, save the \
                 redis.conf of a ConfigMap as a file of its own"
            }
            Self::Compose => {
                "start the cluster, and give redrill the HOST:PORT of a node. If it cannot reach \
                 the nodes, save the replies to CLUSTER NODES and CONFIG GET '*' with docker \
                 compose exec SERVICE redis-cli, and use: redrill import nodes.txt --config \
                 config.txt --out mine.toml"
            }
        }
    }

    /// `shown` is the name of the file.
    #[must_use]
    pub fn refusal(self, shown: &str) -> InvalidDrill {
        let message = format!("{shown}: this is {}", self.what());
        InvalidDrill::one(Diagnostic::without_position(message, self.way_out()))
    }
}
