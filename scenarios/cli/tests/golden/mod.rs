//! Golden outputs: what each subcommand prints, and the result of each drill of the library.
//!
//! They say what redrill does today, not that it is right. If a change is meant, rewrite them, and read the difference:
//! `INSTA_UPDATE=always cargo test golden`.

mod commands;
mod library;
mod transcript;
