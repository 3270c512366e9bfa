//! The protocol: one line of JSON for each request, and one for its reply.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

/// What a client asks of the leader. An `owner` identifies one acquisition, so each request may be repeated.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Operation {
    Acquire { name: String, owner: u64, lease: Duration },
    Renew { name: String, owner: u64 },
    Release { name: String, owner: u64 },
}

/// The fencing token if the request's owner has the lock, or had it until this release.
pub type Outcome = Option<u64>;

/// A request. `P` is the type of the servers' requests to each other.
#[derive(Serialize, Deserialize)]
pub enum Request<P> {
    Client(Operation),
    Peer(P),
}

pub struct Stream(BufReader<TcpStream>);

impl Stream {
    pub fn new(socket: TcpStream) -> io::Result<Self> {
        socket.set_nodelay(true)?;
        Ok(Self(BufReader::new(socket)))
    }

    pub async fn send(&mut self, line: String) -> io::Result<()> {
        self.0.write_all((line + "\n").as_bytes()).await
    }

    pub async fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let mut line = String::new();
        self.0.read_line(&mut line).await?;
        Ok(serde_json::from_str(&line)?)
    }
}

/// A connection that is opened on demand.
pub struct Connection {
    address: String,
    stream: Option<Stream>,
}

impl Connection {
    pub fn new(address: &str) -> Self {
        Self { address: address.to_owned(), stream: None }
    }

    /// Sends a request. If the call fails or is dropped, the connection closes, so that no later
    /// call can read this reply.
    pub async fn call<T: DeserializeOwned>(
        &mut self,
        request: &Request<impl Serialize>,
        timeout: Duration,
    ) -> io::Result<T> {
        let call = async {
            let mut stream = match self.stream.take() {
                Some(stream) => stream,
                None => Stream::new(TcpStream::connect(&self.address).await?)?,
            };
            stream.send(serde_json::to_string(request)?).await?;
            let reply: Result<T, String> = stream.receive().await?;
            self.stream = Some(stream);
            reply.map_err(io::Error::other)
        };
        tokio::time::timeout(timeout, call).await?
    }
}
