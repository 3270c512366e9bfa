//! The `[[endpoint]]` of an application: an HTTP server that records its requests.

use crate::error::CliError;
use locklab_formats::exit::Exit;
use serde_json::{Map, Value, json};
use std::io::Read;
use std::sync::{Arc, Mutex, PoisonError};
use tiny_http::{Header, Request, Response, Server};

/// Returns the recorded requests, as a JSON array.
const LOG_PATH: &str = "/_requests";

const MAX_BODY: u64 = 1 << 20;

/// `reply` is a JSON string.
pub(crate) fn serve(port: u16, reply: &str) -> Result<Exit, CliError> {
    let reply: String = serde_json::from_str(reply).map_err(CliError::asked)?;
    let server = Server::http(("127.0.0.1", port)).map_err(CliError::asked)?;
    let log = Arc::new(Mutex::new(Vec::new()));
    for request in server.incoming_requests() {
        let (log, reply) = (Arc::clone(&log), reply.clone());
        // A client may be paused in the middle of its body.
        std::thread::spawn(move || answer(request, &log, reply));
    }
    Ok(Exit::Fine)
}

fn answer(mut request: Request, log: &Mutex<Vec<Value>>, mut reply: String) {
    let mut body = Vec::new();
    let read = request.as_reader().take(MAX_BODY).read_to_end(&mut body);
    if read.is_err()
        || request.body_length().is_some_and(|it| body.len() < it.min(MAX_BODY as usize))
    {
        return;
    }
    let header = |it: &Header| (it.field.to_string().to_lowercase(), json!(it.value.as_str()));
    let headers = Map::from_iter(request.headers().iter().map(header));
    let (method, path, body) =
        (request.method().as_str(), request.url(), String::from_utf8_lossy(&body));
    let mut log = log.lock().unwrap_or_else(PoisonError::into_inner);
    match path {
        LOG_PATH => reply = json!(*log).to_string(),
        _ => log.push(json!({ "method": method, "path": path, "headers": headers, "body": body })),
    }
    drop(log);
    let kind = Header::from_bytes("Content-Type", "application/json").expect("the header is valid");
    let _client_may_be_gone = request.respond(Response::from_string(reply).with_header(kind));
}
