//! Starts this program again, so that it runs one function in place of `main`.
//!
//! The child could also run the test again, up to the line that adds the function. But then all earlier lines would run twice,
//! earlier drills would need their results, and a property test would draw other inputs. So we pass the address of the function,
//! and call it from a constructor. The price: it cannot capture variables.

use std::io;
use std::mem::{transmute, transmute_copy};
use std::path::PathBuf;

/// A process that has an [`address`] in this variable runs that function. Like `LD_PRELOAD`, it is trusted.
pub const VARIABLE: &str = "REDRILL_ENTRY";

/// A pointer to a function.
///
/// # Safety
/// No other type may implement it.
pub unsafe trait Function: Copy {}

// SAFETY: it is one.
unsafe impl<A, R> Function for fn(A) -> R {}
// SAFETY: it is one.
unsafe impl<A, B, R> Function for fn(A, B) -> R {}

type Trampoline = unsafe fn(usize, usize) -> i32;

/// The file of this process. On Linux it stays the same if cargo builds the test again meanwhile, so addresses stay valid.
pub fn program() -> io::Result<PathBuf> {
    if cfg!(target_os = "linux") {
        Ok("/proc/self/exe".into())
    } else {
        std::env::current_exe()
    }
}

/// The value of [`VARIABLE`] with which [`program`] exits with `main(code)`. Neither may be in a shared library.
pub fn address<F: Function>(main: fn(F) -> i32, code: F) -> String {
    // SAFETY: a pointer to a function has this size.
    let code: usize = unsafe { transmute_copy(&code) };
    let all = [call::<F> as Trampoline as usize, main as usize, code];
    all.map(|address| format!("{:016x}", address.wrapping_sub(base())))
        .join(",")
}

/// Each process has the program at another place. [`CONSTRUCTOR`] has no address on macOS 12 and later, whose linker
/// replaces its section by a table.
fn base() -> usize {
    static ANCHOR: u8 = 0;
    &raw const ANCHOR as usize
}

unsafe fn call<F: Function>(main: usize, code: usize) -> i32 {
    // SAFETY: `address` has made both from these types.
    unsafe { transmute::<usize, fn(F) -> i32>(main)(transmute_copy(&code)) }
}

/// glibc passes `argc`, `argv` and `envp`.
type Constructor = unsafe extern "C" fn(usize, usize, usize);

#[used]
#[cfg_attr(
    target_vendor = "apple",
    unsafe(link_section = "__DATA,__mod_init_func")
)]
#[cfg_attr(not(target_vendor = "apple"), unsafe(link_section = ".init_array"))]
static CONSTRUCTOR: Constructor = enter;

unsafe extern "C" fn enter(count: usize, arguments: usize, environment: usize) {
    let Some([trampoline, main, code]) = wanted() else {
        return;
    };
    // SAFETY: `main` has not started any thread, and the same program has made the addresses.
    let status = unsafe {
        // The function may start other programs that have this constructor.
        std::env::remove_var(VARIABLE);
        // The runtime of Rust would do this before `main`.
        libc::signal(libc::SIGPIPE, libc::SIG_IGN);
        for constructor in later_constructors() {
            constructor(count, arguments, environment);
        }
        transmute::<usize, Trampoline>(trampoline)(main, code)
    };
    std::process::exit(status);
}

fn wanted() -> Option<[usize; 3]> {
    let text = std::env::var(VARIABLE).ok().filter(|_| !is_privileged())?;
    let addresses = text
        .split(',')
        .map(|word| Some(usize::from_str_radix(word, 16).ok()?.wrapping_add(base())));
    addresses.collect::<Option<Vec<_>>>()?.try_into().ok()
}

/// A program that has gained rights at its start must not trust its environment.
fn is_privileged() -> bool {
    #[cfg(target_os = "linux")]
    // SAFETY: it only reads a number.
    let answer = unsafe { libc::getauxval(libc::AT_SECURE) };
    #[cfg(not(target_os = "linux"))]
    // SAFETY: the same.
    let answer = unsafe { libc::issetugid() };
    answer != 0
}

/// We never return to the C library, which would call them. C++ libraries and the crate `inventory` need theirs.
#[cfg(target_os = "linux")]
fn later_constructors() -> &'static [Constructor] {
    unsafe extern "C" {
        static __init_array_start: [Constructor; 0];
        static __init_array_end: [Constructor; 0];
    }
    let first = (&raw const __init_array_start).cast::<Constructor>();
    let index_of = |address: usize| (address - first as usize) / size_of::<Constructor>();
    // SAFETY: the linker puts all constructors between these symbols.
    let all = unsafe {
        std::slice::from_raw_parts(first, index_of(&raw const __init_array_end as usize))
    };
    &all[index_of(&raw const CONSTRUCTOR as usize) + 1..]
}

#[cfg(not(target_os = "linux"))]
fn later_constructors() -> &'static [Constructor] {
    &[]
}
