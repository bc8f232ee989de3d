//! `redrill import`: turns the state of a real cluster into a drill.

mod access;
mod connection;
mod running;
mod target;
mod tls;

use std::path::Path;

use redrill::import::RealCluster;
use redrill::reports::text::{TERMINAL_WIDTH, wrapped};
use redrill::sim::limits::TEXT_MB;
use redrill::{InvalidDrill, decode_text, read_file, read_stream};

use super::{Exit, ImportArguments, init, output};
pub(crate) use access::AccessArguments;
use target::Target;

pub(crate) fn import(arguments: &ImportArguments) -> Exit {
    let target = match running_node(arguments) {
        Ok(target) => target,
        Err(why) => {
            output::error(&why);
            return Exit::Usage;
        }
    };
    match drill_text(arguments, target.as_ref()) {
        Ok(text) => write(arguments, &text),
        Err(bad) => {
            output::invalid_drill(&bad);
            Exit::InvalidDrill
        }
    }
}

fn write(arguments: &ImportArguments, text: &str) -> Exit {
    let Some(path) = &arguments.out else {
        output::result(text);
        return Exit::Pass;
    };
    match init::write_new(path, text) {
        Ok(()) => {
            output::message(&format!("wrote {}", path.display()));
            Exit::Pass
        }
        Err(error) => {
            output::error(&error);
            Exit::Usage
        }
    }
}

fn drill_text(
    arguments: &ImportArguments,
    target: Option<&Target>,
) -> Result<String, InvalidDrill> {
    let (shown, text, mut cluster) = match target {
        Some(target) => ask(target, arguments)?,
        None => read(&arguments.source)?,
    };
    for path in &arguments.config {
        let settings = configuration(path)?;
        let shown = path.display().to_string();
        cluster = (cluster.with_config(&settings, &shown))
            .map_err(|error| error.explain(&shown, &settings))?;
    }
    if let Some(version) = arguments.engine {
        cluster = cluster.with_version(version);
    }
    let name = arguments.name.as_deref().unwrap_or("imported");
    let drill = cluster
        .drill(name, &arguments.zone)
        .map_err(|error| error.explain(&shown, &text))?;
    let warnings = drill.warnings.iter().map(|it| format!("warning: {it}"));
    for problem in warnings.chain(drill.problems) {
        output::message(&wrapped(&problem, TERMINAL_WIDTH));
    }
    // A real cluster can be in a state that no drill can start from, for example with slots that
    // have no owner.
    match redrill::parse("the imported drill", name, &drill.text, &[]) {
        Ok(loaded) => output::warnings(&loaded.warnings),
        Err(bad) => {
            output::message("the drill was written, but you must correct it before it can run:");
            output::invalid_drill(&bad);
        }
    }
    Ok(drill.text)
}

/// The running node that the arguments name, unless there is a file of this name.
fn running_node(arguments: &ImportArguments) -> Result<Option<Target>, String> {
    let source = &arguments.source;
    let target = match source.exists() {
        true => None,
        false => Target::parse(&source.to_string_lossy())?,
    };
    let url_has_tls = target.as_ref().is_some_and(|it| it.has_tls);
    arguments.access.check(url_has_tls)?;
    Ok(target)
}

/// Asks a running cluster. Returns the name of the source in messages, the list of nodes, and the cluster.
fn ask(
    target: &Target,
    arguments: &ImportArguments,
) -> Result<(String, String, RealCluster), InvalidDrill> {
    let address = &target.address;
    let failed = |why: String| InvalidDrill::about_server(address, &why);
    let access = arguments.access.read(target).map_err(failed)?;
    let text = running::nodes(address, &access).map_err(failed)?;
    let shown = format!("the cluster of {address}");
    let cluster =
        RealCluster::parse(&text, &shown).map_err(|error| error.explain(&shown, &text))?;
    let answers = running::answers(&cluster, address, &access);
    Ok((shown, text, cluster.with_answers(answers).asked_at(address)))
}

/// Reads a file or standard input.
fn read(file: &Path) -> Result<(String, String, RealCluster), InvalidDrill> {
    let (shown, text) = if file == Path::new("-") {
        let bytes = read_stream(std::io::stdin(), TEXT_MB).map_err(|error| error.to_string());
        let text = bytes.and_then(|bytes| decode_text(bytes).map_err(|error| error.to_string()));
        let text = text.map_err(|why| InvalidDrill::about_file("standard input", &why))?;
        ("standard input".to_owned(), text)
    } else {
        (file.display().to_string(), redrill::read_text(file)?)
    };
    let is_state_file = file.extension().is_some_and(|ending| ending == "conf");
    let cluster = match is_state_file {
        true => RealCluster::parse_state_file(&text, &shown),
        false => RealCluster::parse(&text, &shown),
    };
    let cluster = cluster.map_err(|error| error.explain(&shown, &text))?;
    Ok((shown, text, cluster))
}

/// Reads a `redis.conf`. Its comments may have any encoding.
pub(crate) fn configuration(path: &Path) -> Result<String, InvalidDrill> {
    let bytes = read_file(path, TEXT_MB).map_err(|error| {
        InvalidDrill::about_file(&path.display().to_string(), &error.to_string())
    })?;
    let text = decode_text(bytes.clone());
    Ok(text.unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into_owned()))
}
