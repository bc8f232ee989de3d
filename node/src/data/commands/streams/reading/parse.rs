//! The arguments of `XREAD` and `XREADGROUP`.

use redrill_cluster::Engine;

use super::{Position, Read};
use crate::data::commands::blocking;
use crate::data::commands::call::Call;
use crate::data::commands::error::CommandError;
use crate::data::commands::shapes::{SINCE_7_2, SINCE_7_4};
use crate::data::commands::streams::{count_at, ids};
use crate::data::store::stream::{Stream, StreamId};
use crate::word::Word;

impl Read {
    /// Also checks the keys, and replaces `$` with the last id of its stream.
    pub(super) fn parse(call: &mut Call<'_>) -> Result<Self, CommandError> {
        let mut read = Self::default();
        let rest = &call.words[read.parse_options(call)?..];
        if rest.len() % 2 == 1 {
            return Err(unbalanced(call));
        }
        if is_for_group(call) && read.member.is_none() {
            return Err(CommandError::err("Missing GROUP option for XREADGROUP"));
        }
        let (keys, positions) = rest.split_at(rest.len() / 2);
        for (key, word) in keys.iter().zip(positions) {
            let position = match &read.member {
                Some((group, _)) => {
                    super::find_group(call, key, group)?;
                    position_in_group(call, word)?
                }
                None => position(call, key, word)?,
            };
            read.streams.push((key.clone(), position));
        }
        Ok(read)
    }

    /// Returns the index of the first key.
    fn parse_options(&mut self, call: &Call<'_>) -> Result<usize, CommandError> {
        let mut indexes = 1..call.words.len();
        let mut next = || indexes.next().ok_or(CommandError::SYNTAX);
        loop {
            match call.word(next()?).to_ascii_lowercase().as_slice() {
                b"streams" => return next(),
                b"count" => self.count = Some(count_at(call, next()?)?).filter(|&count| count > 0),
                b"block" => {
                    let timeout_ms = call.integer(next()?).map_err(|_| {
                        CommandError::err("timeout is not an integer or out of range")
                    })?;
                    self.deadline = blocking::deadline_in(call, timeout_ms)?;
                    self.blocks = true;
                }
                b"group" => {
                    self.member = Some((call.word(next()?).clone(), call.word(next()?).clone()));
                    only_for_groups(call, "GROUP")?;
                }
                b"noack" => {
                    self.no_ack = true;
                    only_for_groups(call, "NOACK")?;
                }
                _ => return Err(CommandError::SYNTAX),
            }
        }
    }
}

fn is_for_group(call: &Call<'_>) -> bool {
    call.spec.name == "xreadgroup"
}

fn only_for_groups(call: &Call<'_>, option: &str) -> Result<(), CommandError> {
    if is_for_group(call) {
        return Ok(());
    }
    Err(CommandError::err(format_args!(
        "The {option} option is only supported by XREADGROUP. You called XREAD instead."
    )))
}

fn position(call: &mut Call<'_>, key: &Word, word: &[u8]) -> Result<Position, CommandError> {
    let last = call
        .read_as::<Stream>(key)?
        .map(|stream| stream.log.last_id);
    match word {
        b"$" => Ok(Position::After(last.unwrap_or_default())),
        b"+" if call.has(SINCE_7_4) => Ok(Position::Newest),
        b">" => Err(CommandError::err(
            "The > ID can be specified only when calling XREADGROUP using the GROUP <group> \
             <consumer> option.",
        )),
        _ => ids::exact(word).map(Position::After),
    }
}

fn position_in_group(call: &Call<'_>, word: &[u8]) -> Result<Position, CommandError> {
    let meaningless = |id| {
        Err(CommandError::err(format_args!(
            "The {id} ID is meaningless in the context of XREADGROUP: you want to read the \
             history of this consumer by specifying a proper ID, or use the > ID to get new \
             messages. The {id} ID would just return an empty result set."
        )))
    };
    match word {
        b"$" => meaningless('$'),
        b"+" if call.has(SINCE_7_4) => meaningless('+'),
        b">" => Ok(Position::Newest),
        _ => Ok(match ids::exact(word)? {
            StreamId::MAX => Position::Newest,
            id => Position::After(id),
        }),
    }
}

fn unbalanced(call: &Call<'_>) -> CommandError {
    let (command, ids) = if !call.has(SINCE_7_2) {
        ("XREAD", "ID or '$'")
    } else if is_for_group(call) {
        ("'xreadgroup'", "ID or '>'")
    } else if call.has(&[Engine::Redis80]) {
        ("'xread'", "ID, '+', or '$'")
    } else {
        ("'xread'", "ID or '$'")
    };
    CommandError::err(format_args!(
        "Unbalanced {command} list of streams: for each stream key an {ids} must be specified."
    ))
}
