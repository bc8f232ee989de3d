//! `DEBUG DIGEST`: a digest of the keyspace that does not depend on the order of its keys, to compare
//! a replica with its master. Real servers return the same digest for the same keys.

use sha1::{Digest, Sha1};

use crate::data::Data;
use crate::data::store::{KeyIndex, Value};
use crate::formats::hex;
use crate::formats::resp::{double_text, short_double_text};

#[derive(Clone, Copy, Default)]
struct Sum([u8; 20]);

impl Sum {
    /// Adds data whose order does not matter (`xorDigest`).
    fn add(&mut self, data: &[u8]) {
        let hash = Sha1::digest(data);
        for (byte, other) in self.0.iter_mut().zip(hash) {
            *byte ^= other;
        }
    }

    /// Adds data whose order matters (`mixDigest`).
    fn append(&mut self, data: &[u8]) {
        self.add(data);
        self.0 = Sha1::digest(self.0).into();
    }

    /// Adds a pair, for example a field of a hash and its value.
    fn add_pair(&mut self, first: &[u8], second: &[u8]) {
        let mut pair = Self::default();
        pair.append(first);
        pair.append(second);
        self.add(&pair.0);
    }

    /// `xorObjectDigest`
    fn append_value(&mut self, data: &Data, index: KeyIndex) {
        let store = &data.store;
        let value = store.value(index);
        let type_number: u32 = match value {
            Value::String(_) => 0,
            Value::List(_) => 1,
            Value::Set(_) => 2,
            Value::SortedSet(_) => 3,
            Value::Hash(_) => 4,
            Value::Stream(_) => 6,
        };
        self.append(&type_number.to_be_bytes());
        match value {
            Value::String(text) => self.append(text),
            Value::List(list) => list.iter().for_each(|item| self.append(item)),
            Value::Set(set) => set.iter().for_each(|member| self.add(&member)),
            Value::SortedSet(set) => set.iter().for_each(|(member, score)| {
                self.add_pair(member, score_text(data, score).as_bytes())
            }),
            Value::Hash(hash) => hash
                .iter()
                .for_each(|(field, value)| self.add_pair(field, value)),
            Value::Stream(stream) => stream.log.iter().for_each(|entry| {
                self.append(format!("{}.{}", entry.id.ms, entry.id.seq).as_bytes());
                entry.words.iter().for_each(|word| self.append(word));
            }),
        }
        if store.expiry(index).is_some() {
            self.add(b"!!expire!!");
        }
    }

    fn text(self) -> String {
        hex::encode(&self.0)
    }
}

/// Since Redis 7.2 this is `fpconv_dtoa`. Unlike in replies, round numbers get an exponent.
fn score_text(data: &Data, score: f64) -> String {
    if !super::has_short_doubles(data) {
        return double_text(score);
    }
    match short_double_text(score) {
        round if round.ends_with("00000000") => format!("{score:e}").replace('e', "e+"),
        text => text,
    }
}

/// The digest of all keys and values, in hexadecimal (`computeDatasetDigest`).
pub(super) fn of_all(data: &Data) -> String {
    let store = &data.store;
    let mut total = Sum::default();
    if !store.is_empty() {
        let database = 0_u32;
        total.append(&database.to_be_bytes());
    }
    for index in store.indices() {
        let mut entry = Sum::default();
        entry.append(store.key(index));
        entry.append_value(data, index);
        total.add(&entry.0);
    }
    total.text()
}

/// The digest of one value; zeros if there is no such key.
pub(super) fn of_value(data: &Data, key: &[u8]) -> String {
    let mut sum = Sum::default();
    if let Some(index) = data.store.find(key) {
        sum.append_value(data, index);
    }
    sum.text()
}
