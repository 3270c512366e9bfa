//! Which lock may I use? Dangers that somebody has named are played with each lock, and what came out is said in words.
//!
//! Dangers come in tiers, so that a process that stands still, which happens every day, weighs more than a leader that is
//! gone for good. What counts as harm is for the one who asks to say: for some, work that is done twice is a waste and no
//! more; for others nothing that was written may be lost. Nothing is said that the runs did not show.
//!
//! # Design
//!
//! The failure modes are ordinary scenarios, and the advice is derived from the cells of a report.
//! Each answer therefore links to its runs, and shards can be merged.

mod advised;
mod answers;
mod dangers;
mod page;
mod products;
mod questions;
mod ranking;

pub use advised::{Advice, AdvisedLock, made_with};
pub use answers::{AnsweredLock, Answers, MetDanger};
pub use dangers::{DANGER, Danger, Needs, dangers, find_danger, usual_dangers};
pub use locklab_scenarios::sim::fault::Tier;
pub use page::page;
pub use products::{caveats, product_dangers, timeouts_used};
pub use questions::AnsweredQuestion;
pub use ranking::{DangerOutcome, RankedLock, rank};
