//! Two real hosts: new network namespaces that are joined by a virtual cable, and to nothing else.

use crate::hosts::{CLIENT, SERVER, Step};
use crate::support::compile;
use locklab_virtual_time::NodeId;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

/// A process that is killed on drop.
struct Process(Child, BufReader<ChildStdout>);

impl Process {
    fn start(command: &mut Command) -> Option<Self> {
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().ok()?;
        let output = BufReader::new(child.stdout.take()?);
        Some(Self(child, output))
    }

    fn next_line(&mut self) -> String {
        let mut line = String::new();
        self.1.read_line(&mut line).unwrap();
        line.trim_end().to_owned()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _already_over = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// A network namespace, which lasts as long as its process.
struct Host(Process);

impl Host {
    fn new() -> Option<Self> {
        // The setting belongs to the new namespace. Two retries take 1.4 s.
        let script = "echo 2 > /proc/sys/net/ipv4/tcp_orphan_retries && ip link set lo up \
                      && ip link add type veth && echo up && exec cat";
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", script]).stderr(Stdio::null());
        let mut process = Process::start(&mut command)?;
        (process.next_line() == "up").then_some(Self(process))
    }

    fn command(&self) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["--net", "--target", &self.0.0.id().to_string()]);
        command
    }

    fn ip(&self, words: &str) {
        assert!(
            self.command().arg("ip").args(words.split(' ')).status().unwrap().success(),
            "{words}"
        );
    }

    /// The peer's hardware address is fixed, so that a partition does not also break ARP.
    fn configure(&self, own: NodeId, peer: NodeId) {
        self.ip(&format!("link set eth0 address 02:00:00:00:00:0{} up", own.0));
        self.ip(&format!("address replace {}/16 dev eth0", own.address()));
        self.ip(&format!(
            "neighbor replace {} lladdr 02:00:00:00:00:0{} dev eth0",
            peer.address(),
            peer.0
        ));
    }

    fn start(&self, arguments: &[&str]) -> Process {
        Process::start(self.command().arg(compile("hosts", &[])).args(arguments)).unwrap()
    }
}

pub(crate) struct RealHosts {
    client: Process,
    server: Option<Process>,
    client_host: Host,
    server_host: Host,
}

impl RealHosts {
    pub(crate) fn new() -> Self {
        let hosts = Host::new().zip(Host::new());
        let (client_host, server_host) = hosts.expect("this test needs root, `unshare` and `ip`");
        client_host.ip(&format!(
            "link add name eth0 type veth peer name eth0 netns {}",
            server_host.0.0.id()
        ));
        let client = client_host.start(&["obey"]);
        let mut hosts = Self { client, server: None, client_host, server_host };
        hosts.perform(Step::Boot);
        hosts
    }

    pub(crate) fn perform(&mut self, step: Step) {
        match step {
            Step::Client(command, expected) => {
                writeln!(self.client.0.stdin.as_ref().unwrap(), "{command}").unwrap();
                assert_eq!(self.client.next_line(), expected, "{command} on real hosts");
            }
            Step::Wait(seconds) => std::thread::sleep(Duration::from_secs_f64(seconds)),
            Step::Outlast => self.perform(Step::Wait(1.5 * 1.4)),
            // A host without an address drops what arrives, and can send nothing.
            Step::Partition => self.server_host.ip("-4 address flush dev eth0"),
            Step::Heal => self.server_host.configure(SERVER, CLIENT),
            Step::Crash => self.server = None,
            // The cable moves to a kernel that knows nothing of the old connections.
            Step::PowerOff => {
                let fresh = Host::new().unwrap();
                self.server_host.ip(&format!("link set eth0 netns {}", fresh.0.0.id()));
                (self.server, self.server_host) = (None, fresh);
            }
            Step::Boot => {
                self.server_host.configure(SERVER, CLIENT);
                self.client_host.configure(CLIENT, SERVER);
                let server = self.server.insert(self.server_host.start(&["serve", "server"]));
                assert_eq!(server.next_line(), "listening");
            }
        }
    }
}
