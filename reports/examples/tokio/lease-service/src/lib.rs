//! The client of a lease service on openraft. The server is in `src/server/`.

pub mod wire;

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout_at};
use wire::{Connection, Operation, Outcome, Request};

#[derive(Clone)]
pub struct Client {
    /// The first server is the last one that answered as the leader.
    servers: Arc<Mutex<Vec<Connection>>>,
    lease: Duration,
}

impl Client {
    pub fn new(addresses: &[String], lease: Duration) -> Self {
        let servers = addresses.iter().map(|address| Connection::new(address)).collect();
        Self { servers: Arc::new(Mutex::new(servers)), lease }
    }

    /// Waits for the lock, and renews it until the guard is dropped.
    pub async fn lock(&self, name: &str) -> Guard {
        let (name, owner) = (name.to_owned(), RandomState::new().hash_one(name));
        let acquire = Operation::Acquire { name: name.clone(), owner, lease: self.lease };
        loop {
            let end = self.end_of_lease();
            if let Ok(Some(token)) = self.call(&acquire).await
                && Instant::now() + self.lease / 2 < end
            {
                let (sender, end) = watch::channel(end);
                let renew = Operation::Renew { name: name.clone(), owner };
                let renewals = tokio::spawn(self.clone().keep_alive(renew, sender));
                let release = Operation::Release { name, owner };
                return Guard { token, end, renewals, release, client: self.clone() };
            }
            sleep(self.lease / 10).await;
        }
    }

    /// Returns the end of a lease that is requested now. The margin allows for clock drift.
    fn end_of_lease(&self) -> Instant {
        Instant::now() + self.lease * 9 / 10
    }

    async fn keep_alive(self, renew: Operation, end: watch::Sender<Instant>) {
        loop {
            sleep(self.lease / 5).await;
            let (old, new) = (*end.borrow(), self.end_of_lease());
            match timeout_at(old, self.call(&renew)).await {
                Ok(Ok(Some(_))) if Instant::now() < old => end.send_replace(new),
                Ok(Err(_)) => continue,
                _ => return,
            };
        }
    }

    /// Asks each server in turn, until one answers as the leader.
    async fn call(&self, operation: &Operation) -> io::Result<Outcome> {
        let request = Request::<()>::Client(operation.clone());
        let mut servers = self.servers.lock().await;
        for _ in 0..servers.len() {
            match servers[0].call(&request, self.lease / 5).await {
                Ok(outcome) => return Ok(outcome),
                Err(_) => servers.rotate_left(1),
            }
        }
        Err(io::Error::other("no leader answered"))
    }
}

pub struct Guard {
    /// Increases with each grant.
    pub token: u64,
    end: watch::Receiver<Instant>,
    renewals: JoinHandle<()>,
    release: Operation,
    client: Client,
}

impl Guard {
    pub fn is_held(&self) -> bool {
        !self.renewals.is_finished() && Instant::now() < *self.end.borrow()
    }

    /// Frees the lock. After an error, it is free once the lease has run out.
    pub async fn unlock(self) -> io::Result<()> {
        self.renewals.abort();
        self.client.call(&self.release).await.map(drop)
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.renewals.abort();
    }
}
