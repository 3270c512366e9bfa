//! The part of a world's public interface that asks a command to end.

use super::process::{INIT, Pid, Process};
use super::world::World;
use crate::ProcessId;
use libc::SIGTERM;

const SHELLS: [&str; 4] = ["sh", "bash", "dash", "zsh"];

impl World {
    /// Sends `SIGTERM` to a command's first process. If that is a shell without a handler, the programs
    /// that it has started get the signal too, so that a command line behaves like the program in it.
    pub fn terminate(&mut self, process: ProcessId) {
        for pid in self.recipients(process) {
            self.kernel.signal_process(pid, SIGTERM, INIT);
        }
    }

    /// Whether [`terminate`](Self::terminate) would differ from [`kill`](Self::kill).
    pub fn survives_termination(&self, process: ProcessId) -> bool {
        self.recipients(process).into_iter().any(|pid| !self.kernel.dies_of(pid, SIGTERM))
    }

    /// Whether any process of a command is left, even if its first one has ended.
    pub fn is_running(&self, process: ProcessId) -> bool {
        self.kernel.processes.values().any(|it| it.command == process && it.exit_status.is_none())
    }

    fn recipients(&self, command: ProcessId) -> Vec<Pid> {
        let is_shell =
            |process: &Process| SHELLS.iter().any(|name| process.program.ends_with(name));
        let (mut pending, mut all) =
            (vec![self.kernel.commands[command.0 as usize].pid], Vec::new());
        while let Some(pid) = pending.pop() {
            let Some(process) = self.kernel.processes.get(&pid) else { continue };
            all.push(pid);
            if is_shell(process) && self.kernel.dies_of(pid, SIGTERM) {
                pending.extend(self.kernel.find_processes(|_, child| child.parent == pid));
            }
        }
        all
    }
}
