//! A change as one block of lines to paste into a shell.
//!
//! The block is a subshell. A shell reads all of it before it runs the first line, and `exit` ends only the block. So no
//! command runs after a refusal or after a condition that did not come true.

use super::lines::{Lines, afterwards};
use super::runtime::{called_by, function};
use super::shell::{Shell, UnknownNode, comment};
use redrill::advice::change::Change;

/// Otherwise zsh would not split a condition into words.
pub(super) const AS_SH: &str = "[ -z \"${ZSH_VERSION-}\" ] || emulate sh";

const END: &str = "prepare\nsteps\necho 'All steps are done.'\nafterwards\n";

impl Shell<'_> {
    pub(super) fn block(&self, change: &Change) -> Result<Vec<String>, UnknownNode> {
        let steps = change.all_steps();
        let mut lines = Vec::new();
        for variable in self.variables(&steps)? {
            let meaning = variable.meaning.shown(&self.real_names);
            lines.extend(comment(&format!("Set {} to {meaning}.", variable.name)));
        }
        let mut writer = Lines::new(self);
        let own = format!(
            "{}{}{}steps={}\n{}",
            function("steps", &writer.of_change(change, 0)?),
            writer.functions,
            afterwards(self, change)?,
            change.acts().count(),
            self.cluster_of(&steps)?
        );
        let runtime = called_by(&format!("{own}{END}"));
        let block = format!("(\n{AS_SH}\n{own}{runtime}{END})");
        lines.extend(block.lines().map(str::to_owned));
        Ok(lines)
    }
}
