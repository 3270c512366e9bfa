//! An accepted bug, a limit of the design and a recovery each cover only their own cause.

use super::planning::on_redis;
use super::{Project, is_installed};

/// Takes numbers under a lease. With `NEW_BUG`, a failed read counts as an empty list.
const NUMBERS: &str = r#"sleep 0.$((${HOSTNAME#*-} * 7 - 7))
until [ "$(r set lease 1 nx px 500)" = OK ]; do sleep 0.1; done
if count=$(r llen numbers); then r rpush numbers $count || :; elif [ "$NEW_BUG" ]; then r rpush numbers 0; fi"#;

#[test]
fn an_accepted_pause_hides_no_bug_in_an_error_path() {
    if !is_installed("redis") {
        return;
    }
    let keys = "duration = '2s'\nrecovery = '2s'\nWORKER count = 2";
    let project = on_redis(keys, NUMBERS, r#"[ -z "$(r lrange numbers 0 -1 | sort | uniq -d)" ]"#);
    let test = |options: &str, code, phrases: &[&str]| {
        project.expect(&format!("test shop --jobs 1 --runs 7 {options}"), code, phrases);
    };
    let accept = |faults: &str, reason: &str| {
        let line = |step| format!("'done, at {step}{faults}' = '{reason}'\n");
        project.write("shop/accepted.toml", &["SET lease", "LLEN numbers"].map(line).concat());
    };
    let replay = |code, phrase| project.expect("replay findings/shop-done", code, &[phrase]);
    test("--faults pause", 1, &["Signature \"done, at LLEN numbers, under pause\""]);
    accept(", under pause", "Known.");
    test("--faults pause --out other", 0, &[]);
    replay(0, "which is accepted");
    test("--faults error --env NEW_BUG=1 --out other", 1, &[", under error\" = \"REASON\""]);
    // A finding of an earlier release lacks its step.
    let file = "findings/shop-done/application-case.json";
    let mut case: serde_json::Value = serde_json::from_str(&project.read(file)).unwrap();
    case.as_object_mut().unwrap().remove("step").unwrap();
    project.write(file, &case.to_string());
    replay(0, "which is accepted");
    // A reason is only for its readers.
    accept("", "We never pause.");
    replay(1, ", under pause\" = \"REASON\"");
    accept(", under pauses", "Known.");
    test("", 2, &["unknown fault `pauses`"]);
}

#[test]
fn a_double_booking_that_ends_by_itself_is_found_unless_it_is_allowed() {
    if !is_installed("redis") {
        return;
    }
    let test = |book: &str, always: &str, code, phrases: &[&str]| {
        let script =
            format!("sleep 0.$((${{HOSTNAME#*-}} * 3)); {book}; sleep 2; r srem owners $HOSTNAME");
        let project =
            on_redis("duration = '4s'\nWORKER count = 2", &script, "[ $(r scard owners) -lt 2 ]");
        project.write("shop/app.toml", &format!("{}\n{always}", project.read("shop/app.toml")));
        project.expect("test shop --jobs 1 --first --faults delay --runs 12", code, phrases);
        project
    };
    let racy = "[ $(r scard owners) = 1 ] || r sadd owners $HOSTNAME";
    let found = test(racy, "", 1, &["after a race", "`always = false`"]);
    found.expect("replay findings/shop-done", 1, &["is still violated"]);
    found.expect("run findings/shop-done/scenario.toml --adapter shop", 1, &["is violated"]);
    test(racy, "always = false", 0, &[]);
    let atomic = "r eval \"if redis.call('scard', KEYS[1]) == 0 then redis.call('sadd', KEYS[1], ARGV[1]) end\" 1 owners $HOSTNAME";
    test(atomic, "", 0, &["checked during the faults too"]);
}

#[test]
fn work_that_is_unfinished_or_late_is_no_damage() {
    if !is_installed("redis") {
        return;
    }
    let test = |keys: &str, script: &str, check: &str| {
        let project = on_redis(&format!("duration = '5s'\n{keys}"), script, check);
        project.expect("test shop --jobs 1 --faults pause --runs 8", 0, &[]);
    };
    // A job is open for an instant, or for less time than the check allows.
    let job = "sleep 0.$((${HOSTNAME#*-} * 3)); r zadd open $(date +%s) $HOSTNAME; r zrem open $HOSTNAME; sleep 2; r zrem open none";
    test("WORKER count = 2", job, "[ $(r zcard open) = 0 ]");
    test("WORKER count = 2", job, "[ $(r zcount open 0 $(($(date +%s) - 2))) = 0 ]");
    // The queue grows only while its consumer is away.
    let producer = "[[worker]]\nname = 'producer'\nreliable = true\nrestart = 'never'\n\
                    command = 'for i in 1 2 3 4; do sleep 1; redis-cli -h redis rpush jobs $i; done'";
    test(producer, "for i in 1 2 3 4; do r blpop jobs 0; done", "[ $(r llen jobs) -lt 2 ]");
}

/// A lock whose owner is a channel, and counts while a connection subscribes to it.
const ADAPTER: &str = r#"
import os, socket, time
from locklab_adapter import Adapter, Refused, run

TAKE = """local owner = redis.call('GET', KEYS[1])
if owner and redis.call('PUBSUB', 'NUMSUB', owner)[2] > 0 then return 0 end
redis.call('SET', KEYS[1], ARGV[1]) return 1"""

def send(server, *words):
    server.sendall((f"*{len(words)}\r\n" + "".join(f"${len(it)}\r\n{it}\r\n" for it in words)).encode())
    if (reply := server.recv(999).decode().strip())[:1] in "-":
        raise ConnectionError(reply)
    return reply

class Lock(Adapter):
    name, version, leases, sessions, pool = "lock", "1", False, {}, []

    def init(self, settings):
        self.address = settings.address()

    def ask(self, *words):
        with socket.create_connection(self.address) as server:
            return send(server, *words)

    def acquire(self, lock, wait):
        limit, owner = time.monotonic() + wait, os.urandom(8).hex()
        session = socket.create_connection(self.address)
        send(session, "SUBSCRIBE", owner)
        while self.ask("EVAL", TAKE, "1", lock, owner) != ":1":
            if time.monotonic() >= limit:
                raise Refused(True)
            time.sleep(0.2)
        self.sessions[lock] = session

    def check(self, lock):
        return True

    def release(self, lock):
        if (session := self.sessions.get(lock)) is None:
            return False
        self.pool.append(session)
        self.ask("DEL", lock)
        session.close()
        return True

run(Lock())
"#;

/// Runs one session with a fault, on that lock with one edit.
fn run_lock((old, new): (&str, &str), fault: &str, code: i32, phrase: &str) {
    let project = Project::new(&[]);
    std::fs::create_dir(project.0.path().join("lock")).unwrap();
    let file = "name = 'lock'\ncommand = ['python3', '-S', 'adapter.py']\nservers = ['redis']\nlacks = ['check']";
    project.write("lock/adapter.toml", file);
    project.write("lock/adapter.py", &ADAPTER.replace(old, new));
    let session = "lease = '2s'\n[[session]]\nclient = 1\nstart = '0s'\nhold = '200ms'";
    project.write("case.toml", &format!("{session}\n[[session.fault]]\n{fault}"));
    project.expect("run case.toml --adapter lock", code, &[phrase]);
}

#[test]
fn a_failed_release_is_excused_only_if_repeating_it_frees_the_lock() {
    if !is_installed("redis") {
        return;
    }
    let error = "when = { during = 'release', request = 1 }\nerror = {}";
    run_lock(("", ""), error, 0, "the application retries a release");
    let forgets = ("sessions.get(lock)", "sessions.pop(lock, None)");
    run_lock(forgets, error, 1, "repeating the release did not help");
}

#[test]
fn a_power_loss_is_excused_only_if_closing_its_connections_frees_the_lock() {
    if !is_installed("redis") {
        return;
    }
    let loss = "when = { during = 'hold', after = '50ms' }\ncrash = { power_loss = true }";
    run_lock(("", ""), loss, 0, "a client that dies closes its connection");
    let outlives_connection = ("[2] > 0", "[2] >= 0");
    run_lock(outlives_connection, loss, 1, "closing the half-open connections did not help");
}

/// Does its `WORK` once, and answers with what it can `READ`. It serves one request at a time.
const WEB: &str = r#"
import http.server, os, socket, time

def r(line):
    with socket.create_connection(("redis", 6379), 1) as server:
        words = line.split()
        server.sendall((f"*{len(words)}\r\n" + "".join(f"${len(it)}\r\n{it}\r\n" for it in words)).encode())
        return int(server.recv(99).decode().removeprefix(":"))

class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            status, number = 200, eval(os.environ["READ"])
        except (OSError, ValueError):
            status, number = int(os.environ["FAILURE"]), 9
        self.send_response(status)
        self.end_headers()
        self.wfile.write(b"%d\n" % number)

server = http.server.HTTPServer(("", 80), Web)
server.timeout, me = 0.05, os.environ["HOSTNAME"]
def serve(seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        server.handle_request()

serve(0.3 * int(me[-1]))
exec(os.environ["WORK"])
serve(9999)
"#;

/// Tests two copies of that worker, whose answer to the check must be below two.
fn test_web(
    [work, read, failure]: [&str; 3],
    faults: &str,
    code: i32,
    phrases: &[&str],
) -> Project {
    let keys = format!(
        "duration = '4s'\nenv = {{ WORK = '{work}', READ = '{read}', FAILURE = '{failure}' }}\nWORKER count = 2"
    );
    let check = "exec 3<> /dev/tcp/worker-1/80; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; [ $(tail -n 1 <&3) -lt 2 ]";
    let project = on_redis(&keys, "exec python3 -S web.py", check);
    project.write("shop/web.py", WEB);
    let test = format!("test shop --jobs 1 --first --faults {faults}");
    project.expect(&test, code, phrases);
    project
}

#[test]
fn a_check_that_asks_a_worker_sees_damage_that_ends_by_itself() {
    if !is_installed("redis") {
        return;
    }
    let (read, leave) = (r#"r("scard owners")"#, r#"; serve(2); r("srem owners " + me)"#);
    let racy = format!(r#"r("scard owners") or r("sadd owners " + me){leave}"#);
    let found = test_web([&racy, read, "500"], "delay --runs 12", 1, &["`always = false`"]);
    found.expect("replay findings/shop-done", 1, &["is still violated"]);
    // Neither a dead worker nor one that has lost its server is damage.
    let atomic = format!(r#"r("setnx seat 1") and r("sadd owners " + me){leave}"#);
    let faults = "crash,partition,pause --runs 24";
    test_web([&atomic, read, "500"], faults, 0, &["checked during the faults too"]);
    test_web([&atomic, read, "200"], faults, 0, &[]);
}

#[test]
fn unfinished_work_of_the_worker_that_a_check_asks_is_no_damage() {
    if !is_installed("redis") {
        return;
    }
    // It exits if its second change is refused, and serves the check after its restart.
    let work = r#"r("sadd open a b"); r("srem open a b")"#;
    let project =
        test_web([work, r#"r("scard open")"#, "500"], "pause --runs 8 --json all.json", 0, &[]);
    assert!(!project.read("all.json").contains("checked during the faults too"));
}
