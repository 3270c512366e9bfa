//! Stops the run of a story at a simulated time, so that the user can attach gdb to a server.
//!
//! The kernel knows a guest only as the engine's loader, so gdb must be told where its programs are.

use super::layout::Layout;
use locklab_contract::text::parse_duration;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_virtual_time::{NodeId, World, is_held_by_debugger};
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The variable that names the server and the time, as in `s2@0.305s`.
const VARIABLE: &str = "LOCKLAB_GDB";

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A server, and the time since the start of the run at which it is stopped.
#[derive(Debug, PartialEq)]
pub(super) struct Breakpoint {
    server: usize,
    pub(super) after: Duration,
}

/// A mistake in the value of the variable.
#[derive(Debug, thiserror::Error)]
#[error(
    "`{VARIABLE}` is `{text}`, but must be a server from s1 to s{servers} and a time, as in `s1@0.305s`"
)]
struct InvalidBreakpoint {
    text: String,
    servers: usize,
}

/// `cargo test` would hold back the output of `eprintln!` until the test ends.
fn tell(text: &str) {
    let _nowhere_to_report = writeln!(io::stderr(), "{text}");
}

impl Breakpoint {
    /// The one that the environment asks for, if any.
    pub(super) fn requested(layout: &Layout) -> Result<Option<Self>, RealError> {
        let text = std::env::var_os(VARIABLE).filter(|it| !it.is_empty());
        let parsed = text.map(|it| Self::parse(&it.to_string_lossy(), layout.servers.len()));
        parsed.transpose().map_err(|why| RealError::Io("stop for gdb", io::Error::other(why)))
    }

    fn parse(text: &str, servers: usize) -> Result<Self, InvalidBreakpoint> {
        let parsed = text.split_once('@').and_then(|(node, time)| {
            let server = node.strip_prefix('s')?.parse::<usize>().ok()?.checked_sub(1)?;
            let after = parse_duration(time).ok()?;
            (server < servers).then_some(Self { server, after })
        });
        parsed.ok_or_else(|| InvalidBreakpoint { text: text.escape_debug().to_string(), servers })
    }

    /// Reports that the run has ended first.
    pub(super) fn miss(self) {
        tell(&format!("warning: the run ended before the time in `{VARIABLE}`"));
    }

    /// Waits until gdb has attached to the server, and has let it continue.
    pub(super) fn wait(self, world: &World, layout: &Layout) -> Result<(), RealError> {
        let (number, at) = (self.server + 1, Time::ZERO + self.after);
        let Some(pid) = world.real_process(NodeId(self.server)) else {
            tell(&format!(
                "warning: s{number} is down at {at}; choose another time for `{VARIABLE}`"
            ));
            return Ok(());
        };
        let file = script_file(pid).map_err(RealError::io("write the commands for gdb"))?;
        let path = file.path().display();
        tell(&format!(
            "s{number} is stopped at {at}. In another terminal, run:\n  gdb -q -x {path}"
        ));
        while file.path().exists() || is_held_by_debugger(pid) {
            if locklab_sim::runs_are_stopped() || layout.folders.stop.load(Ordering::Relaxed) {
                return Err(RealError::Stopped);
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }
}

/// The commands that attach gdb to a guest. They delete their file once that is done.
fn script_file(pid: u32) -> io::Result<tempfile::NamedTempFile> {
    let mut file = tempfile::Builder::new().prefix("locklab-").suffix(".gdb").tempfile()?;
    // The engine receives system calls and reads of the time stamp counter as these signals.
    writeln!(file, "handle SIGSYS SIGSEGV nostop noprint pass\nset confirm off")?;
    writeln!(file, "file /proc/{pid}/exe\nattach {pid}")?;
    for line in fs::read_to_string(format!("/proc/{pid}/maps"))?.lines() {
        if let Some((path, offset)) = mapped_program(line) {
            writeln!(file, "add-symbol-file {path:?} -o {offset:#x}")?;
        }
    }
    let path = file.path().display().to_string();
    writeln!(file, "shell rm {}", locklab_scenarios::shell::quote(&path, &['/', '-', '.']))?;
    Ok(file)
}

/// The ELF file that begins at a line of `/proc/PID/maps`, and the offset of its addresses.
fn mapped_program(line: &str) -> Option<(&str, u64)> {
    const FIXED_ADDRESSES: u8 = 2;
    let (mut fields, path) = (line.split(' '), &line[line.find('/')?..]);
    let start = u64::from_str_radix(fields.next()?.split_once('-')?.0, 16).ok()?;
    fields.nth(1).filter(|file_offset| *file_offset == "00000000")?;
    let mut header = [0; 17];
    File::open(path).and_then(|mut it| it.read_exact(&mut header)).ok()?;
    let offset = if header[16] == FIXED_ADDRESSES { 0 } else { start };
    header.starts_with(b"\x7fELF").then_some((path, offset))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_breakpoint_names_an_existing_server_and_a_time() {
        let expected = Breakpoint { server: 1, after: Duration::from_millis(305) };
        assert_eq!(Breakpoint::parse("s2@0.305s", 3).unwrap(), expected);
        for wrong in ["s0@1s", "s4@1s", "c1@1s", "s1", "s1@soon"] {
            let why = Breakpoint::parse(wrong, 3).unwrap_err().to_string();
            assert!(why.contains("from s1 to s3"), "{why}");
        }
    }
}
