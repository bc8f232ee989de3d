//! ## data-discarded
//!
//! A line shows that keys were discarded, or may have been:
//!
//! - A replica replaced its data with a copy of 0 keys. Usually its master had restarted without data.
//! - A replica took over with replication offset 0, or right after a migration, so it may lack the data of its master.
//! - A node deleted its keys of a slot that it did not own, or warned of lost writes in a slot migration.
//!
//! Copy all snapshots and backups at once, because the next save overwrites a snapshot.

// `timeline/saves_and_syncs.rs` finds the first two cases, which need several lines.

use litemap::LiteMap;
use redrill_reports::diagnostics::{Diagnostic, NextStep};
use redrill_sim::server_lines::remarks::Remark;
use redrill_sim::server_lines::words::Said;

use super::codes;
use crate::incident::timeline::analysis::Analysis;
use crate::incident::timeline::saves_and_syncs::What;
use crate::incident::wording::merged_lines::Statement;

impl Statement {
    pub(crate) fn discards_data(&self) -> bool {
        self.concluded.is_some_and(What::discards_data)
            || matches!(
                self.signs[0].line.said,
                Said::Remark(Remark::DeletesKeys | Remark::MigrationMayLoseWrites)
            )
    }
}

impl Analysis {
    /// One diagnostic for each way in which nodes have discarded data.
    pub(crate) fn discarded_data<'a>(
        &self,
        statements: impl Iterator<Item = &'a Statement>,
    ) -> Vec<Diagnostic> {
        let mut kinds: LiteMap<&str, Vec<&Statement>> = LiteMap::new();
        for statement in statements.filter(|statement| statement.discards_data()) {
            kinds
                .entry(&statement.deed.gist)
                .or_default()
                .push(statement);
        }
        let diagnostic = |(gist, alike): (&str, Vec<&Statement>)| {
            let nodes = alike
                .iter()
                .flat_map(|statement| &statement.signs)
                .map(|sign| sign.who);
            let mut sentences = alike
                .iter()
                .map(|statement| self.cited(&self.timed(statement), &statement.signs));
            self.problem(codes::DATA_DISCARDED, nodes, gist)
                .cautions(sentences.next())
                .details(sentences)
                .next(NextStep::new(
                    "Copy the remaining snapshots and backups before they are overwritten, and \
                     check which keys are missing",
                ))
        };
        kinds.into_iter().map(diagnostic).collect()
    }
}
