//! Other users of this machine can connect to our ports too. So a request proves who sends it by a token in its path.

use axum::http::Uri;

/// A random password of 128 bits.
pub(crate) fn secret() -> Result<String, String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)
        .map_err(|error| format!("the system gives no random numbers: {error}"))?;
    Ok(format!("{:032x}", u128::from_le_bytes(bytes)))
}

/// The route and the query after `prefix`. Unlike with a router, the time that this takes does not say how much of a token is right.
pub(crate) fn after_token(uri: &Uri, prefix: &str) -> Option<Uri> {
    let (given, rest) = uri
        .path_and_query()?
        .as_str()
        .split_at_checked(prefix.len())?;
    let differences = given
        .bytes()
        .zip(prefix.bytes())
        .fold(0, |found, (one, other)| found | (one ^ other));
    let route = (std::hint::black_box(differences) == 0).then(|| rest.trim_prefix('/'))?;
    format!("/{route}").parse().ok()
}
