//! All calls that read or write. We bring them into one form, and pass that on by the kind of descriptor.

use super::machine::MOST_RANDOM_BYTES;
use crate::Network;
use crate::linux::call::{Answer, Call, Event, OnSignal, Outcome, returns, waits};
use crate::linux::descriptors::{Descriptor, ObjectId};
use crate::linux::loader::{SCRATCH, SCRATCH_BYTES};
use crate::linux::{Errno, NEVER, Tracer};

const MOST_VECTORS: u64 = 1024;

/// The most that one write to the standard output takes.
const MOST_OUTPUT_BYTES: usize = 64 << 20;

/// Offsets in a `msghdr` and an `mmsghdr`.
const NAME_LENGTH: u64 = 8;
const CONTROL_LENGTH: u64 = 40;
const MESSAGE_LENGTH: u64 = 56;

#[derive(Default)]
pub(in crate::linux) struct Transfer {
    pub(in crate::linux) writes: bool,
    /// The address and length of each buffer.
    buffers: Vec<(u64, usize)>,
    pub(in crate::linux) flags: i32,
    /// The address of the peer's `sockaddr`. Then its length for a write, and the address of its length for a read.
    pub(in crate::linux) peer: (u64, u64),
    /// The address of the `msghdr`.
    header: u64,
}

impl Transfer {
    fn of(call: &Call) -> Result<Self, Errno> {
        let [_, address, count, fourth, name, name_length] = call.arguments;
        let (mut it, flat) = (Self::default(), vec![(address, count as usize)]);
        it.writes = [
            libc::SYS_write,
            libc::SYS_writev,
            libc::SYS_sendto,
            libc::SYS_sendmsg,
            libc::SYS_sendmmsg,
        ]
        .contains(&call.number);
        match call.number {
            libc::SYS_read | libc::SYS_write => it.buffers = flat,
            libc::SYS_readv | libc::SYS_writev => it.buffers = vectors(call, address, count)?,
            libc::SYS_recvfrom | libc::SYS_sendto => {
                (it.buffers, it.flags, it.peer) = (flat, fourth as i32, (name, name_length));
            }
            _ => {
                let [name, name_length, list, length] = call.words(address)?;
                it.peer = (
                    name,
                    if it.writes {
                        name_length
                    } else {
                        address + NAME_LENGTH
                    },
                );
                it.flags = if is_batch(call) { fourth } else { count } as i32;
                (it.buffers, it.header) = (vectors(call, list, length)?, address);
            }
        }
        Ok(it)
    }

    pub(in crate::linux) fn length(&self) -> usize {
        self.buffers
            .iter()
            .fold(0, |sum, it| sum.saturating_add(it.1))
    }

    /// The buffers, without their first bytes.
    pub(super) fn after(&self, mut skipped: usize) -> impl Iterator<Item = (u64, usize)> {
        self.buffers.iter().filter_map(move |&(address, length)| {
            let here = skipped.min(length);
            skipped -= here;
            (here < length).then(|| (address.wrapping_add(here as u64), length - here))
        })
    }

    /// The next bytes to write, up to a limit.
    pub(in crate::linux) fn gather(&self, call: &Call, most: usize) -> Result<Vec<u8>, Errno> {
        let mut bytes = Vec::new();
        for (address, length) in self.after(call.done) {
            if let count @ 1.. = length.min(most - bytes.len()) {
                bytes.append(&mut call.bytes(address, count)?);
            }
        }
        Ok(bytes)
    }

    /// Returns how many bytes the buffers had room for.
    pub(in crate::linux) fn scatter(&self, call: &Call, bytes: &[u8]) -> Result<usize, Errno> {
        let mut rest = bytes;
        for (address, length) in self.after(call.done) {
            let (piece, later) = rest.split_at(length.min(rest.len()));
            if !piece.is_empty() {
                call.thread.write(address, piece)?;
            }
            rest = later;
        }
        Ok(bytes.len() - rest.len())
    }

    /// Tells a reader that no control messages and no flags came with the bytes.
    pub(in crate::linux) fn finish_read(&self, call: &Call, sender: &[u8]) -> Result<(), Errno> {
        if self.header != 0 {
            call.put(self.header + CONTROL_LENGTH, &[0; 12])?;
        }
        call.put_sized(self.peer, sender)
    }

    /// Has Linux make the call, for one message.
    pub(super) fn make(&self, call: &mut Call) -> Result<u64, Errno> {
        let arguments = [call.arguments[0], self.header, self.flags as u64];
        match (is_batch(call), self.writes) {
            (true, true) => call.make(libc::SYS_sendmsg, &arguments),
            (true, false) => call.make(libc::SYS_recvmsg, &arguments),
            (false, _) => call.make_own(),
        }
    }
}

/// We transfer only the first message of such a call, as Linux may.
const fn is_batch(call: &Call) -> bool {
    matches!(call.number, libc::SYS_sendmmsg | libc::SYS_recvmmsg)
}

fn vectors(call: &Call, address: u64, count: u64) -> Result<Vec<(u64, usize)>, Errno> {
    if count > MOST_VECTORS {
        return Err(libc::EINVAL);
    }
    let bytes = call.bytes(address, count as usize * 16)?;
    let words = Vec::from_iter(bytes.as_chunks().0.iter().map(|it| u64::from_ne_bytes(*it)));
    let (pairs, _) = words.as_chunks();
    Ok(pairs
        .iter()
        .map(|&[address, length]| (address, length as usize))
        .collect())
}

impl Tracer {
    pub(super) fn transfer(&mut self, call: &mut Call, network: &mut dyn Network) -> Answer {
        let descriptor = self.descriptor(call, call.int(0))?;
        if matches!(descriptor, Descriptor::File | Descriptor::Epoll(_)) {
            return Ok(Outcome::Passes);
        }
        let transfer = Transfer::of(call)?;
        match self.transfer_on(descriptor, call, &transfer, network)? {
            Outcome::Returns(count) if is_batch(call) => call
                .put_int(transfer.header + MESSAGE_LENGTH, count as i32)
                .and(returns(1)),
            outcome => Ok(outcome),
        }
    }

    fn transfer_on(
        &mut self,
        descriptor: Descriptor,
        call: &mut Call,
        transfer: &Transfer,
        network: &mut dyn Network,
    ) -> Answer {
        match descriptor {
            Descriptor::Own(object) if self.timers.unread(object).is_some() => {
                self.read_timer(object, call, transfer)
            }
            Descriptor::Own(socket) => self.transfer_on_socket(socket, call, transfer, network),
            Descriptor::Local { is_socket } => self.transfer_locally(call, transfer, is_socket),
            Descriptor::Output(program) if transfer.writes => {
                let bytes = transfer.gather(call, MOST_OUTPUT_BYTES)?;
                self.programs
                    .get_mut(&program)
                    .ok_or(libc::EPIPE)?
                    .output
                    .extend(&bytes);
                returns(bytes.len())
            }
            Descriptor::Random if !transfer.writes => {
                let bytes =
                    self.random_bytes(call.program, transfer.length().min(MOST_RANDOM_BYTES));
                returns(transfer.scatter(call, &bytes)?)
            }
            _ => Ok(Outcome::Passes),
        }
    }

    fn read_timer(&mut self, object: ObjectId, call: &Call, transfer: &Transfer) -> Answer {
        if transfer.writes || transfer.length() < 8 {
            return Err(libc::EINVAL);
        }
        match self.timers.unread(object).map_or(0, std::mem::take) {
            0 if self.objects.is_nonblocking(object) => Err(libc::EAGAIN),
            0 => waits(Event::Own, NEVER, OnSignal::Restarts),
            count => returns(transfer.scatter(call, &count.to_ne_bytes())?),
        }
    }

    /// Calls that are faster ways for files. For other descriptors, libraries fall back to `read` and `write`.
    pub(super) fn copy(&mut self, call: &mut Call, network: &mut dyn Network) -> Answer {
        let other = match call.number {
            libc::SYS_sendfile => 1,
            libc::SYS_copy_file_range => 2,
            _ => 0,
        };
        match (
            self.descriptor(call, call.int(0))?,
            self.descriptor(call, call.int(other))?,
        ) {
            (Descriptor::File, Descriptor::File) => Ok(Outcome::Passes),
            (Descriptor::Own(socket), Descriptor::File) if other == 1 => {
                self.send_file(socket, call, network)
            }
            _ if other == 0 => Err(libc::EOPNOTSUPP),
            _ => Err(libc::EINVAL),
        }
    }

    fn send_file(
        &mut self,
        socket: ObjectId,
        call: &mut Call,
        network: &mut dyn Network,
    ) -> Answer {
        let [_, file, offset_at, count, ..] = call.arguments;
        let offset = match offset_at {
            0 => call.make(libc::SYS_lseek, &[file, 0, libc::SEEK_CUR as u64])?,
            _ => call.words::<1>(offset_at)?[0],
        };
        let count = call.make(
            libc::SYS_pread64,
            &[file, SCRATCH, count.min(SCRATCH_BYTES as u64 / 16), offset],
        )?;
        let (buffers, writes) = (vec![(SCRATCH, count as usize)], true);
        let outcome = self.transfer_on_socket(
            socket,
            call,
            &Transfer {
                buffers,
                writes,
                ..Transfer::default()
            },
            network,
        )?;
        if let Outcome::Returns(sent) = outcome {
            let end = offset as i64 + sent;
            match offset_at {
                0 => drop(call.make(libc::SYS_lseek, &[file, end as u64, libc::SEEK_SET as u64])?),
                _ => call.put_words(offset_at, &[end])?,
            }
        }
        Ok(outcome)
    }
}
