//! Decides what a check or an assertion has shown.

pub(super) mod assertions;
pub(super) mod catalogue;
pub(super) mod claims;
mod exception;
pub(super) mod outcome;
