//! The stored limits of real libraries, and the runs that show them.

pub mod known;
pub mod measured;
mod trial;

pub use trial::Trial;
