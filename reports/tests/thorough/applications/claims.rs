//! What the traffic shows without an invariant, and the faults that it leads to.

use super::{NO_RETRY, Project, WORK, is_installed};

const CHARGED_ONCE: (&str, &str) =
    (r#"command = ["bash", "once.sh"]"#, "at_most_once = { endpoint = 'payments', key = 'path' }");

/// Functions that start no process, because that is costly to simulate. `r` sets `$reply`.
const CLIENT: &str = r#"line() { read -r reply <&5 && reply=${reply%$'\r'}; }
r() { echo "$*"$'\r' >&5; line; [[ $reply != \$[0-9]* ]] || line; }
connect() { exec 5<> /dev/tcp/redis/6379; r PING; }
nap() { read -rt $1 <&5; true; }
post() { { printf 'POST /%s HTTP/1.0\r\n\r\n' $1 >&6; read -r <&6; } 6<> /dev/tcp/payments/80; }
connect"#;

/// Two copies of a script that uses the [`CLIENT`].
fn workers(keys: &str, script: &str) -> Project {
    let project = Project::new(&[]);
    let description = format!(
        "servers = ['redis-synced']\nrecovery = '20s'\n{keys}
        [[endpoint]]\nname = 'payments'\n[[worker]]\ncommand = ['bash', 'work.sh']\ncount = 2"
    );
    project.write("shop/app.toml", &description);
    project.write("shop/work.sh", &format!("{CLIENT}\n{script}"));
    project
}

/// The leader renews its lock. `release` runs when a worker is stopped.
fn scheduler(release: &str) -> Project {
    let script = format!(
        "trap 'connect; {release}; exit' TERM
        until r SET leader $HOSTNAME NX EX 8; [ $reply = +OK ]; do nap 3; done
        while r EXPIRE leader 8; do nap 3; done"
    );
    workers("", &script)
}

#[test]
fn a_lock_that_another_worker_releases_is_a_finding_without_any_invariant() {
    if is_installed("redis") {
        let test = "test shop --jobs 1 --first --faults stop --runs 14";
        let finding =
            ["BUG only-its-holder-changes-a-lock", "releases the lock `leader` while worker-"];
        let project = scheduler("r DEL leader");
        project.expect(test, 1, &finding);
        let directory = "findings/shop-only-its-holder-changes-a-lock";
        project.expect(&format!("replay {directory}"), 1, &["is still violated"]);
        project.expect(&format!("run {directory}/scenario.toml --adapter shop"), 1, &finding[1..]);

        let careful = "r GET leader; [ $reply != $HOSTNAME ] || r DEL leader";
        let pass = ["followed the locks `leader`", "Never tried: a check of the data"];
        scheduler(careful).expect(test, 0, &pass);
    }
}

#[test]
fn a_renewal_of_the_lock_of_another_worker_does_not_hide_its_release() {
    // Each worker gets one of two locks. It never checks them, and deletes both when it stops.
    let script = "trap 'connect; r DEL a b; exit' TERM; declare -A held
        [[ $HOSTNAME = *1 ]] && keys='a b' || keys='b a'
        while true; do for key in $keys; do
            if [ ${held[$key]} ]; then r EXPIRE $key 8; else r SET $key 1 NX EX 8; fi
            [ $reply != +OK ] || held[$key]=1; nap 2
        done; done";
    if is_installed("redis") {
        let findings = ["Found 2 bugs", "renews the lock", "releases the lock"];
        workers("", script).expect(
            "test shop --jobs 1 --faults pause,stop --runs 40",
            1,
            &findings,
        );
    }
}

#[test]
fn a_sign_leads_to_the_race_that_violates_an_invariant() {
    let script = "trap stop=1 TERM; rest() { nap 3; [ -z $stop ] || { r DEL leader; exit; }; }
        until r SET leader $HOSTNAME NX EX 20; [ $reply = +OK ]; do rest; done
        while r EXPIRE leader 20; do r GET order; post ${reply#$}; r INCR order; rest; done";
    let keys = format!(
        "faults = {{ delay = '4s', payments.delay = false }}
        invariant = [{{ name = 'one charge', {} }}]",
        CHARGED_ONCE.1
    );
    if is_installed("redis") {
        let harm = ["BUG one-charge", "after a graceful stop and a race", "Before that, worker-"];
        workers(&keys, script).expect(
            "test shop --jobs 1 --first --faults stop,delay --runs 60",
            1,
            &harm,
        );
    }
}

#[test]
fn work_that_a_dead_holder_blocks_is_a_finding_without_any_invariant() {
    let project = |lease: &str| {
        let job = format!("r SET job 1 NX {lease}; [ $reply = +OK ] && post charge && r DEL job");
        workers("", &format!("while nap 10; do {job}; done"))
    };
    if is_installed("redis") {
        let test = "test shop --jobs 1 --first --faults crash --runs 10";
        project("").expect(test, 1, &["BUG recurring-work-goes-on", "the last request of worker-"]);
        project("EX 3").expect(test, 0, &["recurring work goes on held"]);
    }
}

#[test]
fn work_that_ends_when_all_workers_exit_has_not_stalled() {
    let test = |seconds: u32, runs: u32| {
        let job = format!("nap {seconds}; post charge/${{HOSTNAME#*-}}$job");
        let keys = format!("invariant = [{{ name = 'one charge', {} }}]", CHARGED_ONCE.1);
        let project = workers(&keys, &format!("for job in {{11..24}}; do {job}; done"));
        project.write("shop/app.toml", &(project.read("shop/app.toml") + "\nrestart = 'never'"));
        project.expect(
            &format!("test shop --jobs 1 --time 10m --faults pause --runs {runs}"),
            0,
            &[],
        );
    };
    if is_installed("redis") {
        test(1, 10);
        // This work outlasts the first run without faults.
        if std::env::var_os("LOCKLAB_FULL").is_some() {
            test(10, 100);
        }
    }
}

#[test]
fn an_abandoned_job_is_a_warning_unless_delivery_is_at_least_once() {
    let project = |keys: &str| {
        let script = "while r RPOPLPUSH jobs active; job=$reply; [ $job != '$-1' ]; do
            post charge; r LREM active 0 $job; done; nap 86400";
        workers(&format!("setup = 'redis-cli -h redis LPUSH jobs 11 12 13'\n{keys}"), script)
    };
    if is_installed("redis") {
        let test = "test shop --jobs 1 --first --faults crash --runs 12";
        let (silent, saved) = (project(""), "not-bugs/shop-a-job-is-abandoned-rpoplpush-jobs");
        silent.expect(test, 0, &["[a-job-is-abandoned-rpoplpush-jobs]", saved, "Never tried"]);
        let replayed = ["no check is violated", "warning: worker-", "has ended with the job"];
        silent.expect(&format!("replay findings/{saved}"), 0, &replayed);
        project("delivery = 'at-least-once'").expect(
            test,
            1,
            &["BUG abandoned-jobs-are-taken-over"],
        );
    }
}

#[test]
fn a_repeated_call_is_a_warning_unless_it_has_an_idempotency_key() {
    let project = |header: &str| {
        let request = format!(r"POST /charge?order=%s HTTP/1.0\r\n{header}\r\n");
        let charge =
            format!("{{ printf '{request}' $order >&6; cat <&6; }} 6<> /dev/tcp/payments/80");
        let job = format!("order=$HOSTNAME-$((++count)); until {charge}; do sleep 1; done");
        workers("", &format!("while sleep 10; do {job}; done"))
    };
    if is_installed("redis") {
        let test = "test shop --jobs 1 --faults reset --runs 8";
        project("").expect(test, 0, &["work is done twice", "[a-write-is-repeated-post-charge]"]);
        let careful = project(r"Idempotency-Key: k\r\n");
        let text = careful.output(&mut careful.command(test), 0, &[]);
        assert!(!text.contains("a-write-is-repeated"), "{text}");
    }
}

#[test]
fn at_least_once_delivery_excuses_only_the_duplicate_of_a_crashed_worker() {
    let declared = ("\n", "delivery = 'at-least-once'\n");
    Project::new(&[CHARGED_ONCE]).test(
        "--first --faults crash",
        1,
        &["set `delivery = \"at-least-once\"`"],
    );
    Project::new(&[CHARGED_ONCE, declared]).test("--faults crash", 0, &["one charge held"]);
    let retries = (WORK, "'until bash http.sh POST /charge; do :; done'");
    let project = Project::new(&[CHARGED_ONCE, declared, retries]);
    project.test("", 1, &["got 2 requests with path = /charge, after a connection reset"]);
    let text = project.read("findings/shop-one-charge/report.txt");
    assert!(!text.contains("at-least-once"), "{text}");
}

#[test]
fn a_check_of_an_error_log_is_tested() {
    let project = |on_error: &str, keys: &str| {
        let work = format!("'bash http.sh POST /charge || {on_error}'");
        let endpoints = format!("{keys}\n[[endpoint]]\nname = 'errors'\n[[endpoint]]");
        let project = Project::new(&[NO_RETRY, (WORK, &work), ("[[endpoint]]", &endpoints)]);
        project.write("shop/log.sh", &super::HTTP.replace("payments", "errors"));
        project.write("shop/once.sh", "! bash log.sh GET /_requests | grep -o /failed");
        project
    };
    project("bash log.sh POST /failed", "").test("--first", 1, &["/failed, after a"]);
    project("true", "").test("", 3, &["only a log of errors"]);
    project("true", "duration = '1s'").test("", 0, &[]);
}

#[test]
fn a_late_reply_is_tried_at_every_step_of_a_worker_with_several_tasks() {
    // Each task uses a file from its grant until it sees the reply to its release.
    let task = "task() { connect; while nap $1; do
        r SET job 1 NX EX 3; [ $reply = +OK ] || continue
        echo $1 > /tmp/owner; r DEL job; read -r owner < /tmp/owner; [ $owner = $1 ] || post failed
    done; }";
    let invariant = "invariant = [{ name = 'no error', command = '! bash http.sh GET /_requests | grep -o /failed' }]";
    let project = |tasks: &str| {
        workers(&format!("duration = '5s'\n{invariant}"), &format!("{task}\n{tasks}"))
    };
    if is_installed("redis") {
        let test = "test shop --jobs 1 --first --faults delay --runs 24";
        project("task 3.1 & task 4.3").expect(
            test,
            1,
            &["has a reply from redis delayed", "DEL job"],
        );
    }
}
