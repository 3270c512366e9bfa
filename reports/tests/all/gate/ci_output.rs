//! What a CI system shows: JUnit and Markdown from `compare` and `gate`, and `--require`.

use crate::program::{locklab_in, stderr, stdout};
use tempfile::TempDir;

/// The holder pauses for longer than its lease, and the storage checks no tokens.
const BILLING: &str = r#"
name = "billing"
clients = 3
fencing = "none"
heal_at = "90s"

[lock]
lease = "30s"

[[fault]]
when = { event = "checked", nth = 2 }
pause = { target = "holder", for = "40s" }
"#;

const COMPARE: &str = "compare --protocol ttl --scenario billing.toml --seeds 2";
const FILES: &str = "--junit j.xml --markdown c.md";
const LOST: &str = "updates were lost in 2 runs";

struct Project(TempDir);

impl Project {
    fn new(scenario: &str) -> Self {
        let project = Self(tempfile::tempdir().expect("a temporary directory"));
        project.write(scenario);
        project
    }

    fn with_baseline(scenario: &str) -> Self {
        let project = Self::new(scenario);
        locklab_in(
            project.0.path(),
            &Vec::from_iter(format!("{COMPARE} --json r.json").split(' ')),
        );
        project.run(0, "gate --baseline b.json --report r.json --update");
        project
    }

    fn write(&self, scenario: &str) {
        std::fs::write(self.0.path().join("billing.toml"), scenario).expect("writable");
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.path().join(file)).expect("it was written")
    }

    /// Runs a command that must exit with `code`, and returns all of its output.
    #[track_caller]
    fn run(&self, code: i32, command: &str) -> String {
        let output = locklab_in(self.0.path(), &Vec::from_iter(command.split(' ')));
        let text = stdout(&output) + &stderr(&output);
        assert_eq!(output.status.code(), Some(code), "{command}: {text}");
        text
    }

    fn headline(&self) -> String {
        self.read("c.md").lines().next().expect("a heading").to_owned()
    }

    fn failures(&self) -> usize {
        self.read("j.xml").matches("<failure").count()
    }

    #[track_caller]
    fn assert_passes_with_lost_updates(&self) {
        let headline = self.headline();
        assert!(headline.starts_with("## \u{26a0}") && headline.contains(LOST), "{headline}");
        assert_eq!(self.failures(), 0);
        let xml = self.read("j.xml");
        let case = xml.split("<testcase ").find(|case| case.starts_with("name=\"no-lost-update\""));
        assert!(
            case.expect("a case").contains("<skipped message=\"expected violation in 2 of 2"),
            "{xml}"
        );
    }
}

fn short_pause() -> String {
    BILLING.replace("40s", "1s")
}

#[test]
fn no_summary_shows_plain_success_above_a_lost_update() {
    let project = Project::with_baseline(BILLING);
    let text = project.run(0, &format!("{COMPARE} {FILES} --html p.html"));
    project.assert_passes_with_lost_updates();
    assert!(text.contains(LOST) && !text.contains("all results are as expected"), "{text}");
    let page = project.read("p.html");
    assert!(page.contains(LOST) && !page.contains("All results are as expected"));

    assert!(project.run(0, &format!("gate --baseline b.json {FILES}")).contains(LOST));
    project.assert_passes_with_lost_updates();
}

#[test]
fn the_files_of_the_gate_carry_its_verdict() {
    let project = Project::with_baseline(&short_pause());
    project.run(0, &format!("gate --baseline b.json {FILES}"));
    assert_eq!(
        (project.headline().as_str(), project.failures()),
        ("## \u{2705} Locklab: the gate is green", 0)
    );

    project.write(BILLING);
    project.run(0, &format!("{COMPARE} --json r.json"));
    let text = project.run(1, &format!("gate --baseline b.json --report r.json {FILES}"));
    assert_eq!(project.headline(), "## \u{274c} Locklab: the gate is RED");
    assert!(
        project.failures() > 1 && text.contains(&format!(" {} regressions", project.failures())),
        "{text}"
    );
    for file in ["j.xml", "c.md"].map(|file| project.read(file)) {
        assert!(file.contains("no-lost-update: held 2/2 -&gt; broken 2/2"), "{file}");
        assert!(file.contains("run billing.toml --protocol ttl --seed 1"), "{file}");
    }
}

#[test]
fn a_missing_scenario_is_a_junit_failure() {
    let project = Project::with_baseline(BILLING);
    std::fs::remove_file(project.0.path().join("billing.toml")).expect("it exists");
    project.run(1, &format!("gate --baseline b.json {FILES}"));
    assert_eq!(project.failures(), 1);
}

#[test]
fn the_gate_does_not_overwrite_its_inputs() {
    let project = Project::with_baseline(BILLING);
    let before = ["b.json", "r.json"].map(|file| project.read(file));
    project.run(2, "gate --baseline b.json --junit b.json");
    project.run(2, "gate --baseline b.json --report r.json --markdown r.json");
    assert_eq!(["b.json", "r.json"].map(|file| project.read(file)), before);
}

#[test]
fn a_required_guarantee_must_hold() {
    let project = Project::with_baseline(BILLING);
    for command in [COMPARE, "run billing.toml ttl", "gate --baseline b.json"] {
        project.run(0, &format!("{command} --require token-order"));
        project.run(1, &format!("{command} --require token-order,no-lost-update"));
        project.run(2, &format!("{command} --require no-lost-updates"));
    }
    project.run(1, &format!("{COMPARE} --require no-lost-update --hold 1s {FILES}"));
    assert_eq!(project.failures(), 1);
    // The option overrides a built-in scenario that expects the violation.
    project.run(1, "run gc-pause-past-lease ttl --require mutual-exclusion");
}

#[test]
fn a_required_guarantee_that_is_never_exercised_does_not_pass() {
    let project = Project::with_baseline(BILLING);
    project.run(3, &format!("{COMPARE} --require deadlock-free"));
    project.run(1, "gate --baseline b.json --require deadlock-free");
}

#[test]
fn a_scenario_file_can_require_a_guarantee() {
    let required = format!("require = [\"no-lost-update\"]{BILLING}");
    let project = Project::with_baseline(&required);
    project.run(1, COMPARE);
    project.run(0, &format!("{COMPARE} --pause 1s"));
    let text = project.run(1, "gate --baseline b.json");
    assert!(text.contains("required -> broken 2/2") && !text.contains("--update"), "{text}");

    project.write(&format!("{required}[expect.ttl]\nno-lost-update = \"broken\"\n"));
    project.run(0, COMPARE);
    project.write(&required.replace("lost-update", "lost-updates"));
    assert!(project.run(2, COMPARE).contains("did you mean `no-lost-update`"));
}
