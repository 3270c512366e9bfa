//! `locklab explore`: serves an interactive state explorer.

use super::check;
use crate::error::CliError;
use crate::output::note;
use crate::stop::end_on_ctrl_c;
use clap::{Args, value_parser};
use locklab_contract::contract::Guarantee;
use locklab_formats::exit::Exit;
use locklab_formats::{explorer, html};
use std::net::{Ipv4Addr, SocketAddr};
use tiny_http::{Header, Method, Request, Response, Server};

/// Opens the explorer.
#[derive(Args, Debug)]
pub(crate) struct Explore {
    /// Lock to explore
    #[arg(value_name = "LOCK")]
    protocol: String,
    /// Model configuration (a combination of settings and allowed faults), numbered in the order
    /// printed by `locklab check`
    #[arg(long, value_name = "K", default_value_t = 1, value_parser = value_parser!(u16).range(1..))]
    configuration: u16,
    #[command(flatten)]
    size: check::SizeArguments,
    /// Local port to listen on; 0 selects a free port
    #[arg(long, default_value_t = 3000)]
    port: u16,
}

impl Explore {
    pub(super) fn run(&self) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        let subjects = check::chosen(std::slice::from_ref(&self.protocol), self.size.size()?)?;
        let wanted = usize::from(self.configuration);
        let Some(subject) = subjects.get(wanted - 1) else {
            let protocol = &self.protocol;
            let there = subjects.len();
            let message = format!(
                "configuration {wanted} does not exist: `{protocol}` has {there} configurations"
            );
            return Err(CliError::Asked(message));
        };
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, self.port));
        let server = Server::http(address).map_err(|error| {
            CliError::Asked(format!("cannot listen on {address}: {error}; try another --port"))
        })?;
        let about = subject.about();
        let breaks: Vec<&str> = subject.breaks().iter().copied().map(Guarantee::name).collect();
        let page = html::explorer(subject.protocol(), &format!("{about}."), &breaks);
        let explorer = subject.explorer();
        note(false, &format!("{} with {about}", subject.protocol()));
        note(
            false,
            &format!("open http://{}/ in a browser; press Ctrl-C to stop", server.server_addr()),
        );
        for request in server.incoming_requests() {
            answer(request, &page, &explorer);
        }
        Ok(Exit::Fine)
    }
}

/// Responds to one request, and ignores a client that has disconnected.
fn answer(request: Request, page: &str, model: &locklab_models::Explorer) {
    let typed = |text: String, kind: &str| {
        let header = Header::from_bytes("Content-Type", kind).expect("a header");
        Response::from_string(text).with_header(header)
    };
    let response = match (request.method(), request.url()) {
        (Method::Get, "/") => typed(page.to_owned(), "text/html; charset=utf-8"),
        (Method::Get, address) => match explorer::answer(model, address) {
            Some(answer) => typed(answer.to_string(), "application/json"),
            None => Response::from_string("not found").with_status_code(404),
        },
        _ => Response::from_string("method not allowed").with_status_code(405),
    };
    let _ = request.respond(response);
}
