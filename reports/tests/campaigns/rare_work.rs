//! Jobs that are too rare for the first minutes, beside frequent work that the check also reads.

use super::{NO_RETRY, Project, WORK};

/// A worker that sends a heartbeat every minute, and runs `job` whenever a period begins.
fn project(period: u32, job: &str) -> Project {
    let project = Project::new(&[(WORK, r#""bash worker.sh""#)]);
    let script = format!(
        "last=$((EPOCHSECONDS / {period}))
        while :; do
            bash http.sh POST /heartbeat
            sleep 60
            now=$((EPOCHSECONDS / {period}))
            [ $now = $last ] || [ -e $SHARED_DIR/done ] || {{ {job}; }}
            last=$now
        done"
    );
    project.write("shop/worker.sh", &script);
    project
}

const TEST: &str = "test shop --jobs 1 --time 10m --runs 40 --first";

#[test]
fn an_hourly_job_is_tested_although_the_check_reads_a_heartbeat() {
    let retries = "until bash http.sh POST /charge; do :; done; touch $SHARED_DIR/done";
    project(3600, retries).expect(TEST, 1, &["2 charges, after a connection reset"]);
    project(3600, "touch $SHARED_DIR/done; bash http.sh POST /charge").expect(TEST, 0, &[]);
}

#[test]
fn a_daily_job_that_no_run_reaches_is_inconclusive() {
    let doubt = "a rare job changes what the checks read (`POST /charge";
    project(86_400, "bash http.sh POST /charge").expect(TEST, 3, &[doubt]);
}

#[test]
fn a_reaction_to_a_jump_of_the_clock_is_not_a_rare_job() {
    let job = "[ $((now - last)) -lt 2 ] || bash http.sh POST /overslept";
    project(600, job).expect(TEST, 0, &[]);
}

#[test]
fn a_second_rare_job_is_tested_too() {
    let jobs = |charge: &str| {
        format!(
            "bash http.sh POST /tidy; [ $((now % 5)) != 0 ] || {{ touch $SHARED_DIR/done; {charge}; }}"
        )
    };
    let retries = jobs("until bash http.sh POST /charge; do :; done");
    let test = TEST.replace("--runs 40", "--runs 45");
    project(720, &retries).expect(&test, 1, &["2 charges, after a connection reset"]);
}

#[test]
fn a_worker_that_does_not_survive_the_jump_makes_the_test_inconclusive() {
    let project = project(600, "[ $((now - last)) -lt 2 ] || exit 1");
    project.configure(&[(WORK, r#""bash worker.sh""#), NO_RETRY]);
    project.expect(TEST, 3, &["rare jobs could not be looked for"]);
}

#[test]
fn a_job_is_found_although_every_jump_restarts_its_timer() {
    let test = |on_jump: &str, charge: &str, code, phrases: &[&str]| {
        let project = Project::new(&[(WORK, r#""bash worker.sh""#)]);
        let script = format!(
            "elect() {{ due=$((EPOCHSECONDS + 900)); }}; elect
            while last=$EPOCHSECONDS; bash http.sh POST /heartbeat; sleep 30; do
                ((EPOCHSECONDS - last < 60)) || {{ {on_jump}; }}
                ((EPOCHSECONDS < due)) || [ -e $SHARED_DIR/done ] || {{ touch $SHARED_DIR/done; {charge}; }}
            done"
        );
        let start = if on_jump.contains("/elect") { "bash http.sh PUT /elect\n" } else { "" };
        project.write("shop/worker.sh", &format!("{start}{script}"));
        project.expect(TEST, code, phrases);
    };
    let retries = "until bash http.sh POST /charge; do :; done";
    for on_jump in ["exit 1", "bash http.sh PUT /elect; elect"] {
        test(on_jump, retries, 1, &["2 charges, after a connection reset"]);
    }
    test("exit 1", "bash http.sh POST /charge", 0, &[]);
}

#[test]
fn a_job_is_found_although_every_jump_moves_it_to_another_worker() {
    let project = Project::new(&[(WORK, "'bash worker.sh'\ncount = 2")]);
    let script = "cd $SHARED_DIR; post() { bash $OLDPWD/http.sh POST /$1; }
        while last=$EPOCHSECONDS; do
            if [ -e led-by-2 ]; then leader=worker-2; else leader=worker-1; fi
            if [ $leader = $HOSTNAME ]; then post heartbeat; : ${due:=$((last + 900))}; else due=; fi
            sleep 30
            if [ -z $due ]; then continue
            elif ((EPOCHSECONDS - last > 60)); then sleep 1; rm led-by-2 || touch led-by-2
            elif ((EPOCHSECONDS > due)) && mkdir done; then until post charge; do :; done; fi
        done 2> /dev/null";
    project.write("shop/worker.sh", script);
    project.expect(TEST, 1, &["2 charges, after a connection reset"]);
}

#[test]
fn a_wait_for_restarted_timers_that_is_too_costly_makes_the_test_inconclusive() {
    let project = project(600, "[ $((now - last)) -lt 2 ] || exit 1");
    let flood = r"for it in {1..1250}; do exec 3<> /dev/tcp/payments/80
        printf 'GET /poll HTTP/1.0\r\n\r\n' >&3; read -r <&3; done; sleep 60";
    let script = project.read("shop/worker.sh").replace("sleep 60", flood);
    project.write("shop/worker.sh", &script);
    let test = TEST.replace("--runs 40", "--runs 6 --faults crash");
    project.expect(&test, 3, &["minutes may have been missed"]);
}

#[test]
fn a_job_that_the_first_jump_hides_is_not_taken_for_a_daily_one() {
    let job = "[[ $now = *01[12] ]] || \
               { until bash http.sh POST /charge; do :; done; touch $SHARED_DIR/done; }";
    project(600, job).expect(TEST, 1, &["2 charges, after a connection reset"]);
}
