//! The words for limits, shared by terminal and HTML output.

use locklab_limits::advice::{
    FaultOutcome, LockLimits, Safety, TokenKind, UNKNOWN, shortest_fault_ms,
};
use locklab_limits::limits::measured;
use locklab_limits::wording::{duration, list};
use locklab_text::terminal::TextStyle;
use std::collections::BTreeSet;

/// The column headings for [`cells`].
pub(crate) const HEADINGS: [&str; 7] =
    ["Timeout", "Longest pause", "Takeover", "Restart", "Failover", "Partition", "Fencing"];

/// What each column means.
pub(crate) const LEGEND: [(&str, &str); 4] = [
    (
        "Longest pause",
        "No violation was found with pauses up to this length. A write that is delayed in the \
         network, as when the holder is cut off from the storage, counts as a pause.",
    ),
    ("Takeover", "The time from the failure of the holder's machine to the next grant."),
    (
        "Restart, failover, partition",
        "Unsafe means two holders or a lost update at some timing. A time is the shortest fault that \
         can cause this according to a run or the design; it is not a firm limit. \"None found\" means no violation found, \
         which is no proof. Single servers get a replica for the failover. The partition cuts the \
         holder off from the lock servers, and perhaps from the storage.",
    ),
    (
        "Fencing",
        "Whether the storage can reject a former holder: by a token, or because the data is in \
         the lock's own database. Unsafe means that a fault loses an update despite the token.",
    ),
];

/// The assumptions of every limit.
pub(crate) const ASSUMPTIONS: &str = "Each result assumes one fault at a time, no clock jumps, \
    intact disks and no operator interference.";

/// The condition of every answer without fencing.
pub(crate) const DELAYED_WRITES: &str = "A write that is delayed or retried in the network, as \
    when the holder is cut off from the storage, counts as a pause.";

/// The headings of the groups that [`evidence_group`] selects.
pub(crate) const EVIDENCE_GROUPS: [&str; 3] =
    ["Measured on the real library", "Derived from its design", "Unknown"];

/// Returns the index of a lock's evidence in [`EVIDENCE_GROUPS`].
pub(crate) fn evidence_group(limits: &LockLimits) -> usize {
    match limits.validation.as_deref() {
        Some(label) if label.starts_with("measured") => 0,
        Some(UNKNOWN) => 2,
        _ => 1,
    }
}

/// Returns a lock's row of a table.
pub(crate) fn cells(limits: &LockLimits) -> [(TextStyle, String); 7] {
    let timeout = ["lease", "keepalive"].iter().find_map(|key| limits.timeouts_ms.get(*key));
    let marks = [(limits.lease_is_assumed, '*'), (limits.lease_is_fixed, '\u{2020}')];
    let marks: String =
        marks.into_iter().filter_map(|(applies, mark)| applies.then_some(mark)).collect();
    let was_observed = !limits.timeouts_ms.is_empty() || limits.fault_free == FaultOutcome::Safe;
    let takeover = match limits.takeover_ms {
        Some(time) => (TextStyle::Plain, duration(time)),
        None if was_observed => (TextStyle::Notable, "never".to_owned()),
        None => (TextStyle::Dim, "unknown".to_owned()),
    };
    let pause = match limits.pause {
        Safety::Safe { .. } => (TextStyle::Good, "no limit".to_owned()),
        Safety::SafeUpTo { pause_ms, .. } => (TextStyle::Plain, duration(pause_ms)),
        Safety::Unsafe { .. } => (TextStyle::Bad, "none".to_owned()),
        Safety::NotTested { .. } => (TextStyle::Dim, "unknown".to_owned()),
    };
    let timeout = timeout.map_or("none".to_owned(), |time| duration(*time) + &marks);
    let owned = |(style, text): (TextStyle, &str)| (style, text.to_owned());
    let [_, restart, failover, partition, _] =
        limits.outcomes().map(|(fault, result)| match shortest_fault_ms(limits, fault) {
            Some(size) => (TextStyle::Notable, format!("unsafe: {}", duration(size))),
            None => owned(outcome(result, limits.fenced)),
        });
    [
        (TextStyle::Plain, timeout),
        pause,
        takeover,
        restart,
        failover,
        partition,
        owned(fencing(limits)),
    ]
}

/// Only a fence is an argument that holds at any timing, so nothing else is called safe.
fn outcome(outcome: &FaultOutcome, fenced: bool) -> (TextStyle, &'static str) {
    match outcome {
        FaultOutcome::Safe if fenced => (TextStyle::Good, "safe"),
        FaultOutcome::Safe => (TextStyle::Plain, "none found"),
        FaultOutcome::Unsafe { .. } => (TextStyle::Bad, "unsafe"),
        FaultOutcome::NotTested { .. } => (TextStyle::Dim, "unknown"),
        FaultOutcome::NotApplicable => (TextStyle::Dim, "n/a"),
    }
}

fn fencing(limits: &LockLimits) -> (TextStyle, &'static str) {
    let with_fencing = limits.fenced.then(|| limits.safety()).or(limits.with_fencing.clone());
    match (limits.token, with_fencing) {
        (TokenKind::None, _) => (TextStyle::Dim, "none"),
        (TokenKind::Transaction, _) => (TextStyle::Plain, "same db"),
        (TokenKind::Token, Some(Safety::Unsafe { .. })) => (TextStyle::Bad, "unsafe"),
        (TokenKind::Token, Some(Safety::Safe { .. })) => (TextStyle::Good, "token"),
        (TokenKind::Token, _) => (TextStyle::Dim, "unknown"),
    }
}

/// States the timeouts, job lengths and faults that a table's columns omit.
pub(crate) fn conditions<'a>(locks: impl IntoIterator<Item = &'a LockLimits>) -> Vec<String> {
    let locks: Vec<&LockLimits> = locks.into_iter().collect();
    let mut notes = Vec::new();
    if locks.iter().any(|lock| lock.lease_is_assumed) {
        notes.push("* The product has no default lease; this one is assumed.".to_owned());
    }
    let longest_job = |is_fixed: bool| {
        let locks = locks.iter().filter(|lock| lock.lease_is_fixed == is_fixed && lock.job_ms > 0);
        locks.map(|lock| lock.job_ms).max().map(duration)
    };
    let (fixed, others) = (longest_job(true), longest_job(false));
    let jobs = if fixed.is_some() { "Other jobs" } else { "Jobs" };
    notes.extend(fixed.map(|job| {
        format!("\u{2020} The lease is not renewed; results hold for jobs of up to {job}.")
    }));
    notes.extend(others.map(|job| format!("{jobs} take up to {job}.")));
    if locks.iter().any(|lock| evidence_group(lock) == 0) {
        notes.push(
            "A measured cell shows the worst of the measurement, the simulation and the design. \
             Failovers are derived unless the measurement had several servers."
                .to_owned(),
        );
        let measured = locks
            .iter()
            .filter(|lock| evidence_group(lock) == 0)
            .filter_map(|lock| measured::of(&lock.lock));
        let versions: BTreeSet<&str> = measured.map(|found| &*found.library).collect();
        notes.push(format!("The measured versions are {}; others can differ.", list(versions)));
    }
    for lock in locks {
        for (key, name) in [("lock_delay", "a lock delay"), ("idle_timeout", "an idle timeout")] {
            let timeout = lock.timeouts_ms.get(key).map(|time| duration(*time));
            notes.extend(timeout.map(|time| format!("{} also has {name} of {time}.", lock.lock)));
        }
        if matches!(lock.rollout, FaultOutcome::Unsafe { .. }) {
            notes.push(format!("{} is also unsafe in a rollout.", lock.lock));
        }
    }
    notes
}
