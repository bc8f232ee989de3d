//! How clients and the operator authenticate.
//!
//! A new connection begins with an `AUTH` for each password of the drill, usually one, and the replies are ignored. A
//! wrong password does not undo a right one. So a client need not know which password a node has at the moment, although
//! nodes can have their own, a step can change it, and a restart changes it back.

use std::sync::Arc;

use indexmap::IndexSet;
use redrill_node::formats::resp::split_args;
use redrill_node::{CommandLine, Word};
use rustc_hash::FxBuildHasher;

use crate::scenario::{Scenario, StepAction};

/// Every `requirepass` that a node of a drill has at some time.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Logins {
    passwords: Arc<[Word]>,
    /// `None` for the default user.
    user: Option<Word>,
}

impl Logins {
    #[must_use]
    pub fn of(scenario: &Scenario) -> Self {
        let configs = (0..scenario.cluster.nodes.len()).map(|node| scenario.config_of(node));
        let configured = configs.filter_map(|config| Some(config.requirepass.as_deref()?.into()));
        let all = configured.chain(scenario.actions().filter_map(new_password));
        let once: IndexSet<Vec<u8>, FxBuildHasher> = all.collect();
        Self {
            passwords: once.into_iter().map(Word::from).collect(),
            user: None,
        }
    }

    /// As an ACL user, which only real servers have.
    pub(crate) fn of_user(user: &str, password: &str) -> Self {
        Self {
            passwords: [Word::copy_from_slice(password.as_bytes())].into(),
            user: Some(Word::copy_from_slice(user.as_bytes())),
        }
    }

    #[must_use]
    pub fn passwords(&self) -> &[Word] {
        &self.passwords
    }

    /// What to send first on a new connection. Each command has one reply.
    pub fn commands(&self) -> impl ExactSizeIterator<Item = CommandLine> + '_ {
        self.passwords.iter().map(|password| {
            let start = [Word::from_static(b"AUTH")]
                .into_iter()
                .chain(self.user.clone());
            start.chain([password.clone()]).collect()
        })
    }

    /// What to send on a new connection for a single command.
    pub(crate) fn before(&self, command: CommandLine) -> Vec<CommandLine> {
        self.commands().chain([command]).collect()
    }
}

/// The password of a `CONFIG SET requirepass`.
fn new_password(action: &StepAction) -> Option<Vec<u8>> {
    let StepAction::Run { command, .. } = action else {
        return None;
    };
    let words = split_args(command.as_bytes())?;
    let is = |word: &[u8], name: &str| word.eq_ignore_ascii_case(name.as_bytes());
    let mut pairs = words.as_chunks::<2>().0.iter();
    pairs.next().filter(|name| is(&name[1], "set"))?;
    let pair = pairs.find(|pair| is(&pair[0], "requirepass") && !pair[1].is_empty())?;
    Some(pair[1].clone())
}
