//! Summaries and legends agree with the results of their report.

use crate::program::{locklab_in, stdout};

/// Runs `compare`, and returns its terminal output on one line and its HTML page.
fn compare(arguments: &str) -> (String, String) {
    let directory = tempfile::tempdir().expect("a directory");
    let line = format!("compare --seeds 2 --html page.html {arguments}");
    let output = stdout(&locklab_in(directory.path(), &line.split(' ').collect::<Vec<_>>()));
    let page = std::fs::read_to_string(directory.path().join("page.html")).expect("a page");
    (output.split_whitespace().collect::<Vec<_>>().join(" "), page)
}

#[test]
fn a_lock_that_ran_a_job_twice_is_not_called_suitable() {
    let (_, page) = compare("shedlock --scenario calm --scenario scheduled-job-clocks-apart");
    assert!(!page.contains("Suitable for avoiding duplicate work"));
    assert!(page.contains("Did not always avoid duplicate work"));
    assert!(page.contains("A scheduled job ran twice in 1 of 1 scenario"));
    let (_, page) = compare("shedlock --scenario calm");
    assert!(page.contains("Suitable for avoiding duplicate work") && !page.contains("ran twice"));
}

#[test]
fn a_page_states_the_lease_and_the_trigger_of_each_fault() {
    let (_, page) = compare("redisson --scenario gc-pause-past-lease");
    for part in [
        "10 s, unless a scenario sets another. The product's default is 30 s.",
        "finds the longest safe pause",
        "when a client has checked its lock and is about to write",
    ] {
        assert!(page.contains(part), "{part}");
    }
    assert!(!page.contains("triggered the fault"));
    let (text, page) = compare("redisson --scenario calm --lease 20s");
    assert!(page.contains("20s, set by <code>--lease</code>."));
    assert!(page.contains(r#"["calm","--lease","20s"]"#), "the script quotes each word by itself");
    assert!(text.contains("in calm (with overrides) grants"), "{text}");
}

#[test]
fn the_legend_lists_only_the_guarantees_that_were_violated() {
    let locks = "ttl ttl-naive ttl-watchdog redlock";
    let (text, _) = compare(&format!("{locks} --scenario calm --scenario gc-pause-past-lease"));
    assert!(text.contains("M = mutual-exclusion") && !text.contains("P = progress"), "{text}");
}

#[test]
fn a_scenario_without_faults_has_no_recovery_time() {
    let (text, _) = compare("ttl --scenario calm");
    assert!(text.contains(" 0 - A client's wait"), "{text}");
}

#[test]
fn a_lost_update_is_not_blamed_on_missing_tokens_if_the_scenario_adds_them() {
    let (_, page) = compare("postgres --scenario standby-takes-over");
    assert!(page.contains("does not guarantee that they increase"));
    assert!(!page.contains("because the lock issued no tokens"));
}

#[test]
fn a_lock_that_needed_fencing_is_not_credited_with_protecting_the_data() {
    let (_, page) = compare("ttl --scenario calm --scenario gc-pause-past-lease");
    assert!(page.contains("but fencing protected the data"));
}

#[test]
fn a_lock_is_rated_for_protecting_data_only_under_faults() {
    let (_, page) = compare("ttl --scenario calm");
    assert!(page.contains("Not assessed for protecting data, because no fault was tested"));
    let (_, page) = compare("ttl --scenario calm --scenario pause-within-lease");
    assert!(page.contains("No update was lost under the faults tested here"));
}

#[test]
fn a_summary_names_the_scenarios_that_it_does_not_count() {
    let (_, page) = compare("etcd --scenario calm --scenario clock-jump-forward");
    assert!(page.contains("1 scenario exercised no guarantee"));
    let (_, page) = compare("etcd --scenario calm");
    assert!(!page.contains("scenario exercised no guarantee"));
}

#[test]
fn a_summary_reports_a_forgotten_grant() {
    let forgot = "forgot or revoked a grant early in 1 scenario";
    assert!(compare("ttl --scenario calm --scenario server-wiped").1.contains(forgot));
    assert!(!compare("ttl --scenario calm").1.contains(forgot));
}

fn story(scenario: &str, lock: &str) -> String {
    let directory = tempfile::tempdir().expect("a directory");
    let story = stdout(&locklab_in(directory.path(), &["run", scenario, lock, "--seed", "1"]));
    story.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_story_calls_a_grant_expired_only_if_it_is() {
    let expired = "the grant has already expired";
    // These clients wait for longer than a lease, but their grants are new.
    let long_wait = story("two-phase-deadlock", "two-phase");
    assert!(!long_wait.contains(expired) && !long_wait.contains("starting"), "{long_wait}");
    assert!(story("clock-freeze", "hazelcast").contains(expired));
}

#[test]
fn a_story_tells_an_undelivered_grant_from_an_abandoned_one() {
    assert!(story("dynamodb-late-grant", "dynamodb").contains("L1; c1 has not yet received that"));
    assert!(story("raft-leader-alone-with-holder", "raft").contains("no longer uses that grant"));
}

#[test]
fn a_story_shows_that_peers_dropped_a_holder() {
    let story = story("recovered-before-fenced", "dlm");
    assert_eq!(story.matches("removes c3 as the owner of L1").count(), 1, "{story}");
    assert_eq!(story.matches("tokens have jumped").count(), 1, "{story}");
}

#[test]
fn a_story_names_all_owners_behind_a_pooler() {
    // A second owner is added at 1.460 s.
    let story = story("pooler-strands-a-lock", "postgres");
    assert!(!story.contains("c3 has owned it since 1.460 s"), "{story}");
    assert!(story.contains("2.140 s c2 requests L1; its owners are c2 and c3"), "{story}");
}

#[test]
fn a_story_names_the_sides_of_a_predefined_partition() {
    let story = story("partition-bridge", "raft");
    assert!(story.contains("reaches both; {s1, s2} cannot reach {s4, s5}"), "{story}");
}

#[test]
fn a_story_does_not_call_a_working_client_finished() {
    let directory = tempfile::tempdir().expect("a directory");
    let run = ["run", "kubernetes-lease-stop-hook-blocks", "kubernetes-lease", "--seed", "1"];
    let story = stdout(&locklab_in(directory.path(), &run));
    let expiry = story.lines().find(|line| line.contains("expires")).expect("an expiry");
    assert!(expiry.ends_with("is still working"), "{story}");
}
