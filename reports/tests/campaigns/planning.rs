//! Which cases a test runs, and what it tells the user about them.

use super::{CHECK, NO_RETRY, Project, WORK, is_installed};

/// An application on Redis, whose worker is a script with the function `r` for a command.
pub(super) fn on_redis(keys: &str, script: &str, check: &str) -> Project {
    let project = Project::new(&[]);
    let prelude = "set -e; r() { redis-cli -e -h redis \"$@\"; }\n";
    project.write("shop/worker.sh", &format!("{prelude}{script}"));
    project.write("shop/check.sh", &format!("{prelude}{check}"));
    let worker = "[[worker]]\ncommand = 'bash worker.sh'\nrestart = 'on-failure'";
    let invariant = "[[invariant]]\nname = 'done'\ncommand = 'bash check.sh'";
    let (top, of_worker) = keys.split_once("WORKER").unwrap_or((keys, ""));
    project.write(
        "shop/app.toml",
        &format!("servers = ['redis-synced']\n{top}\n{worker}\n{of_worker}\n{invariant}"),
    );
    project
}

#[test]
fn accepting_one_cause_of_a_violation_does_not_accept_another() {
    if !is_installed("redis") {
        return;
    }
    let setup = "setup = 'redis-cli -h redis set installed 1; redis-cli -h redis rpush jobs 1'";
    let script = "[ \"$(r get installed)\" = 1 ] || r del jobs; job=$(r rpop jobs); [ -z $job ] || r sadd done $job";
    let project = on_redis(setup, script, "r sismember done 1 | grep -q 1");
    let test = |accepted: &[&str], code, phrases: &[&str]| {
        project.write(
            "shop/accepted.toml",
            &String::from_iter(accepted.iter().map(|it| format!("'{it}' = 'known'\n"))),
        );
        project.expect("test shop --jobs 1 --faults crash,reset --runs 8", code, phrases);
    };
    let signatures =
        ["done, at RPOP jobs, under crash or reset", "done, at GET installed, under reset"];
    let (crash, reset) = ("done, at RPOP jobs, under crash", "done, at RPOP jobs, under reset");
    test(&[], 1, &["Found 2 bugs", "BUG done-cause-2", crash, reset, signatures[1]]);
    test(&signatures[..1], 1, &["del jobs => 1", signatures[1]]);
    test(&signatures, 0, &[]);
    test(&["done, under crash or reset"], 0, &[]);
    test(&["done, under crash"], 1, &[]);
}

#[test]
fn an_accepted_cause_does_not_hide_one_that_only_the_search_finds() {
    if !is_installed("redis") {
        return;
    }
    // A crash after `lpush` adds a second entry. The flag is lost only if the worker crashes twice between its two writes.
    let script = |undo: &str| {
        format!(
            "[ $(r exists logged) = 1 ] || {{ r lpush log 1; r set logged 1; }}; r incr a; r incr b; r incr c
            [ $(r exists done) = 1 ] && exit; [ $(r incr attempts) -lt 3 ] || {undo}; r set done 1"
        )
    };
    for (undo, code, phrases) in [("r lpush log 2", 1, &["after a crash"][..]), (":", 0, &[])] {
        let project = on_redis("", &script(undo), "[ $(r llen log) -lt 2 ]");
        project.write("shop/accepted.toml", "'done, at LPUSH log, under crash' = 'known'");
        project.expect("test shop --jobs 1 --first --faults crash --runs 250", code, phrases);
    }
}

#[test]
fn a_long_prefix_hides_no_write() {
    if !is_installed("redis") {
        return;
    }
    let script = "for job in 1 2; do [ $(r exists a:b:c:d:e:f:done:$job) = 1 ] ||
        for key in started done result; do r set a:b:c:d:e:f:$key:$job 1; done; done";
    let project =
        on_redis("", script, "[ $(r exists a:b:c:d:e:f:result:1 a:b:c:d:e:f:result:2) = 2 ]");
    project.expect(
        "test shop --jobs 1 --first --faults crash --runs 6",
        1,
        &["steps: 4 in the work", "at SET a:b:c:d:e:f:done"],
    );
}

#[test]
fn a_job_that_runs_again_when_its_long_claim_expires_is_found() {
    if !is_installed("redis") {
        return;
    }
    let test = |charge: &str, code| {
        let job = format!(
            "[ $(r exists done) = 1 ] && exit; [ \"$(r set claim 1 nx ex 900)\" ] && {{ r {charge} charges; r set done 1; }}"
        );
        let project = on_redis(
            "",
            &format!("while :; do {job}; sleep 7; done"),
            "[ 0$(r get charges) -lt 2 ]",
        );
        project.expect(
            "test shop --jobs 1 --first --faults crash --runs 20",
            code,
            &["finished: crashes"],
        );
    };
    test("incr", 1);
    test("eval 'redis.call(\"set\", KEYS[1], 1)' 1", 0);
}

#[test]
fn work_may_wait_for_a_rare_claim_to_expire_but_must_then_resume() {
    if !is_installed("redis") {
        return;
    }
    let test = |job: &str, code| {
        let script = format!(
            "for ttl in 5 6 7; do r setex cache $ttl 1; done
            until [ $(r exists done) = 1 ]; do [ \"$(r set claim 1 nx ex 400)\" ] && {job}; sleep 50; done"
        );
        let project = on_redis("", &script, "[ $(r exists done) = 1 ]");
        project.expect("test shop --jobs 1 --first --faults crash --runs 16", code, &[]);
    };
    test("r set done 1", 0);
    test("[ $(r incr attempts) = 1 ] && r set done 1", 1);
}

#[test]
fn recovery_code_gets_a_fault_of_its_own() {
    // Only a restarted worker refunds and charges again, and a crash between the two loses the payment.
    let test = |marks_refund: &str, code| {
        let work = format!(
            "cd $SHARED_DIR; post() {{ bash $OLDPWD/http.sh POST /$1; }}
            if mkdir begun; then post charge; elif mkdir retried; then post refund; post again; {marks_refund} fi"
        );
        let project = Project::new(&[(WORK, "'bash work.sh'")]);
        project.write("shop/work.sh", &work);
        project.write(
            "shop/once.sh",
            "all=$(bash http.sh GET /_requests); [[ $all != *refund* || $all = *again* ]]",
        );
        project.expect("test shop --jobs 1 --first --faults crash --runs 8", code, &[]);
    };
    test("", 1);
    test("else post again;", 0);
}

#[test]
fn a_test_says_how_many_faults_of_a_long_recovery_it_has_deferred() {
    let work = "if mkdir $SHARED_DIR/begun; then bash http.sh POST /charge; \
                else for step in {a..p}; do bash http.sh POST /undo-$step; done; fi";
    let project = Project::new(&[(WORK, "'bash work.sh'")]);
    project.write("shop/work.sh", work);
    let phrase = "The recovery code has many steps, so 4 of its faults are not among";
    project.expect("test shop --jobs 1 --faults crash --runs 20", 0, &[phrase]);
}

#[test]
fn an_unfinished_test_says_what_it_has_covered() {
    let phrases = [
        "the work: POST /charge",
        "finished: crashes (1 case)",
        "Finished: crashes, resets.",
        "Unfinished: pauses (0 of 1)",
        "min more",
    ];
    Project::new(&[NO_RETRY]).expect("test shop --jobs 1 --runs 3", 3, &phrases);
}

#[test]
fn the_whole_log_of_a_worker_that_fails_or_floods_is_saved() {
    for (work, code) in
        [("echo '  the real reason'; seq 20; false", 3), ("echo '  the real reason'; yes", 2)]
    {
        let project = Project::new(&[(WORK, &format!("{work:?}"))]);
        let directory = "findings/not-bugs/shop-worker-failure";
        project.test("", code, &["worker-1", &format!("replay {directory}")]);
        assert!(
            project.read(&format!("{directory}/worker-1.log")).starts_with("  the real reason")
        );
        project.expect(&format!("replay {directory}"), code, &["worker-1"]);
    }
}

#[test]
fn a_file_lock_from_before_the_snapshot_still_excludes() {
    let test = |lock: &str, code| {
        let job = format!(
            "{lock} sh -c 'mkdir $SHARED_DIR/busy || touch $SHARED_DIR/overlap; bash http.sh POST /a; rm -r $SHARED_DIR/busy'; true"
        );
        let check = "'bash once.sh && test ! -e $SHARED_DIR/overlap'";
        let start =
            format!("{:?}\ncount = 2", format!("[ $HOSTNAME = worker-1 ] || sleep 2; {job}"));
        Project::new(&[(WORK, &start), (CHECK, check)]).expect(
            "test shop --jobs 1 --first --faults pause --runs 3",
            code,
            &[],
        );
    };
    test("flock -n $SHARED_DIR/lock", 0);
    test("", 1);
}
