//! Whether each node could log in to a master, now and after its next start.
//!
//! A master uses its `masterauth` only after a failover, and a replica only when it connects. So a cluster can run for
//! months with a wrong one. We keep a short mark of each password, which is enough to compare them.

use redrill_node::NodeId;

use super::gaps::{Cause, Gap};
use super::{Claim, Fact};
use crate::import::facts::real_cluster::RealCluster;
use crate::import::read::password_marks::{DEFAULT_USER, UNREAD, UNSEEN, may_be_equal};
use crate::import::read::source::SourceKind;
use redrill::drill::stand_ins::{FIRST, SECOND};
use redrill::drill::unknown::logins::{FAILS_AFTER_FAILOVER, FAILS_AFTER_RESTART};

/// How redrill had to log in to the running nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Login {
    DefaultUser,
    OtherUser,
}

/// What is wrong with the passwords of a cluster that replicates now. The nodes run with the stand-in [`FIRST`].
pub(crate) struct LoginTroubles<'a> {
    /// The nodes that are seen to run without the right `masterauth`.
    pub(crate) locked_out: Vec<NodeId>,
    /// The directives that a restart changes, with stand-ins.
    pub(crate) next_start: Vec<(&'static str, Fact<'a>)>,
}

impl RealCluster {
    /// Says that the nodes wanted a password. They are never asked for their own.
    #[must_use]
    pub fn with_login(mut self, login: Login) -> Self {
        self.inputs.login = Some(login);
        self
    }

    pub(crate) const fn has_needed_password(&self) -> bool {
        self.inputs.login.is_some()
    }

    /// The values of `replica-login` other than "works" that the input leaves possible.
    pub(crate) fn possible_login_failures(&self) -> Vec<&'static str> {
        let has_other_users = self.gap_in_logins().is_some();
        let is_set = |name| {
            let declared = self.declared(name);
            self.is_set_somewhere(name)
                || (declared.claims().iter()).any(|claim| !claim.value.is_empty())
        };
        let has_password = self.inputs.login.is_some()
            || has_other_users
            || is_set("requirepass")
            || is_set("masterauth");
        if !has_password || self.nodes.iter().all(|node| node.replica_of.is_none()) {
            return Vec::new();
        }
        let is_start_unread = self.is_hidden("requirepass") || self.is_hidden("masterauth");
        let after_failover = (!self.knows_masterauth_of_masters()).then_some(FAILS_AFTER_FAILOVER);
        let after_restart = is_start_unread.then_some(FAILS_AFTER_RESTART);
        after_failover.into_iter().chain(after_restart).collect()
    }

    /// A replica that is in sync has a `masterauth`, whatever its file says. That shows nothing about a master.
    fn knows_masterauth_of_masters(&self) -> bool {
        let mut masters = self.nodes.iter().filter(|node| !node.slots.is_empty());
        let mut saved = self.sources_of(SourceKind::ConfigGet);
        let is_declared = match self.running("masterauth") {
            Fact::Declared(claim) => !claim.value.is_empty() || !self.has_replica_in_sync(),
            Fact::Observed(_)
            | Fact::Doubtful(_)
            | Fact::Sampled(_)
            | Fact::Conflict(_)
            | Fact::Unknown => false,
        };
        is_declared
            || masters.any(|node| self.observed_on(node.id, "masterauth") != Fact::Unknown)
            || saved.any(|source| source.stated("masterauth").is_some())
    }

    /// Why the declared `requirepass` may not be the password that a master wants after its next start.
    pub(crate) fn gap_in_logins(&self) -> Option<Gap> {
        let declared = |name| self.declared(name).value().unwrap_or_default();
        let mut sources = self.sources.iter();
        let rules = sources.find_map(|source| {
            (source.stated(DEFAULT_USER)).filter(|_| source.kind != SourceKind::ConfigGet)
        });
        if let Some(rules) = rules {
            let wanted = match declared("requirepass") {
                "" => declared("masterauth"),
                required => required,
            };
            let agrees = rules.value != UNREAD && may_be_equal(rules.value, wanted);
            if !agrees {
                return Some(Gap::in_source(rules.source, Cause::Users));
            } else if !rules.value.is_empty() {
                return None;
            }
        }
        let Fact::Declared(required) = self.declared("requirepass") else {
            return None;
        };
        // If a reply shows the running password, we know that a restart removes it.
        let is_unexplained = required.value.is_empty()
            && self.inputs.login == Some(Login::DefaultUser)
            && self.observed("requirepass") == Fact::Unknown;
        is_unexplained.then(|| Gap::in_source(required.source, Cause::NoPassword))
    }

    /// `None` if nothing is wrong. A drill then needs no password.
    pub(crate) fn login_troubles(&self) -> Option<LoginTroubles<'_>> {
        let required = self.running("requirepass").claims().first()?.value;
        // With an ACL, only the password of a replica shows that masters want one.
        if !self.is_set_somewhere("masterauth")
            && (required.is_empty() || !self.has_replica_in_sync())
        {
            return None;
        }
        let needed = |user: Fact<'_>| {
            let is_in_acl =
                required.is_empty() || user.value().is_some_and(|name| !name.is_empty());
            if is_in_acl { UNSEEN } else { required }
        };
        let is_locked_out = |node: &NodeId| {
            let own = |name| self.observed_on(*node, name);
            own("masterauth")
                .value()
                .is_some_and(|password| !may_be_equal(password, needed(own("masteruser"))))
        };
        let locked_out: Vec<_> = self.answers.keys().copied().filter(is_locked_out).collect();
        let next_start: Vec<_> = [
            ("requirepass", required),
            ("masterauth", needed(self.next_start("masteruser"))),
        ]
        .into_iter()
        .filter_map(|(name, right)| Some((name, self.other_at_next_start(name, right)?)))
        .collect();
        let is_wrong = !locked_out.is_empty() || !next_start.is_empty();
        is_wrong.then_some(LoginTroubles {
            locked_out,
            next_start,
        })
    }

    fn other_at_next_start(&self, name: &str, right: &str) -> Option<Fact<'_>> {
        let Fact::Declared(claim) = self.next_start(name) else {
            return None;
        };
        let value = match claim.value {
            declared if may_be_equal(declared, right) => FIRST,
            "" => "",
            _ => SECOND,
        };
        (value != FIRST).then_some(Fact::Declared(Claim { value, ..claim }))
    }

    fn is_set_somewhere(&self, name: &str) -> bool {
        let of_nodes = self.answers.values().map(|answers| answers.observed(name));
        of_nodes
            .chain([self.observed(name)])
            .any(|fact| fact.claims().iter().any(|claim| !claim.value.is_empty()))
    }
}
