//! `locklab test DIR` from the command line. The workers are shell scripts, and the only server is
//! the recording endpoint, so that nothing needs to be installed.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod action;
mod claims;
mod compose;
mod containers;
mod experiments;
mod generated_builds;
mod import_details;
mod invariants;
mod partitions;
mod projects;
mod real_machine;
mod secret_entrances;
mod secrets;
mod shop;
mod start_order;
mod stories;

use shop::{CHECK, HTTP, NO_RETRY, ONCE, Project, WORK, is_installed, skip};

#[test]
fn a_finding_is_reported_replayed_and_gated() {
    let project = Project::new(&[]);
    let story = ["2 charges, after a crash", "worker-1 -> payments POST /charge"];
    project.test("--json bug.json --junit bug.xml --html bug.html", 1, &story);
    assert!(project.read("bug.json").contains(r#""reproducible": true"#));
    // The check has a row, a finding, and a variant with another kind of fault.
    assert_eq!(project.read("bug.json").matches(r#""invariant": "one charge""#).count(), 3);
    assert!(project.read("bug.xml").contains(r#"failures="1""#));
    assert!(project.read("bug.html").contains("POST /charge"));
    project.expect("replay findings/shop-one-charge", 1, &["is still violated: 2 charges"]);

    project.configure(&[NO_RETRY]);
    project.expect("replay findings/shop-one-charge", 0, &["now holds"]);
    project.test("--json fixed.json", 0, &["one charge held in 14 runs"]);
    project.expect("gate --baseline fixed.json --report bug.json", 1, &["one-charge"]);
    project.expect("gate --baseline bug.json --report fixed.json", 0, &[]);

    project.configure(&[NO_RETRY, ("one charge", "another")]);
    project.test("--json other.json", 0, &[]);
    let gate = "gate --baseline fixed.json --report other.json";
    project.expect(gate, 1, &["one charge", "not exercised"]);
}

#[test]
fn one_standard_case_that_ends_early_makes_the_test_inconclusive() {
    // Only a graceful stop provokes the endless flood of output.
    let work = r#""trap yes TERM; bash http.sh POST /charge; sleep 1""#;
    let project = Project::new(&[NO_RETRY, (WORK, work)]);
    project.test("", 3, &["a standard case ended early"]);
}

#[test]
fn shards_are_merged() {
    let project = Project::new(&[NO_RETRY]);
    project.test("--shard 1/2 --json 1.json", 0, &[]);
    project.test("--shard 2/2 --json 2.json", 0, &[]);
    project.expect("merge 1.json 2.json --output all.json", 0, &["one charge held in 28 runs"]);
}

#[test]
fn only_the_stated_faults_are_injected() {
    let faults = "[faults]\ncrash = false\nreset = false\n";
    let project = Project::new(&[("[[worker]]", &format!("{faults}[[worker]]"))]);
    project.test("", 0, &["no crash faults", "The standard cases pause a worker at the only step"]);
}

#[test]
fn a_partition_can_last_until_the_next_retransmission() {
    let others = ["pause", "crash", "reset", "delay", "clock"].map(|it| format!("{it} = false\n"));
    let faults = format!("[faults]\npartition = '7s'\n{}[[worker]]", others.concat());
    let work = r#""timeout 10 bash http.sh POST /charge || touch $SHARED_DIR/late""#;
    let check = r#""bash once.sh && test ! -e $SHARED_DIR/late""#;
    let project = Project::new(&[("[[worker]]", &faults), (WORK, work), (CHECK, check)]);
    project.test("", 1, &["after a partition of 6.", "TCP resumes at its next retransmission"]);
    project.expect("replay findings/shop-one-charge", 1, &["is still violated"]);
}

#[test]
fn a_check_that_cannot_run_is_inconclusive() {
    for (check, why) in [
        ("bash http.sh GET /_requests; kill -SEGV $$", "signal"),
        ("bash http.sh GET /_requests | no-such-tool; true", "no-such-tool: not found"),
        ("bash -c ': <> /dev/tcp/payments/81' 2> /dev/null", "no server answered it"),
        ("! bash -c ': <> /dev/tcp/payments/81' 2> /dev/null", "no server answered it"),
    ] {
        Project::new(&[(CHECK, &format!("{check:?}"))]).test("", 3, &["cannot run", why]);
    }
    // This one breaks only when there is something to report.
    let project = Project::new(&[(CHECK, r#""bash once.sh || exit 125""#)]);
    project.test("", 3, &["could not run after a crash"]);
}

#[test]
fn workers_that_do_nothing_are_inconclusive() {
    Project::new(&[(WORK, r#""true""#)]).test("", 3, &["the workers sent nothing"]);
    Project::new(&[(WORK, r#""echo oops; false""#)]).test(
        "",
        3,
        &["fails without any fault", "oops"],
    );
}

#[test]
fn a_worker_that_cannot_start_is_reported_before_any_check_runs() {
    let edits = [(WORK, r#""echo ImportError; false""#), (CHECK, r#"["no-such-tool"]"#)];
    Project::new(&edits).test("", 3, &["fails without any fault", "ImportError"]);
}

#[test]
fn faults_that_could_only_follow_the_work_are_inconclusive() {
    Project::new(&[("\n", "warm_up = '5s'\n")]).test("", 3, &["no step of the work", "`warm_up`"]);
}

#[test]
fn the_standard_cases_reach_the_work_behind_a_long_start() {
    let work = "[ -e $SHARED_DIR/ready ] || for it in a b c d e f g h i j k l m n; do bash http.sh PUT /$it; done; \
                touch $SHARED_DIR/ready; bash http.sh POST /charge";
    let project = Project::new(&[(WORK, &format!("{work:?}"))]);
    project.expect("test shop --jobs 1 --faults crash --runs 16", 1, &["2 charges, after a crash"]);
}

/// A worker whose start takes a lock file, which a crash leaves behind. It then runs `if_locked`.
fn with_lock_file(if_locked: &str, work: &str) -> String {
    let start = "bash http.sh POST /migrate; rmdir $SHARED_DIR/lock";
    format!("{:?}", format!("mkdir $SHARED_DIR/lock || {{ {if_locked}; }}; {start}; {work}"))
}

#[test]
fn a_worker_may_fail_for_a_while_but_not_at_every_start() {
    let project = |if_locked| Project::new(&[(WORK, &with_lock_file(if_locked, "sleep 1d"))]);
    project("exit 1").test("--first", 1, &["BUG workers-recover", "fails at every start"]);
    let expires = "echo >> $SHARED_DIR/tries; [ $(wc -l < $SHARED_DIR/tries) -gt 3 ] || exit 1";
    project(expires).test("", 0, &["workers recover held"]);
}

#[test]
fn a_service_that_stays_down_is_a_violation_but_a_wrong_port_is_not() {
    let serve =
        format!("exec {} server 3000 -", crate::small_lock::example("fault-probe").display());
    let project = |if_locked, port: u16| {
        let check = format!("bash once.sh && bash -c ': <> /dev/tcp/worker/{port}'");
        Project::new(&[(WORK, &with_lock_file(if_locked, &serve)), (CHECK, &format!("{check:?}"))])
    };
    project("sleep 1d", 3000).test("", 1, &["worker-1 does not serve", "after a crash"]);
    project("true", 3000).test("", 0, &[]);
    project("true", 3001).test("", 3, &["cannot run"]);
}

#[test]
fn an_invariant_is_checked_again_if_the_work_has_stopped() {
    let check = r#""[ $(($(date +%s) - $(tail -1 $SHARED_DIR/exports))) -lt 100 ]""#;
    let project = |on_error: &str| {
        let work = format!(
            r#""while :; do date +%s >> $SHARED_DIR/exports; bash http.sh POST /export || {on_error}; sleep 20; done""#
        );
        Project::new(&[(WORK, &work), (CHECK, check)])
    };
    project("sleep 1d").test("", 1, &["after a connection reset"]);
    project("true").expect("test shop --jobs 1 --runs 18", 0, &[]);
}

#[test]
fn work_must_resume() {
    let progress = r#"progress = "bash http.sh GET /_requests | grep -o /charge | wc -l"
        [[endpoint]]"#;
    let mut edits = vec![
        ("[[endpoint]]", progress),
        (CHECK, r#""bash http.sh GET /_requests""#),
        (r#"restart = "on-failure""#, r#"every = "20s""#),
    ];
    Project::new(&edits).expect("test shop --jobs 1 --runs 16", 0, &["work resumes held"]);
    // A crash leaves the lock file behind.
    let locked =
        r#""mkdir $SHARED_DIR/lock || exit 0; bash http.sh POST /charge; rmdir $SHARED_DIR/lock""#;
    edits.push((WORK, locked));
    Project::new(&edits).test("--first", 1, &["BUG work-resumes", "after a crash"]);
}

#[test]
fn only_an_invariant_at_intervals_sees_a_passing_state() {
    let work =
        r#""touch $SHARED_DIR/busy; bash http.sh POST /a; mv $SHARED_DIR/busy $SHARED_DIR/done""#;
    let check = r#""test ! -e $SHARED_DIR/busy""#;
    Project::new(&[(WORK, work), (CHECK, check)]).test("", 0, &[]);
    let periodic = format!("{check}\nevery = \"1s\"");
    Project::new(&[(WORK, work), (CHECK, &periodic)]).test("", 1, &["after a pause of"]);
}

#[test]
fn work_in_progress_is_no_violation() {
    let work = r#""while :; do touch $SHARED_DIR/busy; bash http.sh POST /a; sleep 30; mv $SHARED_DIR/busy $SHARED_DIR/done; sleep 20; done""#;
    Project::new(&[(WORK, work), (CHECK, r#""test ! -e $SHARED_DIR/busy""#)]).expect(
        "test shop --jobs 1 --runs 18",
        0,
        &["a failure was forgiven"],
    );
}

#[test]
fn assertions_of_workers_are_checked() {
    let project = Project::new(&[]);
    let assert = |kind: &str, condition: &str| {
        let fields =
            format!(r#"\"assert_type\":\"{kind}\",\"message\":\"paid\",\"condition\":$is"#);
        let line = format!(r#"echo "{{\"antithesis_assert\":{{{fields}}}}}""#);
        let script =
            format!("is=true; {condition} || is=false\n{line} >> $ANTITHESIS_SDK_LOCAL_OUTPUT");
        project.write("shop/assert.sh", &script);
        project.configure(&[(WORK, r#""sh assert.sh""#), NO_RETRY]);
    };
    assert("always", "bash http.sh POST /charge");
    project.test("--first", 1, &["BUG paid", "after a connection reset"]);
    assert("sometimes", "bash http.sh POST /charge");
    project.test("", 0, &["paid held"]);
    assert("sometimes", "bash http.sh POST /charge; false");
    project.test("", 3, &[r#""paid" was never reached or true"#]);
}

#[test]
fn bad_configuration_names_the_place_and_the_fix() {
    for (edit, message) in [
        (("restart", "restrat"), "shop/app.toml:7: unknown key `restrat`; did you mean `restart`?"),
        ((CHECK, "'true'\nsql = 'SELECT 1'"), "exactly one of `command`, `url`"),
        (
            ("\n", "faults.paymnts.delay = true\n"),
            "app.toml:1: unknown target `paymnts`; did you mean `payments`?",
        ),
        (
            ("\n", "faults.payments.crash = true\n"),
            "`crash` does not apply to payments; its faults are reset, error, delay",
        ),
        ((CHECK, "[]"), "shop/app.toml:11: expected a command"),
        ((CHECK, r#"["no-such-tool"]"#), "install `no-such-tool`, or correct app.toml"),
        (("\n", "setup = 'echo no; false'\n"), "`setup` in app.toml failed: exit code 1: no"),
    ] {
        let project = Project::new(&[edit]);
        project.test("--junit error.xml", 2, &[message]);
        assert!(project.read("error.xml").contains("<error "));
    }
    Project::new(&[]).expect("test .", 2, &["has no app.toml", "--new"]);
}
