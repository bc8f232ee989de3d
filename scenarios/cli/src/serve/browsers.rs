//! Keeps web pages away from the control port, and other pages away from the lab.
//!
//! Any page can make the browser send a request to a port of this machine. Browsers add `Origin` to such a request. A page
//! can also point its own name to 127.0.0.1 (DNS rebinding), and then read the answers; `Host` has that name.

use std::net::IpAddr;

use axum::http::HeaderMap;
use axum::http::header::{HOST, HeaderValue, ORIGIN};
use axum::http::uri::Authority;

/// Says why a request may come from a web page.
pub(super) fn check(headers: &HeaderMap) -> Result<(), &'static str> {
    if headers.contains_key(ORIGIN) {
        return Err("web pages must not control a drill: send the request without `Origin`");
    }
    check_host(headers)
}

/// Says why a request may come from another page than the one that this port serves.
pub(crate) fn check_own_page(headers: &HeaderMap) -> Result<(), &'static str> {
    let host = headers.get(HOST).ok_or("the request has no `Host`")?;
    let own = [b"http://", host.as_bytes()].concat();
    if headers
        .get_all(ORIGIN)
        .iter()
        .any(|origin| origin.as_bytes() != own)
    {
        return Err("other web pages must not use the lab");
    }
    check_host(headers)
}

fn check_host(headers: &HeaderMap) -> Result<(), &'static str> {
    match headers.get_all(HOST).iter().all(is_this_machine) {
        true => Ok(()),
        false => Err("`Host` must be 127.0.0.1 or localhost"),
    }
}

/// The port does not matter, because it may be forwarded.
fn is_this_machine(host: &HeaderValue) -> bool {
    Authority::try_from(host.as_bytes()).is_ok_and(|authority| {
        let name = authority.host().trim_matches(['[', ']']);
        name.eq_ignore_ascii_case("localhost")
            || name.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    })
}
