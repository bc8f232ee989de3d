//! Finds the text of a drill: in a file, or in the library.

use std::path::Path;

use redrill_sim::limits::NAME_BYTES;
use redrill_sim::scenario::caveat::Bearing;

use super::diagnostic::{Diagnostic, InvalidDrill};
use super::suggest::similar_names;
use super::{Given, Nodes, ParsedDrill, parse_for, read_text};
use crate::drill::library::{LibraryDrill, with_numbered_steps};

/// The text of a drill, and what it is called.
#[derive(Clone, Debug)]
pub struct DrillFile {
    /// The path or the name in the library, as the user wrote it. Commands that repeat a run contain it.
    pub shown: String,
    /// The name of the drill if its text has none.
    pub(crate) default_name: String,
    pub text: String,
    /// See [`Given::is_one_step`].
    pub(crate) is_one_step: bool,
    warning: Option<Diagnostic>,
}

impl DrillFile {
    pub(crate) fn new(shown: &str, default_name: &str, text: String) -> Self {
        // A name of a file can be longer than that of a drill.
        let length = default_name.floor_char_boundary(NAME_BYTES.most as usize);
        Self {
            shown: shown.to_owned(),
            default_name: default_name[..length].to_owned(),
            text,
            is_one_step: false,
            warning: None,
        }
    }

    /// Reads a file. If there is none, takes the drill of the library with this name.
    pub fn find(path: &Path) -> Result<Self, InvalidDrill> {
        let is_file = std::fs::metadata(path).is_ok_and(|found| !found.is_dir());
        let name = path.to_str().filter(|_| !is_file);
        if let Some(drill) = name.and_then(LibraryDrill::named) {
            return Ok(Self::of_library(drill).with_warning_about(&path.with_extension("toml")));
        }
        let text = read_text(path).map_err(|unreadable| match path.try_exists() {
            Ok(false) => unknown(path),
            Ok(true) | Err(_) => unreadable,
        })?;
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        Ok(Self::new(&path.display().to_string(), &stem, text))
    }

    /// # Errors
    /// [`InvalidDrill`] if the library has no such drill.
    pub(crate) fn in_library(name: &str) -> Result<Self, InvalidDrill> {
        let drill = LibraryDrill::named(name);
        drill.map(Self::of_library).ok_or_else(|| {
            let message = format!("the library has no drill `{name}`");
            InvalidDrill::one(Diagnostic::without_position(message, suggestion(name)))
        })
    }

    fn of_library(drill: LibraryDrill) -> Self {
        Self::new(drill.name, drill.name, drill.text.to_owned())
    }

    /// People who have a copy of a drill may forget to write the ending of the file.
    fn with_warning_about(mut self, copy: &Path) -> Self {
        if copy.is_file() {
            let (name, copy) = (&self.shown, copy.display());
            self.warning = Some(Diagnostic::warning_without_position(
                Bearing::Describes,
                format!("{name} is the drill of the library, not the file {copy}"),
                format!("write {copy} to use the file"),
            ));
        }
        self
    }

    #[cfg(feature = "experiments")]
    pub fn is_of_library(&self) -> bool {
        super::library::is_of_library(&self.shown, &self.text)
    }

    pub fn parse(&self, overrides: &[String]) -> Result<ParsedDrill, InvalidDrill> {
        self.parse_for(Nodes::BuiltIn, 0, overrides)
    }

    /// Its name and its keys. They are not checked, because what is valid depends on the options of the command.
    ///
    /// # Errors
    /// [`InvalidDrill`] if it is not TOML.
    pub fn unchecked_keys(&self) -> Result<toml::Table, InvalidDrill> {
        if self.text.parse::<toml::Table>().is_err() {
            self.parse(&[])?;
        }
        let mut keys = super::resolved(&self.shown, &self.text, &[]);
        keys.entry("name")
            .or_insert(self.default_name.as_str().into());
        Ok(keys)
    }

    /// The drill gets at least one program for each of the user's `commands`.
    pub(crate) fn parse_for(
        &self,
        nodes: Nodes,
        commands: usize,
        overrides: &[String],
    ) -> Result<ParsedDrill, InvalidDrill> {
        let parse = |text| {
            parse_for(
                Given {
                    nodes,
                    commands,
                    is_one_step: self.is_one_step,
                },
                (&self.shown, &self.default_name),
                text,
                overrides,
            )
        };
        let mut drill = parse(&self.text).or_else(|bad| {
            let names_step = overrides.iter().any(|it| it.starts_with("step"));
            let numbered = with_numbered_steps(&self.shown, &self.text).filter(|_| names_step);
            numbered.and_then(|text| parse(text).ok()).ok_or(bad)
        })?;
        drill.warnings.extend(self.warning.clone());
        Ok(drill)
    }
}

/// The error for a name that is neither a file nor in the library.
fn unknown(path: &Path) -> InvalidDrill {
    let shown = path.display();
    let message =
        format!("cannot read {shown}: there is no such file, and no such drill in the library");
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    InvalidDrill::one(Diagnostic::without_position(message, suggestion(&stem)))
}

/// The drills with similar names, or how to find one.
fn suggestion(name: &str) -> String {
    let names = similar_names(name, LibraryDrill::all().map(|drill| drill.name));
    let names: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    match names.is_empty() {
        true => "`redrill drills` lists the library, and `redrill init` creates a drill".to_owned(),
        false => format!(
            "did you mean {}? `redrill drills` lists the library",
            names.join(" or ")
        ),
    }
}
