//! Unix sockets are real, so they could lead out of the simulation: to Docker, a resolver or a real database.
//!
//! A program reaches only those that the run has bound. Abstract names and paths outside `TMPDIR` are the same for runs side by side,
//! so we replace them by names of this run.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::linux::call::{Answer, Call, Outcome, returns};
use crate::linux::calls::local::without_blocking;
use crate::linux::loader::SCRATCH;
use crate::linux::{Errno, Tracer};

/// The size of a `sockaddr_un`.
const MOST_BYTES: u32 = 110;

const FAMILY: [u8; 2] = (libc::AF_UNIX as u16).to_ne_bytes();

#[derive(Default)]
pub(super) struct Names {
    files: BTreeSet<FileId>,
    /// The real name of each ends with its index.
    abstract_names: Vec<Vec<u8>>,
    /// The same for paths. Each is absolute, and as the program wrote it.
    paths: Vec<(PathBuf, Vec<u8>)>,
}

/// The device, the inode, and the time of creation, because inodes are used again.
type FileId = (u64, u64, i64, i64);

fn name_at(call: &Call, (address, length): (u64, u64)) -> Result<Vec<u8>, Errno> {
    let bytes = call.bytes(address, (length as u32).min(MOST_BYTES) as usize)?;
    let name = bytes.strip_prefix(&FAMILY).ok_or(libc::EINVAL)?;
    let end = name.iter().position(|it| *it == 0).filter(|it| *it > 0);
    Ok(name[..end.unwrap_or(name.len())].to_vec())
}

fn is_path(name: &[u8]) -> bool {
    name.first().is_some_and(|it| *it != 0)
}

/// `folder` is a link in `/proc`.
fn absolute(folder: &str, name: &[u8]) -> Option<PathBuf> {
    let path = std::fs::read_link(folder)
        .ok()?
        .join(OsStr::from_bytes(name));
    Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
}

fn working_folder(call: &Call) -> String {
    format!("/proc/{}/cwd", call.thread.0)
}

fn put_name(call: &Call, name: &[u8]) -> Result<[u64; 2], Errno> {
    let address = [&FAMILY, name].concat();
    call.put(SCRATCH, &address)
        .map(|()| [SCRATCH, address.len() as u64])
}

fn file_at(call: &Call, name: &[u8]) -> Option<FileId> {
    let path = Path::new(&working_folder(call)).join(OsStr::from_bytes(name));
    // These depend on who asks, so the program could get another file than we do.
    let is_relative_to_process = name.starts_with(b"/proc/") || name.starts_with(b"/dev/fd/");
    let file = std::fs::metadata(path)
        .ok()
        .filter(|_| !is_relative_to_process)?;
    Some((file.dev(), file.ino(), file.mtime(), file.mtime_nsec()))
}

impl Tracer {
    pub(super) fn on_unix_socket(&mut self, call: &mut Call) -> Answer {
        let address = (call.arguments[1], call.arguments[2]);
        let (result, blocks) = match call.number {
            libc::SYS_bind => return self.bind_unix_socket(call, name_at(call, address)?),
            libc::SYS_getsockname | libc::SYS_getpeername => return self.tell_unix_address(call),
            libc::SYS_accept | libc::SYS_accept4 => {
                if call.has_waited && !self.is_ready_now(call, libc::POLLIN)? {
                    (Err(libc::EAGAIN), true)
                } else {
                    without_blocking(call, Call::make_own)
                }
            }
            libc::SYS_connect => {
                let [address, length] = self.real_unix_peer(call, address)?;
                without_blocking(call, |it| {
                    it.make(it.number, &[it.arguments[0], address, length])
                })
            }
            _ => {
                self.schedule.local_changes += u64::from(call.number == libc::SYS_shutdown);
                return Ok(Outcome::Passes);
            }
        };
        if result == Err(libc::EAGAIN) && blocks {
            return self.wait_locally(call, call.number == libc::SYS_connect, true);
        }
        self.schedule.local_changes += u64::from(result.is_ok());
        returns(result?)
    }

    fn bind_unix_socket(&mut self, call: &mut Call, name: Vec<u8>) -> Answer {
        let real = match is_path(&name) {
            true => self.add_path(call, name)?,
            false => self.add_abstract_name(name),
        };
        let [address, length] = put_name(call, &real)?;
        call.make(call.number, &[call.arguments[0], address, length])?;
        self.sockets.unix.files.extend(file_at(call, &real));
        returns(0)
    }

    /// Returns the real one.
    fn add_path(&mut self, call: &Call, name: Vec<u8>) -> Result<Vec<u8>, Errno> {
        let (folder, paths) = (working_folder(call), &mut self.sockets.unix.paths);
        let path = absolute(&folder, &name).ok_or(libc::ENOENT)?;
        let is_private = self
            .host
            .folder
            .canonicalize()
            .is_ok_and(|it| path.starts_with(it));
        if !is_private && paths.iter().all(|it| it.0 != path) {
            paths.push((path, name.clone()));
        }
        Ok(self.socket_instead_of(&folder, &name).unwrap_or(name))
    }

    fn add_abstract_name(&mut self, mut name: Vec<u8>) -> Vec<u8> {
        let names = &mut self.sockets.unix.abstract_names;
        if name.is_empty() {
            name = format!("\0{:05x}", names.len()).into_bytes();
        }
        let index = names.iter().position(|it| *it == name).unwrap_or_else(|| {
            names.push(name);
            names.len() - 1
        });
        self.real_abstract_name(index)
    }

    fn real_abstract_name(&self, index: usize) -> Vec<u8> {
        format!("\0{}-{index}", self.objects.name).into_bytes()
    }

    fn real_path(&self, index: usize) -> Vec<u8> {
        let path = self.host.folder.join(format!("socket-{index}"));
        path.as_os_str().as_bytes().to_vec()
    }

    /// The real path, if a program has bound a socket to this one. `folder` is a link in `/proc`.
    pub(in crate::linux) fn socket_instead_of(&self, folder: &str, name: &[u8]) -> Option<Vec<u8>> {
        let last = Path::new(OsStr::from_bytes(name)).file_name();
        let is_it = |path: &PathBuf| {
            path.file_name() == last && absolute(folder, name).as_ref() == Some(path)
        };
        let index = self.sockets.unix.paths.iter().position(|it| is_it(&it.0))?;
        Some(self.real_path(index))
    }

    /// The address and length of the name that Linux must get.
    fn real_unix_peer(&mut self, call: &Call, peer: (u64, u64)) -> Result<[u64; 2], Errno> {
        let (name, names) = (name_at(call, peer)?, &self.sockets.unix);
        if let Some(index) = names.abstract_names.iter().position(|it| *it == name) {
            return put_name(call, &self.real_abstract_name(index));
        }
        if let Some(real) = self.socket_instead_of(&working_folder(call), &name) {
            return put_name(call, &real);
        }
        let error = match is_path(&name).then(|| file_at(call, &name)) {
            Some(Some(file)) if names.files.contains(&file) => return Ok([peer.0, peer.1]),
            Some(None) => return Err(libc::ENOENT),
            Some(Some(_)) | None => libc::ECONNREFUSED,
        };
        let shown = String::from_utf8_lossy(&name).replace('\0', "@");
        // The C library asks this daemon for each user and host, and needs no answer.
        if !shown.ends_with("/nscd/socket") {
            self.refuse(call.program, format!("connect to the Unix socket {shown}"));
        }
        Err(error)
    }

    /// For a datagram with an address.
    pub(in crate::linux) fn check_unix_peer(
        &mut self,
        call: &Call,
        peer: (u64, u64),
    ) -> Result<(), Errno> {
        if peer.1 as u32 != 0 && self.real_unix_peer(call, peer)?[0] == SCRATCH {
            self.refuse(
                call.program,
                "send a datagram to a Unix socket outside TMPDIR".to_owned(),
            );
            return Err(libc::ECONNREFUSED);
        }
        Ok(())
    }

    fn tell_unix_address(&mut self, call: &mut Call) -> Answer {
        call.put_int(SCRATCH, MOST_BYTES as i32)?;
        call.make(call.number, &[call.arguments[0], SCRATCH + 8, SCRATCH])?;
        let real = call.bytes(SCRATCH + 8, call.int_at(SCRATCH)? as usize)?;
        let (names, name) = (
            &self.sockets.unix,
            real.get(FAMILY.len()..).unwrap_or_default(),
        );
        let as_path = name.strip_suffix(b"\0").unwrap_or(name);
        let mut of_abstract = names.abstract_names.iter().enumerate();
        let of_abstract = of_abstract.find(|it| self.real_abstract_name(it.0) == name);
        let of_path = (names.paths.iter().enumerate()).find(|it| self.real_path(it.0) == as_path);
        let shown = (of_abstract.map(|it| [&FAMILY[..], it.1].concat()))
            .or_else(|| of_path.map(|(_, it)| [&FAMILY[..], &it.1, b"\0"].concat()));
        call.put_sized(
            (call.arguments[1], call.arguments[2]),
            &shown.unwrap_or(real),
        )
        .and(returns(0))
    }
}
