//! Reads and writes event logs as NDJSON, and hashes them.

mod canonical;
mod migrate;

use std::collections::BTreeSet;
use std::fmt;
use std::io::{self, BufRead, Write};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::log::trace::{Header, SCHEMA_VERSION, StepNumbers, Trace};

/// The hash of an event log. A scenario, seed and world always give the same hash, on any number of
/// threads and in any build. This is how tests find out that a change altered the simulation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct TraceHash(pub u128);

#[derive(thiserror::Error)]
pub enum TraceError {
    #[error("cannot read the event log after line {line}")]
    Io {
        /// Number of the last line that was read; 0 if there was none.
        line: usize,
        source: io::Error,
    },
    /// The file has no lines.
    #[error("the event log is empty: its first line must be the header of a run")]
    Empty,
    #[error("line {line} of the event log is not a {wanted}")]
    Line {
        /// Counted from 1.
        line: usize,
        /// `header` or `record`.
        wanted: &'static str,
        source: serde_json::Error,
    },
    #[error(
        "the event log ends in the middle of line {line}, so it was not saved or copied completely"
    )]
    CutOff { line: usize },
    /// A newer version of redrill wrote the log.
    #[error(
        "a newer version of redrill wrote this event log: its schema-version is {found}, and this \
         redrill reads up to {SCHEMA_VERSION}. Install the newest redrill"
    )]
    Version { found: u32 },
}

crate::scenario::words::debug_as_display!(TraceError);

/// Writes the header, then one record per line.
///
/// # Errors
/// If `out` fails.
pub fn write(trace: &Trace, mut out: impl Write) -> io::Result<()> {
    write_line(&trace.header, &mut out)?;
    for record in &trace.records {
        write_line(record, &mut out)?;
    }
    out.flush()
}

/// Reads an event log of this version or an older one. Empty lines are skipped.
///
/// # Errors
/// [`TraceError`], which names the line.
pub fn read(input: impl BufRead) -> Result<Trace, TraceError> {
    let mut lines = Lines {
        input,
        text: String::new(),
        line: 0,
    };
    let Some(version) = lines.next::<SchemaVersion>("header")? else {
        return Err(TraceError::Empty);
    };
    if version.schema_version > SCHEMA_VERSION {
        return Err(TraceError::Version {
            found: version.schema_version,
        });
    }
    let header: Header = lines.parse("header")?;
    if header.schema_version < SCHEMA_VERSION {
        return migrate::read(header, &mut lines);
    }
    let mut records = Vec::new();
    while let Some(record) = lines.next("record")? {
        records.push(record);
    }
    Ok(Trace { header, records })
}

impl TraceHash {
    #[must_use]
    pub fn of(trace: &Trace) -> Self {
        let mut hasher = canonical::Hasher::default();
        // The hash says what happened. It must not change with what is expected, with a number that we forgot to
        // raise, or with what later versions of the format have added.
        hasher.add(&Header {
            schema_version: if trace.header.is_from_version_1() {
                1
            } else {
                2
            },
            step_numbers: StepNumbers::default(),
            evidence: BTreeSet::new(),
            not_simulated: Vec::new(),
            simulation: None,
            expected: None,
            servers: None,
            ..trace.header.clone()
        });
        for record in &trace.records {
            hasher.add_record(record);
        }
        Self(hasher.finish())
    }
}

impl fmt::Display for TraceHash {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:032x}", self.0)
    }
}

impl From<TraceHash> for String {
    fn from(hash: TraceHash) -> Self {
        hash.to_string()
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("a trace hash has 32 hexadecimal digits")]
pub struct InvalidTraceHash;

impl TryFrom<String> for TraceHash {
    type Error = InvalidTraceHash;

    fn try_from(text: String) -> Result<Self, InvalidTraceHash> {
        if text.len() != 32 {
            return Err(InvalidTraceHash);
        }
        u128::from_str_radix(&text, 16)
            .map(Self)
            .map_err(|_| InvalidTraceHash)
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct SchemaVersion {
    schema_version: u32,
}

struct Lines<R> {
    input: R,
    text: String,
    line: usize,
}

impl<R: BufRead> Lines<R> {
    fn next<T: DeserializeOwned>(&mut self, wanted: &'static str) -> Result<Option<T>, TraceError> {
        self.advance()?.then(|| self.parse(wanted)).transpose()
    }

    /// Reads the next line that is not empty. Returns whether there is one.
    fn advance(&mut self) -> Result<bool, TraceError> {
        loop {
            self.text.clear();
            let read = self.input.read_line(&mut self.text);
            if read.map_err(|source| TraceError::Io {
                line: self.line,
                source,
            })? == 0
            {
                return Ok(false);
            }
            self.line += 1;
            if !self.text.trim().is_empty() {
                return Ok(true);
            }
        }
    }

    /// Parses the line that was read last.
    fn parse<T: DeserializeOwned>(&mut self, wanted: &'static str) -> Result<T, TraceError> {
        // Some editors put a byte order mark in front of the first line.
        let text = self.text.trim_start_matches('\u{feff}');
        let line = self.line;
        serde_json::from_str(text).map_err(|source| {
            // A value that goes on in the next line is other JSON, such as a summary.
            let is_last = self.input.fill_buf().is_ok_and(<[u8]>::is_empty);
            if source.is_eof() && is_last {
                return TraceError::CutOff { line };
            }
            TraceError::Line {
                line,
                wanted,
                source,
            }
        })
    }
}

fn write_line(value: &impl Serialize, out: &mut impl Write) -> io::Result<()> {
    serde_json::to_writer(&mut *out, value)?;
    out.write_all(b"\n")
}

#[cfg(test)]
mod tests {
    use redrill_node::{Engine, Fact, NodeId, ReplicationId, SlotRange, VoteRefusal};

    use super::*;
    use crate::log::trace::{
        Access, ErrorCode, Event, Evidence, NodeInfo, Operation, Outcome, Phase, Record, Returned,
        StateLoad,
    };

    fn trace() -> Trace {
        let node = NodeInfo {
            name: "m1".into(),
            id: NodeId([7; 20]),
            zone: 0,
            address: "127.0.0.1:7000".into(),
            replica_of: None,
            slots: vec![SlotRange {
                first: 0,
                last: 16383,
            }],
            persistent: true,
            engine: None,
            config: Default::default(),
            is_spare: false,
        };
        let header = Header {
            schema_version: SCHEMA_VERSION,
            drill: "kill-master".into(),
            question: None,
            seed: 7,
            world: "turmoil".into(),
            engine: Engine::Redis70,
            node_timeout_ms: 2000,
            config: [("cluster-node-timeout".to_owned(), "2000".to_owned())].into(),
            zones: vec!["a".into()],
            nodes: vec![node],
            clients: vec![],
            epoch_ms: 1_700_000_000_000,
            converge_within_us: 5,
            not_simulated: Vec::new(),
            step_numbers: StepNumbers::default(),
            evidence: [Evidence::Votes].into(),
            simulation: None,
            expected: None,
            servers: None,
        };
        let refused = Fact::VoteRefused {
            to: NodeId([1; 20]),
            epoch: 4,
            why: Box::new(VoteRefusal::StaleEpoch { current_epoch: 5 }),
        };
        let operation = Operation {
            client: 0,
            number: 3,
            issued_us: 17,
            access: Access::Write(u64::MAX),
            key: 5,
            slot: 9,
            node: None,
            requests: 2,
            outcome: Outcome::Timeout,
            refusal: None,
        };
        let loaded = StateLoad::Whole {
            current_epoch: 4,
            last_vote_epoch: 3,
        };
        let suspected = Fact::PossiblyFailing {
            node: NodeId([2; 20]),
            silent_ms: 1234,
        };
        let events = [
            Event::Phase { phase: Phase::Form },
            Event::Node {
                node: 0,
                fact: refused,
            },
            Event::Node {
                node: 0,
                fact: suspected,
            },
            Event::StateLoaded {
                node: 0,
                outcome: loaded,
            },
            Event::Operation(operation),
        ];
        let records = events.into_iter().zip(1..);
        let records = records
            .map(|(event, at_us)| Record { at_us, event })
            .collect();
        Trace { header, records }
    }

    fn written(trace: &Trace) -> String {
        let mut bytes = Vec::new();
        write(trace, &mut bytes).unwrap();
        String::from_utf8(bytes).unwrap()
    }

    #[test]
    fn a_log_reads_back_as_it_was_written() {
        let trace = trace();
        assert_eq!(read(written(&trace).as_bytes()).unwrap(), trace);
    }

    #[test]
    fn the_reply_to_an_operation_is_in_its_line() {
        let read_of = |returned| (Access::Read(returned), None);
        for ((access, refusal), fields) in [
            (read_of(Returned::Unknown), r#""write":null,"key""#),
            (read_of(Returned::NoKey), r#""write":null,"returned":null,"#),
            (read_of(Returned::Value(4)), r#""write":null,"returned":4,"#),
            (
                (Access::Write(4), Some(ErrorCode::Oom)),
                r#""refusal":"OOM""#,
            ),
        ] {
            let mut trace = trace();
            let Event::Operation(operation) = &mut trace.records[4].event else {
                panic!("the sample ends with an operation");
            };
            operation.access = access;
            operation.refusal = refusal;
            let text = written(&trace);
            assert!(text.contains(fields), "{text}");
            assert_eq!(read(text.as_bytes()).unwrap(), trace);
        }
    }

    #[test]
    fn what_version_8_had_in_its_first_records_moves_to_the_header() {
        let step = |expect| format!(r#"{{"step":0,"line":2,"expect":"{expect}"}}"#);
        let (one, other) = (step("failover"), step("no-failover"));
        let old_header =
            format!(r#""schema-version":8,"expected":{{"steps":[{one},{other}],"limits":[]}}"#);
        let first_records = r#"
{"at_us":0,"event":"limit","measure":"repeated-writes","statistic":"max","comparison":"==","bound":0.0,"text":"it","line":3}
{"at_us":0,"event":"subject","limit":"it","subject":{"clients":"each-program","shard":null}}
{"at_us":0,"event":"steps","numbers":[1,1,2]}
"#;
        let text = written(&trace()).replacen('\n', first_records, 1).replace(
            &format!(r#""schema-version":{SCHEMA_VERSION}"#),
            &old_header,
        );
        let old = read(text.as_bytes()).unwrap();
        assert_eq!(old.limits()[0].subject.suffix(), " for each program");
        assert_eq!(old.header.step_numbers.of(2), 2);
        let [step] = old.header.expected.as_ref().unwrap().steps[..] else {
            panic!("{:?}", old.header.expected);
        };
        assert_eq!(step.expect, crate::scenario::StepExpectation::Any);
        assert_eq!(old.records[3..], trace().records);
        assert_eq!(TraceHash::of(&old), TraceHash::of(&trace()));
        assert_eq!(read(written(&old).as_bytes()).unwrap(), old);
    }

    #[test]
    fn an_error_names_its_line() {
        let mut text = written(&trace());
        text.push_str("{\"at_us\":1,\"event\":\"earthquake\"}\n");
        let error = read(text.as_bytes()).unwrap_err();
        assert_eq!(error.to_string(), "line 7 of the event log is not a record");
        let cut = &text[..text.len() / 2];
        assert!(matches!(
            read(cut.as_bytes()),
            Err(TraceError::CutOff { line: 3 })
        ));
        let spliced = read(format!("{cut}\n{text}").as_bytes()).unwrap_err();
        assert_eq!(
            spliced.to_string(),
            "line 3 of the event log is not a record"
        );
        assert!(matches!(read(&b""[..]), Err(TraceError::Empty)));
        let summary = read(&b"{\n  \"runs\": []\n}\n"[..]).unwrap_err();
        assert_eq!(
            summary.to_string(),
            "line 1 of the event log is not a header"
        );
    }

    /// The sample after its header was edited as text.
    fn with_header(from: &str, to: &str) -> Trace {
        let mut bytes = Vec::new();
        write(&trace(), &mut bytes).unwrap();
        let text = String::from_utf8(bytes).unwrap();
        assert!(text.contains(from), "{text}");
        read(text.replacen(from, to, 1).as_bytes()).unwrap()
    }

    #[test]
    fn evidence_that_only_a_newer_release_knows_is_ignored() {
        let header = with_header(r#"["votes"]"#, r#"["votes","telepathy"]"#).header;
        assert_eq!(
            header.lacks(&[Evidence::Votes, Evidence::Roles]),
            [Evidence::Roles]
        );
    }

    #[test]
    fn an_old_log_gets_the_evidence_of_its_release() {
        let now = &format!(r#""schema-version":{SCHEMA_VERSION}"#);
        let of_0_3 = with_header(now, r#""schema-version":2,"simulation":6"#).header;
        assert_eq!(of_0_3.lacks(Evidence::ALL), [Evidence::Packets]);
        let of_0_2 = with_header(now, r#""schema-version":1"#).header;
        assert!(of_0_2.has(Evidence::Votes) && !of_0_2.has(Evidence::DataVersions));
    }

    #[test]
    fn another_schema_version_is_refused_even_if_the_rest_is_unknown() {
        let error = read(&b"{\"schema-version\":99,\"planet\":1}\n"[..]).unwrap_err();
        assert!(
            matches!(error, TraceError::Version { found: 99 }),
            "{error}"
        );
    }

    #[test]
    fn every_change_changes_the_hash() {
        let base = trace();
        let hash = TraceHash::of(&base);
        assert_eq!(hash, TraceHash::of(&base.clone()));
        let mut later = base.clone();
        later.records[2].at_us += 1;
        let mut other_seed = base.clone();
        other_seed.header.seed = 8;
        let mut swapped = base.clone();
        swapped.records.swap(1, 2);
        let mut shorter = base;
        shorter.records.pop();
        for other in [later, other_seed, swapped, shorter] {
            assert_ne!(hash, TraceHash::of(&other));
        }
    }

    #[test]
    fn every_field_of_a_data_event_changes_the_hash() {
        let operation = Operation {
            client: 1,
            number: 2,
            issued_us: 3,
            access: Access::new(None),
            key: 4,
            slot: 5,
            node: None,
            requests: 6,
            outcome: Outcome::Ok,
            refusal: None,
        };
        let changes: [fn(&mut Operation); 11] = [
            |operation| operation.client = 9,
            |operation| operation.number = 9,
            |operation| operation.issued_us = 9,
            |operation| operation.access = Access::Write(0),
            |operation| operation.access = Access::Write(9),
            |operation| operation.key = 9,
            |operation| operation.slot = 9,
            |operation| operation.node = Some(0),
            |operation| operation.node = Some(9),
            |operation| operation.requests = 9,
            |operation| operation.outcome = Outcome::Lost,
        ];
        let mut events = vec![Event::Operation(operation)];
        for change in changes {
            let mut changed = operation;
            change(&mut changed);
            events.push(Event::Operation(changed));
        }
        for (key, found, node) in [
            (1, None, None),
            (2, None, None),
            (1, Some(0), None),
            (1, Some(3), None),
            (1, None, Some(0)),
            (1, None, Some(1)),
        ] {
            events.push(Event::Audited { key, found, node });
        }
        let id = |index: usize| {
            let mut bytes = [0; 20];
            bytes[index] = 1;
            ReplicationId(bytes)
        };
        for (node, id, offset, digest) in [
            (0, id(0), 1, 2),
            (1, id(0), 1, 2),
            (0, id(19), 1, 2),
            (0, id(8), 1, 2),
            (0, id(0), 3, 2),
            (0, id(0), 1, 3),
        ] {
            let fact = Fact::Stream { id, offset, digest };
            events.push(Event::Node { node, fact });
        }
        for (node, [write, offset, version]) in [
            (0, [1, 2, 3]),
            (1, [1, 2, 3]),
            (0, [3, 2, 3]),
            (0, [1, 3, 3]),
            (0, [1, 2, 4]),
        ] {
            let fact = Fact::Wrote {
                write,
                offset,
                version,
            };
            events.push(Event::Node { node, fact });
        }
        let mut hashes: Vec<TraceHash> = events
            .into_iter()
            .map(|event| {
                let mut one = trace();
                one.records = vec![Record { at_us: 1, event }];
                TraceHash::of(&one)
            })
            .collect();
        let count = hashes.len();
        hashes.sort_unstable_by_key(|hash| hash.0);
        hashes.dedup();
        assert_eq!(hashes.len(), count);
    }

    #[test]
    fn a_hash_reads_back_from_its_text() {
        let hash = TraceHash(0x1234);
        let text = serde_json::to_string(&hash).unwrap();
        assert_eq!(text, "\"00000000000000000000000000001234\"");
        assert_eq!(serde_json::from_str::<TraceHash>(&text).unwrap(), hash);
        assert!(serde_json::from_str::<TraceHash>("\"+234\"").is_err());
    }
}
