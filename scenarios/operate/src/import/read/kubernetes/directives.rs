//! The settings with which a pod starts its server next: the file that its command names, and then the arguments.
//!
//! A ConfigMap counts only if the server reads it where it is mounted. A script that copies it can also change it.
//! We know what the scripts of Bitnami's images change.

use std::collections::BTreeMap;

use super::object::{Fields, is_name};
use super::pods::{Pod, joined};
use super::start::Start;
use crate::import::read::config_file::is_directive_line;
use crate::import::read::error::ImportError;
use crate::import::read::settings::NodeSettings;

pub(crate) const STATE_FILE: &str = "cluster-config-file";
pub(crate) const DEFAULT_STATE_FILE: &str = "nodes.conf";

/// With those that are included. A file can include itself.
const MOST_FILES: usize = 16;

/// How the directives begin that Bitnami's scripts set from variables, whatever the chart's file has.
const SET_BY_BITNAMI: [&str; 11] = [
    "port",
    "tls-",
    "dir",
    "appendonly",
    "save",
    "requirepass",
    "master",
    "primary",
    "aclfile",
    "cluster-announce",
    "cluster-preferred",
];

/// Both parts can be a password.
#[derive(Clone)]
pub(super) struct Setting {
    pub(super) name: String,
    pub(super) value: String,
    pub(super) is_argument: bool,
}

/// What other sources than the manifests say about paths, ports and passwords.
#[derive(Clone, Default)]
pub(crate) struct Running {
    pub(crate) values: BTreeMap<&'static str, String>,
    /// Whether `INFO` shows that the servers get the signals of their containers.
    pub(crate) is_process_1: bool,
    /// Whether `--config` has given the server's file.
    pub(crate) has_file: bool,
}

impl Running {
    fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }
}

#[derive(Default)]
pub(super) struct Directives {
    /// In the order in which the server reads them.
    pub(super) settings: Vec<Setting>,
    /// Whether all others have their default.
    pub(super) is_complete: bool,
    /// The number of files that the server reads.
    pub(super) files: usize,
    /// Those of them that are in a ConfigMap.
    texts: Vec<String>,
    /// The number of a line in these files with which no server starts.
    pub(super) invalid_line: Option<usize>,
    /// Where the server starts.
    folder: Option<String>,
    /// Where its image has the data, unless something else is set.
    folder_of_image: Option<String>,
    pub(super) running: Running,
}

impl Directives {
    pub(super) fn of(pod: &Pod<'_>) -> Self {
        let start = Start::read(pod);
        let mut directives = Self {
            folder: start.folder,
            ..Self::default()
        };
        if let Some(arguments) = &start.arguments {
            directives.is_complete = true;
            directives.read_arguments(pod, arguments);
        } else if pod.runs_scripts_of_bitnami() {
            directives.read_as_bitnami(pod);
        }
        directives
    }

    pub(super) fn with(mut self, running: &Running) -> Self {
        self.running = running.clone();
        self
    }

    fn read_as_bitnami(&mut self, pod: &Pod<'_>) {
        let server = if pod.is_valkey() { "valkey" } else { "redis" };
        let own_files = ["overrides", server]
            .map(|name| format!("/opt/bitnami/{server}/mounted-etc/{name}.conf"));
        let [overrides, whole] = &own_files;
        if pod.file(whole).is_some() {
            self.read_file(pod, whole);
        } else {
            self.read_file(
                pod,
                &format!("/opt/bitnami/{server}/etc/{server}-default.conf"),
            );
            self.settings.retain(|setting| {
                !SET_BY_BITNAMI
                    .iter()
                    .any(|start| setting.name.starts_with(start))
            });
            if pod.mount_of(overrides).is_some() {
                self.read_file(pod, overrides);
            }
        }
        if !own_files.iter().any(|path| pod.mount_of(path).is_some()) {
            let folder = pod.server_variable("DATA_DIR").map(str::to_owned);
            self.folder_of_image = folder.or_else(|| Some(format!("/bitnami/{server}/data")));
            if let Some(value) = pod.server_variable("AOF_ENABLED") {
                self.add(pod, &["appendonly".to_owned(), value.to_owned()], true);
            }
        }
        let flags = pod.server_variable("EXTRA_FLAGS").and_then(shlex::split);
        self.read_arguments(pod, &flags.unwrap_or_default());
    }

    fn read_arguments(&mut self, pod: &Pod<'_>, arguments: &[String]) {
        for group in arguments.chunk_by(|_, next| !next.starts_with("--")) {
            let Some(option) = group[0].strip_prefix("--") else {
                for path in group {
                    self.read_file(pod, &pod.expanded(path));
                }
                continue;
            };
            // The name and the value can be one argument.
            let mut words = shlex::split(option).unwrap_or_default();
            words.extend_from_slice(&group[1..]);
            let is_secret = words.first().is_some_and(|name| name == "requirepass");
            for word in words.iter_mut().filter(|_| !is_secret) {
                *word = pod.expanded(word);
            }
            // A variable after the value can have further options.
            if words
                .iter()
                .skip(2)
                .any(|word| word.starts_with(['$', '-']))
                && words[0] != "user"
            {
                self.forget();
            } else {
                self.add(pod, &words, true);
            }
        }
    }

    fn read_file(&mut self, pod: &Pod<'_>, path: &str) {
        self.files += 1;
        let path = joined(self.folder.as_deref().unwrap_or("/"), path);
        let Some(text) = pod.file(&path).filter(|_| self.files <= MOST_FILES) else {
            return self.forget();
        };
        self.texts.push(text.to_owned());
        if let Err(ImportError::BadSetting { line, .. }) =
            NodeSettings::default().read_configuration(text)
        {
            self.invalid_line = Some(line);
        }
        for words in text.lines().filter_map(shlex::split) {
            self.add(pod, &words, false);
        }
    }

    /// What we cannot read can override all that came before.
    fn forget(&mut self) {
        self.settings.clear();
        self.is_complete = false;
    }

    fn add(&mut self, pod: &Pod<'_>, words: &[String], is_argument: bool) {
        match words {
            [] => {}
            [name, path] if name.eq_ignore_ascii_case("include") => self.read_file(pod, path),
            [name, values @ ..] => self.settings.push(Setting {
                name: name.to_lowercase(),
                value: values.join(" "),
                is_argument,
            }),
        }
    }

    /// The ConfigMaps of the pod that have settings which may reach the server on a way that we do not see, as `NAME (KEY)`.
    pub(super) fn unused_config_maps(&self, pod: &Pod<'_>) -> Vec<String> {
        if self.is_complete {
            return Vec::new();
        }
        let volumes = pod.object.list("spec.volumes").iter();
        let sources =
            volumes.flat_map(|volume| volume.list("projected.sources").iter().chain([volume]));
        let mut unused = Vec::new();
        for map in
            sources.filter_map(|source| pod.beside("ConfigMap", source.text("configMap.name")))
        {
            for (key, value) in map["data"].as_object().into_iter().flatten() {
                let text = value.as_str().unwrap_or_default();
                let is_read = self.texts.iter().any(|read| read == text);
                if has_settings(text) && !is_read && is_name(map.name()) && is_name(key) {
                    unused.push(format!("{} ({key})", map.name()));
                }
            }
        }
        unused
    }

    /// As the manifest writes it, also if that is a variable.
    pub(super) fn written(&self, name: &str) -> Option<&str> {
        let last = self.settings.iter().rfind(|setting| setting.name == name);
        last.map(|setting| setting.value.as_str())
    }

    /// The value of the manifest, or else the one that runs.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let written = self.written(name).filter(|value| !value.starts_with('$'));
        written.or_else(|| self.running.get(name))
    }

    pub(super) fn has_default(&self, name: &str) -> bool {
        self.is_complete && self.written(name).is_none()
    }

    pub(super) fn data_folder(&self) -> Option<String> {
        let absolute = |path: &str| {
            let start = if path.starts_with('/') {
                "/"
            } else {
                self.folder.as_deref()?
            };
            Some(joined(start, path))
        };
        let paths = [
            self.get("dir"),
            self.running.get("dir"),
            self.has_default("dir").then_some("."),
            self.folder_of_image.as_deref(),
        ];
        paths.into_iter().flatten().find_map(absolute)
    }

    pub(super) fn state_file(&self) -> Option<&str> {
        let has_default = self.has_default(STATE_FILE) || self.folder_of_image.is_some();
        self.get(STATE_FILE)
            .or(has_default.then_some(DEFAULT_STATE_FILE))
    }

    /// `None` if that is unknown.
    pub(super) fn has_password(&self) -> Option<bool> {
        let default = self.has_default("requirepass").then_some("");
        let values = [
            self.written("requirepass"),
            self.running.get("requirepass"),
            default,
        ];
        values
            .into_iter()
            .flatten()
            .map(|value| !value.is_empty())
            .max()
    }

    pub(super) fn has_users(&self) -> bool {
        self.written("aclfile").or(self.written("user")).is_some()
    }
}

/// A script has a line such as `timeout 5 redis-cli ping`, which looks like a directive.
fn has_settings(text: &str) -> bool {
    let mut lines = text
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'));
    let directives = lines.clone().filter(|line| is_directive_line(line)).count();
    2 * directives > lines.clone().count() || lines.any(|line| line.starts_with("cluster-enabled "))
}
