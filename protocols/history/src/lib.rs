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
//! let history = RecordedHistory::read(csv, &ReadOptions::default())?;
//! assert!(history.check(None, Budget::default()).is_broken());
//! # Ok::<(), locklab_history::SourceError>(())
//! ```

mod check;
mod columns;
mod details;
mod doubts;
mod edn;
mod exclusion;
mod expiry;
mod export;
mod failures;
mod format;
mod holds;
mod jepsen;
mod json;
mod json_records;
mod labels;
mod lease;
mod linearizable;
mod log;
mod messages;
mod model;
mod monitors;
mod overlap;
mod porcupine;
mod problem;
mod reading;
mod recorded;
mod row;
mod rows;
mod skew;
mod source;
mod store;
mod table;
mod text;
mod time;
mod translate;
mod words;

pub use check::HistoryReport;
pub use columns::{ColumnChoice, InvalidColumnChoice};
pub use edn::{EdnError, EdnProblem, read_edn};
pub use format::Format;
pub use messages::{EventPattern, InvalidEventPattern};
pub use model::LockModel;
pub use reading::ReadOptions;
pub use recorded::RecordedHistory;
pub use source::SourceError;
pub use text::Text;
pub use time::{DateOrder, InvalidUtcOffset, TimeUnit, UtcOffset};
