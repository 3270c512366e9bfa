//! What a file leaves open. A verdict that depends on it is unknown.

use crate::details::{Kind, is_grant};
use crate::messages::Library;
use crate::recorded::RecordedHistory;
use crate::rows::unread::{ADVICE, Claim};
use crate::source::SourceOperation;
use crate::time::calendar::{hour_of, may_be_repeated};
use locklab_contract::contract::Guarantee;
use locklab_core::spec::Verdict;
use std::collections::BTreeMap;
use std::ops::Range;

const ALL: [Guarantee; 3] =
    [Guarantee::Linearizable, Guarantee::MutualExclusion, Guarantee::TokenOrder];
const LINEARIZABLE: &[Guarantee] = &[Guarantee::Linearizable];

struct Doubt {
    reason: String,
    /// True if a violation may have gone unnoticed.
    may_hide: bool,
    /// The guarantees whose violations it can explain, and the times of those violations.
    explains: (&'static [Guarantee], Range<i128>),
}

impl RecordedHistory {
    /// Makes each verdict unknown that the file does not prove.
    pub(crate) fn apply_doubts(&self, verdicts: &mut [(Guarantee, Verdict)]) {
        let doubts = [self.next_day(), self.summer_time(), self.leap_year(), self.only_grants()];
        let doubts =
            Vec::from_iter(self.unread_lines().into_iter().chain(doubts.into_iter().flatten()));
        let is_exercised = self.holders.locks().any(|lock| {
            let client = |row: Option<usize>| row.map(|row| self.row(row).process.client);
            client(lock.rows().next()) != client(lock.rows().next_back())
        });
        for (guarantee, verdict) in verdicts {
            let applies =
                |Doubt { may_hide, explains: (guarantees, times), .. }: &&Doubt| match verdict {
                    Verdict::Held => *may_hide,
                    Verdict::Broken { at, .. } => {
                        guarantees.contains(guarantee)
                            && self.file_time(*at).is_some_and(|time| times.contains(&time))
                    }
                    _ => false,
                };
            match (doubts.iter().find(applies), &*verdict) {
                (Some(doubt), Verdict::Broken { reason, .. }) => {
                    *verdict =
                        Verdict::Unknown { reason: format!("{}; as read, {reason}", doubt.reason) };
                }
                (Some(doubt), _) => *verdict = Verdict::Unknown { reason: doubt.reason.clone() },
                (None, Verdict::Held) if !is_exercised => {
                    *verdict = Verdict::not_exercised(
                        "no lock has two clients; join the logs of all clients, each under its own name",
                    );
                }
                (None, Verdict::Unknown { reason }) if let Some(unread) = self.unread.first() => {
                    let reason = format!("{reason}; line {} {ADVICE}", unread.line);
                    *verdict = Verdict::Unknown { reason };
                }
                (None, _) => {}
            }
        }
    }

    /// An unread grant can hide an overlap. An unread release makes the next grant look early, and
    /// both together can join two holds into one.
    fn unread_lines(&self) -> Vec<Doubt> {
        let about = |line: usize| match self.unread.len() {
            1 => format!("line {line} {ADVICE}"),
            count => format!("line {line} {ADVICE} ({count} such lines)"),
        };
        let hidden = self.unread.first().map(|first| Doubt {
            reason: about(first.line),
            may_hide: true,
            explains: (&[], 0..0),
        });
        let ends = self.unread.iter().filter(|it| it.claim != Claim::Holds);
        let end = ends.clone().min_by_key(|it| it.time);
        let is_pair = ends.count() > 0
            && self.unread.len() > 1
            && self.unread.iter().any(|it| it.claim != Claim::Stopped);
        let invented = end.map(|end| Doubt {
            reason: about(end.line),
            may_hide: false,
            explains: (&ALL[..1 + usize::from(is_pair)], end.time.unwrap_or(i128::MIN)..i128::MAX),
        });
        hidden.into_iter().chain(invented).collect()
    }

    /// A log level can hide releases, as python-redis-lock's `INFO` does. ShedLock has one level.
    fn only_grants(&self) -> Option<Doubt> {
        let mut rows = self.detailed_rows();
        let has_only_grants = rows.all(|(row, detail)| {
            detail.is_logged
                && detail.library != Some(Library::ShedLock)
                && (row.action.acquires() || detail.kind == Kind::Remark)
        });
        (has_only_grants && self.rows().any(|it| is_grant(&it))).then(|| Doubt {
            reason: "the log has only grants, so its level may hide the releases; log them too"
                .to_owned(),
            may_hide: false,
            explains: (LINEARIZABLE, i128::MIN..i128::MAX),
        })
    }

    /// The dates were read as those of a common year. In a leap year, a lease would have expired.
    fn leap_year(&self) -> Option<Doubt> {
        let march = self.start_of_march?;
        let lease = self.leases().max()?;
        Some(Doubt {
            reason:
                "the dates have no year, so a 29 February may lie between them; add the year, as \
                     `kubectl logs --timestamps` does"
                    .to_owned(),
            may_hide: false,
            explains: (LINEARIZABLE, march..march.saturating_add(lease)),
        })
    }

    /// Returns the first row whose time is before that of its client's previous row.
    fn step_back(
        &self,
        mut rows: impl Iterator<Item = SourceOperation>,
        counts: impl Fn(i128, i128) -> bool,
    ) -> Option<SourceOperation> {
        let mut previous = BTreeMap::new();
        rows.find(|row| {
            let to = row.call.time;
            let from = previous.insert(row.process, to);
            from.is_some_and(|from| from - to > self.allowance && counts(from, to))
        })
    }

    /// A log is written in order, so a time of day that goes back belongs to another day.
    fn next_day(&self) -> Option<Doubt> {
        let rows = self.detailed_rows();
        let rows = rows.take_while(|_| self.clock.is_time_of_day()).filter(|it| it.1.is_logged);
        let line = self.step_back(rows.map(|it| it.0), |_, _| true)?.call.line;
        let reason =
            format!("the times have no date, and line {line} may be from another day; add dates");
        Some(Doubt { reason, may_hide: true, explains: (&ALL, i128::MIN..i128::MAX) })
    }

    /// When summer time ends, local times repeat for an hour, so they do not order events.
    fn summer_time(&self) -> Option<Doubt> {
        let clock = Some(self.clock).filter(|clock| clock.is_local)?;
        let night = self.rows().filter(|it| may_be_repeated(it.call.time));
        let step_back = self.step_back(night.clone(), |from, to| hour_of(from) == hour_of(to));
        let repeated = night.filter(|it| clock.is_repeated(it.call.time));
        let first = repeated.clone().min_by_key(|it| it.call.time);
        let (row, end) = match step_back {
            Some(row) => (row, i128::MAX),
            None if has_shared_lock(repeated.clone()) => {
                (first?, hour_of(repeated.map(|it| it.call.time).max()?).end)
            }
            None => return None,
        };
        let reason = format!(
            "{} (line {}) may be in the hour that repeats when summer time ends; log UTC offsets, \
             or pass `--utc-offset` if the zone's offset did not change",
            clock.show(row.call.time),
            row.call.line
        );
        Some(Doubt { reason, may_hide: true, explains: (&ALL, hour_of(row.call.time).start..end) })
    }
}

/// Returns true if some lock has rows of two clients.
fn has_shared_lock(mut rows: impl Iterator<Item = SourceOperation>) -> bool {
    let mut first = BTreeMap::new();
    rows.any(|row| *first.entry(row.lock).or_insert(row.process.client) != row.process.client)
}
