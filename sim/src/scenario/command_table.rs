//! What a command is, by the flags that `COMMAND` gives it.
//!
//! We ask a built-in node once. Tests compare its table with those of real servers, and the log has operations only for
//! the commands in it.

use std::net::Ipv4Addr;
use std::sync::LazyLock;

use redrill_node::{
    Action, ClientId, Config, Input, Mono, Node, Now, Reply, Seed, WallMillis, Word,
};
use rustc_hash::FxHashMap;

/// A command can have none of these, as `SPUBLISH` and `WATCH`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Flags {
    pub(crate) writes: bool,
    pub(crate) only_reads: bool,
    pub(crate) may_block: bool,
}

static TABLE: LazyLock<FxHashMap<String, Flags>> = LazyLock::new(|| {
    let table = ask_node();
    table.iter().flat_map(items).filter_map(entry).collect()
});

/// `None` if the built-in nodes do not have this command. The name is in upper case.
pub(crate) fn flags(name: &str) -> Option<Flags> {
    TABLE.get(name).copied()
}

/// The writes that leave the same data if they are sent again. The flags of a command do not say that, so we list these, and
/// distrust every other write of the table. A consumer group keeps what it has delivered.
const IDEMPOTENT: &str = "BITOP COPY DEL EXPIRE EXPIREAT GEOADD GEOSEARCHSTORE GETEX GETSET HDEL HEXPIRE HEXPIREAT HGETEX HMSET \
    HPERSIST HPEXPIRE HPEXPIREAT HSET HSETEX HSETNX LSET MSET MSETEX MSETNX PERSIST PEXPIRE PEXPIREAT PFADD PFMERGE PSETEX \
    RESTORE SADD SDIFFSTORE SET SETBIT SETEX SETNX SETRANGE SINTERSTORE SMOVE SORT SREM SUNIONSTORE UNLINK XACK XAUTOCLAIM \
    XCLAIM XDEL XGROUP XREADGROUP XSETID XTRIM ZADD ZDIFFSTORE ZRANGESTORE ZREM ZREMRANGEBYLEX ZREMRANGEBYSCORE";

/// `option` is the one that turns `ZADD` into an increment.
pub(crate) fn is_idempotent(name: &str, option: Option<&str>) -> bool {
    IDEMPOTENT.split_whitespace().any(|known| known == name)
        && (name, option) != ("ZADD", Some("INCR"))
}

/// The same name for keeping, if this command may block.
pub(crate) fn blocking(name: &str) -> Option<&'static str> {
    let (name, flags) = TABLE.get_key_value(name)?;
    flags.may_block.then_some(name)
}

fn ask_node() -> Option<Reply> {
    let now = Now {
        mono: Mono(0),
        wall: WallMillis(0),
    };
    let mut node = Node::new(Config::default(), Seed(Default::default()), None, now).ok()?;
    let client = ClientId(1);
    let inputs = [
        Input::ClientAccepted {
            client,
            peer: (Ipv4Addr::LOCALHOST, 1).into(),
            local: Ipv4Addr::LOCALHOST.into(),
        },
        Input::Command {
            client,
            command: vec![Word::copy_from_slice(b"COMMAND")].into(),
            wire_len: 0,
        },
        Input::TurnEnd,
    ];
    let mut actions = Vec::new();
    for input in inputs {
        node.handle(now, input, &mut actions);
    }
    actions.into_iter().find_map(|action| {
        let Action::Reply { reply, .. } = action else {
            return None;
        };
        Some(reply)
    })
}

fn entry(command: &Reply) -> Option<(String, Flags)> {
    let [Reply::Bulk(name), _arity, flags, ..] = items(command) else {
        return None;
    };
    let has = |flag: &'static str| items(flags).contains(&Reply::Simple(flag.into()));
    let flags = Flags {
        writes: has("write"),
        only_reads: has("readonly"),
        may_block: has("blocking"),
    };
    Some((String::from_utf8_lossy(name).to_ascii_uppercase(), flags))
}

/// Empty for a reply that is no list.
#[must_use]
pub fn items(reply: &Reply) -> &[Reply] {
    if let Reply::Array(items) | Reply::Set(items) = reply {
        items
    } else {
        &[]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_with_a_slot_need_be_neither_a_read_nor_a_write() {
        let of = |name| flags(name).map(|flags| [flags.writes, flags.only_reads, flags.may_block]);
        assert_eq!(of("GET"), Some([false, true, false]));
        assert_eq!(of("BLPOP"), Some([true, false, true]));
        assert_eq!(of("SPUBLISH"), Some([false; 3]));
        assert_eq!(of("BLOOM.ADD"), None);
    }
}
