//! Finds the program that a shell script starts.
//!
//! `python`, `ruby` and `node` are often scripts of a version manager, which look around with many small programs and then
//! `exec` the real one. None of that can be simulated. So the script runs once, confined but in real time, and we stop it at
//! each `exec` to see whether it has become something else than a shell.

use std::ffi::OsString;
use std::fs;
use std::io;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::time::{Duration, Instant};

use super::memory::Mapping;
use super::{Process, command};
use crate::Launch;

/// Programs that start others.
const SHELLS: [&str; 8] = ["sh", "bash", "dash", "zsh", "ksh", "ash", "busybox", "env"];

const STARTS_WITHIN: Duration = Duration::from_secs(10);

/// The same launch, without shells before its program.
///
/// # Errors
/// If the script does not end with `exec`, or if the kernel does not let us watch it.
pub fn behind_scripts(launch: &Launch) -> io::Result<Launch> {
    let mut start = [0; 2];
    let is_script = io::Read::read_exact(&mut fs::File::open(&launch.program)?, &mut start)
        .is_ok_and(|()| start == *b"#!");
    if !is_script && !is_shell(&launch.program) {
        return Ok(launch.clone());
    }
    let mut command = command(launch, &[])?;
    // SAFETY: the closure only makes a system call that uses no memory.
    unsafe {
        command.pre_exec(|| match libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0) {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        });
    }
    let process = Process::spawn(command, launch, Mapping::new()?, None)?;
    let (pid, began) = (process.id(), Instant::now());
    while let Some(signal) = next_stop(pid, began) {
        let program = fs::read_link(format!("/proc/{pid}/exe"))?;
        if signal == libc::SIGTRAP && !is_shell(&program) {
            return Ok(Launch {
                program,
                arguments: strings(pid, "cmdline")?.map(OsString::from_vec).collect(),
                environment: strings(pid, "environ")?.filter_map(variable).collect(),
                folder: fs::read_link(format!("/proc/{pid}/cwd"))?,
                role: launch.role,
            });
        }
        let passed = if signal == libc::SIGTRAP { 0 } else { signal };
        // SAFETY: it uses no memory.
        unsafe { libc::ptrace(libc::PTRACE_CONT, pid, 0, passed as usize) };
    }
    Err(io::Error::other(
        "it is a script that does not start its program with `exec`",
    ))
}

fn is_shell(program: &Path) -> bool {
    let name = program.file_name().and_then(|it| it.to_str());
    name.is_some_and(|it| SHELLS.contains(&it))
}

/// The signal by which a traced process has stopped; `None` if it has ended or takes too long. It stays our child.
fn next_stop(pid: u32, began: Instant) -> Option<i32> {
    let flags = libc::WEXITED | libc::WSTOPPED | libc::WNOHANG | libc::WNOWAIT;
    while began.elapsed() < STARTS_WITHIN {
        // SAFETY: zeros are a valid `siginfo_t`, which `waitid` fills in for a child.
        unsafe {
            let mut info: libc::siginfo_t = std::mem::zeroed();
            if libc::waitid(libc::P_PID, pid, &mut info, flags) < 0 || info.si_pid() != 0 {
                return (info.si_code == libc::CLD_TRAPPED).then(|| info.si_status());
            }
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    None
}

/// Reads a file in which each string ends with a zero.
fn strings(pid: u32, file: &str) -> io::Result<impl Iterator<Item = Vec<u8>>> {
    let bytes = fs::read(format!("/proc/{pid}/{file}"))?;
    let each = bytes.split_inclusive(|byte| *byte == 0);
    Ok(Vec::from_iter(each.map(|it| it[..it.len() - 1].to_vec())).into_iter())
}

fn variable(mut name: Vec<u8>) -> Option<(OsString, OsString)> {
    let value = name.split_off(name.iter().position(|byte| *byte == b'=')? + 1);
    name.pop();
    Some((OsString::from_vec(name), OsString::from_vec(value)))
}
