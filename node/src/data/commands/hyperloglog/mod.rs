//! HyperLogLogs: strings that estimate how many different elements were added (`hyperloglog.c`).

mod estimate;
mod sketch;

use self::estimate::{REGISTERS, cardinality, register_of};
use self::sketch::Sketch;
use super::call::Call;
use super::error::{CommandError, Outcome};
use super::shapes::{ADD_TO_KEY, FAST_WRITE, READ, WRITE};
use super::spec::{Flags, Group, Spec, command, key, keys};
use crate::contract::reply::Reply;
use crate::data::clients;
use crate::data::store::{KeyIndex, Made};

pub(super) const COMMANDS: &[Spec] = &Group::HYPERLOGLOG.of([
    command("pfadd", -2, FAST_WRITE, pfadd)
        .about("2.8.9", "Adds elements to a HyperLogLog.")
        .keys(ADD_TO_KEY),
    command("pfcount", -2, READ.union(Flags::MAY_REPLICATE), pfcount)
        .about("2.8.9", "Estimates the number of different elements.")
        .keys(&[keys(1, -1, 1, &["RW", "access"])]),
    command("pfmerge", -2, WRITE, pfmerge)
        .about("2.8.9", "Adds HyperLogLogs to another one.")
        .keys(&[
            key(1, &["RW", "access", "insert"]),
            keys(2, -1, 1, &["RO", "access"]),
        ]),
]);

/// A key that does not exist is an empty sketch.
fn load(call: &Call<'_>, index: Option<KeyIndex>) -> Result<Sketch, CommandError> {
    index.map_or_else(
        || Ok(Sketch::default()),
        |index| Sketch::parse(call.string(index)?),
    )
}

fn store(call: &mut Call<'_>, index: Option<KeyIndex>, sketch: &Sketch) {
    call.put_made(call.word(1), index, sketch.to_word(), Made::InPlace);
}

fn pfadd(call: &mut Call<'_>) -> Outcome {
    let index = call.find(call.word(1));
    let mut sketch = load(call, index)?;
    let mut has_changed = index.is_none();
    for element in &call.words[2..] {
        let (register, rank) = register_of(element);
        has_changed |= sketch.raise(
            register,
            rank,
            call.node.data.config.limits.hll_sparse_bytes,
        );
    }
    if has_changed {
        sketch.invalidate_cache();
        store(call, index, &sketch);
        call.changed();
    }
    Ok(Reply::Integer(has_changed.into()))
}

/// The registers of the union of all keys, and whether one of them is dense.
fn union(call: &mut Call<'_>) -> Result<(Vec<u8>, bool), CommandError> {
    let (mut ranks, mut is_dense) = (vec![0; REGISTERS], false);
    for key in &call.words[1..] {
        let index = call.read(key);
        let sketch = load(call, index)?;
        is_dense |= sketch.is_dense();
        for (max, rank) in ranks.iter_mut().zip(sketch.ranks()) {
            *max = rank.max(*max);
        }
    }
    Ok((ranks, is_dense))
}

fn pfcount(call: &mut Call<'_>) -> Outcome {
    let [_, key] = call.words else {
        return Ok(Reply::Integer(cardinality(&union(call)?.0)));
    };
    let index = call.read(key);
    let mut sketch = load(call, index)?;
    if sketch.cached < 0 {
        sketch.cached = cardinality(&sketch.ranks());
        // The cache is part of the value. So on a replica, only the master's commands fill it.
        if call.client().is_none() || call.node.cluster.myself().is_master() {
            store(call, index, &sketch);
            clients::touch(&mut call.node.data, key);
            call.also_replicate(call.words);
        }
    }
    Ok(Reply::Integer(sketch.cached))
}

fn pfmerge(call: &mut Call<'_>) -> Outcome {
    let (ranks, is_dense) = union(call)?;
    let index = call.find(call.word(1));
    let mut sketch = load(call, index)?;
    if is_dense {
        sketch.make_dense();
    }
    for (register, rank) in ranks.into_iter().enumerate().filter(|&(_, rank)| rank > 0) {
        sketch.raise(
            register,
            rank,
            call.node.data.config.limits.hll_sparse_bytes,
        );
    }
    sketch.invalidate_cache();
    store(call, index, &sketch);
    call.changed();
    Ok(Reply::OK)
}
