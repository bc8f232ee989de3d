//! `MAXLEN`, `MINID` and `LIMIT`, the options of `XADD` and `XTRIM`.

use super::ids;
use crate::data::clients::ClientFlags;
use crate::data::commands::call::{Call, decimal, fixed};
use crate::data::commands::error::CommandError;
use crate::data::store::Limits;
use crate::data::store::stream::{Block, Log, StreamId, Threshold};
use crate::word::Word;

#[derive(Default)]
pub(super) struct Trimming {
    threshold: Option<Threshold>,
    /// Index of the word `~`, which asks to remove only whole blocks.
    approximate: Option<usize>,
    /// Maximum number of removed entries; 0 for any.
    limit: Option<usize>,
}

impl Trimming {
    /// Parses the option at `index`. Returns the index after it, or `None` if there is no such option.
    pub(super) fn parse(
        &mut self,
        call: &Call<'_>,
        index: usize,
    ) -> Result<Option<usize>, CommandError> {
        let mut value = index + 1;
        let is_option = |name| call.says(index, name) && index + 1 < call.words.len();
        if is_option("limit") {
            self.limit = Some(amount(call, value, "LIMIT")?);
            return Ok(Some(value + 1));
        }
        if !is_option("maxlen") && !is_option("minid") {
            return Ok(None);
        }
        if self.threshold.is_some() {
            return Err(syntax(
                "MAXLEN and MINID options at the same time are not compatible",
            ));
        }
        if value + 1 < call.words.len() && (call.says(value, "~") || call.says(value, "=")) {
            self.approximate = call.says(value, "~").then_some(value);
            value += 1;
        }
        self.threshold = Some(match is_option("maxlen") {
            true => Threshold::MaxLen(amount(call, value, "MAXLEN")?),
            false => Threshold::MinId(ids::exact(call.word(value))?),
        });
        Ok(Some(value + 1))
    }

    /// Checks that the options fit together.
    pub(super) fn check(&self, call: &Call<'_>) -> Result<(), CommandError> {
        if self.threshold.is_none() && self.limit.is_some_and(|limit| limit > 0) {
            Err(syntax(
                "LIMIT cannot be used without specifying a trimming strategy",
            ))
        } else if self.threshold.is_none() && call.spec.name == "xtrim" {
            Err(syntax("XTRIM must be called with a trimming strategy"))
        } else if self.limit.is_some() && self.approximate.is_none() && !is_replicated(call) {
            Err(syntax("LIMIT cannot be used without the special ~ option"))
        } else {
            Ok(())
        }
    }

    /// Returns the number of removed entries. The blocks of a replica may end elsewhere, so an approximate
    /// threshold becomes an exact one in `replicated`.
    pub(super) fn apply(&self, log: &mut Log, limits: &Limits, replicated: &mut [Word]) -> usize {
        let before = log.len();
        match (self.threshold, self.approximate) {
            (None, _) => {}
            (Some(threshold), None) => log.trim(threshold),
            (Some(threshold), Some(index)) => {
                log.trim_blocks(threshold, self.max_removed(limits));
                let first = log.blocks().front().map_or(StreamId::MAX, Block::first_id);
                replicated[index] = fixed("=");
                replicated[index + 1] = match threshold {
                    Threshold::MaxLen(_) => decimal(log.len() as i64),
                    Threshold::MinId(_) => first.into(),
                };
            }
        }
        before - log.len()
    }

    /// By default 100 blocks, so that one command does not take long.
    fn max_removed(&self, limits: &Limits) -> usize {
        match (self.limit, limits.stream_node_entries) {
            (Some(0), _) => usize::MAX,
            (Some(limit), _) => limit,
            (None, 0) => 10_000,
            (None, per_block) => per_block.min(10_000) * 100,
        }
    }
}

fn amount(call: &Call<'_>, index: usize, option: &str) -> Result<usize, CommandError> {
    usize::try_from(call.integer(index)?)
        .map_err(|_| CommandError::err(format_args!("The {option} argument must be >= 0.")))
}

fn syntax(reason: &str) -> CommandError {
    CommandError::err(format_args!("syntax error, {reason}"))
}

/// A master and the source of a slot migration send `LIMIT` with an exact threshold (`mustObeyClient`).
fn is_replicated(call: &Call<'_>) -> bool {
    call.client().is_none_or(|client| {
        let sender = call.node.data.clients.get(client);
        sender.is_some_and(|sender| sender.flags.contains(ClientFlags::SLOT_SOURCE))
    })
}
