//! A new problem of a hunt: its smallest drill, its text and its files.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use redrill::hunt::{self, Alarm, AlarmKind, Group, Hunt, Real, Shrunk};
use redrill_reports::text::{TERMINAL_WIDTH, counted, wrapped};
use redrill_sim::WorldKind;

use super::HuntArguments;
use super::budget::Budget;
use super::{file_name, repeat_if_saved};
use crate::files;

/// Most drills that are tried to make one smaller.
const SHRINK_TRIES: usize = 400;

/// The smallest drill that shows a problem, and what is known about it.
pub(super) struct Finding {
    /// All seeds whose random drills show it.
    seeds: Vec<u64>,
    shrunk: Shrunk,
    /// What other runs show, a line each.
    notes: Vec<String>,
    real: Option<Real>,
    /// How many earlier findings have the same invariant and seed.
    twins: usize,
}

/// One run can show two problems of an invariant, and each has its own smallest drill.
pub(super) fn give_own_files(news: &mut [Finding]) {
    let mut counts = BTreeMap::new();
    for finding in news {
        let Shrunk { case, alarm, .. } = &finding.shrunk;
        let count = counts.entry((alarm.kind, case.seed)).or_insert(0);
        finding.twins = std::mem::replace(count, *count + 1);
    }
}

impl Finding {
    /// Without any time left, it is the random drill itself.
    pub(super) fn smallest(hunt: &Hunt, group: &Group, budget: Budget<'_>) -> Self {
        let first = group.seeds.first().copied().unwrap_or_default();
        let shrunk = hunt::shrink(hunt.case(first), group.alarm.clone(), SHRINK_TRIES, &|| {
            budget.is_spent()
        });
        Self::new(shrunk, &group.seeds)
    }

    fn new(shrunk: Shrunk, seeds: &[u64]) -> Self {
        let bad = shrunk.case.run(WorldKind::Event).trace;
        let difference = bad.and_then(|bad| hunt::first_difference(&shrunk.case, &bad));
        let alarms = shrunk.case.run(WorldKind::Turmoil).alarms;
        let in_turmoil = alarms.iter().any(|alarm| alarm.kind == shrunk.alarm.kind);
        let mut notes = Vec::from_iter(difference.map(|it| {
            let (seed, at_s) = (it.good_seed, it.at_us as f64 / 1e6);
            format!(
                "first difference from seed {seed}, which passes: {at_s:.3} s, {}",
                it.words
            )
        }));
        let also = if in_turmoil { "also" } else { "not" };
        notes.push(format!("{also} in the turmoil world"));
        Self {
            seeds: seeds.to_vec(),
            shrunk,
            notes,
            real: None,
            twins: 0,
        }
    }

    /// `real` is `None` for the built-in nodes.
    pub(super) fn on(real: Option<&Real>, shrunk: Shrunk, seeds: &[u64], note: String) -> Self {
        Self {
            seeds: seeds.to_vec(),
            shrunk,
            notes: vec![note],
            real: real.cloned(),
            twins: 0,
        }
    }

    pub(super) fn is_about(&self, alarm: &Alarm) -> bool {
        self.shrunk.alarm.is_same(alarm)
    }

    fn server_arguments(&self) -> &[String] {
        self.real.as_ref().map_or(&[], |it| it.servers.arguments())
    }

    fn file(&self, folder: &Path) -> PathBuf {
        let Shrunk { case, alarm, .. } = &self.shrunk;
        let name = file_name(alarm.kind, case.seed);
        folder.join(match self.twins {
            0 => name,
            twins => format!("{}-{name}", twins + 1),
        })
    }

    pub(super) fn text(&self, folder: &Path) -> String {
        let alarm = &self.shrunk.alarm;
        let rule = match alarm.kind {
            AlarmKind::Broken(_) if alarm.is_crash() => "no server crashes",
            AlarmKind::Broken(invariant) => invariant.rule(),
            AlarmKind::Panic => "redrill must not panic",
            AlarmKind::Program => "no program fails",
            AlarmKind::Endless => "every run ends",
        };
        let line = |text: String| wrapped(&text, TERMINAL_WIDTH);
        let mut text = format!("\n{}\n", line(format!("{}: {rule}", alarm.kind)));
        let _ = writeln!(text, "{}", line(format!("  {}", alarm.words)));
        text += &alarm.story;
        let _ = writeln!(
            text,
            "  {}, the first with seed {}",
            counted(self.seeds.len() as u64, "drill"),
            self.seeds.first().copied().unwrap_or_default()
        );
        for note in &self.notes {
            let _ = writeln!(text, "{}", line(format!("  {note}")));
        }
        text + &self.command_as_line(folder)
    }

    /// Its drill has the story.
    pub(super) fn brief(&self, folder: &Path) -> String {
        format!(
            "\n{}\n{}",
            wrapped(&self.shrunk.alarm.to_string(), TERMINAL_WIDTH),
            self.command_as_line(folder)
        )
    }

    fn command_as_line(&self, folder: &Path) -> String {
        let command = self.command(folder);
        command.map_or_else(String::new, |command| format!("  {command}\n"))
    }

    fn command(&self, folder: &Path) -> Option<String> {
        repeat_if_saved(
            &self.file(folder),
            self.shrunk.case.seed,
            self.server_arguments(),
        )
    }

    pub(super) fn json(&self, folder: &Path) -> serde_json::Value {
        let alarm = &self.shrunk.alarm;
        serde_json::json!({"alarm": alarm, "story": alarm.story, "seeds": self.seeds, "repeat": self.command(folder).unwrap_or_default()})
    }

    pub(super) fn save(&self, arguments: &HuntArguments) -> Result<(), String> {
        let Shrunk { case, alarm, .. } = &self.shrunk;
        let file = self.file(&arguments.out);
        let head = format!("{}\n{}", wrapped(&alarm.to_string(), 98), alarm.story);
        let head = head.trim_end().replace('\n', "\n# ");
        let name = format!("{}_{}", alarm.kind.code().to_lowercase(), case.seed);
        let (options, _) = self.server_arguments().as_chunks();
        let servers = options.iter().filter(|[name, _]| name == "--server");
        let servers = String::from_iter(servers.map(|[_, server]| format!(".server({server:?})?")));
        let test = format!(
            "#[test]\n\
             fn {name}_is_fixed() -> Result<(), Box<dyn std::error::Error>> {{\n    \
             redrill::Drill::from_file({:?})?{servers}.seed({}).run()?.assert_valid();\n    \
             Ok(())\n}}\n",
            file.display().to_string(),
            case.seed
        );
        let test = test.trim_end().replace('\n', "\n# ");
        let text = format!("# {head}\n#\n# As a test:\n# {test}\n\n{}", case.text());
        files::write_text(&file, &text)?;
        let server = self.real.as_ref().map(|it| it.builds.to_string());
        hunt::append(&arguments.regressions, &self.shrunk, server.as_deref())
            .map_err(|error| error.to_string())
    }
}
