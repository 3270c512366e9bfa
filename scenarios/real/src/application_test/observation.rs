//! Turns the bytes of a run into operations, and operations into the steps of a program.

pub(super) mod claims;
mod focus;
mod message;
mod operation;
mod recorder;
#[cfg(test)]
pub(super) mod script;
#[cfg(test)]
mod tests;
mod vocabulary;

pub(super) use crate::virtual_time::wire::frame::{Effect, Status};
pub(super) use focus::Focus;
pub(super) use message::{Message, Party, Route, request_label};
pub(super) use operation::Operation;
pub(super) use recorder::{Recorder, Stamp};
pub(super) use vocabulary::{Step, Vocabulary};
