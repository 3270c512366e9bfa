//! Runs in which a real library violates a guarantee that its profile keeps.
//!
//! Each is a scenario in `validation/counterexamples/`, or a trial that needs a rare seed. `run`
//! accepts both by name.

use super::measured::Violation;
use super::trial::Trial;
use locklab_scenarios::questions::Question;
use locklab_scenarios::scenario::Scenario;
use locklab_validation::counterexamples;

/// A known violation of a product's library.
#[derive(Clone, Copy, Debug)]
pub struct KnownViolation {
    /// The product. Its pair names the library that shows the violation.
    pub product: &'static str,
    /// The kind of fault.
    pub row: Question,
    /// The lease in milliseconds, if the product has one.
    pub lease_ms: Option<u64>,
    /// The name of the scenario, and its text unless it is a trial.
    file: (&'static str, &'static str),
    seed: u64,
    fault: &'static str,
    size_ms: u64,
    job_ms: u64,
}

/// All known violations.
pub const VIOLATIONS: [KnownViolation; 8] = [
    KnownViolation {
        product: "postgres",
        row: Question::HolderPartitioned,
        lease_ms: None,
        file: counterexamples::POSTGRES_PARTITION_AT_GRANT,
        seed: 1,
        fault: "a partition of 20 min swallows the acknowledgement of the grant",
        size_ms: 1_200_000,
        job_ms: 1_080_000,
    },
    KnownViolation {
        product: "kazoo",
        row: Question::ServerRestarts,
        lease_ms: Some(10_000),
        file: counterexamples::KAZOO_OUTAGE,
        seed: 1,
        fault: "the client sleeps through the end of a 35 s outage",
        size_ms: 35_000,
        job_ms: 80_000,
    },
    KnownViolation {
        product: "etcd-mutex",
        row: Question::HolderPartitioned,
        lease_ms: Some(60_000),
        file: counterexamples::ETCD_MUTEX_LATE_GRANT,
        seed: 2,
        fault: "a partition of 65 s holds back the grant",
        size_ms: 65_000,
        job_ms: 1_000,
    },
    KnownViolation {
        product: "etcd-mutex",
        row: Question::HolderPauses,
        lease_ms: Some(60_000),
        file: counterexamples::ETCD_MUTEX_SHORT_PAUSE,
        seed: 1,
        fault: "the holder pauses for 7 s before its first keep-alive",
        size_ms: 7_000,
        job_ms: 80_000,
    },
    KnownViolation {
        product: "client-go",
        row: Question::HolderPartitioned,
        lease_ms: Some(15_000),
        file: counterexamples::CLIENT_GO_LATE_ELECTION,
        seed: 2,
        fault: "a partition of 22 s holds back the result of the election",
        size_ms: 22_000,
        job_ms: 10_000,
    },
    KnownViolation {
        product: "redis-py",
        row: Question::HolderPartitioned,
        lease_ms: Some(10_000),
        file: counterexamples::REDIS_PY_LATE_GRANT,
        seed: 2,
        fault: "a partition of 4.8 s holds back the grant",
        size_ms: 4_800,
        job_ms: 6_000,
    },
    KnownViolation {
        product: "redsync",
        row: Question::ServerLost,
        lease_ms: Some(8_000),
        file: counterexamples::REDSYNC_ONE_SERVER_VANISHES,
        seed: 1,
        fault: "one server vanishes, and the acquire waits 5 s for it",
        size_ms: 0,
        job_ms: 4_000,
    },
    KnownViolation {
        product: "redisson",
        row: Question::HolderPauses,
        lease_ms: Some(30_000),
        file: (
            "limit-pause-19249-job-3600000-request-10063-late-34299-rival-5060-until-69519-lease-30000",
            "",
        ),
        seed: 6,
        fault: "the holder pauses for 19.2 s during its first renewal",
        size_ms: 19_249,
        job_ms: 69_519,
    },
];

impl KnownViolation {
    /// Returns the run that shows it.
    pub fn violation(&self) -> Violation {
        Violation {
            scenario: self.file.0.to_owned(),
            seed: self.seed,
            description: format!("two clients hold the lock when {}", self.fault),
            size_ms: self.size_ms,
            job_ms: self.job_ms,
        }
    }
}

/// Returns the scenario of the known violation with this name.
pub fn scenario(name: &str) -> Option<Scenario> {
    let (name, text) = VIOLATIONS.iter().find(|known| known.file.0 == name)?.file;
    Trial::find(name).map(|trial| trial.scenario()).or_else(|| Scenario::from_toml(name, text).ok())
}
