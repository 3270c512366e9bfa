//! Imports a partner's pages under a lease of one minute. The call to the partner has no timeout.

use std::{env, error::Error, time::Duration};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const RELEASE: &str =
    "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end";

async fn fetch(page: u64) -> Result<(), Box<dyn Error>> {
    let address = format!("{}:{}", env::var("PARTNER_HOST")?, env::var("PARTNER_PORT")?);
    let mut stream = tokio::net::TcpStream::connect(&address).await?;
    let request =
        format!("GET /pages/{page} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    stream.read_exact(&mut [0; 12]).await?;
    Ok(())
}

async fn import(client: &redis::Client, me: &str) -> Result<(), Box<dyn Error>> {
    let mut redis = client.get_multiplexed_async_connection().await?;
    let granted: Option<String> =
        redis::cmd("SET").arg(&["import", me, "NX", "EX", "60"]).query_async(&mut redis).await?;
    if granted.is_none() {
        return Ok(());
    }
    let page: u64 = redis::cmd("LLEN").arg("pages").query_async(&mut redis).await?;
    fetch(page).await?;
    redis::cmd("RPUSH").arg("pages").arg(page).exec_async(&mut redis).await?;
    redis::cmd("EVAL").arg(&[RELEASE, "1", "import", me]).exec_async(&mut redis).await?;
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let client = redis::Client::open(env::var("REDIS_URL")?)?;
    let me = env::var("WORKER_NAME")?;
    // The timeout begins before the lease does, so it also covers a slow grant.
    let timeout = if env::var("FIXED")? == "1" { Some(Duration::from_secs(15)) } else { None };
    tokio::runtime::Runtime::new()?.block_on(async {
        loop {
            let result = match timeout {
                Some(timeout) => tokio::time::timeout(timeout, import(&client, &me))
                    .await
                    .unwrap_or_else(|elapsed| Err(elapsed.into())),
                None => import(&client, &me).await,
            };
            if let Err(error) = result {
                eprintln!("{error}");
            }
            tokio::time::sleep(Duration::from_secs(5)).await;
        }
    })
}
