//! `locklab serve` and `locklab client`: a lock service on a few terminals, to see how it works.

use super::error::CliError;
use super::named;
use super::output;
use clap::{Args, value_parser};
use locklab_formats::exit::Exit;
use locklab_protocols::contract::{Erased, Protocol};
use locklab_protocols::id::{ClientId, ServerId};
use locklab_scenarios::live::interactive::{self, BasePort, CLIENTS};
use locklab_scenarios::program;
use locklab_scenarios::scenario::Scenario;
use std::io::{IsTerminal, stdin, stdout};
use std::path::PathBuf;
use tokio::sync::mpsc;

/// The arguments that all members of one service must share.
#[derive(Args, Debug)]
struct Service {
    /// The lock
    protocol: String,
    /// Number of servers, for locks that can choose
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=15))]
    servers: Option<u16>,
    /// The port that the ports of servers (plus 1, 2, ...) and clients (plus 101, ...) count from
    #[arg(long, value_name = "PORT", default_value_t = 7400, value_parser = value_parser!(u16).range(1024..=65_000))]
    port: u16,
}

impl Service {
    fn lock(&self) -> Result<Erased, CliError> {
        let mut scenario = Scenario::new("interactive").clients(usize::from(CLIENTS));
        scenario.servers = self.servers.map(usize::from);
        let shelf = program::locks().only(&[&self.protocol]).map_err(CliError::asked)?;
        let scenario = named::checked(scenario, &shelf)?;
        shelf.erased(&self.protocol, &scenario).map_err(CliError::asked)
    }
}

/// Is one server of a lock service, on this machine, until Ctrl-C.
#[derive(Args, Debug)]
pub(super) struct Serve {
    #[command(flatten)]
    service: Service,
    /// The number of the server
    #[arg(long, value_name = "K", default_value_t = 1)]
    server: u32,
    /// The folder in which the server keeps its disk
    #[arg(long, value_name = "DIR")]
    data: PathBuf,
}

impl Serve {
    pub(super) fn run(&self) -> Result<Exit, CliError> {
        let lock = self.service.lock()?;
        if self.server == 0 || self.server as usize > lock.servers() {
            let protocol = &self.service.protocol;
            let message = match lock.servers() {
                0 => format!("`{protocol}` has no servers"),
                1 => format!("`{protocol}` has one server here, so `--server` must be 1"),
                servers => {
                    format!("`--server` must be between 1 and {servers} for `{protocol}` here")
                }
            };
            return Err(CliError::Asked(message));
        }
        let base = BasePort(self.service.port);
        let server = ServerId(self.server);
        let servers = lock.servers();
        output::tell(&format!(
            "{server} of {servers} at {}; Ctrl-C ends it. For learning, not for production: nobody \
             is asked for an identity.",
            base.address(server.into())
        ));
        let tell = Box::new(|event: &str| output::print(&format!("{event}\n")));
        let served = interactive::serve(lock, server, base, &self.data, tell);
        served.map(|()| Exit::Fine).map_err(|error| CliError::Asked(error.to_string()))
    }
}

/// Talks to a lock service that `locklab serve` runs, line by line.
#[derive(Args, Debug)]
pub(super) struct Client {
    #[command(flatten)]
    service: Service,
    /// The number of the client: every one that runs has another number
    #[arg(long, value_name = "K", default_value_t = 1, value_parser = value_parser!(u32).range(1..=i64::from(CLIENTS)))]
    client: u32,
}

impl Client {
    pub(super) fn run(&self) -> Result<Exit, CliError> {
        let lock = self.service.lock()?;
        if stdin().is_terminal() && stdout().is_terminal() {
            output::tell("`acquire 1` asks for L1, `release 1` gives it back, `quit` ends.");
        }
        let (lines, commands) = mpsc::unbounded_channel();
        std::thread::spawn(move || {
            for line in stdin().lines().map_while(Result::ok) {
                if lines.send(line).is_err() {
                    return;
                }
            }
        });
        let tell = Box::new(|said: &str| output::print(&format!("{said}\n")));
        let base = BasePort(self.service.port);
        let done = interactive::client(&lock, ClientId(self.client), base, commands, tell);
        done.map(|()| Exit::Fine).map_err(|error| CliError::Asked(error.to_string()))
    }
}
