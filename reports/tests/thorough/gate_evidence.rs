//! The gate passes harmless changes and fails harmful ones, with the seeds of a default comparison.

use crate::program::{locklab_in, stderr, stdout};
use locklab_formats::gate::Baseline;
use locklab_formats::report::{Report, Seeds};
use std::process::Output;
use tempfile::TempDir;

const FAULTS: [(&str, &str); 3] = [
    ("holder", r#"crash = { target = "subject", for = "ever" }"#),
    ("power", r#"crash = { target = "servers", for = "1s", disk = "unsynced-lost" }"#),
    ("pause", r#"pause = { target = "subject", for = "12s" }"#),
];

/// A directory with a baseline of one lock. Its settings stand in for changes to its code.
struct Project(TempDir);

impl Project {
    fn with_report(lock: &str) -> Self {
        let project = Self(tempfile::tempdir().expect("a temporary directory"));
        project.configure("");
        let scenarios = FAULTS.map(|(name, _)| format!("--scenario {name}.toml")).join(" ");
        project.run(&format!("compare {lock} {scenarios} --seeds 3 --json r.json"));
        let report = Report::from_json(&project.read("r.json")).expect("a report");
        let report = Report { seeds: Seeds::while_in_doubt(1), ..report };
        std::fs::write(project.0.path().join("r.json"), report.to_json()).expect("writable");
        project
    }

    fn with_baseline(lock: &str) -> Self {
        let project = Self::with_report(lock);
        project.update();
        assert_eq!(project.baseline_runs(), [20; 3]);
        project
    }

    fn configure(&self, setting: &str) {
        for (name, fault) in FAULTS {
            let text = format!(
                "name = '{name}'\nheal_at = '15s'\nsettle = '16s'\nprogress_within = '15s'\n[lock]\n{setting}\n\
                 [[fault]]\nwhen = {{ event = 'granted', nth = 3 }}\n{fault}\n"
            );
            std::fs::write(self.0.path().join(format!("{name}.toml")), text).expect("writable");
        }
    }

    fn run(&self, command: &str) -> Output {
        locklab_in(self.0.path(), &Vec::from_iter(command.split(' ')))
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.0.path().join(file)).expect("readable")
    }

    fn update(&self) -> Output {
        self.run("gate --baseline b.json --report r.json --update")
    }

    fn baseline_runs(&self) -> Vec<u64> {
        let baseline = Baseline::from_json(&self.read("b.json")).expect("a baseline");
        baseline.pairs.iter().map(|pair| pair.runs).collect()
    }

    fn gate(&self, setting: &str, code: i32) -> String {
        self.configure(setting);
        let output = self.run("gate --baseline b.json");
        assert_eq!(
            output.status.code(),
            Some(code),
            "{setting}: {}{}",
            stdout(&output),
            stderr(&output)
        );
        stdout(&output)
    }
}

#[test]
fn harmless_changes_pass_and_a_doubled_takeover_time_fails() {
    for lock in ["ttl", "two-phase", "raft"] {
        let project = Project::with_baseline(lock);
        for setting in [
            "lease = '9800ms'",
            "lease = '9950ms'",
            "lease = '10200ms'",
            "acquire_timeout = '4100ms'",
        ] {
            assert!(!project.gate(setting, 0).contains("moved"));
        }
        let page = project.gate("lease = '20s'", 1);
        assert!(
            page.contains("WORSE       wait-p99") && page.contains("run holder.toml"),
            "{page}"
        );
    }
}

#[test]
fn a_removed_sync_fails_although_the_lock_withdraws_its_promise() {
    let page = Project::with_baseline("ttl").gate("persist = 'every-second'", 1);
    assert!(page.starts_with("Regressions\n\nttl in power\n  BREAKS"), "{page}");
}

#[test]
fn more_messages_fail() {
    let page = Project::with_baseline("two-phase").gate("participants = 5", 1);
    assert!(page.contains("WORSE       messages"), "{page}");
}

#[test]
fn a_report_of_other_code_gets_no_further_runs() {
    let project = Project::with_report("ttl");
    project.configure("retry_every = '70ms'");
    assert!(stderr(&project.update()).contains("cannot repeat the report's runs of 3"));
    assert_eq!(project.baseline_runs(), [3; 3]);
}
