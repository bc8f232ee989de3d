//! Writes `[[supervisor]]` and `[[budget]]`.

use std::fmt::Write;

use super::toml_text::{comment, quoted};
use crate::import::read::kubernetes::deployed::Deployed;
use crate::import::read::kubernetes::keys::{Certainty, Found, Key};

impl Deployed {
    /// `[[supervisor]]` and `[[budget]]`, for nodes with these names.
    pub(crate) fn sections(&self, names: &[&str]) -> String {
        let nodes =
            |nodes: &[usize]| Vec::from_iter(nodes.iter().map(|it| quoted(names[*it]))).join(", ");
        let mut text = String::new();
        for (set, number) in self.sets.iter().zip(1..) {
            text.push('\n');
            comment(
                &mut text,
                &format!(
                    "From {}. Correct a value here, or with rehearse --set supervisor.{number}.KEY=VALUE.",
                    self.source
                ),
            );
            let _ = writeln!(
                text,
                "[[supervisor]]\nname = {}\nnodes = [{}]",
                quoted(&set.name),
                nodes(&set.nodes)
            );
            set.names
                .iter()
                .chain(&set.template)
                .filter(|key| !key.is_missing_probe() && !key.is_usual)
                .for_each(|it| it.write(&mut text));
            if !set.pending.is_empty() {
                text.push_str("\n[supervisor.revision.pending]\n");
                set.pending.iter().for_each(|it| it.write(&mut text));
            }
        }
        for budget in &self.budgets {
            let mut covered = budget.nodes.clone();
            covered.sort_by_key(|it| (names[*it].len(), names[*it]));
            let (name, most) = (quoted(&budget.name), budget.max_unavailable);
            let _ = writeln!(
                text,
                "\n[[budget]]\nname = {name}\nnodes = [{}]\nmax-unavailable = {most}",
                nodes(&covered)
            );
        }
        text
    }
}

impl Key {
    pub(super) fn write(&self, text: &mut String) {
        let Found {
            value,
            why,
            certainty,
        } = &self.found;
        let line = format!("{} = {value}", self.name);
        let why = if *certainty == Certainty::Assumed {
            format!("assumed: {why}")
        } else {
            why.clone()
        };
        if why.is_empty() || line.len() + why.len() > 95 {
            comment(text, &why);
            let _ = writeln!(text, "{line}");
        } else {
            let _ = writeln!(text, "{line}   # {why}");
        }
    }
}
