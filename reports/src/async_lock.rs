//! Tests async lock code on [madsim](https://docs.rs/madsim).
//!
//! Implement [`AsyncLock`] for code that uses `madsim-tokio`, `madsim-tonic` or
//! `madsim-etcd-client`, and build with `--cfg madsim`. Locklab creates the nodes and supplies the
//! workload, the guarded storage, the faults and the monitors.
//!
//! ```
//! use locklab::async_lock::{AsyncLock, Context, Result};
//!
//! /// Grants every request without asking its server.
//! struct Careless;
//!
//! impl AsyncLock for Careless {
//!     const NAME: &'static str = "careless";
//!     type Guard = ();
//!
//!     async fn serve(_: Context) -> Result<()> {
//!         Ok(())
//!     }
//!
//!     async fn connect(_: Context) -> Result<Self> {
//!         Ok(Self)
//!     }
//!
//!     async fn acquire(&mut self, _lock: &str) -> Result<Option<()>> {
//!         Ok(Some(()))
//!     }
//!
//!     async fn check(&mut self, (): &()) -> Result<bool> {
//!         Ok(true)
//!     }
//!
//!     async fn release(&mut self, (): ()) -> Result<bool> {
//!         Ok(true)
//!     }
//! }
//!
//! let calm = locklab::catalogue::find("calm")?;
//! let lock = locklab::locks![Careless].build("careless", &calm)?;
//! assert!(!locklab::run(lock.as_ref(), &calm, 1).broken_promises().is_empty());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub use locklab_async::{AsyncLock, Clock, Context, Result};
