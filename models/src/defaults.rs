//! What `check` adds to a lock's own configurations: models for a lock that has none, and walks
//! beyond the bounds. Both check only what the lock promises, under the faults that it allows.

mod election;
mod swarm;

pub use swarm::combined_models;

use crate::state::MAX_NODES;
use crate::walk::{WalkLimits, WalkReport, beyond, is_unbounded, walk};
use locklab_contract::contract::{Assumption, Erased, Guarantee, Promise, Protocol};
use locklab_contract::family::Description;
use locklab_contract::model::{CrashingNodes, ModelConfig, ModelSize};
use locklab_contract::stable_hash::StableHasher;

/// The largest number of faults in a derived model.
const MAX_FAULTS: u8 = 8;

/// The number of states of a derived model from which a minority of the servers stays down.
const MINORITY_STARTS: usize = 1_000;

/// The number of servers in the walks of a lock whose size is configurable.
const MORE_SERVERS: usize = 5;

/// The number of steps after which a walk ends. Later steps rarely have a fault left.
const WALK_STEPS: usize = 400;

/// Returns models with one fault, two faults and so on; none if the lock has its own models.
pub fn derived_models(lock: &Description, size: ModelSize) -> Vec<ModelConfig<Erased>> {
    if !are_derived(lock) {
        return Vec::new();
    }
    let built = lock.build.and_then(|build| build(lock, &Default::default(), size.servers).ok());
    let fits = |it: &Erased| {
        it.servers() + size.clients() < MAX_NODES && size.servers.is_none_or(|n| n == it.servers())
    };
    let Some(protocol) = built.filter(fits) else { return Vec::new() };
    let protocol = protocol.checking_steps();
    let up_to = |faults| ModelConfig {
        skips_idle_ticks: true,
        minority_starts: MINORITY_STARTS,
        ..ModelConfig::up_to_faults(protocol.clone(), size.clients(), faults)
    };
    let start = election::start_of(&up_to(1)).unwrap_or_default();
    let config = |faults| {
        let config = ModelConfig { prelude: start.prelude.clone(), ..up_to(faults) };
        // Each further fault multiplies the states, so the deeper models have fewer acquires.
        let config =
            if faults > 2 { config.with_acquires(1, size.clients() as u8) } else { config };
        within_promises(config.checking(Guarantee::Agreement))
    };
    // With fewer faults, two clients could not both reach the leader.
    ((2 * start.retries).max(1)..=MAX_FAULTS).filter_map(config).collect()
}

/// Returns a derived model in which a server can lose its disk; `None` if the lock has no tokens, or
/// its promise of their order does not depend on its disks.
pub fn derived_disk_loss(lock: &Description, size: ModelSize) -> Option<ModelConfig<Erased>> {
    let model = derived_models(lock, size).pop()?;
    let promises = model.setting.protocol.promises();
    let mut order = promises.iter().filter(|promise| promise.guarantee == Guarantee::TokenOrder);
    let applies = model.watch.contains(&Guarantee::TokenOrder)
        && order.all(|promise| promise.assumes.contains(&Assumption::DisksKeepSyncedWrites));
    applies.then(|| model.with_a_lost_disk().violating(&[Guarantee::TokenOrder]))
}

/// Returns true if a lock has no models of its own.
pub fn are_derived(lock: &Description) -> bool {
    own_models(lock, ModelSize::default()).is_empty()
}

fn own_models(lock: &Description, size: ModelSize) -> Vec<ModelConfig<Erased>> {
    let mut models = (lock.models)(size);
    models.retain(|model| model.setting.protocol.name() == lock.name);
    models
}

/// Returns the lock's models with wider bounds, and also with more servers if it can have them.
pub fn walk_models(lock: &Description, size: ModelSize) -> Vec<ModelConfig<Erased>> {
    let of_size = |size| {
        own_models(lock, size).into_iter().chain(derived_models(lock, size).into_iter().take(1))
    };
    let mut models = Vec::from_iter(of_size(size));
    if lock.chooses_servers && size == ModelSize::default() {
        let larger = of_size(ModelSize { servers: Some(MORE_SERVERS), ..size });
        models.extend(
            larger.filter(|it| it.setting.protocol.servers() + it.setting.clients < MAX_NODES),
        );
    }
    let widened = |model: &ModelConfig<Erased>| {
        // More faults could reach a violation that another model of the same system expects.
        let siblings = models.iter().filter(|other| {
            (other.servers.is_none() || other.servers == model.servers)
                && other.setting.fencing >= model.setting.fencing
        });
        let expected = Vec::from_iter(siblings.flat_map(|other| other.breaks.clone()));
        within_promises(beyond(model).ignoring(&expected))
    };
    models.iter().filter_map(widened).collect()
}

/// Walks for about this many steps, with a fixed seed, unless `go_on` returns false.
pub fn walk_steps(
    model: &ModelConfig<Erased>,
    steps: u64,
    go_on: &mut dyn FnMut(&WalkReport) -> bool,
) -> WalkReport {
    // Each combination of settings gets only a few walks, which must not all have the same weights.
    let combination = (model.setting.protocol.servers(), &model.servers);
    let seed = if is_unbounded(&model.bounds) { StableHasher::hash_of(&combination) } else { 1 };
    let limits = WalkLimits { seed, max: steps, longest: WALK_STEPS };
    let more: &mut dyn FnMut(&WalkReport) -> bool =
        &mut |so_far| so_far.moves < steps && go_on(so_far);
    walk(model, limits, more)
}

/// Restricts a model to the lock's promises; `None` if nothing remains to be checked.
fn within_promises(mut model: ModelConfig<Erased>) -> Option<ModelConfig<Erased>> {
    let mut promises = model.setting.protocol.promises();
    // Such a promise has a time bound, and the model has no time.
    promises.retain(|promise| !promise.has_assumed_pace());
    // A server follows its specification under any fault.
    if model.setting.protocol.specification().is_some() {
        promises.push(Promise::of(Guarantee::Agreement, []));
    }
    let of = |guarantee: Guarantee| -> Vec<&Promise> {
        // Without time, `lease-kept` is mutual exclusion among clients whose leases have not expired.
        let promised =
            if guarantee == Guarantee::LeaseKept { Guarantee::MutualExclusion } else { guarantee };
        promises.iter().filter(|promise| promise.guarantee == promised).collect()
    };
    let needs =
        |guarantee, assumption| of(guarantee).iter().all(|it| it.assumes.contains(&assumption));
    // A model cannot tell a late message from a lost one or from a partition.
    model
        .watch
        .retain(|it| !needs(*it, Assumption::NoPartition) && !needs(*it, Assumption::NoLoss));
    let is_assumed = |assumption| model.watch.iter().any(|it| needs(*it, assumption));
    let bounds = &mut model.bounds;
    if is_assumed(Assumption::NoDuplication) {
        bounds.duplicates = 0;
    }
    if is_assumed(Assumption::DisksKeepUnsyncedWrites) {
        bounds.power_failures = 0;
    }
    let servers =
        bounds.crashing != CrashingNodes::Clients && !is_assumed(Assumption::ServersStayUp);
    let clients =
        bounds.crashing != CrashingNodes::Servers && !is_assumed(Assumption::ClientsStayUp);
    match (servers, clients) {
        (true, true) => {}
        (true, false) => bounds.crashing = CrashingNodes::Servers,
        (false, true) => bounds.crashing = CrashingNodes::Clients,
        (false, false) => bounds.crashes = 0,
    }
    (!model.watch.is_empty()).then_some(model)
}
