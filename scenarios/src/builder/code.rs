//! The user's code in a drill: programs, async clients and scripts.

use std::error::Error;
use std::sync::Arc;

use redrill_sim::program::Program;
use redrill_sim::scenario::{Origin, Scenario};
use redrill_sim::{Baselines, WorldKind};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Drill, warnings};
use crate::run::client::{self, ClientResult, Cluster};
use crate::run::program::{Function, ProgramCluster};
use crate::steer::SteeredCluster;
use crate::steer::script::Script;

/// Linux takes no variable above 128 KiB.
const VALUE_BYTES: usize = 100_000;

/// A client with the user's own code.
#[derive(Clone, Debug)]
pub(super) struct TestClient {
    name: String,
    /// `None`: that of the drill's `[[program]]`, or the first one.
    zone: Option<usize>,
    code: Code,
    is_endless: bool,
}

#[derive(Clone, Debug)]
enum Code {
    Task(Program),
    Function(Function),
}

impl TestClient {
    /// `given` other programs have their code already.
    pub(super) fn add_to(&self, scenario: &mut Scenario, given: usize) {
        client::add(scenario, &self.name, self.zone, given);
        if let Some(last) = scenario.workload.clients.last_mut() {
            last.program.is_endless |= self.is_endless;
        }
        if let Code::Function(function) = &self.code {
            function.add_to(scenario);
        }
    }
}

impl Drill {
    /// Runs your unmodified code as a client. It may use any Redis library, threads and its own runtime: its sockets, clock and
    /// random numbers are simulated. Where that is impossible, it runs in [real time](Self::real_time).
    ///
    /// ```
    /// # mod shop {
    /// # pub fn run(url: &str) -> std::io::Result<()> {
    /// #     use std::io::{Read, Write};
    /// #     loop {
    /// #         let mut node = std::net::TcpStream::connect(&url["redis://".len()..])?;
    /// #         node.write_all(b"DBSIZE\r\n")?;
    /// #         node.read(&mut [0; 99])?;
    /// #         std::thread::sleep(std::time::Duration::from_millis(100));
    /// #     }
    /// # }
    /// # }
    /// redrill::Drill::parse("config.cluster-node-timeout = 2000")?
    ///     .program("shop", |cluster| shop::run(cluster.url()))
    ///     .endless()
    ///     .script(|cluster| {
    ///         cluster.crash("m1")?;
    ///         cluster.wait_for_failover()?;
    ///         Ok(())
    ///     })
    ///     .seeds(0..3)
    ///     .run()?
    ///     .assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// For each seed, and once before without faults, `code` runs in a new process of the test program. **Nothing else of the test runs there**, so it cannot
    /// capture variables, and shares no memory with the test. [`Self::program_with`] gives it a value.
    ///
    /// The run fails if the code returns an error, panics on any thread, or does not work again after the faults. When the drill
    /// is over, the process gets `SIGTERM`, see [`ProgramCluster::is_over`]. Limits such as `write-gap` are about each
    /// program, unless they name a client.
    #[must_use]
    pub fn program<R: ClientResult + 'static>(
        self,
        name: impl AsRef<str>,
        code: fn(ProgramCluster) -> R,
    ) -> Self {
        self.add_client::<R>(name.as_ref(), None, Code::Function(Function::new(code)))
    }

    /// As [`Self::program`], and the code gets a copy of `value`.
    ///
    /// ```
    /// for retries in [1, 5] {
    ///     let drill = redrill::Drill::parse("")?.program_with("shop", retries, |cluster, retries| {
    ///         println!("{retries} retries with {}", cluster.url());
    ///     });
    /// }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the value cannot be written as JSON of up to 100 kB.
    #[must_use]
    #[track_caller]
    #[allow(clippy::panic, reason = "as an assertion, in a test")]
    pub fn program_with<V, R>(
        self,
        name: impl AsRef<str>,
        value: V,
        code: fn(ProgramCluster, V) -> R,
    ) -> Self
    where
        V: Serialize + DeserializeOwned + 'static,
        R: ClientResult + 'static,
    {
        let name = name.as_ref();
        let json = match serde_json::to_string(&value) {
            Ok(json) if json.len() <= VALUE_BYTES => json,
            Ok(_) => panic!(
                "the value for {name} has more than {VALUE_BYTES} bytes. Pass the path of a file instead"
            ),
            Err(error) => panic!("the value for {name} cannot be written as JSON: {error}"),
        };
        self.add_client::<R>(name, None, Code::Function(Function::with_value(json, code)))
    }

    /// Says that the [program](Self::program) before this call never returns, as a service does.
    ///
    /// `SIGTERM` ends it after the other programs, and its commands decide. Any other code must return, so that its checks run.
    ///
    /// ```
    /// let drill = redrill::Drill::parse("")?.program("idle", |_| -> () { loop { std::thread::park() } }).endless();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the drill has no program yet.
    #[must_use]
    #[track_caller]
    #[allow(clippy::panic, reason = "as an assertion, in a test")]
    pub fn endless(mut self) -> Self {
        match self.clients.last_mut() {
            Some(client) if matches!(client.code, Code::Function(_)) => client.is_endless = true,
            Some(_) | None => panic!("call endless() right after program() or program_with()"),
        }
        let mut clients = self.loaded.scenario.workload.clients.iter_mut();
        if let Some(function) = clients.rfind(|client| client.program.origin == Origin::Function) {
            function.program.is_endless = true;
        }
        self
    }

    /// Runs the code of [`Self::program`] in real time, on real ports of loopback. Then it also reaches other services there, but
    /// a seed does not repeat. redrill does this by itself on other machines than Linux on x86-64, and there under a debugger.
    ///
    /// ```
    /// # mod shop {
    /// # pub fn run(url: &str) -> std::io::Result<()> {
    /// #     use std::io::{Read, Write};
    /// #     let mut node = std::net::TcpStream::connect(&url["redis://".len()..])?;
    /// #     node.write_all(b"DBSIZE\r\n")?;
    /// #     node.read(&mut [0; 99]).map(drop)
    /// # }
    /// # }
    /// let drill = redrill::Drill::parse("duration = '1s'")?.real_time();
    /// drill.program("shop", |cluster| shop::run(cluster.url())).run()?.assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub const fn real_time(mut self) -> Self {
        self.wants_real_time = true;
        self
    }

    /// Steers each run with your code: it causes faults, lets time pass, sends commands, and looks at the nodes. It is called
    /// once per seed, when the cluster has formed and its [programs](Self::program) have begun to work.
    /// The drill's own steps and clients run beside it.
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// let drill = redrill::Drill::parse("config.cluster-node-timeout = 2000")?;
    /// let drill = drill.seeds(0..3).script(|cluster| {
    ///     let old = cluster.master_of("orders");
    ///     let partition = cluster.cut(&old)?;
    ///     cluster.wait_for_failover()?;
    ///     assert!(cluster.node("m2").view_of(&old).is_failed());
    ///     partition.heal()?;
    ///     cluster.advance(Duration::from_secs(5));
    ///     assert!(cluster.node(&old).is_replica());
    ///     Ok(())
    /// });
    /// drill.run()?.assert_valid();
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// The run fails if the code returns an error or panics. It is also judged like any other run. A second script runs after the
    /// first.
    ///
    /// The drill ends when the code returns. If it has steps or a `duration`, it lasts at least as long as without the script. A
    /// script may take an hour of simulated time, or the `duration` if that is longer. With `[weather]`, the duration is its limit.
    #[must_use]
    pub fn script(
        mut self,
        code: impl Fn(&SteeredCluster<'_>) -> Result<(), Box<dyn Error>> + Send + Sync + 'static,
    ) -> Self {
        let earlier = self.script.take();
        self.script = Some(Script(Arc::new(move |cluster| {
            if let Some(Script(earlier)) = &earlier {
                earlier(cluster)?;
            }
            code(cluster)
        })));
        self
    }

    /// As [`Self::script`], for code with another type of error, such as `anyhow::Result<()>`.
    ///
    /// ```
    /// let drill = redrill::Drill::parse("")?.try_script(|cluster| -> anyhow::Result<()> {
    ///     anyhow::ensure!(cluster.command("m1", "PING")? == "PONG");
    ///     Ok(())
    /// });
    /// drill.run()?.assert_valid();
    /// # anyhow::Ok(())
    /// ```
    #[must_use]
    pub fn try_script<E: Into<Box<dyn Error>>>(
        self,
        code: impl Fn(&SteeredCluster<'_>) -> Result<(), E> + Send + Sync + 'static,
    ) -> Self {
        self.script(move |cluster| code(cluster).map_err(Into::into))
    }

    pub(super) const fn has_user_code(&self) -> bool {
        !self.clients.is_empty() || self.script.is_some()
    }

    /// Adds async code that takes its connections from [`Cluster`]. Code that opens them itself needs [`Self::program`].
    /// It starts when the load of the drill starts, and runs in simulated time, in the
    /// turmoil world or beside real servers. If the drill has a `[[program]]` with this name, its steps can name the client.
    /// `code` is called once without faults, once per seed, and again whenever a step starts the program again.
    ///
    /// The run fails if the code returns an error, panics, has not returned at the end of the drill, or does not work again
    /// after the faults.
    ///
    /// ```
    /// # use redrill::*;
    /// # let drill = Drill::parse("duration = '1s'")?;
    /// use tokio::io::{AsyncReadExt, AsyncWriteExt};
    ///
    /// let drill = drill.client("shop", |cluster| async move {
    ///     let mut m1 = cluster.connect(cluster.addresses()[0]).await?;
    ///     m1.write_all(b"INCR orders\r\n").await?;
    ///     m1.read_exact(&mut [0; 4]).await
    /// });
    /// drill.run()?.assert_valid();
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[must_use]
    pub fn client<F, R>(
        self,
        name: impl AsRef<str>,
        code: impl Fn(Cluster) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = R> + 'static,
        R: ClientResult + 'static,
    {
        self.add_client::<R>(name.as_ref(), None, Code::Task(client::program(code)))
    }

    /// Adds a client as [`Drill::client`] does, in a zone of the drill.
    ///
    /// ```
    /// # use redrill::*;
    /// let drill = Drill::parse("cluster.zones = ['a', 'b', 'c']")?;
    /// let drill = drill.client_in("b", "shop", |cluster| async move {
    ///     cluster.connect(cluster.addresses()[0]).await
    /// });
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Panics
    /// If the drill has no such zone.
    #[must_use]
    #[track_caller]
    #[allow(clippy::panic, reason = "as an assertion, in a test")]
    pub fn client_in<F, R>(
        self,
        zone: impl AsRef<str>,
        name: impl AsRef<str>,
        code: impl Fn(Cluster) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = R> + 'static,
        R: ClientResult + 'static,
    {
        let zone = zone.as_ref();
        let zones = &self.scenario().cluster.zones;
        let Some(index) = zones.iter().position(|known| known == zone) else {
            panic!(
                "the drill has no zone {zone:?}; it has {}",
                zones.join(", ")
            );
        };
        self.add_client::<R>(
            name.as_ref(),
            Some(index),
            Code::Task(client::program(code)),
        )
    }

    /// `R` is what the code returns.
    fn add_client<R>(mut self, name: &str, zone: Option<usize>, code: Code) -> Self {
        if client::inner_results::may_hide_error::<R>() {
            warnings::show(&format!(
                "{name} returns a Result inside another value, so its error cannot fail the test. Unpack it with `?`."
            ));
        }
        let client = TestClient {
            name: name.to_owned(),
            zone,
            code,
            is_endless: false,
        };
        client.add_to(
            &mut self.loaded.scenario,
            self.servers.client_count() + self.clients.len(),
        );
        self.clients.push(client);
        self.world = WorldKind::Turmoil;
        self.baselines = Baselines::default();
        self
    }

    pub(super) fn functions(&self) -> Vec<&Function> {
        let own = self.clients.iter().filter_map(|client| match &client.code {
            Code::Function(function) => Some(function),
            Code::Task(_) => None,
        });
        own.collect()
    }

    pub(super) fn tasks(&self) -> Vec<Program> {
        let own = self.clients.iter().filter_map(|client| match &client.code {
            Code::Task(task) => Some(task.clone()),
            Code::Function(_) => None,
        });
        own.collect()
    }
}
