use super::Sender::{Client, Server};
use super::redis::{BUSY, OUT_OF_MEMORY};
use super::*;
use crate::virtual_time::wire::tests::captures;

/// A decoder that has seen these writes.
fn after(writes: &[(Sender, &[u8])]) -> Decoder {
    let mut decoder = Decoder::default();
    for (sender, bytes) in writes {
        decoder.decode(*sender, bytes, &mut Scripts::default());
    }
    decoder
}

fn redis(commands: &[&str]) -> Vec<u8> {
    let command = |text: &&str| {
        let words = Vec::from_iter(text.split(' ').map(|it| format!("${}\r\n{it}\r\n", it.len())));
        format!("*{}\r\n{}", words.len(), words.concat())
    };
    String::from_iter(commands.iter().map(command)).into()
}

fn postgres() -> Decoder {
    after(&[(Client, b"\0\0\0\x09\0\x03\0\0\0")])
}

fn query(text: &str) -> Vec<u8> {
    postgres_message(b'Q', format!("{text}\0").as_bytes())
}

fn packet(sequence: u8, body: &[u8]) -> Vec<u8> {
    [&[body.len() as u8, 0, 0, sequence][..], body].concat()
}

fn mysql() -> Decoder {
    after(&[(Server, &packet(0, b"\x0a8.0\0")), (Client, &packet(1, &[0; 4]))])
}

#[test]
fn redis_is_out_of_memory_only_for_a_command_that_needs_some() {
    let unknown =
        format!("+OK\r\n-ERR unknown command '{MARKER}', with args beginning with: \r\n:1\r\n");
    for (command, error) in [("SET a 1", OUT_OF_MEMORY), ("DEL a", BUSY), ("EVALSHA 1f 0", BUSY)] {
        let mut decoder = Decoder::default();
        let request = decoder.reject(&redis(&["WATCH b", command, "UNWATCH"])).unwrap();
        assert_eq!(request.bytes, redis(&["WATCH b", MARKER, "UNWATCH"]));
        assert_eq!(decoder.continue_rejection(Server, b"-ERR of another request\r\n"), None);
        let parts = unknown.as_bytes().split_at(30);
        let reply =
            [parts.0, parts.1].map(|it| decoder.continue_rejection(Server, it).unwrap().bytes);
        assert_eq!(reply.concat(), format!("+OK\r\n-{error}\r\n:1\r\n").as_bytes());
        assert_eq!(decoder.continue_rejection(Server, unknown.as_bytes()), None);
    }
}

/// A real Redis on a Unix socket.
#[cfg(unix)]
struct RealRedis(std::process::Child, tempfile::TempDir);

#[cfg(unix)]
impl RealRedis {
    fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut command = std::process::Command::new("redis-server");
        command.args("--port 0 --unixsocket socket --lua-time-limit 1 --logfile log".split(' '));
        Self(command.current_dir(&directory).spawn().unwrap(), directory)
    }

    fn send(&self, write: &[u8]) -> std::os::unix::net::UnixStream {
        let connect = || std::os::unix::net::UnixStream::connect(self.1.path().join("socket"));
        let wait = |_| std::thread::sleep(Duration::from_millis(10));
        let mut link = (0..6000).find_map(|_| connect().map_err(wait).ok()).unwrap();
        std::io::Write::write_all(&mut link, write).unwrap();
        link
    }

    fn replies(&self, write: &[u8]) -> String {
        std::io::read_to_string(self.send(&[write, &redis(&["QUIT"])].concat())).unwrap()
    }

    fn forged_replies(&self, write: &[u8]) -> String {
        let mut decoder = Decoder::default();
        let replies = self.replies(&decoder.reject(write).unwrap().bytes);
        String::from_utf8(decoder.continue_rejection(Server, replies.as_bytes()).unwrap().bytes)
            .unwrap()
    }
}

#[cfg(unix)]
impl Drop for RealRedis {
    fn drop(&mut self) {
        let _already_over = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
#[cfg(unix)]
fn a_real_redis_rejects_the_same_commands_of_a_batch() {
    locklab_conformance::need_programs!("redis-server");
    let full = [
        &["SET a 1", "GET a", "SETRANGE b 0 c", "DEL d", "LPUSH e f"][..],
        &["MULTI", "SET a 1", "INCR b", "EXEC", "PING"],
    ];
    let busy = [
        &["DEL a", "DEL b"][..],
        &["GET a", "SELECT 1", "DEL b", "SET c 1", "PING", "UNWATCH"],
        &["SET a 1", "EVAL return(1) 0"],
        &["WATCH a", "MULTI", "DEL a", "EXEC", "GET a"],
    ];
    let server = RealRedis::start();
    let forged =
        Vec::from_iter(full.iter().chain(&busy).map(|it| server.forged_replies(&redis(it))));
    server.replies(&redis(&["CONFIG SET maxmemory 1"]));
    let mut real = Vec::from_iter(full.map(|it| server.replies(&redis(it))));
    let _script = server.send(&redis(&["EVAL while\ttrue\tdo\tend 0"]));
    while !server.replies(&redis(&["PING"])).starts_with("-BUSY") {}
    real.extend(busy.map(|it| server.replies(&redis(it))));
    assert_eq!(forged, real);
}

#[test]
fn what_manages_a_connection_or_a_transaction_is_never_rejected() {
    let commands =
        ["HELLO 3", "AUTH a", "MULTI", "EXEC", "WATCH a", "SUBSCRIBE a", "SENTINEL masters"];
    assert_eq!(Decoder::default().reject(&redis(&commands)), None);
    for text in ["BEGIN", "COMMIT", "ROLLBACK", "SAVEPOINT a", "SET a = 1", "SELECT 1", "LISTEN a"]
    {
        assert_eq!(postgres().reject(&query(text)), None, "{text}");
        assert_eq!(mysql().reject(&packet(0, format!("\x03{text}").as_bytes())), None, "{text}");
    }
    assert_eq!(mysql().reject(&packet(0, b"\x03CREATE TABLE a (b int)")), None);
}

#[test]
fn a_request_that_the_server_has_begun_to_read_is_not_rejected() {
    let request = redis(&["SET a 1"]);
    assert_eq!(after(&[(Client, &request[..12])]).reject(&request[12..]), None);
}

#[test]
fn postgres_fails_inside_the_transaction_that_a_query_begins() {
    let mut decoder = postgres();
    let request = decoder.reject(&query("BEGIN; SET a = 'b'; UPDATE c SET d = ';'; COMMIT"));
    assert_eq!(request.unwrap().bytes, query(&format!("BEGIN; SET a = 'b';\nSELECT {MARKER}")));
    let reply = |error: &str| {
        let messages = [(b'C', "BEGIN\0"), (b'E', error), (b'Z', "E")];
        messages.map(|(kind, body)| postgres_message(kind, body.as_bytes())).concat()
    };
    let real = reply(&format!("SERROR\0C42703\0Mcolumn \"{MARKER}\" does not exist\0\0"));
    assert_eq!(decoder.continue_rejection(Server, &real).unwrap().bytes, reply(POSTGRES_ERROR));
}

#[test]
fn postgres_still_prepares_and_binds_a_statement_that_it_rejects() {
    let batch = |portal: &str| {
        let execute = format!("{portal}\0\0\0\0\0");
        let parse = "s\0DELETE FROM a\0\0\0";
        let messages = [(b'P', parse), (b'B', "\0s\0\0\0\0\0\0\0"), (b'E', &execute), (b'S', "")];
        messages.map(|(kind, body)| postgres_message(kind, body.as_bytes())).concat()
    };
    assert_eq!(postgres().reject(&batch("")).unwrap().bytes, batch(MARKER));
}

#[test]
fn mysql_reports_a_lock_wait_only_for_a_statement_that_locks_rows() {
    for (text, error) in [
        ("UPDATE a SET b = 1", "1205"),
        ("SELECT b FROM a FOR UPDATE", "1205"),
        ("SELECT b FROM a", "1317"),
        ("SELECT GET_LOCK('a', 1)", "1317"),
    ] {
        let edit = mysql().reject(&packet(0, format!("\x03{text}").as_bytes())).unwrap();
        assert!(find(&edit.bytes, error).is_some(), "{text}");
    }
}

#[test]
fn mysql_gets_the_types_of_a_rejected_execution_with_the_next_one() {
    let mut decoder = mysql();
    decoder.decode(Client, &packet(0, b"\x16DELETE FROM a WHERE b = ?"), &mut Scripts::default());
    decoder.decode(Server, &packet(1, b"\0\x07\0\0\0\0\0\x01\0\0\0\0"), &mut Scripts::default());
    let execute =
        |types: &[u8]| packet(0, &[b"\x17\x07\0\0\0\0\x01\0\0\0\0", types, b"\x2a"].concat());
    let (first, later) = (execute(b"\x01\x01\0"), execute(b"\0"));
    assert!(find(&decoder.reject(&first).unwrap().bytes, "SIGNAL").is_some());
    assert_eq!(decoder.continue_rejection(Client, &packet(0, b"\x03ROLLBACK")), None);
    assert_eq!(decoder.continue_rejection(Client, &later).unwrap().bytes, first);
    assert_eq!(decoder.continue_rejection(Client, &later), None);
}

#[test]
fn an_http_request_is_withheld_to_its_end_and_then_answered() {
    for (version, closes) in [("1.1", false), ("1.0", true)] {
        let head = format!("PUT /a HTTP/{version}\r\nContent-Length: 2\r\n\r\n");
        let mut decoder = Decoder::default();
        assert_eq!(decoder.reject(head.as_bytes()), Some(Edit { bytes: Vec::new(), reply: None }));
        decoder.decode(Client, head.as_bytes(), &mut Scripts::default());
        let Edit { bytes, reply } = decoder.continue_rejection(Client, b"{}").unwrap();
        assert!(bytes.is_empty());
        assert!(reply.is_some_and(|it| it.0.starts_with("HTTP/1.1 503") && it.1 == closes));
    }
    let request = b"GET /a HTTP/1.1\r\n\r\n";
    assert_eq!(after(&[(Client, request)]).reject(request), None, "replies must stay in order");
}

#[test]
fn an_http_client_that_waits_for_leave_to_send_its_body_gets_it() {
    let head = b"PUT /a HTTP/1.1\r\nExpect: 100-Continue\r\nContent-Length: 2\r\n\r\n";
    let (start, rest) = head.split_at(20);
    let mut decoder = Decoder::default();
    assert_eq!(decoder.reject(start).unwrap().reply, None);
    decoder.decode(Client, start, &mut Scripts::default());
    for (write, status) in [(rest, "100"), (b"{}", "503")] {
        let (reply, closes) = decoder.continue_rejection(Client, write).unwrap().reply.unwrap();
        assert_eq!((&reply[9..12], closes), (status, false));
        decoder.decode(Client, write, &mut Scripts::default());
        decoder.decode(Server, reply.as_bytes(), &mut Scripts::default());
    }
    assert!(decoder.reject(b"GET /a HTTP/1.1\r\n\r\n").is_some());
}

#[test]
fn real_clients_have_requests_rejected_only_in_the_supported_protocols() {
    let has_rejection = captures().map(|capture| {
        let (mut decoder, mut count) = (Decoder::default(), 0);
        for (is_request, bytes, _) in capture {
            count += usize::from(is_request && decoder.clone().reject(&bytes).is_some());
            decoder.decode(
                if is_request { Client } else { Server },
                &bytes,
                &mut Scripts::default(),
            );
        }
        count > 0
    });
    assert_eq!(has_rejection, [false, true, false, false, false, false, true, false, true, true]);
}
