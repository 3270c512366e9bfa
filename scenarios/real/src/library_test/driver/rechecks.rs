//! Asks a holder about its lock from the moment that a rival is granted it, at growing intervals.
//! That finds even a short false claim, and measures a long one.

use super::Driver;
use crate::library_test::case::{Action, BRIEF, Phase, Ticks};
use crate::library_test::history::CallKind;
use locklab_contract::time::Time;

/// The first check follows the grant by more than the checker's resolution.
const FIRST_INTERVAL: Ticks = 2;

impl Driver<'_> {
    pub(super) fn schedule_recheck(&mut self, index: usize) {
        let Some(due) = self.next_recheck(index) else { return };
        let script = &mut self.actors[index].script;
        if script.front().is_some_and(|(next, _)| *next > due) {
            script.push_front((due, CallKind::Check));
        }
    }

    fn next_recheck(&self, index: usize) -> Option<Time> {
        let (actor, record, now) = (&self.actors[index], &self.history.records[index], self.now());
        // A check would end the silence of a library that owes its holder an event.
        let owes_event = self.profile.features.notifies && record.doubted.is_none();
        let is_working = actor.phase == Some(Phase::Hold) && record.reported_loss().is_none();
        (actor.session.rechecks && is_working && !owes_event && !self.profile.lacks_check)
            .then_some(())?;
        let rivals = self.history.records.iter().filter(|other| other.conflicts_with(record));
        let asked = record.acquire()?.asked;
        let grant = rivals.filter_map(|rival| rival.granted()).filter(|at| *at > asked).max()?;
        let faults = self.history.faults_of(record.client, now);
        let pauses = faults.filter(|fault| matches!(fault.action, Action::Pause(_)));
        let since = pauses.map(|pause| pause.to).fold(grant, Time::max);
        Some(match grant == now {
            true => self.after(FIRST_INTERVAL),
            false => self.after(BRIEF) + now.since(since.min(now)),
        })
    }
}
