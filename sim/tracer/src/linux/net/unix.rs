//! Unix sockets are real, so they could lead out of the simulation: to Docker, a resolver or a real database.
//!
//! A program reaches only those that the run has bound. Abstract names are the same for the whole machine, so we replace them
//! by names of this run.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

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

fn file_at(call: &Call, name: &[u8]) -> Option<FileId> {
    let path = Path::new(&format!("/proc/{}/cwd", call.thread.0)).join(OsStr::from_bytes(name));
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

    fn bind_unix_socket(&mut self, call: &mut Call, mut name: Vec<u8>) -> Answer {
        if is_path(&name) {
            call.make_own()?;
            self.sockets.unix.files.extend(file_at(call, &name));
            return returns(0);
        }
        let names = &mut self.sockets.unix.abstract_names;
        if name.is_empty() {
            name = format!("\0{:05x}", names.len()).into_bytes();
        }
        let index = names.iter().position(|it| *it == name).unwrap_or_else(|| {
            names.push(name);
            names.len() - 1
        });
        let [address, length] = self.put_abstract_name(call, index)?;
        returns(call.make(call.number, &[call.arguments[0], address, length])?)
    }

    fn real_abstract_name(&self, index: usize) -> Vec<u8> {
        [
            &FAMILY[..],
            format!("\0{}-{index}", self.objects.name).as_bytes(),
        ]
        .concat()
    }

    fn put_abstract_name(&self, call: &Call, index: usize) -> Result<[u64; 2], Errno> {
        let name = self.real_abstract_name(index);
        call.put(SCRATCH, &name)
            .map(|()| [SCRATCH, name.len() as u64])
    }

    /// The address and length of the name that Linux must get.
    fn real_unix_peer(&mut self, call: &Call, peer: (u64, u64)) -> Result<[u64; 2], Errno> {
        let (name, names) = (name_at(call, peer)?, &self.sockets.unix);
        if let Some(index) = names.abstract_names.iter().position(|it| *it == name) {
            return self.put_abstract_name(call, index);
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
                "send a datagram to an abstract Unix socket".to_owned(),
            );
            return Err(libc::ECONNREFUSED);
        }
        Ok(())
    }

    fn tell_unix_address(&mut self, call: &mut Call) -> Answer {
        call.put_int(SCRATCH, MOST_BYTES as i32)?;
        call.make(call.number, &[call.arguments[0], SCRATCH + 8, SCRATCH])?;
        let real = call.bytes(SCRATCH + 8, call.int_at(SCRATCH)? as usize)?;
        let mut names = self.sockets.unix.abstract_names.iter().enumerate();
        let shown = names
            .find(|it| self.real_abstract_name(it.0) == real)
            .map(|it| [&FAMILY[..], it.1].concat());
        call.put_sized(
            (call.arguments[1], call.arguments[2]),
            &shown.unwrap_or(real),
        )
        .and(returns(0))
    }
}
