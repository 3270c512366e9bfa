//! Common mistakes get a message that names the fix.

use crate::program::{locklab_in, stderr};
use std::path::Path;

/// Returns a description of the failure, unless the command exits with 2 and prints `message`.
fn mismatch(directory: &Path, line: &str, message: &str) -> Option<String> {
    let output = locklab_in(directory, &line.split(' ').collect::<Vec<_>>());
    let (code, error) = (output.status.code(), stderr(&output));
    (code != Some(2) || !error.contains(message))
        .then(|| format!("`{line}` exited with {code:?} and printed {error:?}, not {message:?}"))
}

fn assert_all(directory: &Path, cases: &[(&str, &str)]) {
    let failures = cases.iter().filter_map(|(line, message)| mismatch(directory, line, message));
    let failures: Vec<String> = failures.collect();
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn mistakes_in_a_scenario_file() {
    let fault = |lines: &str| format!("[[fault]]\nwhen = \"5s\"\n{lines}");
    let pause = "pause = { target = \"holder\" }";
    let cases: [(&str, &str); 26] = [
        ("fencing = none", "2: text needs quotes: \"none\""),
        ("fencing = off # comment", "2: text needs quotes: \"off\""),
        ("protocols = [ttl]", "2: text needs quotes: \"ttl\""),
        (&fault("pause = { target = \"holder\", for = 15s }"), "4: text needs quotes: \"15s\""),
        ("about = “x”", "2: text needs straight quotes: \"x\""),
        ("about: x", "2: invalid TOML: expected `key = value`"),
        ("name = \"y\"", "2: duplicate key `name`"),
        (&format!("[fault]\n{pause}"), "2: write `[[fault]]`, with double brackets"),
        (&fault("crash = \"15s\""), "4: `crash` must be a table of settings, as in"),
        ("lock = \"ttl\"", "2: `[lock]` is a table of settings; name the lock"),
        ("[expect]\nprogress = \"broken\"", "3: expectations are per lock"),
        ("sometimes = [\"granted\"]", "2: `sometimes` must be a table; list goals"),
        ("goals = [\"granted\"]", "2: unknown key `goals`; list goals under `[sometimes]`"),
        ("clients = \"3\"", "2: `clients` must be a non-negative integer"),
        ("protocols = \"ttl\"", "2: `protocols` must be a list"),
        ("workload = 3", "2: `workload` must be a table"),
        (&fault(&format!("{pause}\nfencing = \"none\"")), "5: `fencing` is a top-level key"),
        ("[lock]\nclients = 2", "3: `clients` is a top-level key"),
        ("[expect.ttl]\nfencing = \"none\"", "3: `fencing` is a top-level key"),
        ("lease = \"5s\"", "2: `lease` belongs under `[lock]`"),
        ("[client.1]\nlease = \"5s\"", "3: `lease` belongs under `[client.1.lock]`"),
        ("hold = \"1s\"", "2: `hold` belongs under `[workload]`"),
        ("loss_percent = 1", "2: `loss_percent` belongs under `[network]`"),
        (&fault("pause = { clients = 1 }"), "4: unknown key `clients`"),
        (&format!("[[fault]]\nwhen = \"checked\"\n{pause}"), "3: `checked` is an event; write"),
        (
            &fault("crash = { target = \"leader\", disk = \"lost\" }"),
            "4: unknown value `lost` for `disk`",
        ),
    ];
    let directory = tempfile::tempdir().expect("a directory");
    let failures = cases.iter().filter_map(|(text, message)| {
        let text = format!("name = \"x\"\n{text}\n");
        std::fs::write(directory.path().join("x.toml"), text).expect("written");
        mismatch(directory.path(), "run x.toml ttl", &format!("error: x.toml:{message}"))
    });
    let failures: Vec<String> = failures.collect();
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn mistakes_in_the_arguments() {
    let directory = tempfile::tempdir().expect("a directory");
    std::fs::write(directory.path().join("mine.toml"), "name = \"mine\"").expect("written");
    let cases = [
        ("compare calm", "`calm` is a scenario, not a lock"),
        ("check calm", "`calm` is a scenario, not a lock"),
        ("compare --protocol ttl,raft", "`locklab compare ttl raft`"),
        ("run calm ttl,raft", "`locklab compare ttl raft`"),
        ("run mine ttl", "did you mean the file `mine.toml`?"),
        ("run xyzzy-plugh ttl", "or a name from `locklab list scenarios`\n"),
        ("compare --scenario calm,failover", "repeat `--scenario` for each"),
        ("run ttl", "the scenario is missing: `locklab run SCENARIO ttl`"),
        ("run calm --lock ttl", "pass LOCK without `--lock`: `locklab run SCENARIO LOCK`"),
        ("run --scenario calm ttl", "pass SCENARIO without `--scenario`"),
        ("load --protocol ttl", "pass LOCK without `--protocol`: `locklab load LOCK`"),
        ("run calm ttl --protocol raft", "the lock was given twice"),
        ("run calm ttl --seed -1", "`--seed` must not be negative"),
        ("run calm ttl --lease -15s", "`--lease` must not be negative"),
        ("run calm ttl --seed abc", "expected a whole number\n"),
        ("choose --replicas maybe", "expected `yes` or `no`"),
        ("compare --seeds 4 --shard 2/2", "`--shard` requires `--json FILE`"),
        ("run calm ttl --guarantee=progress", "`--guarantee` requires `--seeds N`"),
        ("check --seed 2", "`--seed` requires `--walk TIME` or `--walks N`"),
        ("load --over-time", "`--over-time` requires `--rate PER_SECOND`"),
        ("run calm ttl --server redis", "`--server` requires `--adapter NAME_OR_PATH`"),
        ("compare ttl --scenario reentrant", "scenario `reentrant` does not apply to `ttl`"),
        ("check theorm", "did you mean `theorem`?"),
        ("rnu", "did you mean `run`?"),
        ("man rn", "did you mean `run`?"),
    ];
    assert_all(directory.path(), &cases);
    assert_eq!(locklab_in(directory.path(), &["help", "--help"]).status.code(), Some(0));
}

#[test]
fn missing_files_and_files_of_the_wrong_kind() {
    let directory = tempfile::tempdir().expect("a directory");
    std::fs::write(directory.path().join("empty"), "\n").expect("written");
    let shard = "compare ttl --scenario calm --seeds 3 --shard 1/2 --json part.json";
    locklab_in(directory.path(), &shard.split(' ').collect::<Vec<_>>());
    let cases = [
        ("report empty", "`empty` is not a report: it is empty"),
        ("judge empty", "`empty` is not a history: it is empty"),
        ("gate --baseline part.json", "is not a baseline: it is a comparison report"),
        ("load ttl --baseline part.json", "is not a load report: it is a comparison report"),
        ("gate --baseline none.json", "help: add `--update` to create it"),
        ("report none.json", "No such file or directory\n"),
        ("run calm ttl --html empty/a.html", "cannot write `empty/a.html`"),
        ("merge part.json -o all.json", "shard 2/2 is missing"),
        ("merge part.json part.json -o all.json", "`part.json` was given twice"),
    ];
    assert_all(directory.path(), &cases);
}
