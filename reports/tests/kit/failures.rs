//! What a user sees when a test fails. Each test runs an ignored one as a process, in its own package directory.

use locklab::kit::{Cluster, Feature, Lock, Request, Result, Settings, Test};
use redis_lease::{Client, Guard};
use std::path::Path;
use std::process::{Command, Stdio};

/// If `IS_BROKEN` or the variable `BROKEN` is set, its check ignores the deadline.
struct Lease<const IS_BROKEN: bool>(Client);

impl<const IS_BROKEN: bool> Lock for Lease<IS_BROKEN> {
    type Guard = Guard;
    const FEATURES: &[Feature] = &[Feature::Leases, Feature::Renews];

    async fn connect(settings: &Settings) -> Result<Self> {
        println!("this must not reach the protocol");
        Ok(Self(Client::new(&settings.endpoints[0], settings.lease)?))
    }
    async fn acquire(&self, request: &Request) -> Result<Option<Guard>> {
        Ok(Some(self.0.lock(&request.name).await))
    }
    async fn check(&self, guard: &mut Guard) -> Result<bool> {
        Ok(IS_BROKEN || std::env::var_os("BROKEN").is_some() || guard.is_held())
    }
    async fn release(&self, guard: Guard) -> Result<Option<bool>> {
        Ok(Some(guard.unlock().await?))
    }
}

const OUTAGE: &str = r#"lease = "2s"
[[session]]
client = 1
start = "0s"
hold = "6s"
check_every = "500ms"
[[session.fault]]
when = { during = "hold", after = "100ms" }
cut = { for = "8s" }
[[session]]
client = 2
start = "200ms"
hold = "2s"
"#;

#[test]
#[ignore = "another test runs it"]
fn search() {
    let variable = |name| std::env::var(name).ok();
    let mut test = Test::new(&variable("SERVER").unwrap_or("redis-synced".to_owned()));
    test = variable("RUNS").into_iter().fold(test, |it, runs| it.runs(runs.parse().unwrap()));
    test = variable("ACCEPT").iter().fold(test, |it, signature| it.accept(signature, "known"));
    test.adapter_toml(&variable("TOML").unwrap_or_default()).run::<Lease<false>>();
}

#[tokio::test]
#[ignore = "another test runs it"]
async fn two_scenarios() {
    let mut bystander = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
    Test::new("redis-synced").run_scenario::<Lease<false>>("outage.toml");
    if bystander.wait().unwrap().success() {
        println!("the other child process has survived");
    }
    Test::new("redis-synced").run_scenario::<Lease<true>>("outage.toml");
}

#[test]
#[ignore = "another test runs it"]
fn own_server() {
    let options = std::env::var("OPTIONS").unwrap();
    let redis = Cluster::new("redis-server", 1)
        .args(|node| ["--port".to_owned(), node.address.port().to_string()])
        .args(|_| ["--appendonly", "yes"].into_iter().chain(options.split(' ')));
    Test::on(redis).runs(6).run::<Lease<false>>();
}

#[test]
#[ignore = "another test runs it"]
fn required() {
    let (test, guarantee) = (Test::new("redis-synced"), std::env::var("REQUIRE").unwrap());
    test.clone().run_scenario::<Lease<false>>("pause.toml");
    test.require(&guarantee).run_scenario::<Lease<false>>("pause.toml");
}

/// Runs a test that must fail, and returns its output.
fn failure(name: &str, package: &Path, variables: &[(&str, &str)]) -> String {
    let mut test = Command::new(std::env::current_exe().unwrap());
    test.args(["--ignored", "--exact", &format!("failures::{name}")]).current_dir(package);
    test.env("CARGO_MANIFEST_DIR", package).envs(variables.iter().copied());
    let output = test.output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(!output.status.success(), "{text}");
    text
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "no `{part}` in:\n{text}"));
}

#[test]
fn a_bug_is_told_saved_and_replayed_until_it_is_fixed_or_accepted() {
    let package = tempfile::tempdir().unwrap();
    let run = |variables: &[(&str, &str)]| failure("search", package.path(), variables);
    let (broken, one_run) = (("BROKEN", "1"), ("RUNS", "1"));
    let found = run(&[broken]);
    let replay = "-- --exact --include-ignored failures::search";
    assert_has(&found, &["BUG ", "calls acquire(L1)", replay, "kit.failures.search/"]);
    assert_has(&run(&[broken, one_run]), &["BUG ", replay, "This is the saved failure"]);

    // One run is too few to pass, but is made only after the saved failure has passed.
    let inconclusive = ["is inconclusive: only 1 of", "raise `Test::runs`"];
    assert_has(&run(&[one_run]), &inconclusive);
    let signature = found.split("Signature \"").nth(1).and_then(|it| it.split('"').next());
    assert_has(&run(&[broken, one_run, ("ACCEPT", signature.unwrap())]), &inconclusive);
}

#[test]
fn each_call_tests_its_own_lock_and_leaves_other_processes_alone() {
    let package = tempfile::tempdir().unwrap();
    std::fs::write(package.path().join("outage.toml"), OUTAGE).unwrap();
    let text = failure("two_scenarios", package.path(), &[]);
    assert_has(&text, &["`outage.toml` shows no bug", "process has survived", "BUG "]);
}

#[test]
fn a_scenario_without_a_script_is_held_to_promises_and_requirements() {
    let package = tempfile::tempdir().unwrap();
    let scenario = "name = 'pause'\nheal_at = '8s'\n[lock]\nlease = '2s'\n[[fault]]\n\
                    when = { event = 'granted' }\npause = { target = 'holder', for = '5s' }";
    std::fs::write(package.path().join("pause.toml"), scenario).unwrap();
    let text = failure("required", package.path(), &[("REQUIRE", "mutual-exclusion")]);
    assert_has(&text, &["kept its promises in `pause`", "in pause, seed 1", "mutual-exclusion"]);

    // The name of a built-in scenario does not excuse a fault that is never injected.
    let idle = scenario.replace("'pause'", "'calm'").replace("'granted'", "'granted', nth = 9999");
    std::fs::write(package.path().join("pause.toml"), idle).unwrap();
    let text = failure("required", package.path(), &[("REQUIRE", "mutual-exclusion")]);
    assert_has(&text, &["was not tested", "fault 1 of `calm` was never injected"]);
    assert!(!text.contains("kept its promises"), "{text}");
}

#[test]
fn a_test_that_cannot_run_fails_with_the_cause() {
    let package = tempfile::tempdir().unwrap();
    let server = "name = 'mine'\n[[process]]\nname = 'mine'\nversion = ['no-such-server', '-v']\n\
                  start = ['no-such-server']\nready = {}";
    std::fs::write(package.path().join("mine.toml"), server).unwrap();
    for (variable, cause) in [
        (("SERVER", "mine.toml"), "not installed"),
        (("SERVER", "redis-snyced"), "`redis-synced`"),
        (("TOML", "laese = '5s'"), "laese"),
    ] {
        assert_has(&failure("search", package.path(), &[variable]), &["was not tested", cause]);
    }
    assert_has(&failure("two_scenarios", package.path(), &[]), &["cannot run `outage.toml`"]);
}

#[test]
fn the_first_cases_try_the_disk_of_the_users_own_server() {
    let package = tempfile::tempdir().unwrap();
    let run = |options| failure("own_server", package.path(), &[("OPTIONS", options)]);
    let uncompacted = "compaction was not tested";
    // Six runs are too few to pass.
    let correct = run("--appendfsync always --auto-aof-rewrite-min-size 1kb");
    assert_has(&correct, &["is inconclusive: only 6 of"]);
    assert!(!correct.contains(uncompacted), "{correct}");
    let story = ["BUG ", "that it had not synced", "log: ", "after power loss", uncompacted];
    assert_has(&run("--appendfsync no"), &story);
}

#[test]
fn a_required_guarantee_fails_at_a_limit_of_the_design() {
    let package = tempfile::tempdir().unwrap();
    std::fs::write(package.path().join("pause.toml"), OUTAGE.replace("cut =", "pause =")).unwrap();
    let run = |guarantee| failure("required", package.path(), &[("REQUIRE", guarantee)]);
    let unmet = "A requirement is not met: `mutual-exclusion`";
    assert_has(&run("mutual-exclusion"), &["`pause.toml` shows no bug", unmet]);
    assert_has(&run("mutual-exlcusion"), &["was not tested", "`mutual-exclusion`"]);
}
