use redrill_sim::server_lines::words::Said;

use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::nodes::Sign;

impl Analysis {
    pub(crate) fn why_not_in_sync(&self, sign: Sign) -> Option<String> {
        let setback = self.last_setback(sign)?;
        let cause = match setback.line.said {
            Said::CannotAuthenticate => "could not authenticate to its master (masterauth)",
            Said::CopyFailed => "had failed in a full resync",
            _ => "had started",
        };
        Some(format!(
            " It {cause} at {}, and no line shows a sync after that.",
            self.time(setback)
        ))
    }
}
