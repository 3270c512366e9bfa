//! The depth-first search of one lock's subhistory.

use super::BudgetExceeded;
use super::plan::{Demand, Moment, Plan, Task};
use crate::spec::linearizable::history::LockAction;
use crate::spec::linearizable::semantics::{LockSemantics, LockState};
use locklab_contract::contract::Sharing;
use locklab_contract::id::Owner;
use std::collections::BTreeMap;

/// The result of a search.
pub(super) enum Fit {
    /// All operations fit, and leave the lock in this state.
    Whole(LockState),
    /// Nothing comes beyond the event at this position, but all before it fits.
    Until(usize),
}

/// The operations of unknown outcome that are left to each process, with their numbers.
type Spare = Vec<((Owner, LockAction), u32)>;

/// The states that were met at one moment: what they had observed and to spare, by all else.
type Met = BTreeMap<(LockState, Vec<u32>), Vec<(Vec<u32>, Spare)>>;

/// One possible state between two events.
#[derive(Clone, Debug, Default)]
struct State {
    lock: LockState,
    /// The open operations that took effect, in ascending order.
    taken: Vec<u32>,
    /// The open operations that only observe the lock and have done so, in ascending order.
    observed: Vec<u32>,
    spare: Spare,
}

/// The order in which possibilities are tried.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// The whole hold of a client that does not go on to release it.
    PassingHold,
    /// The operation whose return is due.
    Due,
    /// The end of a hold that the history tells of.
    End,
    /// The end of a hold that nobody saw.
    UnseenEnd,
    /// The grant to a client that goes on to release it.
    EarlyGrant,
    /// A grant that nobody saw.
    UnseenGrant,
}

/// The search through one plan.
pub(super) struct Search<'a> {
    plan: &'a Plan,
    semantics: LockSemantics,
    steps: &'a mut u64,
    /// The states that were met at each moment.
    met: Vec<Met>,
}

impl<'a> Search<'a> {
    pub(super) fn new(plan: &'a Plan, semantics: LockSemantics, steps: &'a mut u64) -> Self {
        let met = vec![BTreeMap::new(); plan.moments.len()];
        Self { plan, semantics, steps, met }
    }

    pub(super) fn run(&mut self) -> Result<Fit, BudgetExceeded> {
        let mut todo = vec![(0, State::default())];
        let mut furthest = 0;
        while let Some((from, mut state)) = todo.pop() {
            let Some((moment, due)) = self.advance(from, &mut state)? else {
                return Ok(Fit::Whole(state.lock));
            };
            furthest = furthest.max(moment);
            self.drop_useless(&mut state, moment);
            if self.is_new(&state, moment)? {
                self.branch(moment, due, &state, &mut todo)?;
            }
        }
        Ok(Fit::Until(self.plan.positions[furthest]))
    }

    fn spend(&mut self, steps: usize) -> Result<(), BudgetExceeded> {
        *self.steps = self.steps.checked_sub(steps as u64).ok_or(BudgetExceeded)?;
        Ok(())
    }

    /// Goes on to the next return of an operation that has not taken effect.
    fn advance(
        &mut self,
        from: usize,
        state: &mut State,
    ) -> Result<Option<(usize, u32)>, BudgetExceeded> {
        for (moment, event) in self.plan.moments.iter().enumerate().skip(from) {
            self.spend(1)?;
            match *event {
                Moment::Called(task) => self.observe(state, &[task], moment),
                Moment::Spare(owner, action) => state.add_spare(owner, action),
                Moment::Returned(task) if state.gives_up(task) => {}
                Moment::Returned(task) => return Ok(Some((moment, task))),
                Moment::Freed(task) if state.gives_up(task) => {}
                Moment::Freed(task) => {
                    let Task { owner, demand, .. } = self.plan.tasks[task as usize];
                    if let Demand::Any(action) = demand {
                        state.add_spare(owner, action);
                    }
                }
            }
        }
        Ok(None)
    }

    /// Returns true if all that must come before this operation has taken effect.
    fn is_due(&self, state: &State, task: u32, moment: usize) -> bool {
        let done = |first: u32| {
            self.plan.tasks[first as usize].returned < moment || state.has_taken(first)
        };
        self.plan.tasks[task as usize].after.is_none_or(done)
    }

    /// Does those of the operations that only observe the lock and fit its state.
    fn observe(&self, state: &mut State, open: &[u32], moment: usize) {
        for task in open {
            let Task { owner, demand, mode, .. } = self.plan.tasks[*task as usize];
            let fits = match demand {
                Demand::Refusal => state.lock.may_refuse(self.semantics, owner, mode),
                Demand::NotHeld => !state.lock.is_held_by(owner),
                _ => false,
            };
            if fits
                && self.is_due(state, *task, moment)
                && let Err(place) = state.observed.binary_search(task)
            {
                state.observed.insert(place, *task);
            }
        }
    }

    /// Drops the operations of unknown outcome that cannot help any more.
    fn drop_useless(&self, state: &mut State, moment: usize) {
        let State { lock, spare, .. } = state;
        let strict = self.plan.refused >= moment;
        spare.retain(|((owner, action), _)| {
            let grants = strict || self.plan.will_release(*owner, moment);
            let granted = || self.plan.will_be_granted(*owner, moment) || lock.is_held_by(*owner);
            grants || (!action.acquires() && granted())
        });
    }

    /// Remembers a state, unless one was met at this moment that can do all that it can.
    fn is_new(&mut self, state: &State, moment: usize) -> Result<bool, BudgetExceeded> {
        let key = (state.lock.clone(), state.taken.clone());
        let met = self.met[moment].entry(key).or_default();
        let left = (state.observed.clone(), state.spare.clone());
        let known = met.iter().any(|other| covers(other, &left));
        let compared = state.size() * (met.len() + 1);
        if !known {
            met.retain(|other| !covers(&left, other));
            met.push(left);
        }
        self.spend(compared)?;
        Ok(!known)
    }

    /// Adds all states that can follow, the best last, at the return of an operation that is due.
    fn branch(
        &mut self,
        moment: usize,
        due: u32,
        state: &State,
        todo: &mut Vec<(usize, State)>,
    ) -> Result<(), BudgetExceeded> {
        let plan = self.plan;
        let open = &plan.open[moment];
        let mut found: Vec<(Rank, usize, State)> = Vec::new();
        for task in open.iter().copied() {
            self.spend(1)?;
            if state.has_taken(task) || !self.is_due(state, task, moment) {
                continue;
            }
            self.spend(open.len())?;
            for (rank, lock) in self.effects(state, task, due, open).into_iter().flatten() {
                let mut next = State { lock, ..state.clone() };
                let mut moment = moment;
                if task == due {
                    moment += 1;
                } else {
                    next.take(task);
                }
                self.observe(&mut next, open, moment);
                found.push((rank, moment, next));
            }
        }
        for (place, ((owner, action), _)) in state.spare.iter().enumerate() {
            self.spend(open.len())?;
            if let Some((rank, lock)) = self.unseen_effect(state, *owner, *action, due, open) {
                let mut next = State { lock, ..state.clone() };
                next.use_spare(place);
                self.observe(&mut next, open, moment);
                found.push((rank, moment, next));
            }
        }
        self.spend(found.len() * state.size())?;
        found.sort_by_key(|(rank, ..)| *rank);
        todo.extend(found.into_iter().rev().map(|(_, moment, state)| (moment, state)));
        Ok(())
    }

    /// Returns the effects that an open operation can have now, if they serve the one that is due.
    fn effects(
        &self,
        state: &State,
        number: u32,
        due: u32,
        open: &[u32],
    ) -> [Option<(Rank, LockState)>; 2] {
        let task = &self.plan.tasks[number as usize];
        let (owner, lock) = (task.owner, &state.lock);
        let is_due = number == due;
        let effect = match task.demand {
            Demand::Refusal | Demand::NotHeld => None,
            _ if !is_due && self.has_an_earlier_twin(state, number, open) => None,
            Demand::Grant(token) => {
                let serves = is_due || self.serves(state, task, due, open);
                let in_order = task.below.is_none() || lock.newest() >= task.below;
                let rank = match (is_due, task.kept) {
                    (true, _) => Rank::Due,
                    (_, true) => Rank::EarlyGrant,
                    (_, false) => Rank::PassingHold,
                };
                let lock = (serves && in_order)
                    .then(|| lock.granted(self.semantics, owner, task.mode, token));
                lock.flatten().map(|lock| (rank, lock))
            }
            Demand::Release => {
                let rank = if is_due { Rank::Due } else { Rank::End };
                lock.released(owner).map(|lock| (rank, lock))
            }
            // Without a hold it ends nothing, which may be better than to end the next one.
            Demand::LeaseEnd => {
                let rank = if is_due { Rank::Due } else { Rank::End };
                Some((rank, lock.lease_ended(owner)))
            }
            Demand::Any(action) => self.unseen_effect(state, owner, action, due, open),
        };
        // An operation that comes first may also be done without an effect.
        let none = match task.demand {
            Demand::Any(action) if action.acquires() => {
                lock.may_refuse(self.semantics, owner, action.mode())
            }
            Demand::Any(_) => !lock.is_held_by(owner),
            _ => false,
        };
        [effect, (none && task.leads).then(|| (Rank::UnseenEnd, lock.clone()))]
    }

    /// Returns the effect that an operation of unknown outcome can have now.
    fn unseen_effect(
        &self,
        state: &State,
        owner: Owner,
        action: LockAction,
        due: u32,
        open: &[u32],
    ) -> Option<(Rank, LockState)> {
        let lock = &state.lock;
        match action {
            LockAction::Acquire | LockAction::AcquireIn(_) => {
                // Nothing but a release needs a grant that nobody saw.
                let releases = |task: &Task| task.owner == owner && task.demand == Demand::Release;
                let serves = self.is_to_be_refused(state, due, open)
                    || self.plan.tasks[due as usize].owner == owner
                    || self.any_open(state, open, releases);
                let lock = serves
                    .then(|| lock.granted(self.semantics, owner, action.mode(), None))
                    .flatten()?;
                Some((Rank::UnseenGrant, lock))
            }
            LockAction::Release => lock.released(owner).map(|lock| (Rank::UnseenEnd, lock)),
            LockAction::LeaseEnded => {
                lock.is_held_by(owner).then(|| (Rank::UnseenEnd, lock.lease_ended(owner)))
            }
        }
    }

    /// Returns true if a refusal is due, or comes before something that is: somebody must have the
    /// lock for that. Of a shared lock, several may have to, so an early grant serves any open refusal.
    fn is_to_be_refused(&self, state: &State, due: u32, open: &[u32]) -> bool {
        let refusal = |task: &Task| task.demand == Demand::Refusal;
        let shared = self.semantics.mutex().sharing != Sharing::Alone;
        self.semantics.is_strict()
            && (refusal(&self.plan.tasks[due as usize])
                || self.any_open(state, open, |task| refusal(task) && (task.leads || shared)))
    }

    fn any_open(&self, state: &State, open: &[u32], is: impl Fn(&Task) -> bool) -> bool {
        open.iter().any(|task| is(&self.plan.tasks[*task as usize]) && !state.has_taken(*task))
    }

    /// Returns true if a grant before the operation that is due can be of use: something that was
    /// called can end it again.
    fn serves(&self, state: &State, grant: &Task, due: u32, open: &[u32]) -> bool {
        let owner = grant.owner;
        if self.is_to_be_refused(state, due, open) || self.plan.tasks[due as usize].owner == owner {
            return true;
        }
        let ends = |task: &Task| {
            let ends = !matches!(
                task.demand,
                Demand::Grant(_)
                    | Demand::Refusal
                    | Demand::NotHeld
                    | Demand::Any(LockAction::Acquire | LockAction::AcquireIn(_))
            );
            task.owner == owner && ends
        };
        if self.any_open(state, open, ends) {
            return true;
        }
        let spare = |acquire: bool| {
            let of_owner = |((process, action), _): &((Owner, LockAction), u32)| {
                *process == owner && action.acquires() == acquire
            };
            state.spare.iter().any(of_owner)
        };
        // The release that follows needs a hold, which only another grant can give it then.
        spare(false) && (!grant.kept || state.lock.is_held_by(owner) || spare(true))
    }

    /// Returns true if an open operation that does the same for the same owner returns earlier: it
    /// may as well come first. Only where anybody may release are there two of one owner.
    fn has_an_earlier_twin(&self, state: &State, number: u32, open: &[u32]) -> bool {
        let task = &self.plan.tasks[number as usize];
        self.semantics == LockSemantics::Unowned
            && !task.leads
            && self.any_open(state, open, |other| {
                other.demand == task.demand
                    && other.returned < task.returned
                    && other.after.is_none()
            })
    }
}

impl State {
    /// Returns the number of its entries.
    fn size(&self) -> usize {
        1 + self.taken.len() + self.observed.len() + self.spare.len()
    }

    fn has_taken(&self, task: u32) -> bool {
        self.taken.binary_search(&task).is_ok() || self.observed.binary_search(&task).is_ok()
    }

    fn take(&mut self, task: u32) {
        if let Err(place) = self.taken.binary_search(&task) {
            self.taken.insert(place, task);
        }
    }

    /// Forgets an operation that took effect, or returns false if it did not.
    fn gives_up(&mut self, task: u32) -> bool {
        let forget = |done: &mut Vec<u32>| {
            let place = done.binary_search(&task);
            place.map(|place| done.remove(place)).is_ok()
        };
        forget(&mut self.taken) || forget(&mut self.observed)
    }

    fn add_spare(&mut self, owner: Owner, action: LockAction) {
        match self.spare.binary_search_by_key(&(owner, action), |(key, _)| *key) {
            Ok(place) => self.spare[place].1 += 1,
            Err(place) => self.spare.insert(place, ((owner, action), 1)),
        }
    }

    fn use_spare(&mut self, place: usize) {
        self.spare[place].1 -= 1;
        if self.spare[place].1 == 0 {
            self.spare.remove(place);
        }
    }
}

/// Returns true if one has observed as much as the other and has as much to spare, or more.
fn covers(one: &(Vec<u32>, Spare), other: &(Vec<u32>, Spare)) -> bool {
    let mut left = one.1.iter();
    let enough = other.1.iter().all(|(key, count)| {
        let found = left.find(|(found, _)| found >= key);
        found.is_some_and(|(found, left)| found == key && left >= count)
    });
    enough && other.0.iter().all(|task| one.0.binary_search(task).is_ok())
}
