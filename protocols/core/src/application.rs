//! The application that uses the locks: critical sections around reads and writes of a resource.
//!
//! The application is the same for all protocols. It acquires a lock (or several), reads the
//! guarded resource, works, checks that it still holds the lock, writes the resource back with its
//! token, releases the lock, waits, and starts again. The check and the write are two steps: a
//! process can stop between any two instructions, and no check closes that window.
//!
//! It stops relying on a lock when its client says that the lock is lost, or when the storage
//! says that its token is stale; a write that it has already decided on still goes out.

mod arrivals;
mod purpose;
mod section;
mod workload;

pub use arrivals::Arrivals;
pub use purpose::Purpose;
pub use section::{AppEffects, AppInput, AppOutput, AppTimer, Application};
pub use workload::{LockDistribution, LockOrder, Workload};
