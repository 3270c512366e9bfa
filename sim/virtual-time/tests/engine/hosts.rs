//! Nodes behave like real machines on a network, and have names.

use crate::namespaces::RealHosts;
use crate::support::{Lab, guest, seeded};
use locklab_virtual_time::{NodeId, ProcessId};
use std::net::{Ipv4Addr, SocketAddrV4};

pub(crate) const SERVER: NodeId = NodeId(0);
pub(crate) const CLIENT: NodeId = NodeId(1);

/// What happens to a server and its client.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    /// The client performs a command of `hosts.c`, and prints this.
    Client(&'static str, &'static str),
    /// This many seconds pass, or more.
    Wait(f64),
    /// A closed socket's time for retransmissions passes one and a half times. Real hosts shorten it.
    Outlast,
    Partition,
    Heal,
    Crash,
    PowerOff,
    Boot,
}

use Step::*;

struct VirtualHosts {
    lab: Lab,
    client: ProcessId,
}

impl VirtualHosts {
    fn new() -> Self {
        let mut lab = Lab::new(seeded(1));
        lab.start("server", &guest("hosts serve server"));
        let (_, client) = lab.start("client", &guest("hosts obey"));
        let mut hosts = Self { lab, client };
        assert_eq!(hosts.next_line(), "listening");
        hosts
    }

    fn wait(&mut self, seconds: f64) -> String {
        self.lab.text(self.lab.world.now().0 as f64 / 1e9 + seconds)
    }

    fn next_line(&mut self) -> String {
        let line = (0..10_000).map(|_| self.wait(0.01)).find(|text| !text.is_empty());
        line.expect("a guest prints something").trim_end().to_owned()
    }

    fn perform(&mut self, steps: &[Step]) {
        for step in steps {
            match *step {
                Client(command, expected) => {
                    self.lab.world.write_stdin(self.client, format!("{command}\n").as_bytes());
                    assert_eq!(self.next_line(), expected, "{command} in virtual time");
                }
                Wait(seconds) => assert_eq!(self.wait(seconds), ""),
                Outlast => assert_eq!(self.wait(1.5 * 102.2), ""),
                Partition => self.lab.cuts = vec![(CLIENT, SERVER), (SERVER, CLIENT)],
                Heal => self.lab.cuts.clear(),
                Crash => self.lab.world.crash(SERVER),
                PowerOff => self.lab.world.power_off(SERVER),
                Boot => {
                    self.lab.world.spawn(SERVER, &guest("hosts serve server")).unwrap();
                    assert_eq!(self.next_line(), "listening");
                }
            }
        }
    }

    /// Adds a second server with the same ports.
    fn add_other(&mut self) -> NodeId {
        let (other, _) = self.lab.start("other", &guest("hosts serve other"));
        assert_eq!(self.next_line(), "listening");
        other
    }
}

const CONNECT: [Step; 3] = [
    Client("connect 10.1.0.1 7000", "connected"),
    Client("send", "sent"),
    Client("read", "server sees 10.1.0.2"),
];

const ADDRESSES: &[Step] = &[
    Client("address", "10.1.0.2"),
    Client("connect 10.1.0.1 7001", "Connection refused"),
    Client("connect 10.1.0.2 7000", "Connection refused"),
    Client("connect 10.2.0.1 7000", "Network is unreachable"),
];

/// Retransmissions double their distance: one is at 1.7 s or earlier, and the next after 3 s.
const PARTITION: &[Step] = &[
    Partition,
    Client("send", "sent"),
    Wait(2.0),
    Heal,
    Client("read", "server sees 10.1.0.2"),
    Client("elapsed 2.9", "yes"),
];

const CRASH: &[Step] = &[
    Crash,
    Client("read", "end of stream"),
    Client("connect 10.1.0.1 7000", "Connection refused"),
];

const POWER_LOSS: &[Step] = &[
    PowerOff,
    Client("poll", "silent"),
    Boot,
    Client("poll", "silent"),
    Client("send", "sent"),
    Client("read", "Connection reset by peer"),
];

/// The server reads from one connection at a time, so it ignores a new one while the old one is open.
const STILL_OPEN: [Step; 3] = [
    Client("connect 10.1.0.1 7000", "connected"),
    Client("send", "sent"),
    Client("poll", "silent"),
];

const LATE_CLOSE: &[Step] =
    &[Partition, Client("close", "closed"), Heal, CONNECT[0], CONNECT[1], CONNECT[2]];

const LOST_CLOSE: &[Step] = &[
    Partition,
    Client("close", "closed"),
    Outlast,
    Heal,
    Outlast,
    STILL_OPEN[0],
    STILL_OPEN[1],
    STILL_OPEN[2],
];

const LOST_RESET: &[Step] = &[
    Partition,
    Client("keep-alive", "set"),
    Client("read", "Connection timed out"),
    Heal,
    STILL_OPEN[0],
    STILL_OPEN[1],
    STILL_OPEN[2],
];

fn on_a_new_connection(steps: &[Step]) {
    VirtualHosts::new().perform(&[&CONNECT, steps].concat());
}

#[test]
fn each_host_has_its_own_address() {
    on_a_new_connection(ADDRESSES);
}

#[test]
fn a_partition_lasts_until_the_next_retransmission() {
    on_a_new_connection(PARTITION);
}

#[test]
fn a_crash_is_noticed_at_once() {
    on_a_new_connection(CRASH);
}

#[test]
fn a_power_loss_is_noticed_only_by_sending_after_the_boot() {
    on_a_new_connection(POWER_LOSS);
}

#[test]
fn a_long_partition_loses_the_end_of_a_connection() {
    [LATE_CLOSE, LOST_CLOSE, LOST_RESET].into_iter().for_each(on_a_new_connection);
}

#[test]
#[ignore = "needs root; .ci/steps/virtual-time-engine.sh runs it"]
fn a_real_network_behaves_the_same() {
    for steps in [ADDRESSES, PARTITION, CRASH, POWER_LOSS, LATE_CLOSE, LOST_CLOSE, LOST_RESET] {
        let mut hosts = RealHosts::new();
        CONNECT.iter().chain(steps).for_each(|step| hosts.perform(*step));
    }
}

/// Connects to a host and port, and expects a reply.
fn ask(connect: &'static str, reply: &'static str) -> [Step; 3] {
    [Client(connect, "connected"), Client("send", "sent"), Client("read", reply)]
}

#[test]
fn servers_on_the_same_port_are_reached_by_name() {
    let mut hosts = VirtualHosts::new();
    let other = hosts.add_other();
    hosts.perform(&ask("connect server 7000", "server sees 10.1.0.2"));
    hosts.perform(&ask("connect other 7000", "other sees 10.1.0.2"));
    hosts.perform(&[Client("connect db.example 7000", "unknown name")]);
    assert!(hosts.lab.world.add_name(other, "db.example"));
    assert!(!hosts.lab.world.add_name(other, "two words"));
    hosts.perform(&ask("connect db.example 7000", "other sees 10.1.0.2"));
}

#[test]
fn a_forward_for_one_node_takes_precedence() {
    let mut hosts = VirtualHosts::new();
    let (other, address) = (hosts.add_other(), SocketAddrV4::new(Ipv4Addr::LOCALHOST, 9));
    hosts.lab.world.forward(None, address, (SERVER, 7000));
    hosts.lab.world.forward(Some(SERVER), address, (other, 7000));
    hosts.perform(&ask("connect localhost 9", "server sees 127.0.0.1"));
    hosts.lab.world.forward(Some(CLIENT), address, (other, 7000));
    hosts.perform(&ask("connect localhost 9", "other sees 127.0.0.1"));

    hosts.lab.world.forward(None, SocketAddrV4::new(SERVER.address(), 9), (SERVER, 7001));
    hosts.perform(&[Client("connect server 9", "connected")]);
}

#[test]
fn a_retransmission_between_two_nodes_leaves_others_to_their_backoff() {
    for (node, is_late) in [(SERVER, "no"), (NodeId(2), "yes")] {
        let mut hosts = VirtualHosts::new();
        hosts.add_other();
        hosts.perform(&CONNECT);
        hosts.perform(&[Partition, Client("send", "sent"), Wait(2.0), Heal]);
        hosts.lab.world.retransmit_between(|one, other| (one, other) == (node, CLIENT));
        hosts.perform(&[Client("read", "server sees 10.1.0.2"), Client("elapsed 2.9", is_late)]);
    }
}
