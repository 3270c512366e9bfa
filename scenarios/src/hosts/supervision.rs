//! Process control, clocks and working directories, shared by the hosts.

pub mod clocks;
pub(crate) mod control;
pub(crate) mod folder;
pub(crate) mod plain_file;
