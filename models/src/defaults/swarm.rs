//! Models for walks that combine a lock's optional features.
//!
//! Bugs hide where features meet, such as a snapshot during a membership change. No exhaustive search
//! can afford every combination, so each model enables a random half of the settings that a search
//! varies (swarm testing; Groce et al., ISSTA 2012). A walk is short, so a number gets its smallest values.

use super::{are_derived, within_promises};
use crate::state::MAX_NODES;
use locklab_contract::contract::{Assumption, Erased, Guarantee, OperatorAct, Protocol, Sharing};
use locklab_contract::family::{Description, Draw, DrawnValues, Values};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_contract::stable_hash::StableHasher;
use std::collections::BTreeSet;
use std::hash::Hash;

/// The number of combinations for one lock.
const COMBINATIONS: u64 = 64;

/// The number of further combinations in which an acquire is a try-lock.
const WITHOUT_WAITING: u64 = 4;

/// The number of combinations that are repeated with each action of an operator.
const OPERATED: usize = 2;

/// The number of acquires by each client.
const ACQUIRES: u8 = 8;

/// Returns models with unlimited faults, for a lock that has a specification or no models of its own.
/// The others restrict their models to assumptions that are not among their promises.
pub fn combined_models(lock: &Description, size: ModelSize) -> Vec<ModelConfig<Erased>> {
    let default = lock.build.and_then(|build| build(lock, &Default::default(), None).ok());
    let applies = default.is_some_and(|it| it.specification().is_some()) || are_derived(lock);
    let count = if applies { COMBINATIONS + WITHOUT_WAITING } else { 0 };
    let mut models = Vec::from_iter((0..count).filter_map(|it| Combination(it).model(lock, size)));
    let mut seen = BTreeSet::new();
    models.retain(|model| seen.insert((model.setting.protocol.servers(), model.servers.clone())));
    let specified = models.iter().filter(|it| it.setting.protocol.specification().is_some());
    let operated = Vec::from_iter(specified.take(OPERATED).flat_map(with_an_operator));
    models.extend(operated);
    models
}

/// Returns variants of a model in which an operator takes locks away from their holders. That
/// violates a lease, but the servers must still follow their rules. They must also issue increasing
/// tokens, unless the lock promises that only without such an operator.
fn with_an_operator(model: &ModelConfig<Erased>) -> [ModelConfig<Erased>; 2] {
    let acts = [
        (OperatorAct::DeleteLocks, Assumption::NoLockDeleted, "an operator who deletes locks"),
        (OperatorAct::EndSession, Assumption::NoSessionEnded, "an operator who ends sessions"),
    ];
    let promises = model.setting.protocol.promises();
    acts.map(|(act, absence, name)| {
        let keeps_order = promises.iter().any(|promise| {
            promise.guarantee == Guarantee::TokenOrder && !promise.assumes.contains(&absence)
        });
        let mut model = model.clone();
        model.setting.protocol = model.setting.protocol.with_an_operator(act);
        model.watch.retain(|it| {
            *it == Guarantee::Agreement || keeps_order && *it == Guarantee::TokenOrder
        });
        let names = Vec::from_iter(model.servers.take().into_iter().chain([name.to_owned()]));
        model.named(&names.join(", "))
    })
}

/// The random choices of one model.
struct Combination(u64);

impl Combination {
    fn below(&self, choice: impl Hash, bound: usize) -> usize {
        (StableHasher::hash_of(&(self.0, choice)) % bound.max(1) as u64) as usize
    }

    fn has(&self, feature: &str) -> bool {
        self.below(feature, 2) == 0
    }

    fn never_waits(&self) -> bool {
        self.0 >= COMBINATIONS
    }

    /// Returns a value as it is written in a scenario file. All durations except zero are equivalent
    /// in an untimed model.
    fn value(&self, draw: &Draw) -> Option<&'static str> {
        match draw.from {
            DrawnValues::PATIENCE if self.never_waits() => Some("0s"),
            DrawnValues::OneOf(values) => {
                let mut values = values.to_vec();
                values.sort_by_key(|value| value.parse::<u64>().ok());
                let is_number = values.first()?.parse::<u64>().is_ok();
                let choices = if is_number { values.len().min(3) } else { values.len() };
                Some(values[self.below((draw.key, "value"), choices)])
            }
            DrawnValues::OfLease { .. } => Some("1s"),
        }
    }

    /// Returns `None` if the settings are incompatible, or leave nothing to check.
    fn model(&self, lock: &Description, size: ModelSize) -> Option<ModelConfig<Erased>> {
        let mut settings = Vec::new();
        let mut names = Vec::new();
        let is_required = |draw: &Draw| self.never_waits() && draw.from == DrawnValues::PATIENCE;
        for draw in lock.draws.iter().filter(|draw| self.has(draw.key) || is_required(draw)) {
            let text = self.value(draw)?;
            let value = match lock.settings.iter().find(|it| it.key == draw.key)?.values {
                Values::Duration { .. } | Values::Word(_) => text.into(),
                Values::Number { .. } | Values::Flag => text.parse().ok()?,
            };
            settings.push((draw.key.to_owned(), value));
            names.push(format!("{} = {text}", draw.key));
        }
        let drawn = lock.drawn_servers.get(self.below("servers", lock.drawn_servers.len()));
        let servers = size.servers.or(drawn.copied());
        let protocol = lock.build?(lock, &settings.into_iter().collect(), servers).ok()?;
        let has_size = servers.is_none_or(|servers| servers == protocol.servers());
        if !has_size || protocol.servers() + size.clients() >= MAX_NODES {
            return None;
        }
        let config = ModelConfig::up_to_faults(protocol.checking_steps(), size.clients(), u8::MAX);
        let config = ModelConfig { skips_idle_ticks: are_derived(lock), ..config };
        let config = self.with_workload(config, &mut names).with_acquires(ACQUIRES, u8::MAX);
        // Crashes within a step would multiply its cost, and the exhaustive models have them.
        let config = config.with_bounds(|bounds| bounds.crashes_when_idle = true);
        let config = config.checking(Guarantee::Agreement).ignoring(&[Guarantee::Progress]);
        within_promises(if names.is_empty() { config } else { config.named(&names.join(", ")) })
    }

    fn with_workload(
        &self,
        config: ModelConfig<Erased>,
        names: &mut Vec<String>,
    ) -> ModelConfig<Erased> {
        let lock = &config.setting.protocol;
        let semantics = lock.semantics();
        let mut config = match self.below("workload", 6) {
            0 if lock.takes_sets() => config.with_lock_sets(),
            1 if semantics.reentrant => config.with_nested_acquires(),
            2 if semantics.sharing == Sharing::Modes => config.with_readers(),
            _ => config,
        };
        names.extend(config.servers.take());
        let asks_owner = semantics.confirms && self.has("ownership checks");
        names.extend(asks_owner.then(|| "ownership checks".to_owned()));
        config.with_workload(|workload| {
            workload.asks_owner = asks_owner;
            workload.sections = Some(ACQUIRES.into());
        })
    }
}
