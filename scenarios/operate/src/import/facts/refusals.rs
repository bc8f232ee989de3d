//! Whether a running node refuses writes for a reason of its own. No list of nodes shows that.

use redrill_sim::judge::cluster_state::{Known, Missing, Refusal};

use crate::import::read::answers::NodeAnswers;

/// `setting` gives what the node runs with.
pub(crate) fn refusals<'a>(
    answers: &NodeAnswers,
    setting: impl Fn(&'static str) -> Option<&'a str>,
) -> Known<Vec<Refusal>> {
    let stops_for_disk = stops_for_disk(answers, setting);
    let is_full = uses_memory(answers, 1.0);
    let each = [
        (answers.is_busy, Refusal::BusyScript),
        (answers.is_loading(), Refusal::Loading),
        (is_full == Ok(true), Refusal::FullMemory),
        (stops_for_disk == Ok(true), Refusal::FailedSave),
        (answers.is_paused(), Refusal::Pause),
    ];
    let found: Vec<_> = each
        .into_iter()
        .filter_map(|(holds, why)| holds.then_some(why))
        .collect();
    if found.is_empty() {
        // People paste single sections.
        answers.field("loading").ok_or(Missing::Info)?;
        is_full?;
        stops_for_disk?;
    }
    Ok(found)
}

fn stops_for_disk<'a>(
    answers: &NodeAnswers,
    setting: impl Fn(&'static str) -> Option<&'a str>,
) -> Known<bool> {
    let value = |name| setting(name).ok_or(Missing::Setting(name));
    Ok(answers.field("aof_last_write_status") == Some("err")
        || answers.cannot_save()
            && value("stop-writes-on-bgsave-error") != Ok("no")
            && !value("save")?.is_empty()
            && value("stop-writes-on-bgsave-error")? == "yes")
}

/// Whether it uses this share of `maxmemory`, and evicts nothing.
pub(crate) fn uses_memory(answers: &NodeAnswers, share: f64) -> Known<bool> {
    let not_counted = answers
        .number("mem_not_counted_for_evict")
        .unwrap_or_default();
    let used = answers.number("used_memory").ok_or(Missing::Info)? - not_counted;
    let most = answers.number("maxmemory").ok_or(Missing::Info)?;
    if answers.field("role") == Some("slave") || most == 0.0 || used < share * most {
        return Ok(false);
    }
    let policy = answers.field("maxmemory_policy").ok_or(Missing::Info)?;
    if !policy.starts_with("volatile") {
        return Ok(policy == "noeviction");
    }
    // A paste can end before the keys.
    if !answers.lists_keys() {
        return Err(Missing::Info);
    }
    Ok(answers
        .databases()
        .all(|(_, keys)| keys.contains(",expires=0,")))
}
