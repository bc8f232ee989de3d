//! Properties that the decoders must have for any input. There is one function per format. It panics
//! if a property is violated.

use bytes::{BufMut, BytesMut};
use redrill_node::bus;
use redrill_node::formats::{aof, rdb, resp};
use redrill_node::store::{Limits, Value};
use redrill_node::{Config, Engine, SavedState, nodes_conf};

/// Feeds `data` to the decoder `next` in chunks, as a stream delivers it. `next` returns `Err(true)`
/// for an error after which the stream cannot be read any more.
fn feed<T>(
    data: &[u8],
    chunk_len: usize,
    mut next: impl FnMut(&mut BytesMut) -> Result<Option<T>, bool>,
) {
    let mut buf = BytesMut::new();
    for chunk in data.chunks(chunk_len) {
        buf.put_slice(chunk);
        loop {
            match next(&mut buf) {
                Ok(Some(_)) | Err(false) => {}
                Ok(None) => break,
                Err(true) => return,
            }
        }
    }
}

/// A chunk length that depends on the input, so that the fuzzer can vary it.
fn chunk_len(data: &[u8]) -> usize {
    1 + usize::from(data.first().copied().unwrap_or(0))
}

/// Cluster bus packets: the result does not depend on the chunks, and a decoded message can be encoded
/// and decoded again.
pub(crate) fn bus(data: &[u8]) {
    let decode = |chunk_len| {
        let mut results = Vec::new();
        let mut decoder = bus::Decoder::new();
        feed(data, chunk_len, |buf| {
            let result = decoder.next(buf);
            if !matches!(result, Ok(None)) {
                results.push(result.clone());
            }
            result.map_err(|error| error.is_fatal())
        });
        results
    };
    let whole = decode(data.len().max(1));
    assert_eq!(whole, decode(chunk_len(data)));
    for message in whole.into_iter().flatten().flatten() {
        let mut packet = BytesMut::new();
        bus::encode(&message, &mut packet);
        assert_eq!(packet.len(), bus::encoded_len(&message));
        assert_eq!(bus::decode(&packet), Ok(message));
    }
}

/// Requests: the result does not depend on the chunks, the lengths are correct, and a decoded command
/// can be encoded and decoded again.
pub(crate) fn resp_request(data: &[u8]) {
    let decode = |chunk_len| {
        let mut results = Vec::new();
        let mut decoder = resp::RequestDecoder::new();
        feed(data, chunk_len, |buf| {
            let result = decoder.next(buf);
            if !matches!(result, Ok(None)) {
                results.push(result.clone());
            }
            result.map_err(|_| true)
        });
        results
    };
    let whole = decode(data.len().max(1));
    assert_eq!(whole, decode(chunk_len(data)));
    let requests: Vec<_> = whole.into_iter().flatten().flatten().collect();
    let taken: usize = requests.iter().map(|request| request.wire_len).sum();
    assert!(taken <= data.len());
    // Nobody sends commands without words. They come from empty lines.
    for request in requests
        .iter()
        .filter(|request| !request.command.is_empty())
    {
        let mut wire = BytesMut::new();
        resp::encode_command(&request.command, &mut wire);
        assert_eq!(wire.len(), resp::command_len(&request.command));
        let again = resp::RequestDecoder::new().next(&mut wire);
        assert_eq!(again.unwrap().unwrap().command, request.command);
    }
}

/// Replies: the bytes after a reply do not matter, and encoding a decoded reply gives the same bytes
/// every time.
pub(crate) fn resp_reply(data: &[u8]) {
    let Ok(Some((reply, len))) = resp::decode_reply(data) else {
        return;
    };
    assert!(resp::decode_reply(&data[..len]).unwrap().is_some());
    assert_eq!(resp::decode_reply(&data[..len - 1]), Ok(None));
    for resp3 in [false, true] {
        let mut wire = BytesMut::new();
        resp::encode_reply(&reply, resp3, &mut wire);
        let (again, len) = resp::decode_reply(&wire).unwrap().unwrap();
        assert_eq!(len, wire.len());
        let mut wire_again = BytesMut::new();
        resp::encode_reply(&again, resp3, &mut wire_again);
        assert_eq!(wire, wire_again);
    }
}

/// State files: an error's position is within the text, and a parsed state can be written and parsed
/// again.
pub(crate) fn nodes_conf(data: &[u8]) {
    let _ = nodes_conf::parse_cluster_nodes(data);
    match SavedState::parse(data) {
        Ok(Some(state)) => {
            let text = state.to_text();
            let again = SavedState::parse(text.as_bytes()).unwrap().unwrap();
            assert_eq!(again.to_text(), text);
        }
        Ok(None) => assert!(data.is_empty()),
        Err(error) => {
            assert!(error.span.start <= error.span.end && error.span.end <= data.len());
            assert!(error.line > 0 && error.column > 0);
        }
    }
}

/// Configuration files: the value that `CONFIG GET` returns for a directive can be set again.
pub(crate) fn redis_conf(data: &[u8]) {
    match Config::parse_file(data) {
        Ok((config, _)) => {
            for directive in Config::directives() {
                // Some engines lack some directives.
                let Some(shown) = config.get(directive.name) else {
                    continue;
                };
                let mut again = Config::default();
                if again.set(directive.name, &shown).is_ok() {
                    assert_eq!(
                        again.get(directive.name).unwrap(),
                        shown,
                        "{}",
                        directive.name
                    );
                }
            }
        }
        Err(error) => {
            let lines = data.split(|&byte| byte == b'\n').count();
            assert!((1..=lines).contains(&error.line));
        }
    }
}

/// RDB files: the result does not depend on the chunks, and a decoded snapshot can be encoded and
/// decoded again.
pub(crate) fn rdb(data: &[u8]) {
    read_rdb(data);
    // A checksum of 0 is not verified. Without this, damaged files would be rejected before they are
    // decoded.
    if let Some(start) = data.len().checked_sub(8) {
        read_rdb(&[&data[..start], &[0; 8]].concat());
    }
    read_rdb_in_chunks(data);
}

fn read_rdb_in_chunks(data: &[u8]) {
    let mut decoder = rdb::Decoder::new();
    let mut input = BytesMut::new();
    let mut result = Ok(None);
    for chunk in data.chunks(chunk_len(data)) {
        input.put_slice(chunk);
        result = decoder.next(&mut input);
        assert!(decoder.taken() <= data.len());
        if !matches!(result, Ok(None)) {
            break;
        }
    }
    match (rdb::read(data), result) {
        (Err(whole), Ok(None)) => assert_eq!(whole.fault, rdb::RdbFault::EndOfFile),
        (whole, chunked) => assert_eq!(whole.map(Some), chunked),
    }
}

/// Payloads of `DUMP` and `RESTORE`: a restored value can be dumped and restored again.
pub(crate) fn payload(data: &[u8]) {
    restore(data);
    // Without a correct checksum, damaged payloads would be rejected before they are decoded.
    let content = &data[..data.len().saturating_sub(8)];
    let checksum = crc64(content);
    restore(&[content, &checksum.to_le_bytes()].concat());
}

fn restore(payload: &[u8]) {
    let Ok(value) = rdb::restore(payload, &Limits::DEFAULT, Engine::Redis70) else {
        return;
    };
    assert!(matches!(value, Value::String(_)) || !value.is_empty());
    let again = rdb::dump(&value, rdb::DEFAULT_LIST_FILL, rdb::Version::REDIS_7_0);
    assert_eq!(rdb::verify(&again, Engine::Redis70), Ok(()));
    assert_eq!(
        rdb::restore(&again, &Limits::DEFAULT, Engine::Redis70),
        Ok(value)
    );
}

/// Redis's checksum (CRC-64/Jones), computed bit by bit so that it does not depend on the code under
/// test.
fn crc64(bytes: &[u8]) -> u64 {
    const REFLECTED_POLYNOMIAL: u64 = 0x95ac_9329_ac4b_c9b5;
    bytes.iter().fold(0, |crc, &byte| {
        (0..8).fold(crc ^ u64::from(byte), |crc, _| {
            (crc >> 1) ^ (REFLECTED_POLYNOMIAL * (crc & 1))
        })
    })
}

/// Append-only files: an error's offset is within the file, and decoded commands can be encoded and
/// decoded again.
pub(crate) fn aof(data: &[u8]) {
    let mut reader = aof::AofReader::new(data, 0);
    let mut commands = Vec::new();
    loop {
        match reader.next_command() {
            Ok(Some(command)) => commands.push(command),
            Ok(None) => break,
            Err(error) => {
                assert!(error.offset <= data.len());
                break;
            }
        }
    }
    assert!(reader.valid_up_to() <= data.len());
    let mut file = BytesMut::new();
    for command in &commands {
        resp::encode_command(command, &mut file);
    }
    let mut again = aof::AofReader::new(&file, 0);
    for command in commands {
        assert_eq!(again.next_command(), Ok(Some(command)));
    }
    assert_eq!(again.next_command(), Ok(None));
}

/// Manifests of append-only files: a parsed manifest can be written and parsed again.
pub(crate) fn aof_manifest(data: &[u8]) {
    match aof::Manifest::parse(data) {
        // A file that contains only comments cannot be written again, because the manifest is empty.
        Ok(manifest) if manifest.is_empty() => {}
        Ok(manifest) => {
            let text = manifest.to_text();
            // Escapes can make a line longer than the 1024 bytes that a server reads. Redis writes such a line too.
            let fits = text.split_inclusive('\n').all(|line| line.len() <= 1024);
            let again = aof::Manifest::parse(text.as_bytes());
            assert_eq!(again.ok(), fits.then_some(manifest));
        }
        Err(error) => assert!(error.line <= data.split(|&byte| byte == b'\n').count()),
    }
}

fn read_rdb(data: &[u8]) {
    match rdb::read(data) {
        Ok(snapshot) => {
            assert!(snapshot.len <= data.len());
            let mut bytes = BytesMut::new();
            rdb::encode(&snapshot.snapshot, &mut bytes);
            assert_eq!(rdb::decode(&bytes), Ok(snapshot.snapshot));
        }
        Err(error) => assert!(error.offset <= data.len()),
    }
}
