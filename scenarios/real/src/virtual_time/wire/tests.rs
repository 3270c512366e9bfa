use super::Sender::{Client, Server};
use super::*;
use base64::prelude::{BASE64_STANDARD, Engine};

/// Checks the text of each write of a connection, and that no damaged write causes a panic.
#[track_caller]
fn check(writes: &[(Sender, &[u8], &str)]) {
    let (mut decoder, mut scripts) = (Decoder::default(), Scripts::default());
    for &(sender, bytes, expected) in writes {
        for place in 0..bytes.len() {
            for wrong in [0, 0x7f, 0xff] {
                let damaged = [&bytes[..place], &[wrong], &bytes[place + 1..]].concat();
                decoder.clone().render(sender, &damaged, &mut scripts.clone());
            }
        }
        assert_eq!(decoder.render(sender, bytes, &mut scripts), expected);
    }
}

/// The writes of a connection: whether each is from the client, its bytes and its text.
type Capture = Vec<(bool, Vec<u8>, &'static str)>;

/// Each capture is one connection between a real client and its server: etcdctl, PyMongo, MySQL
/// Connector/Python, nats-py, pymemcache, python-binary-memcached, asyncpg, Psycopg, Pika, and an
/// HTTP client of Consul. A line with the direction and the bytes of a write is followed by its text.
pub(crate) fn captures() -> [Capture; 10] {
    let write = |lines: &[&'static str]| {
        let (arrow, bytes) = lines[0].split_once(' ').unwrap();
        (arrow == ">", BASE64_STANDARD.decode(bytes).unwrap(), lines[1].trim_start())
    };
    [
        include_str!("captures/amqp.txt"),
        include_str!("captures/consul-gzip.txt"),
        include_str!("captures/etcd.txt"),
        include_str!("captures/memcached-binary.txt"),
        include_str!("captures/memcached.txt"),
        include_str!("captures/mongodb.txt"),
        include_str!("captures/mysql.txt"),
        include_str!("captures/nats.txt"),
        include_str!("captures/postgres-asyncpg.txt"),
        include_str!("captures/postgres-psycopg.txt"),
    ]
    .map(|capture| Vec::from_iter(capture.lines()).chunks(2).map(write).collect())
}

#[test]
fn captured_traffic_is_decoded() {
    for capture in captures() {
        let (mut decoder, mut scripts) = (Decoder::default(), Scripts::default());
        for (is_request, bytes, text) in capture {
            let sender = if is_request { Client } else { Server };
            let mut bytewise = decoder.clone();
            assert_eq!(decoder.render(sender, &bytes, &mut scripts), text);
            // However a write is split, its last part leaves the same bytes undecoded.
            if !matches!(bytewise.protocol, Protocol::Unknown) {
                bytes.chunks(1).for_each(|it| _ = bytewise.render(sender, it, &mut scripts));
                assert_eq!(bytewise.buffers, decoder.buffers);
            }
        }
    }
}

#[test]
fn amqp_joins_the_frames_of_a_message_on_each_channel() {
    let frame = |kind, channel, body: &[u8]| [&[kind, 0, channel], &*sized(body), b"\xce"].concat();
    let publish = |channel, size| {
        // The properties are a table of headers and the delivery mode.
        let properties = [&[0x30, 0], &*sized(b"\x01nt\x01\x04taskS\0\0\0\x02go"), &[2]].concat();
        let header = [&[0, 60, 0, 0], &u64::to_be_bytes(size)[..], &properties].concat();
        [frame(1, channel, b"\0\x3c\0\x28\0\0\0\x04jobs\0"), frame(2, channel, &header)].concat()
    };
    check(&[
        (Client, amqp::PREFACE, "connection.header"),
        (Client, &[publish(1, 4), frame(3, 1, b"ab")].concat(), CONTROL),
        (Client, &[publish(2, 1), frame(3, 2, b"x")].concat(), "basic.publish jobs (go) x"),
        (Server, &frame(8, 0, b""), "heartbeat"),
        (Client, &frame(3, 1, b"cd"), "basic.publish jobs (go) abcd"),
        (Client, &frame(3, 1, b"stray"), "stray"),
    ]);
}

#[test]
fn http_knows_which_replies_have_a_body() {
    let get = (Client, &b"GET /a HTTP/1.1\r\n\r\n"[..], "GET /a");
    check(&[
        (Client, b"HEAD /a HTTP/1.1\r\n\r\n", "HEAD /a"),
        (Server, b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", "200 OK"),
        get,
        (Server, b"HTTP/1.1 304 Same\r\nContent-Length: 9\r\n\r\n", "304 Same"),
        get,
        (
            Server,
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1;a=b\r\nx\r\n0\r\n\r\n",
            "200 OK; x",
        ),
        get,
        (Server, b"HTTP/1.1 404 Missing\r\n\r\nwhy", "404 Missing; why"),
    ]);
}

fn sized(body: &[u8]) -> Vec<u8> {
    [&(body.len() as u32).to_be_bytes(), body].concat()
}

#[test]
fn redis_shows_the_script_of_a_hash_and_joins_a_split_command() {
    let hash = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
    let by_hash = format!("*3\r\n$7\r\nEVALSHA\r\n$40\r\n{hash}\r\n$1\r\n0\r\n");
    check(&[
        (
            Client,
            b"*3\r\n$3\r\nSET\r\n$2\r\nL1\r\n$1\r\nx\r\n*1\r\n$4\r\nPING\r\n",
            "SET L1 x; PING",
        ),
        (
            Server,
            b"+OK\r\n$-1\r\n_\r\n:1\r\n-NOSCRIPT no\r\n",
            "OK; (nil); (nil); 1; (error) NOSCRIPT no",
        ),
        (Server, b"%1\r\n+a\r\n*2\r\n:1\r\n:2\r\n", "[a [1 2]]"),
        (Server, b"|1\r\n+ttl\r\n:9\r\n:1\r\n!2\r\nno\r\n", "1; (error) no"),
        (Client, b"*3\r\n$4\r\nEVAL\r\n$8\r\nretu", CONTROL),
        (Client, b"rn 1\r\n$1\r\n0\r\n", "EVAL \u{201c}return 1\u{201d} 0"),
        (Client, by_hash.as_bytes(), &format!("EVALSHA {hash} 0 \u{201c}return 1\u{201d}")),
        (Server, b"$18446744073709551615\r\n", "$18446744073709551615"),
    ]);
}

#[test]
fn a_long_request_keeps_its_last_arguments() {
    let script = format!("EVAL \u{201c}{}\u{201d} 1 L1 300000", "x ".repeat(200));
    assert!(brief(&script).ends_with("x ...\u{201d} 1 L1 300000"));
    assert!(brief(&format!("{} ttl=300", "y".repeat(900))).ends_with("y ttl=300"));
}

#[test]
fn postgres_shows_prepared_statements_and_binary_values() {
    let messages = |all: &[(u8, &[u8])]| -> Vec<u8> {
        let message = |(kind, body): &(u8, &[u8])| {
            [&[*kind], &(body.len() as u32 + 4).to_be_bytes()[..], body].concat()
        };
        all.iter().flat_map(message).collect()
    };
    let prepare = messages(&[(b'P', b"s\0SELECT f($1)\0\0\0"), (b'D', b"Ss\0")]);
    let column = b"\0\x01f\0\0\0\0\0\0\0\0\0\0\x10\0\x01\xff\xff\xff\xff\0\0";
    let described = messages(&[(b't', b"\0\x01\0\0\x04\xa0"), (b'T', column), (b'Z', b"I")]);
    let bind = b"\0s\0\0\x01\0\x01\0\x01\0\0\0\x08\0\0\0\0\0\x0f\x42\x40\0\x01\0\x01";
    let row = messages(&[(b'2', b""), (b'D', b"\0\x01\0\0\0\x01\x01"), (b'C', b"SELECT 1\0")]);
    check(&[
        (Client, b"\0\0\0\x11\0\x03\0\0user\0me\0\0", "startup user me"),
        (Client, &prepare, "SELECT f($1)"),
        (Server, &described, CONTROL),
        (Client, &messages(&[(b'B', bind)]), "SELECT f($1); (2000-01-01T00:00:01.000Z)"),
        (Server, &row, "row (t); SELECT 1"),
        (Server, &messages(&[(b'E', b"SERROR\0C55P03\0Mtimeout\0\0")]), "ERROR 55P03 timeout"),
    ]);
}

#[test]
fn mysql_shows_queries_prepared_statements_and_rows() {
    let packets = |first: u8, all: &[&[u8]]| -> Vec<u8> {
        let packet =
            |(number, body): (u8, &&[u8])| [&[body.len() as u8, 0, 0, number], *body].concat();
        (first..).zip(all).flat_map(packet).collect()
    };
    let column = b"\x03def\0\0\0\x01a\0\x0c\x3f\0\x01\0\0\0\x03\0\0\0\0\0";
    let execute = b"\x17\x07\0\0\0\0\x01\0\0\0\0\x01\xfe\0\x02L1";
    check(&[
        (Server, &packets(0, &[b"\x0a11.4\0"]), "greeting"),
        (Client, &packets(0, &[b"\x03SELECT 1"]), "SELECT 1"),
        (Server, &packets(1, &[b"\x01", column, b"\x011", b"\xfe\0\0"]), "result; row (1)"),
        (Client, &packets(0, &[b"\x16SELECT f(?)"]), "prepare SELECT f(?)"),
        (Server, &packets(1, &[b"\0\x07\0\0\0\x01\0\x01\0\0\0\0", column, column]), "prepared"),
        (Client, &packets(0, &[execute]), "SELECT f(?); (L1)"),
        (Server, &packets(1, &[b"\x01", column, b"\0\0\x05\0\0\0"]), "result; row (5)"),
        (
            Client,
            &packets(0, &[&[b"\x17\xff\xff\xff\xff", &execute[5..]].concat()]),
            "SELECT f(?); (L1)",
        ),
        (Server, &packets(1, &[b"\x01", column, b"\0\0\x05\0\0\0"]), "result; row (5)"),
        // The sequence number wraps around in a long result.
        (Server, &packets(0, &[b"\0\0\x06\0\0\0", b"\0\0\x07\0\0\0"]), "row (6); row (7)"),
        (Server, &packets(1, &[b"\xff\xb5\x04#HY000timeout"]), "ERROR 1205 timeout"),
    ]);
}

#[test]
fn zookeeper_shows_operations_errors_and_events() {
    let connect = [&[0; 12][..], &4000_u32.to_be_bytes(), &[0; 8], &sized(&[0; 16])].concat();
    let create =
        [&b"\0\0\0\x01\0\0\0\x01"[..], &sized(b"/L1/n-"), &sized(b"me"), b"\0\0\0\0\0\0\0\x03"];
    let reply = |id: i32, error: i32, body: &[u8]| {
        sized(&[&id.to_be_bytes()[..], &[0; 8], &error.to_be_bytes(), body].concat())
    };
    let event = [&b"\0\0\0\x02\0\0\0\x03"[..], &sized(b"/L1/n-0")].concat();
    check(&[
        (Client, &sized(&connect), "open a session, timeout=4000ms"),
        (Server, &sized(b"\0\0\0\0\0\0\x0f\xa0\0\0\0\0\0\0\0\x09"), "session 0x9, timeout=4000ms"),
        (Client, &sized(&create.concat()), "create /L1/n- \"me\" ephemeral sequential"),
        (Server, &reply(1, 0, &sized(b"/L1/n-1")), "created /L1/n-1"),
        (Server, &reply(2, -101, b""), "(error) NoNode"),
        (Server, &reply(-1, 0, &event), "watch event: deleted /L1/n-0"),
    ]);
}

#[test]
fn grpc_shows_etcd_calls_whose_headers_are_indexed() {
    let frame = |kind: u8, stream: u8, body: &[u8]| {
        [&[0, 0, body.len() as u8, kind, 4, 0, 0, 0, stream], body].concat()
    };
    let data = |stream, message: &[u8]| frame(0, stream, &[&[0][..], &sized(message)].concat());
    let mut path = Vec::new();
    httlib_huffman::encode(b"/etcdserverpb.KV/Txn", &mut path).unwrap();
    let headers = [&[0x44, 0x80 | path.len() as u8][..], &path].concat();
    let transaction = b"\x0a\x06\x1a\x02L1\x28\x00\x12\x08\x12\x06\x0a\x02L1\x18\x07";
    let text =
        "KV/Txn {if: {key: \"L1\", create_revision: 0}, then: {put: {key: \"L1\", lease: 7}}}";
    check(&[
        (Client, &[http2::PREFACE, &frame(1, 1, &headers)].concat(), CONTROL),
        (Client, &[frame(1, 3, b"\xbe"), data(3, transaction)].concat(), text),
        (Server, &data(3, b"\x0a\x04\x08\x01\x18\x05"), "KV/Txn {revision: 5, succeeded: false}"),
        (Server, &frame(1, 1, b"\0\x0bgrpc-status\x015"), "KV/Txn (error 5)"),
    ]);
}

#[test]
fn http_bodies_are_decompressed_and_etcd_keys_decoded() {
    let deflated = miniz_oxide::deflate::compress_to_vec(b"{\"header\":{},\"TTL\":\"2\"}", 6);
    let gzip = [&b"\x1f\x8b\x08\0\0\0\0\0\0\xff"[..], &deflated, &[0; 8]].concat();
    let head = "HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n\r\n";
    let response =
        [format!("{head}{:x}\r\n", gzip.len()).as_bytes(), &gzip, b"\r\n0\r\n\r\n"].concat();
    check(&[
        (Client, b"POST /v3/kv/put HTTP/1.1\r\nContent-Length: 14\r\n\r\n", "POST /v3/kv/put"),
        (Client, b"{\"key\":\"TDE=\"}", "{key: \"L1\"}"),
        (Server, &response, "200 OK; {TTL: 2}"),
    ]);
}

#[test]
fn mongodb_shows_commands_without_their_bookkeeping() {
    let document = b"\x2c\0\0\0\x02find\0\x03\0\0\0L1\0\x09at\0\xe8\x03\0\0\0\0\0\0\x02$db\0\x05\0\0\0test\0\0";
    let message = [&b"\x41\0\0\0\x01\0\0\0\0\0\0\0\xdd\x07\0\0\0\0\0\0\0"[..], document].concat();
    check(&[(Client, &message, "{find: \"L1\", at: 1970-01-01T00:00:01.000Z}")]);
}

#[test]
fn memcached_names_the_expiry() {
    check(&[
        (Client, b"add L1 0 30 2\r\nme\r\n", "add L1 \"me\" ttl=30"),
        (Server, b"VALUE L1 0 2\r\nme\r\nEND\r\n", "VALUE L1 \"me\"; END"),
    ]);
    let add = [&b"\x80\x02\0\x02\x08\0\0\0\0\0\0\x0c"[..], &[0; 19], b"\x1eL1me"].concat();
    check(&[(Client, &add, "add L1 \"me\" ttl=30")]);
}

#[test]
fn nats_shows_subjects_headers_and_payloads() {
    let header = "NATS/1.0\r\nRevision: 0\r\n\r\n";
    let publish = format!("HPUB $KV.locks.L1 _INBOX.x.1 25 27\r\n{header}me\r\n");
    check(&[
        (Server, b"INFO {\"server_id\":\"x\"}\r\n", "INFO"),
        (Client, publish.as_bytes(), "PUB $KV.locks.L1 Revision: 0 me"),
        (Server, b"MSG _INBOX.x.1 1 9\r\n{\"seq\":1}\r\n", "MSG (reply) {\"seq\":1}"),
    ]);
}

#[test]
fn other_bytes_are_shown_with_their_printable_parts() {
    check(&[(Client, b"\x1b\0/locks\n", "(9 bytes) /locks"), (Client, b"take L1\n", "take L1")]);
}

#[test]
fn separators_become_single_spaces_with_and_without_other_scripts() {
    for word in ["a", "\u{201c}a\u{201d}", "\u{e9}"] {
        let text = format!("\r\n {word}\t\x7f {word}\0");
        assert_eq!(super::single_line(&text), format!("{word} {word}"));
    }
    assert_eq!(super::single_line("a\u{2003}\u{85}b"), "a b");
}
