//! The nodes that cannot log in to a master.

use super::Layout;
use crate::drill::Condition;

/// The replicas that lack the password of their master.
pub fn locked_out(layout: &Layout) -> Vec<&str> {
    layout
        .names(&layout.all(|node| layout.troubles[node].condition == Some(Condition::NoMasterauth)))
}

/// The masters that could not follow one of their replicas after a failover.
pub fn masters_without_password(layout: &Layout) -> Vec<&str> {
    layout.names(&layout.all(|master| {
        let mut replicas = layout.replicas_of(master).into_iter();
        replicas.any(|replica| layout.scenario.lacks_password_of(master, replica))
    }))
}
