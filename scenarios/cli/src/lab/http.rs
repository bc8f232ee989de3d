//! Serves the page and its requests, and keeps all others out.
//!
//! Other users of this machine can connect too, so each path begins with a random token. Other pages in the user's browser are
//! kept out by `Host` and `Origin` as well, in case the token has leaked.

use std::convert::Infallible;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::service::service_fn;
use hyper::{Method, Response, StatusCode};
use hyper_util::rt::TokioIo;
use redrill::internal::gateway::cannot_accept;
use redrill::sim::limits::TEXT_MB;
use tokio::net::TcpListener;

use super::requests::Request;
use super::state::{Lab, State};
use super::{page, runs, view};
use crate::serve::browsers;
use crate::serve::token::after_token;

/// A page that waits for a change gets the old state after this time, and asks again.
const WAITS_AT_MOST: Duration = Duration::from_secs(25);

/// JSON can double the size of a text.
const MOST_BODY_BYTES: usize = 2 * TEXT_MB.most as usize * 1_000_000;

const HTML: &str = "text/html; charset=utf-8";
const JSON: &str = "application/json";

#[derive(Clone)]
pub(super) enum Site {
    Lab(Arc<Lab>),
    /// The page of a run that we cannot repeat.
    Report(Bytes),
}

struct Content {
    kind: &'static str,
    body: Bytes,
}

struct Refusal {
    status: StatusCode,
    why: String,
}

fn content(kind: &'static str, body: impl Into<Bytes>) -> Content {
    Content {
        kind,
        body: body.into(),
    }
}

fn refusal(status: StatusCode, why: impl ToString) -> Refusal {
    Refusal {
        status,
        why: why.to_string(),
    }
}

pub(super) async fn serve(listener: TcpListener, site: Site, token: String) {
    let prefix: Arc<str> = format!("/{token}/").into();
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                cannot_accept(&error).await;
                continue;
            }
        };
        // Without it, a small reply after a large one waits for an acknowledgement.
        let _ = stream.set_nodelay(true);
        let (site, prefix) = (site.clone(), Arc::clone(&prefix));
        tokio::spawn(async move {
            let service = service_fn(|request| async {
                Ok::<_, Infallible>(response(&site, answer(request, &site, &prefix).await))
            });
            let connection = hyper::server::conn::http1::Builder::new()
                .serve_connection(TokioIo::new(stream), service);
            // A page that is closed ends its connections in any state.
            let _ = connection.await;
        });
    }
}

async fn answer(
    request: hyper::Request<Incoming>,
    site: &Site,
    prefix: &str,
) -> Result<Content, Refusal> {
    let (head, body) = request.into_parts();
    browsers::check_own_page(&head.headers).map_err(|why| refusal(StatusCode::FORBIDDEN, why))?;
    let path = after_token(head.uri.path(), prefix);
    let path = path.ok_or_else(|| {
        refusal(
            StatusCode::FORBIDDEN,
            "use the whole address that `redrill lab` has printed",
        )
    })?;
    let lab = match site {
        Site::Lab(lab) => lab,
        Site::Report(page) => return Ok(content(HTML, page.clone())),
    };
    match (&head.method, path) {
        (&Method::GET, "") => Ok(content(HTML, page::html())),
        (&Method::GET, "lab.css") => Ok(content("text/css; charset=utf-8", page::styles())),
        (&Method::GET, "lab.js") => Ok(content("text/javascript; charset=utf-8", page::script())),
        (&Method::GET, "setup") => {
            beside(lab, |lab| {
                Ok(content(JSON, view::setup(&lab.state()).to_string()))
            })
            .await
        }
        (&Method::GET, "picture") => beside(lab, picture).await,
        (&Method::GET, "share") => {
            let at_ms = head
                .uri
                .query()
                .and_then(|query| query.strip_prefix("at=")?.parse().ok());
            beside(lab, move |lab| share(lab, at_ms)).await
        }
        (&Method::GET, "state") => {
            let known = head
                .uri
                .query()
                .and_then(|query| query.strip_prefix("after=")?.parse().ok());
            let mut versions = lab.version.subscribe();
            let _ = tokio::time::timeout(
                WAITS_AT_MOST,
                versions.wait_for(|version| Some(*version) > known),
            )
            .await;
            beside(lab, |lab| Ok(state(lab))).await
        }
        (&Method::POST, "do") => {
            let body = Limited::new(body, MOST_BODY_BYTES).collect().await;
            let too_long = format!("a drill can have at most {} MB", TEXT_MB.most);
            let body = body
                .map_err(|_| refusal(StatusCode::PAYLOAD_TOO_LARGE, too_long))?
                .to_bytes();
            beside(lab, move |lab| carry_out(lab, &body)).await
        }
        _ => Err(refusal(StatusCode::NOT_FOUND, "the lab has no such page")),
    }
}

/// Parsing a drill holds the state for a while, and a command runs one. Other requests go on meanwhile.
async fn beside(
    lab: &Arc<Lab>,
    work: impl FnOnce(&Lab) -> Result<Content, Refusal> + Send + 'static,
) -> Result<Content, Refusal> {
    let lab = Arc::clone(lab);
    let done = tokio::task::spawn_blocking(move || work(&lab)).await;
    done.map_err(|error| refusal(StatusCode::INTERNAL_SERVER_ERROR, error))?
}

fn state(lab: &Lab) -> Content {
    let state = lab.state();
    let version = *lab.version.borrow();
    content(JSON, view::of(&state, version).to_string())
}

fn unless_secret(lab: &Lab) -> Result<MutexGuard<'_, State>, Refusal> {
    Some(lab.state())
        .filter(|state| state.secret_game().is_none())
        .ok_or_else(|| refusal(StatusCode::CONFLICT, "finish or leave the game first"))
}

fn share(lab: &Lab, at_ms: Option<u32>) -> Result<Content, Refusal> {
    let (drill, seed) =
        unless_secret(lab).map(|state| (Arc::clone(&state.current.drill), state.seed))?;
    let report =
        runs::report(&drill, seed, at_ms).map_err(|why| refusal(StatusCode::CONFLICT, why))?;
    Ok(content(HTML, report))
}

fn picture(lab: &Lab) -> Result<Content, Refusal> {
    let json = unless_secret(lab)?
        .shown
        .as_ref()
        .map(|shown| shown.json.clone());
    Ok(content(
        JSON,
        json.ok_or_else(|| refusal(StatusCode::NOT_FOUND, "no run has ended yet"))?,
    ))
}

fn carry_out(lab: &Lab, body: &[u8]) -> Result<Content, Refusal> {
    let request: Request =
        serde_json::from_slice(body).map_err(|error| refusal(StatusCode::BAD_REQUEST, error))?;
    request
        .carry_out(lab)
        .map_err(|why| refusal(StatusCode::CONFLICT, why))?;
    lab.change(State::back_up);
    Ok(state(lab))
}

fn response(site: &Site, answer: Result<Content, Refusal>) -> Response<Full<Bytes>> {
    let (status, Content { kind, body }) = match answer {
        Ok(content) => (StatusCode::OK, content),
        Err(refusal) => (
            refusal.status,
            content("text/plain; charset=utf-8", refusal.why),
        ),
    };
    let policy = match site {
        Site::Lab(_) => page::POLICY,
        Site::Report(_) => page::POLICY_OF_REPORT,
    };
    let mut response = Response::new(Full::new(body));
    *response.status_mut() = status;
    for (name, value) in [
        (header::CONTENT_TYPE, kind),
        (header::CONTENT_SECURITY_POLICY, policy),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-store"),
    ] {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
}
