//! Bad settings, impossible deployments and keys without an effect.

use super::*;

#[test]
fn bad_input_gets_its_cause_and_exit_code_2() {
    let project = Project::new()
        .with(
            "fault.toml",
            "name = 'f'\n[[fault]]\nwhen = '1s'\ncrash = { target = 'region eruope' }",
        )
        .with("typo.toml", "\n[workload]\nhodl = '1s'")
        .with("leader.toml", "[lock.raft]\nfirst_leader = 5");
    for (line, message) in [
        ("compare raft:server=3", "did you mean `servers`"),
        ("compare raft:servers=2", "less than 3, which tolerates no server failure"),
        ("compare raft:servers=many", "an integer from 3 to 99"),
        ("compare ttl:servers=3", "fixed number of servers"),
        ("compare ttl:persist=yes", "\"always\""),
        ("compare ttl:lease=30", "must be a duration"),
        ("compare ttl:lease", "LOCK:KEY=VALUE"),
        ("compare ttl:lease=1s,lease=2s", "set twice"),
        ("compare raft:heartbeat=1s", "at least five times `heartbeat`"),
        ("compare raft:servers=3 --system leader.toml", "is not one of the 3 servers"),
        ("compare ttl --lease 0s", "from 1ms to 365days"),
        ("compare ttl --system fault.toml", "cannot have faults"),
        ("lease --system typo.toml", "typo.toml:3"),
        ("choose --system missing.toml", "cannot be read"),
        ("compare raft --servers-in mars", "also pass `--rtt`"),
        ("run fault.toml raft", "has no regions"),
        ("run fault.toml raft --servers-in europe", "did you mean `europe`"),
        ("run region-lost raft", "needs several regions"),
        ("compare ttl --vary lease=5s", "2 to 12 different values"),
        ("compare ttl --vary laese=5s,6s", "did you mean `lease`"),
        ("compare ttl --vary rtt=1ms,2ms --rtt 3ms", "remove one of them"),
        ("compare --vary lease=5s,6s", "name one to eight locks"),
        ("lease ttl:lease=5s --leases 6s", "remove one of them"),
        ("load ttl --pause 1s", "injects no faults"),
        ("check raft:servers=3", "cannot use the settings"),
    ] {
        let output = project.run(line);
        assert!(
            output.status.code() == Some(2) && stderr(&output).contains(message),
            "{line}: {}",
            stderr(&output)
        );
    }
}

#[test]
fn each_command_names_the_keys_that_it_cannot_use() {
    let file = "clients = 4\nheal_at = '40s'\nsync_time = '2ms'\nworkload.think = '1s'\nnetwork.loss_percent = 1";
    let project = Project::new().with("s.toml", file);
    let ignored_lines = |command: &str| {
        let warnings = stderr(&project.run(&format!("{command} --system s.toml")));
        Vec::from_iter(
            (1..=5).filter(|line| warnings.contains(&format!("warning: s.toml:{line}: `"))),
        )
    };
    assert_eq!(ignored_lines("run calm ttl"), [2]);
    assert_eq!(ignored_lines("load ttl --rate 10"), [2, 4]);
    assert_eq!(ignored_lines("compare ttl --seeds 1"), [1, 2, 4]);
    assert_eq!(ignored_lines("lease"), [1, 2, 4]);
    let output = project.run("compare ttl --scenario calm --system s.toml --format json");
    assert_eq!(output.status.code(), Some(3), "`heal_at` was not applied");
    assert_eq!(Report::from_json(&stdout(&output)).unwrap().scenarios[0].clients, 4);
}
