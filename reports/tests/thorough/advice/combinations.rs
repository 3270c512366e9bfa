//! No combination of answers makes `choose` contradict itself.

use crate::program::{locklab, stdout};
use std::collections::BTreeSet;

const IMPACTS: [&str; 5] = [
    "waste",
    "damage",
    "damage --fence",
    "damage --same-database",
    "damage --fence --same-database",
];

fn choose(options: &str) -> String {
    stdout(&locklab(&["choose"].into_iter().chain(options.split(' ')).collect::<Vec<_>>()))
}

/// Returns the contradictions in an answer, and collects the command that it suggests.
fn contradictions(options: &str, suggested: &mut BTreeSet<String>) -> Vec<String> {
    let answer = choose(options);
    let text = answer.split_whitespace().collect::<Vec<_>>().join(" ");
    let rules = if answer.starts_with("Use ") {
        [
            (options.contains("damage") && text.contains("Unsafe"), "recommends an unsafe lock"),
            (
                !options.contains("--fence") && text.contains("Your storage rejects"),
                "assumes a fence",
            ),
        ]
    } else {
        let (_, command) = answer.rsplit_once(" choose ").expect("a rejection suggests a command");
        suggested.extend(command.lines().next().map(str::to_owned));
        let (reason, instead) = text.split_once("Instead:").expect("an alternative");
        let advises_row_lock = instead.contains("lock its row") || instead.contains("a row lock");
        let has_row_lock =
            options.contains("--same-database") && reason.contains("select-for-update");
        [
            (
                advises_row_lock && (has_row_lock || options.contains("leader")),
                "advises what it rejects",
            ),
            (
                options.contains("--fence") && instead.contains("Make the storage"),
                "ignores the fence",
            ),
        ]
    };
    let broken = rules.into_iter().filter(|(is_broken, _)| *is_broken);
    broken.map(|(_, what)| format!("`{options}` {what}: {text}")).collect()
}

fn check(products: &[&str], workloads: &[&str]) {
    let (mut problems, mut suggested) = (Vec::new(), BTreeSet::new());
    for product in products {
        for workload in workloads {
            for (impact, replicas) in IMPACTS.iter().flat_map(|it| [(it, "yes"), (it, "no")]) {
                let options = format!(
                    "--impact {impact} --workload {workload} --replicas {replicas} --have {product}"
                );
                problems.extend(contradictions(&options, &mut suggested));
            }
        }
    }
    let useless = suggested.iter().filter(|options| !choose(options).starts_with("Use "));
    problems.extend(useless.map(|options| format!("the suggested `{options}` finds no lock")));
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn the_advice_on_row_locks_is_consistent() {
    check(&["select-for-update"], &["short"]);
}

#[test]
#[ignore = "takes minutes; .ci/release runs it"]
fn every_combination_of_answers_is_consistent() {
    check(&["postgres", "redis", "etcd", "kubernetes"], &["short", "long", "scheduled", "leader"]);
}
