//! Tests of the engine with small guest programs, which are in `tests/guests`.
#![cfg(supported)]

/// Ends the calling test unless the programs that the guests' scripts use are installed.
macro_rules! need_shell {
    () => {
        locklab_conformance::need_programs!(
            "sh cat chmod cksum cp cut date dd env find flock grep head hostname id ln ls mkdir mv \
             nproc od realpath rm rmdir sed seq sleep sort stat sync tail tee touch tr truncate \
             uname uniq wc whoami"
        )
    };
}

mod cleanup;
mod clocks;
mod conformance;
mod connections;
mod determinism;
mod disks;
mod failures;
mod fork;
mod hosts;
mod machines;
mod namespaces;
mod network;
mod processes;
mod start_cache;
mod support;
