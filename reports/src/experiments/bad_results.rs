//! Why saved results cannot be read.

/// A file does not contain results that can be read.
#[derive(thiserror::Error)]
pub enum BadResults {
    #[error("{}", why_no_json(.0))]
    NotJson(serde_json::Error),
    /// It is another kind of JSON file.
    #[error("it is neither a sweep.json nor what `run --format json` prints")]
    NotResults,
    /// A field is missing or has the wrong type.
    #[error("redrill did not write this file: {0}")]
    Malformed(serde_json::Error),
    #[error(
        "a newer version of redrill wrote it: its schema_version is {found}, and this redrill \
         reads up to {known}. Install the newest redrill"
    )]
    Version {
        /// The version of the file.
        found: u64,
        /// The highest version that this build reads.
        known: u32,
    },
}

redrill_sim::debug_as_display!(BadResults);

fn why_no_json(error: &serde_json::Error) -> String {
    match error.line() {
        0 | 1 if error.is_eof() && error.column() == 0 => "it is empty".to_owned(),
        line if error.is_eof() => format!(
            "it ends in the middle of line {line}, so it was not saved or copied completely"
        ),
        _ if error.to_string().starts_with("trailing characters") => {
            "it has more than one JSON value. Save the results with `--format json`, not ndjson"
                .to_owned()
        }
        _ => format!("it is not JSON: {error}"),
    }
}
