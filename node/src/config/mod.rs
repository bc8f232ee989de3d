//! The configuration of a node: the directives of `redis.conf` under their own names.

mod choices;
mod directive;
mod error;
mod events;
mod fields;
mod file;
mod host;
mod output_limits;
mod protection;
mod renames;
mod rewrite;
mod special;
mod suggest;
mod table;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use crate::data::cold::DataSpeed;
use crate::data::store::Limits;

pub use choices::{AppendFsync, EndpointType, MaxmemoryPolicy, ProtectedAction};
use directive::Reason;
pub use directive::{Change, Directive, Setting, Values, memory_bytes};
pub use error::DirectiveError;
pub use events::KeyEvents;
pub use file::{ConfigFileError, IncludedFile, Warning, WarningKind};
pub use host::Host;
pub use output_limits::{ClientClass, OutputLimit, OutputLimits};
use redrill_cluster::{Address, Bug, Engine, LogLevel, Quirk};
pub use renames::Renames;
pub use rewrite::quoted;

/// The configuration of a node. Each field is named after its directive, with the unit at the end.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// The server and version that the node behaves like.
    pub engine: Engine,
    /// Bugs that are built in on purpose, to test whether checkers find them.
    pub bugs: Vec<Bug>,
    /// Bugs of the engine that the node does not have.
    pub fixes: Vec<Bug>,
    /// `cluster-announce-ip`; `None`: the node learns its own address from a MEET.
    pub announce_ip: Option<IpAddr>,
    /// `cluster-announce-hostname`.
    pub announce_hostname: Option<Box<str>>,
    /// `notify-keyspace-events`.
    pub key_events: KeyEvents,
    /// `port`.
    pub port: u16,
    /// `cluster-port`; by default `port + 10000`.
    pub bus_port: u16,
    /// `cluster-node-timeout`, ms.
    pub cluster_node_timeout_ms: i64,
    /// `cluster-replica-validity-factor`.
    pub cluster_replica_validity_factor: i64,
    /// `cluster-migration-barrier`.
    pub cluster_migration_barrier: u16,
    /// `cluster-allow-replica-migration`.
    pub cluster_allow_replica_migration: bool,
    /// `cluster-require-full-coverage`.
    pub cluster_require_full_coverage: bool,
    /// `cluster-replica-no-failover`.
    pub cluster_replica_no_failover: bool,
    /// `cluster-manual-failover-timeout`, ms.
    pub cluster_manual_failover_timeout_ms: i64,
    /// `cluster-allow-reads-when-down`.
    pub cluster_allow_reads_when_down: bool,
    /// `repl-ping-replica-period`, s.
    pub repl_ping_replica_period_s: i64,
    /// `repl-timeout`, s.
    pub repl_timeout_s: i64,
    /// `repl-backlog-size`, bytes.
    pub repl_backlog_size_bytes: u64,
    /// `repl-diskless-sync-delay`, s.
    pub repl_diskless_sync_delay_s: i64,
    /// `min-replicas-to-write`.
    pub min_replicas_to_write: u16,
    /// `min-replicas-max-lag`, s.
    pub min_replicas_max_lag_s: i64,
    /// `replica-serve-stale-data`.
    pub replica_serve_stale_data: bool,
    /// `hz`, per second.
    pub hz: u16,
    /// How long a `serverCron` takes on average, µs. Redis restarts the timer only after the run
    /// (`processTimeEvents`), so the period is this much longer than `1000 / hz` ms. The simulator
    /// sets it, because computing takes no simulated time. A real process leaves it 0.
    pub cron_takes_us: u32,
    /// How long cold data takes. This is not a directive: a simulator may set it.
    pub data_speed: DataSpeed,
    /// `appendonly`.
    pub appendonly: bool,
    /// `appendfsync`.
    pub appendfsync: AppendFsync,
    /// `enable-debug-command`.
    pub enable_debug_command: ProtectedAction,
    /// `enable-protected-configs`.
    pub enable_protected_configs: ProtectedAction,
    /// `maxmemory`, bytes; 0: unlimited.
    pub maxmemory_bytes: u64,
    /// `cluster-port`; 0: `port + 10000`. [`Self::bus_port`] is derived from it.
    pub cluster_port: u16,
    /// `cluster-config-file`, a file name in [`Self::dir`].
    pub cluster_config_file: Box<str>,
    /// `cluster-allow-pubsubshard-when-down`.
    pub cluster_allow_pubsubshard_when_down: bool,
    /// `cluster-announce-port`; 0: `port`.
    pub cluster_announce_port: u16,
    /// `cluster-announce-bus-port`; 0: the bus port.
    pub cluster_announce_bus_port: u16,
    /// `cluster-link-sendbuf-limit`, bytes; 0: unlimited.
    pub cluster_link_sendbuf_limit_bytes: u64,
    /// `cluster-preferred-endpoint-type`.
    pub cluster_preferred_endpoint_type: EndpointType,
    /// `repl-backlog-ttl`, s; 0: for ever.
    pub repl_backlog_ttl_s: i64,
    /// `repl-diskless-sync`.
    pub repl_diskless_sync: bool,
    /// `replica-priority`.
    pub replica_priority: i64,
    /// `replica-read-only`.
    pub replica_read_only: bool,
    /// `replica-ignore-maxmemory`.
    pub replica_ignore_maxmemory: bool,
    /// `masterauth`.
    pub masterauth: Option<Box<str>>,
    /// `masteruser`.
    pub masteruser: Option<Box<str>>,
    /// `requirepass`.
    pub requirepass: Option<Box<str>>,
    /// `dynamic-hz`.
    pub dynamic_hz: bool,
    /// `appendfilename`.
    pub appendfilename: Box<str>,
    /// `appenddirname`, a folder name in [`Self::dir`].
    pub appenddirname: Box<str>,
    /// `no-appendfsync-on-rewrite`.
    pub no_appendfsync_on_rewrite: bool,
    /// `save`.
    pub save: Vec<SavePoint>,
    /// `dbfilename`, a file name in [`Self::dir`].
    pub dbfilename: Box<str>,
    /// `dir`.
    pub dir: Box<str>,
    /// `maxmemory-policy`.
    pub maxmemory_policy: MaxmemoryPolicy,
    /// `maxmemory-samples`.
    pub maxmemory_samples: u32,
    /// `slowlog-log-slower-than`, µs: commands that take at least this long go to the slow log;
    /// negative: none do. It has a field of its own because it is read after every command.
    pub slowlog_log_slower_than_us: i64,
    /// `lfu-log-factor`.
    pub lfu_log_factor: u32,
    /// `lfu-decay-time`, min.
    pub lfu_decay_time_min: u32,
    /// The limits of compact encodings, such as `hash-max-listpack-entries`.
    pub limits: Limits,
    /// `bind`: addresses to listen on. One with a `-` in front may be unavailable.
    pub bind: Vec<Box<str>>,
    /// `protected-mode`.
    pub protected_mode: bool,
    /// `tcp-backlog`.
    pub tcp_backlog: u32,
    /// `tcp-keepalive`, s; 0: off.
    pub tcp_keepalive_s: i64,
    /// `timeout` of idle clients, s; 0: never.
    pub timeout_s: i64,
    /// `maxclients`.
    pub maxclients: u32,
    /// `proto-max-bulk-len`, bytes.
    pub proto_max_bulk_len_bytes: u64,
    /// `client-query-buffer-limit`, bytes.
    pub client_query_buffer_limit_bytes: u64,
    /// `daemonize`.
    pub daemonize: bool,
    /// `pidfile`.
    pub pidfile: Option<Box<str>>,
    /// `logfile`; empty: standard output.
    pub logfile: Box<str>,
    /// `loglevel`.
    pub loglevel: LogLevel,
    /// `client-output-buffer-limit`.
    pub client_output_buffer_limit: OutputLimits,
    /// `rename-command`.
    pub renames: Renames,
    /// The process that the node runs in. This is not a directive: the program that starts the node
    /// sets it.
    pub host: Host,
    /// All other directives that were set.
    pub settings: Settings,
}

/// Values of the directives that have no field in [`Config`], if they were set. Read them with
/// [`Config::setting`], which knows the defaults.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Settings {
    values: BTreeMap<&'static str, Setting>,
    /// The directives with a field that were set, if engines differ in their default.
    chosen: BTreeSet<&'static str>,
}

/// One save point of `save`: a snapshot is saved after at least this many changes, if the last one
/// is old enough.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SavePoint {
    /// Minimum time since the last save, s.
    pub after_s: u64,
    /// Minimum number of changes since the last save.
    pub changes: u64,
}

impl SavePoint {
    const DEFAULT: [Self; 3] = [
        Self::new(3600, 1),
        Self::new(300, 100),
        Self::new(60, 10_000),
    ];

    const fn new(after_s: u64, changes: u64) -> Self {
        Self { after_s, changes }
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            engine: Engine::default(),
            bugs: Vec::new(),
            fixes: Vec::new(),
            announce_ip: None,
            key_events: KeyEvents::default(),
            announce_hostname: None,
            port: 6379,
            bus_port: 16379,
            cluster_node_timeout_ms: 15_000,
            cluster_replica_validity_factor: 10,
            cluster_migration_barrier: 1,
            cluster_allow_replica_migration: true,
            cluster_require_full_coverage: true,
            cluster_replica_no_failover: false,
            cluster_manual_failover_timeout_ms: 5000,
            cluster_allow_reads_when_down: false,
            repl_ping_replica_period_s: 10,
            repl_timeout_s: 60,
            repl_backlog_size_bytes: 1 << 20,
            repl_diskless_sync_delay_s: 5,
            min_replicas_to_write: 0,
            min_replicas_max_lag_s: 10,
            replica_serve_stale_data: true,
            hz: 10,
            cron_takes_us: 0,
            data_speed: DataSpeed::default(),
            appendonly: false,
            appendfsync: AppendFsync::Everysec,
            enable_debug_command: ProtectedAction::Yes,
            enable_protected_configs: ProtectedAction::No,
            maxmemory_bytes: 0,
            cluster_port: 0,
            cluster_config_file: "nodes.conf".into(),
            cluster_allow_pubsubshard_when_down: true,
            cluster_announce_port: 0,
            cluster_announce_bus_port: 0,
            cluster_link_sendbuf_limit_bytes: 0,
            cluster_preferred_endpoint_type: EndpointType::Ip,
            repl_backlog_ttl_s: 3600,
            repl_diskless_sync: true,
            replica_priority: 100,
            replica_read_only: true,
            replica_ignore_maxmemory: true,
            masterauth: None,
            masteruser: None,
            requirepass: None,
            dynamic_hz: true,
            appendfilename: "appendonly.aof".into(),
            appenddirname: "appendonlydir".into(),
            no_appendfsync_on_rewrite: false,
            save: SavePoint::DEFAULT.to_vec(),
            dbfilename: "dump.rdb".into(),
            dir: ".".into(),
            maxmemory_policy: MaxmemoryPolicy::Noeviction,
            maxmemory_samples: 5,
            slowlog_log_slower_than_us: 10_000,
            lfu_log_factor: 10,
            lfu_decay_time_min: 1,
            limits: Limits::DEFAULT,
            bind: ["*", "-::*"].map(Box::from).to_vec(),
            protected_mode: true,
            tcp_backlog: 511,
            tcp_keepalive_s: 300,
            timeout_s: 0,
            maxclients: 10_000,
            proto_max_bulk_len_bytes: 512 << 20,
            client_query_buffer_limit_bytes: 1 << 30,
            daemonize: false,
            pidfile: None,
            logfile: "".into(),
            loglevel: LogLevel::Notice,
            client_output_buffer_limit: OutputLimits::default(),
            renames: Renames::default(),
            host: Host::default(),
            settings: Settings::default(),
        }
    }
}

impl Config {
    /// The defaults of an engine.
    #[must_use]
    pub fn of_engine(engine: Engine) -> Self {
        let mut config = Self::default();
        config.set_engine(engine);
        config
    }

    /// Changes the engine. Directives that were not set get the defaults of the new one.
    pub fn set_engine(&mut self, engine: Engine) {
        let before = std::mem::replace(&mut self.engine, engine);
        let differing = Self::directives()
            .iter()
            .filter(|it| !it.defaults.is_empty());
        for directive in differing {
            let default = directive.default_setting(before);
            let is_chosen = self.settings.chosen.contains(directive.name);
            if let Some(field) = fields::of(directive.name)
                && !is_chosen
                && (field.get)(self) == default
            {
                // A default value is valid.
                let _ = (field.set)(self, &directive.default_setting(engine));
            }
        }
    }

    /// Every directive of every engine.
    #[must_use]
    pub fn directives() -> &'static [Directive] {
        table::DIRECTIVES
    }

    /// Finds a directive by its current or older name. Case does not matter.
    #[must_use]
    pub fn directive(name: &str) -> Option<&'static Directive> {
        let same = |known: &str| known.eq_ignore_ascii_case(name);
        Self::directives()
            .iter()
            .find(|directive| same(directive.name) || directive.alias.is_some_and(same))
    }

    /// Finds a directive that the engine knows, by any of its names. Case does not matter.
    #[must_use]
    pub fn find(&self, name: &str) -> Option<&'static Directive> {
        let same = |known: &str| known.eq_ignore_ascii_case(name);
        // Names are compared first, because versions take much longer.
        let is_named = |it: &&Directive| same(it.name) || it.alias.is_some_and(same);
        let mut named = Self::directives().iter().filter(is_named);
        named.find(|it| it.is_known_to(self.engine) && it.names_in(self.engine).any(same))
    }

    /// The directive that is probably meant by a misspelled name.
    #[must_use]
    pub fn suggest(&self, name: &str) -> Option<&'static str> {
        let known = Self::directives().iter();
        let known = known.filter(|directive| directive.is_in(self.engine));
        suggest::nearest(name, known.flat_map(|it| it.names_in(self.engine)))
    }

    fn unknown(&self, name: &str) -> DirectiveError {
        DirectiveError::Unknown {
            name: name.to_owned(),
            suggestion: self.suggest(name),
        }
    }

    /// Sets a directive. If it takes several words, blanks separate them, and an empty value means
    /// none.
    ///
    /// # Errors
    /// [`DirectiveError`] if there is no such directive or the value is invalid. The configuration
    /// is unchanged then.
    pub fn set(&mut self, name: &str, value: &str) -> Result<(), DirectiveError> {
        let several = self.find(name).is_some_and(|directive| directive.words);
        if several && !value.is_empty() {
            let words: Vec<&str> = value.split(' ').filter(|word| !word.is_empty()).collect();
            self.set_words(name, &words)
        } else {
            self.set_words(name, &[value])
        }
    }

    /// Sets a directive as `CONFIG SET` does for a client at the address `peer`. The caller undoes earlier changes of the same
    /// command if this fails.
    ///
    /// # Errors
    /// As [`Config::set`]; also if the directive may not be changed while the server runs.
    pub fn set_at_run_time(
        &mut self,
        name: &str,
        value: &str,
        peer: SocketAddr,
    ) -> Result<(), DirectiveError> {
        let directive = self.find(name).ok_or_else(|| self.unknown(name))?;
        self.check_change(directive, peer)
            .map_err(|reason| DirectiveError::NotAtRunTime {
                name: name.to_owned(),
                reason,
            })?;
        self.set(name, value)
    }

    /// Whether a client at the address `peer` may change a directive; if not, why.
    pub(crate) fn check_change(
        &self,
        directive: &Directive,
        peer: SocketAddr,
    ) -> Result<(), &'static str> {
        match directive.change {
            Change::AtRunTime => Ok(()),
            Change::AtStart => Err("can't set immutable config"),
            Change::Protected if self.enable_protected_configs.allows(peer) => Ok(()),
            Change::Protected => Err("can't set protected config"),
        }
    }

    /// The value of a directive as `CONFIG GET` shows it; `None` if the engine has no such directive.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<String> {
        self.setting(name).map(|setting| setting.to_string())
    }

    /// The value of a directive; `None` if the engine has no such directive.
    #[must_use]
    pub fn setting(&self, name: &str) -> Option<Setting> {
        self.find(name).map(|directive| self.setting_of(directive))
    }

    fn setting_of(&self, directive: &Directive) -> Setting {
        if let Some(field) = fields::of(directive.name) {
            return (field.get)(self);
        }
        let set = self.settings.values.get(directive.name).cloned();
        set.unwrap_or_else(|| directive.default_setting(self.engine))
    }

    /// The value of a numeric directive; 0 for any other.
    pub(crate) fn number_of(&self, name: &str) -> i64 {
        match self.setting(name) {
            Some(Setting::Number(number)) => number,
            Some(Setting::Flag(_) | Setting::Bytes(_) | Setting::Text(_) | Setting::Words(_))
            | None => 0,
        }
    }

    pub(crate) fn text_of(&self, name: &str) -> String {
        self.get(name).unwrap_or_default()
    }

    fn set_words(&mut self, name: &str, words: &[&str]) -> Result<(), DirectiveError> {
        let directive = self.find(name).ok_or_else(|| self.unknown(name))?;
        let read = directive.read(words, &self.setting_of(directive));
        let set = read.and_then(|setting| match fields::of(directive.name) {
            Some(field) => (field.set)(self, &setting),
            None => {
                self.settings.values.insert(directive.name, setting);
                Ok(())
            }
        });
        if set.is_ok() && !directive.defaults.is_empty() && fields::of(directive.name).is_some() {
            self.settings.chosen.insert(directive.name);
        }
        set.map_err(|reason: Reason| DirectiveError::Value {
            name: name.to_owned(),
            value: words.join(" "),
            allowed: directive.allowed_beside(&reason),
            reason,
        })
    }

    /// The settings for the cluster protocol.
    #[must_use]
    pub fn protocol(&self) -> redrill_cluster::Settings {
        redrill_cluster::Settings {
            engine: self.engine,
            bugs: self.bugs.clone(),
            fixes: self.fixes.clone(),
            node_timeout_ms: self.cluster_node_timeout_ms,
            replica_validity_factor: self.cluster_replica_validity_factor,
            migration_barrier: self.cluster_migration_barrier,
            allow_replica_migration: self.cluster_allow_replica_migration,
            require_full_coverage: self.cluster_require_full_coverage,
            replica_no_failover: self.cluster_replica_no_failover,
            manual_failover_timeout_ms: self.cluster_manual_failover_timeout_ms,
            announce_ip: self.announce_ip,
            announce_hostname: self.announce_hostname.clone(),
            port: self.announced_port(),
            bus_port: self.announced_bus_port(),
            repl_ping_replica_period_s: self.repl_ping_replica_period_s,
        }
    }

    /// The client port that the node announces (`deriveAnnouncedPorts`).
    #[must_use]
    pub const fn announced_port(&self) -> u16 {
        match self.cluster_announce_port {
            0 => self.port,
            port => port,
        }
    }

    /// The bus port that the node announces.
    #[must_use]
    pub const fn announced_bus_port(&self) -> u16 {
        match self.cluster_announce_bus_port {
            0 => self.bus_port,
            port => port,
        }
    }

    /// Computes the bus port from `port` and `cluster-port`.
    fn derive_bus_port(&mut self) {
        self.bus_port = match self.cluster_port {
            0 => self.port.saturating_add(Address::BUS_PORT_OFFSET),
            port => port,
        };
    }

    /// Checks that the client port leaves room for the bus port (`clusterInit`).
    fn check_ports(&self) -> Result<(), &'static str> {
        if self.cluster_port == 0 && self.port > u16::MAX - Address::BUS_PORT_OFFSET {
            return Err(
                "Redis port number too high. Cluster communication port is 10,000 port \
                 numbers higher than your Redis port. Your Redis port number must be 55535 or \
                 less.",
            );
        }
        Ok(())
    }

    #[must_use]
    pub fn node_timeout_us(&self) -> u64 {
        self.cluster_node_timeout_ms.max(0).unsigned_abs() * 1000
    }

    /// Whether the node has a bug.
    #[must_use]
    pub fn has_bug(&self, bug: Bug) -> bool {
        self.engine.has_bug(bug, &self.bugs, &self.fixes)
    }

    /// Whether the node has a quirk.
    #[must_use]
    pub fn has_quirk(&self, quirk: Quirk) -> bool {
        self.engine.has_with(quirk, &self.bugs, &self.fixes)
    }
}
