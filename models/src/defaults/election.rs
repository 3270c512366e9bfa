//! Finds the steps that bring a new cluster into service.
//!
//! Every timeout counts as a fault, so a model that had to elect its first leader would have no
//! faults left. The servers' timers fire in turn, and all messages arrive in order, until a client
//! can get the lock. That needs no knowledge of the protocol.

use crate::action::{StepCause, SystemAction};
use crate::reduction::Reductions;
use crate::state::{MessageSlot, SystemState};
use crate::state_space::LockModel;
use crate::timing::{Timing, Untimed};
use locklab_contract::contract::{Erased, Protocol};
use locklab_contract::goal::Goal;
use locklab_contract::model::{ModelConfig, Prelude, PreludeStage};

/// The number of times that each server's timers fire.
const MAX_ROUNDS: usize = 12;

/// The number of deliveries after which the cluster is assumed never to become idle.
const MAX_DELIVERIES: usize = 200;

/// The number of timeouts in which a client must find the leader.
const MAX_RETRIES: u8 = 4;

/// The start of a model.
#[derive(Default)]
pub(super) struct Start {
    /// `None` if the servers need no timeout to serve a client.
    pub(super) prelude: Option<Prelude<Erased>>,
    /// The number of timeouts that a client then needs for its first grant.
    pub(super) retries: u8,
}

#[derive(Clone)]
struct Path<'a> {
    model: &'a LockModel<Erased>,
    state: SystemState<<Untimed as Timing<Erased>>::Slot>,
    has_grant: bool,
}

/// Finds the steps that lead to a first grant. Returns `None` if it finds none.
pub(super) fn start_of(config: &ModelConfig<Erased>) -> Option<Start> {
    let model = &LockModel::reduced(config.clone(), Reductions::NONE);
    let servers = config.setting.protocol.servers();
    let mut path = Path { model, state: model.plain_begin(), has_grant: false };
    path.deliver_all()?;
    // The storage is the last node, and takes no part.
    let idle = PreludeStage::among(&model.nodes()[..model.nodes().len() - 1]);
    let mut stages = vec![idle.clone()];
    for turn in 0..MAX_ROUNDS * servers {
        // The client's first timer starts its request.
        if let Some(retries) = (0..=MAX_RETRIES).find(|it| path.can_grant(servers, it + 1)) {
            let about = "the servers have elected a leader".to_owned();
            return Some(Start {
                prelude: (turn > 0).then_some(Prelude { about, stages }),
                retries,
            });
        }
        let server = turn % servers;
        for timer in path.timers(server) {
            let Some(next) = path.after_timer(server, *timer) else { continue };
            let timer = model.expander().timer(*timer).clone();
            stages.push(idle.clone().after(model.nodes()[server], timer));
            path = next;
        }
    }
    None
}

impl<'a> Path<'a> {
    fn timers(&self, slot: usize) -> &'a [u16] {
        &self.model.expander().readiness(self.state.nodes[slot]).timers
    }

    /// Returns true if a client gets the lock within this many of its own timers.
    fn can_grant(&self, client: usize, timers: u8) -> bool {
        let mut next = self.timers(client).iter().filter_map(|it| self.after_timer(client, *it));
        self.has_grant || timers > 0 && next.any(|path| path.can_grant(client, timers - 1))
    }

    fn after_timer(&self, slot: usize, timer: u16) -> Option<Self> {
        let mut path = self.clone();
        path.take(slot, StepCause::Timer(timer))?;
        path.deliver_all()?;
        Some(path)
    }

    fn deliver_all(&mut self) -> Option<()> {
        let expander = self.model.expander();
        for _ in 0..MAX_DELIVERIES {
            let Some(flight) = self.state.in_flight().first().map(|slot| slot.unpack()) else {
                return Some(());
            };
            self.take(expander.receiver(flight.message), StepCause::Message(flight))?;
        }
        None
    }

    fn take(&mut self, slot: usize, cause: StepCause) -> Option<()> {
        let transition = *self
            .model
            .expander()
            .transitions(slot, self.state.nodes[slot], cause, false)
            .first()?;
        let action = SystemAction::Step { node: slot as u8, cause, transition, keep: false };
        let next = self.model.plain_successor(&self.state, action)?;
        self.state = next.state;
        self.has_grant |= next.goals.contains(Goal::Granted);
        Some(())
    }
}
