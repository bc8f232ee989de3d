//! How a script waits for the user's programs.

use super::SteeredCluster;
use super::cluster::LOOK_EVERY_US;
use super::error::{Kind, ScriptError};

/// A load generator or a subscriber never sends a command with a key.
const BEGINS_WITHIN_US: u64 = 2_000_000;

const ENDS_WITHIN_US: u64 = 300_000_000;

impl SteeredCluster<'_> {
    /// Advances until the code of a program or client has returned. Then the script can check what that has written.
    ///
    /// ```
    /// # redrill::Drill::parse("")?.program("shop", |_| ()).script(|cluster| {
    /// cluster.wait_for_program("shop")?;
    /// let orders = cluster.command(&cluster.master_of("orders"), "GET orders")?;
    /// # Ok(()) }).run()?; Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If the drill has no such program, or if it still runs after five minutes.
    #[track_caller]
    pub fn wait_for_program(&self, name: impl AsRef<str>) -> Result<(), ScriptError> {
        let name = name.as_ref();
        let programs = self.steered().programs();
        let Some((client, _)) = programs.iter().find(|(_, own)| own == name) else {
            return Err(ScriptError::new(
                Kind::Other,
                format!("the drill has no program {name:?}"),
            ));
        };
        let has_ended = || {
            self.session()
                .happenings()
                .ended
                .contains(client)
                .then_some(())
        };
        match self.poll(LOOK_EVERY_US, ENDS_WITHIN_US, has_ended)? {
            Some(()) => Ok(()),
            None => Err(self.timed_out(&format!("{name} did not return"), ENDS_WITHIN_US)),
        }
    }

    pub(super) fn wait_until_programs_work(&self) {
        let programs = self.steered().programs();
        // If the drill ends meanwhile, the first call of the script says so.
        let _ = self.poll(LOOK_EVERY_US, BEGINS_WITHIN_US, || {
            let mut session = self.session();
            let seen = session.happenings();
            programs
                .iter()
                .all(|(client, _)| seen.at_work.contains(client) || seen.ended.contains(client))
                .then_some(())
        });
    }
}
