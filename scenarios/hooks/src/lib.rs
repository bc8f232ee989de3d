//! The unsafe code that redrill adds to a test program. It does not know Redis.

pub mod entry;
pub mod guard;
mod mark;
pub mod signals;
pub mod sockets;
