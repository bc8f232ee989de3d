//! One row per node, grouped by zone.

use super::axis::Axis;
use super::{LEFT, MARGIN};
use crate::drawing::labels::OccupiedAreas;
use crate::drawing::model::{EventLine, Model, NodeTimeline, Problem, Role};
use crate::drawing::sheet::{Anchor, Rect, Sheet, TextStyle};
use crate::drawing::theme::{
    INK, ORANGE, SOFT_INK, VERMILLION, ZONE, hatch, mark, rank, role_colour,
};

/// Height of a row: labels, the bar of the node, more labels.
const ROW: f64 = 52.0;
/// Half of the height of a master's bar, and of all other bars.
const MASTER_HALF: f64 = 8.0;
const OTHER_HALF: f64 = 5.0;
const MARK: f64 = 5.0;
/// Distance of a label from the time of its event. The line of a fault is often at the same time and
/// must not cross the label.
const BESIDE: f64 = 3.0;

/// With up to this many nodes, all of them are drawn.
const ALL_NODES: usize = 24;
/// Otherwise only this many, selected by [`Model::nodes_to_draw`].
const SOME_NODES: usize = 14;

/// Draws what lies behind the rows: grid lines and the times of faults.
pub(super) fn background(sheet: &mut Sheet, model: &Model, top: f64, bottom: f64, axis: &Axis) {
    axis.rules(sheet, top, bottom);
    let groups = model.fault_groups();
    let faults = groups.iter().flat_map(|group| {
        let is_single = group.faults.len() == 1;
        group.faults.iter().map(move |fault| (fault, is_single))
    });
    for (fault, is_single) in faults {
        let Some((left, right)) = axis.clipped(fault.span) else {
            continue;
        };
        if right > left {
            sheet.tint(Rect::new(left, top, right, bottom), ORANGE, 0.09);
        }
        // The lines of many faults would make the labels unreadable.
        if !is_single {
            continue;
        }
        sheet.dashes(left, (top, bottom), VERMILLION, 1.2);
        if fault.lasts && fault.span.to_us <= axis.window.to_us {
            sheet.dashes(right, (top, bottom), VERMILLION, 0.8);
        }
    }
}

/// Draws the nodes of all zones.
pub(super) fn zones(sheet: &mut Sheet, model: &Model, axis: &Axis) {
    let drawn = model.nodes_to_draw(axis.window, ALL_NODES, SOME_NODES);
    let left_out = model.nodes().count() - drawn.len();
    for (zone, nodes) in model.zones_of(&drawn) {
        let baseline = heading_bar(sheet);
        let name = format!("zone {}", zone.trim_start_matches("zone "));
        let room = sheet.width - 2.0 * MARGIN;
        let style = TextStyle::new(11.5).bold();
        sheet.shortened_name(&name, (MARGIN, baseline), style, room);
        for drawn in nodes {
            node_row(sheet, model, drawn, axis);
        }
    }
    if left_out > 0 {
        let words = format!("{left_out} more nodes with fewer events are not shown");
        sheet.text(words, (MARGIN, sheet.y + 14.0), TextStyle::new(11.0).soft());
        sheet.y += 22.0;
    }
    sheet.y += 8.0;
}

/// Adds the bar of a heading, and returns the baseline for its text.
pub(super) fn heading_bar(sheet: &mut Sheet) -> f64 {
    let top = sheet.y;
    sheet.y += 19.0;
    let area = Rect::new(MARGIN, top, sheet.width - MARGIN, sheet.y);
    sheet.fill(area.grown(10.0, 0.0), ZONE);
    top + 13.5
}

pub(super) fn row_name(sheet: &mut Sheet, name: &str, detail: &str, middle: f64) {
    let room = LEFT - MARGIN - 8.0;
    let style = TextStyle::new(13.0).bold();
    sheet.shortened_name(name, (MARGIN, middle + 1.0), style, room);
    let style = TextStyle::new(9.5).soft();
    sheet.shortened_name(detail, (MARGIN, middle + 13.0), style, room);
}

fn node_row(sheet: &mut Sheet, model: &Model, node: &NodeTimeline, axis: &Axis) {
    let middle = sheet.y + ROW / 2.0;
    row_name(sheet, model.short_name(node.number), &node.address, middle);
    let mut taken = OccupiedAreas::default();
    let mut labels = Vec::new();
    for role in &node.roles {
        let Some((left, right)) = axis.clipped(role.span) else {
            continue;
        };
        let half = half_height(role.role);
        let bar = Rect::new(left, middle - half, right, middle + half);
        sheet.fill(bar, role_colour(role.role));
        labels.push((left, right, model.role_words(role)));
    }
    problems(sheet, node, axis, middle);
    state_fail(sheet, node, axis, middle);

    marks(sheet, model, node, axis, middle, &mut taken);
    for (left, right, words) in labels {
        let style = TextStyle::new(10.5).soft();
        let positions = [
            ((left + 4.0, middle - MASTER_HALF - 5.0), Anchor::Left),
            ((left + 4.0, middle + MASTER_HALF + 12.0), Anchor::Left),
        ];
        taken.write(sheet, &words, style, &positions, (axis.left, right));
    }
    sheet.y += ROW;
}

const fn half_height(role: Role) -> f64 {
    match role {
        Role::Master => MASTER_HALF,
        Role::EmptyMaster | Role::Replica { .. } => OTHER_HALF,
    }
}

fn problems(sheet: &mut Sheet, node: &NodeTimeline, axis: &Axis, middle: f64) {
    let problems = node.problems.iter().map(|problem| {
        let role = node.role_at(problem.span.from_us);
        ((problem.problem, role), problem.span)
    });
    for ((problem, role), left, right) in axis.joined(problems) {
        let area = Rect::new(left, middle - MASTER_HALF, right, middle + MASTER_HALF);
        problem_bar(sheet, area, role, problem);
    }
}

pub(super) fn problem_bar(sheet: &mut Sheet, area: Rect, role: Role, problem: Problem) {
    let pale = role_colour(role).lighter(match problem {
        Problem::Crashed(_) => 0.92,
        Problem::Stalled(_) | Problem::Isolated => 0.62,
        Problem::PartlyIsolated => 0.35,
    });
    sheet.fill(area, pale);
    sheet.hatch(area, hatch(problem), INK);
    sheet.outline(area, SOFT_INK, 1.0);
}

/// Draws a red line below the bar while the node reports `cluster_state:fail`.
fn state_fail(sheet: &mut Sheet, node: &NodeTimeline, axis: &Axis, middle: f64) {
    for fail in &node.state_fail {
        if let Some((left, right)) = axis.clipped(*fail) {
            let y = middle + MASTER_HALF;
            sheet.fill(
                Rect::new(left, y - 1.0, right.max(left + 1.5), y + 3.0),
                VERMILLION,
            );
        }
    }
}

/// Events that are too close together share one marker and one label.
fn marks(
    sheet: &mut Sheet,
    model: &Model,
    node: &NodeTimeline,
    axis: &Axis,
    middle: f64,
    taken: &mut OccupiedAreas,
) {
    let mut groups: Vec<(f64, Vec<&EventLine>)> = Vec::new();
    let events = model.important_events();
    for event in events.filter(|event| event.node == Some(node.number) && axis.shows(event.at_us)) {
        let x = axis.x(event.at_us);
        match groups.last_mut() {
            Some((first, group)) if x - *first < MARK * 2.0 => group.push(event),
            _ => groups.push((x, vec![event])),
        }
    }
    for (x, group) in &groups {
        let Some(first) = group.iter().min_by_key(|event| rank(event.kind)) else {
            continue;
        };
        let (shape, colour) = mark(first.kind);
        sheet.mark((*x, middle), MARK, shape, colour);
    }
    let mut order: Vec<&(f64, Vec<&EventLine>)> = groups.iter().collect();
    order.sort_by_key(|(_, group)| group.iter().map(|event| rank(event.kind)).min());
    for (x, group) in order {
        let words = model.combined_labels(&most_important(group, 3));
        let important = model.combined_labels(&most_important(group, 1));
        let above = middle - MASTER_HALF - 5.0;
        let below = middle + MASTER_HALF + 13.0;
        let positions = [
            ((*x + BESIDE, above), Anchor::Left),
            ((*x + BESIDE, below), Anchor::Left),
            ((*x - BESIDE, above), Anchor::Right),
            ((*x - BESIDE, below), Anchor::Right),
        ];
        let bounds = (axis.left, axis.right);
        let style = TextStyle::new(10.5);
        // Use the full label if there is room, otherwise only its most important part.
        for words in [words.join(" · "), important.join(" · ")] {
            if taken.write(sheet, &words, style, &positions, bounds) {
                break;
            }
        }
    }
}

/// The events of the most important kinds, in chronological order.
fn most_important<'a>(group: &[&'a EventLine], kinds: usize) -> Vec<&'a EventLine> {
    let mut ranks: Vec<u8> = group.iter().map(|event| rank(event.kind)).collect();
    ranks.sort_unstable();
    ranks.dedup();
    ranks.truncate(kinds);
    let events = group.iter().copied();
    events
        .filter(|event| ranks.contains(&rank(event.kind)))
        .collect()
}
