//! No decoder reserves much more memory than its input justifies, even if the input states wrong
//! lengths.

use bytes::BytesMut;
use proptest::prelude::*;
use redrill_node::bus;
use redrill_node::formats::{aof, rdb, resp};
use redrill_node::store::Limits;
use redrill_node::{Config, Engine, SavedState};

const DUMPS: &str = include_str!("fixtures/dumps.txt");
const RDB: &[u8] = include_bytes!("fixtures/dump.rdb");
const BUS: &[u8] = redrill_cluster::fixtures::BUS_PACKETS;

/// Allowed memory for an empty input, bytes.
const BASE: u64 = 64 << 10;

/// Allowed memory for each byte of input, bytes. An element of two bytes becomes a word in a table,
/// and a growing table is copied.
const EACH: u64 = 512;

/// Maximum compression ratio (`LZF`).
const UNPACKED: u64 = 88;

fn holds(what: &str, data: &[u8], decode: impl FnOnce()) {
    let packed = data.windows(1).any(|byte| byte == b"\xc3");
    let each = if packed { EACH * UNPACKED } else { EACH };
    let limit = BASE + each * data.len() as u64;
    let most = allocation_counter::measure(decode).bytes_max;
    let len = data.len();
    assert!(
        most <= limit,
        "{what}: {most} bytes for {len}: {}",
        data.escape_ascii()
    );
}

/// Runs every decoder on the same bytes.
fn all_hold(data: &[u8]) {
    holds("rdb", data, || drop(rdb::read(data)));
    holds("payload", data, || {
        drop(rdb::restore(
            &signed(data),
            &Limits::DEFAULT,
            Engine::Redis70,
        ))
    });
    holds("bus", data, || drop(bus::decode(data)));
    holds("request", data, || {
        let mut input = BytesMut::from(data);
        let mut decoder = resp::RequestDecoder::new();
        while let Ok(Some(_)) = decoder.next(&mut input) {}
    });
    holds("reply", data, || drop(resp::decode_reply(data)));
    holds("aof", data, || {
        let mut reader = aof::AofReader::new(data, 0);
        while let Ok(Some(_)) = reader.next_command() {}
    });
    holds("manifest", data, || drop(aof::Manifest::parse(data)));
    holds("nodes.conf", data, || drop(SavedState::parse(data)));
    holds("redis.conf", data, || drop(Config::parse_file(data)));
}

/// Appends a valid footer to a payload.
fn signed(content: &[u8]) -> Vec<u8> {
    let mut payload = [content, &[10, 0]].concat();
    let sum = crc::Crc::<u64>::new(&crc::CRC_64_REDIS).checksum(&payload);
    payload.extend_from_slice(&sum.to_le_bytes());
    payload
}

#[test]
fn wrong_lengths_reserve_no_memory() {
    let long: [&[u8]; 3] = [
        b"\x80\x1f\xff\xff\xff",
        b"\x81\x00\x00\x00\xff\xff\xff\xff\xff",
        b"\x7f\xff",
    ];
    for code in 0..=21_u8 {
        for len in long {
            let value = [&[code][..], len].concat();
            all_hold(&value);
            all_hold(&[b"REDIS0010", &[code, 1, b'k'][..], len].concat());
            all_hold(&[b"REDIS0010", &[code][..], len].concat());
        }
    }
    for text in [
        &b"*1048576\r\n$536870912\r\n"[..],
        b"*2147483647\r\n",
        b"%2147483647\r\n",
        b"$536870912\r\nabc",
        b"RCmb\xff\xff\xff\xff",
        b"RCmb\x00\x00\x08\xd0\x00\x01\x00\x00\x00\x00\xff\xff",
        b"REDIS0010\xfb\x81\xff\xff\xff\xff\xff\xff\xff\xff\x81\xff\xff\xff\xff\xff\xff\xff\xff",
        b"\x0b\x0c\x08\x00\x00\x00\xff\xff\xff\xff\x01\x00\x00\x00",
    ] {
        all_hold(text);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    fn any_bytes_reserve_limited_memory(data in proptest::collection::vec(any::<u8>(), 0..200)) {
        all_hold(&data);
    }

    #[test]
    fn damaged_values_reserve_limited_memory(which in any::<proptest::sample::Index>(), changed_at in any::<proptest::sample::Index>(), byte: u8, cut in any::<proptest::sample::Index>()) {
        let payloads: Vec<Vec<u8>> = DUMPS
            .lines()
            .filter_map(|line| line.rsplit(' ').next())
            .map(|hex| {
                let pairs = hex.as_bytes().as_chunks::<2>().0.iter();
                pairs
                    .map(|pair| u8::from_str_radix(std::str::from_utf8(pair).unwrap(), 16).unwrap())
                    .collect()
            })
            .collect();
        let payload: &Vec<u8> = which.get(&payloads);
        let mut content = payload[..payload.len() - 10].to_vec();
        let changed = changed_at.index(content.len());
        content[changed] = byte;
        all_hold(&content);
        for real in [RDB, &BUS[..4512]] {
            let mut real = real.to_vec();
            let changed = changed_at.index(real.len());
            real[changed] = byte;
            all_hold(&real);
            real.truncate(cut.index(real.len()));
            all_hold(&real);
        }
    }
}
