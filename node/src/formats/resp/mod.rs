//! RESP, the protocol of clients and of the replication stream.
//!
//! | side | decodes | encodes |
//! | --- | --- | --- |
//! | server | [`RequestDecoder`] | [`encode_reply`] |
//! | client | [`ReplyDecoder`] | [`encode_command`] |
//!
//! We decode requests ourselves, because no library follows Redis's rules: inline commands, limits
//! and error texts. We also decode replies ourselves: maps keep their order, the two nulls of RESP2
//! stay different, and the nesting is limited. The tests compare the results with the
//! `redis-protocol` crate.

mod encode;
mod error;
mod number;
mod reply;
mod request;
mod split;
#[cfg(test)]
mod tests;

pub use encode::{command_len, encode_command, encode_reply};
pub use error::RespError;
pub(crate) use number::rounded_text;
pub use number::{double_text, short_double_text, string_to_i64};
pub use reply::{ReplyDecoder, decode_reply};
pub use request::{Request, RequestDecoder};
pub use split::split_args;

/// Longest bulk string, bytes (`proto-max-bulk-len`).
pub const MAX_BULK_LEN: usize = 512 << 20;

/// Longest inline command or length line, bytes (`PROTO_INLINE_MAX_SIZE`).
pub const MAX_LINE_LEN: usize = 64 << 10;

/// Maximum memory for one incomplete request, bytes (`client-query-buffer-limit`).
pub const MAX_REQUEST_LEN: usize = 1 << 30;

/// Maximum nesting of a reply. Redis's own replies have up to five levels.
pub const MAX_REPLY_DEPTH: usize = 32;
