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
mod details;
mod exclusion;
mod expiry;
mod export;
mod failures;
mod format;
mod holds;
mod jepsen;
mod json;
mod labels;
mod lease;
mod lines;
mod messages;
mod model;
mod overlap;
mod reading;
mod recorded;
mod row;
mod rows;
mod skew;
mod table;
mod time;
mod translate;
mod words;

pub use check::HistoryReport;
#[doc(hidden)]
pub use columns::ColumnChoice;
pub use format::Format;
pub use locklab_core::spec::linearizable::SourceError;
#[doc(hidden)]
pub use messages::EventPattern;
pub use model::LockModel;
#[doc(hidden)]
pub use reading::Layout;
pub use recorded::{ReadOptions, RecordedHistory};
#[doc(hidden)]
pub use time::DateOrder;
pub use time::TimeUnit;
