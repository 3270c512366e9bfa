//! Confirms without Locklab that a reset makes an extension of rslock 0.10.0 delete its own lock.
//!
//! Usage: `cargo run --example confirm_reset PORT`, with a disposable Redis on 127.0.0.1:PORT.

use rslock::LockManager;
use std::error::Error;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::Duration;

const LEASE: Duration = Duration::from_secs(60);

/// Sends a command on a new connection, and returns the first line of its reply.
fn command(port: u16, text: &str) -> std::io::Result<String> {
    let (mut connection, mut reply) = (TcpStream::connect(("127.0.0.1", port))?, String::new());
    write!(connection, "{text}\r\n")?;
    BufReader::new(connection).read_line(&mut reply)?;
    Ok(reply.trim().to_owned())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let port: u16 =
        std::env::args().nth(1).ok_or("pass the port of a disposable Redis")?.parse()?;
    let client = || LockManager::new(vec![format!("redis://127.0.0.1:{port}")]);
    let (holder, rival, key) = (client(), client(), format!("lock-{}", std::process::id()));

    let lock = holder.lock(key.as_bytes(), LEASE).await?;
    let lock = holder.extend(&lock, LEASE).await?;
    command(port, "CLIENT KILL TYPE normal")?;
    println!("after the reset, PTTL is {}", command(port, &format!("PTTL {key}"))?);
    println!("extend returns {:?}", holder.extend(&lock, LEASE).await.map(drop));
    let exists = command(port, &format!("EXISTS {key}"))?;
    if exists != ":0" {
        return Err("not confirmed: the lock has survived".into());
    }
    rival.lock(key.as_bytes(), LEASE).await?;
    println!("confirmed: the extension deleted the lock, and a rival has acquired it");
    Ok(())
}
