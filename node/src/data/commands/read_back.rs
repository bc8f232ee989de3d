//! Finds out what `GET` would reply, without a client and without side effects.

use super::error::CommandError;
use super::redirect::{self, Route};
use super::spec::Flags;
use super::{Lookup, call, lookup, lookup_renamed, lost_its_master};
use crate::data::clients::{ClientFlags, PauseKind};
use crate::data::store::Value;
use crate::node::Node;
use crate::view::ReadBack;
use crate::word::Word;

/// The reply that a new, authenticated client would get to `GET key`, with `ASKING` sent before it or not. `None`
/// while all clients are paused, because there is no reply then.
///
/// This does the same checks as [`super::check`] does for a read. It has no side effects: it does
/// not count, touch, expire or evict anything.
pub(crate) fn read_back<'a>(node: &'a Node, key: &Word, asking: bool) -> Option<ReadBack<'a>> {
    if node.data.clients.paused() == Some(PauseKind::All) {
        return None;
    }
    let read = check(node, key, asking).and_then(|()| stored(node, key));
    Some(read.unwrap_or_else(|error| ReadBack::Error(error.into())))
}

/// Whether the node accepts `GET` for this key.
fn check(node: &Node, key: &Word, asking: bool) -> Result<(), CommandError> {
    let words = [call::fixed("GET"), key.clone()];
    let found = if node.data.config.renames.is_empty() {
        lookup(&words)
    } else {
        lookup_renamed(&node.data.config.renames, &words)
    };
    let Lookup::Known(_, spec) = found else {
        return Err(CommandError::unknown_command(&words));
    };
    let flags = if asking {
        ClientFlags::ASKING
    } else {
        ClientFlags::empty()
    };
    if let Route::Away(redirection) = redirect::route(node, flags, spec, &words) {
        return Err(redirection.into());
    }
    if !spec.flags.contains(Flags::STALE) && lost_its_master(&node.data) {
        return Err(CommandError::MASTER_DOWN);
    }
    Ok(())
}

/// The string stored under a key.
pub(crate) fn stored<'a>(node: &'a Node, key: &Word) -> Result<ReadBack<'a>, CommandError> {
    match node.data.store.get(key, node.data.now.wall) {
        None => Ok(ReadBack::Nil),
        Some(Value::String(text)) => Ok(ReadBack::Value(text)),
        Some(
            Value::List(_)
            | Value::Set(_)
            | Value::SortedSet(_)
            | Value::Hash(_)
            | Value::Stream(_),
        ) => Err(CommandError::WRONG_TYPE),
    }
}
