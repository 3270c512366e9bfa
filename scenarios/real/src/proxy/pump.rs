//! The proxy's loop: accepts connections, and forwards bytes in both directions.

use super::{Forwarding, LinkEnds, Shared};
use locklab_sim::fault::ResetEnds;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

/// So many bytes are carried at once.
const PORTION: usize = 64 * 1024;

/// Works until the proxy is dropped.
pub(super) async fn work(
    shared: Arc<Shared>,
    mut opens: mpsc::UnboundedReceiver<(LinkEnds, TcpListener)>,
) {
    // Dropped with the runtime, and every connection with it.
    let mut links = JoinSet::new();
    while let Some((link, listener)) = opens.recv().await {
        if let Ok(listener) = tokio::net::TcpListener::from_std(listener) {
            links.spawn(accept(shared.clone(), link, listener));
        }
    }
}

async fn accept(shared: Arc<Shared>, link: LinkEnds, listener: tokio::net::TcpListener) {
    let mut connections = JoinSet::new();
    loop {
        match listener.accept().await {
            Ok((client, _)) => _ = connections.spawn(connect(shared.clone(), link, client)),
            // Too many open files, perhaps: there may be fewer soon.
            Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
        }
        while connections.try_join_next().is_some() {}
    }
}

/// One connection, from its beginning to its end.
async fn connect(shared: Arc<Shared>, link: LinkEnds, client: TcpStream) {
    let (one, other) = link;
    pass(&shared, one, other).await;
    let port = shared.state().leads_to.get(&link).copied().unwrap_or(0);
    let Ok(server) = TcpStream::connect(SocketAddr::from((Ipv4Addr::LOCALHOST, port))).await else {
        // Nobody listens there: the kernel of the server's machine would refuse.
        let _as_it_is = client.set_zero_linger();
        return;
    };
    // What is small must not wait for more.
    let _as_it_is = (client.set_nodelay(true), server.set_nodelay(true));
    let before = {
        let mut state = shared.state();
        *state.open.entry(link).or_default() += 1;
        state.resets.get(&link).map_or(0, |(times, _)| *times)
    };
    let (mut from_client, mut to_client) = client.into_split();
    let (mut from_server, mut to_server) = server.into_split();
    let told = tokio::select! {
        told = reset(&shared, link, before) => Some(told),
        _ = async {
            tokio::join!(
                carry(&shared, one, other, &mut from_client, &mut to_server),
                carry(&shared, other, one, &mut from_server, &mut to_client),
            )
        } => None,
    };
    *shared.state().open.entry(link).or_default() -= 1;
    let Some(told) = told else { return };
    let ends = [
        (told != ResetEnds::To, from_client, to_client),
        (told != ResetEnds::From, from_server, to_server),
    ];
    let mut silent = Vec::new();
    for (is_told, read, write) in ends {
        match is_told {
            true => _ = read.as_ref().set_zero_linger(),
            false => silent.push((read, write)),
        }
    }
    if !silent.is_empty() {
        // It is not told: for it the connection is there, and nothing comes.
        std::future::pending::<()>().await;
    }
}

/// Returns when the connections of a link are reset, and says who is told.
async fn reset(shared: &Shared, link: LinkEnds, before: u64) -> ResetEnds {
    let mut changed = shared.changed.subscribe();
    loop {
        let last = shared.state().resets.get(&link).copied();
        if let Some((times, told)) = last
            && times > before
        {
            return told;
        }
        wait(&mut changed).await;
    }
}

async fn wait(changed: &mut watch::Receiver<u64>) {
    if changed.changed().await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// Returns when bytes that come now may go on.
async fn pass(shared: &Shared, from: usize, to: usize) {
    let mut changed = shared.changed.subscribe();
    let mut again = false;
    loop {
        let forwarding = shared.state().forwarding(from, to, again);
        match forwarding {
            Forwarding::After(Duration::ZERO) => return,
            Forwarding::After(delay) => return tokio::time::sleep(delay).await,
            Forwarding::Waits => wait(&mut changed).await,
        }
        again = true;
    }
}

/// Carries bytes one way, until one of the two ends is closed.
async fn carry(
    shared: &Shared,
    from: usize,
    to: usize,
    read: &mut OwnedReadHalf,
    write: &mut OwnedWriteHalf,
) {
    let mut portion = vec![0; PORTION];
    while let Ok(length @ 1..) = read.read(&mut portion).await {
        pass(shared, from, to).await;
        if write.write_all(&portion[..length]).await.is_err() {
            return;
        }
    }
    // The end of the stream is a message too.
    pass(shared, from, to).await;
    let _closed = write.shutdown().await;
}
