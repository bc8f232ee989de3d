//! Lua 5.1 as scripts know it from Redis. This module knows neither keys nor clients: a script is a
//! [`Job`] that stops whenever it has a [`Request`] for the node.
//!
//! | file | content |
//! | --- | --- |
//! | `interpreter`, `job`, `context` | compiling, running and suspending; the count of steps |
//! | `sandbox.lua`, `sandbox` | which globals exist, and that they are read-only |
//! | `key_order` | an order of `pairs` that does not depend on addresses |
//! | `arguments`, `errors` | what functions written in Rust need |
//! | `redis`, `replies`, `register` | the table `redis` |
//! | the others | one library each |
//!
//! mlua can refer to only 8000 Lua values at a time, so nothing here collects an unlimited number of
//! them in Rust.

#![allow(
    clippy::wildcard_enum_match_arm,
    reason = "the variants of mlua's values depend on its features"
)]

mod arguments;
mod bit;
mod cjson;
mod cmsgpack;
mod context;
mod errors;
mod interpreter;
mod job;
mod key_order;
mod patterns;
mod random;
mod redis;
mod register;
mod replies;
mod sandbox;
mod strings;
mod structs;

pub(crate) use self::context::{Command, Request, STEPS_PER_MS, Targets};
pub(crate) use self::interpreter::{Code, Interpreter, Kind};
pub(crate) use self::job::{Job, Progress};
pub(crate) use self::random::Random;
pub use self::redis::sha1_hex;
pub(crate) use self::register::{Registered, ScriptFlags, check_name};

/// The most memory that an interpreter, a reply or an encoded value can have, bytes.
const MAX_BYTES: usize = 512 << 20;

/// The deepest nesting of JSON, MessagePack and patterns.
const MAX_DEPTH: usize = 1000;
