//! Mutation testing: do Locklab's checks catch the bugs that real lock implementations have had?
//!
//! Known bugs (*mutants*) are applied to the built-in locks one at a time. Each must be caught by
//! the catalogue, the search or the model checker, while the unmodified code passes. *Benign*
//! changes are applied too and must not be caught, so a check that reports everything cannot score
//! well.
//!
//! A mutant is a patch ([`patch`]), so the locks contain no mutation code. Building each separately
//! would take hours. Each patch therefore guards its change with a switch,
//! `crate::planted::is("T5")`, that exists only in a *copy* of the source tree ([`tree`]). All
//! non-overlapping patches are applied to that copy and built together ([`build_directory`]), and an
//! environment variable selects the active mutant.
//!
//! A *trial* ([`trial`]) runs the catalogue, fixed-length searches from several seeds, and the
//! model checker, within time and memory limits ([`attempt`]). The results form the [`score`],
//! which is saved after each trial so that a run can resume ([`kept`]), and can be written as
//! Markdown ([`record`]).

pub mod attempt;
pub mod build_directory;
pub mod error;
pub mod kept;
mod layout;
pub mod patch;
pub mod record;
pub mod score;
pub mod tree;
pub mod trial;
