//! Files are real, except those that tell about the network, the processor, chance and process ids.

use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use crate::Network;
use crate::linux::call::{Answer, Call, Event, OnSignal, Outcome, returns, waits};
use crate::linux::loader::SCRATCH;
use crate::linux::{Errno, FIRST_PID, NEVER, Tracer};

impl Tracer {
    /// The argument with this index is a path.
    pub(super) fn on_path(
        &mut self,
        call: &mut Call,
        index: usize,
        network: &dyn Network,
    ) -> Answer {
        let Ok(Ok(path)) = call.path(call.arguments[index]).map(String::from_utf8) else {
            return Ok(Outcome::Passes);
        };
        if path == "/proc/self" && matches!(call.number, libc::SYS_readlink | libc::SYS_readlinkat)
        {
            let mut target = call.pid.to_string();
            target.truncate(call.arguments[index + 2] as usize);
            call.put(call.arguments[index + 1], target.as_bytes())?;
            return returns(target.len());
        }
        // The JVM ignores TMPDIR for these files, and deletes those of processes that it cannot see.
        if path.starts_with("/tmp/hsperfdata_") {
            return Err(libc::EACCES);
        }
        let folder = match (index, call.int(0)) {
            (0, _) | (_, libc::AT_FDCWD) => format!("/proc/{}/cwd", call.thread.0),
            (_, fd) => format!("/proc/{}/fd/{fd}", call.thread.0),
        };
        if matches!(call.number, libc::SYS_open | libc::SYS_openat)
            && waits_at_fifo(call.int(index + 1), &folder, &path)
        {
            return self.open_fifo(call, index + 1);
        }
        let socket = self.socket_instead_of(&folder, path.as_bytes());
        let Some(mut other) = self.replacement(call, &path, network)?.or(socket) else {
            return Ok(Outcome::Passes);
        };
        other.push(0);
        call.put(SCRATCH, &other)?;
        returns(call.make_with(index, SCRATCH)?)
    }

    /// A writer waits for a reader, as in Linux. A reader waits only in its first `read`.
    fn open_fifo(&mut self, call: &mut Call, index: usize) -> Answer {
        let flags = call.arguments[index];
        match call.make_with(index, flags | libc::O_NONBLOCK as u64) {
            Err(libc::ENXIO) => waits(Event::Local, NEVER, OnSignal::Restarts),
            result => {
                self.schedule.local_changes += 1;
                call.make(libc::SYS_fcntl, &[result?, libc::F_SETFL as u64, flags])?;
                returns(result?)
            }
        }
    }

    fn replacement(
        &mut self,
        call: &Call,
        path: &str,
        network: &dyn Network,
    ) -> Result<Option<Vec<u8>>, Errno> {
        let text = match path {
            "/etc/hosts" => hosts(network),
            "/etc/resolv.conf" => "nameserver 127.0.0.53\noptions attempts:1\n".to_owned(),
            "/etc/nsswitch.conf" => "passwd: files\ngroup: files\nhosts: files dns\n".to_owned(),
            "/sys/devices/system/cpu/online" | "/sys/devices/system/cpu/possible" => {
                "0\n".to_owned()
            }
            "/proc/sys/kernel/random/uuid" => uuid(&self.random_bytes(call.program, 16)),
            _ => return Ok(self.with_real_id(path).map(String::into_bytes)),
        };
        let file = self
            .host
            .folder
            .join(path.rsplit('/').next().unwrap_or(path));
        // Resolvers read the file again if its time has changed.
        if fs::read(&file).ok().is_none_or(|it| it != text.as_bytes()) {
            fs::write(&file, text).map_err(|error| error.raw_os_error().unwrap_or(libc::EIO))?;
        }
        Ok(Some(file.as_os_str().as_bytes().to_vec()))
    }

    fn with_real_id(&self, path: &str) -> Option<String> {
        let parts = path.strip_prefix("/proc/")?.split('/').map(|part| {
            let id = part.parse().ok().filter(|it| *it >= FIRST_PID);
            let real = id.and_then(|it| self.ids.find(it).ok());
            real.map_or(part.to_owned(), |it| it.1.0.to_string())
        });
        Some(format!("/proc/{}", Vec::from_iter(parts).join("/"))).filter(|it| it != path)
    }
}

/// Whether Linux would let this `open` wait for the other end of a named pipe.
fn waits_at_fifo(flags: i32, folder: &str, path: &str) -> bool {
    flags & (libc::O_NONBLOCK | libc::O_RDWR | libc::O_PATH | libc::O_DIRECTORY) == 0
        && !path.starts_with("/proc/")
        && !path.starts_with("/dev/")
        && fs::metadata(Path::new(folder).join(path)).is_ok_and(|it| it.file_type().is_fifo())
}

fn hosts(network: &dyn Network) -> String {
    let own = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let others = network
        .names()
        .into_iter()
        .map(|(name, ip)| format!("{ip} {name}\n"));
    format!(
        "127.0.0.1 localhost {}\n{}",
        own.trim(),
        String::from_iter(others)
    )
}

fn uuid(random: &[u8]) -> String {
    let it = String::from_iter(random.iter().map(|byte| format!("{byte:02x}")));
    format!(
        "{}-{}-4{}-8{}-{}\n",
        &it[..8],
        &it[8..12],
        &it[13..16],
        &it[17..20],
        &it[20..]
    )
}
