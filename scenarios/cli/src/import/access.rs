//! How to log in to the servers, with the options of `redis-cli`.

use std::path::PathBuf;

use console::Term;

use super::target::Target;
use super::tls::Tls;

/// The variables from which `redis-cli` and `valkey-cli` take the password.
const PASSWORD_VARIABLES: [&str; 2] = ["REDISCLI_AUTH", "VALKEYCLI_AUTH"];

/// Each option names it, because `next_help_heading` would also cover the later options of the command.
const HEADING: &str = "Options for HOST:PORT, as in redis-cli";

/// The options of `redis-cli` for a connection.
#[derive(Clone, Debug, Default, clap::Args)]
pub(crate) struct AccessArguments {
    /// The password. Other users of this machine can see it; the variable REDISCLI_AUTH or VALKEYCLI_AUTH is safer.
    #[arg(short = 'a', long = "pass", value_name = "PASSWORD", help_heading = HEADING)]
    pass: Option<String>,
    /// The user name.
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    user: Option<String>,
    /// Ask for the password.
    #[arg(long, conflicts_with = "pass", help_heading = HEADING)]
    askpass: bool,
    /// Use TLS, as with rediss://.
    #[arg(long, help_heading = HEADING)]
    tls: bool,
    /// The certificate of the authority that signed those of the servers. Without it, the system's authorities are used,
    /// and the server's name is checked too.
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    cacert: Option<PathBuf>,
    /// The client certificate. By default, servers ask for one.
    #[arg(long, value_name = "FILE", requires = "key", help_heading = HEADING)]
    cert: Option<PathBuf>,
    /// The private key of the client certificate.
    #[arg(long, value_name = "FILE", requires = "cert", help_heading = HEADING)]
    key: Option<PathBuf>,
    /// The server name for TLS, if it is not HOST.
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    sni: Option<String>,
    /// Accept any certificate.
    #[arg(long, conflicts_with = "cacert", help_heading = HEADING)]
    insecure: bool,
}

/// What a connection needs.
pub(super) struct Access {
    pub(super) user: Option<String>,
    pub(super) password: Option<String>,
    pub(super) tls: Option<Tls>,
}

impl AccessArguments {
    /// Fails if an option for TLS would have no effect.
    pub(crate) fn check(&self, url_has_tls: bool) -> Result<(), String> {
        let has_option =
            self.cacert.is_some() || self.cert.is_some() || self.sni.is_some() || self.insecure;
        match has_option && !self.tls && !url_has_tls {
            true => Err("the options for certificates need --tls, or rediss://".to_owned()),
            false => Ok(()),
        }
    }

    /// The same options for `redis-cli`, without the password. Paths are absolute, because a script can run anywhere.
    pub(crate) fn for_cli(&self, target: Option<&Target>) -> Vec<String> {
        let mut words = Vec::new();
        let user = self.user.clone().or_else(|| target?.user.clone());
        words.extend(
            user.into_iter()
                .flat_map(|user| ["--user".to_owned(), user]),
        );
        let has_tls = self.tls || target.is_some_and(|target| target.has_tls);
        words.extend(has_tls.then(|| "--tls".to_owned()));
        for (option, path) in [
            ("--cacert", &self.cacert),
            ("--cert", &self.cert),
            ("--key", &self.key),
        ] {
            if let Some(path) = path {
                let path = std::path::absolute(path).unwrap_or_else(|_| path.clone());
                words.extend([option.to_owned(), path.display().to_string()]);
            }
        }
        words.extend(
            self.sni
                .iter()
                .flat_map(|name| ["--sni".to_owned(), name.clone()]),
        );
        words.extend(self.insecure.then(|| "--insecure".to_owned()));
        words
    }

    /// Reads the password and the certificates. Options win over the URL, and the URL over the environment.
    ///
    /// # Errors
    /// What is missing or cannot be read.
    pub(super) fn read(&self, target: &Target) -> Result<Access, String> {
        let asked = self.askpass.then(ask_password).transpose()?;
        let set = PASSWORD_VARIABLES.into_iter().flat_map(std::env::var);
        let given = [asked, self.pass.clone(), target.password.clone()];
        let password = (given.into_iter().flatten())
            .chain(set.filter(|it| !it.is_empty()))
            .next();
        let user = self.user.clone().or_else(|| target.user.clone());
        if user.is_some() && password.is_none() {
            return Err("a user needs a password: set REDISCLI_AUTH, or use --askpass".to_owned());
        }
        let tls = (self.tls || target.has_tls).then(|| {
            let client = self.cert.as_deref().zip(self.key.as_deref());
            Tls::new(
                self.cacert.as_deref(),
                client,
                self.sni.clone(),
                self.insecure,
            )
        });
        Ok(Access {
            user,
            password,
            tls: tls.transpose()?,
        })
    }
}

fn ask_password() -> Result<String, String> {
    let terminal = Term::stderr();
    let cannot = |error: std::io::Error| format!("cannot read the password: {error}");
    terminal.write_str("Password: ").map_err(cannot)?;
    terminal.read_secure_line().map_err(cannot)
}
