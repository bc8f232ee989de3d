//! The remedies of `redrill incident` for frequent troubles.

mod on_servers;
mod proposed;
