//! The settings of a world, and the commands that run in it.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

/// The path under which guests see the world's private directory, wherever it really is. All
/// nodes share it, except for `tmp` in it.
pub const GUEST_ROOT: &str = "/virtual";

/// A directory below which guests cannot overwrite each other's output. A guest that opens a file there
/// for writing, other than to append, gets a new file whose name has a number added.
pub const JOURNALS: &str = "/virtual/journals";

/// The settings of a world.
#[derive(Clone, Debug)]
pub struct Config {
    /// Determines all randomness, process ids and thread scheduling.
    pub seed: u64,
    /// Whether to emit [`Event::Written`](crate::Event::Written) and
    /// [`Event::Delivered`](crate::Event::Delivered). Does not affect the run.
    pub report_traffic: bool,
    /// Whether to keep every system call for [`World::calls`](crate::World::calls). Does not
    /// affect the run.
    pub log_calls: bool,
    /// Whether the trace hash and the calls include the paths and bytes that programs pass. Without
    /// them, a guess of a password cannot be checked against the hash. Does not affect the run.
    pub traces_data: bool,
    /// The chance of a thread switch after an emulated call that does not block.
    pub preempt_percent: u32,
    /// How much real CPU time a thread may use without a system call.
    pub spin_timeout: Duration,
    /// How many bytes a command may write to stdout and stderr together.
    pub output_limit: u64,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            seed: 0,
            report_traffic: false,
            log_calls: false,
            traces_data: true,
            preempt_percent: 5,
            spin_timeout: Duration::from_secs(10),
            output_limit: 64 << 20,
        }
    }
}

/// A program to run. Every field is an input of the run, and so of its trace hash.
#[derive(Clone, Debug, Default)]
pub struct Command {
    /// An executable or a script. A bare name is looked up in `PATH`.
    pub program: PathBuf,
    /// Its arguments.
    pub args: Vec<String>,
    /// Its environment. Only `PATH` is inherited, and only if it is not set here. `TZ`, `LC_ALL`,
    /// `HOME`, `TMPDIR` and `PYTHONDONTWRITEBYTECODE` have fixed defaults.
    pub env: BTreeMap<String, String>,
    /// Its working directory, as the guest sees it. The default is [`GUEST_ROOT`].
    pub directory: Option<PathBuf>,
    /// The user and group id to run as. The host must be root.
    pub user: Option<(u32, u32)>,
}

impl Command {
    /// A program with arguments and the default environment.
    pub fn new(
        program: impl Into<PathBuf>,
        args: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        let args = args.into_iter().map(Into::into).collect();
        Self { program: program.into(), args, ..Self::default() }
    }
}

/// The processes of a command that a request to stop reaches.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Recipients {
    /// The first, and the programs that a shell without a handler has started.
    ThroughShells,
    /// Only the first.
    First,
    /// Only the first, which ignores a signal that it does not handle, as process 1 does.
    Init,
}
