//! Serves the page and its requests, and keeps all others out.
//!
//! Other users of this machine can connect too, so each path begins with a random token. Other pages in the user's browser are
//! kept out by `Host` and `Origin` as well, in case the token has leaked.

use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{self, RawQuery};
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::{get, post};
use redrill_sim::limits::TEXT_MB;
use tokio::net::TcpListener;

use super::requests::Request;
use super::state::{Lab, State};
use super::{page, runs, view};
use crate::http_listener::HttpListener;
use crate::serve::browsers;
use crate::serve::token::after_token;

/// A page that waits for a change gets the old state after this time, and asks again.
const WAITS_AT_MOST: Duration = Duration::from_secs(25);

/// JSON can double the size of a text.
const MOST_BODY_BYTES: usize = 2 * TEXT_MB.most as usize * 1_000_000;

const JSON: &str = "application/json";

#[derive(Clone)]
pub(super) enum Site {
    Lab(Arc<Lab>),
    /// The page of a run that we cannot repeat.
    Report(Bytes),
}

#[derive(Clone)]
struct Guard {
    /// `/TOKEN/`
    prefix: Arc<str>,
    policy: &'static str,
}

type Shared = extract::State<Arc<Lab>>;
type Refusal = (StatusCode, String);
type Answer = Result<Response, Refusal>;

fn content(kind: &'static str, body: impl Into<Body>) -> Response {
    ([(header::CONTENT_TYPE, kind)], body.into()).into_response()
}

fn refusal(status: StatusCode, why: impl ToString) -> Refusal {
    (status, why.to_string())
}

pub(super) async fn serve(listener: TcpListener, site: Site, token: String) {
    let (routes, policy) = match site {
        Site::Lab(lab) => (routes().with_state(lab), page::POLICY),
        Site::Report(report) => (Router::new().fallback(Html(report)), page::POLICY_OF_REPORT),
    };
    let prefix = format!("/{token}/").into();
    let guard = from_fn_with_state(Guard { prefix, policy }, guard);
    let site = Router::new().fallback_service(routes).layer(guard);
    let _ = axum::serve(HttpListener(listener), site).await;
}

fn routes() -> Router<Arc<Lab>> {
    let styles = async || content("text/css; charset=utf-8", page::styles());
    let script = async || content("text/javascript; charset=utf-8", page::script());
    Router::new()
        .route("/", get(async || Html(page::html())))
        .route("/lab.css", get(styles))
        .route("/lab.js", get(script))
        .route("/setup", get(|lab| beside(lab, setup)))
        .route("/picture", get(|lab| beside(lab, picture)))
        .route("/share", get(share))
        .route("/state", get(next_state))
        .route("/do", post(carry_out))
        .fallback((StatusCode::NOT_FOUND, "the lab has no such page"))
}

async fn guard(
    guard: extract::State<Guard>,
    mut request: extract::Request,
    next: Next,
) -> impl IntoResponse {
    let route = browsers::check_own_page(request.headers()).and_then(|()| {
        after_token(request.uri(), &guard.prefix)
            .ok_or("use the whole address that `redrill lab` has printed")
    });
    let answer = match route {
        Ok(route) => {
            *request.uri_mut() = route;
            Ok(next.run(request).await)
        }
        Err(why) => Err((StatusCode::FORBIDDEN, why)),
    };
    let headers = [
        (header::CONTENT_SECURITY_POLICY, guard.policy),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    (headers, answer)
}

/// Parsing a drill holds the state for a while, and a command runs one. Other requests go on meanwhile.
async fn beside(lab: Shared, work: impl FnOnce(&Lab) -> Answer + Send + 'static) -> Answer {
    let done = tokio::task::spawn_blocking(move || work(&lab)).await;
    done.map_err(|error| refusal(StatusCode::INTERNAL_SERVER_ERROR, error))?
}

fn setup(lab: &Lab) -> Answer {
    Ok(content(JSON, view::setup(&lab.state()).to_string()))
}

fn state(lab: &Lab) -> Answer {
    let state = lab.state();
    let version = *lab.version.borrow();
    Ok(content(JSON, view::of(&state, version).to_string()))
}

async fn next_state(lab: Shared, RawQuery(query): RawQuery) -> Answer {
    let known = query.and_then(|query| query.strip_prefix("after=")?.parse().ok());
    let mut versions = lab.version.subscribe();
    let newer = versions.wait_for(|version| Some(*version) > known);
    let _ = tokio::time::timeout(WAITS_AT_MOST, newer).await;
    beside(lab, state).await
}

fn unless_secret(lab: &Lab) -> Result<MutexGuard<'_, State>, Refusal> {
    Some(lab.state())
        .filter(|state| state.secret_game().is_none())
        .ok_or_else(|| refusal(StatusCode::CONFLICT, "finish or leave the game first"))
}

async fn share(lab: Shared, RawQuery(query): RawQuery) -> Answer {
    let at_ms = query.and_then(|query| query.strip_prefix("at=")?.parse().ok());
    let report = move |lab: &Lab| {
        let (drill, seed) =
            unless_secret(lab).map(|state| (Arc::clone(&state.current.drill), state.seed))?;
        let report =
            runs::report(&drill, seed, at_ms).map_err(|why| refusal(StatusCode::CONFLICT, why))?;
        Ok(Html(report).into_response())
    };
    beside(lab, report).await
}

fn picture(lab: &Lab) -> Answer {
    match &unless_secret(lab)?.shown {
        Some(shown) => Ok(content(JSON, shown.json.clone())),
        None => Err(refusal(StatusCode::NOT_FOUND, "no run has ended yet")),
    }
}

async fn carry_out(lab: Shared, body: Body) -> Answer {
    let too_long = format!("a drill can have at most {} MB", TEXT_MB.most);
    let body = to_bytes(body, MOST_BODY_BYTES).await;
    let body = body.map_err(|_| refusal(StatusCode::PAYLOAD_TOO_LARGE, too_long))?;
    let work = move |lab: &Lab| {
        let request: Request = serde_json::from_slice(&body)
            .map_err(|error| refusal(StatusCode::BAD_REQUEST, error))?;
        request
            .carry_out(lab)
            .map_err(|why| refusal(StatusCode::CONFLICT, why))?;
        lab.change(State::back_up);
        state(lab)
    };
    beside(lab, work).await
}
