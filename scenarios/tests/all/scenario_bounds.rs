//! The bounds of the numbers and durations in a scenario file: each has some, and they are kept.

use super::scenario_files::{WHOLE, complaint};
use locklab_contract::text::parse_duration;
use locklab_scenarios::catalogue;
use locklab_scenarios::scenario::{DURATIONS, DurationBounds, Scenario, numbers};
use std::collections::BTreeSet;

/// A file in which the number with this path has this value.
fn with_number(path: &str, number: &str) -> String {
    let (table, key) = path.rsplit_once('.').unwrap_or(("", path));
    let number = format!("{key} = {number}");
    let fault = |kind: &str| format!("[[fault]]\nwhen = \"1s\"\n{kind}");
    match (table, key) {
        ("", "servers") => format!("protocols = [\"redlock\"]\n{number}"),
        ("", _) => number,
        ("workload" | "network", _) => format!("[{table}]\n{number}"),
        ("delay.log-normal", _) => {
            let delay = format!("log-normal = {{ median = \"1ms\", {number}, most = \"1s\" }}");
            format!("[network]\ndelay = {{ {delay} }}")
        }
        ("fault.when", _) => {
            let when = format!("when = {{ event = \"granted\", {number} }}");
            format!("[[fault]]\n{when}\npause = {{ target = \"holder\" }}")
        }
        ("fault.reorder", _) => fault(&format!("reorder = {{ {number}, by = \"1s\" }}")),
        ("fault.cancel", _) => fault(&format!("cancel = {{ target = \"clients\", {number} }}")),
        ("fault.clock-rate", _) => {
            fault(&format!("clock-rate = {{ target = \"servers\", {number} }}"))
        }
        _ => fault(&format!("{} = {{ {number} }}", &table["fault.".len()..])),
    }
}

/// Each number is refused where it stands, before anything is made of it.
#[test]
fn numbers_beyond_their_bounds_are_refused() {
    for bounds in numbers() {
        let (path, key, min, max) = (bounds.path, bounds.key(), bounds.min, bounds.max);
        let more = (max + 1).to_string();
        for beyond in [&more, "9223372036854775807", "-1", "99999999999999999999999"] {
            let text = with_number(path, beyond);
            let before = text.split(&format!("{key} = {beyond}")).next().unwrap_or_default();
            let line = 2 + before.matches('\n').count();
            let allowed = match (key.ends_with("percent"), min) {
                (true, 0) => "a percentage from 0 to".to_owned(),
                (true, _) => "a percentage above 0 and at most".to_owned(),
                (false, _) => format!("an integer from {min} to"),
            };
            let expected =
                format!("some.toml:{line}: `{key}` is {beyond}, but must be {allowed} {max}");
            assert_eq!(complaint(&text), expected);
        }
        if min > 0 {
            let text = with_number(path, &(min - 1).to_string());
            assert!(complaint(&text).contains(&format!("`{key}` is 0")), "{path}");
        }
    }
}

/// Notes the paths of all whole numbers in a table, but for the settings of locks.
fn whole_numbers(path: &str, value: &toml::Value, found: &mut BTreeSet<String>) {
    match value {
        toml::Value::Integer(_) => drop(found.insert(path.to_owned())),
        toml::Value::Array(list) => list.iter().for_each(|one| whole_numbers(path, one, found)),
        toml::Value::Table(table) => {
            for (key, value) in table.iter().filter(|(key, _)| !path.is_empty() || *key != "lock") {
                let path = if path.is_empty() { key.clone() } else { format!("{path}.{key}") };
                whole_numbers(&path, value, found);
            }
        }
        _ => {}
    }
}

/// The keys of one client are those of all, and the settings of its lock are bounded as those of every lock.
fn as_of_all(found: BTreeSet<String>) -> BTreeSet<String> {
    let of_all = |path: String| match path.strip_prefix("client.") {
        _ if path.contains(".lock.") => None,
        None => Some(path),
        Some(rest) => rest.split_once('.').map(|(_, key)| format!("workload.{key}")),
    };
    found.into_iter().filter_map(of_all).collect()
}

/// The catalogue has every kind of fault, and the file above every other key.
#[test]
fn every_number_of_the_format_has_bounds() {
    let mut found = BTreeSet::new();
    let written = catalogue::all().iter().map(Scenario::to_toml).collect::<Vec<String>>();
    let cancel = include_str!("../../catalogue-async/cancelled-releases.toml");
    for text in written.iter().map(String::as_str).chain([WHOLE, cancel]) {
        whole_numbers("", &toml::from_str(text).expect("TOML"), &mut found);
    }
    let found = as_of_all(found);
    let has = |path: &str, found: &str| found == path || found.ends_with(&format!(".{path}"));
    let unbounded: Vec<&String> = found
        .iter()
        // A link has the numbers of the network.
        .filter(|found| !numbers().any(|one| has(one.path, &found.replace(".link.", "."))))
        .collect();
    assert_eq!(unbounded, Vec::<&String>::new());
    let unknown = numbers().filter(|one| !found.iter().any(|found| has(one.path, found)));
    assert_eq!(unknown.collect::<Vec<_>>(), []);
}

/// Notes the paths of all durations in a table, but for the settings of locks. A distribution counts as
/// one, and so do the ends of a span.
fn durations(path: &str, value: &toml::Value, found: &mut BTreeSet<String>) {
    const WITHIN: [&str; 7] =
        ["min", "max", "uniform", "exponential", "log-normal", "mean", "median"];
    match value {
        toml::Value::String(text) if parse_duration(text).is_ok() => {
            found.insert(path.to_owned());
        }
        toml::Value::Array(list) => list.iter().for_each(|one| durations(path, one, found)),
        toml::Value::Table(table) => {
            for (key, value) in table.iter().filter(|(key, _)| !path.is_empty() || *key != "lock") {
                let is_within = WITHIN.contains(&key.as_str());
                let path = match path {
                    "" => key.clone(),
                    path if is_within => path.to_owned(),
                    path => format!("{path}.{key}"),
                };
                durations(&path, value, found);
            }
        }
        _ => {}
    }
}

#[test]
fn every_duration_of_the_format_has_bounds() {
    let mut found = BTreeSet::new();
    let written = catalogue::all().iter().map(Scenario::to_toml).collect::<Vec<String>>();
    for text in written.iter().map(String::as_str).chain([WHOLE]) {
        durations("", &toml::from_str(text).expect("TOML"), &mut found);
    }
    let found = as_of_all(found);
    let is_of = |bounds: &DurationBounds, found: &str| {
        let found = found.replace(".link.", ".").replace("when.time", "when");
        let (of, is): (Vec<&str>, Vec<&str>) =
            (bounds.path.split('.').collect(), found.split('.').collect());
        of.len() == is.len()
            && of.iter().zip(is).all(|(of, is)| *of == is || ["KIND", "PLACE"].contains(of))
    };
    let unbounded = found.iter().filter(|found| !DURATIONS.iter().any(|one| is_of(one, found)));
    assert_eq!(unbounded.collect::<Vec<_>>(), Vec::<&String>::new());
    let unknown = DURATIONS.iter().filter(|one| !found.iter().any(|found| is_of(one, found)));
    assert_eq!(unknown.collect::<Vec<_>>(), Vec::<&DurationBounds>::new());
}

/// The bounds that are shown are those that are kept.
#[test]
fn durations_beyond_their_bounds_are_refused() {
    for DurationBounds { path, min, max, .. } in DURATIONS {
        let (table, key) = path.rsplit_once('.').unwrap_or(("", path));
        if table.starts_with("fault") || path == "fault.when" {
            continue;
        }
        let with = |value: &str| match table {
            "" => format!("{key} = \"{value}\""),
            _ => format!("[{table}]\n{key} = \"{value}\""),
        };
        let line = if table.is_empty() { 2 } else { 3 };
        let expected = format!(
            "some.toml:{line}: the duration `36501days` exceeds the maximum of {max} (100 years)"
        );
        assert_eq!(complaint(&with("36501days")), expected);
        if min != "0s" {
            assert!(complaint(&with("0s")).starts_with("some.toml:"), "{path}");
        }
    }
}

#[test]
fn fractional_percentages_are_bounded_and_survive_a_round_trip() {
    for bounds in numbers().filter(|bounds| bounds.key().ends_with("percent")) {
        let text = format!("name = \"some\"\n{}", with_number(bounds.path, "\"0.25%\""));
        let written = Scenario::from_toml("some.toml", &text).expect(bounds.path).to_toml();
        assert!(written.contains(&format!("{} = 0.25", bounds.key())), "{written}");
        assert_eq!(Scenario::from_toml("some.toml", &written).expect("valid").to_toml(), written);
        let beyond = format!("{}.5", bounds.max);
        assert!(complaint(&with_number(bounds.path, &beyond)).contains(&format!("is {beyond},")));
    }
}
