//! Outages of a server, and a server without clients.

use super::{CHECK, HTTP, Project, WORK};

/// An application with a durable server named `store`, which also runs `background`. The worker's
/// `store.sh` sends it a request. Only faults of servers are injected.
fn project(background: &str, work: &str, edits: &[(&str, &str)]) -> Project {
    let others = ["pause", "crash", "reset", "delay", "partition", "clock"];
    let faults = others.map(|kind| format!("{kind} = false\n")).concat();
    let (faults, work) = (format!("[faults]\n{faults}[[worker]]"), format!("{work:?}"));
    let own = [("\n", "servers = ['store.toml']\n"), ("[[worker]]", &faults), (WORK, &work)];
    let project = Project::new(&[&own[..], edits].concat());
    let start = format!("{background} & exec $0 record-requests {{port}} '\"\"'");
    let server = format!(
        "name = 'store'\n[[process]]\nname = 'store'\nversion = ['true']\nready = {{}}
        start = ['sh', '-c', {start:?}, '{}']",
        env!("CARGO_BIN_EXE_locklab")
    );
    project.write("shop/store.toml", &server);
    project.write("shop/store.sh", &HTTP.replace("payments/80", "store/$STORE_PORT"));
    project
}

const NOT_GIVEN_UP: (&str, &str) =
    (CHECK, r#""bash store.sh GET /_requests > /dev/null; test ! -e $SHARED_DIR/gave-up""#);

/// A test with enough runs for all standard cases of a [`writer`].
const WHOLE_TEST: &str = "test shop --jobs 1 --time 10m --runs 15";

/// The worker writes every five seconds, and runs `on_error` if that fails.
fn writer(on_error: &str) -> Project {
    let work = format!(
        "put() {{ bash store.sh PUT /$1; }}; give_up() {{ touch $SHARED_DIR/gave-up; }}; \
         while :; do put a && put b && put a || {{ {on_error}; }}; sleep 5; done"
    );
    project("true", &work, &[NOT_GIVEN_UP])
}

#[test]
fn the_standard_cases_keep_a_server_down_for_minutes() {
    let retry =
        |then| format!("n=0; until put login; do sleep 10; [ $((n += 1)) -lt 12 ] || {then}; done");
    writer(&retry("give_up")).test("--first", 1, &["after a server crash"]);
    writer(&retry("true")).expect(WHOLE_TEST, 0, &[]);
}

#[test]
fn the_standard_cases_keep_a_server_down_while_the_workers_boot() {
    let test = |on_error: &str, code| {
        let work = format!(
            "until bash store.sh PUT /hello; do {on_error}; sleep 1; done; while sleep 5; do bash store.sh PUT /a; done"
        );
        project("true", &work, &[NOT_GIVEN_UP]).expect(
            "test shop --jobs 1 --first --runs 4",
            code,
            &[],
        );
    };
    test("touch $SHARED_DIR/gave-up", 1);
    test("true", 3);
}

#[test]
fn a_retry_limit_is_found_although_each_retry_loads_a_large_program() {
    let load = format!("cat {} > /dev/null", "http.sh ".repeat(300));
    let retry =
        format!("n=0; until {load}; put a; do sleep 3; [ $((n += 1)) -lt 40 ] || give_up; done");
    writer(&retry).test("--first", 1, &["after a server crash"]);
}

#[test]
fn a_worker_may_back_off_for_as_long_as_an_outage_unless_the_recovery_time_is_set() {
    let test = |recovery: &str, on_long_delay: &str, code, phrases: &[&str]| {
        let work = format!(
            "while sleep 5; do n=4; until bash store.sh PUT /a; do sleep $((n *= 2)); \
             [ $n -lt 200 ] || {on_long_delay}; done; echo >> $SHARED_DIR/done; done"
        );
        let keys = format!("{recovery}\nprogress = 'cat $SHARED_DIR/done | wc -l'\n[[endpoint]]");
        let edits = [("[[endpoint]]", &*keys), NOT_GIVEN_UP];
        project("true", &work, &edits).test("--first", code, phrases);
    };
    let stuck = ["finished work stays at", "after a server crash"];
    test("", "true", 0, &[]);
    test("", "sleep 1d", 1, &stuck);
    test("recovery = '1m'", "true", 1, &stuck);
}

#[test]
fn the_standard_cases_restart_a_server_again_while_a_worker_reconnects() {
    let reconnect = |then| format!("until put ping; do sleep 5; done; put resume || {then}");
    let restarts_first = |then| format!("sleep 1; {}", reconnect(then));
    writer(&restarts_first("give_up")).test("--first", 1, &["and a server crash"]);
    writer(&restarts_first("true")).expect(WHOLE_TEST, 0, &[]);
}

#[test]
fn the_standard_cases_interrupt_the_handshakes_of_all_workers_at_once() {
    let test = |on_error: &str, code, phrases: &[&str]| {
        // The workers reconnect at different times, and one that is left is enough.
        let script = format!(
            "while sleep 5; do bash store.sh PUT /a; done &
            connect() {{ until exec 3<> /dev/tcp/store/$STORE_PORT; do sleep 1; done; }}
            while connect; cat <&3; sleep 1.${{WORKER_NAME#*-}}; do
                connect; printf 'PUT /resume HTTP/1.0\\r\\n\\r\\n' >&3
                grep -q HTTP <&3 || {on_error}
            done"
        );
        let check = r#""bash store.sh GET /_requests > /dev/null; [ $(ls $SHARED_DIR | grep -c gone) != 2 ]""#;
        let edits = [(r#"restart = "on-failure""#, "count = 2"), (CHECK, check)];
        let project = project("true", "bash worker.sh", &edits);
        project.write("shop/worker.sh", &script);
        project.test("--first", code, phrases);
    };
    test("touch $SHARED_DIR/gone-$WORKER_NAME", 1, &["a server pause"]);
    test("true", 0, &[]);
}

#[test]
fn the_standard_cases_restart_a_server_while_the_workers_are_blocked_in_it() {
    let test = |on_error: &str, code, phrases: &[&str]| {
        // Only a worker that was blocked has to resume, and the second restart interrupts that.
        let work = format!(
            "while :; do redis-cli -e -h redis BLPOP jobs 10 || {{ sleep 3; redis-cli -e -h redis GET resume || {on_error}; }}; \
             redis-cli -h redis INCR done; sleep 1; done"
        );
        let edits = [
            ("\n", "servers = ['redis-synced']\nduration = '1s'\nfaults.restart = '1s'\n"),
            (WORK, &format!("{work:?}")),
            (CHECK, r#""redis-cli -h redis GET done; test ! -e $SHARED_DIR/gave-up""#),
        ];
        Project::new(&edits).test("--first --faults restart", code, phrases);
    };
    if super::is_installed("redis") {
        test("touch $SHARED_DIR/gave-up", 1, &["and a server crash", "BLPOP"]);
        test("true", 0, &[]);
    }
}

/// Cuts the power of a server after a write. The commands prepare it, write and read.
fn lose_power(server: &str, [create, write, read]: [String; 3], code: i32) {
    let keys = format!("servers = ['{server}']\nsetup = {create:?}\n");
    let work = format!("{write} && touch $SHARED_DIR/written; {read}");
    let check = format!("{read} | grep -qx 1 || test ! -e $SHARED_DIR/written");
    let [work, check] = [work, check].map(|it| format!("{it:?}"));
    let project = Project::new(&[("\n", &keys), (WORK, &work), (CHECK, &check), super::NO_RETRY]);
    let peer = server.trim_end_matches("-synced");
    let request = if peer == "redis" { "GET t" } else { "SELECT id FROM t" };
    let case = format!(
        "application = 'shop'\nsettle = '10s'\nrecovery = '1s'
            [[fault]]\nworker = 'worker-1'\npeer = '{peer}'\nrequest = '{request}'\nnear = '0s'
            crash = {{ for = '1ms', power_loss = true, target = 'leader' }}"
    );
    project.write("loss.toml", &case);
    project.expect("run loss.toml --adapter shop", code, &["loses power"]);
}

fn sql(client: &str) -> [String; 3] {
    ["CREATE TABLE t (id int)", "INSERT INTO t VALUES (1)", "SELECT id FROM t"]
        .map(|statement| format!("{client} '{statement}'"))
}

#[test]
fn a_durable_server_keeps_an_acknowledged_write_over_a_power_loss() {
    if !["postgres", "redis"].into_iter().all(super::is_installed) {
        return;
    }
    let redis = ["PING", "SET t 1", "GET t"].map(|it| format!("redis-cli -e -h redis {it}"));
    lose_power("postgres", sql("psql -Atc"), 0);
    lose_power("redis-synced", redis.clone(), 0);
    lose_power("redis", redis, 1);
}

#[test]
#[ignore = "needs MariaDB and MySQL; .ci/steps/rabbitmq-mysql.sh runs it"]
fn innodb_keeps_an_acknowledged_write_over_a_power_loss() {
    lose_power("mariadb", sql("mariadb -h mariadb -u root mysql -Ne"), 0);
    lose_power("mysql", sql("mysql -h mysql -u root app -Ne"), 0);
}

#[test]
fn a_server_skips_its_ticks_between_scheduled_jobs_but_its_timeouts_expire() {
    let ticks = "while sleep 1; do echo >> /virtual/ticks; \
                 find /virtual/shared -name lease -mmin +MINUTES -delete; done";
    let work =
        "bash store.sh PUT /a; cd $SHARED_DIR; [ -e lease ] || echo >> takeovers; touch lease";
    let check = "bash store.sh GET /_requests > /dev/null; cd $SHARED_DIR; \
                 [ $(wc -l < /virtual/ticks) -lt 1000 ] || exit 125; [ $(cat takeovers | wc -l) -le 1 ]";
    let check = format!("{check:?}");
    let edits = [(r#"restart = "on-failure""#, "every = '1h'"), (CHECK, &*check)];
    let test = |minutes, code, phrase| {
        let project = project(&ticks.replace("MINUTES", minutes), work, &edits);
        project.expect("test shop --jobs 1 --runs 1", code, &[phrase]);
    };
    test("30", 1, "without any fault");
    test("90", 3, "one charge held in 1 run");
}
