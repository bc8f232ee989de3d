//! What a real server can do, by its own account.
//!
//! Most bugs of a release are in what is new in it, and our own nodes know nothing of that. So we ask the server for its
//! settings and commands, and random drills use them. The trade-off: we do not know what a new command promises. If one is
//! accepted, only the judges that need no model go on (`verdicts`).

mod commands;
mod grammar;
mod sessions;
mod settings;
pub(super) mod verdicts;
mod writer;

use redrill_sim::{ignored_settings, interview};
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

use self::commands::Commands;
use self::settings::Settings;
use super::Case;
use super::dice::{Dice, Purpose};
use super::generate::table;
use crate::run::servers::RealServers;

#[derive(Clone, Debug, Default)]
pub(super) struct Abilities {
    settings: Settings,
    commands: Commands,
}

/// How many of each a server has that random drills can use.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Learned {
    pub settings: u64,
    pub commands: u64,
}

impl Abilities {
    /// # Errors
    /// Why the server cannot run.
    pub(super) fn of(servers: &RealServers) -> Result<Self, String> {
        let with = |config: Table| {
            let drill = table([("config", config.into())]);
            Case { drill, seed: 0 }
                .parse_for(servers)
                .map(|it| it.scenario)
        };
        let scenario = with(Table::new()).map_err(|invalid| invalid.to_string())?;
        let is_passed_on = |name: &str, value: &str| {
            with(table([(name, value.into())])).is_ok_and(|it| ignored_settings(&it).is_empty())
        };
        interview(&scenario, |ask| Self {
            commands: Commands::of(ask),
            settings: Settings::of(ask, &is_passed_on),
        })
    }

    pub(super) fn counts(&self) -> Learned {
        let (settings, commands) = (self.settings.count() as u64, self.commands.count() as u64);
        Learned { settings, commands }
    }

    /// A drill of a newer server may have settings with which this one would not start.
    pub(super) fn remove_unknown_settings(&self, drill: &mut Table, of_other: &Self) {
        if let Some(Value::Table(config)) = drill.get_mut("config") {
            config.retain(|name, value| {
                let value = value.as_str().unwrap_or_default();
                !of_other.settings.can_draw(name, value) || self.settings.takes(name, value)
            });
        }
    }

    pub(super) fn add_settings(&self, drill: &mut Table, seed: u64) {
        let (has_exam, dice) = (
            drill.contains_key("exam"),
            &mut Dice::new(!seed, Purpose::Abilities),
        );
        if let Some(Value::Table(config)) = drill.get_mut("config") {
            self.settings.add_to(config, has_exam, dice);
        }
    }
}
