//! `--engine`: a release line or a patch release of a server.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use redrill_node::{Engine, ServerVersion};

/// Words in the names of managed services.
const MANAGED: [&str; 4] = ["memorydb", "elasticache", "memorystore", "azure"];

/// Parses the version of a server, also one that no engine has. `--help` lists the release lines.
#[derive(Clone)]
pub(crate) struct AnyVersion;

/// Parses the name of an engine, for commands that are about the engines themselves.
#[derive(Clone)]
pub(crate) struct ByName;

impl TypedValueParser for AnyVersion {
    type Value = ServerVersion;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<ServerVersion, clap::Error> {
        let name = value.to_string_lossy();
        if let Some(version) = ServerVersion::from_name(&name) {
            return Ok(version);
        }
        if MANAGED.iter().any(|it| name.to_lowercase().contains(it)) {
            return Err(refusal(
                "managed services fail over in another way, which redrill does not simulate. Give the version of \
                 Redis or Valkey, and name the service with `runs-on` in the drill",
            ));
        }
        // It explains what is allowed, and suggests the nearest name.
        let lines = PossibleValuesParser::new(Engine::NAMES);
        let name = lines.parse_ref(command, argument, value)?;
        Ok(Engine::from_name(&name).unwrap_or_default().into())
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(Engine::NAMES.iter().map(PossibleValue::new)))
    }
}

impl TypedValueParser for ByName {
    type Value = Engine;

    fn parse_ref(
        &self,
        command: &clap::Command,
        argument: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<Engine, clap::Error> {
        let version = AnyVersion.parse_ref(command, argument, value)?;
        Engine::from_name(&version.to_string()).ok_or_else(|| {
            let (relation, nearest) = (version.relation(), version.engine().name());
            refusal(&format!(
                "{relation}. This command needs the exact rules of a version, such as those of {nearest}"
            ))
        })
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        AnyVersion.possible_values()
    }
}

fn refusal(why: &str) -> clap::Error {
    let text = redrill_reports::text::wrapped(why, 72);
    clap::Error::raw(ErrorKind::InvalidValue, text + "\n")
}
