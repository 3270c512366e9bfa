//! `--option`, `--jobs` and `--lease` mean the same in every command.

use crate::program::{locklab, locklab_in, stderr, stdout};

#[test]
fn every_command_that_runs_an_adapter_has_them() {
    for (command, flags) in [
        ("run,compare,search,real,test", "--option --jobs --lease"),
        ("gate", "--option --jobs"),
        ("adapter check", "--option --lease"),
        ("replay,shrink", "--option"),
    ] {
        for command in command.split(',') {
            let help = stdout(&locklab(&Vec::from_iter(command.split(' ').chain(["--help"]))));
            for flag in flags.split(' ') {
                assert!(help.contains(&format!("{flag} <")), "`{command}` lacks {flag}");
            }
        }
    }
}

#[test]
fn one_that_can_have_no_effect_is_rejected() {
    let directory = tempfile::tempdir().unwrap();
    for (command, message) in [
        ("run calm ttl --option a=1", "none is selected"),
        ("compare ttl --option a=1", "none is selected"),
        ("search ticket --lease 2s --runs 1", "`--lease` has no effect"),
        ("search ttl --lease 9000h --runs 1", "with `--lease"),
    ] {
        let output = locklab_in(directory.path(), &Vec::from_iter(command.split(' ')));
        assert_eq!(output.status.code(), Some(2), "{command}: {}", stderr(&output));
        assert!(stderr(&output).contains(message), "{command}: {}", stderr(&output));
    }
}

#[test]
fn a_search_with_a_lease_generates_no_other_and_lets_it_expire() {
    let lease = std::time::Duration::from_secs(45);
    let registry = locklab::Registry::builtin().searched_with_lease(Some(lease));
    let entry = registry.entry("ttl").unwrap();
    let all = Vec::from_iter((0..30).map(|seed| locklab_scenarios::search::generate(entry, seed)));
    for scenario in &all {
        // A search also tries the setting with which the lock has no lease.
        assert!(scenario.lock.lease().is_none_or(|it| it == lease), "{}", scenario.name);
    }
    assert!(
        all.iter()
            .filter(|scenario| scenario.lock.lease().is_some_and(|it| it < scenario.heal_at))
            .count()
            > all.len() / 2
    );
}
