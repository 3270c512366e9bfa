//! The steps of a walk with unlimited faults.
//!
//! No bound can forbid a step here, so the walk chooses a cause first, and computes only the step that
//! it takes. That is several times faster than choosing among all successors.
//!
//! Independent losses rarely leave a server far behind, or a deposed leader with entries of its own.
//! Most of these walks therefore also isolate one server at a time.

use super::mix::{Kind, Mix};
use crate::action::{StepCause, SystemAction};
use crate::state::{InFlightMessage, MessageSlot, SystemState};
use crate::state_space::LockModel;
use crate::timing::{Timing, Untimed};
use locklab_contract::contract::Protocol;
use locklab_contract::id::NodeId;
use locklab_contract::model::Bounds;
use locklab_contract::system::SystemTimer;

/// The numbers of steps for which an isolation can last; 0 for a walk without any.
const ISOLATION_STEPS: [u64; 4] = [0, 25, 60, 120];

/// The possible weights of a timer. Each walk assigns one to each of the lock's timers.
const TIMER_WEIGHTS: [u64; 3] = [1, 4, 16];

type State<P> = SystemState<<Untimed as Timing<P>>::Slot>;

/// Returns true if these bounds allow every step of such a walk.
pub(crate) fn is_unbounded(bounds: &Bounds) -> bool {
    bounds.faults == u8::MAX && bounds.delays == Some(u8::MAX) && bounds.drops == u8::MAX
}

/// The cause of a possible step.
#[derive(Clone, Copy)]
struct Candidate {
    kind: Kind,
    slot: usize,
    cause: StepCause,
    /// Its weight among those of its kind.
    weight: u64,
}

/// Picks the action for this step of the walk; `None` if there is none.
pub(super) fn pick<P: Protocol>(
    mix: &Mix,
    model: &LockModel<P>,
    state: &State<P>,
    step: usize,
) -> Option<SystemAction> {
    let due = state.in_flight().get(usize::from(state.late)).map(|slot| slot.unpack());
    if let Some(message) = due.filter(|it| is_cut(mix, model, *it, step)) {
        return Some(SystemAction::Drop(message));
    }
    let mut candidates = of_messages(model, state);
    of_nodes(mix, model, state, &mut candidates);
    let mut actions = Vec::new();
    loop {
        let drawn = |what: &str| mix.draw((step, candidates.len(), what));
        let mut kinds = Vec::new();
        for Candidate { kind, .. } in &candidates {
            kinds.extend((!kinds.contains(kind)).then_some(*kind));
        }
        let kind = kinds[weighted(drawn("kind"), kinds.iter().map(|it| mix.weight(*it)))?];
        let weights = candidates.iter().map(|it| if it.kind == kind { it.weight } else { 0 });
        let position = weighted(drawn("cause"), weights)?;
        let outcome = drawn("outcome");
        let Candidate { slot, cause, .. } = candidates.swap_remove(position);
        if let (Kind::Loss, StepCause::Message(message)) = (kind, cause) {
            return Some(SystemAction::Drop(message));
        }
        model.actions_by(state, slot, cause, &mut actions);
        let duplicates = kind == Kind::Duplicate;
        actions.retain(|it| matches!(it, SystemAction::Step { keep, .. } if *keep == duplicates));
        if let Some(position) = outcome.checked_rem(actions.len() as u64) {
            return Some(actions[position as usize]);
        }
    }
}

/// Returns a position, with a probability in proportion to its weight.
fn weighted(drawn: u64, mut weights: impl Iterator<Item = u64> + Clone) -> Option<usize> {
    let ticket = drawn.checked_rem(weights.clone().sum())?;
    let mut sum = 0;
    weights.position(|weight| {
        sum += weight;
        ticket < sum
    })
}

/// Returns true if a message goes between the isolated server and another one.
fn is_cut<P: Protocol>(
    mix: &Mix,
    model: &LockModel<P>,
    flight: InFlightMessage,
    step: usize,
) -> bool {
    let length = ISOLATION_STEPS[mix.draw("isolation") as usize % ISOLATION_STEPS.len()];
    let Some(period) = (step as u64).checked_div(length) else { return false };
    let servers = model.configuration().setting.protocol.servers();
    // The last value isolates no server.
    let isolated = mix.draw(("isolated", period)) as usize % (servers + 1);
    let ends = [model.expander().sender(flight.message), model.expander().receiver(flight.message)];
    ends.contains(&isolated) && ends.iter().all(|end| *end < servers)
}

fn of_messages<P: Protocol>(model: &LockModel<P>, state: &State<P>) -> Vec<Candidate> {
    let late = usize::from(state.late);
    let is_idle = late == state.in_flight().len();
    let mut candidates = Vec::new();
    for (position, flight) in state.in_flight().iter().map(|slot| slot.unpack()).enumerate() {
        let kinds: &[Kind] = match position {
            _ if position == late => &[Kind::Delivery, Kind::Duplicate, Kind::Loss],
            _ if is_idle => &[Kind::LateDelivery],
            _ => &[Kind::Overtaking],
        };
        let slot = model.expander().receiver(flight.message);
        let cause = StepCause::Message(flight);
        candidates.extend(kinds.iter().map(|&kind| Candidate { kind, slot, cause, weight: 1 }));
    }
    candidates
}

/// Adds timers, crashes and restarts. While a message is due, they overtake it.
fn of_nodes<P: Protocol>(
    mix: &Mix,
    model: &LockModel<P>,
    state: &State<P>,
    out: &mut Vec<Candidate>,
) {
    let config = model.configuration();
    let is_idle = usize::from(state.late) == state.in_flight().len();
    for (slot, node) in model.nodes().iter().enumerate() {
        let mut add = |kind, cause, weight| {
            let kind = if is_idle { kind } else { Kind::Overtaking };
            out.push(Candidate { kind, slot, cause, weight });
        };
        if !model.expander().locals.get(state.nodes[slot]).is_up() {
            add(Kind::Restart, StepCause::Start, 1);
            continue;
        }
        if config.bounds.may_die(*node) {
            let kind =
                if let NodeId::Server(_) = node { Kind::ServerCrash } else { Kind::ClientCrash };
            let power =
                config.bounds.power_failures > 0 && !mix.draw(("power", slot)).is_multiple_of(4);
            add(kind, StepCause::Crash { power }, 1);
        }
        for &number in &model.expander().readiness(state.nodes[slot]).timers {
            let timer = model.expander().timer(number);
            let weight = TIMER_WEIGHTS[mix.draw(timer) as usize % TIMER_WEIGHTS.len()];
            match timer {
                _ if !config.fires(timer) => {}
                SystemTimer::Application(_) => add(Kind::Application, StepCause::Timer(number), 1),
                SystemTimer::Client(_) => {
                    add(Kind::ClientTimeout, StepCause::Timer(number), weight)
                }
                SystemTimer::Server(_) => {
                    add(Kind::ServerTimeout, StepCause::Timer(number), weight)
                }
            }
        }
    }
}
