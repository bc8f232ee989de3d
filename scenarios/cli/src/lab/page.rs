//! The files of the page. They are part of the binary, and load nothing else.

use redrill::reports::html::{LiveRun, RUN_STYLES, script_with};

/// Nothing runs or loads that does not come from the lab, and no other page can show it in a frame.
pub(super) const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; \
                                 img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

pub(super) fn html() -> String {
    let [picture, timeline] = LiveRun::frames();
    let page = include_str!("page/index.html");
    page.replace("<!-- picture -->", &picture)
        .replace("<!-- timeline -->", &timeline)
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
        include_str!("page/main.js"),
    ])
}
