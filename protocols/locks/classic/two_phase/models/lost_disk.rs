//! The configuration in which a server loses its disk.

use super::{TwoPhaseSize, two_phase};
use crate::two_phase::TwoPhase;
use crate::two_phase::effects::{CoordinatorTimer, ServerTimer};
use crate::two_phase::message::AttemptId;
use locklab_contract::application::AppTimer;
use locklab_contract::contract::{Erased, Guarantee, Servers};
use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, ServerId};
use locklab_contract::model::{Landmark, ModelConfig, Prelude, PreludeStage, StateConstraint};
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
    let begin = SystemTimer::Application(AppTimer::Begin);
    let attempt = AttemptId { coordinator: ServerId(1), life: Incarnation(1), number: 1 };
    let timeout = ServerTimer::Coordinator(CoordinatorTimer::Votes(attempt));
    let is_in_doubt = |servers: Servers<'_, TwoPhase>| {
        let ledger = |id| Some(servers.get(ServerId(id))?.as_participant()?.ledger());
        ledger(2).is_some_and(|it| it.owner(LockId(1)).is_some())
            && ledger(3).is_some_and(|it| it.prepared().count() == 1)
    };
    let stages = vec![
        PreludeStage::over([(c2, s1), (s1, s2)]).after(c2, begin.clone()),
        PreludeStage::over([(s1, s2)]).after(s1, SystemTimer::Server(timeout)),
        PreludeStage::over([(s2, s1)]),
        PreludeStage::over([(s1, s3), (s1, c2)]),
        PreludeStage::over([(c1, s1), (s1, s2), (s1, s3)]).after(c1, begin),
        PreludeStage::over([(s2, s1), (s3, s1)]),
        PreludeStage::over([(s1, c1), (s1, s2)]),
        PreludeStage::over([]).until(Landmark::new("only s2 learns of a commit", is_in_doubt)),
    ];
    let about =
        "an attempt that only s2 voted for is aborted, c1 holds the lock, and s3 is in doubt";
    Prelude { about: about.to_owned(), stages }
}
