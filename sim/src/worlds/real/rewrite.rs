//! `CONFIG REWRITE` of a real server.
//!
//! The server has no file, because it could write a line into it that loads a module at its next start. So it refuses the
//! command. We keep what `CONFIG SET` has changed for that start, and tell the client so. The settings pass the same
//! filter as those of a drill.

use redrill_node::{CommandLine, Config, Reply};

use super::observer::is;

const REFUSAL: &[u8; 50] = b"-ERR The server is running without a config file\r\n";

/// A reply must keep its length.
const SUCCESS: &[u8; 50] = b"+OK redrill keeps the settings for a next start.\r\n";

/// What a client gets for these bytes of a server.
pub(super) fn reply_for(bytes: &[u8]) -> &[u8] {
    if bytes == REFUSAL { SUCCESS } else { bytes }
}

#[derive(Default)]
pub(super) struct Rewrites {
    /// Directives with their values, since the last `CONFIG REWRITE`.
    set: Vec<[String; 2]>,
    /// The same before it, until they are saved.
    rewritten: Vec<[String; 2]>,
}

impl Rewrites {
    pub(super) fn answered(&mut self, command: &CommandLine, reply: &Reply) {
        if let Reply::Error(error) = reply {
            if is(command, &["CONFIG", "REWRITE"]) && REFUSAL[1..].starts_with(error.as_bytes()) {
                self.rewritten.append(&mut self.set);
            }
        } else if is(command, &["CONFIG", "SET"]) {
            let pairs = command[2..].as_chunks::<2>().0.iter();
            self.set.extend(pairs.map(|pair| {
                pair.each_ref()
                    .map(|it| String::from_utf8_lossy(it).into_owned())
            }));
        }
    }

    /// Directives that redrill does not know are lost, and so are those that it sets itself.
    pub(super) fn save(&mut self, config: &mut Config) {
        let own = (config.port, config.bus_port);
        for [name, value] in self.rewritten.drain(..) {
            let _ = config.set(&name, &value);
        }
        (config.port, config.bus_port) = own;
    }
}
