//! Reads a lock history that was recorded elsewhere and checks it.
//!
//! Results use the file's own client names, lock names, times and line numbers.
//!
//! ```
//! use locklab_core::spec::linearizable::Budget;
//! use locklab_history::{ReadOptions, RecordedHistory};
//!
//! let csv = "client,lock,action,called,returned,outcome
//!            pod-a,billing,acquire,1,2,ok
//!            pod-b,billing,acquire,3,4,ok";
//! let history = RecordedHistory::read(csv, ReadOptions::default())?;
//! assert!(history.check(None, Budget::default()).is_broken());
//! # Ok::<(), locklab_history::SourceError>(())
//! ```

mod check;
mod columns;
mod failures;
mod format;
mod jepsen;
mod json;
mod model;
mod reading;
mod recorded;
mod rows;
mod table;
mod time;
mod translate;

pub use check::HistoryReport;
#[doc(hidden)]
pub use columns::ColumnChoice;
pub use format::Format;
pub use locklab_core::spec::linearizable::SourceError;
pub use model::LockModel;
#[doc(hidden)]
pub use reading::Layout;
pub use recorded::{ReadOptions, RecordedHistory};
#[doc(hidden)]
pub use time::DateOrder;
pub use time::TimeUnit;
