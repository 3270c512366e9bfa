//! The simulated application: critical sections that read and write a shared resource.
//!
//! All protocols run the same application. It acquires one or more locks, reads the protected
//! resource, works, checks that it still holds the lock, writes the resource with its token,
//! releases the lock, waits, and repeats. The check and the write are separate steps, because a
//! process can pause between any two instructions.
//!
//! The application stops using a lock when its client reports the lock as lost, or when the storage
//! rejects its token as stale. A write that has already passed the check is still sent.

mod arrivals;
mod purpose;
mod section;
mod workload;

pub use arrivals::Arrivals;
pub use purpose::Purpose;
pub use section::{AppEffects, AppInput, AppOutput, AppTimer, Application};
pub use workload::{LockDistribution, LockOrder, Workload};
