//! Addresses that repeat, where Linux must randomize them: Docker forbids to turn that off.
//!
//! OpenSSL mixes addresses into its random numbers, so no Node.js program would repeat. We choose those of the heap and of
//! all mappings. The main stack and the program's own code stay where Linux has put them.

use crate::linux::Tracer;
use crate::linux::call::{Answer, Call, Outcome, returns};
use crate::linux::sys::Thread;

/// The filter stops these only if [`are_addresses_random`].
pub(in crate::linux) const CALLS: &str = "brk mmap mremap";

const PAGE: u64 = 4096;

/// Far from what Linux chooses.
const HEAP: u64 = 0x5000_0000_0000;
const MAPPINGS: u64 = 0x6000_0000_0000;

/// The part of its address space that a process has used, in bytes. An address is not used again.
#[derive(Clone, Copy, Default)]
pub(in crate::linux) struct Layout {
    heap: u64,
    mappings: u64,
}

impl Layout {
    const fn place(&mut self, length: u64) -> u64 {
        let address = MAPPINGS + self.mappings;
        // Linux refuses absurd lengths, which must not use up the space.
        self.mappings += (length % (1 << 40)).next_multiple_of(PAGE);
        address
    }
}

/// Whether it is one of [`CALLS`].
pub(in crate::linux) const fn is_placed(call: &Call) -> bool {
    matches!(
        call.number,
        libc::SYS_brk | libc::SYS_mmap | libc::SYS_mremap
    )
}

pub(in crate::linux) fn are_addresses_random(thread: Thread) -> bool {
    let text = std::fs::read_to_string(format!("/proc/{}/personality", thread.0));
    let flags = text
        .ok()
        .and_then(|it| i32::from_str_radix(it.trim(), 16).ok());
    flags.is_none_or(|it| it & libc::ADDR_NO_RANDOMIZE == 0)
}

impl Tracer {
    pub(super) fn place_memory(&mut self, call: &mut Call) -> Answer {
        let layout = &mut self.processes.get_mut(&call.pid).ok_or(libc::ESRCH)?.layout;
        let [address, length, new_length, ..] = call.arguments;
        match call.number {
            libc::SYS_brk => move_break(layout, call),
            libc::SYS_mmap if address == 0 && call.int(3) & libc::MAP_FIXED == 0 => {
                returns(call.make_with(0, layout.place(length))?)
            }
            libc::SYS_mremap if call.int(3) == libc::MREMAP_MAYMOVE && new_length > length => {
                // Linux would replace what is at the new address, so we first reserve it.
                let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS) as u64;
                let to = call.make(
                    libc::SYS_mmap,
                    &[layout.place(new_length), new_length, 0, flags, u64::MAX, 0],
                )?;
                let flags = (libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED) as u64;
                returns(call.make(call.number, &[address, length, new_length, flags, to])?)
            }
            _ => Ok(Outcome::Passes),
        }
    }
}

/// `brk` returns the old end of the heap if it fails.
fn move_break(layout: &mut Layout, call: &mut Call) -> Answer {
    if (HEAP..MAPPINGS).contains(&call.arguments[0]) {
        let [old, new] =
            [HEAP + layout.heap, call.arguments[0]].map(|it| it.next_multiple_of(PAGE));
        let access = (libc::PROT_READ | libc::PROT_WRITE) as u64;
        let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE) as u64;
        let result = match new.cmp(&old) {
            std::cmp::Ordering::Less => call.make(libc::SYS_munmap, &[new, old - new]),
            std::cmp::Ordering::Equal => Ok(0),
            std::cmp::Ordering::Greater => call.make(
                libc::SYS_mmap,
                &[old, new - old, access, flags, u64::MAX, 0],
            ),
        };
        if result.is_ok() {
            layout.heap = call.arguments[0] - HEAP;
        }
    }
    returns(HEAP + layout.heap)
}
