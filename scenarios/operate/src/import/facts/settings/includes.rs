//! Joins the files of `--config` as a server does: an included file counts where its `include` stands.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;

use redrill_node::Config;

use super::gaps::{Cause, Gap};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::config_file::{included_path, is_understood, name_and_value};
use crate::import::read::error::ImportError;
use crate::import::read::settings::NodeSettings;
use crate::import::read::source::{Source, SourceKind};

#[derive(Clone)]
pub(crate) struct GivenFile {
    name: String,
    text: String,
}

/// The text can contain passwords.
impl fmt::Debug for GivenFile {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.name)
    }
}

struct Line<'a> {
    file: &'a str,
    number: usize,
    text: &'a str,
    /// Whether it is an `include` whose file was not given.
    is_open: bool,
}

impl Line<'_> {
    fn directive(&self) -> Option<&'static str> {
        Some(Config::directive(&name_and_value(self.text)?.0)?.name)
    }
}

impl RealCluster {
    /// A later file can be the one that an earlier one includes, or the reverse. So we read all of them again.
    pub(crate) fn read_file(&mut self, text: &str, name: &str) -> Result<(), ImportError> {
        NodeSettings::default().read(text)?;
        self.inputs.files.push(GivenFile {
            name: name.to_owned(),
            text: text.to_owned(),
        });
        self.sources
            .retain(|source| source.kind != SourceKind::File);
        let mut gaps = Vec::new();
        for lines in configurations(&self.inputs.files) {
            self.sources.push(source(&lines)?);
            gaps.extend(gaps_in(&lines));
        }
        self.inputs.gaps_of_files = gaps;
        Ok(())
    }
}

/// Files that no other one includes add up. Only a second `cluster-enabled` begins the configuration of another node.
fn configurations(files: &[GivenFile]) -> Vec<Vec<Line<'_>>> {
    let is_included = |file: &GivenFile| {
        files.iter().any(|outer| {
            let mut found = outer
                .text
                .lines()
                .filter_map(|line| included(line, &[outer], files));
            found.any(|inner| inner.name == file.name)
        })
    };
    let mut outermost: Vec<_> = files.iter().filter(|file| !is_included(file)).collect();
    if outermost.is_empty() {
        outermost.extend(files.first());
    }
    let is_of_node = |lines: &[Line<'_>]| {
        let mut directives = lines.iter().filter_map(Line::directive);
        directives.any(|name| name == "cluster-enabled")
    };
    let mut all: Vec<Vec<Line<'_>>> = Vec::new();
    for file in outermost {
        let lines = lines_of(file, &[], files);
        match all.last_mut() {
            Some(last) if !(is_of_node(last) && is_of_node(&lines)) => last.extend(lines),
            Some(_) | None => all.push(lines),
        }
    }
    all
}

/// With the lines of the files that it includes. `outer` are those that include it.
fn lines_of<'a>(
    file: &'a GivenFile,
    outer: &[&'a GivenFile],
    files: &'a [GivenFile],
) -> Vec<Line<'a>> {
    let open_files = [outer, &[file]].concat();
    let mut lines = Vec::new();
    for (text, number) in file.text.lines().zip(1..) {
        let inner = included(text, &open_files, files);
        lines.push(Line {
            file: &file.name,
            number,
            text,
            is_open: inner.is_none() && included_path(text).is_some(),
        });
        if let Some(inner) = inner {
            lines.extend(lines_of(inner, &open_files, files));
        }
    }
    lines
}

/// The only file with the name in this `include`. People copy files, so their folders do not count.
fn included<'a>(
    line: &str,
    open_files: &[&GivenFile],
    files: &'a [GivenFile],
) -> Option<&'a GivenFile> {
    let name = Path::new(included_path(line)?).file_name()?;
    let mut found = files.iter().filter(|file| {
        Path::new(&file.name).file_name() == Some(name)
            && open_files.iter().all(|open| open.name != file.name)
    });
    found.next().filter(|_| found.next().is_none())
}

fn source(lines: &[Line<'_>]) -> Result<Source, ImportError> {
    let mut settings = NodeSettings::default();
    for line in lines {
        settings.read_configuration(line.text)?;
    }
    settings.is_complete &= !lines.iter().any(|line| line.is_open);
    let names: indexmap::IndexSet<_> = lines.iter().map(|line| line.file).collect();
    Ok(Source {
        kind: SourceKind::File,
        name: names.into_iter().collect::<Vec<_>>().join(", "),
        settings,
    })
}

fn gaps_in(lines: &[Line<'_>]) -> Vec<Gap> {
    let unread = lines.iter().find(|line| !is_understood(line.text));
    let mut gaps: Vec<_> = unread
        .map(|line| Gap::in_line(line.file, line.number, Cause::NoDirective))
        .into_iter()
        .collect();
    for (index, line) in lines.iter().enumerate() {
        if let Some(path) = included_path(line.text).filter(|_| line.is_open) {
            let later: BTreeSet<_> = lines[index..].iter().filter_map(Line::directive).collect();
            let path = path.to_owned();
            let cause = Cause::Include { path, later };
            gaps.push(Gap::in_line(line.file, line.number, cause));
        }
    }
    gaps
}
