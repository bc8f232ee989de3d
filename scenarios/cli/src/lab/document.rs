//! Where the drill of the lab comes from, and where it can be saved.
//!
//! Only the command line chooses files. A text from the page may name the recordings that the first text named, and no others.

use std::path::{Path, PathBuf};

use redrill::internal::named_files;
use redrill::{Drill, InvalidDrill, LibraryDrill, RealServers};
use redrill_operate::import::{RealCluster, ZoneRule};
use redrill_reports::summary::ON_CLUSTER;

use crate::{Exit, files};

const STARTER: &str = include_str!("starter.toml");

/// The name of a drill that the lab has begun.
const UNNAMED: &str = "lab.toml";

#[derive(Debug)]
pub(super) struct Document {
    /// Its name in commands and downloads. The recordings that it names are relative to it.
    pub(super) path: PathBuf,
    pub(super) servers: RealServers,
    /// The bytes that the file had when we last read or wrote it. `None` if the drill has no file of its own.
    on_disk: Option<Vec<u8>>,
    /// The text that was opened, saved or downloaded last.
    saved: String,
    named_files: Vec<String>,
}

/// Why a text is no drill for the lab.
#[derive(Debug)]
pub(super) enum Rejection {
    Invalid(InvalidDrill),
    /// It names this file.
    NamesFile(String),
}

impl Document {
    pub(super) fn open(
        drill: Option<&Path>,
        cluster: Option<&Path>,
        set: &[String],
        servers: RealServers,
    ) -> Result<(Self, Drill), Exit> {
        let all = crate::changes(cluster, None, set);
        let read = match drill {
            Some(path) => Drill::from_file_on(path, &all, servers.clone()),
            None if cluster.is_some() => {
                Drill::from_text(Path::new(UNNAMED), "", &all, servers.clone())
            }
            None => Drill::from_text(Path::new(UNNAMED), STARTER, set, servers.clone()),
        };
        let read = files::checked(read)?;
        let file = drill.filter(|path| path.is_file());
        // Another file would decide the settings and scale the times, so no edit would do what it says.
        let (text, file) = match merged(&read) {
            Some(merged) => (merged, None),
            None => (read.text().replace("\r\n", "\n"), file),
        };
        let without_file = || PathBuf::from(format!("{}.toml", read.file_name()));
        let document = Self {
            path: file.map_or_else(without_file, Path::to_owned),
            servers,
            on_disk: file.and_then(|path| std::fs::read(path).ok()),
            named_files: named_files(&text),
            saved: text,
        };
        let drill = Drill::from_text(
            &document.path,
            &document.saved,
            &[],
            document.servers.clone(),
        )?;
        Ok((document, drill))
    }

    pub(super) fn parse(&self, text: &str) -> Result<Drill, Rejection> {
        let mut named = named_files(text).into_iter();
        if let Some(other) = named.find(|path| !self.named_files.contains(path)) {
            return Err(Rejection::NamesFile(other));
        }
        Drill::from_text(&self.path, text, &[], self.servers.clone()).map_err(Rejection::Invalid)
    }

    fn read(&self, name: &str, text: &str, overrides: &[String]) -> Result<Drill, String> {
        Drill::from_text(Path::new(name), text, overrides, self.servers.clone())
            .map_err(|invalid| Rejection::Invalid(invalid).in_words())
    }

    pub(super) fn text_of(
        &self,
        drill: &LibraryDrill,
        overrides: &[String],
    ) -> Result<String, String> {
        if overrides.is_empty() {
            return Ok(drill.text.to_owned());
        }
        let read = self.read(drill.name, drill.text, overrides)?;
        // Two nodes would stand for the zone, and the page has no place for that warning.
        if read.scenario().cluster.zones.len() < 2 && drill.text.contains("\"zone:") {
            return Err(
                "it has no zones. Name them where you paste it, or with `redrill import --zone`"
                    .to_owned(),
            );
        }
        Ok(merged(&read).unwrap_or_else(|| drill.text.to_owned()))
    }

    /// The text of the drill for a list of nodes, and the overrides with its cluster in place of the old one.
    pub(super) fn import(
        &self,
        list: &str,
        zones: &str,
        overrides: &[String],
    ) -> Result<(String, Vec<String>), String> {
        const NAME: &str = "the pasted text";
        let zones = zones.split_whitespace().map(str::parse);
        let zones: Result<Vec<ZoneRule>, _> = zones.collect();
        let zones = zones.map_err(|error| error.to_string())?;
        let cluster = RealCluster::parse(list, NAME).map_err(|error| error.to_string())?;
        let examined = cluster.with_paste(NAME, list).examine("imported", &zones);
        let examined = examined.map_err(|error| error.to_string())?;
        if examined.diagnosis.is_unlike_its_drill {
            return Err("no simulation can begin from this state of the cluster. `redrill incident` explains it".to_owned());
        }
        let file =
            crate::cluster::keep(&examined.drill.text, None).map_err(|why| why.to_string())?;
        let overrides = crate::changes(
            Some(&file),
            None,
            &without(overrides, ["cluster", ON_CLUSTER]),
        );
        let text =
            merged(&self.read(UNNAMED, "", &overrides)?).ok_or("the import has no cluster")?;
        Ok((text, overrides))
    }

    pub(super) const fn has_file(&self) -> bool {
        self.on_disk.is_some()
    }

    pub(super) fn is_saved(&self, text: &str) -> bool {
        self.saved == text
    }

    pub(super) fn downloaded(&mut self, text: &str) {
        if !self.has_file() {
            text.clone_into(&mut self.saved);
        }
    }

    /// The file keeps its line ends and its permissions.
    pub(super) fn save(&mut self, text: &str) -> Result<(), String> {
        let shown = self.path.display();
        let known = self.on_disk.as_ref();
        let known = known.ok_or("This drill has no file of its own. Download it.")?;
        if std::fs::read(&self.path).ok().as_ref() != Some(known) {
            return Err(format!(
                "The file {shown} has changed since the lab read it, so it was not overwritten. Download the drill."
            ));
        }
        let permissions = self
            .path
            .metadata()
            .map_err(|error| files::cannot_write(&self.path, &error))?
            .permissions();
        if permissions.readonly() {
            return Err(format!(
                "The file {shown} is read-only. Download the drill."
            ));
        }
        let has_crlf = known.windows(2).any(|pair| pair == b"\r\n");
        let written = if has_crlf {
            text.replace('\n', "\r\n")
        } else {
            text.to_owned()
        };
        files::write_named(&self.path, &written)?;
        // Some file systems have no permissions.
        let _ = std::fs::set_permissions(&self.path, permissions);
        self.on_disk = Some(written.into_bytes());
        text.clone_into(&mut self.saved);
        Ok(())
    }
}

impl Rejection {
    pub(super) fn in_words(&self) -> String {
        match self {
            Self::Invalid(invalid) => {
                let messages = invalid
                    .errors
                    .iter()
                    .take(3)
                    .map(redrill::internal::Diagnostic::message);
                messages.collect::<Vec<_>>().join("; ")
            }
            Self::NamesFile(path) => {
                format!(
                    "the page cannot open a file such as {path:?}. Put that into a drill file, and start the lab with it"
                )
            }
        }
    }
}

/// The overrides of a command line that fit any drill.
pub(super) fn general_overrides(cluster: Option<&Path>, set: &[String]) -> Vec<String> {
    crate::changes(cluster, None, &without(set, ["step", "duration"]))
}

fn without(overrides: &[String], keys: [&str; 2]) -> Vec<String> {
    let is_kept = |change: &&String| !keys.iter().any(|key| change.starts_with(key));
    overrides.iter().filter(is_kept).cloned().collect()
}

/// One text with all overrides, below the opening comment of the drill, which may no longer be true.
fn merged(drill: &Drill) -> Option<String> {
    let mut lines: Vec<_> = drill
        .text()
        .lines()
        .take_while(|line| line.starts_with('#'))
        .collect();
    if !lines.is_empty() {
        lines.insert(
            0,
            "# This comment is about the original drill, without your cluster and settings:\n#",
        );
    }
    let keys = drill.merged()?;
    lines.push(&keys);
    Some(lines.join("\n"))
}
