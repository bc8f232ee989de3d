//! Parsers and encoders for RESP, RDB and the append-only file. They reserve no more memory than
//! the input justifies, and never panic.

pub mod aof;
pub(crate) mod hex;
pub mod rdb;
pub mod resp;
