//! Defines `connect`, which the linker prefers to that of the C library. The standard library and tokio call it.
//!
//! This protects against accidents. Code that makes the system call by itself gets around it.

use std::collections::BTreeMap;
use std::mem::transmute;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{LazyLock, OnceLock};

use libc::{c_int, c_void, sockaddr, sockaddr_in, sockaddr_in6, socklen_t};

use crate::guard;

type Connect = unsafe extern "C" fn(c_int, *const sockaddr, socklen_t) -> c_int;

static REDIRECTS: OnceLock<BTreeMap<u16, u16>> = OnceLock::new();

/// That of the C library, or of a preloaded one such as a proxy. `None` in a static program.
static NEXT: LazyLock<Option<Connect>> = LazyLock::new(|| {
    // SAFETY: a symbol with this name has this type, and null becomes `None`.
    unsafe {
        transmute::<*mut c_void, Option<Connect>>(libc::dlsym(libc::RTLD_NEXT, c"connect".as_ptr()))
    }
});

/// From now on, this process connects only to loopback addresses. The ports in `redirects` lead to other ports there.
pub fn confine_process(redirects: BTreeMap<u16, u16>) {
    REDIRECTS.get_or_init(|| redirects);
}

/// `connect(2)`.
///
/// # Safety
/// `address` must point to `length` bytes, as for the function of the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn connect(
    socket: c_int,
    address: *const sockaddr,
    length: socklen_t,
) -> c_int {
    // SAFETY: the caller owns these bytes. Only an IPv4 address is redirected, and `read` has checked its length.
    unsafe {
        match read(address, length).map_or(Ok(None), redirect) {
            Ok(None) => really_connect(socket, address, length),
            Ok(Some(port)) => {
                let mut other = address.cast::<sockaddr_in>().read_unaligned();
                other.sin_port = port.to_be();
                if !Ipv4Addr::from(u32::from_be(other.sin_addr.s_addr)).is_loopback() {
                    other.sin_addr.s_addr = Ipv4Addr::LOCALHOST.to_bits().to_be();
                }
                really_connect(
                    socket,
                    (&raw const other).cast(),
                    size_of::<sockaddr_in>() as socklen_t,
                )
            }
            Err(error) => fail(error),
        }
    }
}

/// The port to use instead, or the `errno` of a refusal.
fn redirect(to: SocketAddr) -> Result<Option<u16>, c_int> {
    if guard::refuses(to) {
        return Err(libc::EACCES);
    }
    let Some(redirects) = REDIRECTS.get() else {
        return Ok(None);
    };
    match redirects.get(&to.port()) {
        Some(port) if to.is_ipv4() => Ok(Some(*port)),
        None if guard::is_local(to) => Ok(None),
        Some(_) | None => Err(libc::ENETUNREACH),
    }
}

/// `None` unless it is an address of the internet.
unsafe fn read(address: *const sockaddr, length: socklen_t) -> Option<SocketAddr> {
    let has = |bytes| !address.is_null() && length as usize >= bytes;
    // SAFETY: each read stays within `length`, and these types take any bytes.
    unsafe {
        let v4 = has(size_of::<sockaddr_in>())
            .then(|| address.cast::<sockaddr_in>().read_unaligned())?;
        match c_int::from(v4.sin_family) {
            libc::AF_INET => {
                Some((v4.sin_addr.s_addr.to_ne_bytes(), u16::from_be(v4.sin_port)).into())
            }
            libc::AF_INET6 if has(size_of::<sockaddr_in6>()) => {
                let v6 = address.cast::<sockaddr_in6>().read_unaligned();
                Some((v6.sin6_addr.s6_addr, u16::from_be(v6.sin6_port)).into())
            }
            _ => None,
        }
    }
}

unsafe fn really_connect(socket: c_int, address: *const sockaddr, length: socklen_t) -> c_int {
    // SAFETY: the same arguments as ours.
    unsafe {
        match *NEXT {
            Some(next) => next(socket, address, length),
            #[cfg(target_os = "linux")]
            None => libc::syscall(libc::SYS_connect, socket, address, length) as c_int,
            #[cfg(not(target_os = "linux"))]
            None => fail(libc::ENOSYS),
        }
    }
}

fn fail(error: c_int) -> c_int {
    #[cfg(target_os = "linux")]
    use libc::__errno_location as errno;
    #[cfg(not(target_os = "linux"))]
    use libc::__error as errno;
    // SAFETY: it is the `errno` of this thread.
    unsafe { *errno() = error };
    -1
}
