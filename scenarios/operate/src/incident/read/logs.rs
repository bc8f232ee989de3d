//! The result of reading, and which of its logs are those of a cluster.

use std::net::SocketAddr;
use std::path::PathBuf;

use redrill_sim::server_lines::words::Said;

use super::error::IncidentError;
use super::{Input, OtherText, Role, Stream, log_names, slowlog};

/// The files after their only reading, before anything is concluded.
#[derive(Debug)]
pub struct Logs {
    pub(crate) input: Input,
    pub(crate) streams: Vec<Stream>,
}

impl Logs {
    /// A folder is read with all its subfolders; `-` is standard input. See [`super::knowledge::Knowledge::node_field`].
    ///
    /// # Errors
    /// [`IncidentError::Unreadable`]
    pub fn read(paths: &[PathBuf], node_field: Option<&str>) -> Result<Self, IncidentError> {
        let (input, streams) = Input::read(paths, node_field)?;
        Ok(Self { input, streams })
    }

    /// One for each file, also if it has only log lines, or none.
    #[must_use]
    pub fn other_text(&self) -> &[OtherText] {
        &self.input.other_text
    }

    /// Adds the words in the reply of a running node to `SLOWLOG GET`.
    pub fn add_slowlog(&mut self, server: SocketAddr, words: &[String]) {
        let words = Vec::from_iter(words.iter().map(String::as_str));
        let commands = slowlog::in_words(server.into(), &words);
        self.input.slow_commands.extend(commands);
    }

    /// The indexes of the files that have a reply to `SLOWLOG GET`.
    #[must_use]
    pub fn slowlogs(&self) -> &[usize] {
        &self.input.slowlogs
    }

    /// What results call the files, in the order of [`Self::other_text`].
    #[must_use]
    pub fn shown_files(&self, hides_addresses: bool) -> Vec<String> {
        log_names::shown_files(&self.input.files, hides_addresses)
    }
}

/// Leaves out the logs of Sentinels and of single servers.
pub(crate) fn keep_cluster(input: &Input, streams: &mut Vec<Stream>) -> Result<(), IncidentError> {
    let mut why = IncidentError::NoServer;
    streams.retain(|stream| {
        let is_alone = |said| matches!(said, Said::Mode(mode) if input.known.texts.get_index(mode.into()).is_some_and(|it| &**it == "standalone"));
        let mut lines = stream.lines.iter();
        if lines.clone().any(|it| it.said.is_about_cluster()) {
            return true;
        } else if lines.clone().any(|it| it.role == Role::Sentinel) {
            why = IncidentError::Sentinel;
        } else if !lines.any(|it| is_alone(it.said)) {
            return true;
        } else if !matches!(why, IncidentError::Sentinel) {
            why = IncidentError::SingleServer;
        }
        false
    });
    if streams.is_empty() { Err(why) } else { Ok(()) }
}
