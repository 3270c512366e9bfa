//! Follows the keys that workers create as locks, as with `SET NX`.
//!
//! Such a key can also mark a job as queued, and another worker then deletes it by design. It counts as a
//! lock only if no worker changes another's without faults, and if its holder goes on using it.

use super::{Kind, Scene, Sign, Strength, is_same_process};
use crate::application_test::observation::vocabulary::without_numbers;
use crate::application_test::observation::{Effect, Operation, Party, Status};
use crate::virtual_time::wire::request::KeyUse;
use locklab_contract::time::Time;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Leases are known to a tenth of a second, so one may have expired this much earlier.
const MARGIN: Duration = Duration::from_millis(100);

/// The keys that workers take without faults, without their numbers.
#[derive(Debug, Default)]
pub(super) struct Keys {
    taken: BTreeSet<String>,
    /// Those that one worker takes and another changes.
    shared: BTreeSet<String>,
}

#[derive(Clone, Copy)]
struct Hold {
    grant: usize,
    expiry: Option<Time>,
}

/// A change to a key that another worker has taken, before its lease has ended.
struct Change<'a> {
    key: &'a str,
    hold: Hold,
    position: usize,
    /// Whether its worker has taken the key earlier, and has lost it unawares.
    is_by_former_holder: bool,
}

/// Whether an operation has succeeded. The result of a command in a transaction is not known, unless
/// nothing has succeeded.
fn has_succeeded(operations: &[Operation], position: usize) -> Option<bool> {
    let own = &operations[position];
    let mut rest = operations[position..].iter().filter(|it| it.route == own.route);
    let status = rest.find(|it| !it.is_uncommitted)?.status?;
    let is_conditional = own.is_uncommitted && own.request.is_claim;
    (!is_conditional).then_some(status == Status::Done)
}

fn changes(operations: &[Operation]) -> Vec<Change<'_>> {
    let (mut holds, mut all) = (BTreeMap::<_, Hold>::new(), Vec::new());
    // The keys that each process has taken, and has not released.
    let mut believed = BTreeSet::new();
    for (position, operation) in operations.iter().enumerate() {
        let Operation { route, request, .. } = operation;
        if request.effect != Effect::Change || request.is_on_tables || route.party != Party::Server
        {
            continue;
        }
        let (key_use, lease) = (request.key_use(), request.leases.iter().min());
        for access in &request.accesses {
            let key = (route.service, &*access.name);
            let hold = holds.get(&key).copied();
            if hold.is_none() && key_use != Some(KeyUse::Take) {
                continue;
            }
            let (belief, expiry) =
                ((route.worker, operation.starts, key), lease.map(|it| operation.at + *it));
            let is_by_former_holder = believed.contains(&belief);
            let has_succeeded = has_succeeded(operations, position);
            let others = hold.filter(|it| {
                operations[it.grant].route.worker != route.worker
                    && it.expiry.is_none_or(|end| operation.end() + MARGIN < end)
            });
            if let (Some(hold), Some(true), Some(kind)) = (others, has_succeeded, key_use)
                && kind != KeyUse::Take
            {
                all.push(Change { key: key.1, hold, position, is_by_former_holder });
            }
            match (key_use, has_succeeded, hold) {
                (_, Some(false), _) => {}
                (Some(KeyUse::Take), Some(true), _) => {
                    holds.insert(key, Hold { grant: position, expiry });
                    believed.insert(belief);
                }
                (Some(KeyUse::Renew), Some(true), Some(hold)) => {
                    holds.insert(key, Hold { expiry, ..hold });
                }
                (Some(KeyUse::Overwrite) | None, Some(true), Some(hold))
                    if expiry.is_some() && is_same_process(&operations[hold.grant], operation) =>
                {
                    holds.insert(key, Hold { expiry, ..hold });
                }
                _ => {
                    holds.remove(&key);
                    believed.remove(&belief);
                }
            }
        }
    }
    all
}

impl Change<'_> {
    /// The holder's next write to the key, unless it tries to take the key again.
    fn reliance<'a>(&self, operations: &'a [Operation]) -> Option<&'a Operation> {
        let grant = &operations[self.hold.grant];
        let next = operations[self.position..].iter().find(|it| {
            is_same_process(it, grant)
                && it.route.service == grant.route.service
                && it.request.accesses.iter().any(|it| it.is_write && it.name == self.key)
        });
        next.filter(|it| it.request.key_use() != Some(KeyUse::Take))
    }
}

impl Keys {
    pub(super) fn learn(operations: &[Operation]) -> Self {
        let grants = operations.iter().filter(|it| it.request.key_use() == Some(KeyUse::Take));
        Self {
            taken: grants.flat_map(Operation::writes).map(without_numbers).collect(),
            shared: changes(operations).iter().map(|it| without_numbers(it.key)).collect(),
        }
    }

    pub(super) fn locks(&self) -> impl Iterator<Item = &str> {
        self.taken.difference(&self.shared).map(String::as_str)
    }

    /// The first intrusion of each kind on each lock.
    pub(super) fn signs(&self, scene: &Scene<'_>) -> Vec<Sign> {
        let (operations, mut all) = (scene.operations, Vec::<Sign>::new());
        for change in changes(operations) {
            let (subject, grant) = (without_numbers(change.key), change.hold.grant);
            let key_use = operations[change.position].request.key_use();
            let is_new = all.iter().all(|it| it.subject != subject || it.key_use != key_use);
            let is_held = scene.is_healthy(&operations[grant], operations[change.position].end());
            if !is_new || !is_held || self.shared.contains(&subject) {
                continue;
            }
            let Some(reliance) = change.reliance(operations) else { continue };
            // Without a lease in the request, the key's value may have told its age.
            let is_proof = change.hold.expiry.is_some()
                && (change.is_by_former_holder
                    || reliance.request.key_use() == Some(KeyUse::Renew));
            all.push(Sign {
                subject,
                key_use,
                object: change.key.to_owned(),
                strength: if is_proof { Strength::Proof } else { Strength::Doubt },
                ..Sign::between(Kind::Intrusion, operations, [grant, change.position])
            });
        }
        all
    }
}
