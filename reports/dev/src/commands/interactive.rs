//! `locklab-dev serve` and `locklab-dev client`: run a lock service interactively.

use crate::interactive::{self, BasePort, CLIENTS};
use clap::{Args, value_parser};
use locklab_cli::error::CliError;
use locklab_cli::options::named;
use locklab_cli::output;
use locklab_contract::contract::{Erased, Protocol};
use locklab_contract::id::{ClientId, ServerId};
use locklab_formats::exit::Exit;
use locklab_scenarios::scenario::Scenario;
use std::io::{IsTerminal, stdin, stdout};
use std::path::PathBuf;
use tokio::sync::mpsc;

/// Arguments that must be the same for all nodes of a service.
#[derive(Args, Debug)]
struct Service {
    /// Lock to run
    #[arg(value_name = "LOCK")]
    protocol: String,
    /// Number of servers, for locks with a configurable cluster size
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..=15))]
    servers: Option<u16>,
    /// Base port: server K listens on PORT + K, and client K on PORT + 100 + K
    #[arg(long, value_name = "PORT", default_value_t = 7400, value_parser = value_parser!(u16).range(1024..=65_000))]
    port: u16,
}

impl Service {
    fn lock(&self) -> Result<Erased, CliError> {
        let mut scenario = Scenario::new("interactive").clients(usize::from(CLIENTS));
        scenario.servers = self.servers.map(usize::from);
        let builtin = named::only(&self.protocol)?;
        let scenario = named::checked(scenario, &builtin)?;
        builtin.erased(&self.protocol, &scenario).map_err(CliError::asked)
    }
}

/// Runs one server of a lock service locally until Ctrl-C.
#[derive(Args, Debug)]
pub struct Serve {
    #[command(flatten)]
    service: Service,
    /// ID of this server, starting at 1
    #[arg(long, value_name = "K", default_value_t = 1)]
    server: u32,
    /// Data directory of this server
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
                1 => format!("`{protocol}` is configured with one server, so `--server` must be 1"),
                servers => {
                    format!(
                        "`--server` must be between 1 and {servers} for this `{protocol}` cluster"
                    )
                }
            };
            return Err(CliError::Asked(message));
        }
        let base = BasePort(self.service.port);
        let server = ServerId(self.server);
        let servers = lock.servers();
        output::tell(&format!(
            "{server} of {servers} listening on {}; press Ctrl-C to stop. Not for production use: \
             there is no authentication.",
            base.address(server.into())
        ));
        let tell = Box::new(|event: &str| output::print(&format!("{event}\n")));
        let served = interactive::serve(lock, server, base, &self.data, tell);
        served.map(|()| Exit::Fine).map_err(|error| CliError::Asked(error.to_string()))
    }
}

/// Interactive client for a service started with `locklab-dev serve`.
#[derive(Args, Debug)]
pub struct Client {
    #[command(flatten)]
    service: Service,
    /// ID of this client; must be unique among running clients
    #[arg(long, value_name = "K", default_value_t = 1, value_parser = value_parser!(u32).range(1..=i64::from(CLIENTS)))]
    client: u32,
}

impl Client {
    pub(super) fn run(&self) -> Result<Exit, CliError> {
        let lock = self.service.lock()?;
        if stdin().is_terminal() && stdout().is_terminal() {
            output::tell(
                "Commands: `acquire 1` acquires L1, `release 1` releases it, `quit` exits.",
            );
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
