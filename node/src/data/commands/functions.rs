//! `FUNCTION`: manages libraries of functions (`functions.c`).

use super::call::Call;
use super::error::{CommandError, Outcome, text};
use super::glob;
use super::scripts::{ON_ANY_SHARD, WHILE_BUSY, is_valid_flush, slow};
use super::spec::{Flags, Group, Spec, command, container};
use crate::contract::reply::Reply;
use crate::data::scripts::{Libraries, Library};
use crate::formats::rdb::{self, Decoder, Encoder, Version};
use crate::lua::{Kind, Registered};

const REMOVES: Flags = Flags::WRITE.union(Flags::NOSCRIPT);
const ADDS: Flags = REMOVES.union(Flags::DENYOOM);
const ON_ALL_SHARDS: &[&str] = &["request_policy:all_shards", "response_policy:all_succeeded"];

pub(super) const COMMANDS: &[Spec] = &[container("function", SUBCOMMANDS)
    .about("7.0.0", "Holds the commands about functions.")
    .group(Group::SCRIPTING)];

const SUBCOMMANDS: &[Spec] = &Group::SCRIPTING.of([
    command("function|delete", 3, REMOVES, delete)
        .tips(ON_ALL_SHARDS)
        .about("7.0.0", "Deletes a library."),
    command("function|dump", 2, Flags::NOSCRIPT, dump).about("7.0.0", "Serializes all libraries."),
    command("function|flush", -2, REMOVES, flush)
        .tips(ON_ALL_SHARDS)
        .about("7.0.0", "Deletes all functions."),
    command("function|help", 2, Flags::LOADING.union(Flags::STALE), help)
        .about("7.0.0", "Lists the subcommands."),
    command("function|kill", 2, WHILE_BUSY, kill)
        .tips(ON_ANY_SHARD)
        .about("7.0.0", "Ends the running function."),
    command("function|list", -2, Flags::NOSCRIPT, list)
        .about("7.0.0", "Lists the libraries.")
        .tips(&["nondeterministic_output_order"]),
    command("function|load", -3, ADDS, load)
        .tips(ON_ALL_SHARDS)
        .about("7.0.0", "Adds a library."),
    command("function|restore", -3, ADDS, restore)
        .tips(ON_ALL_SHARDS)
        .about("7.0.0", "Adds serialized libraries."),
    command("function|stats", 2, WHILE_BUSY, stats)
        .about("7.0.0", "Describes the running function.")
        .tips(&[
            "nondeterministic_output",
            "request_policy:all_shards",
            "response_policy:special",
        ]),
]);

/// Commands work on a copy of the libraries, so that an error changes nothing.
fn commit(call: &mut Call<'_>, libraries: Libraries) -> Outcome {
    call.node.data.scripts.libraries = libraries;
    call.changed();
    Ok(Reply::OK)
}

fn load(call: &mut Call<'_>) -> Outcome {
    let last = call.words.len() - 1;
    if let Some(unknown) = (2..last).find(|&index| !call.says(index, "replace")) {
        let option = text(call.word(unknown));
        return Err(CommandError::err(format!("Unknown option given: {option}")));
    }
    let (source, replaces) = (call.word(last), last > 2);
    let name = Library::name_in(source).map_err(CommandError::err)?;
    let mut libraries = call.node.data.scripts.libraries.clone();
    if libraries.remove(name.as_bytes()) && !replaces {
        return Err(CommandError::err(format!(
            "Library '{name}' already exists"
        )));
    }
    Library::new(&mut call.node.data, source)
        .and_then(|library| libraries.add(library))
        .map_err(CommandError::err)?;
    commit(call, libraries)?;
    Ok(Reply::bulk(name))
}

fn delete(call: &mut Call<'_>) -> Outcome {
    let mut libraries = call.node.data.scripts.libraries.clone();
    match libraries.remove(call.word(2)) {
        true => commit(call, libraries),
        false => Err(CommandError::err("Library not found")),
    }
}

fn flush(call: &mut Call<'_>) -> Outcome {
    match call.words.len() {
        _ if is_valid_flush(call) => commit(call, Libraries::default()),
        3 => Err(CommandError::err(
            "FUNCTION FLUSH only supports SYNC|ASYNC option",
        )),
        _ => Err(call.subcommand_syntax()),
    }
}

fn dump(call: &mut Call<'_>) -> Outcome {
    let data = &call.node.data;
    let (sources, version) = (
        data.scripts.libraries.sources(),
        Version::of(data.config.engine),
    );
    Ok(Reply::bulk(
        Encoder::dump_libraries(&sources, version).freeze(),
    ))
}

fn restore(call: &mut Call<'_>) -> Outcome {
    let replaces = call.says(3, "replace");
    let mut libraries = match call.words.len() {
        5.. => return Err(call.subcommand_syntax()),
        4 if call.says(3, "flush") => Libraries::default(),
        4 if !replaces && !call.says(3, "append") => {
            return Err(CommandError::err(
                "Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.",
            ));
        }
        _ => call.node.data.scripts.libraries.clone(),
    };
    rdb::verify(call.word(2), call.node.data.config.engine).map_err(CommandError::err)?;
    let mut restored = Vec::new();
    for source in Decoder::restore_libraries(call.word(2)).map_err(CommandError::err)? {
        let library = Library::new(&mut call.node.data, &source).map_err(CommandError::err)?;
        if replaces {
            libraries.remove(library.name.as_bytes());
        }
        restored.push(library);
    }
    for library in restored {
        libraries.add(library).map_err(CommandError::err)?;
    }
    commit(call, libraries)
}

fn list(call: &mut Call<'_>) -> Outcome {
    let (mut with_code, mut pattern, mut words) = (false, None, call.words[2..].iter());
    while let Some(word) = words.next() {
        if !with_code && word.eq_ignore_ascii_case(b"withcode") {
            with_code = true;
        } else if pattern.is_none() && word.eq_ignore_ascii_case(b"libraryname") {
            let missing = CommandError::fixed("ERR library name argument was not given");
            pattern = Some(words.next().ok_or(missing)?);
        } else {
            return Err(CommandError::err(format!(
                "Unknown argument {}",
                text(word)
            )));
        }
    }
    let listed = call.node.data.scripts.libraries.iter().filter(|library| {
        pattern.is_none_or(|pattern| glob::matches(pattern, library.name.as_bytes(), true))
    });
    Ok(Reply::Array(
        listed.map(|library| describe(library, with_code)).collect(),
    ))
}

fn describe(library: &Library, with_code: bool) -> Reply {
    let function = |function: &Registered| {
        let flags = function
            .flags
            .names()
            .map(|name| Reply::Simple(name.into()));
        let description = function.description.clone();
        Reply::fields([
            ("name", Reply::bulk(function.name.clone())),
            ("description", description.map_or(Reply::Nil, Reply::Bulk)),
            ("flags", Reply::Set(flags.collect())),
        ])
    };
    let functions = library.functions.iter().map(function).collect();
    let fields = [
        ("library_name", Reply::bulk(library.name.clone())),
        ("engine", Reply::bulk("LUA")),
        ("functions", Reply::Array(functions)),
    ];
    let code = with_code.then(|| ("library_code", Reply::Bulk(library.source.clone())));
    Reply::fields(fields.into_iter().chain(code))
}

fn stats(call: &mut Call<'_>) -> Outcome {
    let data = &call.node.data;
    let (libraries, slow) = (&data.scripts.libraries, data.scripts.slow.as_ref());
    let running = slow.map_or(Ok(Reply::Nil), |slow| slow.description(data))?;
    let count = |count: usize| Reply::Integer(count as i64);
    let counts = Reply::fields([
        ("libraries_count", count(libraries.iter().len())),
        ("functions_count", count(libraries.function_count())),
    ]);
    Ok(Reply::fields([
        ("running_script", running),
        ("engines", Reply::fields([("LUA", counts)])),
    ]))
}

fn kill(call: &mut Call<'_>) -> Outcome {
    slow::kill(&mut call.node.data, Kind::Function)
}

fn help(call: &mut Call<'_>) -> Outcome {
    call.help(&[
        "LOAD [REPLACE] <code>",
        "    Add a library. Its first line is: #!lua name=<name>",
        "DELETE <name>",
        "    Delete a library.",
        "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
        "    List the libraries with their functions.",
        "STATS",
        "    Describe the running function, and count the others.",
        "KILL",
        "    End the running function, unless it has written.",
        "FLUSH [ASYNC|SYNC]",
        "    Delete all libraries.",
        "DUMP",
        "    Serialize all libraries.",
        "RESTORE <payload> [FLUSH|APPEND|REPLACE]",
        "    Add the libraries of a DUMP.",
    ])
}
