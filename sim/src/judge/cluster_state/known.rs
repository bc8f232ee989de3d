//! Facts that the input may lack.

pub type Known<T> = Result<T, Missing>;

/// The kind of fact that an answer needs.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Missing {
    /// Whether a node runs.
    Process,
    /// The lines of some nodes in a list.
    Nodes,
    /// What only the `INFO` of a master shows, such as a full memory.
    Info,
    /// Whether a replica is connected to its master, or since when it is not.
    Link,
    Setting(&'static str),
    /// The settings of the next start.
    NextStart,
    /// Whether the files of a node survive its restart.
    Files,
}

/// The first reason that is known to hold. One is enough, whatever the unknown ones are.
pub(super) fn first_reason<T>(
    reasons: impl IntoIterator<Item = Known<Option<T>>>,
) -> Known<Option<T>> {
    let mut otherwise = Ok(None);
    for reason in reasons {
        match reason {
            Ok(Some(_)) => return reason,
            Ok(None) => {}
            Err(_) => otherwise = otherwise.and(reason),
        }
    }
    otherwise
}

/// One false condition decides, even if the other one is unknown.
pub(super) fn both(one: Known<bool>, other: Known<bool>) -> Known<bool> {
    if other == Ok(false) {
        return other;
    }
    Ok(one? && other?)
}
