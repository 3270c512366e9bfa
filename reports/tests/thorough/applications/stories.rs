//! What a finding tells its reader, and the files in which it is saved.

use super::{CHECK, Project, WORK, is_installed};
use locklab_test_report::TestReport;

/// Prints a banner, and polls before and after it charges three orders. A restart repeats them.
const ORDERS: &str = r#"echo "Welcome to the shop"
for order in 1 2 3; do
  [ -e "$SHARED_DIR/$order" ] && continue
  for _ in 1 2 3 4; do bash http.sh GET /health > /dev/null; done
  timeout 5 bash http.sh POST "/charge/order-$order" > /dev/null || { echo "error: no answer"; exit 1; }
  touch "$SHARED_DIR/$order"
done
"#;

const TWICE: &str = r#"twice=$(bash http.sh GET /_requests | grep -o 'order-[0-9]' | sort | uniq -d)
[ -z "$twice" ] || { echo "$twice was charged twice"; exit 1; }
"#;

const FINDING: &str = "findings/shop-one-charge";

/// A shop in which only one kind of fault is injected.
fn shop(kind: &str) -> Project {
    let others = ["pause", "crash", "reset", "delay", "clock", "partition"].into_iter();
    let faults =
        String::from_iter(others.filter(|it| *it != kind).map(|it| format!("{it} = false\n")));
    let faults = format!("[faults]\n{faults}[[worker]]");
    let project = Project::new(&[("[[worker]]", &faults), (WORK, r#""bash orders.sh""#)]);
    project.write("shop/orders.sh", ORDERS);
    project.write("shop/once.sh", TWICE);
    project
}

#[test]
fn a_story_has_the_duplicate_and_the_lost_reply_but_no_routine() {
    let project = shop("crash");
    let marks = [
        "decisive: the first such request with `order-",
        "decisive: the second such request with `order-",
    ];
    project.test("--first", 1, &marks);
    let [report, trace, issue] =
        ["report.txt", "trace.txt", "issue.md"].map(|it| project.read(&format!("{FINDING}/{it}")));
    let story =
        Vec::from_iter(report.lines().filter(|it| it.split_whitespace().nth(1) == Some("s")));
    assert!(story.len() <= 25 && trace.lines().count() > 30, "{report}\n{trace}");
    assert!(
        story.iter().any(|it| it.contains("<- payments") && it.ends_with("(lost)")),
        "{report}"
    );
    assert!(!report.contains("Welcome") && trace.matches("Welcome").count() == 2, "{report}");
    assert!(report.matches("/health").count() <= 3, "{report}");
    assert!(
        story.iter().all(|line| issue.contains(line)) && issue.contains("[[fault]]"),
        "{issue}"
    );
}

#[test]
fn the_second_grant_has_the_expiry_of_the_first_unless_that_was_renewed() {
    if !is_installed("redis") {
        return;
    }
    let project =
        Project::new(&[("\n", "servers = ['redis']\n"), (WORK, "'bash job.sh'\ncount = 2")]);
    project.write("shop/once.sh", TWICE);
    let job = |renewal: &str| {
        let lock =
            r#"until [ "$(redis-cli -h redis SET job 1 NX PX 2000)" = OK ]; do sleep 1; done"#;
        let work =
            "[ -e $SHARED_DIR/done ] || bash http.sh POST /charge/order-1; touch $SHARED_DIR/done";
        project.write("shop/job.sh", &format!("{lock}\n{renewal}\n{work}"));
    };
    let run = |fault: &str, code, phrases: &[&str]| {
        let case = "application = 'shop'\nlength = '9s'\nsettle = '1s'\nrecovery = '1s'";
        let place = "worker = 'worker-1'\nnear = '0s'";
        project.write("case.toml", &format!("{case}\n[[fault]]\n{place}\n{fault}"));
        project.expect("run case.toml --adapter shop", code, phrases);
    };
    let pause = "peer = 'payments'\nrequest = 'POST charge order #'\npause = { for = '6s' }";
    job("");
    run(pause, 1, &["the first grant, with a lease of 2 s", "whose lease expired at 2.0"]);
    let isolate = "peer = 'redis'\nrequest = 'SET job # NX PX #'\npartition = { target = 'leader', for = '1s' }";
    let line = "redis ! is partitioned for 1 s from its cluster and every client but worker-1, with a request from worker-1";
    run(isolate, 0, &[line]);
    job("redis-cli -h redis PEXPIRE job 3000");
    run(pause, 1, &["(^ decisive: the first grant)", "s after the first)"]);
}

#[test]
fn a_retry_between_workers_is_followed_to_its_effect() {
    let web = r#"$s = IO::Socket::INET->new(LocalPort => 80, Listen => 9, ReuseAddr => 1); $SIG{PIPE} = 'IGNORE';
        while ($c = $s->accept) { `bash http.sh POST /charge/$1` if <$c> =~ /(order-\d)/; print $c "HTTP/1.0 200 OK\r\n\r\n"; close $c }"#;
    let client = "sleep 1; until timeout 2 bash web.sh POST /buy/order-1; do sleep 1; done";
    let workers = "[[invariant]]\nname = 'up'\nurl = 'http://web/'\n\
         [[worker]]\nname = 'web'\ncommand = 'perl -MIO::Socket::INET web.pl'\n[[worker]]\nreliable = true";
    let project = Project::new(&[("[[worker]]", workers), (WORK, &format!("{client:?}"))]);
    project.write("shop/web.pl", web);
    project.write("shop/web.sh", &super::HTTP.replace("payments", "web"));
    project.write("shop/once.sh", TWICE);
    project.test("--first --faults crash", 1, &["the second such request with `order-1`"]);
    let report = project.read(&format!("{FINDING}/report.txt"));
    let (_, later) = report.split_once("the second such request").unwrap();
    assert!(later.contains("-> payments  POST /charge/order-1"), "{report}");
}

#[test]
fn an_editable_case_keeps_the_variables_of_its_test() {
    let project = Project::new(&[(WORK, r#""bash http.sh POST /$ACTION""#)]);
    project.test("--first --env ACTION=charge", 1, &[]);
    let run = format!("run {FINDING}/scenario.toml --adapter shop");
    project.expect(&run, 1, &["\"one charge\" is violated"]);
}

#[test]
fn a_delay_names_its_request_and_its_case_can_be_edited() {
    let project = shop("delay");
    project.test(
        "--first",
        1,
        &["output: error: no answer", "ends with exit code 1, after printing: error: no answer"],
    );
    let report = project.read(&format!("{FINDING}/report.txt"));
    let fault = report.lines().find(|it| it.contains("! has a")).unwrap();
    assert!(
        fault.contains(" payments delayed by ") && fault.contains("POST /charge/order-"),
        "{fault}"
    );

    let scenario = project.read(&format!("{FINDING}/scenario.toml"));
    let run = |key: &str, line: &str, code, phrase| {
        let old = scenario.lines().find(|it| it.starts_with(key)).unwrap();
        project.write("edited.toml", &scenario.replace(old, line));
        project.expect("run edited.toml --adapter shop", code, &[phrase]);
    };
    run("seed", "seed = 1", 1, "\"one charge\" is violated");
    run("delay", "delay = { by = '1s' }", 0, "no check is violated");
    run("delay", "crash = {}", 1, "after a crash");
    run("delay", "nap = {}", 2, "fault 1: `nap` is not a fault");
    run("worker", "worker = 'web'", 2, "must be one of: worker-1");
    run("seed", "sead = 1", 2, "unknown field `sead`");
    run("seed", "checks_claims = false", 2, "a scenario always checks the claims");
    let side = if scenario.contains("\nreply") { "reply" } else { "request" };
    run(side, "request = 'DELETE /all'", 2, "worker-1 has no message `DELETE all`");
}

#[test]
fn text_of_the_application_stays_text() {
    let hostile = r"</script><img src=x onerror=alert(1)> ``` [a](b) \033[2J";
    let name = r#""one \u001b[2J <b>charge</b>""#;
    let work =
        format!("'''bash http.sh POST /charge || {{ printf 'error {hostile}\\n'; exit 1; }}'''");
    let check = format!("'''bash once.sh || {{ printf '{hostile}\\n'; exit 1; }}'''");
    let crash = "[faults]\ncrash = false\n[[worker]]";
    let project = Project::new(&[
        ("\"one charge\"", name),
        (WORK, &work),
        (CHECK, &check),
        ("[[worker]]", crash),
    ]);
    project.test(
        "--first --html bug.html --junit bug.xml",
        1,
        &["output: error </script>", r"one \u{1b}[2J <b>charge</b> VIOLATED"],
    );
    let saved = |name| project.read(&format!("findings/shop-one-2j-b-charge-b/{name}"));
    let [page, issue] = [project.read("bug.html"), saved("issue.md")];
    for text in [&page, &issue, &saved("report.txt"), &saved("trace.txt"), &saved("scenario.toml")]
    {
        assert!(!text.contains('\u{1b}'), "{text}");
    }
    assert!(
        page.contains("&lt;img src=x") && !page.contains("<img") && !page.contains("<b>charge")
    );
    let (prose, rest) = issue.split_once("\n````text\n").unwrap();
    assert!(
        !prose.contains(" [a](b)") && !prose.contains(" <b>") && rest.contains("\n````\n"),
        "{issue}"
    );
}

#[test]
fn a_check_that_some_run_violated_is_not_said_to_hold() {
    let project = Project::new(&[super::NO_RETRY]);
    project.expect(
        "test shop --jobs 1 --runs 14 --time 10m --json 1.json",
        0,
        &["one charge held"],
    );
    let mut report: TestReport = serde_json::from_str(&project.read("1.json")).unwrap();
    report.add_unreported("one charge");
    project.write("1.json", &serde_json::to_string(&report).unwrap());
    project.expect("report 1.json", 0, &["one charge violated in a run that is not a finding"]);
}

#[test]
fn a_masked_identifier_is_still_followed() {
    let project = Project::new(&[(WORK, r#""bash http.sh POST /charge/$ORDER""#)]);
    project.write("shop/once.sh", &super::ONCE.replace("$count charges", "$ORDER is paid twice"));
    project.test("--first --faults crash --env ORDER=a8f3k2m9x", 1, &["such request with `ORDER`"]);
}
