//! Reads requests, runs each as a task, and writes the responses.

use super::calls::{Call, Client, failed};
use super::{Lock, Request};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::AsFd;
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fmt, process, thread};
use tokio::sync::{mpsc, oneshot};
use tokio::task::{JoinSet, LocalSet};

/// A fixed number, so that a run does not depend on the machine.
const WORKER_THREADS: usize = 2;

const PANICKED: &str = "a call panicked";

/// Writes one message per line, from any thread.
#[derive(Clone)]
pub(super) struct Output(Arc<Mutex<dyn Write + Send>>);

impl Output {
    fn send(&self, message: &Value) {
        let mut writer = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A write fails only when Locklab is gone, and then the input ends too.
        _ = writer.write_all(format!("{message}\n").as_bytes());
    }

    fn respond(&self, id: u64, mut response: Value) {
        response["id"] = id.into();
        self.send(&response);
    }

    pub(super) fn notify(&self, event: &str, request: &Request) {
        self.send(&json!({ "event": event, "lock": request.name, "holder": request.holder }));
    }
}

impl fmt::Debug for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Output")
    }
}

pub(super) fn millis<'de, D: Deserializer<'de>>(input: D) -> Result<Duration, D::Error> {
    u64::deserialize(input).map(Duration::from_millis)
}

/// Serves Locklab's requests until standard input ends, and then exits the process. `name` and
/// `version` identify the library in reports.
///
/// Whatever the library prints goes to standard error, so that it cannot corrupt the protocol.
pub fn serve<L: Lock>(name: &str, version: &str) -> ! {
    let served = io::stdout().as_fd().try_clone_to_owned().and_then(|output| {
        nix::unistd::dup2_stdout(io::stderr())?;
        serve_on::<L>((name, version), io::stdin(), File::from(output))
    });
    process::exit(served.map_err(|error| eprintln!("locklab adapter: {error}")).is_err().into())
}

/// Like [`serve`], on other streams. It returns when the input ends.
pub fn serve_on<L: Lock>(
    library: (&str, &str),
    input: impl Read + Send + 'static,
    output: impl Write + Send + 'static,
) -> io::Result<()> {
    let (sender, lines) = mpsc::unbounded_channel();
    thread::spawn(move || BufReader::new(input).lines().try_for_each(|line| sender.send(line)));
    let output = Output(Arc::new(Mutex::new(output)));
    let run = || {
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(WORKER_THREADS).enable_all().build()?;
        let result = LocalSet::new().block_on(&runtime, dispatch::<L>(library, lines, output));
        runtime.shutdown_background();
        result
    };
    // The caller's thread may already be in a runtime.
    thread::scope(|scope| {
        let calls = thread::Builder::new().name("calls".to_owned()).spawn_scoped(scope, run)?;
        calls.join().unwrap_or_else(|_| Err(io::Error::other(PANICKED)))
    })
}

async fn dispatch<L: Lock>(
    library: (&str, &str),
    mut lines: mpsc::UnboundedReceiver<io::Result<String>>,
    output: Output,
) -> io::Result<()> {
    let (mut client, mut tasks) = (None, JoinSet::new());
    // Dropping a sender cancels its call.
    let mut pending = BTreeMap::<u64, oneshot::Sender<()>>::new();
    loop {
        let line = tokio::select! {
            biased;
            Some(finished) = tasks.join_next() => {
                // A panic in a call ends the process, as it would end an application.
                let id = finished.map_err(|_| io::Error::other(PANICKED))?;
                pending.remove(&id);
                continue;
            }
            line = lines.recv() => line,
        };
        let Some(line) = line.transpose()? else { return Ok(()) };
        let call: Call = serde_json::from_str(&line)?;
        match (call.op.as_str(), &client) {
            ("cancel", _) => drop(pending.remove(&call.id)),
            ("init", _) => match Client::<L>::connect(&serde_json::from_str(&line)?).await {
                Ok(connected) => {
                    client = Some(Rc::new(connected));
                    output.respond(call.id, Client::<L>::ready(library));
                }
                Err(error) => output.respond(call.id, failed(&error)),
            },
            (_, None) => output.respond(call.id, failed(&"the first request must be `init`")),
            (_, Some(client)) => {
                let (client, output) = (Rc::clone(client), output.clone());
                let (cancel, cancelled) = oneshot::channel();
                pending.insert(call.id, cancel);
                tasks.spawn_local(async move {
                    // The call is polled first, so that it is cancelled only where it waits.
                    let response = tokio::select! {
                        biased;
                        response = client.answer(&call, &output) => response,
                        _ = cancelled => json!({ "result": "cancelled" }),
                    };
                    output.respond(call.id, response);
                    call.id
                });
            }
        }
    }
}
