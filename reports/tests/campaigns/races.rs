//! Violations that need no crash, and those that a lenient check would forgive.

use super::planning::on_redis;
use super::{NO_RETRY, Project, WORK, is_installed};

#[test]
fn an_overdraft_that_a_deposit_covers_is_a_violation_unless_the_invariant_may_fail() {
    if !is_installed("redis") {
        return;
    }
    let test = |withdraw: &str, always: &str, code, phrases: &[&str]| {
        let keys = "setup = 'redis-cli -h redis set balance 100'\nduration = '1s'\nfaults.pause = '1s'\nWORKER count = 2";
        let script = format!("sleep ${{HOSTNAME#*-}}; {withdraw}; sleep 9; r incrby balance 100");
        let project = on_redis(keys, &script, "[ $(r get balance) -ge 0 ]");
        project.write("shop/app.toml", &format!("{}\n{always}", project.read("shop/app.toml")));
        project.expect("test shop --jobs 1 --first --faults delay --runs 12", code, phrases);
    };
    let racy = "[ $(r get balance) -lt 100 ] || r decrby balance 100";
    test(racy, "", 1, &["`always = false`"]);
    test(racy, "always = false", 0, &[]);
    test(
        racy,
        "always = true",
        1,
        &["after a race in which one request is 1.0", "A -> redis decrby balance 100"],
    );
    test(
        "r eval \"if 0 + redis.call('get', KEYS[1]) > 99 then redis.call('decrby', KEYS[1], 100) end\" 1 balance",
        "always = true",
        0,
        &[],
    );
}

#[test]
fn races_are_one_finding_only_if_they_make_the_same_read_stale() {
    if !is_installed("redis") {
        return;
    }
    let test = |work: &str, check: &str, phrase| {
        let keys = "duration = '3s'\nfaults.pause = '2s'\nWORKER count = 2";
        let project = on_redis(keys, &format!("sleep ${{HOSTNAME#*-}}; {work}"), check);
        project.expect("test shop --jobs 1 --faults delay --runs 12", 1, &[phrase]);
    };
    let once =
        |name| format!("[ $(r exists {name}) = 1 ] || {{ r rpush {name}-log 1; r set {name} 1; }}");
    let check = "[ $(r llen mail-log) -lt 2 ]; [ $(r llen bill-log) -lt 2 ]";
    test(&once("mail"), check, "Found 1 bug");
    test(&format!("{}; sleep 0.4; {}", once("mail"), once("bill")), check, "Found 2 bugs");
}

#[test]
fn an_ignored_error_of_an_endpoint_is_found_unless_it_is_excluded() {
    let test = |work: &str, faults: &str, code, phrases: &[&str]| {
        let rule = "at_least_once = { endpoint = 'payments', key = 'path', for = ['/charge'] }";
        let edits = [(WORK, work), (r#"command = ["bash", "once.sh"]"#, rule), ("\n", faults)];
        Project::new(&edits).test("--first", code, phrases);
    };
    test(WORK, "\n", 1, &["after a reply with HTTP 503"]);
    test("'bash http.sh POST /charge | grep -q 200'", "\n", 0, &[]);
    ["faults.error = false\n", "faults.payments.reset = false\n"]
        .into_iter()
        .for_each(|faults| test(WORK, faults, 0, &[]));
}

#[test]
fn a_healthy_copy_does_not_hide_a_stuck_one_and_a_standby_is_not_stuck() {
    let serve = r#"exec perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(LocalPort => 80, Listen => 9, ReuseAddr => 1);
        while ($c = $s->accept) { <$c>; <$c>; <$c>; print $c "HTTP/1.0 200 OK\r\n\r\n"; close $c }'"#;
    let test = |start: &str, code, phrases: &[&str]| {
        let project = Project::new(&[
            (WORK, "'bash web.sh'\ncount = 2"),
            (r#"command = ["bash", "once.sh"]"#, "url = 'http://worker/'"),
        ]);
        project.write("shop/web.sh", &format!("{start}; bash http.sh POST /start; {serve}"));
        project.expect("test shop --jobs 1 --first --faults crash --runs 4", code, phrases);
    };
    test("mkdir $SHARED_DIR/$HOSTNAME || sleep 1d", 1, &["does not answer on worker-"]);
    test("exec 9> $SHARED_DIR/leader; flock 9", 0, &[]);
}

#[test]
fn always_is_refused_for_what_no_fault_could_leave_intact() {
    let url = (r#"command = ["bash", "once.sh"]"#, "url = 'http://worker/'\nalways = true");
    Project::new(&[NO_RETRY, url]).test("", 2, &["remove `always`"]);
}

#[test]
fn a_pause_ends_while_the_successor_still_works() {
    if !is_installed("redis") {
        return;
    }
    // The worker sees whether a successor has finished, but not whether one is at work.
    let test = |is_mine: &str, code| {
        let keys = "duration = '8s'\nWORKER count = 2";
        let script = format!(
            "until [ $(r exists done) = 1 ]; do
                if [ \"$(r set lock $HOSTNAME nx px 4000)\" ]; then
                    sleep 0.2; r eval \"if {is_mine} then redis.call('incr', KEYS[3]) end\" 3 done lock charges $HOSTNAME
                    r eval \"if redis.call('get', KEYS[2]) == ARGV[1] then redis.call('set', KEYS[1], 1) end\" 2 done lock $HOSTNAME
                fi; sleep 0.1
            done"
        );
        let script = script.replace("CHARGE", "redis.call('exists', KEYS[1]) == 0");
        let project = on_redis(keys, &script, "[ 0$(r get charges) -lt 2 ]");
        project.expect("test shop --jobs 1 --first --faults pause --runs 14", code, &[]);
    };
    test("CHARGE", 1);
    test("redis.call('exists', KEYS[3]) == 0", 0);
}

#[test]
fn recovery_code_gets_races_of_its_own() {
    if !is_installed("redis") {
        return;
    }
    // Only after a crash do both workers find the job abandoned, one second apart.
    let test = |requeue: &str, code| {
        let keys = "duration = '12s'\nfaults.pause = '3s'\nfaults.delay = '3s'\nWORKER count = 2";
        let script = format!(
            "if [ \"$(r set job running nx)\" ]; then r set job done; fi
            sleep $((5 + ${{HOSTNAME#*-}})); [ $(r get job) = done ] || {{ {requeue}; }}"
        );
        let project = on_redis(keys, &script, "[ $(r llen queue) -lt 2 ]");
        project.expect("test shop --jobs 1 --first --faults crash,delay --runs 30", code, &[]);
    };
    test("[ $(r exists queue) = 1 ] || r rpush queue 1", 1);
    test("[ $(r setnx requeued 1) = 0 ] || r rpush queue 1", 0);
}
