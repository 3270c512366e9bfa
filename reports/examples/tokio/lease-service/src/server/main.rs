//! A server of the lease service: `lease-server NUMBER ADDRESS...`, where the first address is that of server 1.

mod disk;
mod log;
mod machine;
mod peers;
mod table;

use lease_service::wire::{Outcome, Request, Stream};
use machine::Machine;
use openraft::{BasicNode, Config, SnapshotPolicy};
use peers::{Peers, Refusal, Rpc};
use serde::Serialize;
use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Display;
use std::io;
use std::sync::Arc;
use tokio::net::TcpListener;

openraft::declare_raft_types!(pub Types: D = table::Command, R = Outcome);

type Raft = openraft::Raft<Types, Machine>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let number = arguments.next().ok_or("usage: lease-server NUMBER ADDRESS...")?.parse()?;
    let members = BTreeMap::from_iter((1..).zip(arguments.map(BasicNode::new)));
    let own = members.get(&number).ok_or("this server has no address")?;
    let listener = TcpListener::bind(&own.addr).await?;

    let config = Config {
        heartbeat_interval: 200,
        election_timeout_min: 600,
        election_timeout_max: 1200,
        // Frequent snapshots let a test reach that code.
        snapshot_policy: SnapshotPolicy::LogsSinceLast(32),
        max_in_snapshot_log_to_keep: 4,
        ..Config::default()
    };
    let machine = Machine::open()?;
    let raft =
        Raft::new(number, Arc::new(config), Peers, log::Log::open()?, machine.clone()).await?;
    if !raft.is_initialized().await? {
        raft.initialize(members).await?;
    }
    loop {
        let stream = Stream::new(listener.accept().await?.0)?;
        tokio::spawn(serve(stream, raft.clone(), machine.clone()));
    }
}

async fn serve(mut stream: Stream, raft: Raft, machine: Machine) -> io::Result<()> {
    loop {
        let reply = match stream.receive().await? {
            Request::Client(operation) => {
                let written = raft.client_write(machine.propose(operation).await).await;
                encode(written.map(|it| it.data))
            }
            Request::Peer(Rpc::Append(request)) => {
                encode(raft.append_entries(request).await.map(|it| it.map_err(Refusal::from)))
            }
            Request::Peer(Rpc::Vote(request)) => encode(raft.vote(request).await),
            Request::Peer(Rpc::Snapshot(vote, state)) => {
                encode(raft.install_full_snapshot(vote, state.into()).await)
            }
        };
        stream.send(reply?).await?;
    }
}

fn encode(reply: Result<impl Serialize, impl Display>) -> serde_json::Result<String> {
    serde_json::to_string(&reply.map_err(|error| error.to_string()))
}
