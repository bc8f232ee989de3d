//! When a script may start, and which commands it may call (`script.c`).

use redrill_cluster::{Engine, Slot, key_slot};

use crate::data::Data;
use crate::data::clients::ClientFlags;
use crate::data::commands::call::Call;
use crate::data::commands::error::{CommandError, text};
use crate::data::commands::redirect::{self, Redirection, Route};
use crate::data::commands::spec::{Categories, Flags, Spec};
use crate::data::commands::{follows_master, has_good_replicas, lost_its_master, transaction};
use crate::data::scripts::shebang_of;
use crate::lua::ScriptFlags;
use crate::node::Node;
use crate::word::Word;

/// The flags of a command. If it runs a script that declares flags, they follow from these
/// (`getCommandFlags`).
#[inline]
pub(in crate::data::commands) fn flags_of(data: &Data, spec: &Spec, words: &[Word]) -> Flags {
    match spec.categories.contains(Categories::SCRIPTING) {
        true => declared_flags(data, spec, words).unwrap_or(spec.flags),
        false => spec.flags,
    }
}

fn declared_flags(data: &Data, spec: &Spec, words: &[Word]) -> Option<Flags> {
    let script = words.get(1)?;
    let declared = match spec.name.trim_end_matches("_ro") {
        "eval" => shebang_of(script).ok()?.0?,
        "evalsha" => data.scripts.cached(script)?.flags?,
        "fcall" => data.scripts.libraries.function(script)?.flags?,
        _ => return None,
    };
    let writes = !declared.contains(ScriptFlags::NO_WRITES);
    let mut flags = spec.flags - Flags::MAY_REPLICATE;
    flags.set(Flags::WRITE, writes);
    flags.set(
        Flags::DENYOOM,
        writes && !declared.contains(ScriptFlags::ALLOW_OOM),
    );
    flags.set(Flags::STALE, declared.contains(ScriptFlags::ALLOW_STALE));
    Some(flags)
}

/// What a running script may do.
#[derive(Debug)]
pub(super) struct Rules {
    flags: ScriptFlags,
    /// Those of the client when the script began. `None` for the master, which is obeyed.
    caller: Option<ClientFlags>,
    was_out_of_memory: bool,
    /// The slot of the keys so far.
    slot: Option<Slot>,
    /// Once it has called a write command, nothing may stop it half way.
    pub(super) has_written: bool,
}

impl Rules {
    /// The checks of `scriptPrepareForRun` that do not follow from [`flags_of`].
    pub(super) fn new(
        call: &Call<'_>,
        declared: Option<ScriptFlags>,
    ) -> Result<Self, CommandError> {
        let data = &call.node.data;
        let mut flags = declared.unwrap_or(ScriptFlags::ALLOW_CROSS_SLOT_KEYS);
        if flags.contains(ScriptFlags::NO_CLUSTER) {
            return refuse("Can not run script on cluster, 'no-cluster' flag is set.");
        }
        if lost_its_master(data) && !flags.contains(ScriptFlags::ALLOW_STALE) {
            return Err(CommandError::MASTER_DOWN);
        }
        if call.spec.flags.contains(Flags::READONLY) {
            if declared.is_some() && !flags.contains(ScriptFlags::NO_WRITES) {
                return refuse("Can not execute a script with write flag using *_ro command.");
            }
            flags |= ScriptFlags::NO_WRITES;
        }
        let caller = call.client().and_then(|client| data.clients.get(client));
        Ok(Self {
            flags,
            caller: caller.map(|client| client.flags),
            was_out_of_memory: data.config.maxmemory_bytes > 0 && data.clients.lacked_memory,
            slot: call
                .spec
                .keys_of(call.words)
                .next()
                .map(|key| key_slot(key)),
            has_written: false,
        })
    }

    /// The checks before a command of the script, in the order of `scriptCall`.
    pub(super) fn admit(
        &mut self,
        node: &Node,
        spec: &Spec,
        words: &[Word],
    ) -> Result<(), CommandError> {
        check_command(node.data.config.engine, spec, words)?;
        let Some(caller) = self.caller else {
            return Ok(());
        };
        if lost_its_master(&node.data) && !spec.flags.contains(Flags::STALE) {
            return refuse("Can not execute the command on a stale replica");
        }
        if self.flags.contains(ScriptFlags::NO_WRITES)
            && spec.flags.intersects(Flags::WRITE | Flags::MAY_REPLICATE)
        {
            return refuse("Write commands are not allowed from read-only scripts.");
        }
        if spec.flags.contains(Flags::WRITE) && !self.has_written {
            self.check_first_write(&node.data, spec)?;
            self.has_written = true;
        }
        if let Route::Away(why) = redirect::route(node, caller, spec, words) {
            return refuse(not_here(&why));
        }
        if !self.flags.contains(ScriptFlags::ALLOW_CROSS_SLOT_KEYS)
            && let Some(slot) = spec.keys_of(words).next().map(|key| key_slot(key))
            && *self.slot.get_or_insert(slot) != slot
        {
            return refuse("Script attempted to access keys that do not hash to the same slot");
        }
        Ok(())
    }

    fn check_first_write(&self, data: &Data, spec: &Spec) -> Result<(), CommandError> {
        let needs_memory =
            spec.flags.contains(Flags::DENYOOM) && !self.flags.contains(ScriptFlags::ALLOW_OOM);
        if follows_master(data) {
            Err(CommandError::READONLY)
        } else if let Some(refusal) = data.persistence.refusal(&data.config) {
            Err(CommandError::coded(refusal))
        } else if !has_good_replicas(data) {
            Err(CommandError::NO_REPLICAS)
        } else if needs_memory && self.was_out_of_memory {
            Err(CommandError::OUT_OF_MEMORY)
        } else {
            Ok(())
        }
    }
}

/// Whether any script may call this command.
fn check_command(engine: Engine, spec: &Spec, words: &[Word]) -> Result<(), CommandError> {
    if !spec.takes(words.len()) {
        return refuse("Wrong number of args calling Redis command from script");
    }
    // Later versions run blocking commands as in a transaction: they return at once.
    let is_spared = (spec.flags.contains(Flags::BLOCKING) || spec.name == "wait")
        && engine.has_reached(&[Engine::Redis72, Engine::Valkey72]);
    if spec.flags.contains(Flags::NOSCRIPT) && !is_spared {
        return refuse("This Redis command is not allowed from script");
    }
    if transaction::answers_late(spec) {
        return refuse(&format!(
            "redrill does not support {} in scripts: use --server to run a real server",
            spec.name.to_uppercase()
        ));
    }
    if spec.name.starts_with("xread")
        && has_block_option(&words[1..])
        && !engine.has_reached(&[Engine::Redis74, Engine::Valkey80])
    {
        let name = text(&words[0]);
        return refuse(&format!(
            "{name} command is not allowed with BLOCK option from scripts"
        ));
    }
    Ok(())
}

fn has_block_option(mut options: &[Word]) -> bool {
    while let [option, _, ..] = options {
        let len = match option.to_ascii_lowercase().as_slice() {
            b"noack" => 1,
            b"count" => 2,
            b"group" => 3,
            other => return other == b"block",
        };
        options = options.get(len..).unwrap_or_default();
    }
    false
}

const fn not_here(why: &Redirection) -> &'static str {
    match why {
        Redirection::Down => "Script attempted to execute a command while the cluster is down",
        Redirection::DownForWrites => {
            "Script attempted to execute a write command while the cluster is down and readonly"
        }
        Redirection::CrossSlot
        | Redirection::Unstable
        | Redirection::Unserved
        | Redirection::Moved(..)
        | Redirection::Ask(..) => "Script attempted to access a non local key in a cluster node",
    }
}

fn refuse<T>(text: &str) -> Result<T, CommandError> {
    Err(CommandError::err(text))
}
