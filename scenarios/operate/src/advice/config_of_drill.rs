//! `--config` for a drill: the settings of a `redis.conf` in place of its `[config]`.

use redrill::InvalidDrill;
use redrill::drill::unknown::logins;
use redrill_node::{Config, ServerVersion};
use toml::{Table, Value};

use crate::import::facts::real_cluster::RealCluster;
use crate::import::facts::settings::Fact;
use crate::import::facts::settings::unusable::UnusableConfig;
use crate::import::read::password_marks::may_be_equal;

/// An import decides about settings, such as what a file leaves out or includes. It needs some nodes for that.
const ANY_SHARD: &str = "\
    86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 192.0.2.1:6379@16379 myself,master - 0 0 1 connected 0-16383\n\
    e9d71f5ee7c92d6dc9e92ffdad17b8bd49418f98 192.0.2.2:6379@16379 slave 86f7e437faa5a7fce15d1ddcb9eaeaea377667b8 0 0 1 connected\n";

#[derive(Debug, thiserror::Error)]
pub enum RefusedConfig {
    #[error(transparent)]
    Invalid(#[from] InvalidDrill),
    #[error(transparent)]
    Unusable(#[from] UnusableConfig),
    #[error(
        "with these settings, no replica can log in to its master. Set masterauth to the value of requirepass, or give \
         --config the file that does"
    )]
    NoLogin,
}

/// Replaces `[config]` in the keys of a drill. A single node keeps the settings that the files do not decide. `files` has
/// the name and the text of each. Returns the warnings of the import.
///
/// # Errors
/// If a file has no settings, or no cluster could run with them. The drill would pass without what breaks it.
pub fn replace_config(
    keys: &mut Table,
    files: &[(String, String)],
    engine: Option<ServerVersion>,
) -> Result<Vec<String>, RefusedConfig> {
    let mut cluster =
        RealCluster::parse(ANY_SHARD, "").map_err(|error| error.explain("", ANY_SHARD))?;
    for (name, text) in files {
        cluster = cluster
            .with_config(text, name)
            .map_err(|error| error.explain(name, text))?;
    }
    cluster.check_config()?;
    if has_wrong_masterauth(&cluster) {
        return Err(RefusedConfig::NoLogin);
    }
    let own_engine = keys
        .get("engine")
        .and_then(Value::as_str)
        .and_then(ServerVersion::from_name);
    if let Some(version) = engine.or(own_engine) {
        cluster = cluster.with_version(version);
    }
    let drill = cluster
        .drill("", &[])
        .map_err(|error| error.explain("", ANY_SHARD))?;
    let mut imported: Table = drill.text.parse().map_err(|error: toml::de::Error| {
        InvalidDrill::about_file("the settings", error.message())
    })?;
    let mut config = take_table(&mut imported, "config");
    config.retain(|_, value| !value.is_table());
    let is_decided = |name: &str| {
        Config::directive(name)
            .is_some_and(|directive| cluster.declared(directive.name) != Fact::Unknown)
    };
    for (node, value) in take_table(keys, "config") {
        if let Value::Table(mut own) = value {
            own.retain(|name, _| !is_decided(name));
            config.insert(node, own.into());
        }
    }
    keys.insert("config".to_owned(), config.into());
    // With ACL users, the import does not know whether replicas can log in.
    if let Some(unknown) = take_table(&mut imported, "cluster").remove(logins::KEY) {
        let mut cluster = take_table(keys, "cluster");
        cluster.entry(logins::KEY).or_insert(unknown);
        keys.insert("cluster".to_owned(), cluster.into());
    }
    if let Some(engine) = imported.remove("engine") {
        keys.insert("engine".to_owned(), engine);
    }
    Ok(drill.warnings)
}

/// The password of another user is in no setting that we could compare.
fn has_wrong_masterauth(cluster: &RealCluster) -> bool {
    let [wanted, sent, user] = ["requirepass", "masterauth", "masteruser"]
        .map(|name| cluster.declared(name).value().unwrap_or_default());
    !wanted.is_empty() && user.is_empty() && !may_be_equal(wanted, sent)
}

fn take_table(keys: &mut Table, name: &str) -> Table {
    match keys.remove(name) {
        Some(Value::Table(table)) => table,
        Some(_) | None => Table::new(),
    }
}
