//! Process control, clocks and working directories, shared by the hosts.

pub mod clocks;
pub mod control;
pub mod folder;
pub mod plain_file;
