//! Shows on standard error that repairs are being tried.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use redrill_operate::{Diagnosed, Examined};

use crate::output;

/// With more nodes, the runs take long enough for lines in a log.
const FEW_NODES: usize = 30;

/// `headline` is for a command that has not printed the diagnosis yet.
pub(crate) fn try_repairs(
    diagnosed: Diagnosed<'_>,
    name: &str,
    headline: Option<String>,
) -> Examined {
    let is_large = diagnosed.diagnosis.nodes.len() > FEW_NODES;
    let style = ProgressStyle::with_template("{spinner} {elapsed}  trying {wide_msg}");
    let bar = ProgressBar::no_length()
        .with_style(style.unwrap_or_else(|_| ProgressStyle::default_spinner()));
    if is_large && let Some(headline) = headline {
        output::message(&format!("down: {headline}"));
    }
    let examined = diagnosed.try_repairs(name, &|what| {
        bar.set_message(what.to_owned());
        if !bar.is_hidden() {
            bar.enable_steady_tick(Duration::from_millis(200));
        } else if is_large {
            output::message(&format!("trying {what}"));
        }
    });
    bar.finish_and_clear();
    examined
}
