//! Storage independence: searches the lock without the storage.
//!
//! The storage never talks to the servers. For the workloads that [`applies`] accepts, all that it
//! decides for the lock is *when* a holder releases. The reduced model therefore sends no storage
//! messages. A holder's `Repeat` timer, which may fire at any moment or never, ends its critical
//! section instead. Every sequence of lock steps of the full model is also one of the reduced
//! model, within the same bounds, so the guarantees about the lock are decided as before.
//!
//! `fenced-writes` and `no-lost-update` then follow from the [fencing theorem](crate::fencing), for
//! every order of storage messages. The search establishes each premise, and uses the full model if
//! one fails:
//!
//! - the storage fences reads and writes ([`applies`]);
//! - every grant has a token, and `token-order` holds (the search itself);
//! - the storage and the application in this build satisfy the theorem ([`theorem_holds`]).
//!
//! `progress` is decided on the assumption that a storage that is up responds.
//!
//! A path of the reduced model has no storage steps, so a counterexample is searched for again in
//! the full model.

use crate::fencing::storage_check;
use locklab_contract::application::{AppTimer, Workload};
use locklab_contract::contract::{Effect, Fencing, Guarantee, Input, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::id::{NodeId, Token};
use locklab_contract::model::{ModelConfig, PreludeStage};
use locklab_contract::storage::{Request, StorageMessage, StorageReply};
use locklab_contract::system::{Packet, SystemEffect, SystemInput, SystemTimer};

/// The guarantees that follow from the theorem.
pub(crate) const DERIVED: [Guarantee; 2] = [Guarantee::FencedWrites, Guarantee::NoLostUpdate];

/// The guarantees whose monitors ignore the storage.
pub(crate) const ABOUT_THE_LOCK: [Guarantee; 6] = [
    Guarantee::GrantExclusion,
    Guarantee::MutualExclusion,
    Guarantee::TokenOrder,
    Guarantee::LeaseKept,
    Guarantee::Progress,
    Guarantee::Agreement,
];

/// Returns true if a configuration checks a guarantee that needs the theorem.
pub(crate) fn needs_theorem<P: Protocol>(config: &ModelConfig<P>) -> bool {
    DERIVED.iter().any(|guarantee| config.watch.contains(guarantee))
}

/// Returns true if the lock in this configuration can be searched without the storage.
pub(crate) fn applies<P: Protocol>(config: &ModelConfig<P>) -> bool {
    let workload = &*config.setting.workload;
    let Workload { sections, think, hold, reads, depth, aged, .. } = *workload;
    // Any other option lets the storage's replies decide more than the time of a release.
    let plain = Workload { sections, think, hold, reads, depth, aged, ..Workload::default() };
    let known = |one: &Guarantee| ABOUT_THE_LOCK.contains(one) || DERIVED.contains(one);
    let has_premises = config.setting.fencing == Fencing::ReadsAndWrites
        && config.watch.contains(&Guarantee::TokenOrder)
        // `token-order` lets shared and reentrant grants repeat a token.
        && (reads, depth) == (0, 1)
        && config.setting.clients > 1;
    let is_about_storage =
        |goal: &Goal| matches!(goal, Goal::StaleRejected | Goal::StaleWriteRejected);
    let mut prelude = config.prelude.iter().flat_map(|prelude| &prelude.stages);
    *workload == plain
        && config.setting.clients > 0
        && config.watch.iter().all(known)
        && (has_premises || !needs_theorem(config))
        && !config.goals.iter().any(is_about_storage)
        && prelude.all(ignores_storage)
        && config.fires(&SystemTimer::Application(AppTimer::Repeat))
}

fn ignores_storage<P: Protocol>(stage: &PreludeStage<P>) -> bool {
    let works =
        matches!(stage.timer, Some((_, SystemTimer::Application(it))) if it != AppTimer::Begin);
    !works && stage.links.iter().all(|(from, to)| ![from, to].contains(&&NodeId::Storage))
}

/// Returns true if this build's storage and application satisfy the theorem.
pub(crate) fn theorem_holds() -> bool {
    storage_check().1.counterexample.is_none()
}

/// Returns true if this input ends a critical section in the reduced model.
pub(crate) fn ends_section<P: Protocol>(input: &SystemInput<P>) -> bool {
    matches!(input, Input::Fired(SystemTimer::Application(AppTimer::Repeat)))
}

/// Returns the request that an effect sends to the storage.
pub(crate) fn request_of<P: Protocol>(effect: &SystemEffect<P>) -> Option<Request> {
    match effect {
        Effect::Send { body: Packet::Storage(StorageMessage::Request(request)), .. } => {
            Some(*request)
        }
        _ => None,
    }
}

/// Returns a rejection of a request, which makes the application release its lock.
pub(crate) fn rejection<P: Protocol>(Request { owner, number, .. }: Request) -> SystemInput<P> {
    let reply = StorageMessage::Reply { owner, number, reply: StorageReply::Stale(Token(0)) };
    Input::Message { from: NodeId::Storage, body: Packet::Storage(reply) }
}
