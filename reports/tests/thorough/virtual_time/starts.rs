//! How often `locklab test` starts and warms up the programs of a library.

use super::Project;

/// Runs a test whose adapters run `first`, and returns the requests that they have received.
fn requests(first: &str) -> String {
    let project = Project::new(&format!("{first}; echo start >> log; tee -a log | $0 adapter"));
    let servers = format!("real_paths = ['small']\n{}", project.read("servers.toml"));
    project.write("servers.toml", &servers);
    project.write("small/libjvm.so", "");
    project.run("test small --runs 1 --jobs 1 --time 10m", 3);
    project.read("small/log")
}

#[test]
fn each_adapter_starts_once_before_the_first_case() {
    let log = requests("true");
    assert_eq!(log.lines().filter(|line| *line == "start").count(), 4);
}

#[test]
fn only_a_jvm_is_warmed_up_for_long() {
    let uses = |first| {
        let log = requests(first);
        log.lines().filter(|line| line.contains("release") && line.contains("L2")).count()
    };
    assert_eq!(uses("cat libjvm.so"), uses("true") + 4 * 25);
}
