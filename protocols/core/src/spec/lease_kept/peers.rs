//! Revocations in a lock without servers.
//!
//! A holder reports its own grant, which stays on record after the other peers have declared it
//! dead. The loss is only visible in the table of the peer that manages the lock.

use super::{RunState, why_too_early};
use locklab_contract::contract::Mode;
use locklab_contract::id::{ClientId, LockId, Owner};

/// Returns the violation if a peer omits a client that holds the lock, and lists an owner whose mode
/// conflicts with that hold.
pub(super) fn dropped_by_peer(
    peer: ClientId,
    lock: LockId,
    listed: &[(Owner, Mode)],
    run: &RunState,
) -> Option<String> {
    let is_dropped =
        |owner: &Owner| listed.iter().all(|(it, _)| it != owner) && run.believes(*owner, lock);
    run.owners(lock).iter().map(|(owner, _)| *owner).filter(is_dropped).find_map(|dropped| {
        let held = run.modes.held(dropped.client, lock);
        let (successor, _) = listed.iter().find(|(_, mode)| !mode.goes_with(held))?;
        let why = why_too_early(None);
        Some(format!("{peer} reassigned {lock} from {dropped} to {successor}, {why}"))
    })
}
