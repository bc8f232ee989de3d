//! The steps of a script: faults and commands.

use std::fmt;

use redrill_sim::live::{Progress, TICK_US};
use redrill_sim::scenario::commands::needs_other_commands;
use redrill_sim::scenario::passwords::shown_command;
use toml::Value;

use super::error::{Kind, ScriptError};
use super::views::number_of;
use super::{Reply, SteeredCluster};

/// How long a script waits for the end of a step, as a drill file does.
const WORKS_WITHIN_US: u64 = 600_000_000;

/// A step of a script that has begun. If you drop it, its fault lasts until the end of the drill, or as long as its `for` says.
#[derive(Clone, Copy)]
pub struct StartedStep<'c, 'a> {
    cluster: &'c SteeredCluster<'a>,
    number: u16,
    is_optional: bool,
}

/// Steps. Each takes at least one millisecond.
impl<'a> SteeredCluster<'a> {
    /// Kills processes with `SIGKILL`. `target` is a name, or any selector of the drill language: `"m1,r1"`, `"zone:a"`.
    /// [`StartedStep::heal`] starts them again.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.crash("master-of:key:orders")?;
    /// cluster.wait_for_failover()?;
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Self::step`].
    #[track_caller]
    pub fn crash(&self, target: impl AsRef<str>) -> Result<StartedStep<'_, 'a>, ScriptError> {
        self.step(format!("crash = {}", Value::from(target.as_ref())))
    }

    /// Cuts the links between some hosts and all others. [`Self::command`] still reaches them.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// let partition = cluster.cut("m1")?;
    /// cluster.wait_for_failover()?;
    /// partition.heal()?;
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Self::step`].
    #[track_caller]
    pub fn cut(&self, target: impl AsRef<str>) -> Result<StartedStep<'_, 'a>, ScriptError> {
        self.step(format!("cut = {}", Value::from(target.as_ref())))
    }

    /// Pauses processes with `SIGSTOP`, until [`StartedStep::heal`].
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// let pause = cluster.stall("m1")?;
    /// cluster.advance(std::time::Duration::from_millis(300));
    /// pause.heal()?;
    /// assert_eq!(cluster.master_of("orders"), "m1");
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Self::step`].
    #[track_caller]
    pub fn stall(&self, target: impl AsRef<str>) -> Result<StartedStep<'_, 'a>, ScriptError> {
        self.step(format!("stall = {}", Value::from(target.as_ref())))
    }

    /// Runs any step of the drill language: the content of a `[[step]]` table, or a [`NewStep`](crate::NewStep).
    ///
    /// Without a time, the step runs at once. `at` and `after` count from now. The call returns when the step has begun, and for
    /// `poll` and `wait` when it is done.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// use redrill::NewStep;
    ///
    /// cluster.step("degrade = { between = ['m1', 'r1'], delay = '+40ms' }")?;
    /// cluster.step(NewStep::new("crash", "m1").set("how", "power-off"))?;
    /// cluster.step(NewStep::new("crash", "r2").set("after", "failover election won"))?;
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If the step is invalid, or has no effect and is not `optional`. A step with `after` waits as long as
    /// [`Self::wait_for_failover`].
    #[track_caller]
    pub fn step(&self, step: impl fmt::Display) -> Result<StartedStep<'_, 'a>, ScriptError> {
        let text = step.to_string();
        let (number, step) = self.steered().add(&text)?;
        let started = StartedStep {
            cluster: self,
            number,
            is_optional: step.optional,
        };
        let limit_us = self.steered().patience_for(&step);
        started.wait_while(Progress::Planned, "the step did not begin", limit_us)?;
        if step.action.is_waiting() {
            started.wait_for_end()?;
        }
        Ok(started)
    }

    /// Sends a command to a node, and waits up to 5 s for the reply. Write it as in `redis-cli`; `{id:m1}` is the id of m1, and
    /// `{address:m1}` its address. No fault affects the connection, and no redirection is followed.
    ///
    /// The command is a step of the run, so it takes time. To change nothing, use [`Self::node`]. What it writes does not count
    /// for `lost-acked-writes`: read it back, and assert.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// assert_eq!(cluster.command("m1", "INCR orders")?, 1);
    /// assert_eq!(cluster.command("r1", "CLUSTER FAILOVER")?, "OK");
    /// cluster.wait_for_failover()?;
    /// assert_eq!(cluster.command("r1", "GET orders")?, "1");
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If there is no reply, or if it is [an error](ScriptError::server_error). The run still passes if the script handles that.
    /// Each command gets a new connection, so `MULTI`, `WAIT`, `READONLY` and their like are errors too.
    ///
    /// # Panics
    /// If the cluster has no node with this name.
    #[track_caller]
    pub fn command(
        &self,
        node: impl AsRef<str>,
        command: impl AsRef<str>,
    ) -> Result<Reply, ScriptError> {
        let command = command.as_ref();
        let node = node.as_ref();
        number_of(&self.session().names, node);
        let shown = shown_command(command);
        if needs_other_commands(command) {
            let message = format!(
                "{shown} would have no effect, because each command gets a new connection. \
                 Send it from your own code, with Drill::program"
            );
            return Err(ScriptError::new(Kind::Other, message));
        }
        let (run, on) = (Value::from(command), Value::from(node));
        let step = self.step(format!("run = {run}\non = {on}\noptional = true"))?;
        step.wait_for_end()?;
        let answer = self.session().controls.take_answer(step.number);
        let why = match answer {
            Some(answer) => match answer.reply.map(Reply::of) {
                Some(Reply::Error(error)) => {
                    let message = format!("{node} answered {shown} with {}", answer.text);
                    return Err(ScriptError::new(Kind::Refused(error), message));
                }
                Some(reply) => return Ok(reply),
                None => answer.text,
            },
            None => step.why_missed().unwrap_or_default(),
        };
        let message = format!("{node} did not answer {shown}: {why}");
        Err(ScriptError::new(Kind::Other, message))
    }
}

impl StartedStep<'_, '_> {
    /// Says that this step may take a shard down without a failover, as `expect = "any"` does. Otherwise the run fails if that
    /// lasts for a node-timeout.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// cluster.crash("m1,r1")?.allow_outage();
    /// cluster.advance(std::time::Duration::from_secs(5));
    /// assert!(!cluster.node("m2").is_cluster_ok());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    pub fn allow_outage(self) -> Self {
        self.cluster.session().accept_any_outcome(self.number);
        self
    }

    /// Ends the fault now: links work again, a paused process continues, and a crashed one starts. Nothing happens if it is over
    /// already.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// let crash = cluster.crash("r1")?;
    /// crash.heal()?;
    /// assert!(cluster.node("r1").is_running());
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If the step cannot be interrupted: `DEBUG SLEEP`, `hang-disk`, a crash that a supervisor undoes, or work such as
    /// `move-slots`.
    #[track_caller]
    pub fn heal(self) -> Result<(), ScriptError> {
        let mut steered = self.cluster.steered();
        if steered.session.controls.progress(self.number) == Progress::Over {
            return Ok(());
        }
        if !steered.session.controls.can_end_early(self.number) {
            let message = "this step cannot be interrupted. Call wait_for_end(), or after a crash \
                           wait_until_healthy(). A stall can be healed only if it has no `for`, or how = \"sigstop\"";
            return Err(ScriptError::new(Kind::Other, message));
        }
        steered.session.end_step(self.number);
        steered.advance(TICK_US)
    }

    /// Advances until the step is over: its `for` has passed, or its work is done.
    ///
    /// ```
    /// # redrill::Drill::parse("config.cluster-node-timeout = 1000")?.script(|cluster| {
    /// let reshard = cluster.step("move-slots = { slots = '105', from = 'm1', to = 'm2' }")?;
    /// reshard.wait_for_end()?;
    /// assert_eq!(cluster.master_of("orders"), "m2");
    /// # Ok(()) }).run()?.assert_valid(); Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If it stops before its work is done, or still goes on ten minutes after its `for`.
    #[track_caller]
    pub fn wait_for_end(self) -> Result<(), ScriptError> {
        let limit_us = WORKS_WITHIN_US + self.cluster.steered().length_us(self.number);
        self.wait_while(Progress::Active, "the step did not end", limit_us)
    }

    #[track_caller]
    fn wait_while(
        self,
        state: Progress,
        otherwise: &str,
        limit_us: u64,
    ) -> Result<(), ScriptError> {
        let cluster = self.cluster;
        let has_left = || (cluster.session().controls.progress(self.number) != state).then_some(());
        if cluster.poll(TICK_US, limit_us, has_left)?.is_none() {
            return Err(cluster.timed_out(otherwise, limit_us));
        }
        match self.why_missed().filter(|_| !self.is_optional) {
            Some(why) => Err(ScriptError::new(
                Kind::Other,
                format!("the step failed: {why}"),
            )),
            None => Ok(()),
        }
    }

    fn why_missed(self) -> Option<String> {
        self.cluster
            .session()
            .happenings()
            .missed
            .get(&self.number)
            .cloned()
    }
}

impl fmt::Debug for StartedStep<'_, '_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "step {}", self.number + 1)
    }
}
