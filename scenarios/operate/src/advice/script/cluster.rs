//! What the runtime must know about a cluster: the names of its nodes, how to reach them, and what the reader must set.

use std::fmt::Write;

use indexmap::IndexSet;

use super::runtime::function;
use super::shell::{COLUMNS, Shell, UnknownNode, Variable, folded, quoted};
use redrill::advice::change::step::{Step, Word};

/// Conditions are split into words, so these have only harmless characters. The runtime turns file patterns off, so
/// that includes the brackets of an IPv6 address.
pub(super) fn one_word(text: &str) -> String {
    let escaped = text.bytes().map(|byte| {
        if byte.is_ascii_alphanumeric() || b"-_.:/[]".contains(&byte) {
            char::from(byte).to_string()
        } else {
            format!("%{byte:02x}")
        }
    });
    escaped.collect()
}

/// A branch of a `case`.
fn branch(handle: &str, command: &str) -> String {
    let words = [format!("'{handle}')"), format!("{command} ;;")];
    let lines = folded(words, COLUMNS - 4);
    lines.iter().map(|line| format!("    {line}\n")).collect()
}

/// A function that prints something about the node that is its argument.
fn table(name: &str, branches: &str) -> String {
    if branches.is_empty() {
        return function(name, "");
    }
    function(name, &format!("  case $1 in\n{branches}  esac\n"))
}

impl Shell<'_> {
    /// The name of a node in a script, and in all that it prints.
    pub(super) fn handle(&self, name: &str) -> String {
        one_word(self.real_names.of(name))
    }

    /// The data for a repair or a block. They have only the nodes that their steps name, because others may be down.
    pub(super) fn cluster_of(&self, steps: &[Step]) -> Result<String, UnknownNode> {
        let names: IndexSet<_> = steps.iter().flat_map(Step::nodes).collect();
        let names: Vec<_> = names.iter().map(String::as_str).collect();
        let variables = self.variables(steps)?;
        Ok(self.definitions(&variables, "")
            + &self.nodes(&names, steps)?
            + &self.known_ids(steps)?)
    }

    /// Defines `$config` and `variables`, which ends with the lines `more`. All variables are asked for at the start, so
    /// that no script stops in its middle for lack of one.
    pub(super) fn definitions(&self, variables: &IndexSet<Variable>, more: &str) -> String {
        let mut body = String::new();
        for Variable { name, meaning } in variables {
            let meaning = quoted(&meaning.shown(&self.real_names));
            let words = [format!("needs {name} \"${{{name}-}}\""), meaning];
            for line in folded(words, COLUMNS - 2) {
                let _ = writeln!(body, "  {line}");
            }
        }
        let renamed = Variable::config_command();
        let config = if variables.contains(&renamed) {
            format!("${{{}-}}", renamed.name)
        } else {
            "CONFIG".to_owned()
        };
        format!("config={config}\n{}", function("variables", &(body + more)))
    }

    /// Defines `$nodes`, `cli NODE ARGUMENTS...` and `address NODE`.
    pub(super) fn nodes(&self, names: &[&str], steps: &[Step]) -> Result<String, UnknownNode> {
        let handles: Vec<_> = names.iter().map(|name| self.handle(name)).collect();
        let mut clients = String::new();
        let mut addresses = String::new();
        for (name, handle) in names.iter().zip(&handles) {
            let node = self.index(name)?;
            // The function for a pod calls `kubectl`, which has the time limit.
            let limited = self.pod(node).map_or("limited ", |_| "");
            clients += &branch(handle, &format!("{limited}{} \"$@\"", self.cli(node)));
            let address = Word::Address((*name).to_owned());
            let mut commands = steps.iter().map(|step| step.action.command());
            if commands.any(|command| command.contains(&address)) {
                addresses += &branch(handle, &format!("echo {}", self.word(&address)?));
            }
        }
        let list = redrill_reports::text::wrapped(&handles.join(" "), COLUMNS - 8);
        let mut text = format!("nodes='{list}'\n");
        let functions = self.find_client().into_iter().chain(self.pod_functions());
        text.extend(functions.map(|lines| lines + "\n"));
        let _ = write!(
            text,
            "cli() {{\n  name=$1; shift\n  set -- ${{CLI_OPTIONS-}} \"$@\"\n  case $name in\n{clients}    \
             *) echo \"there is no node $name\"; return 1 ;;\n  esac\n}}\n"
        );
        Ok(text + &table("address", &addresses))
    }

    /// Defines `known_id NODE`, so that a node which is down need not be asked.
    pub(super) fn known_ids(&self, steps: &[Step]) -> Result<String, UnknownNode> {
        let mut branches = IndexSet::new();
        for word in steps.iter().flat_map(Step::words) {
            if let Word::Id(name) = word
                && let Some(id) = self.id(self.index(&name)?)
            {
                branches.insert(branch(&self.handle(&name), &format!("echo {id}")));
            }
        }
        Ok(table("known_id", &branches.into_iter().collect::<String>()))
    }
}
