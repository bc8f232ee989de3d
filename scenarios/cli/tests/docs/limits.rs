//! Compares the table of limits with the limits.

use redrill_sim::limits::{ALL, Limit};

use crate::support::root;

#[test]
fn the_manual_lists_all_limits() {
    let page = std::fs::read_to_string(root().join("docs/reference/limits.md")).unwrap();
    let row = |limit: &Limit| format!("| {} | {} | {} |", limit.most, limit.what, limit.way_out);
    let rows: Vec<String> = ALL.iter().map(row).collect();
    let table = format!(
        "| most | of | instead |\n| ---: | --- | --- |\n{}\n",
        rows.join("\n")
    );
    assert!(
        page.contains(&table),
        "docs/reference/limits.md should contain:\n{table}"
    );
}
