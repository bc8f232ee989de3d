//! Writes the scripts of repairs.

use std::path::{Path, PathBuf};

use redrill_operate::{Examined, Scripts};

use crate::{files, one_result, output};

/// For the commands that have no folder of their own.
pub(crate) const REPAIR_FOLDER: &str = "redrill-out/repair";

/// Writes `STEM-1.sh` and so on.
pub(crate) fn write_numbered(
    folder: &Path,
    stem: &str,
    scripts: &[impl AsRef<str>],
) -> Result<Vec<PathBuf>, String> {
    let path = |number| folder.join(format!("{stem}-{number}.sh"));
    let written: Vec<_> = (1..=scripts.len()).map(path).collect();
    for (path, script) in written.iter().zip(scripts) {
        files::write_script(path, script.as_ref())?;
    }
    Ok(written)
}

const LOOK_SCRIPT: &str = "look.sh";

/// The diagnosis is worth more than an error, so a folder that cannot be written is replaced by a temporary one.
pub(crate) fn write_repairs(examined: &Examined, folder: &Path) -> Scripts {
    // The files of the nodes can change during an outage, and then the operator must look at them again.
    if examined.diagnosis.outage.is_some() {
        one_result::add_input(&folder.join(LOOK_SCRIPT));
    }
    one_result::begin(folder);
    let written = write_into(examined, folder).or_else(|error| {
        let other = tempfile::TempDir::with_prefix("redrill-").map_err(|_| error)?;
        write_into(examined, &other.keep())
    });
    written
        .inspect_err(|error| output::error(error))
        .unwrap_or_default()
}

fn write_into(examined: &Examined, folder: &Path) -> Result<Scripts, String> {
    let look = examined.inquiry.script().map(|script| {
        let path = folder.join(LOOK_SCRIPT);
        files::write_script(&path, script).map(|()| path)
    });
    Ok(Scripts {
        look: look.transpose()?,
        repairs: write_numbered(folder, "repair", &examined.repair_scripts())?,
        // With one name for both, "start it again" could run a remedy in place of a stopped repair.
        remedies: write_numbered(folder, "remedy", &examined.remedy_scripts())?,
    })
}
