//! The files of the page. They are part of the binary, and load nothing else.

use redrill_reports::html::{LiveRun, RUN_STYLES, script_with};

/// Nothing runs or loads that does not come from the lab, and no other page can show it in a frame.
pub(super) const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
                                 img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// A report has its own policy, but only a header can forbid frames.
pub(super) const POLICY_OF_REPORT: &str = "frame-ancestors 'none'";

pub(super) fn html() -> String {
    let frames = LiveRun::frames(include_str!("page/controls.html"));
    let parts = ["header", "picture", "timeline", "events"]
        .into_iter()
        .zip(frames);
    parts.fold(
        include_str!("page/index.html").to_owned(),
        |page, (name, frame)| page.replace(&format!("<!-- {name} -->"), &frame),
    )
}

pub(super) fn styles() -> String {
    RUN_STYLES.concat() + include_str!("page/lab.css")
}

pub(super) fn script() -> String {
    script_with(&[
        include_str!("page/server.js"),
        include_str!("page/actions.js"),
        include_str!("page/lasso.js"),
        include_str!("page/handles.js"),
        include_str!("page/settings.js"),
        include_str!("page/editor.js"),
        include_str!("page/console.js"),
        include_str!("page/seeds.js"),
        include_str!("page/tabs.js"),
        include_str!("page/traffic.js"),
        include_str!("page/game.js"),
        include_str!("page/paste.js"),
        include_str!("page/test-dialog.js"),
        include_str!("page/main.js"),
    ])
}
