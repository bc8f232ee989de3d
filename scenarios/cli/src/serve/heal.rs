//! `POST /heal`: ends faults before their time.

use axum::http::StatusCode;
use serde::Deserialize;
use serde_json::json;

use super::conductor::Change;
use super::requests::{Answer, Control, invalid};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Wanted {
    /// Counted from 1. `None`: all steps whose faults last.
    step: Option<u16>,
}

pub(super) async fn heal(body: &str, control: &Control) -> Answer {
    let Wanted { step } = toml::from_str(body).map_err(invalid)?;
    let lasting = || -> Vec<(u16, String)> {
        let status = control.status.borrow();
        let wanted =
            (status.lasting_steps()).filter(|(it, _)| step.is_none_or(|step| step == it + 1));
        wanted.map(|(it, words)| (it, words.to_owned())).collect()
    };
    if let Some(step) = step
        && !control
            .status
            .borrow()
            .history
            .has_run(usize::from(step).wrapping_sub(1))
    {
        return Err(invalid(format!("step {step} has not run")));
    }
    let steps: Vec<u16> = lasting().into_iter().map(|(step, _)| step).collect();
    control.change(Change::Undo(steps.clone())).await?;
    if let Some((step, words)) = lasting().iter().find(|(step, _)| steps.contains(step)) {
        let why = format!(
            "step {} goes on: {words}\nA command such as DEBUG SLEEP cannot be interrupted. \
             A stall without `for` can.",
            step + 1
        );
        return Err((StatusCode::CONFLICT, why));
    }
    let ended: Vec<u16> = steps.iter().map(|step| step + 1).collect();
    Ok(json!({"ended": ended}).to_string())
}
