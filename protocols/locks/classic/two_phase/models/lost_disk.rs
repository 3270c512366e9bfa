//! The configuration in which a server loses its disk.

use super::{TwoPhaseSize, two_phase};
use crate::two_phase::TwoPhase;
use crate::two_phase::effects::{CoordinatorTimer, ServerTimer};
use crate::two_phase::message::AttemptId;
use locklab_contract::application::AppTimer;
use locklab_contract::contract::{Erased, Guarantee};
use locklab_contract::id::{ClientId, Incarnation, NodeId, ServerId};
use locklab_contract::model::{ModelConfig, Prelude, PreludeStep, StateConstraint};
use locklab_contract::system::{SystemTimer, TimerOf};
use std::sync::Arc;

/// Returns a configuration in which one participant alone has proposed the token of a commit. If it
/// loses its disk, it tells the other to abort, and the next commit has the same token.
pub(crate) fn lost_disk() -> ModelConfig<Erased> {
    let size = TwoPhaseSize { crashes: 1, server_timers: 2, ..TwoPhaseSize::default() };
    let mut config = two_phase(size).on_connections();
    config.bounds.retries = 1;
    config.goals.clear();
    config.prelude = Some(prelude());
    let fires = |timer: &TimerOf<TwoPhase>| {
        !matches!(timer, SystemTimer::Server(ServerTimer::Coordinator(_)))
    };
    config.constraint = Some(StateConstraint {
        about: "no timeouts of the coordinator".to_owned(),
        within: Arc::new(|_, _| true),
        fires: Arc::new(fires),
    });
    let config = config.ignoring(&[Guarantee::Agreement]).erased();
    config.with_a_lost_disk().violating(&[Guarantee::TokenOrder])
}

fn prelude() -> Prelude<TwoPhase> {
    let [s1, s2, s3] = [1, 2, 3].map(|id| NodeId::Server(ServerId(id)));
    let [c1, c2] = [1, 2].map(|id| NodeId::Client(ClientId(id)));
    let begin = |client| PreludeStep::Fire(client, SystemTimer::Application(AppTimer::Begin));
    let deliver = |(from, to)| PreludeStep::Deliver { from, to };
    let attempt = AttemptId { coordinator: ServerId(1), life: Incarnation(1), number: 1 };
    let timeout = ServerTimer::Coordinator(CoordinatorTimer::Votes(attempt));

    let mut steps = vec![begin(c2)];
    steps.extend([(c2, s1), (s1, s2)].map(deliver));
    steps.push(PreludeStep::Fire(s1, SystemTimer::Server(timeout)));
    steps.extend([(s1, s2), (s2, s1), (s1, s3), (s1, c2)].map(deliver));
    steps.push(begin(c1));
    steps.extend(
        [(c1, s1), (s1, s2), (s1, s3), (s2, s1), (s3, s1), (s1, c1), (s1, s2)].map(deliver),
    );
    let about =
        "an attempt that only s2 voted for is aborted, c1 holds the lock, and s3 is in doubt";
    Prelude { about: about.to_owned(), steps }
}
