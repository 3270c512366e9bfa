//! The faults of deployments, supervisors and schedules. Each has a broken and a correct application.

use super::{CHECK, Project, WORK};

const SERVICE: (&str, &str) = ("on-failure", "always");
const RESTART: &str = r#"restart = "on-failure""#;

/// A project that runs a script, and suffers only the faults in `allowed`.
fn project(allowed: &str, script: &str, edits: &[(&str, &str)]) -> Project {
    let kinds = ["pause", "crash", "reset", "delay", "partition", "clock"].into_iter();
    let others =
        kinds.filter(|kind| !allowed.starts_with(kind)).map(|kind| format!("{kind} = false\n"));
    let faults = format!("[faults]\n{}{allowed}\n[[worker]]", String::from_iter(others));
    let project = Project::new(
        &[&[("[[worker]]", &*faults), (WORK, r#""bash work.sh; true""#)], edits].concat(),
    );
    project.write("shop/work.sh", script);
    project
}

#[test]
fn shutdown_code_runs_until_the_grace_period_ends() {
    let script = "trap 'sleep 20; rmdir $SHARED_DIR/lock; exit' TERM
        mkdir $SHARED_DIR/lock || touch $SHARED_DIR/stale
        bash http.sh POST /a; while :; do sleep 1d & wait; done";
    let check = (CHECK, r#""test ! -e $SHARED_DIR/stale""#);
    let with = |keys| project("stop = true\ndeploy = false", script, &[check, (RESTART, keys)]);
    with("").test("", 0, &["stop a worker"]);
    with("grace = '10s'").test("", 1, &["after a graceful stop", "gets SIGTERM", "gets SIGKILL"]);
}

#[test]
fn a_rolling_deploy_runs_two_copies_of_a_single_worker() {
    let script =
        "while :; do echo $HOSTNAME >> $SHARED_DIR/log; bash http.sh POST /a; sleep 20; done";
    let edits = [SERVICE, (CHECK, r#""[ $(uniq $SHARED_DIR/log | wc -l) -lt 3 ]""#)];
    let found = project("deploy = true", script, &edits);
    found.test("", 1, &["after a rolling deploy", "worker-2 replaces it"]);
    found.expect("replay findings/shop-one-charge", 1, &["is still violated"]);
    project("stop = true\ndeploy = false", script, &edits).test("", 0, &[]);
}

#[test]
fn a_successor_takes_over_the_names_of_a_worker() {
    let probe = crate::small_lock::example("fault-probe");
    let script = format!("bash http.sh POST /a; exec {} server 3000 -", probe.display());
    let check = (CHECK, r#""bash once.sh && bash -c ': <> /dev/tcp/worker-1/3000'""#);
    project("deploy = true", &script, &[SERVICE, check]).test("", 0, &[]);
}

#[test]
fn a_plain_race_is_reported_as_a_late_start() {
    let job = |ending: &str| {
        let script = format!(
            "bash http.sh PUT /hello; mkdir $SHARED_DIR/lock || exit; bash http.sh POST /charge; sleep 1; {ending}"
        );
        project("pause = true", &script, &[(RESTART, "restart = 'never'\ncount = 2")])
    };
    job("rmdir $SHARED_DIR/lock").test("", 1, &["2 charges, after a start that is 1.0"]);
    job("").test("", 0, &[]);
}

#[test]
fn a_worker_that_has_begun_its_job_is_paused_and_not_late() {
    let script = "bash http.sh PUT /begin; start=$(date +%s); sleep 1; bash http.sh POST /charge
        touch $SHARED_DIR/done; (($(date +%s) - start < 3)) || touch $SHARED_DIR/slow";
    let phrases = ["after a pause of", "Faults pause", "which delays its next request by"];
    let check = (CHECK, r#""test ! -e $SHARED_DIR/slow""#);
    project("pause = true", script, &[check]).test("--first --faults late", 1, &phrases);
}

#[test]
fn a_worker_is_not_late_in_the_middle_of_a_job_unless_it_may_be_paused() {
    let job = |timed: &str| {
        let script = format!(
            "post() {{ bash http.sh POST /$1; }}; touch $SHARED_DIR/ran
            on_time() {{ start=$EPOCHSECONDS; sleep 1; post $1; ((EPOCHSECONDS - start < 3)) || touch $SHARED_DIR/slow; }}
            post hello; for job in 1 2 3; do {timed}; done"
        );
        project("late = '3s'", &script, &[(CHECK, r#""test ! -e $SHARED_DIR/slow""#)])
    };
    job("sleep 1; post lock; on_time unlock").test("", 0, &[]);
    job("on_time lock; sleep 1; post unlock").test("--first", 1, &["delays its next request"]);
}

/// A scheduler that reads the clock once for its next time and again for its delay. It runs `if_overdue`
/// if that delay is negative.
fn scheduler(if_overdue: &str, count: u32) -> Project {
    let script = format!(
        "bash http.sh PUT /hello
        while :; do
            next=$((EPOCHSECONDS / 20 * 20 + 20)); delay=$((next - EPOCHSECONDS))
            [ $delay -ge 0 ] || {if_overdue}
            sleep $delay; bash http.sh POST /export && echo >> $SHARED_DIR/log
        done"
    );
    let progress = "progress = 'cat $SHARED_DIR/log | wc -l'\nduration = '1s'\n[[endpoint]]";
    project(
        "pause = '25s'",
        &script,
        &[("[[endpoint]]", progress), (RESTART, &format!("count = {count}"))],
    )
}

#[test]
fn the_standard_cases_pause_a_worker_between_two_reads_of_its_clock() {
    let found = scheduler("delay=1d", 1);
    found.test("--first", 1, &["finished work stays at", "just after it has read its clock"]);
    found.expect("replay findings/shop-work-resumes", 1, &["is still violated"]);
    let file = found.read("findings/shop-work-resumes/scenario.toml");
    let run = |text: &str, code, phrase| {
        found.write("edited.toml", text);
        found.expect("run edited.toml --adapter shop", code, &[phrase]);
    };
    run(&file, 1, "is violated");
    run(
        &file.replace("after_clock_reads = ", "after_clock_reads = 1000000"),
        3,
        "a fault had no effect",
    );
    run(&file.replace("pause =", "late ="), 2, "only a pause can have `after_clock_reads`");
    scheduler("delay=0", 1).test("", 0, &[]);
}

#[test]
fn a_fault_that_silences_one_copy_is_repeated_on_the_others() {
    let test = "test shop --jobs 1 --time 10m --runs 16 --first";
    scheduler("delay=1d", 3).expect(test, 1, &["and a pause of", "worker-3 ! is paused"]);
    scheduler("delay=0", 2).expect(test, 0, &[]);
}

#[test]
fn a_partner_may_be_slower_than_the_network() {
    let script = "timeout 10 bash http.sh POST /charge || bash http.sh POST /charge";
    project("delay = '1s'", script, &[]).test("", 0, &[]);
    project("delay = '1s'\npayments.delay = true", script, &[]).test(
        "",
        1,
        &["after a delay of 10"],
    );
}

#[test]
fn systemd_gives_up_on_a_worker_that_fails_quickly() {
    let script = "[ $(date +%s) -gt $(cat $SHARED_DIR/lease || echo 0) ] || exit 1
        date -d '5 seconds' +%s > $SHARED_DIR/lease; bash http.sh POST /a; sleep 1d";
    let under = |policy| project("crash = true", script, &[("on-failure", policy), ("; true", "")]);
    under("always").test("", 0, &["workers recover held"]);
    under("systemd").test("--first", 1, &["reaches systemd's start limit"]);
}

#[test]
fn a_schedule_follows_the_wall_clock() {
    // With a schedule on another clock, a jump back would make the next start seem early.
    let script = "date +%s >> $SHARED_DIR/starts; bash http.sh POST /a";
    let edits = [(RESTART, "every = '20s'"), (CHECK, r#""sort -c $SHARED_DIR/starts""#)];
    project("clock = true", script, &edits).test("", 0, &[]);
}

#[test]
fn an_hourly_job_is_tested_behind_its_heartbeats() {
    let hourly = |beats: u32, retry: &str| {
        let script = format!(
            "while :; do for _ in $(seq {beats}); do sed s/payments/beats/ http.sh | bash -s POST /beat; sleep 600; done
            bash http.sh POST /charge {retry}; sleep 1d; done"
        );
        project("reset = true", &script, &[("\n", "[[endpoint]]\nname = 'beats'\n")])
    };
    hourly(6, "|| bash http.sh POST /charge").test("", 1, &["2 charges", "3600."]);
    hourly(6, "").test("", 0, &[]);
    hourly(60, "").test("", 3, &["`duration`"]);
}

#[test]
fn a_loss_of_data_is_a_finding_of_its_own() {
    let server = format!(
        "name = 'cache'\n[[process]]\nname = 'cache'\nversion = ['true']\nready = {{}}\npower_failure = 'nothing'
        start = ['{}', 'record-requests', '{{port}}', '\"\"']",
        env!("CARGO_BIN_EXE_locklab")
    );
    let check =
        r#""n=$(bash http.sh GET /_requests | grep -o /charge | wc -l); echo $n; [ $n = 1 ]""#;
    let edits = [("\n", "servers = ['cache.toml']\n"), (CHECK, check)];
    let project = project("crash = true", "bash http.sh POST /charge", &edits);
    project.write("shop/cache.toml", &server);
    project.write("shop/http.sh", &super::HTTP.replace("payments/80", "cache/$CACHE_PORT"));
    project.write(
        "shop/accepted.toml",
        "'one-charge-after-data-loss, under restart' = 'It is a cache.'",
    );
    project.test("", 1, &["2, after a crash"]);
    project.write(
        "shop/accepted.toml",
        "'one-charge, under crash or error or reset or restart' = 'Known.'",
    );
    project.test("--json report.json", 0, &["one-charge-after-data-loss"]);
    let report = project.read("report.json");
    assert!(
        report.contains("The restart erased the data of cache, but that need not be the cause")
    );
    assert!(report.contains(" s, with a reply to worker-1 in flight"), "{report}");
}
