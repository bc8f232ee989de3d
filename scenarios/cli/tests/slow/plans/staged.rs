//! The functions of `plan.sh` in `sh`, with a client that prints replies from files.
//!
//! Real servers would need minutes to expire keys, hang or restart in all the ways that the script must tell apart.

use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::{Command, Stdio};

use super::operator::Ended;
use super::{SAME_HOST, planned, script};

/// All that the script may need. The `PATH` has no real client.
const TOOLS: &str =
    "awk cat cut date fold grep head ln mktemp mv paste sed sh sleep sort tail timeout tr";

/// It is called with `-h HOST -p PORT COMMAND`.
const CLIENT: &str = r#"#!/bin/sh
case "$5 $6" in
  'CONFIG GET') echo "$7"; sed -n "s/^$7://p" "$2:$4" ;;
  'CONFIG REWRITE') echo 'ERR Rewriting config file: Permission denied' ;;
  *) cat "$2:$4" ;;
esac
"#;

pub(super) const M1: &str = "10.0.0.1:6379";
pub(super) const R1: &str = "10.0.0.1:6380";

/// The lines of all replies of m1. The other nodes than it and r1 never answer.
pub(super) const MASTER: &str = "\
process_id:11
run_id:first
uptime_in_seconds:100
config_file:/etc/m1.conf
dir:/data/m1
cluster-config-file:nodes.conf
loading:0
expired_keys:0
evicted_keys:0
role:master
master_replid:history
cmdstat_lpop:calls=0,usec=0
db0:keys=1000,expires=0,avg_ttl=0
cluster_state:ok
aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa :0@0 myself,master - 0 0 1 connected 0-5460
";

pub(super) const REPLICA: &str = "\
process_id:12
run_id:second
uptime_in_seconds:100
config_file:/etc/r1.conf
dir:/data/r1
cluster-config-file:nodes.conf
loading:0
role:slave
master_replid:history
db0:keys=1000,expires=0,avg_ttl=0
cluster_state:ok
aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa :0@0 master - 0 0 1 connected 0-5460
bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb :0@0 master - 0 0 2 connected 5461-16383
cccccccccccccccccccccccccccccccccccccccc :0@0 myself,slave aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 0 0 1 connected
";

pub(super) struct Stage {
    folder: tempfile::TempDir,
    /// A script without its steps.
    head: String,
}

impl Stage {
    pub(super) fn new() -> Self {
        let (_, _, folder) = planned(&format!("{SAME_HOST}appendonly = 'yes'"));
        let head = script(&folder)
            .split("\nbegin \"$@\"\n")
            .next()
            .unwrap()
            .to_owned();
        let bin = folder.path().join("bin");
        std::fs::create_dir(&bin).unwrap();
        let path = std::env::var_os("PATH").unwrap();
        for tool in TOOLS.split(' ') {
            let mut places = std::env::split_paths(&path).map(|place| place.join(tool));
            symlink(places.find(|place| place.exists()).unwrap(), bin.join(tool)).unwrap();
        }
        let stage = Self { folder, head };
        stage.write("bin/redis-cli", CLIENT);
        let executable = std::fs::Permissions::from_mode(0o755);
        std::fs::set_permissions(bin.join("redis-cli"), executable).unwrap();
        stage
    }

    pub(super) fn write(&self, file: &str, text: &str) {
        std::fs::write(self.folder.path().join(file), text).unwrap();
    }

    pub(super) fn rename(&self, from: &str, to: &str) {
        std::fs::rename(self.folder.path().join(from), self.folder.path().join(to)).unwrap();
    }

    /// Healthy nodes, and no step is done.
    pub(super) fn reset(&self) {
        self.write(M1, MASTER);
        self.write(R1, REPLICA);
        self.write("plan.sh.progress", "");
    }

    /// Runs these lines instead of the steps. A wait of a second takes 10 ms.
    pub(super) fn start(&self, meant: &str, steps: &str, arguments: &[&str]) -> Ended {
        self.write("clock", "0");
        let own = format!(
            "exec 2>&1\nnodes='m1 r1'\nfacts() {{ :; }}\nmeant() {{ during 1 1 {meant}; }}\n\
             date() {{ cat clock; }}\nsleep() {{ echo $(($(date) + 1)) >clock; command sleep 0.01; }}"
        );
        let script = format!("{}\n{own}\nbegin \"$@\"\n{steps}\nfinish\n", self.head);
        self.write("plan.sh", &script);
        let output = Command::new("/bin/sh")
            .arg("plan.sh")
            .args(arguments)
            .current_dir(self.folder.path())
            .env("PATH", self.folder.path().join("bin"))
            .stdin(Stdio::null())
            .output()
            .unwrap();
        Ended {
            code: output.status.code(),
            printed: String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned(),
        }
    }
}
