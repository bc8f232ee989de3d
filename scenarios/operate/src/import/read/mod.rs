//! One reader for each format. A reader collects what its text says, and concludes nothing.

pub(crate) mod answers;
mod cluster_check;
pub(crate) mod cluster_check_warnings;
pub(crate) mod cluster_info;
mod cluster_nodes;
pub(crate) mod config_file;
pub(crate) mod error;
pub(crate) mod kubernetes;
pub(crate) mod line_kinds;
pub(crate) mod list_doubts;
pub(crate) mod lists;
pub(crate) mod look;
pub(crate) mod merged;
pub(crate) mod node_line;
pub(crate) mod password_marks;
pub(crate) mod passwords;
pub(crate) mod pasted;
pub(crate) mod settings;
mod shards;
mod short_ids;
pub(crate) mod slow_log;
pub(crate) mod source;
mod wrapped;
