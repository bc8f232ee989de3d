//! What the controls of the page do to the text of a drill. All else in it stays as it was written, with its comments.

use redrill_node::{AppendFsync, Config};
use redrill_sim::fault::syntax::{Lasts, Syntax};
use redrill_sim::scenario::Cluster;
use serde::{Deserialize, Serialize};
use toml_edit::{Array, ArrayOfTables, DocumentMut, InlineTable, Item, Table, TableLike, Value};

/// If a step would not fit into the `duration`, the drill lasts this much longer than the step.
const AFTER_STEP_MS: u64 = 15_000;

/// A step that begins so shortly before the end does not fit, because its effect would not show.
pub(super) const EFFECT_MS: u32 = 2000;

/// A new node needs this time to learn the id of its master.
const MEETS_WITHIN_MS: u32 = 1000;

/// The default of `redis-server`.
const SAVE_POINTS: &str = "3600 1 300 100 60 10000";

/// Times are milliseconds of the drill. A step is its index.
#[derive(Debug, Deserialize)]
#[serde(
    tag = "kind",
    rename_all = "kebab-case",
    rename_all_fields = "camelCase"
)]
pub(super) enum Edit {
    Fault {
        fault: Fault,
        /// Selectors.
        targets: Vec<String>,
        at_ms: u32,
        /// `None`: for good.
        lasts_ms: Option<u32>,
    },
    #[serde(skip)]
    Command {
        node: String,
        command: String,
        at_ms: u32,
        is_optional: bool,
    },
    AddReplica {
        master: String,
        at_ms: u32,
    },
    MoveSlots {
        slots: String,
        from: String,
        to: String,
        at_ms: u32,
    },
    Move {
        step: usize,
        by_ms: i32,
    },
    Resize {
        step: usize,
        lasts_ms: u32,
    },
    Remove {
        step: usize,
    },
    NodeTimeout {
        ms: u32,
    },
    Persistence {
        persistence: Persistence,
    },
    Engine {
        engine: String,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Fault {
    Kill,
    Stall,
    Cut,
    Partition,
    Start,
    /// As by SIGTERM, until it is started.
    Stop,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Persistence {
    None,
    Snapshots,
    AofNo,
    AofEverysec,
    AofAlways,
}

/// What one can do to a step on the timeline.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Handles {
    can_move: bool,
    can_resize: bool,
}

impl Persistence {
    pub(super) const fn of(config: &Config) -> Self {
        match (config.appendonly, config.appendfsync) {
            (true, AppendFsync::Always) => Self::AofAlways,
            (true, AppendFsync::Everysec) => Self::AofEverysec,
            (true, AppendFsync::No) => Self::AofNo,
            (false, _) if config.save.is_empty() => Self::None,
            (false, _) => Self::Snapshots,
        }
    }
}

impl Edit {
    /// `text` must be a valid drill with this cluster. The result need not be one.
    pub(super) fn apply(&self, text: &str, cluster: &Cluster) -> Result<String, String> {
        let mut drill = parse(text)?;
        match self {
            Self::Fault {
                fault,
                targets,
                at_ms,
                lasts_ms,
            } => {
                add_step(&mut drill, *at_ms, fault.keys(targets, *lasts_ms)?);
            }
            Self::Command {
                node,
                command,
                at_ms,
                is_optional,
            } => {
                let mut keys = vec![("run", command.into()), ("on", node.into())];
                keys.extend(is_optional.then(|| ("optional", true.into())));
                add_step(&mut drill, *at_ms, keys);
            }
            Self::AddReplica { master, at_ms } => add_replica(&mut drill, cluster, master, *at_ms)?,
            Self::MoveSlots {
                slots,
                from,
                to,
                at_ms,
            } => {
                let keys = InlineTable::from_iter([("slots", slots), ("from", from), ("to", to)]);
                add_step(
                    &mut drill,
                    *at_ms,
                    vec![("move-slots", keys.into()), ("optional", true.into())],
                );
            }
            Self::Move { step, by_ms } => {
                change_step(&mut drill, *step, |keys| move_step(keys, *by_ms))?
            }
            Self::Resize { step, lasts_ms } => {
                change_step(&mut drill, *step, |keys| resize(keys, *lasts_ms))?
            }
            Self::Remove { step } => remove_step(&mut drill, *step)?,
            Self::NodeTimeout { ms } => set(
                section(&mut drill, "config")?,
                "cluster-node-timeout",
                i64::from(*ms).into(),
            ),
            Self::Persistence { persistence } => {
                set_persistence(section(&mut drill, "config")?, *persistence)
            }
            Self::Engine { engine } => set(drill.as_table_mut(), "engine", engine.into()),
        }
        Ok(drill.to_string())
    }
}

impl Fault {
    fn keys(
        self,
        targets: &[String],
        lasts_ms: Option<u32>,
    ) -> Result<Vec<(&'static str, Value)>, String> {
        let target = match targets {
            [one] => Value::from(one),
            several => Array::from_iter(several).into(),
        };
        let mut keys = vec![match self {
            Self::Kill | Self::Stop => ("crash", target),
            Self::Stall => ("stall", target),
            Self::Cut => ("cut", target),
            Self::Partition => (
                "partition",
                Array::from_iter([target, "rest".into()]).into(),
            ),
            Self::Start => ("restart", target),
        }];
        match (self, lasts_ms) {
            (Self::Kill, Some(ms)) => keys.push(("restart-after", time(ms.into()))),
            (Self::Kill, None) => keys.push(("returns", "never".into())),
            (Self::Stop, _) => keys.extend([("how", "shutdown".into()), ("optional", true.into())]),
            (Self::Stall, None) => return Err("a stall needs a length".to_owned()),
            (Self::Stall | Self::Cut | Self::Partition, Some(ms)) => {
                keys.push(("for", time(ms.into())))
            }
            (Self::Cut | Self::Partition, None) | (Self::Start, _) => {}
        }
        Ok(keys)
    }
}

pub(super) fn parse(text: &str) -> Result<DocumentMut, &'static str> {
    text.parse().map_err(|_| "the text is not valid TOML")
}

/// By step. With `each`, the steps of a run are not those of its text, so none has handles.
pub(super) fn handles(text: &str) -> Vec<Handles> {
    let Ok(mut drill) = parse(text) else {
        return Vec::new();
    };
    let can_last = |keys: &dyn TableLike| {
        Syntax::of_step(|key| keys.contains_key(key))
            .is_some_and(|syntax| syntax.lasts != Lasts::Never)
    };
    let handles = steps(&mut drill).into_iter().map(|keys| Handles {
        can_move: start_key(keys).is_some(),
        can_resize: can_last(keys),
    });
    handles.collect()
}

/// A drill can write its steps as tables, or as a list.
fn steps(drill: &mut DocumentMut) -> Vec<&mut dyn TableLike> {
    let steps: Vec<&mut dyn TableLike> = match drill.get_mut("step") {
        Some(Item::ArrayOfTables(tables)) => tables.iter_mut().map(|keys| keys as _).collect(),
        Some(Item::Value(Value::Array(list))) => list
            .iter_mut()
            .filter_map(Value::as_inline_table_mut)
            .map(|keys| keys as _)
            .collect(),
        _ => Vec::new(),
    };
    if steps.iter().any(|keys| keys.contains_key("each")) {
        Vec::new()
    } else {
        steps
    }
}

fn add_step(drill: &mut DocumentMut, at_ms: u32, action: Vec<(&'static str, Value)>) {
    let mut step = Table::from_iter([("at", time(at_ms.into()))]);
    step.extend(action);
    make_room(
        drill,
        end_ms(&step).max(u64::from(at_ms) + u64::from(EFFECT_MS)),
    );
    let steps = drill
        .entry("step")
        .or_insert_with(|| ArrayOfTables::new().into());
    push(steps, step);
}

/// A drill can write a list as tables, or in one line.
pub(super) fn push(list: &mut Item, table: Table) {
    if let Some(tables) = list.as_array_of_tables_mut() {
        tables.push(table);
    } else if let Some(list) = list.as_array_mut() {
        list.push(table.into_inline_table());
    }
}

fn add_replica(
    drill: &mut DocumentMut,
    cluster: &Cluster,
    master: &str,
    at_ms: u32,
) -> Result<(), String> {
    let spare = super::spare::add(drill, cluster, master)?;
    for (at_ms, command) in [
        (at_ms, format!("CLUSTER MEET {{address:{master}}}")),
        (
            at_ms.saturating_add(MEETS_WITHIN_MS),
            format!("CLUSTER REPLICATE {{id:{master}}}"),
        ),
    ] {
        add_step(
            drill,
            at_ms,
            vec![("run", command.into()), ("on", spare.as_str().into())],
        );
    }
    Ok(())
}

fn change_step(
    drill: &mut DocumentMut,
    step: usize,
    change: impl FnOnce(&mut dyn TableLike),
) -> Result<(), String> {
    let keys = steps(drill)
        .into_iter()
        .nth(step)
        .ok_or_else(no_such_step)?;
    change(keys);
    let end_ms = end_ms(keys);
    make_room(drill, end_ms);
    Ok(())
}

fn move_step(keys: &mut dyn TableLike, by_ms: i32) {
    if let Some(key) = start_key(keys)
        && let Some(old_ms) = time_ms(keys, key)
    {
        set(keys, key, time(old_ms.saturating_add_signed(by_ms.into())));
    }
}

fn resize(keys: &mut dyn TableLike, lasts_ms: u32) {
    let is_crash = keys.contains_key("crash") && !keys.contains_key("for");
    keys.remove("returns");
    set(
        keys,
        if is_crash { "restart-after" } else { "for" },
        time(lasts_ms.max(1).into()),
    );
}

/// The comment before a step may be about more than that step, so it stays.
fn remove_step(drill: &mut DocumentMut, step: usize) -> Result<(), String> {
    if step >= steps(drill).len() {
        return Err(no_such_step());
    }
    if let Some(list) = drill["step"].as_array_mut() {
        list.remove(step);
        return Ok(());
    }
    let tables = drill["step"]
        .as_array_of_tables_mut()
        .ok_or_else(no_such_step)?;
    let before = |table: &Table| {
        table
            .decor()
            .prefix()
            .and_then(|text| text.as_str())
            .unwrap_or("\n")
            .to_owned()
    };
    let comment = before(&tables.remove(step));
    if !comment.contains('#') {
        return Ok(());
    }
    if let Some(next) = tables.get_mut(step) {
        let own = before(next);
        next.decor_mut().set_prefix(comment + &own);
    } else {
        let trailing = drill.trailing().as_str().unwrap_or_default().to_owned();
        drill.set_trailing(comment + &trailing);
    }
    Ok(())
}

fn no_such_step() -> String {
    "this step can be changed only in the text".to_owned()
}

fn start_key(keys: &dyn TableLike) -> Option<&'static str> {
    ["at", "then"]
        .into_iter()
        .find(|key| keys.contains_key(key))
}

/// As far as its own keys say.
fn end_ms(keys: &dyn TableLike) -> u64 {
    let parts = ["at", "jitter", "for", "restart-after"].map(|key| time_ms(keys, key));
    parts.into_iter().flatten().sum()
}

/// Without a `duration`, a drill adapts to its steps by itself.
fn make_room(drill: &mut DocumentMut, end_ms: u64) {
    if time_ms(drill.as_table(), "duration").is_some_and(|duration_ms| duration_ms <= end_ms) {
        set(
            drill.as_table_mut(),
            "duration",
            time(end_ms.next_multiple_of(1000) + AFTER_STEP_MS),
        );
    }
}

pub(super) fn section<'d>(
    drill: &'d mut DocumentMut,
    name: &str,
) -> Result<&'d mut dyn TableLike, String> {
    let table = drill.entry(name).or_insert_with(toml_edit::table);
    table
        .as_table_like_mut()
        .ok_or_else(|| format!("`{name}` is not a table"))
}

fn set_persistence(config: &mut dyn TableLike, persistence: Persistence) {
    let fsync = match persistence {
        Persistence::None | Persistence::Snapshots => None,
        Persistence::AofNo => Some("no"),
        Persistence::AofEverysec => Some("everysec"),
        Persistence::AofAlways => Some("always"),
    };
    set(
        config,
        "appendonly",
        if fsync.is_some() { "yes" } else { "no" }.into(),
    );
    match fsync {
        Some(fsync) => set(config, "appendfsync", fsync.into()),
        None if persistence == Persistence::None => set(config, "save", "".into()),
        None if config
            .get("save")
            .is_none_or(|save| save.as_str() == Some("")) =>
        {
            set(config, "save", SAVE_POINTS.into())
        }
        None => {}
    }
}

/// An old value leaves its comment to the new one.
pub(super) fn set(keys: &mut dyn TableLike, key: &str, mut value: Value) {
    if let Some(old) = keys.get_mut(key).and_then(Item::as_value_mut) {
        *value.decor_mut() = old.decor().clone();
        *old = value;
    } else {
        keys.insert(key, value.into());
    }
}

fn time_ms(keys: &dyn TableLike, key: &str) -> Option<u64> {
    let time = redrill::internal::duration(keys.get(key)?.as_str()?)?;
    Some(time.as_millis() as u64)
}

pub(super) fn time(ms: u64) -> Value {
    format!("{}s", ms as f64 / 1000.0).into()
}
