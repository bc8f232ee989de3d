//! TLS is the server's own, with the real OpenSSL. We only tell the simulator what it encrypts and decrypts, so that packets
//! can be judged as on other connections.

use super::descriptors::Object;
use super::system::{RTLD_NEXT, bytes, dlsym};
use super::turn::{MOST_BYTES, post};
use crate::Call;

/// Reports the bytes that a call of OpenSSL has transferred, and returns their number.
///
/// # Safety
/// `ssl` must be a connection of OpenSSL, and `start` must point to `count` bytes.
unsafe fn report(call: Call, ssl: usize, start: *const u8, count: i32) -> i32 {
    // SAFETY: as required above, and the signature of OpenSSL.
    unsafe {
        if count > 0
            && let Some(socket) = Object::of(hidden!(c"SSL_get_fd" as fn(usize) -> i32)(ssl))
        {
            for part in bytes(start, count as usize).chunks(MOST_BYTES / 2) {
                post(call, [socket.number], part);
            }
        }
    }
    count
}

/// A module can load OpenSSL for itself alone. Then we cannot find the functions that ours hide.
fn has_openssl() -> bool {
    // SAFETY: the name ends with a zero.
    !unsafe { dlsym(RTLD_NEXT, c"SSL_get_fd".as_ptr()) }.is_null()
}

replace! {
    #[expect(non_snake_case, reason = "the name of OpenSSL")]
    fn SSL_read(ssl: usize, to: *mut u8, room: i32) -> i32 {
        if !has_openssl() {
            return -1;
        }
        // SAFETY: the caller's contract, and the signature of OpenSSL.
        unsafe {
            let count = hidden!(c"SSL_read" as fn(usize, *mut u8, i32) -> i32)(ssl, to, room);
            report(Call::Decrypted, ssl, to, count)
        }
    }

    #[expect(non_snake_case, reason = "the name of OpenSSL")]
    fn SSL_write(ssl: usize, from: *const u8, length: i32) -> i32 {
        if !has_openssl() {
            return -1;
        }
        // SAFETY: the caller's contract, and the signature of OpenSSL.
        unsafe {
            let count = hidden!(c"SSL_write" as fn(usize, *const u8, i32) -> i32)(ssl, from, length);
            report(Call::Encrypted, ssl, from, count)
        }
    }
}
