//! TCP under faults.

use crate::support::{Lab, guest, seconds, seeded};
use locklab_sim::rng::SimRng;
use locklab_virtual_time::{Config, Event, NodeId, Packet, PacketKind};
use std::time::Duration;

const SERVER: NodeId = NodeId(0);
const CLIENT: NodeId = NodeId(1);
const PARTITION: [(NodeId, NodeId); 2] = [(CLIENT, SERVER), (SERVER, CLIENT)];

/// An echo server on port 7000 that is ready at 0.01 s.
fn with_server() -> Lab {
    let mut lab = Lab::new(Config { report_traffic: true, ..seeded(1) });
    lab.start("server", &guest("network echo 7000"));
    lab.text(0.01);
    lab
}

/// The server and a client that has connected by 1 s, and performs `steps`.
fn connected(steps: &str) -> Lab {
    let mut lab = with_server();
    lab.start("client", &guest(&format!("network client 7000 {steps}")));
    assert_eq!(lab.timed(1.0), ["0.0 connected"]);
    lab
}

/// The direction and bytes of each delivery so far.
fn deliveries(lab: &Lab) -> Vec<(bool, &[u8])> {
    let each = lab.events.iter().filter_map(|event| match event {
        Event::Delivered(delivery) => Some((delivery.to_server, delivery.bytes.as_slice())),
        _ => None,
    });
    each.collect()
}

#[test]
fn a_stalled_connection_recovers_at_its_next_retransmission() {
    let mut lab = connected("sleep=2 send read");
    lab.cuts = PARTITION.into();
    assert_eq!(lab.text(6.0), "");
    lab.cuts.clear();
    // Retransmissions are 0.2, 0.6, 1.4, 3.0 and 6.2 s after the send.
    assert_eq!(lab.timed(20.0), ["8.2 read: ping", "8.2 server: end of stream"]);
}

#[test]
fn a_one_way_cut_delivers_the_request_once_and_holds_the_reply() {
    let mut lab = connected("sleep=2 send read");
    lab.cuts = vec![(SERVER, CLIENT)];
    assert_eq!(lab.text(6.0), "");
    assert_eq!(deliveries(&lab), [(true, &b"ping"[..])]);
    lab.cuts.clear();
    lab.world.retransmit_now();
    assert_eq!(lab.timed(20.0)[0], "6.0 read: ping");
    assert_eq!(deliveries(&lab), [(true, &b"ping"[..]), (false, &b"ping"[..])]);
}

#[test]
fn a_delivery_is_replaced_although_a_later_one_has_arrived_with_it() {
    let mut lab = connected("sleep=2 send send read");
    let mut is_first = true;
    let mut network = |packet: Packet| {
        let is_lost = packet.kind == PacketKind::Data && std::mem::take(&mut is_first);
        (!is_lost).then_some(Duration::from_millis(1))
    };
    let first = loop {
        if let Event::Delivered(it) =
            lab.world.run_until(seconds(9.0), &mut network).unwrap().unwrap()
        {
            break it;
        }
    };
    lab.world.replace_delivery(&first, b"x");
    assert!(lab.text(20.0).starts_with("read: xping\n"));
}

#[test]
fn timeouts_end_a_partitioned_connection() {
    for (steps, expected) in [
        ("sleep=2 send read", "926.6"),
        ("user-timeout=5 sleep=2 send read", "7.0"),
        ("keep-alive read", "16.0"),
        ("keep-alive user-timeout=30 read", "30.0"),
    ] {
        let mut lab = connected(steps);
        lab.cuts = PARTITION.into();
        assert_eq!(
            lab.timed(2000.0),
            [format!("{expected} read: Connection timed out")],
            "{steps}"
        );
    }
}

#[test]
fn a_connection_is_abandoned_when_its_peer_is_not_told_of_its_end() {
    const ONE_WAY: &[(NodeId, NodeId)] = &[(SERVER, CLIENT)];
    for (steps, cuts, expected) in [
        ("sleep=2 send read", &PARTITION[..], "926.6"),
        ("user-timeout=5 sleep=2 send read", &PARTITION, "7.0"),
        ("keep-alive read", &PARTITION, "16.0"),
        ("keep-alive read", ONE_WAY, ""),
        // The client exits, and so closes its socket.
        ("sleep=2", &PARTITION, "104.2"),
        ("sleep=2", ONE_WAY, ""),
        ("user-timeout=200 sleep=2", &PARTITION, "202.0"),
        ("sleep=2 send sleep=150", &PARTITION, "206.6"),
        ("send sleep=2", &PARTITION, "2.0"),
    ] {
        let mut lab = connected(steps);
        lab.cuts = cuts.into();
        lab.text(2000.0);
        let abandoned = lab.world.abandoned_connections(CLIENT, SERVER);
        let times = abandoned.iter().map(|(_, at)| format!("{:.1}", at.0 as f64 / 1e9));
        assert_eq!(String::from_iter(times), expected, "{steps}");
        assert_eq!(lab.world.abandoned_connections(SERVER, CLIENT), [], "{steps}");
    }
}

#[test]
fn a_connect_hangs_in_a_partition_and_times_out() {
    let mut lab = with_server();
    lab.cuts = PARTITION.into();
    lab.start("client", &guest("network client 7000"));
    assert_eq!(lab.timed(200.0), ["127.0 connect: Connection timed out"]);
}

#[test]
fn a_paused_server_still_answers_keep_alive_probes() {
    let mut lab = connected("keep-alive user-timeout=5 sleep=2 send read");
    lab.world.pause(SERVER);
    assert_eq!(lab.text(2000.0), "");
    lab.world.resume(SERVER);
    assert_eq!(lab.timed(2001.0)[0], "2000.0 read: ping");
}

#[test]
fn a_crash_closes_connections_and_refuses_new_ones() {
    let mut lab = connected("read");
    lab.world.crash(SERVER);
    assert_eq!(lab.timed(2.0), ["1.0 read: end of stream"]);
    lab.world.spawn(CLIENT, &guest("network client 7000")).unwrap();
    assert_eq!(lab.timed(3.0), ["2.0 connect: Connection refused"]);
}

#[test]
fn a_power_failure_leaves_the_connection_half_open() {
    let mut lab = connected("sleep=20 send read");
    lab.world.power_off(SERVER);
    assert_eq!(lab.text(21.0), "");
    lab.world.spawn(SERVER, &guest("network echo 7000")).unwrap();
    assert_eq!(lab.timed(30.0), ["21.4 read: Connection reset by peer"]);
}

#[test]
fn a_reset_tells_only_one_end() {
    let mut lab = connected("keep-alive read");
    assert_eq!(lab.world.reset_connections(SERVER, CLIENT), 1);
    assert_eq!(
        lab.timed(30.0),
        ["1.0 server: Connection reset by peer", "10.0 read: Connection reset by peer"]
    );
}

#[test]
fn a_large_transfer_survives_loss_and_reordering() {
    let mut lab = with_server();
    lab.start("client", &guest("network bulk 7000"));
    let mut rng = SimRng::new(1, &"network");
    let mut network =
        |_: Packet| (!rng.percent(10)).then(|| Duration::from_micros(rng.below(50_000)));
    let mut output = Vec::new();
    while let Some(event) = lab.world.run_until(seconds(500.0), &mut network).unwrap() {
        if let Event::Stdout { bytes, .. } = event {
            output.extend(bytes);
        }
    }
    let output = String::from_utf8(output).unwrap();
    assert!(output.contains(": 2000000\nintact\n"), "{output}");
}

#[test]
fn the_caller_can_send_requests_through_a_forwarded_port() {
    let mut lab = with_server();
    let operator = lab.world.add_node("operator");
    let refused = lab.world.request(operator, 7001, b"");
    lab.world.forward_port(7001, 7000);
    let request = lab.world.request(operator, 7001, b"hello");
    lab.text(1.0);
    let reply = Event::Reply { request, bytes: b"hello".into() };
    assert_eq!(
        lab.events,
        [Event::Closed { request: refused }, Event::Connected { request }, reply]
    );
    lab.world.close_request(request);
    assert_eq!(lab.text(2.0), "server: end of stream\n");
}

#[test]
fn guests_cannot_reach_a_real_port() {
    let real = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut lab = Lab::new(seeded(1));
    lab.start("client", &guest(&format!("network client {}", real.local_addr().unwrap().port())));
    assert_eq!(lab.text(1.0), "connect: Connection refused\n");
}

#[test]
fn datagrams_are_lost_in_a_partition_and_not_repeated() {
    let mut lab = Lab::new(seeded(1));
    let (one, _) = lab.start("one", &guest("network datagrams 7001 7002"));
    let (two, _) = lab.start("two", &guest("network datagrams 7002 7001"));
    lab.text(1.5);
    lab.cuts.push((one, two));
    let mut text = lab.text(2.5);
    lab.cuts.clear();
    text += &lab.text(4.5);
    let mut lines: Vec<_> = text.lines().collect();
    lines.sort_unstable();
    assert_eq!(lines, ["7001 got 1", "7001 got 2", "7001 got 3", "7002 got 1", "7002 got 3"]);
}

#[test]
fn the_refusal_of_a_datagram_does_not_cross_a_partition() {
    for (cuts, expected) in [(vec![], "read: Connection refused\n"), (vec![(SERVER, CLIENT)], "")] {
        let mut lab = with_server();
        lab.cuts = cuts;
        lab.start("client", &guest(&format!("network knock {}", SERVER.address())));
        assert_eq!(lab.text(5.0), expected);
    }
}
