//! Stored findings of `locklab test`, and the files that describe their programs, keep their values.

#![cfg(unix)]

use crate::{
    FOURTH, SECOND, THIRD, all_entries, assert_keeps_values, entries, fixture, json, read,
};
use locklab_real::application_test::ApplicationArtifact;
use locklab_real::library_test::TestArtifact;
use locklab_real::{Adapter, Recipe};
use locklab_scenarios::any_lock::Programs;
use serde_json::{Value, json};
use std::path::PathBuf;

/// The findings and scripted cases that have this file. There is at least one.
fn directories_with(file: &str) -> Vec<PathBuf> {
    let mut directories = [all_entries("findings"), all_entries("scripted")].concat();
    directories.retain(|directory| directory.join(file).exists());
    assert!(!directories.is_empty(), "no finding has {file}");
    directories
}

/// The third release also wrote the keys of a case that have their default values.
fn omit_defaults(case: &mut Value) {
    let defaults = json!({
        "jitter": false, "shared": false, "holder": 0, "mode": "write", "skips_last_check": false,
        "faults": [],
    });
    let omit = |object: &mut Value| {
        object.as_object_mut().expect("an object").retain(|key, value| defaults[key] != *value);
    };
    omit(case);
    case["sessions"].as_array_mut().expect("the sessions").iter_mut().for_each(omit);
}

#[test]
fn the_cases_of_libraries_keep_their_values() {
    for directory in directories_with("case.json") {
        let name = directory.display().to_string();
        let opened = json!(TestArtifact::load(&directory).expect(&name).expect("a case"));
        let mut stored = json(directory.join("case.json"));
        if directory.starts_with(fixture(THIRD, "")) {
            omit_defaults(&mut stored["case"]);
        }
        assert_keeps_values(&name, &stored, &opened);

        let file = directory.join("scenario.toml");
        if file.exists() {
            let scripted =
                TestArtifact::from_scenario(&read(file)).expect("it is scripted").expect(&name);
            for key in ["case", "options"] {
                assert_eq!(json!(scripted)[key], opened[key], "{name}");
            }
        }
    }
}

#[test]
fn the_cases_of_applications_keep_their_values() {
    for directory in directories_with("application-case.json") {
        let name = directory.display().to_string();
        let opened = json!(ApplicationArtifact::load(&directory).expect(&name));
        assert_keeps_values(&name, &json(directory.join("application-case.json")), &opened);
    }
}

#[test]
fn recorded_programs_keep_their_values() {
    for directory in directories_with("programs.json") {
        let name = directory.display().to_string();
        let opened = json!(Programs::load(&directory).expect(&name).expect("programs"));
        assert_keeps_values(&name, &json(directory.join("programs.json")), &opened);
    }
}

#[test]
fn adapter_descriptions_and_server_recipes_open() {
    let (mut adapters, mut recipes) = (0, 0);
    let both = |path| [SECOND, THIRD].map(|release| entries(fixture(release, path))).concat();
    // The toy lock names its servers by a relative path; `replays` runs it.
    for directory in both("adapters").into_iter().filter(|it| !it.ends_with("toy-lock")) {
        if directory.join("adapter.toml").exists() {
            let adapter = Adapter::load(&directory, &[]).expect("an adapter description");
            assert!(directory.ends_with(&adapter.about.name) && !adapter.about.servers.is_empty());
            adapters += 1;
        }
    }
    for file in both("servers") {
        let recipe = Recipe::load(&file).expect("a server recipe");
        assert!(file.ends_with(format!("{}.toml", recipe.name)) && !recipe.processes.is_empty());
        recipes += 1;
    }
    assert_eq!((adapters, recipes), (19, 16));
}

#[test]
fn the_keys_of_adapters_and_servers_are_read() {
    let file = |name| fixture(FOURTH, "toy-lock").join(name);
    let options = |name| Adapter::load(&file(name), &[]).expect(name).about.options;
    assert_eq!(options("adapter.toml")["entry_point"], "explicit");
    assert_eq!(
        options("lacking.toml")["lacks"],
        json!(["check", "timed-acquire", "lease-setting"])
    );
    for name in ["servers.toml", "three.toml"] {
        let recipe = Recipe::load(&file(name)).expect(name);
        assert_eq!(recipe.processes[0].start[2], file("server.py").display().to_string());
    }
}
