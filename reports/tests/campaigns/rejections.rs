//! A server rejects one request, and keeps the connection.

use super::planning::on_redis;
use super::{HTTP, Project, is_installed};

const TEST: &str = "test shop --jobs 1 --time 10m --first --faults error --runs 7";

/// An application whose worker runs until it has succeeded. The invariant's query must return no row.
fn on_sql(server: &str, [setup, work, query]: [&str; 3]) -> Project {
    let project = Project::new(&[]);
    let file = format!(
        "servers = ['{server}']\nsetup = {setup:?}\n[[worker]]\ncommand = {work:?}\nrestart = 'on-failure'
        [[invariant]]\nname = 'done'\nsql = {query:?}"
    );
    project.write("shop/app.toml", &file);
    project
}

#[test]
fn a_failed_statement_makes_postgres_roll_back_at_the_commit() {
    if !is_installed("postgres") {
        return;
    }
    let project = |options: &str| {
        let psql = "psql -h postgres -U postgres";
        let setup = format!(
            "{psql} -c 'CREATE TABLE jobs AS SELECT false AS done; CREATE TABLE log (a int)'"
        );
        let work = format!(
            "{psql} {options} -c BEGIN -c 'UPDATE jobs SET done = true' -c 'INSERT INTO log VALUES (1)' -c COMMIT"
        );
        on_sql("postgres", [&setup, &work, "SELECT done FROM jobs WHERE NOT done"])
    };
    let (buggy, error) = (project(""), "57014 canceling statement due to statement timeout");
    buggy.expect(
        TEST,
        1,
        &["after a rejected request", "UPDATE jobs SET done = true", error, "ROLLBACK"],
    );
    buggy.expect("replay findings/shop-done", 1, &["is still violated"]);
    assert!(buggy.read("findings/shop-done/scenario.toml").contains("error = {}"));
    buggy.expect("run findings/shop-done/scenario.toml --adapter shop", 1, &[error]);
    project("-v ON_ERROR_STOP=1").expect(TEST, 0, &[]);
}

#[test]
fn a_transaction_of_mariadb_continues_after_a_failed_statement() {
    if !is_installed("mariadb") {
        return;
    }
    let project = |options: &str| {
        let client = "mariadb -h mariadb -u root";
        let setup = format!(
            "{client} -e 'CREATE DATABASE d; CREATE TABLE d.books AS SELECT 0 AS debit, 0 AS credit'"
        );
        let work = format!(
            "printf '%s;\\n' BEGIN 'UPDATE d.books SET debit = 1' 'UPDATE d.books SET credit = 1' COMMIT | {client} {options}"
        );
        on_sql("mariadb", [&setup, &work, "SELECT debit FROM d.books WHERE debit <> credit"])
    };
    project("--force").expect(
        TEST,
        1,
        &["after a rejected request", "1205 Lock wait timeout exceeded"],
    );
    project("").expect(TEST, 0, &[]);
}

#[test]
fn a_rejected_command_makes_redis_discard_its_transaction_unless_that_is_excluded() {
    if !is_installed("redis") {
        return;
    }
    let project = |keys: &str, then: &str| {
        let script =
            format!("printf '%s\\n' multi 'set a 1' 'set b 1' exec | redis-cli -h redis {then}");
        on_redis(keys, &script, "[ $(r exists a b) = 2 ]")
    };
    project("", "").expect(TEST, 1, &["set a 1", "OOM command not allowed", "EXECABORT"]);
    project("", "| { ! grep EXECABORT; }").expect(TEST, 0, &[]);
    project("faults.redis.error = false", "").expect(TEST, 3, &[]);
}

#[test]
fn a_server_does_not_get_a_request_that_is_answered_with_http_503() {
    let project = |then: &str| {
        let project = Project::new(&[]);
        let server = format!(
            "name = 'store'\n[[process]]\nname = 'store'\nversion = ['true']\nready = {{}}
            start = ['{}', 'record-requests', '{{port}}', '\"\"']",
            env!("CARGO_BIN_EXE_locklab")
        );
        let file = format!(
            "servers = ['store.toml']\n[[worker]]\ncommand = 'bash store.sh PUT /a {then}'\nrestart = 'on-failure'
            [[invariant]]\nname = 'once'\ncommand = '[ $(bash store.sh GET /_requests | grep -o PUT | wc -l) = 1 ]'"
        );
        project.write("shop/store.toml", &server);
        project.write("shop/store.sh", &HTTP.replace("payments/80", "store/$STORE_PORT"));
        project.write("shop/app.toml", &file);
        project
    };
    project("").expect(TEST, 1, &["after a rejected request", "PUT /a", "503 Service Unavailable"]);
    project("| grep -q 200").expect(TEST, 0, &[]);
}

/// A lock in Redis that is correct if `GRANTED` is a test for `+OK`.
const ADAPTER: &str = r#"
import os, socket, time
from locklab_adapter import Adapter, Refused, run

FREE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0"

class Lock(Adapter):
    name, version, holds = "lock", "1", {}

    def init(self, settings):
        self.address, self.lease = settings.address(), settings.lease

    def send(self, *words):
        with socket.socket() as server:
            server.settimeout(self.lease / 4)
            server.connect(self.address)
            server.sendall((f"*{len(words)}\r\n" + "".join(f"${len(it)}\r\n{it}\r\n" for it in words)).encode())
            if not (reply := server.recv(999).decode().strip()):
                raise ConnectionError("closed")
            return reply

    def acquire(self, lock, wait):
        limit, owner = time.monotonic() + wait, os.urandom(8).hex()
        while True:
            self.holds[lock] = owner, time.monotonic() + self.lease * 0.9
            reply = self.send("SET", lock, owner, "NX", "PX", str(round(self.lease * 1000)))
            if GRANTED:
                return
            if time.monotonic() >= limit:
                raise Refused(True)
            time.sleep(self.lease / 10)

    def check(self, lock):
        return time.monotonic() < self.holds[lock][1]

    def release(self, lock):
        if (reply := self.send("EVAL", FREE, "1", lock, self.holds[lock][0])).startswith("-"):
            raise RuntimeError(reply)
        return reply == ":1"

run(Lock())
"#;

#[test]
fn a_lock_that_takes_an_error_for_a_grant_is_found_by_the_standard_cases() {
    if !is_installed("redis") {
        return;
    }
    let project = Project::new(&[]);
    std::fs::create_dir(project.0.path().join("lock")).unwrap();
    let file = "name = 'lock'\ncommand = ['python3', '-S', 'adapter.py']\nservers = ['redis']";
    project.write("lock/adapter.toml", file);
    let test = |granted: &str, code, phrases: &[&str]| {
        project.write("lock/adapter.py", &ADAPTER.replace("GRANTED", granted));
        project.expect("test lock --jobs 1 --time 10m --first --runs 60", code, phrases);
    };
    test("reply != '$-1'", 1, &["has a request rejected", "SET L1", "OOM command not allowed"]);
    test("reply == '+OK'", 0, &[]);
}
