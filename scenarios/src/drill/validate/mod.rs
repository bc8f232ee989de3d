//! Turns a parsed drill into a scenario, and checks all rules that concern more than one key.

mod actions;
mod addressing;
mod cluster;
mod cluster_nodes;
pub(super) mod conditions;
mod deployment;
mod network;
pub(super) mod next_start;
mod operations;
pub(crate) mod programs;
mod recording;
mod sizes;
mod steps;
mod template;
mod values;
mod weather;
mod workload;

use redrill_node::{Bug, Config, Engine, Quirk, ServerVersion, SlotRange, UnknownServer};
use redrill_sim::fault::Effect;
use redrill_sim::run::{RunError, check_limits};
use redrill_sim::scenario::caveat::{Bearing, CaveatKind};
use redrill_sim::scenario::servers::ConfigLine;
use redrill_sim::scenario::subject::Subject;
use redrill_sim::scenario::{Allowed, Cluster, Scenario, Step, Trigger};
use redrill_sim::weather::Weather;

pub use self::cluster::even_slots;
pub(crate) use self::recording::ENDLESS_RECORDING_US;
pub(super) use self::sizes::has_long_lists;
use self::steps::SpannedStep;
use super::diagnostic::{Diagnostics, Draft};
use super::directives::{self, Directives};
use super::expectations;
use super::read::{FromNode, OneOrMany};
use super::schema;
use super::selector::Names;
use super::source::{Sources, Span, Spanned};
use super::suggest::did_you_mean;
use super::tree::{Table, Value};
use super::units::{MAX_DURATION_US, SECOND_US, duration_text};
use super::weather_traces::WeatherTraces;
use super::{Given, Nodes};

/// Version of the drill language.
const SCHEMA: u64 = 1;

/// Default duration of a drill without steps.
const IDLE_DURATION_US: u64 = 60 * SECOND_US;

/// Default time between the end of the last step and the end of the drill.
const AFTER_LAST_STEP_US: u64 = 30 * SECOND_US;

/// Default time for the steps that wait.
const WAITING_US: u64 = 600 * SECOND_US;

/// State that the checks share.
pub(super) struct Checker<'a, 'b> {
    diagnostics: &'a mut Diagnostics,
    sources: &'b Sources,
    nodes: Nodes,
    /// The cluster definition has errors, so unknown names and zones are not reported.
    cluster_is_invalid: bool,
    /// The first range of slots without an owner, and the position for the message.
    unowned: Option<(SlotRange, Span)>,
    /// The values of `engine` that no engine has, wherever they are.
    unknown_servers: Vec<UnknownServer>,
}

impl<'a, 'b> Checker<'a, 'b> {
    const fn new(nodes: Nodes, sources: &'b Sources, diagnostics: &'a mut Diagnostics) -> Self {
        Self {
            diagnostics,
            sources,
            nodes,
            cluster_is_invalid: false,
            unowned: None,
            unknown_servers: Vec::new(),
        }
    }

    fn add(&mut self, draft: Draft) {
        self.diagnostics.add(draft);
    }

    /// Reports a missing key, unless it is present with an invalid value, which has been reported.
    fn add_missing(&mut self, key: &str, unreadable: &[&str], draft: impl FnOnce(&str) -> Draft) {
        if !unreadable.contains(&key) {
            self.add(draft(key));
        }
    }

    fn line(&self, span: Span) -> usize {
        self.sources.line(span)
    }

    /// Reads one of several keywords. Reports an unknown one and returns the first choice.
    fn choice<T: Copy>(&mut self, written: &Spanned<String>, key: &str, words: &[(&str, T)]) -> T {
        let found = words.iter().find(|(word, _)| *word == written.value.trim());
        if found.is_none() {
            let names = words.iter().map(|(word, _)| *word);
            self.add(
                Draft::error(
                    format!("unknown value `{}` for `{key}`", written.value),
                    written.span,
                    "not allowed here",
                )
                .help_if(did_you_mean(&written.value, names)),
            );
        }
        found.map_or(words[0].1, |(_, value)| *value)
    }

    fn engine(&mut self, written: &Spanned<String>) -> Engine {
        let found = ServerVersion::from_name(written.value.trim());
        if found.is_none() {
            let known = Engine::NAMES.iter().copied();
            self.add(
                Draft::error(
                    format!("unknown value `{}` for `engine`", written.value),
                    written.span,
                    "not a release line, nor a release such as redis-7.0.11",
                )
                .help_if(did_you_mean(&written.value, known)),
            );
        }
        let unknown = found.and_then(ServerVersion::unknown);
        let new = unknown.filter(|it| !self.unknown_servers.contains(it));
        self.unknown_servers.extend(new);
        found.map_or_else(Engine::default, ServerVersion::engine)
    }
}

/// A scenario, with the positions that later warnings refer to.
pub(super) struct Checked {
    pub(super) scenario: Scenario,
    /// The position of each expectation.
    pub(super) expectation_spans: Vec<Span>,
    /// The position of the action of each step.
    pub(super) action_spans: Vec<Span>,
    pub(super) operations: super::operations::Operations,
    pub(super) server_lines: Vec<ConfigLine>,
    pub(super) troubles: Vec<conditions::Trouble>,
    pub(super) next_start: next_start::NextStart,
}

/// The nodes and zones of a drill; `None` if they have errors, which a later check reports.
pub(super) fn layout(drill: &Table, sources: &Sources) -> Option<Cluster> {
    let mut diagnostics = Diagnostics::default();
    let mut checker = Checker::new(Nodes::BuiltIn, sources, &mut diagnostics);
    let written = drill.get("cluster").and_then(|it| {
        let section = schema::Cluster::from_node(&it.value, &mut checker.context())?;
        Some(Spanned::new(section, it.value.span))
    });
    let cluster = cluster::cluster(written.as_ref(), &mut checker);
    (!diagnostics.any()).then_some(cluster)
}

/// Turns a parsed drill into a scenario. It is only usable if `diagnostics` has no errors.
pub(super) fn scenario(
    drill: &schema::Drill,
    default_name: &str,
    given: Given,
    traces: WeatherTraces,
    sources: &Sources,
    diagnostics: &mut Diagnostics,
) -> Checked {
    let mut checker = Checker::new(given.nodes, sources, diagnostics);
    check_schema(drill, &mut checker);
    let engine = engine(drill, &mut checker);
    let mut cluster = cluster::cluster(drill.cluster.as_ref(), &mut checker);
    cluster::set_engines(drill.cluster.as_ref(), &mut cluster, &mut checker);
    let directives = config(drill, engine, &mut cluster, &mut checker);
    report_unowned_slots(&directives.config, &mut checker);
    let network = network::network(drill.network.as_ref(), &cluster, &mut checker);
    let disk = network::disk(drill.disk.as_ref());
    let data = network::data(drill.data.as_ref());
    let mut workload = workload::workload(drill.workload.as_ref(), &cluster, &mut checker);
    if given.commands > 0 && drill.workload.is_none() {
        workload.clients.clear();
    }
    let written = drill.programs.as_ref().map_or(&[][..], |it| &it.value);
    programs::add(
        written,
        given.commands,
        &cluster,
        &mut workload.clients,
        &mut checker,
    );
    let deployment = deployment::deployment(drill, &cluster, &mut checker);
    let addressing = addressing::addressing(drill, &cluster, &deployment, &mut checker);
    let names = Names::new(
        &cluster,
        &deployment,
        &workload.clients,
        !checker.cluster_is_invalid,
    );
    let mut steps = steps::steps(drill.steps.as_ref(), &names, &mut checker);
    deployment::leave_restarts_to_kubelets(&mut steps, &names, &mut checker);
    let (troubles, causes) = conditions::read(drill.cluster.as_ref(), &cluster, &mut checker);
    let weather = weather::weather(drill.weather.as_ref(), traces, &names, &mut checker);
    let operations = operations::read(drill.operations.as_ref(), &cluster, &mut checker);
    let node_timeout_us = (directives.config.cluster_node_timeout_ms.max(0) as u64) * 1000;
    let duration_us = duration(
        drill,
        &steps,
        &weather.weather,
        node_timeout_us,
        &mut checker,
    );
    weather.report_too_much(&cluster, duration_us, &mut checker);
    recording::report_length(drill, &weather.weather, duration_us, &mut checker);
    report_late_steps(drill, &steps, duration_us, &mut checker);
    let expectations = drill.expect.as_ref().map_or_else(Vec::new, |expect| {
        expectations::read(
            &expect.value,
            &Subject::default(),
            &cluster,
            &mut checker.context(),
        )
    });
    // The last faults may end with a restart, after which replicas load all data again.
    let copy_us = data.1.copy_time_us(data.0);
    let converge_within_us = drill.converge_within.as_ref().map_or_else(
        || (30 * SECOND_US).max(6 * node_timeout_us) + 2 * copy_us,
        |period| period.value.us,
    );
    let action_spans = steps.iter().map(|spanned| spanned.action).collect();
    let expectation_spans = expectations.iter().map(|limit| limit.span).collect();
    let text = |written: &Option<Spanned<String>>| written.as_ref().map(|it| it.value.clone());
    let mut scenario = Scenario {
        name: name(drill, default_name, &mut checker),
        question: text(&drill.question),
        engine,
        assumes_engine: drill.engine.is_none(),
        unknown_servers: unknown_servers(drill, engine, &mut checker),
        cluster,
        network,
        addressing,
        disk,
        cold_bytes: data.0,
        config: Config {
            data_speed: data.1,
            ..directives.config
        },
        config_text: directives.text,
        workload,
        has_workload: drill.workload.is_some(),
        is_baseline: false,
        allowed: allowed(drill, &mut checker),
        caveats: Vec::new(),
        weather: weather.weather,
        steps: steps::numbered(&steps),
        expectations: expectations
            .into_iter()
            .map(|written| written.limit)
            .collect(),
        duration_us,
        converge_within_us,
        has_exam: drill.exam.as_ref().is_some_and(|exam| exam.value),
        servers: None,
        processes: Default::default(),
        deployment,
    };
    let next_start = next_start::apply(drill.next_start.as_ref(), &mut scenario, &mut checker);
    causes.add_to(&mut scenario);
    next_start.add_steps(&mut scenario);
    report_newer_values(drill, &scenario.engines(), &mut checker);
    if !checker.diagnostics.any() {
        if !given.is_one_step {
            checker.check_operations(drill, &scenario);
        }
        report_limits(drill, &scenario, &mut checker);
        warn_of_maxmemory(drill, &scenario, &mut checker);
    }
    Checked {
        scenario,
        expectation_spans,
        action_spans,
        operations,
        server_lines: directives.server_lines,
        troubles,
        next_start,
    }
}

fn allowed(drill: &schema::Drill, checker: &mut Checker<'_, '_>) -> Allowed {
    let kinds = CaveatKind::ALL.map(|kind| (kind.word(), kind));
    let words = drill.accept.iter().flat_map(|list| &list.value.0);
    Allowed {
        any_loss: drill
            .expect
            .as_ref()
            .is_some_and(|table| expectations::allows_any_loss(&table.value)),
        caveats: words
            .map(|word| checker.choice(word, "accept", &kinds))
            .collect(),
    }
}

fn warn_of_maxmemory(drill: &schema::Drill, scenario: &Scenario, checker: &mut Checker<'_, '_>) {
    let at_start = scenario
        .cluster
        .masters()
        .map(|node| scenario.config_of(node).maxmemory_bytes);
    let of_steps = scenario
        .actions()
        .flat_map(|action| action.settings())
        .filter_map(|(name, value)| {
            let mut config = Config::default();
            config.set(&name, &value).ok()?;
            Some(config.maxmemory_bytes)
        });
    let mut limits = at_start.chain(of_steps);
    if let Some(data) = &drill.data
        && limits.any(|bytes| (1..=scenario.cold_bytes).contains(&bytes))
    {
        let warning = Draft::warning(
            Bearing::Weakens(CaveatKind::DataAboveMaxmemory),
            "data.size does not count for maxmemory",
            data.span,
            "a real shard of this size would evict keys, or refuse writes",
        );
        checker.diagnostics.add(
            warning.help("to simulate a full shard, set a maxmemory that the clients' keys fill"),
        );
    }
}

/// Reports a scenario that no world can run.
fn report_limits(drill: &schema::Drill, scenario: &Scenario, checker: &mut Checker<'_, '_>) {
    let Err(error) = check_limits(scenario) else {
        return;
    };
    let cluster = drill.cluster.as_ref().map(|section| section.span);
    let workload = drill.workload.as_ref().map(|section| section.span);
    let span = match matches!(error, RunError::TooManyClients(_)) {
        true => workload.or(cluster),
        false => cluster.or(workload),
    };
    if let Some(span) = span {
        checker.add(Draft::error(
            error.to_string(),
            span,
            "this drill cannot run",
        ));
    }
}

fn check_schema(drill: &schema::Drill, checker: &mut Checker<'_, '_>) {
    if let Some(schema) = &drill.schema
        && schema.value != SCHEMA
    {
        checker.add(
            Draft::error(
                format!("unsupported schema version {}", schema.value),
                schema.span,
                format!("this version of redrill supports schema {SCHEMA}"),
            )
            .help("update redrill, or change the drill to this schema"),
        );
    }
}

/// The name of the drill. It is a title of pages and tables, so it must fit into a line.
fn name(drill: &schema::Drill, default: &str, checker: &mut Checker<'_, '_>) -> String {
    let Some(name) = &drill.name else {
        return default.to_owned();
    };
    one_line(name, "invalid drill name", checker)
}

fn one_line(text: &Spanned<String>, error: &str, checker: &mut Checker<'_, '_>) -> String {
    checker.check_name(text);
    let value = &text.value;
    if value.trim().is_empty() || value.chars().any(char::is_control) {
        checker.add(Draft::error(error, text.span, "expected text in one line"));
    }
    value.clone()
}

/// The service of `runs-on`, and the unknown versions that the checker has read.
fn unknown_servers(
    drill: &schema::Drill,
    engine: Engine,
    checker: &mut Checker<'_, '_>,
) -> Vec<UnknownServer> {
    let service = drill.runs_on.as_ref().map(|name| UnknownServer {
        server: one_line(name, "invalid name of a service", checker),
        engine,
    });
    let versions = checker.unknown_servers.drain(..);
    service.into_iter().chain(versions).collect()
}

fn engine(drill: &schema::Drill, checker: &mut Checker<'_, '_>) -> Engine {
    match &drill.engine {
        None => Engine::default(),
        Some(word) => checker.engine(word),
    }
}

fn bugs(written: Option<&Spanned<OneOrMany<String>>>, checker: &mut Checker<'_, '_>) -> Vec<Bug> {
    let names = written.map_or(&[][..], |names| &names.value.0);
    let mut bugs = Vec::new();
    for name in names {
        let bug = Bug::from_name(name.value.trim());
        if bug.is_none() {
            let known = Bug::ALL.iter().map(|bug| bug.name());
            checker.add(
                Draft::error(
                    format!("unknown bug `{}`", name.value),
                    name.span,
                    "not a known bug",
                )
                .help(
                    did_you_mean(&name.value, known)
                        .unwrap_or_else(|| "`redrill explain` lists all bugs".into()),
                ),
            );
        }
        bugs.extend(bug);
    }
    bugs
}

fn config(
    drill: &schema::Drill,
    engine: Engine,
    cluster: &mut Cluster,
    checker: &mut Checker<'_, '_>,
) -> Directives {
    let config = Config {
        bugs: bugs(drill.bugs.as_ref(), checker),
        fixes: bugs(drill.fixes.as_ref(), checker),
        // Without `save` in the drill, a killed process loses its data, which is the worst case.
        save: Vec::new(),
        ..Config::of_engine(engine)
    };
    match &drill.config {
        None => Directives::new(config),
        Some(table) => {
            let complete = !checker.cluster_is_invalid;
            directives::read(
                &table.value,
                config,
                cluster,
                complete,
                checker.nodes,
                checker.diagnostics,
            )
        }
    }
}

/// Reports a value of a directive that the engine does not know.
fn report_newer_values(drill: &schema::Drill, engines: &[Engine], checker: &mut Checker<'_, '_>) {
    let table = drill.config.as_ref().map(|table| &table.value);
    let written = table.and_then(|table| table.get("shutdown-on-sigterm"));
    let Some(written) = written.map(|entry| &entry.value) else {
        return;
    };
    let wants = matches!(&written.value, Value::Text(text) if text.contains("failover"));
    if let Some(old) = engines
        .iter()
        .find(|engine| !engine.has(Quirk::FailsOverOnShutdown))
        && wants
    {
        checker.add(
            Draft::error(
                format!("{} does not know `failover`", old.name()),
                written.span,
                "an option of Valkey 9.0",
            )
            .help("use engine = \"valkey-9.0\" or later"),
        );
    }
}

fn report_unowned_slots(config: &Config, checker: &mut Checker<'_, '_>) {
    let Some((slots, span)) = checker.unowned else {
        return;
    };
    let message = format!("slots {slots} have no owner");
    checker.add(if config.cluster_require_full_coverage {
        Draft::error(message, span, "not covered by these nodes").help(
            "add their owner, or set cluster-require-full-coverage = \"no\"; otherwise the cluster \
                 never becomes ok",
        )
    } else {
        Draft::warning(Bearing::Judged, message, span, "not covered by these nodes")
    });
}

fn duration(
    drill: &schema::Drill,
    steps: &[SpannedStep],
    weather: &Weather,
    node_timeout_us: u64,
    checker: &mut Checker<'_, '_>,
) -> u64 {
    match &drill.duration {
        Some(duration) if duration.value.us == 0 => {
            checker.add(Draft::error(
                "the duration must not be zero",
                duration.span,
                "expected more than zero",
            ));
            IDLE_DURATION_US
        }
        Some(duration) => duration.value.us,
        None => {
            let all = steps.iter().map(|spanned| &spanned.step);
            let steps_with_failover = all
                .filter(|step| {
                    may_fail_over(step, node_timeout_us)
                        || drill.data.is_some() && stops_or_starts(step)
                })
                .map(start_us);
            let waiting_us = |step: &Step| {
                let waits = step.action.is_waiting() || step.action.is_about_pods();
                WAITING_US * u64::from(waits && step.trigger != Trigger::Before)
            };
            let steps = steps
                .iter()
                .map(|spanned| end_us(&spanned.step) + waiting_us(&spanned.step));
            let last = steps.chain(recording::end_us(drill, weather)).max();
            let duration = last.map_or(IDLE_DURATION_US, |last| last + AFTER_LAST_STEP_US);
            let failovers =
                steps_with_failover.map(|start_us| start_us + slowest_failover_us(node_timeout_us));
            let duration = failovers.chain([duration]).max().unwrap_or(duration);
            duration.min(MAX_DURATION_US)
        }
    }
}

/// Whether a step takes nodes away for so long that a replica may take over.
fn may_fail_over(step: &Step, node_timeout_us: u64) -> bool {
    let effect = step.action.effect();
    let takes_away = effect.is_absence()
        || matches!(
            effect,
            Effect::Ends(_) | Effect::DelaysDisk { fsync_us: None, .. }
        );
    let lasts_us = end_us(step) - start_us(step);
    takes_away && (lasts_us == 0 || lasts_us > node_timeout_us)
}

/// A node with data may then load them for longer than the node-timeout.
fn stops_or_starts(step: &Step) -> bool {
    matches!(step.action.effect(), Effect::Ends(_) | Effect::Starts(_))
}

/// From a failure until clients can write again, if everything takes as long as it can.
#[must_use]
pub const fn slowest_failover_us(node_timeout_us: u64) -> u64 {
    2 * node_timeout_us + 5 * SECOND_US
}

/// When a step starts at the latest, as far as this is known before the run.
fn start_us(step: &Step) -> u64 {
    match &step.trigger {
        Trigger::At { at_us, jitter_us } => at_us + jitter_us,
        Trigger::After { delay_us, .. } | Trigger::Then { delay_us } => *delay_us,
        Trigger::Before | Trigger::Repair { .. } => 0,
    }
}

/// When a step ends, as far as this is known before the run.
fn end_us(step: &Step) -> u64 {
    start_us(step) + step.length_us().unwrap_or(0)
}

fn report_late_steps(
    drill: &schema::Drill,
    steps: &[SpannedStep],
    duration_us: u64,
    checker: &mut Checker<'_, '_>,
) {
    let Some(duration) = &drill.duration else {
        return;
    };
    for spanned in steps {
        let Trigger::At { at_us, jitter_us } = spanned.step.trigger else {
            continue;
        };
        let duration_text = duration_text(duration_us as f64);
        if at_us + jitter_us >= duration_us {
            checker.add(
                Draft::error(
                    "this step starts after the end of the drill",
                    spanned.at,
                    format!("the drill ends after {duration_text}"),
                )
                .also(duration.span, "duration of the drill")
                .help("start the step earlier, or increase `duration`"),
            );
        } else if end_us(&spanned.step) > duration_us {
            checker.add(
                Draft::warning(
                    Bearing::Weakens(CaveatKind::ShortFaults),
                    "this step lasts longer than the drill",
                    spanned.lasts,
                    "it ends with the drill",
                )
                .also(duration.span, "duration of the drill"),
            );
        }
    }
}
