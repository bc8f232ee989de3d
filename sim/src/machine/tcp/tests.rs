use proptest::prelude::*;

use super::Side::{Acceptor, Opener};
use super::*;
use crate::machine::network::Degradation;
use crate::machine::network::tests::constant;

const LATENCY_US: u64 = 100;
const LOOPBACK: u32 = 65_483;
const MS: u64 = 1_000;

const ROUTE: Route = Route {
    opener: 0,
    acceptor: 1,
    port: Port::Bus,
};

/// A connection between hosts 0 and 1. Both applications read at once what arrives.
struct Harness {
    connection: Connection,
    network: Network,
    now_us: u64,
    /// Time, side and number of bytes of everything that arrived.
    arrivals: Vec<(u64, Side, u64)>,
    eof: [bool; 2],
    errors: [Option<ConnectionError>; 2],
    writable: [bool; 2],
    reads: [bool; 2],
}

impl Harness {
    fn new(segment_bytes: u32) -> Self {
        Self {
            connection: Connection::new(ROUTE, segment_bytes),
            network: constant(LATENCY_US, 2, segment_bytes),
            now_us: 0,
            arrivals: Vec::new(),
            eof: [false; 2],
            errors: [None; 2],
            writable: [false; 2],
            reads: [true; 2],
        }
    }

    fn nodelay(segment_bytes: u32) -> Self {
        let mut harness = Self::new(segment_bytes);
        for side in Side::BOTH {
            harness
                .connection
                .set_nodelay(side, true, 0, &mut harness.network);
        }
        harness
    }

    fn write(&mut self, side: Side, bytes: u64) -> u64 {
        self.connection
            .write(side, bytes, self.now_us, &mut self.network)
    }

    fn close(&mut self, side: Side) {
        self.connection.close(side, self.now_us, &mut self.network);
    }

    fn fault(&mut self, change: impl FnOnce(&mut Network)) {
        self.poll();
        change(&mut self.network);
    }

    fn cut_both(&mut self) {
        self.fault(|network| {
            network.cut(0, 1);
            network.cut(1, 0);
        });
    }

    fn heal_both(&mut self) {
        self.fault(|network| {
            network.heal(0, 1);
            network.heal(1, 0);
        });
    }

    /// Runs until `at_us`.
    fn until(&mut self, at_us: u64) -> &mut Self {
        loop {
            let next_us = self.connection.next_event_us().max(self.now_us);
            if next_us > at_us {
                break;
            }
            self.now_us = next_us;
            self.poll();
        }
        self.now_us = at_us;
        self
    }

    fn poll(&mut self) {
        let progress = self.connection.poll(self.now_us, &mut self.network);
        for (side, progress) in Side::BOTH.into_iter().zip(progress) {
            let index = side as usize;
            if progress.arrived_bytes > 0 {
                self.arrivals
                    .push((self.now_us, side, progress.arrived_bytes));
                if self.reads[index] {
                    let bytes = progress.arrived_bytes;
                    self.connection
                        .read(side, bytes, self.now_us, &mut self.network);
                }
            }
            self.eof[index] |= progress.eof;
            self.errors[index] = self.errors[index].or(progress.error);
            self.writable[index] |= progress.writable;
        }
    }

    /// Reads everything that has arrived, and from now on what arrives.
    fn start_reading(&mut self, side: Side) {
        self.reads[side as usize] = true;
        let bytes = self.connection.unread_bytes(side);
        self.connection
            .read(side, bytes, self.now_us, &mut self.network);
    }

    fn arrived_at(&self, side: Side) -> Vec<(u64, u64)> {
        let of_side = self.arrivals.iter().filter(|arrival| arrival.1 == side);
        of_side.map(|&(at_us, _, bytes)| (at_us, bytes)).collect()
    }

    /// Sends a request and its short answer. Returns how long the request took.
    fn request(&mut self, mut bytes: u64) -> u64 {
        let began_us = self.now_us;
        while bytes + self.connection.undelivered_bytes(Opener) > 0 {
            bytes -= self.write(Opener, bytes);
            self.until(self.now_us + LATENCY_US);
        }
        let took_us = self.now_us - began_us;
        self.write(Acceptor, 5);
        self.until(self.now_us + 10 * MS);
        took_us
    }

    /// A request and its answer, which make the session interactive for the acceptor.
    fn exchange_messages(&mut self) {
        self.write(Opener, 2_300);
        self.until(self.now_us + LATENCY_US);
        self.write(Acceptor, 2_300);
        self.until(self.now_us + 2 * LATENCY_US);
    }
}

#[test]
fn bytes_arrive_after_the_latency() {
    let mut harness = Harness::new(LOOPBACK);
    harness.write(Opener, 500);
    harness.until(MS);
    assert_eq!(harness.arrived_at(Acceptor), [(LATENCY_US, 500)]);
}

#[test]
fn a_long_write_arrives_completely() {
    let mut harness = Harness::new(1_448);
    let bytes = 50_000;
    assert_eq!(harness.write(Opener, bytes), bytes);
    harness.until(10 * MS);
    let total: u64 = harness
        .arrived_at(Acceptor)
        .iter()
        .map(|arrival| arrival.1)
        .sum();
    assert_eq!(total, bytes);
}

#[test]
fn buffers_grow_until_a_large_write_needs_one_trip() {
    for segment_bytes in [1_448, LOOPBACK] {
        for bytes in [100_000, 1_000_000] {
            let mut harness = Harness::nodelay(segment_bytes);
            let took_us = [(); 4].map(|()| harness.request(bytes));
            assert!(took_us[0] <= 9 * LATENCY_US, "{bytes}: {took_us:?}");
            assert_eq!(took_us[3], LATENCY_US, "{bytes}: {took_us:?}");
        }
    }
}

#[test]
fn buffers_stop_growing_at_some_megabytes() {
    let mut harness = Harness::nodelay(1_448);
    harness.request(100 << 20);
    harness.reads[Acceptor as usize] = false;
    let taken = harness.write(Opener, 100 << 20);
    harness.until(harness.now_us + MS);
    assert_eq!(taken.div_ceil(1 << 10), 4 << 10);
    let waiting = harness.connection.unread_bytes(Acceptor);
    assert_eq!(waiting.div_ceil(1 << 20), 3);
}

#[test]
fn sequence_numbers_do_not_overflow() {
    let mut harness = Harness::nodelay(LOOPBACK);
    let (rounds, bytes) = (90_000, 50_000);
    for round in 0..rounds {
        let at_us = round * MS;
        assert_eq!(harness.write(Opener, bytes), bytes);
        harness.until(at_us + MS / 2);
        harness.write(Acceptor, 1);
        harness.until(at_us + MS);
        let answered_us = at_us + MS / 2 + LATENCY_US;
        let expected = [
            (at_us + LATENCY_US, Acceptor, bytes),
            (answered_us, Opener, 1),
        ];
        assert_eq!(std::mem::take(&mut harness.arrivals), expected);
    }
}

#[test]
fn a_second_small_write_waits_for_the_first_ones_acknowledgement() {
    let mut harness = Harness::new(LOOPBACK);
    harness.write(Opener, 100);
    harness.write(Opener, 50);
    harness.write(Opener, 25);
    harness.until(10 * MS);
    assert_eq!(
        harness.arrived_at(Acceptor),
        [(LATENCY_US, 100), (3 * LATENCY_US, 75)],
        "a new receiver acknowledges at once, and the waiting writes share a segment"
    );
}

#[test]
fn nodelay_does_not_wait() {
    let mut harness = Harness::nodelay(LOOPBACK);
    harness.write(Opener, 100);
    harness.until(10);
    harness.write(Opener, 50);
    harness.until(10 * MS);
    assert_eq!(
        harness.arrived_at(Acceptor),
        [(LATENCY_US, 100), (LATENCY_US + 10, 50)]
    );
}

#[test]
fn in_an_interactive_session_an_unanswered_message_is_acknowledged_after_40_ms() {
    let mut harness = Harness::new(LOOPBACK);
    for _ in 0..3 {
        harness.exchange_messages();
        harness.until(harness.now_us + 500 * MS);
    }
    // A vote request, which is answered on another connection, and then the PONG of the new master.
    let asked_us = harness.now_us;
    harness.write(Opener, 2_256);
    harness.until(asked_us + MS);
    harness.write(Opener, 2_400);
    harness.until(asked_us + 100 * MS);
    let arrivals = harness.arrived_at(Acceptor);
    let late_us = arrivals[arrivals.len() - 1].0 - asked_us;
    assert!((40 * MS..=45 * MS).contains(&late_us), "{late_us}");
}

#[track_caller]
fn assert_second_message_does_not_wait(mut harness: Harness) {
    let asked_us = harness.now_us;
    harness.write(Opener, 2_256);
    harness.until(asked_us + MS);
    harness.write(Opener, 2_400);
    harness.until(asked_us + 100 * MS);
    assert_eq!(
        harness.arrived_at(Acceptor).last(),
        Some(&(asked_us + MS + LATENCY_US, 2_400))
    );
}

/// Measured on Linux: 43 ms on the loopback interface, and less than 0.1 ms with segments of 1448 bytes.
#[test]
fn a_message_of_two_segments_is_acknowledged_at_once() {
    let mut harness = Harness::new(1_448);
    for _ in 0..3 {
        harness.exchange_messages();
        harness.until(harness.now_us + 500 * MS);
    }
    assert_second_message_does_not_wait(harness);
}

#[test]
fn without_an_interactive_session_reading_acknowledges_at_once() {
    let mut harness = Harness::new(LOOPBACK);
    harness.exchange_messages();
    harness.until(500 * MS);
    // The first unanswered message is acknowledged late and ends the interactive session.
    harness.write(Opener, 2_256);
    harness.until(1_000 * MS);
    assert_second_message_does_not_wait(harness);
}

#[test]
fn an_answer_carries_the_delayed_acknowledgement() {
    let mut harness = Harness::new(LOOPBACK);
    for _ in 0..3 {
        harness.exchange_messages();
        harness.until(harness.now_us + 500 * MS);
    }
    let asked_us = harness.now_us;
    harness.write(Opener, 2_256);
    harness.until(asked_us + 10 * MS);
    harness.write(Opener, 99);
    harness.write(Acceptor, 2_256);
    harness.until(asked_us + 100 * MS);
    let expected_us = asked_us + 10 * MS + 2 * LATENCY_US;
    assert_eq!(
        harness.arrived_at(Acceptor).last(),
        Some(&(expected_us, 99))
    );
}

#[test]
fn a_segment_sent_into_a_partition_arrives_with_the_first_retransmission_after_it() {
    let mut harness = Harness::nodelay(LOOPBACK);
    harness.cut_both();
    harness.write(Opener, 100);
    harness.until(50 * MS);
    harness.write(Opener, 50);
    harness.until(1_000 * MS).heal_both();
    harness.until(60_000 * MS);
    // Retransmissions follow after 200, 400 and 800 ms: at 0.2, 0.6 and 1.4 s.
    assert_eq!(
        harness.arrived_at(Acceptor),
        [(1_400 * MS + LATENCY_US, 150)]
    );
}

#[test]
fn a_partition_between_two_writes_delays_only_the_second() {
    let mut harness = Harness::nodelay(LOOPBACK);
    harness.write(Opener, 100);
    harness.until(10 * MS).cut_both();
    harness.until(20 * MS);
    harness.write(Opener, 50);
    harness.until(30 * MS).heal_both();
    harness.until(5_000 * MS);
    let resent_us = 20 * MS + 200 * MS + 2 * LATENCY_US;
    assert_eq!(
        harness.arrived_at(Acceptor),
        [(LATENCY_US, 100), (resent_us + LATENCY_US, 50)]
    );
}

#[test]
fn in_a_partition_eighty_small_writes_fill_the_send_buffer() {
    let mut harness = Harness::nodelay(1_448);
    harness.cut_both();
    let mut writes = 0;
    while harness.write(Opener, 70) == 70 {
        writes += 1;
        harness.until(writes * 10 * MS);
    }
    assert!((78..=82).contains(&writes), "{writes}");
}

#[test]
fn a_sender_without_acknowledgements_stops_sending() {
    let mut harness = Harness::nodelay(LOOPBACK);
    harness.fault(|network| network.cut(1, 0));
    harness.write(Opener, 100);
    harness.until(100 * MS);
    harness.write(Opener, 50);
    harness.until(300 * MS);
    harness.write(Opener, 25);
    harness.until(3_500 * MS);
    let arrived: Vec<u64> = harness
        .arrived_at(Acceptor)
        .iter()
        .map(|arrival| arrival.1)
        .collect();
    assert_eq!(
        arrived,
        [100, 50],
        "the third write waits for a retransmission"
    );
    harness.fault(|network| network.heal(1, 0));
    harness.until(10_000 * MS);
    assert_eq!(
        harness
            .arrived_at(Acceptor)
            .iter()
            .map(|arrival| arrival.1)
            .sum::<u64>(),
        175
    );
}

#[test]
fn a_full_receive_buffer_blocks_the_writer_until_the_reader_continues() {
    let mut harness = Harness::nodelay(1_448);
    harness.reads[Acceptor as usize] = false;
    let mut taken = 0;
    for _ in 0..1_000 {
        taken += harness.write(Opener, 10_000);
        harness.until(harness.now_us + MS);
    }
    assert!(taken < 1_000_000, "{taken}");
    let waiting = harness.connection.unread_bytes(Acceptor);
    assert!(
        waiting <= RECEIVE_BUFFER_BYTES && waiting > RECEIVE_BUFFER_BYTES / 2,
        "{waiting}"
    );
    assert!(!harness.writable[Opener as usize]);
    harness.start_reading(Acceptor);
    harness.until(harness.now_us + 1_000 * MS);
    assert!(harness.writable[Opener as usize]);
    let arrived: u64 = harness
        .arrived_at(Acceptor)
        .iter()
        .map(|arrival| arrival.1)
        .sum();
    assert_eq!(arrived, taken);
}

#[test]
fn a_window_update_that_is_lost_in_a_partition_reaches_the_sender_after_it() {
    let mut harness = Harness::nodelay(1_448);
    harness.reads[Acceptor as usize] = false;
    let mut taken = 0;
    for _ in 0..100 {
        taken += harness.write(Opener, 10_000);
        harness.until(harness.now_us + MS);
    }
    harness.cut_both();
    harness.start_reading(Acceptor);
    harness.until(harness.now_us + 5_000 * MS).heal_both();
    harness.until(harness.now_us + 60_000 * MS);
    let arrived: u64 = harness
        .arrived_at(Acceptor)
        .iter()
        .map(|arrival| arrival.1)
        .sum();
    assert_eq!(arrived, taken);
}

#[test]
fn a_window_probe_replaces_a_lost_window_update() {
    let mut harness = Harness::new(LOOPBACK);
    harness.reads[Opener as usize] = false;
    let mut taken = harness.write(Acceptor, 65_590);
    harness.until(LATENCY_US);
    harness.fault(|network| network.cut(0, 1));
    harness.start_reading(Opener);
    taken += harness.write(Acceptor, 65_483);
    harness.until(1_000 * MS);
    harness.fault(|network| network.heal(0, 1));
    harness.until(5_000 * MS);
    let arrived = harness.arrived_at(Opener);
    assert!(arrived.last().unwrap().0 > 1_000 * MS, "{arrived:?}");
    assert_eq!(arrived.iter().map(|arrival| arrival.1).sum::<u64>(), taken);
}

#[test]
fn close_sends_everything_that_was_written_and_a_fin() {
    let mut harness = Harness::new(LOOPBACK);
    harness.write(Opener, 100);
    harness.write(Opener, 50);
    harness.close(Opener);
    assert!(!harness.connection.is_finished());
    harness.until(MS);
    assert_eq!(
        harness.arrived_at(Acceptor),
        [(LATENCY_US, 150)],
        "the FIN ends the wait of Nagle's algorithm"
    );
    assert!(harness.eof[Acceptor as usize]);
    harness.close(Acceptor);
    harness.until(2 * MS);
    assert!(harness.connection.is_finished());
    assert_eq!(harness.errors, [None, None]);
}

#[test]
fn close_with_unread_bytes_sends_a_rst() {
    let mut harness = Harness::new(LOOPBACK);
    harness.reads[Acceptor as usize] = false;
    harness.write(Opener, 100);
    harness.until(MS);
    harness.close(Acceptor);
    harness.until(2 * MS);
    assert_eq!(
        harness.errors[Opener as usize],
        Some(ConnectionError::Reset)
    );
}

#[test]
fn a_write_to_a_closed_end_is_answered_with_a_rst() {
    let mut harness = Harness::new(LOOPBACK);
    harness.close(Acceptor);
    harness.until(MS);
    assert!(harness.eof[Opener as usize]);
    harness.write(Opener, 100);
    harness.until(2 * MS);
    assert_eq!(
        harness.errors[Opener as usize],
        Some(ConnectionError::Reset)
    );
    assert!(
        !harness.connection.is_finished(),
        "the writer has not closed it yet"
    );
    harness.close(Opener);
    assert!(harness.connection.is_finished());
}

#[test]
fn a_host_resets_old_connections_after_its_power_is_back() {
    let mut harness = Harness::new(LOOPBACK);
    harness
        .connection
        .lose_power(Acceptor, 0, &mut harness.network);
    harness.network.set_powered_off(1, true);
    harness.write(Opener, 100);
    harness.until(2_000 * MS);
    assert_eq!(harness.errors[Opener as usize], None);
    harness.fault(|network| network.set_powered_off(1, false));
    harness.until(3_000 * MS);
    assert_eq!(
        harness.errors[Opener as usize], None,
        "retransmissions come at 1.4 and 3.0 s"
    );
    harness.until(3_010 * MS);
    assert_eq!(
        harness.errors[Opener as usize],
        Some(ConnectionError::Reset)
    );
}

#[test]
fn the_kernel_gives_up_after_the_last_retransmission() {
    let mut harness = Harness::new(LOOPBACK);
    harness
        .connection
        .lose_power(Acceptor, 0, &mut harness.network);
    harness.network.set_powered_off(1, true);
    harness.write(Opener, 100);
    harness.until(900_000 * MS);
    assert_eq!(harness.errors[Opener as usize], None);
    harness.until(1_000_000 * MS);
    assert_eq!(
        harness.errors[Opener as usize],
        Some(ConnectionError::TimedOut)
    );
    assert_eq!(harness.connection.next_event_us(), NEVER);
}

#[test]
fn poll_reports_what_an_earlier_write_has_processed() {
    let mut harness = Harness::new(LOOPBACK);
    harness.write(Opener, 100);
    harness.now_us = 5 * MS;
    harness.write(Acceptor, 1);
    assert_eq!(harness.connection.next_event_us(), 0);
    harness.until(10 * MS);
    assert_eq!(harness.arrived_at(Acceptor), [(5 * MS, 100)]);
    assert_eq!(harness.arrived_at(Opener), [(5 * MS + LATENCY_US, 1)]);
}

#[test]
fn the_handshake_takes_one_and_a_half_round_trips() {
    let mut network = constant(LATENCY_US, 2, LOOPBACK);
    let mut handshake = Handshake::new(ROUTE);
    assert_eq!(handshake.send_syn(0, &mut network), Transit::Arrives(100));
    assert_eq!(
        handshake.answer_syn(100, true, &mut network),
        SynAnswer::Accepted {
            opener_us: 200,
            acceptor_us: 300
        }
    );
    assert_eq!(
        handshake.answer_syn(100, false, &mut network),
        SynAnswer::Refused(200)
    );
}

#[test]
fn syns_are_retransmitted_after_1_3_and_7_s() {
    let mut network = constant(LATENCY_US, 2, LOOPBACK);
    network.cut(0, 1);
    let mut handshake = Handshake::new(ROUTE);
    let mut times = vec![0];
    while !handshake.is_last() {
        assert_eq!(
            handshake.send_syn(times[times.len() - 1], &mut network),
            Transit::Lost
        );
        times.push(handshake.retry_at_us());
    }
    let seconds: Vec<u64> = times.iter().map(|at_us| at_us / 1_000_000).collect();
    assert_eq!(seconds, [0, 1, 3, 7, 15, 31, 63, 127]);
}

#[derive(Clone, Debug)]
enum Operation {
    Write(Side, u64),
    Cut(u16, u16),
    Heal(u16, u16),
    Lossy(bool),
    Reading(Side, bool),
    Wait(u64),
}

fn operation() -> impl Strategy<Value = Operation> {
    let side = prop_oneof![Just(Opener), Just(Acceptor)];
    let way = prop_oneof![Just((0, 1)), Just((1, 0))];
    prop_oneof![
        4 => (side.clone(), 1..200_000_u64).prop_map(|(side, bytes)| Operation::Write(side, bytes)),
        4 => (side.clone(), 1..3_000_u64).prop_map(|(side, bytes)| Operation::Write(side, bytes)),
        1 => way.clone().prop_map(|(from, to)| Operation::Cut(from, to)),
        2 => way.prop_map(|(from, to)| Operation::Heal(from, to)),
        1 => any::<bool>().prop_map(Operation::Lossy),
        1 => (side, any::<bool>()).prop_map(|(side, reads)| Operation::Reading(side, reads)),
        4 => (1..2_000_000_u64).prop_map(Operation::Wait),
        4 => (1..500_u64).prop_map(Operation::Wait),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn all_bytes_arrive_and_none_arrives_too_early(
        operations in prop::collection::vec(operation(), 1..60),
        nodelay in any::<[bool; 2]>(),
        segment_bytes in prop_oneof![Just(1_448), Just(LOOPBACK)],
    ) {
        let mut harness = Harness::new(segment_bytes);
        for side in Side::BOTH {
            harness.connection.set_nodelay(side, nodelay[side as usize], 0, &mut harness.network);
        }
        // By the side that writes: times, and how many bytes were written by then.
        let mut written: [Vec<(u64, u64)>; 2] = [vec![(0, 0)], vec![(0, 0)]];
        for operation in operations {
            match operation {
                Operation::Write(side, bytes) => {
                    let taken = harness.write(side, bytes);
                    let total = written[side as usize].last().unwrap().1 + taken;
                    written[side as usize].push((harness.now_us, total));
                }
                Operation::Cut(from, to) => harness.fault(|network| network.cut(from, to)),
                Operation::Heal(from, to) => harness.fault(|network| network.heal(from, to)),
                Operation::Lossy(true) => harness.fault(|network| {
                    for (from, to) in [(0, 1), (1, 0)] {
                        let by = Degradation { loss: 0.3, delay_us: 500 };
                        network.degrade(1, from, to, by);
                    }
                }),
                Operation::Lossy(false) => harness.fault(|network| network.restore(1)),
                Operation::Reading(side, true) => {
                    harness.poll();
                    harness.start_reading(side);
                }
                Operation::Reading(side, false) => {
                    harness.poll();
                    harness.reads[side as usize] = false;
                }
                Operation::Wait(time_us) => {
                    harness.until(harness.now_us + time_us);
                }
            }
        }
        harness.fault(|network| {
            network.restore(1);
            while network.is_cut(0, 1) { network.heal(0, 1); }
            while network.is_cut(1, 0) { network.heal(1, 0); }
        });
        for side in Side::BOTH {
            harness.start_reading(side);
        }
        harness.until(harness.now_us + 300_000 * MS);
        prop_assert_eq!(harness.errors, [None, None]);
        for side in Side::BOTH {
            let written = &written[side as usize];
            let mut total = 0;
            for (at_us, bytes) in harness.arrived_at(side.other()) {
                total += bytes;
                let left_by_us = at_us - LATENCY_US;
                let could = written.iter().rev().find(|&&(by_us, _)| by_us <= left_by_us);
                prop_assert!(total <= could.map_or(0, |&(_, bytes)| bytes), "early at {}", at_us);
            }
            prop_assert_eq!(total, written.last().unwrap().1);
            prop_assert_eq!(harness.connection.undelivered_bytes(side), 0);
        }
    }
}
