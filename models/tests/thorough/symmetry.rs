//! Nodes that are alike: a search that takes only one of all states that differ by who is who sees
//! all the others by it, and finds the same.

use locklab_contract::contract::{Erased, Fencing, Guarantee, Portable};
use locklab_contract::family::Family;
use locklab_contract::id::{NodeId, ServerId};
use locklab_contract::model::{ModelConfig, ModelSize};
use locklab_models::{
    CheckOutcome, LockModel, ModelCheck, SystemAction, SystemState, shortest, story_of,
};
use locklab_protocols::locks;
use locklab_protocols::locks::raft::models::RaftSize;
use locklab_protocols::locks::two_phase::models::TwoPhaseSize;
use stateright::Model;
use std::collections::BTreeSet;

/// Every state that can be reached.
fn reached(model: &LockModel<Erased>) -> BTreeSet<SystemState> {
    let mut open = model.init_states();
    let mut known: BTreeSet<SystemState> = open.iter().copied().collect();
    let mut actions: Vec<SystemAction> = Vec::new();
    while let Some(state) = open.pop() {
        model.actions(&state, &mut actions);
        for action in actions.drain(..) {
            let next = model.next_state(&state, action).expect("it can happen");
            if known.insert(next) {
                open.push(next);
            }
        }
    }
    known
}

/// The canonical states stand for exactly as many states as there are without; and a shortest break
/// is as long. Says how many canonical states there are, and for how many they stand.
fn stands_for_all<P: Portable>(configuration: &ModelConfig<P>) -> (usize, usize) {
    let configuration = configuration.erased();
    let model = LockModel::new(configuration.clone());
    let canonical = reached(&model);
    assert_eq!(model.contradiction(), None);
    let stands_for = canonical.iter().map(|state| model.stands_for(state)).sum();
    let plain = ModelConfig { symmetric_nodes: Vec::new(), ..configuration };
    let plain = LockModel::new(plain);
    assert_eq!(reached(&plain).len(), stands_for);
    let (reduced, whole) = (shortest(&model, usize::MAX), shortest(&plain, usize::MAX));
    let length =
        |found: &locklab_models::SearchResult| found.broken.as_ref().map(|(_, path)| path.len());
    assert_eq!(length(&reduced), length(&whole));
    (canonical.len(), stands_for)
}

#[test]
fn clients_that_do_the_same_are_alike() {
    let safe = vec![Guarantee::GrantExclusion, Guarantee::TokenOrder];
    let ttl = locks::ttl::models::ttl(2, 1, Fencing::None).with_symmetric_nodes(2);
    assert_eq!(stands_for_all(&ModelConfig { watch: safe, ..ttl.clone() }), (1570, 3138));
    // A break ends a run, so there are fewer states.
    stands_for_all(&ttl);
}

#[test]
fn participants_and_servers_of_a_quorum_are_alike() {
    let size = TwoPhaseSize { clients: 1, ..TwoPhaseSize::default() };
    stands_for_all(&locks::two_phase::models::two_phase(size).with_symmetric_nodes(2));
    let elections = RaftSize { clients: 0, terms: 1, entries: 1, rounds: 1, ..RaftSize::default() };
    stands_for_all(&locks::raft::models::raft(elections));
}

/// On the way to a break through canonical states nodes change places; told, each keeps its name.
#[test]
fn a_story_is_told_under_own_names() {
    let symmetric_nodes =
        locks::ttl::models::ttl(2, 1, Fencing::None).with_symmetric_nodes(2).erased();
    let model = LockModel::new(symmetric_nodes.clone());
    let (guarantee, path) = shortest(&model, usize::MAX).broken.expect("it breaks");
    let words = |step: &locklab_models::StoryStep| step.kind.to_string();
    let story: Vec<String> = story_of(&model, &path).iter().map(words).collect();
    let plain = ModelConfig { symmetric_nodes: Vec::new(), ..symmetric_nodes };
    let plain = LockModel::new(plain);
    let (_, other) = shortest(&plain, usize::MAX).broken.expect("it breaks");
    assert_eq!(model.verdict(&path, guarantee), plain.verdict(&other, guarantee));
    assert_eq!(story, story_of(&plain, &other).iter().map(words).collect::<Vec<_>>());
}

/// The coordinator is no participant: a model that says so is contradicted, not believed.
#[test]
fn nodes_that_are_not_alike_are_not_taken_for_each_other() {
    let size = TwoPhaseSize { clients: 1, ..TwoPhaseSize::default() };
    let mut configuration = locks::two_phase::models::two_phase(size).erased();
    let servers = [1, 2].map(|id| NodeId::Server(ServerId(id)));
    configuration.symmetric_nodes = vec![servers.to_vec()];
    let model = LockModel::new(configuration.clone());
    shortest(&model, usize::MAX);
    assert!(model.contradiction().is_some());
    let limits = locklab_models::Limits { threads: 1, breadth: 1_000_000, states: 1_000_000 };
    let report = configuration.check(limits, &mut |_| true);
    configuration.symmetric_nodes.clear();
    assert_eq!(report, configuration.check(limits, &mut |_| true));
}

/// Consul's model takes followers for alike, which they are not, and finds a break before that search is over. The way there is
/// no run.
#[test]
fn a_break_is_told_only_from_a_search_that_was_not_contradicted() {
    let mut configuration = locks::consul::Locks::models(ModelSize::default()).remove(0).erased();
    configuration.watch.push(Guarantee::MutualExclusion);
    let model = LockModel::new(configuration.clone());
    assert!(shortest(&model, usize::MAX).broken.is_some() && model.contradiction().is_some());
    let limits = locklab_models::Limits { threads: 1, breadth: 1_000_000, states: 1_000_000 };
    let mut outcomes = configuration.check(limits, &mut |_| true).outcomes.into_iter();
    assert!(outcomes.any(|(_, outcome)| matches!(outcome, CheckOutcome::Broken { .. })));
}
