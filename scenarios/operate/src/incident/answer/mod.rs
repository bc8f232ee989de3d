//! Asks the rules about one outage or event, and puts the result together. Start with `outage_list.rs`.

mod event_log;
mod events_without_outage;
pub(super) mod headline;
pub(super) mod outage_list;
mod outage_story;
pub(super) mod report_sections;
mod rule_order;
mod timeline_chart;
