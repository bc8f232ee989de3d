//! Settings with the place that they are from.

use super::settings::NodeSettings;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SourceKind {
    /// A reply that does not say which node gave it.
    ConfigGet,
    /// The files of `--config`. They add up, as included ones do.
    File,
    ConfigMap,
    /// They override files and ConfigMaps.
    Arguments,
}

/// Settings that are not those of a certain node.
#[derive(Clone, Debug)]
pub(crate) struct Source {
    pub(crate) kind: SourceKind,
    /// For people, such as `redis.conf` or `the arguments in pods.yaml`.
    pub(crate) name: String,
    pub(crate) settings: NodeSettings,
}

pub(crate) fn most_common<T: PartialEq + Clone>(values: impl Iterator<Item = T>) -> Option<T> {
    let values: Vec<T> = values.collect();
    let count = |value: &&T| values.iter().filter(|other| other == value).count();
    // Of equally common values, the first one.
    values.iter().rev().max_by_key(count).cloned()
}
