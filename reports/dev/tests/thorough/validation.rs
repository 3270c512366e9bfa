//! The validation suite, on the recorded runs of real libraries.

use locklab_contract::contract::Guarantee;
use locklab_dev::validation::{Case, Record, compare};
use locklab_limits::validation::{
    DifferenceKind, Evidence, Limit, Pair, Status, Subject, results, status,
};
use serde_json::{Value, json};
use std::path::Path;

fn pair(product: &str) -> Pair {
    Pair::built_in().into_iter().find(|pair| pair.product == product).expect("it has a pair")
}

/// The library's runs in the standard scenarios.
fn records(product: &str) -> Vec<Record> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join(format!("../../scenarios/validation/{product}.jsonl"));
    let text = std::fs::read_to_string(path).expect("it was recorded");
    let all = text.lines().map(|line| serde_json::from_str::<Record>(line).expect("a record"));
    all.filter(|record| !record.scenario.starts_with("random-")).collect()
}

fn compared(pair: &Pair, records: &[Record]) -> Evidence {
    compare(pair, records).expect("the settings are valid").expect("there are records")
}

#[track_caller]
fn assert_detected(product: &str, key: &str, value: Value, subject: Subject) {
    let (mut pair, records) = (pair(product), records(product));
    assert!(!compared(&pair, &records).fails(), "the unchanged profile must pass");
    pair.settings.insert(key.to_owned(), value);
    let evidence = compared(&pair, &records);
    assert!(evidence.fails());
    let mut subjects = evidence.differences.iter().map(|difference| difference.subject);
    assert!(subjects.any(|it| it == subject), "{:#?}", evidence.differences);
}

const EXCLUSION: Subject = Subject::Guarantee(Guarantee::MutualExclusion);

#[test]
fn a_wrong_renewal_interval_fails() {
    let pause_limit = Subject::Limit(Limit::PauseLimit);
    assert_detected("redisson", "renew_percent", json!(50), pause_limit);
    assert_detected("python-redis-lock", "renew_percent", json!(33), pause_limit);
}

#[test]
fn a_wrong_loss_notification_fails() {
    assert_detected("redis-py", "reports_loss", json!(true), EXCLUSION);
}

#[test]
fn wrong_persistence_fails_in_both_directions() {
    assert_detected("redis-py", "persist", json!("always"), EXCLUSION);
    assert_detected("redis-py-on-aof", "persist", json!("never"), EXCLUSION);
}

#[test]
fn a_wrong_default_lease_fails() {
    assert_detected("redsync", "lease", json!("10s"), Subject::Limit(Limit::TakeoverTime));
}

#[test]
fn a_recorded_cause_does_not_excuse_an_optimistic_difference() {
    let text = "[[pair]]\nproduct = 'redis-py'\nadapter = 'redis-py'\nserver = 'redis'\n\
                lease = '10s'\noptions = { defaults = true, plain = true }\n\
                settings = { persist = 'always' }\n\
                [[pair.difference]]\nsubjects = ['mutual-exclusion', 'no-lost-update']\ncause = 'Known.'";
    let evidence = compared(&Pair::parse_all("test", text).unwrap()[0], &records("redis-py"));
    for difference in &evidence.differences {
        assert_eq!(difference.cause.is_none(), difference.kind == DifferenceKind::Optimistic);
    }
    assert!(evidence.differences.iter().any(|it| it.kind == DifferenceKind::Optimistic));
    assert!(evidence.fails());
}

#[test]
fn inconclusive_and_outdated_runs_are_not_evidence() {
    let mut records = records("redis-py");
    for record in &mut records {
        match &*record.scenario {
            "long-job" => record.key = "outdated".to_owned(),
            "holder-crash" => record.observed.inconclusive = Some("it crashed".to_owned()),
            _ => {}
        }
    }
    let evidence = compared(&pair("redis-py"), &records);
    assert_eq!(evidence.missing, ["long-job", "holder-crash"]);
    assert_eq!(evidence.takeover_time, None);
    assert_eq!(compare(&pair("redisson"), &records), Ok(None));
}

#[test]
fn validation_needs_every_criterion() {
    let Status::Validated(valid) = status("redsync") else { panic!("{}", status("redsync")) };
    let changes: [fn(&mut Evidence); 3] = [
        |it| it.missing.push("long-job".to_owned()),
        |it| it.random.scenarios = 0,
        |it| it.random.agreed = it.random.verdicts * 8 / 10,
    ];
    for change in changes {
        let mut evidence = valid.clone();
        change(&mut evidence);
        assert!(!evidence.validates());
    }
    assert_eq!(status("redis-py-on-elasticache"), Status::Documented);
}

#[test]
fn a_small_sample_is_shown_with_its_size() {
    let mut evidence = status("redsync").evidence().expect("it was compared").clone();
    evidence.random.scenarios = 99;
    let status = Status::of(&evidence);
    assert!(!status.is_validated());
    assert_eq!(status.label(), "agrees in only 99 random scenarios");
    assert!(status.to_string().ends_with("in only 99 random scenarios"), "{status}");
}

#[test]
fn every_pair_has_results_and_valid_scenarios() {
    let pairs = Pair::built_in();
    assert_eq!(pairs.len(), results().len());
    for pair in &pairs {
        assert!(status(&pair.product).evidence().is_some(), "{}", pair.product);
        for case in Case::standard(pair).into_iter().chain((1..=40).map(|n| Case::random(pair, n)))
        {
            assert_eq!(case.scenario(pair).name, case.name);
        }
    }
}
