use super::*;
use locklab_contract::id::{ClientId, ServerId};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;

const CLIENT: usize = 1;
const SERVER: usize = 0;
const A_LITTLE: Duration = Duration::from_millis(100);

/// A server that sends back what it gets, behind a proxy.
fn echo() -> (Proxy, u16) {
    let nodes = [ServerId(1).into(), ClientId(1).into(), NodeId::Storage];
    let proxy = Proxy::start(&nodes, 1).expect("it starts");
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port");
    let port = listener.local_addr().expect("an address").port();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            std::thread::spawn(move || {
                let mut byte = [0];
                while stream.read_exact(&mut byte).and_then(|()| stream.write_all(&byte)).is_ok() {}
            });
        }
    });
    let own = proxy.open((CLIENT, SERVER), port).expect("a link");
    (proxy, own)
}

fn only(slot: usize) -> NodeSet {
    NodeSet::new((0..3).map(|other| other == slot))
}

fn asks(stream: &mut TcpStream) -> io::Result<u8> {
    let mut byte = [0];
    stream.write_all(&[7])?;
    stream.read_exact(&mut byte)?;
    Ok(byte[0])
}

fn connected(port: u16) -> TcpStream {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("it listens");
    assert_eq!(asks(&mut stream).expect("an answer"), 7);
    stream.set_read_timeout(Some(A_LITTLE)).expect("a time");
    stream
}

#[test]
fn bytes_wait_while_a_link_is_cut_and_come_when_it_is_not() {
    let (proxy, port) = echo();
    let mut stream = connected(port);
    let (from, to, policy) = (only(SERVER), only(CLIENT), LinkFault::Cut);
    let rng = SimRng::new(1, &"test");
    proxy.put(LinkRule { strike: 5, fault: 1, from, to, policy, rng });
    let waits = asks(&mut stream).expect_err("no answer comes");
    assert!(matches!(waits.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut), "{waits}");
    proxy.lift(5);
    stream.set_read_timeout(None).expect("no time");
    let mut byte = [0];
    stream.read_exact(&mut byte).expect("it was on its way");
    assert_eq!(proxy.take_hits(), [(1, 1)].into());
}

#[test]
fn a_reset_is_told_to_whom_it_says() {
    let (proxy, port) = echo();
    let mut stream = connected(port);
    proxy.reset(0, &only(CLIENT), &only(SERVER), ResetEnds::Both);
    let broken = asks(&mut stream).and_then(|_| asks(&mut stream)).expect_err("it is broken");
    assert!(!matches!(broken.kind(), ErrorKind::WouldBlock), "{broken}");
    let mut stream = connected(port);
    // The server is told, the client is not.
    proxy.reset(0, &only(CLIENT), &only(SERVER), ResetEnds::To);
    std::thread::sleep(A_LITTLE);
    let silent = asks(&mut stream).expect_err("no answer comes");
    assert!(matches!(silent.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut), "{silent}");
    assert_eq!(proxy.take_hits(), [(0, 2)].into());
}
