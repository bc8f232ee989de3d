//! Which parts of its code a server has run, if it was built with coverage.
//!
//! Such a build writes its counters to files when it exits, but most of our servers are killed. So we read them from its
//! memory. Its symbols say where they are.

use std::fs::File;
use std::ops::Range;

use super::binary::number;

/// GCC has an array for each function (`--coverage`).
const SYMBOL: &[u8] = b"__gcov0.";

/// The places of the counters in an ELF file for x86-64, as offsets from its start in memory, ascending.
pub(super) fn in_program(file: &[u8]) -> Option<Vec<Range<u64>>> {
    const SYMBOL_TABLE: u64 = 2;
    const SYMBOL_BYTES: usize = 24;
    let (first, size) = (number(file, 40, 8)?, number(file, 58, 2)?);
    let header = |index: u64| file.get(usize::try_from(first.checked_add(index * size)?).ok()?..);
    let content = |header: &[u8]| {
        let rest = file.get(usize::try_from(number(header, 24, 8)?).ok()?..)?;
        rest.get(..usize::try_from(number(header, 32, 8)?).ok()?)
    };
    let mut headers = (0..number(file, 60, 2)?).filter_map(header);
    let table = headers.find(|it| number(it, 4, 4) == Some(SYMBOL_TABLE))?;
    let names = content(header(number(table, 40, 4)?)?)?;
    // The address of the first segment is 0 if the program can be loaded anywhere.
    let segments = (0..number(file, 56, 2)?)
        .filter_map(|it| file.get((number(file, 32, 8)? + it * number(file, 54, 2)?) as usize..));
    let start = segments
        .filter(|it| number(it, 0, 4) == Some(1))
        .find_map(|it| number(it, 16, 8))?;
    let counters = content(table)?
        .as_chunks::<SYMBOL_BYTES>()
        .0
        .iter()
        .filter_map(|symbol| {
            names
                .get(number(symbol, 0, 4)? as usize..)
                .filter(|it| it.starts_with(SYMBOL))?;
            let offset = number(symbol, 8, 8)?.checked_sub(start)?;
            Some(offset..offset.checked_add(number(symbol, 16, 8)?)?)
        });
    let mut counters = Vec::from_iter(counters);
    counters.sort_by_key(|it| it.start);
    Some(counters)
}

/// The offsets of the counters of a process that are not 0.
pub(super) fn reached(pid: u32, counters: &[Range<u64>]) -> Option<Vec<u64>> {
    use std::io::{Read, Seek, SeekFrom};
    let all = counters.first()?.start..counters.last()?.end;
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps")).ok()?;
    let start = u64::from_str_radix(
        maps.lines()
            .find(|it| it.contains('/'))?
            .split('-')
            .next()?,
        16,
    )
    .ok()?;
    let (mut memory, mut bytes) = (File::open(format!("/proc/{pid}/mem")).ok()?, Vec::new());
    memory.seek(SeekFrom::Start(start + all.start)).ok()?;
    memory
        .take(all.end - all.start)
        .read_to_end(&mut bytes)
        .ok()?;
    let is_reached = |offset: &u64| {
        let counter = bytes
            .get((offset - all.start) as usize..)
            .and_then(<[u8]>::first_chunk);
        counter.is_some_and(|it| *it != [0; 8])
    };
    Some(
        counters
            .iter()
            .flat_map(|it| it.clone().step_by(8))
            .filter(is_reached)
            .collect(),
    )
}

#[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
mod tests {
    use std::io::{Read, Write};
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn a_program_with_coverage_shows_more_counters_after_it_has_run_more_code() {
        let folder = tempfile::tempdir().unwrap();
        let code = "#include <unistd.h>\nint other(char it) { return it + 1; }\n\
            int main() { char it; while (read(0, &it, 1) > 0) { if (it) it = other(it); write(1, &it, 1); } }";
        std::fs::write(folder.path().join("a.c"), code).unwrap();
        let built = Command::new("cc")
            .args(["--coverage", "a.c"])
            .current_dir(&folder)
            .status();
        assert!(built.unwrap().success());
        let program = folder.path().join("a.out");
        let file = std::fs::read(&program).unwrap();
        let counters = in_program(&file).unwrap();
        let mut child = Command::new(program)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let [_, before, after] = [0, 0, 1].map(|input| {
            child.stdin.as_mut().unwrap().write_all(&[input]).unwrap();
            child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
            reached(child.id(), &counters).unwrap().len()
        });
        child.wait().unwrap();
        assert!(0 < before && before < after, "{before}, {after}");
        assert_eq!(in_program(&file[..file.len() / 2]), None);
    }
}
