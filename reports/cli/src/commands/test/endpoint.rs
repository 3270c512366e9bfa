//! The `[[endpoint]]` of an application: an HTTP server that records its requests.

use crate::error::CliError;
use locklab_formats::exit::Exit;
use locklab_real::application_test::ENDPOINT_FAILURE_PATH;
use serde_json::{Map, Value, json};
use std::io::Read;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};
use tiny_http::{Header, Request, Response, Server};

/// Returns the recorded requests, as a JSON array.
const LOG_PATH: &str = "/_requests";

const MAX_BODY: u64 = 1 << 20;

#[derive(Default)]
struct State {
    requests: Vec<Value>,
    /// The Unix times in nanoseconds from which one request each fails.
    failures: Vec<u128>,
}

impl State {
    #[expect(clippy::disallowed_methods, reason = "an endpoint runs in virtual time")]
    fn take_failure(&mut self) -> bool {
        let now = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos();
        self.failures.extract_if(.., |from| *from <= now()).next().is_some()
    }
}

/// `reply` is a JSON string.
pub(crate) fn serve(port: u16, reply: &str) -> Result<Exit, CliError> {
    let reply: String = serde_json::from_str(reply).map_err(CliError::asked)?;
    let server = Server::http(("127.0.0.1", port)).map_err(CliError::asked)?;
    let state = Arc::new(Mutex::new(State::default()));
    for request in server.incoming_requests() {
        let state = Arc::clone(&state);
        let reply = reply.clone();
        // A client may be paused in the middle of its body.
        std::thread::spawn(move || answer(request, &state, reply));
    }
    Ok(Exit::Fine)
}

fn answer(mut request: Request, state: &Mutex<State>, mut reply: String) {
    let mut body = Vec::new();
    let read = request.as_reader().take(MAX_BODY).read_to_end(&mut body);
    if read.is_err()
        || request.body_length().is_some_and(|it| body.len() < it.min(MAX_BODY as usize))
    {
        return;
    }
    let header = |it: &Header| (it.field.to_string().to_lowercase(), json!(it.value.as_str()));
    let headers = Map::from_iter(request.headers().iter().map(header));
    let method = request.method().as_str();
    let path = request.url();
    let body = String::from_utf8_lossy(&body);
    let mut state = state.lock().unwrap_or_else(PoisonError::into_inner);
    let mut status = 200;
    if path == LOG_PATH {
        reply = json!(state.requests).to_string();
    } else if let Some(from) =
        path.strip_prefix(ENDPOINT_FAILURE_PATH).and_then(|it| it.parse().ok())
    {
        state.failures.push(from);
    } else if state.take_failure() {
        status = 503;
        reply = r#"{"error":"unavailable"}"#.to_owned();
    } else {
        state
            .requests
            .push(json!({ "method": method, "path": path, "headers": headers, "body": body }));
    }
    drop(state);
    let kind = Header::from_bytes("Content-Type", "application/json").expect("the header is valid");
    let _client_may_be_gone =
        request.respond(Response::from_string(reply).with_status_code(status).with_header(kind));
}
