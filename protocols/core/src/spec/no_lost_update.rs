//! `no-lost-update`: every acknowledged read-modify-write is reflected in the final value.
//!
//! This is the data's viewpoint. A resource's version counts its writes. A write based on any
//! version other than the latest overwrites a value that its writer never read. A version that does
//! not increase means that the storage lost a write.
//!
//! The storage may crash after applying a write and before reporting it. If the restarted storage
//! has that write, the host must report it, so the monitor sees every write.

use super::at::At;
use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::table::Table;
use super::verdict::Verdict;
use locklab_contract::contract::{Event, Observation, StorageEvent, WorkEvent};
use locklab_contract::id::{LockId, Owner, Version};
use locklab_contract::time::Time;

/// Watches `no-lost-update`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct NoLostUpdate {
    broken: FirstViolation,
    resources: Table<Head>,
    /// Set once two owners wrote one resource.
    contended: bool,
}

/// The newest write of a resource.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
struct Head {
    version: Version,
    /// The writer and the time of the write; `None` before the first write.
    by: Option<(Owner, Time)>,
}

impl NoLostUpdate {
    fn written(&mut self, at: Time, lock: LockId, owner: Owner, based_on: Version, made: Version) {
        let head = self.resources.at(lock.index());
        let before = *head;
        *head = Head { version: made, by: Some((owner, at)) };
        self.contended |= before.by.is_some_and(|(writer, _)| writer != owner);
        if self.broken.is_set() {
            return;
        }
        let known = before.version.0;
        let (based_on, made) = (based_on.0, made.0);
        if made == known + 1 && based_on == known {
            return;
        }
        let made_by = describe(before.by, at);
        if made > known + 1 {
            self.broken.set(
                at,
                format!(
                    "{owner}'s write{at} created version {made} of {lock}'s data, which was at \
                     version {known}{made_by}: the storage applied a write that no client made",
                    at = At(at)
                ),
            );
        } else if made <= known {
            self.broken.set(
                at,
                format!(
                    "{owner}'s write{at} created version {made} of {lock}'s data, which had \
                     already reached version {known}{made_by}: the storage lost writes",
                    at = At(at)
                ),
            );
        } else {
            self.broken.set(
                at,
                format!(
                    "{owner} wrote {lock}'s data{at} based on version {based_on}, overwriting \
                     version {known}{made_by} without reading it",
                    at = At(at)
                ),
            );
        }
    }

    fn acknowledged(&mut self, at: Time, seen: &Observation, lock: LockId, version: Version) {
        let head = self.resources.at(lock.index());
        if version > head.version && !self.broken.is_set() {
            let (client, made, known) = (seen.node, version.0, head.version.0);
            self.broken.set(
                at,
                format!(
                    "{client} received an acknowledgement{at} for version {made} of {lock}'s \
                     data, which is at version {known}",
                    at = At(at)
                ),
            );
        }
    }
}

fn describe(writer: Option<(Owner, Time)>, now: Time) -> String {
    writer.map_or_else(String::new, |(owner, at)| {
        format!(" (by {owner}{at})", at = At(now).earlier(at))
    })
}

impl Watches for NoLostUpdate {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }
}

impl Monitor for NoLostUpdate {
    fn observe(&mut self, at: Time, seen: &Observation, _: &RunState) {
        match seen.event {
            Event::Storage(StorageEvent::Written { lock, owner, based_on, version, .. }) => {
                self.written(at, lock, owner, based_on, version)
            }
            Event::Work(WorkEvent::Acknowledged { lock, version }) => {
                self.acknowledged(at, seen, lock, version);
            }
            _ => {}
        }
    }

    fn is_broken(&self) -> bool {
        self.broken.is_set()
    }

    fn verdict(&self, _: Time, _: &RunState) -> Verdict {
        let idle = (!self.contended).then_some("fewer than two owners ever wrote the same data");
        self.broken.verdict_unless(idle)
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{History, is_idle};
    use super::*;
    use locklab_contract::contract::HostEvent;
    use locklab_contract::id::NodeId;

    #[test]
    fn a_write_on_an_old_version_breaks_it() {
        let history =
            History::new().at(11_000).writes(2, 1, 34, 0, 1).at(16_000).writes(1, 1, 33, 0, 2);
        assert_eq!(
            history.violation_of(NoLostUpdate::default()),
            "16.000 s: c1 wrote L1's data at 16.000 s based on version 0, overwriting version \
             1 (by c2 at 11.000 s) without reading it"
        );
    }

    #[test]
    fn a_storage_that_forgets_a_write_breaks_it() {
        let history =
            History::new().writes(1, 1, 1, 0, 1).writes(1, 1, 1, 1, 2).at(9).writes(2, 1, 2, 1, 2);
        assert_eq!(
            history.violation_of(NoLostUpdate::default()),
            "0.009 s: c2's write at 0.009 s created version 2 of L1's data, which had already \
             reached version 2 (by c1 at 0.000 s): the storage lost writes"
        );
    }

    #[test]
    fn an_acknowledged_write_that_is_not_there_breaks_it() {
        let history = History::new().writes(1, 1, 1, 0, 1).at(9).acknowledged(1, 1, 2);
        assert_eq!(
            history.violation_of(NoLostUpdate::default()),
            "0.009 s: c1 received an acknowledgement at 0.009 s for version 2 of L1's data, \
             which is at version 1"
        );
    }

    #[test]
    fn a_crash_excuses_no_write() {
        let crashed = || {
            let history = History::new().writes(1, 1, 1, 0, 1).writes(2, 1, 2, 1, 2);
            history.host(NodeId::Storage, HostEvent::Crashed).at(9)
        };
        let judge = |history: History| history.judge(NoLostUpdate::default());
        assert_eq!(judge(crashed().writes(1, 1, 3, 2, 3).acknowledged(1, 1, 3)), Verdict::Held);
        assert!(judge(crashed().acknowledged(1, 1, 3)).is_broken());
        let skipped = crashed().writes(1, 1, 3, 3, 4).violation_of(NoLostUpdate::default());
        assert!(skipped.ends_with("a write that no client made"), "{skipped}");
        assert!(judge(crashed().writes(1, 1, 3, 1, 2)).is_broken(), "one is forgotten");
    }

    #[test]
    fn writes_that_build_on_each_other_are_fine() {
        let history = History::new()
            .writes(1, 1, None, 0, 1)
            .writes(2, 1, None, 1, 2)
            .acknowledged(1, 1, 1)
            .acknowledged(2, 1, 2)
            .writes(1, 2, None, 0, 1)
            .writes(1, 1, None, 2, 3);
        assert_eq!(history.judge(NoLostUpdate::default()), Verdict::Held);
    }

    #[test]
    fn one_writer_a_resource_proves_nothing() {
        let history = History::new()
            .writes(1, 1, None, 0, 1)
            .writes(2, 2, None, 0, 1)
            .writes(1, 1, None, 1, 2);
        assert!(is_idle(&history.judge(NoLostUpdate::default())));
    }
}
