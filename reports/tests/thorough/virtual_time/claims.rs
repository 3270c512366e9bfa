//! What a finding of `locklab test` claims is tested by a further run.

use super::{Project, assert_contains};

/// c1 outlasts its lease, and releases the lock while c2 holds it.
const OVERSTAY: &str = r#"lease = "2s"
    [[session]]
    client = 1
    hold = "2200ms"
    skips_last_check = true
    [[session]]
    client = 2
    start = "600ms"
    hold = "1s""#;

fn run(project: &Project, case: &str, options: &str) -> String {
    project.write("case.toml", case);
    project.run(&format!("run case.toml --adapter small{options}"), 1)
}

#[test]
fn a_release_is_blamed_only_if_the_harm_disappears_without_it() {
    let project = Project::plain();
    let guilty = run(&project, OVERSTAY, " --option mistake=frees-for-others");
    assert_contains(&guilty, &["owner-isolation is violated", "decisive: this release"]);
    let harmless = run(&project, OVERSTAY, " --option mistake=lease-runs-while-waiting");
    assert_contains(&harmless, &["holder-keeps-lock is violated"]);
    assert!(!harmless.contains("this release") && !harmless.contains("release of"), "{harmless}");
}

#[test]
fn a_lock_stays_taken_only_if_it_does_not_heal_much_later() {
    let restart = r#"lease = "2s"
        [[session]]
        hold = "100ms"
        [[session.fault]]
        when = { during = "hold", after = "10ms" }
        crash = { target = "leader", for = "100ms" }"#;
    // The restarted server keeps the lock taken for this many seconds.
    let taken_for = |seconds: u32| {
        let project = Project::plain();
        let arguments = format!(r#""{{port}}", "{seconds}""#);
        let servers = project.read("servers.toml").replace(r#""{port}""#, &arguments);
        project.write("servers.toml", &servers);
        run(&project, restart, "")
    };
    let heals = taken_for(300);
    assert_contains(&heals, &["no-leak is violated", "and succeeded at", "may take only 10s"]);
    assert_contains(&taken_for(86_400), &["no-leak is violated", "still failed at 12"]);
}

#[test]
fn a_fault_during_init_precedes_the_start_of_the_client() {
    let case = r#"lease = "2s"
        start = "cold"
        [[session]]
        hold = "100ms"
        [[session.fault]]
        when = { during = "init", after = "0s" }
        crash = { target = "leader", for = "1s" }"#;
    let project = Project::plain();
    project.write("case.toml", case);
    let story = project.run("run case.toml --adapter small", 0);
    let (before, after) = story.split_once("c1 calls init").unwrap();
    assert!(
        before.contains("s1 ! crashes") && after.contains("acquire returns: failed"),
        "{story}"
    );
    project.write("case.toml", &case.replace("after = \"0s\"", "reply = 1"));
    assert_contains(&project.run("run case.toml --adapter small", 2), &["during `init`"]);
}
