//! The part of a world's public interface that asks a command to end.

use super::process::{INIT, Pid, Process};
use super::signal::bit;
use super::world::World;
use crate::{ProcessId, Recipients};
use libc::SIGKILL;

const SHELLS: [&str; 4] = ["sh", "bash", "dash", "zsh"];

impl World {
    /// Sends a signal from 1 to 64 to a command. With [`Recipients::ThroughShells`], a shell without a
    /// handler passes it to the programs that it has started.
    pub fn stop(&mut self, process: ProcessId, signal: i32, recipients: Recipients) {
        if signal == SIGKILL {
            return self.kill(process);
        } else if recipients == Recipients::Init {
            self.kernel.commands[process.0 as usize].needs_handler |= bit(signal);
        }
        for pid in self.recipients(process, signal, recipients) {
            self.kernel.signal_process(pid, signal, INIT);
        }
    }

    /// Whether [`stop`](Self::stop) would differ from [`kill`](Self::kill).
    pub fn survives(&self, process: ProcessId, signal: i32, recipients: Recipients) -> bool {
        let survives = |pid| recipients == Recipients::Init || !self.kernel.dies_of(pid, signal);
        signal != SIGKILL && self.recipients(process, signal, recipients).into_iter().any(survives)
    }

    /// Whether any process of a command is left, even if its first one has ended.
    pub fn is_running(&self, process: ProcessId) -> bool {
        self.kernel.processes.values().any(|it| it.command == process && it.exit_status.is_none())
    }

    fn recipients(&self, command: ProcessId, signal: i32, recipients: Recipients) -> Vec<Pid> {
        let command = &self.kernel.commands[command.0 as usize];
        let is_shell =
            |process: &Process| SHELLS.iter().any(|name| process.program.ends_with(name));
        let (mut pending, mut all) = (vec![command.pid], Vec::new());
        while let Some(pid) = pending.pop() {
            let Some(process) = self.kernel.processes.get(&pid) else { continue };
            all.push(pid);
            // A shell catches `SIGINT` for its own purposes if it has `-c`.
            let has_no_trap = self.kernel.dies_of(pid, signal)
                || signal == libc::SIGINT && all.len() == 1 && command.is_shell_line;
            if recipients == Recipients::ThroughShells && is_shell(process) && has_no_trap {
                pending.extend(self.kernel.find_processes(|_, child| child.parent == pid));
            }
        }
        all
    }
}
