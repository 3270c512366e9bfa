//! What the host can observe and aim at.

use locklab_contract::contract::{Guarantee, Trigger};
use locklab_core::spec::Verdict;
use locklab_sim::RunOutcome;
use locklab_sim::fault::Target;

/// The events that the host observes. The others happen inside servers.
pub const OBSERVABLE: [Trigger; 9] = [
    Trigger::Acquires,
    Trigger::Granted,
    Trigger::Refused,
    Trigger::Lost,
    Trigger::Released,
    Trigger::Read,
    Trigger::Checked,
    Trigger::Written,
    Trigger::Rejected,
];

/// Returns true if this target can be a client.
pub fn may_be_client(target: &Target) -> bool {
    matches!(
        target,
        Target::Holder
            | Target::NextWaiter
            | Target::Subject
            | Target::Client(_)
            | Target::Clients
            | Target::ClientMinority
            | Target::ClientMajority
    )
}

/// Gives the true reason why the guarantees about the servers' state were not exercised.
pub(crate) fn explain_unobservable(outcome: &mut RunOutcome) {
    use Guarantee::{Agreement, GrantExclusion, LeaseKept, NeverWasted};
    for guarantee in [GrantExclusion, LeaseKept, Agreement, NeverWasted] {
        if let Some(Verdict::NotExercised { reason }) = outcome.verdicts.get_mut(&guarantee) {
            "Locklab cannot see inside real servers".clone_into(reason);
        }
    }
}
