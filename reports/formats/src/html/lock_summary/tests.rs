use super::*;
use crate::report::{ReportContext, Seeds};
use locklab_comparison::suite::compare;
use locklab_limits::advice::default_failure_modes;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::replay_commands::ReplayCommands;
use std::sync::atomic::AtomicBool;

#[test]
fn a_wiped_disk_weighs_less_than_a_failover() {
    let registry = &Registry::builtin().only(&["ttl-replicated", "etcd"]).expect("built-in locks");
    let named = |name| locklab_scenarios::catalogue::find(name).expect("it is in the catalogue");
    let scenarios = &["server-wiped", "failover"].map(named)[..];
    let found = compare(registry, scenarios, 1..21, &|_| {}, &AtomicBool::new(false));
    let (seeds, calls) = (Seeds::all(1, 20), &ReplayCommands::default());
    let report = Report::of(&found, &ReportContext { registry, scenarios, seeds, calls });
    for (protocol, words) in report.protocols.iter().zip(["rates as rare", "only in disasters"]) {
        let headline = lock_summary(&report, protocol).headline;
        assert!(headline.contains(words), "{headline}");
    }
}

#[test]
fn fencing_is_a_remedy_only_for_faults_that_ran_with_it() {
    let registry = &Registry::builtin().only(&["ttl"]).expect("a built-in lock");
    let headline = |fenced| {
        let scenarios = &["gc-pause-past-lease-unfenced", fenced]
            .map(|name| locklab_scenarios::catalogue::find(name).expect("a scenario"))[..];
        let found = compare(registry, scenarios, 1..3, &|_| {}, &AtomicBool::new(false));
        let (seeds, calls) = (Seeds::all(1, 2), &ReplayCommands::default());
        let report = Report::of(&found, &ReportContext { registry, scenarios, seeds, calls });
        lock_summary(&report, &report.protocols[0]).headline
    };
    assert!(headline("holder-crash").contains("does not show whether fencing"));
    assert!(headline("pause-within-lease").contains("does not show whether fencing"));
    assert!(headline("gc-pause-past-lease").ends_with("only with fencing."));
}

#[test]
fn a_loss_despite_fencing_does_not_rate_other_faults() {
    let registry = &Registry::builtin().only(&["ttl"]).expect("a built-in lock");
    let scenarios = &["gc-pause-past-lease-unfenced", "server-wiped"]
        .map(|name| locklab_scenarios::catalogue::find(name).expect("a scenario"))[..];
    let found = compare(registry, scenarios, 1..21, &|_| {}, &AtomicBool::new(false));
    let (seeds, calls) = (Seeds::all(1, 20), &ReplayCommands::default());
    let report = Report::of(&found, &ReportContext { registry, scenarios, seeds, calls });
    let headline = lock_summary(&report, &report.protocols[0]).headline;
    assert!(headline.ends_with("under some faults even with it."), "{headline}");
}

#[test]
fn a_summary_agrees_with_the_first_screen() {
    let locks = ["kubernetes-lease", "statefulset"];
    let registry = &Registry::builtin().only(&locks).expect("built-in locks");
    let named = |name| locklab_scenarios::catalogue::find(name).expect("it is in the catalogue");
    let scenarios = &["gc-pause-past-lease-unfenced", "server-wiped"].map(named)[..];
    let found = compare(registry, scenarios, 1..21, &|_| {}, &AtomicBool::new(false));
    let (seeds, calls) = (Seeds::all(1, 20), &ReplayCommands::default());
    let report = Report::of(&found, &ReportContext { registry, scenarios, seeds, calls });
    for (protocol, words) in
        report.protocols.iter().zip(["Unsuitable for protecting data", "only in disasters"])
    {
        let headline = lock_summary(&report, protocol).headline;
        assert!(headline.contains(words), "{headline}");
    }
}

#[test]
fn a_lock_that_does_not_serve_is_not_safe() {
    let registry = &Registry::builtin().only(&["ttl"]).expect("a built-in lock");
    let calm = default_failure_modes(false).remove(0).scenario;
    let scenarios = &[calm][..];
    let found = compare(registry, scenarios, 1..3, &|_| {}, &AtomicBool::new(false));
    let (seeds, calls) = (Seeds::all(1, 2), &ReplayCommands::default());
    let mut report = Report::of(&found, &ReportContext { registry, scenarios, seeds, calls });
    let headline = |report: &Report| lock_summary(report, &report.protocols[0]).headline;
    assert!(
        headline(&report).starts_with("Suitable for avoiding duplicate work"),
        "{}",
        headline(&report)
    );
    for row in &mut report.measures {
        if let Some(share) = &mut row.availability_permille {
            share.value = 350;
        }
    }
    assert!(
        headline(&report).starts_with("Unsuitable even for avoiding duplicate work"),
        "{}",
        headline(&report)
    );
}
