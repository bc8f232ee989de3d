//! Error numbers of Linux, negative as the shim expects them.

use crate::machine::sockets::SocketError;
use crate::machine::tcp::ConnectionError;

pub(super) const ESRCH: i64 = -3;
pub(super) const EINTR: i64 = -4;
pub(super) const EBADF: i64 = -9;
pub(super) const ECHILD: i64 = -10;
pub(super) const EAGAIN: i64 = -11;
pub(super) const EINVAL: i64 = -22;
pub(super) const EMFILE: i64 = -24;
pub(super) const EPIPE: i64 = -32;
pub(super) const ENOSYS: i64 = -38;
pub(super) const ECONNRESET: i64 = -104;
pub(super) const EISCONN: i64 = -106;
pub(super) const ENOTCONN: i64 = -107;
pub(super) const ETIMEDOUT: i64 = -110;
pub(super) const ECONNREFUSED: i64 = -111;
pub(super) const EALREADY: i64 = -114;
pub(super) const EINPROGRESS: i64 = -115;

pub(super) const fn of(error: SocketError) -> i64 {
    match error {
        SocketError::Refused => ECONNREFUSED,
        SocketError::Broken(ConnectionError::Reset) => ECONNRESET,
        SocketError::Broken(ConnectionError::TimedOut) => ETIMEDOUT,
    }
}
