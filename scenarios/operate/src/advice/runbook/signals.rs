//! How a person sends a signal to a server that is no pod.
//!
//! The `process_id` of `INFO` is valid only where the server runs. In a container it is usually 1, which on the host is
//! init. So a container gets the signal from its runtime, and `kill` first checks that the process is a server.

use redrill_reports::escape::markdown;

use super::commands::code;

pub(super) fn find_process(node: usize, cli: &str) -> String {
    format!("pid{node}=$({cli} INFO server | grep process_id | tr -dc 0-9)")
}

/// It follows [`find_process`], in the same shell.
pub(super) fn kill(node: usize, signal: &str) -> String {
    let pid = format!("\"$pid{node}\"");
    format!(
        "if [ {pid} -gt 1 ] && ps -o comm= -p {pid} | grep -Eq 'redis|valkey|redrill'; then\n  \
         kill -{signal} {pid}\n\
         else\n  \
         echo 'No server has this process id here. Use the host of the server, or signal its container.'\n\
         fi"
    )
}

pub(super) fn to_container(name: &str, signal: &str) -> String {
    let name_in_shell = name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
    let variable = format!("CONTAINER_OF_{name_in_shell}");
    format!(
        "{} runs in a container. On its host, set `{variable}` to the name of the container, and use \
         `docker` or your own runtime:\n\n{}",
        markdown(name),
        code(&[format!(
            "docker kill --signal {signal} \"${{{variable}:?}}\""
        )])
    )
}
