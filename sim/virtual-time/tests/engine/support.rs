//! Builds the guests, and drives a world while collecting its output.

use locklab_virtual_time::*;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

/// Overrides where guests are built, for a user who cannot write to the target directory.
const BUILD_DIRECTORY: &str = "LOCKLAB_TEST_GUESTS";

const HEADER: &str = include_str!("../guests/guest.h");

fn source(name: &str) -> &'static str {
    match name {
        "behavior" => include_str!("../guests/behavior.c"),
        "conformance" => include_str!("../guests/conformance.c"),
        "files" => include_str!("../guests/files.c"),
        "hosts" => include_str!("../guests/hosts.c"),
        "passing" => include_str!("../guests/passing.c"),
        "sockets" => include_str!("../guests/sockets.c"),
        "network" => include_str!("../guests/network.c"),
        _ => panic!("there is no guest {name}"),
    }
}

/// Compiles `tests/guests/NAME.c` once for each set of flags.
pub(crate) fn compile(name: &str, flags: &[&str]) -> PathBuf {
    static BUILT: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    let directory = std::env::var(BUILD_DIRECTORY).unwrap_or(env!("CARGO_TARGET_TMPDIR").into());
    let program = Path::new(&directory).join(format!("{name}{}", flags.concat()));
    let mut built = BUILT.lock().unwrap();
    if built.insert(program.clone()) {
        // Another test process may be running the previous build.
        let build = tempfile::tempdir_in(directory).unwrap();
        std::fs::write(build.path().join("guest.h"), HEADER).unwrap();
        std::fs::write(build.path().join("guest.c"), source(name)).unwrap();
        let status = std::process::Command::new("cc")
            .args(["-std=gnu23", "-Wall", "-Wextra", "-Werror", "-pthread", "guest.c"])
            .args(flags)
            .current_dir(&build)
            .status();
        assert!(status.unwrap().success(), "{name}.c does not compile");
        std::fs::rename(build.path().join("a.out"), &program).unwrap();
    }
    program
}

/// A guest and its arguments, as in `"network echo 7000"`.
pub(crate) fn guest(line: &str) -> Command {
    let mut words = line.split(' ');
    Command::new(compile(words.next().unwrap(), &[]), words)
}

pub(crate) fn shell(script: &str) -> Command {
    Command::new("sh", ["-c", script])
}

pub(crate) fn seeded(seed: u64) -> Config {
    Config { seed, ..Config::default() }
}

pub(crate) fn seconds(seconds: f64) -> Time {
    Time((seconds * 1e9) as u64)
}

/// A world on a network with a delay of 1 ms.
pub(crate) struct Lab {
    pub(crate) world: World,
    /// The directions in which packets are dropped.
    pub(crate) cuts: Vec<(NodeId, NodeId)>,
    /// The events other than output.
    pub(crate) events: Vec<Event>,
}

impl From<World> for Lab {
    fn from(world: World) -> Self {
        Self { world, cuts: Vec::new(), events: Vec::new() }
    }
}

impl Lab {
    pub(crate) fn new(config: Config) -> Self {
        World::new(config).unwrap_or_else(|error| panic!("{error}")).into()
    }

    /// Starts a command on a new node.
    pub(crate) fn start(&mut self, name: &str, command: &Command) -> (NodeId, ProcessId) {
        let node = self.world.add_node(name);
        (node, self.world.spawn(node, command).unwrap())
    }

    /// Runs until a time in seconds, and returns each write to stdout or stderr with its time.
    pub(crate) fn try_run(&mut self, until: f64) -> Result<Vec<(Time, String)>, Error> {
        let mut network = |packet: Packet| {
            (!self.cuts.contains(&(packet.from, packet.to))).then_some(Duration::from_millis(1))
        };
        let mut output = Vec::new();
        while let Some(event) = self.world.run_until(seconds(until), &mut network)? {
            match event {
                Event::Stdout { bytes, .. } | Event::Stderr { bytes, .. } => {
                    output.push((self.world.now(), String::from_utf8(bytes).unwrap()));
                }
                other => self.events.push(other),
            }
        }
        Ok(output)
    }

    /// The output until a time.
    pub(crate) fn text(&mut self, until: f64) -> String {
        self.try_run(until).unwrap().into_iter().map(|(_, text)| text).collect()
    }

    /// The lines of output until a time, each after its time in seconds.
    pub(crate) fn timed(&mut self, until: f64) -> Vec<String> {
        let line = |(at, text): (Time, String)| format!("{:.1} {}", at.0 as f64 / 1e9, text.trim());
        self.try_run(until).unwrap().into_iter().map(line).collect()
    }
}

/// A lab with one command on one node.
pub(crate) fn lab_with(command: &Command) -> (Lab, NodeId, ProcessId) {
    let mut lab = Lab::new(seeded(1));
    let (node, process) = lab.start("n1", command);
    (lab, node, process)
}

impl Lab {
    /// Runs a script on a node for a second, and returns its output.
    pub(crate) fn sh(&mut self, node: NodeId, script: &str) -> String {
        self.world.spawn(node, &shell(script)).unwrap();
        self.text(self.world.now().0 as f64 / 1e9 + 1.0)
    }
}

/// A lab with two nodes and no processes.
pub(crate) fn two_nodes(seed: u64) -> (Lab, [NodeId; 2]) {
    let mut lab = Lab::new(seeded(seed));
    let nodes = ["n1", "n2"].map(|name| lab.world.add_node(name));
    (lab, nodes)
}
