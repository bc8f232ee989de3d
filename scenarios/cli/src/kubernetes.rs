//! `--kubernetes`, which several commands have.

use std::path::{Path, PathBuf};

use redrill::InvalidDrill;
use redrill::internal::{decode_text_lossy, read_file, read_stream};
use redrill_operate::import::Kubernetes;

use crate::output;

#[derive(Debug, Default, clap::Args)]
pub(crate) struct KubernetesArguments {
    /// Take hosts, zones, probes, volumes and budgets from the output of `kubectl get pods,statefulsets,configmaps,pvc,pv,pdb,nodes -o yaml`
    /// (or json), or of `helm template`; - reads standard input.
    #[arg(long, value_name = "FILE")]
    kubernetes: Option<PathBuf>,
}

impl KubernetesArguments {
    pub(crate) fn file(&self) -> Option<&Path> {
        self.kubernetes.as_deref()
    }

    pub(crate) fn read(&self) -> Result<Option<Kubernetes>, InvalidDrill> {
        let Some(path) = self.file() else {
            return Ok(None);
        };
        let (shown, bytes) = match path == Path::new("-") {
            true => (
                "standard input".to_owned(),
                read_stream(std::io::stdin(), Kubernetes::MOST_MB),
            ),
            false => (
                path.display().to_string(),
                read_file(path, Kubernetes::MOST_MB),
            ),
        };
        // A Windows console can save annotations in any encoding, and we read none of them.
        let text = bytes
            .and_then(|bytes| decode_text_lossy(&bytes))
            .map_err(|error| InvalidDrill::about_file(&shown, &error.to_string()))?;
        Kubernetes::parse(&text, &shown).map(Some)
    }
}

/// Adds to the overrides of a drill those that put it into its pods. Unless it `is_quiet`, prints what they assume.
pub(crate) fn overrides(
    kubernetes: Option<&Kubernetes>,
    drill: &Path,
    given: &[String],
    is_quiet: bool,
) -> Result<Vec<String>, InvalidDrill> {
    let Some(kubernetes) = kubernetes else {
        return Ok(given.to_vec());
    };
    let (overrides, summary) = kubernetes.overrides(drill, given)?;
    if !is_quiet {
        output::message(&summary);
    }
    Ok(overrides)
}
