//! Adds the search for the worst timing to the sampled runs of an envelope.
//!
//! The sampled runs inject a fault at one kind of moment, and leave the rest to their seeds. For a
//! fault that begins at a chosen moment, the envelope also runs a [`LimitSearch`] and reports the
//! lower of the two limits.

use crate::options::overrides::conditions;
use crate::output::{self, note};
use locklab_formats::envelope::EnvelopeRow;
use locklab_limits::advice::LimitTable;
use locklab_limits::envelope::ScalableFault;
use locklab_limits::limits::{
    Baseline, Conditions, Hazard, LibrarySearch, Limit, LimitSearch, NotTested, SHORT_JOB,
};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{Overrides, Scenario};
use locklab_sim::runs_are_stopped;
use std::time::Duration;

/// Returns the overrides for the sampled runs. A job uses up a lease that is not renewed, so their
/// jobs must be no longer than those of the search.
pub(super) fn sampled_conditions(
    overrides: &Overrides,
    fault: ScalableFault,
    entry: &RegisteredLock,
) -> Overrides {
    let mut sampled = conditions(overrides, fault);
    let is_fixed = || entry.has_lease() && !entry.build(&Scenario::default()).semantics().renews;
    if fault == ScalableFault::Pause && sampled.hold.is_none() && is_fixed() {
        sampled.hold = Some(SHORT_JOB);
    }
    sampled
}

/// Lowers a row's limit for mutual exclusion to the worst case. Returns `None` if interrupted.
pub(super) fn tighten(
    row: &mut EnvelopeRow,
    entry: &RegisteredLock,
    overrides: &Overrides,
    seed: u64,
    quiet: bool,
) -> Option<()> {
    let hazard = match row.fault()? {
        ScalableFault::Pause => Hazard::Pause,
        ScalableFault::Partition => Hazard::Partition,
        ScalableFault::ClockJump => Hazard::ServerClockJump,
        ScalableFault::ClientClockJump => Hazard::ClientClockJump,
        _ => return Some(()),
    };
    let Some(sampled) = row.tolerates else { return Some(()) };
    let conditions = Conditions::from(overrides);
    let limit = if !entry.is_real_library() {
        let search = LimitSearch::new(entry, &conditions, seed..seed + 1);
        search.and_then(|search| match search.baseline()? {
            Baseline::Overlaps(_) => {
                Err(NotTested("the job outlasts the lock; pass `--hold`".to_owned()))
            }
            Baseline::Completes | Baseline::Aborts => search.limit(hazard),
        })
    } else if matches!(hazard, Hazard::Pause | Hazard::Partition) {
        LibrarySearch::new(entry, &conditions, seed..seed + 1).and_then(|it| it.limit(hazard))
    } else {
        return Some(());
    };
    if runs_are_stopped() {
        return None;
    }
    let mut simulated = sampled;
    match limit {
        Ok(Limit { tolerated: Some(tolerated), witness: Some(witness) }) => {
            let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
            let tolerated = millis(tolerated);
            let fails_at = millis(witness.trial.size());
            // Sampling brackets its threshold coarsely, so the search's limit can lie between its ends.
            if row.breaks_at.is_none_or(|sampled| tolerated < sampled) {
                let is_bracketed = hazard == Hazard::Pause && row.breaks_at.is_some();
                simulated = if is_bracketed { tolerated } else { tolerated.min(sampled) };
            }
            if fails_at <= row.breaks_at.unwrap_or(row.most) {
                let calls = ReplayCommands::default();
                let scenario = witness.trial.name();
                row.replay = Some(calls.replay(&scenario, entry.name(), witness.seed));
                row.breaks_at = Some(fails_at);
                row.broken_runs = 0;
            }
            reject_beyond(row, tolerated);
        }
        Ok(_) => {}
        Err(why) => {
            let lock = entry.name();
            let fault = &row.over;
            output::tell(&format!(
                "warning: {lock}: the worst timing of a {fault} was not tested: {why}"
            ));
        }
    }
    row.tolerates = Some(simulated);
    let system = Overrides { lease: overrides.lease.or(entry.default_lease()), ..*overrides };
    let applies = matches!(hazard, Hazard::Pause | Hazard::Partition);
    let known = applies.then(|| LimitTable::known_limit(entry.name(), hazard, &system)).flatten();
    if let Some((limit, run)) = known.filter(|(limit, _)| *limit < simulated) {
        let lock = entry.name();
        let fault = &row.over;
        let why = run.description;
        note(quiet, &format!("{lock}: the {fault} limit is not simulated: {why}"));
        row.tolerates = Some(limit);
        row.replay.get_or_insert(run.replay);
        reject_beyond(row, limit);
    }
    Some(())
}

/// Marks the user's own magnitude as not tolerated, if it exceeds a limit.
fn reject_beyond(row: &mut EnvelopeRow, tolerated: u64) {
    if let Some(yours) = row.yours.as_mut().filter(|yours| yours.amount > tolerated) {
        yours.held = Some(false);
    }
}
