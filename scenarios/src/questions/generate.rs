//! Draws cases from a space, and varies them without leaving it.

use super::Question;
use super::case::{Case, Load, SHORT_JOB_MS};
use super::setup::SCALE_MS;
use super::space::Space;
use super::step::{Action, Group, Moment, Shape, Step};
use locklab_contract::contract::Trigger;
use locklab_sim::rng::SimRng;

/// Faults are aimed at jobs after this time, when the first election is over.
const WARM_UP_MS: u64 = 2_000;
const MAX_RIVALS: u64 = 3;
const MAX_JOBS: u64 = 3;

/// How long a run continues after each rival has made another request.
const WATCH_MS: u64 = 2_000;

/// The events of the holder's job. One is repeated to make it more likely.
const HOLDER_EVENTS: [Trigger; 4] =
    [Trigger::Acquires, Trigger::Granted, Trigger::Granted, Trigger::Checked];

pub(super) fn pick<'a, T>(rng: &mut SimRng, items: &'a [T]) -> &'a T {
    &items[rng.below(items.len() as u64) as usize]
}

/// Changes a number by a few units, or by up to a quarter.
fn nudge(rng: &mut SimRng, value: &mut u64) {
    let reach = *pick(rng, &[5, 5 + *value / 30, 5 + *value / 4]);
    *value = rng.between(value.saturating_sub(reach), *value + reach);
}

impl Space<'_> {
    /// Draws a case. With `is_short`, all its jobs are short.
    pub(super) fn draw(&self, rng: &mut SimRng, is_short: bool) -> Case {
        let mut case = Case {
            question: self.question,
            load: self.draw_load(rng, is_short),
            steps: Vec::new(),
            watch_ms: 0,
            servers: None,
            has_slow_writes: rng.percent(15),
            is_on_connections: self.subject.has_both_links && rng.percent(30),
            is_fenced: false,
        };
        for (slot, shapes) in self.slots.iter().enumerate() {
            if !shapes.is_empty() && (slot == 0 || rng.percent(60)) {
                case.steps.push(self.draw_step(rng, slot, &case));
            }
        }
        self.confine(case)
    }

    /// Returns a case of this space that differs from this one in a few respects.
    pub(super) fn vary(&self, rng: &mut SimRng, case: &Case) -> Case {
        let mut case = case.clone();
        case.has_slow_writes ^= rng.percent(8);
        case.is_on_connections ^= self.subject.has_both_links && rng.percent(8);
        case.load.continues ^= rng.percent(8);
        for _ in 0..rng.between(1, 3) {
            match self.slots.is_empty() || rng.percent(45) {
                true => self.vary_load(rng, &mut case.load),
                false => self.vary_steps(rng, &mut case),
            }
        }
        self.confine(case)
    }

    fn draw_load(&self, rng: &mut SimRng, is_short: bool) -> Load {
        let longest = if is_short { SHORT_JOB_MS } else { self.subject.max_job_ms };
        let job = *pick(rng, &[longest, longest, longest.min(self.subject.lease_ms)]);
        let rival_job = *pick(rng, &[SHORT_JOB_MS, SHORT_JOB_MS, longest.min(SCALE_MS * 3 / 10)]);
        let idle_ms = match rng.below(8) {
            0 if is_short => rng.between(0, SCALE_MS / 10),
            1 => rng.between(WARM_UP_MS, self.subject.max_idle_ms()),
            _ => WARM_UP_MS + rng.between(0, SCALE_MS * 4 / 10),
        };
        // The rivals are busy, collide with the holder, or let it go first.
        let rival_idle = [
            rng.between(0, SCALE_MS / 10),
            rng.between(0, SCALE_MS * 3 / 10),
            idle_ms,
            idle_ms + rng.between(0, SCALE_MS / 5),
        ];
        Load {
            jobs: if rng.percent(75) { 1 } else { rng.between(2, MAX_JOBS) },
            continues: rng.percent(50),
            idle_ms,
            job_ms: if rng.percent(10) { job } else { rng.between(0, job) },
            rivals: rng.between(1, MAX_RIVALS),
            rival_idle_ms: *pick(rng, &rival_idle),
            jitter_ms: *pick(rng, &[0, self.subject.exchange_ms, SCALE_MS / 20]),
            rival_job_ms: rng.between(0, rival_job),
        }
    }

    fn vary_load(&self, rng: &mut SimRng, load: &mut Load) {
        let other = self.draw_load(rng, load.is_short());
        let (value, drawn) = match rng.below(9) {
            0 => (&mut load.jobs, other.jobs),
            1 => (&mut load.idle_ms, other.idle_ms),
            2 | 3 => (&mut load.job_ms, other.job_ms),
            4 => (&mut load.rivals, other.rivals),
            5 | 6 => (&mut load.rival_idle_ms, other.rival_idle_ms),
            7 => (&mut load.jitter_ms, other.jitter_ms),
            _ => (&mut load.rival_job_ms, other.rival_job_ms),
        };
        match *value > SHORT_JOB_MS && rng.percent(50) {
            true => nudge(rng, value),
            false => *value = drawn,
        }
    }

    fn vary_steps(&self, rng: &mut SimRng, case: &mut Case) {
        let slots = self.slots_of(&case.steps).expect("a varied case belongs to the space");
        let slot = rng.below(self.slots.len() as u64) as usize;
        if self.slots[slot].is_empty() {
            return;
        }
        let other = self.draw_step(rng, slot, case);
        let index = match slots.binary_search(&slot) {
            Ok(index) => index,
            Err(index) => return case.steps.insert(index, other),
        };
        let step = &mut case.steps[index];
        match rng.below(9) {
            0 | 1 => step.shape = other.shape,
            2 | 3 => step.moment = other.moment,
            4 => step.size = other.size,
            5 => nudge(rng, &mut step.size),
            6 if index > 0 => drop(case.steps.remove(index)),
            _ => nudge(rng, &mut step.moment.after_ms),
        }
    }

    fn draw_step(&self, rng: &mut SimRng, slot: usize, case: &Case) -> Step {
        let setup = self.subject.setup;
        let shape = pick(rng, &self.slots[slot]).clone();
        let largest = setup.max_size(shape.action);
        let size = match rng.below(7) {
            0 | 1 if matches!(shape.action, Action::Ahead | Action::Back) => {
                rng.between(0, self.subject.lease_ms.max(SCALE_MS) * 2)
            }
            1 => rng.between(0, largest / 5),
            2 => rng.between(0, largest),
            3 if !shape.action.is_on_clock() => self.near_expiry(rng),
            _ => largest,
        };
        let early_percent = match self.question {
            _ if shape.action.is_on_clock() => 50,
            Question::ServerLosesDisk if slot > 0 => 40,
            _ if shape.action.is_partition() => 10,
            _ => 0,
        };
        if rng.percent(early_percent) {
            // A partition that ends soon after the grant decides which servers store it.
            let lead = rng.between(0, case.load.idle_ms);
            let moment = Moment { event: None, after_ms: case.load.idle_ms - lead };
            let is_brief = shape.action.is_partition() && rng.percent(70);
            let size = if is_brief { lead + rng.between(0, 1_000) } else { size };
            return Step { shape, moment, size };
        }
        let moment = match case.steps.first() {
            Some(first) if slot > 0 && rng.percent(40) => first.moment,
            // This fault hits the recovery from the first.
            Some(first) if slot > 0 && rng.percent(30) => {
                let ends = [first.duration_ms(), self.near_expiry(rng)];
                let delay =
                    pick(rng, &ends).saturating_sub(rng.between(0, self.subject.exchange_ms));
                Moment { after_ms: first.moment.after_ms + delay, ..first.moment }
            }
            _ => self.draw_moment(rng, &shape, &case.load),
        };
        Step { shape, moment, size }
    }

    /// Draws a time at which a lease is about to end.
    fn near_expiry(&self, rng: &mut SimRng) -> u64 {
        let lease = self.subject.lease_ms;
        let margin = *pick(rng, &[lease / 20, lease / 2]);
        rng.between(lease - margin, lease)
    }

    fn draw_moment(&self, rng: &mut SimRng, shape: &Shape, load: &Load) -> Moment {
        let of_servers = &self.subject.server_events;
        let is_at_server = shape.involves(Group::Subject) || rng.percent(35);
        let (event, occurrences) = match is_at_server && !of_servers.is_empty() {
            true => (*pick(rng, of_servers), *pick(rng, &[1, 3, 9])),
            false => (*pick(rng, &HOLDER_EVENTS), load.jobs),
        };
        let work = if event == Trigger::Granted { load.job_ms } else { 0 };
        // With several faults, one can hit the recovery from another.
        let outage = self.subject.setup.max_size(Action::Cut);
        let recovery = if self.slots.len() > 1 { outage } else { 0 };
        let exchange = self.subject.exchange_ms;
        let latest = *pick(rng, &[0, 0, 2, exchange / 4, exchange, work, work, recovery]);
        let nth = rng.between(1, occurrences) as u32;
        Moment { event: Some((event, nth)), after_ms: rng.between(0, latest) }
    }

    /// Clamps a case to the bounds of the space. Its shapes must already belong to the space.
    pub(super) fn confine(&self, mut case: Case) -> Case {
        let setup = self.subject.setup;
        let load = &mut case.load;
        load.job_ms = load.job_ms.min(self.subject.max_job_ms).max(1);
        load.continues &= load.is_short();
        load.rivals = load.rivals.max(self.subject.min_rivals());
        let min_idle = if load.is_short() { SCALE_MS / 40 } else { WARM_UP_MS };
        let max_idle = self.subject.max_idle_ms();
        load.idle_ms = load.idle_ms.clamp(min_idle, max_idle);
        load.jobs = load
            .jobs
            .min(max_idle * 5 / 2 / (load.idle_ms + load.job_ms))
            .max(first_aimed_job(load));
        load.rival_idle_ms = load.rival_idle_ms.clamp(SCALE_MS / 40, max_idle);
        load.rival_job_ms = load.rival_job_ms.min(self.subject.max_job_ms).max(1);
        case.watch_ms = case.watch_ms.max(load.rival_idle_ms + load.jitter_ms + WATCH_MS);
        case.servers = self.subject.servers;
        case.has_slow_writes &= self.subject.can_slow_writes;
        case.is_on_connections &= self.subject.has_both_links;
        case.is_fenced &= self.subject.lock.semantics().fenced;
        keep_one_fault_per_clock(&mut case.steps);

        let outage = setup.max_size(Action::Cut);
        let partitions = case.steps.iter().filter(|step| step.shape.action.is_partition());
        let partitioned: u64 = partitions.map(|step| step.size.min(outage)).sum();
        for step in &mut case.steps {
            step.size = step.size.max(1).min(setup.max_size(step.shape.action));
            if step.shape.action.is_partition() && partitioned > outage {
                let share = u128::from(step.size) * u128::from(outage) / u128::from(partitioned);
                step.size = share as u64;
            }
            step.moment = self.confine_moment(step, &case.load);
        }
        case
    }

    fn confine_moment(&self, step: &Step, load: &Load) -> Moment {
        let Step { shape, mut moment, .. } = step.clone();
        let of_servers = &self.subject.server_events;
        if matches!(shape.action, Action::Lag | Action::Delay) {
            let nth = moment.event.map_or(1, |(_, nth)| nth);
            moment = Moment { event: Some((Trigger::Checked, nth)), after_ms: 0 };
        }
        let is_reported = moment.event.is_some_and(|(event, _)| of_servers.contains(&event));
        if !is_reported && shape.involves(Group::Subject) {
            moment = Moment::on(of_servers[0]);
        } else if !is_reported && moment.is_at_server() {
            moment = Moment::on(Trigger::Granted);
        }
        if let Some((_, nth)) = moment.event.as_mut().filter(|it| !it.0.is_reported_by_servers()) {
            *nth = (*nth).clamp(first_aimed_job(load) as u32, load.jobs as u32);
        }
        let recovery = self.subject.setup.max_size(Action::Cut) * 2;
        moment.after_ms = moment.after_ms.min(load.job_ms + recovery);
        moment
    }
}

/// The number of the holder's first job after the warm-up.
fn first_aimed_job(load: &Load) -> u64 {
    WARM_UP_MS.div_ceil(load.idle_ms)
}

/// Two faults on one clock would add up to more than the row's bound.
fn keep_one_fault_per_clock(steps: &mut Vec<Step>) {
    let mut faulty = Vec::new();
    steps.retain(|step| {
        let group = match step.shape.nodes[0] {
            _ if !step.shape.action.is_on_clock() => return true,
            clients @ (Group::Holder | Group::Rivals) => clients,
            _ => Group::Servers,
        };
        let is_first = !faulty.contains(&group);
        faulty.push(group);
        is_first
    });
}
