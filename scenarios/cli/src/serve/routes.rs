//! Which control requests exist, and who may send them.

use std::sync::Arc;

use axum::body::to_bytes;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use redrill::internal::decode_text;
use redrill_sim::limits::TEXT_MB;
use serde_json::json;

use super::requests::{Answer, Control, Refusal, Sender, as_toml, invalid};
use super::token::after_token;
use super::{browsers, heal, wait};

const ROUTES: &str = "there are GET /, /nodes, /events, /drill, /password and /login, and POST /steps, /heal, /wait and /stop";

type Shared = State<Arc<Control>>;

/// Each request needs its [`Sender`] as an extension.
pub(super) fn routes(control: Arc<Control>) -> Router {
    let describe = async |control: Shared| control.describe();
    let nodes = async |control: Shared| json!(control.status.borrow().nodes).to_string();
    let events = async |control: Shared| json!(control.status.borrow().events).to_string();
    let drill = async |control: Shared| control.status.borrow().drill();
    let password = async |control: Shared, Extension(sender)| control.password(sender);
    let login = async |control: Shared, Extension(sender)| control.login(sender);
    let heal = async |control: Shared, body: String| heal::heal(&as_toml(&body)?, &control).await;
    let wait = async |control: Shared, body: String| wait::wait(&as_toml(&body)?, &control).await;
    let stop = async |control: Shared, body: String| control.stop(&body).await;
    Router::new()
        .route("/", get(describe))
        .route("/nodes", get(nodes))
        .route("/events", get(events))
        .route("/drill", get(drill))
        .route("/password", get(password))
        .route("/login", get(login))
        .route("/steps", post(step))
        .route("/heal", post(heal))
        .route("/wait", post(wait))
        .route("/stop", post(stop))
        .method_not_allowed_fallback((StatusCode::METHOD_NOT_ALLOWED, ROUTES))
        .fallback((StatusCode::NOT_FOUND, ROUTES))
        .layer(DefaultBodyLimit::disable())
        .layer(from_fn(as_text))
        .with_state(control)
}

/// The [`routes`] for a real port, which other users and web pages can reach.
pub(super) fn guarded(control: &Arc<Control>) -> Router {
    Router::new()
        .fallback_service(routes(Arc::clone(control)))
        .layer(from_fn_with_state(Arc::clone(control), guard))
}

async fn guard(control: Shared, mut request: Request, next: Next) -> impl IntoResponse {
    let route = match &control.token_path {
        Some(token) => after_token(request.uri(), token),
        None => Some(request.uri().clone()),
    };
    let mut sender = Sender::Stranger;
    if let Some(route) = route {
        *request.uri_mut() = route;
        sender = Sender::Owner;
    }
    request.extensions_mut().insert(sender);
    let response = match browsers::check(request.headers()) {
        Ok(()) => Ok(next.run(request).await),
        Err(why) => Err((StatusCode::FORBIDDEN, format!("{why}\n"))),
    };
    ([(header::CONNECTION, "close")], response)
}

/// Limits and decodes the body of a request. That of the response ends with one line break, for `curl`.
async fn as_text(request: Request, next: Next) -> Result<Response, Refusal> {
    let (head, body) = request.into_parts();
    let bytes = to_bytes(body, TEXT_MB.most as usize * 1_000_000).await;
    let response = match bytes
        .map_err(std::io::Error::other)
        .and_then(|bytes| decode_text(&bytes))
    {
        Ok(text) => next.run(Request::from_parts(head, text.into())).await,
        Err(error) => invalid(error).into_response(),
    };
    let status = response.status();
    let body = to_bytes(response.into_body(), usize::MAX)
        .await
        .map_err(invalid)?;
    Ok((
        status,
        format!("{}\n", String::from_utf8_lossy(&body).trim_end()),
    )
        .into_response())
}

async fn step(control: Shared, Extension(sender): Extension<Sender>, body: String) -> Answer {
    let (step, words) = control.run_step(&body, sender).await?;
    Ok(json!({"running": words, "step": step}).to_string())
}
