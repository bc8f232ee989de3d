//! What life does to logs before somebody reads them.

use std::fmt::Write;

use redrill_testing::Dice;

use super::world::World;
use crate::incident::read::dates;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Damage {
    Nothing,
    SomeNodes,
    TimeWindow,
    FromRestart,
    Grep,
    OnlyWarnings,
    OtherClocks,
    PidOne,
    Daemonize,
    NewestFirst,
    LinesTwice,
    ListAfterwards,
    /// Three of the others.
    Several,
    /// A screen has cut all lines at one column.
    NarrowScreen,
    /// One line in ten is cut, at any place after its role.
    CutLines,
    ShortIds,
    NoBreakSpaces,
    /// All clocks go forward or back by an hour.
    DaylightSaving,
    /// A collector writes before each line, and may replace its date.
    Prefixes,
}

/// The log of one node: the true time of each line, and its text.
#[derive(Clone)]
pub(super) struct Log {
    pub(super) node: usize,
    pub(super) lines: Vec<(i64, String)>,
    pub(super) ahead_ms: i64,
}

/// What the user gives to redrill.
pub(super) struct Given {
    /// The seed, the damage and the draw.
    pub(super) name: String,
    pub(super) logs: Vec<Log>,
    pub(super) list: Option<String>,
    pub(super) has_config: bool,
    /// Whether the logs have all lines, with their true times.
    pub(super) is_complete: bool,
}

/// What people search for. Case does not matter for those in lower case.
const SEARCHES: [&[&str]; 8] = [
    &["fail"],
    &["FAIL"],
    &["Cluster state"],
    &["fail", "elect", "cluster"],
    &["FAIL", "won", "lost", "refused"],
    &["master", "primary"],
    &["error", "fail", "warn"],
    &["Marking", "Failover", "Ready", "state changed"],
];

impl Damage {
    pub(super) const ALL: [Self; 19] = [
        Self::Nothing,
        Self::SomeNodes,
        Self::TimeWindow,
        Self::FromRestart,
        Self::Grep,
        Self::OnlyWarnings,
        Self::OtherClocks,
        Self::PidOne,
        Self::Daemonize,
        Self::NewestFirst,
        Self::LinesTwice,
        Self::ListAfterwards,
        Self::ShortIds,
        Self::NarrowScreen,
        Self::CutLines,
        Self::NoBreakSpaces,
        Self::Several,
        Self::DaylightSaving,
        Self::Prefixes,
    ];

    /// Those that [`Self::Several`] chooses from. The kept seeds depend on their number.
    const COMBINED: std::ops::Range<usize> = 1..16;

    pub(super) const fn removes_lines(self) -> bool {
        matches!(
            self,
            Self::SomeNodes
                | Self::TimeWindow
                | Self::FromRestart
                | Self::Grep
                | Self::OnlyWarnings
                | Self::NarrowScreen
                | Self::CutLines
                | Self::Several
        )
    }

    pub(super) fn apply(self, world: &World, draw: u64) -> Given {
        let mut dice = Dice::new((world.seed << 20) + (draw << 5) + self as u64);
        let logs = world.logs.iter().cloned().enumerate();
        let mut given = Given {
            name: format!("{}-{self:?}-{draw}", world.seed),
            logs: logs
                .map(|(node, lines)| Log {
                    node,
                    lines,
                    ahead_ms: 0,
                })
                .collect(),
            list: None,
            has_config: draw % 2 == 1,
            is_complete: !self.removes_lines() && self != Self::OtherClocks,
        };
        let chosen = [(); 3].map(|()| dice.pick(&Self::ALL[Self::COMBINED]));
        for damage in Self::ALL
            .into_iter()
            .filter(|it| *it == self || self == Self::Several && chosen.contains(it))
        {
            damage.change(world, &mut given, &mut dice);
        }
        given
    }

    fn change(self, world: &World, given: &mut Given, dice: &mut Dice) {
        let logs = &mut given.logs;
        let keep = |logs: &mut Vec<Log>, is_kept: &dyn Fn(i64, &str) -> bool| {
            logs.iter_mut()
                .for_each(|log| log.lines.retain(|it| is_kept(it.0, &it.1)));
        };
        match self {
            Self::Nothing | Self::Several => {}
            Self::SomeNodes => {
                for _ in 0..=dice.below((logs.len() - 1).max(1)) {
                    logs.remove(dice.below(logs.len()));
                }
            }
            Self::TimeWindow => {
                let from_ms = dice.number_below(world.end_ms as u64 / 2) as i64;
                let to_ms = from_ms + dice.number_below(world.end_ms as u64) as i64;
                keep(logs, &|at_ms, _| (from_ms..=to_ms).contains(&at_ms));
            }
            Self::Grep => {
                let id = dice
                    .pick(
                        &world
                            .header
                            .nodes
                            .iter()
                            .map(|it| it.id)
                            .collect::<Vec<_>>(),
                    )
                    .to_string();
                let words = SEARCHES
                    .get(dice.below(9))
                    .map_or(vec![id.as_str()], |it| it.to_vec());
                keep(logs, &|_, text| {
                    words
                        .iter()
                        .any(|it| text.contains(it) || text.to_lowercase().contains(it))
                });
            }
            Self::OnlyWarnings => keep(logs, &|_, text| !text.contains(" * ")),
            Self::ShortIds => {
                let length = dice.pick(&[8, 12, 20]);
                let mark = dice.pick(&["", "..."]);
                for id in world.ids.keys().map(ToString::to_string) {
                    for (_, text) in logs.iter_mut().flat_map(|log| &mut log.lines) {
                        *text = text.replace(&id, &format!("{}{mark}", &id[..length]));
                    }
                }
            }
            Self::DaylightSaving => change_clocks(logs, world.end_ms, dice),
            Self::Prefixes => {
                let form = dice.below(4);
                let lines = logs.iter_mut().flat_map(|log| &mut log.lines);
                for (number, (_, text)) in lines.enumerate() {
                    *text = prefixed(text, form, number).unwrap_or(text.clone());
                }
            }
            Self::ListAfterwards => given.list = Some(list(world)),
            _ => logs.iter_mut().for_each(|log| self.change_log(log, dice)),
        }
    }

    fn change_log(self, log: &mut Log, dice: &mut Dice) {
        let lines = &mut log.lines;
        let with_pid = |text: &str, pid: u64| match text
            .split_once(':')
            .filter(|it| it.0.parse::<u32>().is_ok())
        {
            Some((_, rest)) => format!("{pid}:{rest}"),
            None => text.to_owned(),
        };
        match self {
            Self::FromRestart => drop(
                lines.drain(
                    ..lines
                        .iter()
                        .rposition(|it| it.1.contains("oO0Oo"))
                        .unwrap_or(0),
                ),
            ),
            Self::OtherClocks => {
                let some_ms = dice.number_below(60_000) as i64 - 30_000;
                log.ahead_ms =
                    dice.pick(&[0, 0, some_ms, some_ms / 10, 3_600_000, some_ms - 19_800_000]);
                lines
                    .iter_mut()
                    .for_each(|it| it.1 = shifted(&it.1, log.ahead_ms).unwrap_or(it.1.clone()));
            }
            Self::PidOne => lines.iter_mut().for_each(|it| it.1 = with_pid(&it.1, 1)),
            // The parent writes its warnings and ends.
            Self::Daemonize => {
                for index in (0..lines.len()).rev() {
                    if let Some((start, _)) = lines[index].1.split_once("oO0Oo") {
                        let warning = format!("{start}WARNING Memory overcommit must be enabled!");
                        lines.insert(
                            index,
                            (
                                lines[index].0,
                                with_pid(&warning, 70_000 + dice.number_below(9999)),
                            ),
                        );
                    }
                }
            }
            Self::NarrowScreen => {
                let columns = 70 + dice.below(90);
                let mark = dice.pick(&["", "$", ">"]);
                lines
                    .iter_mut()
                    .for_each(|(_, text)| cut(text, columns, mark));
            }
            Self::CutLines => {
                for (_, text) in lines {
                    let after_role = text.find(' ').unwrap_or(text.len());
                    let columns = after_role + dice.below((10 * text.len()).max(1));
                    cut(text, columns, dice.pick(&["", "$", "..."]));
                }
            }
            Self::NoBreakSpaces => lines
                .iter_mut()
                .for_each(|(_, text)| *text = text.replace(' ', "\u{a0}")),
            Self::NewestFirst => lines.reverse(),
            Self::LinesTwice if dice.number_below(2) == 0 => lines.extend_from_within(..),
            Self::LinesTwice => {
                *lines = lines
                    .iter()
                    .flat_map(|it| [it.clone(), it.clone()])
                    .collect()
            }
            _ => {}
        }
    }
}

fn cut(text: &mut String, columns: usize, mark: &str) {
    if let Some((end, _)) = text.char_indices().nth(columns) {
        text.replace_range(end.., mark);
    }
}

/// At any moment of the run.
fn change_clocks(logs: &mut [Log], end_ms: i64, dice: &mut Dice) {
    const HOUR_MS: i64 = 3_600_000;
    let (moment, by_ms) = dice.pick(&[
        ("8 Mar 2026 02:00:00", HOUR_MS),
        ("29 Mar 2026 01:00:00", HOUR_MS),
        ("25 Oct 2026 03:00:00", -HOUR_MS),
        ("1 Nov 2026 02:00:00", -HOUR_MS),
    ]);
    let (moment_ms, _) = dates::parse(moment.as_bytes()).unwrap();
    let change_ms = dice.number_below(end_ms as u64) as i64;
    for (true_ms, text) in logs.iter_mut().flat_map(|log| &mut log.lines) {
        let dated = text.split_once(' ').map_or("", |(_, dated)| dated);
        let Some((logged_ms, _)) = dates::parse(dated.as_bytes()) else {
            continue;
        };
        let since_ms = *true_ms - change_ms;
        let local_ms = moment_ms + since_ms + if since_ms >= 0 { by_ms } else { 0 };
        *text = shifted(text, local_ms - logged_ms).unwrap();
    }
}

fn prefixed(text: &str, form: usize, number: usize) -> Option<String> {
    let (start, dated) = text.split_once(' ')?;
    let (at_ms, rest) = dates::parse(dated.as_bytes())?;
    let rest = String::from_utf8_lossy(rest);
    let (day, time) = (&dates::file_name(at_ms)[..10], dates::time_of_day(at_ms));
    let level = if rest.starts_with(" #") {
        "WARN"
    } else {
        "INFO"
    };
    Some(match form {
        0 => format!(
            "#{number} {} {time} [{level}] {text}",
            day.replace('-', "/")
        ),
        1 => format!("time=\"{day}T{time}Z\" level={level} msg={text}"),
        2 => format!("{day}T{time}Z {start}{rest}"),
        _ => {
            let klog = format!("{}{}", &level[..1], day[5..].replace('-', ""));
            format!("{number} {klog} {time}000 7 run.go:{number}] {start}{rest}")
        }
    })
}

fn shifted(text: &str, by_ms: i64) -> Option<String> {
    let (start, dated) = text.split_once(' ')?;
    let (at_ms, rest) = dates::parse(dated.as_bytes())?;
    let (day, time) = (dates::day(at_ms + by_ms), dates::time_of_day(at_ms + by_ms));
    Some(format!(
        "{start} {day} {time}{}",
        String::from_utf8_lossy(rest)
    ))
}

/// `CLUSTER NODES` with the roles at the end of the run.
fn list(world: &World) -> String {
    let nodes = &world.header.nodes;
    let mut text = String::new();
    for (index, (node, states)) in nodes.iter().zip(&world.states).enumerate() {
        let (id, address) = (node.id, &node.address);
        let _ = match states.last().and_then(|it| nodes.get(it.1.master?)) {
            Some(master) => writeln!(text, "{id} {address}@1 slave {} 0 0 1 connected", master.id),
            None => writeln!(
                text,
                "{id} {address}@1 master - 0 0 {index} connected {index}"
            ),
        };
    }
    text
}
