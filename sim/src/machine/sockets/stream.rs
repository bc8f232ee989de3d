//! A TCP connection with its bytes. [`Connection`] only counts them, which is all that the event world needs.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::machine::network::Network;
use crate::machine::tcp::{Connection, Progress, Side};

#[derive(Debug)]
pub(super) struct ByteStream {
    pub(super) tcp: Connection,
    /// What each side has written and what has not arrived yet.
    sent: [VecDeque<Bytes>; 2],
}

impl ByteStream {
    pub(super) fn new(tcp: Connection) -> Self {
        let sent = Default::default();
        Self { tcp, sent }
    }

    /// Returns how many bytes the send buffer took.
    pub(super) fn write(
        &mut self,
        side: Side,
        bytes: &[u8],
        now_us: u64,
        network: &mut Network,
    ) -> usize {
        let taken = self.tcp.write(side, bytes.len() as u64, now_us, network) as usize;
        if taken > 0 {
            self.sent[side as usize].push_back(Bytes::copy_from_slice(&bytes[..taken]));
        }
        taken
    }

    /// As [`Connection::poll`]. `arrive` gets the bytes that have arrived, with the side that wrote them.
    pub(super) fn poll(
        &mut self,
        now_us: u64,
        network: &mut Network,
        mut arrive: impl FnMut(Side, Bytes),
    ) -> [Progress; 2] {
        let progress = self.tcp.poll(now_us, network);
        for sender in Side::BOTH {
            let sent = &mut self.sent[sender as usize];
            let mut left = progress[sender.other() as usize].arrived_bytes as usize;
            while left > 0
                && let Some(first) = sent.front_mut()
            {
                let bytes = first.split_to(left.min(first.len()));
                if first.is_empty() {
                    sent.pop_front();
                }
                left -= bytes.len();
                arrive(sender, bytes);
            }
        }
        progress
    }
}
