//! Draws random cases from a space. All times scale with the lease.

use super::Question;
use super::case::{Case, Load, SHORT_JOB_MS};
use super::service::RESTART_MS;
use super::space::Space;
use super::step::{Action, Group, Moment, Shape, Step};
use locklab_contract::contract::Trigger;
use locklab_sim::rng::SimRng;

const MAX_RIVALS: u64 = 3;
const MAX_JOBS: u64 = 3;
const MAX_FIRST_JOB: u64 = 20;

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
            has_own_timeouts: self.subject.setup.has_own_timeouts,
            until_ms: None,
            is_fenced: false,
        };
        for (slot, shapes) in self.slots.iter().enumerate() {
            if !shapes.is_empty() && (slot == 0 || rng.percent(60)) {
                case.steps.push(self.draw_step(rng, slot, &case));
            }
        }
        self.confine(case)
    }

    /// Returns an aimed case with one of its times moved, or with other delays.
    pub(super) fn nudged(&self, case: &Case, rng: &mut SimRng) -> Case {
        let mut case = case.clone();
        case.has_slow_writes &= rng.percent(70);
        case.is_on_connections ^= self.subject.has_both_links && rng.percent(20);
        let movable = case.steps.iter_mut().filter(|it| !it.shape.action.is_rate());
        let mut times = Vec::from_iter(movable.map(|step| &mut step.moment.after_ms));
        times.push(&mut case.load.job_ms);
        let index = rng.below(times.len() as u64) as usize;
        nudge(rng, times[index]);
        case.load.job_ms = case.load.job_ms.clamp(1, self.max_job_ms());
        case
    }

    /// The longest job. A longer one would only repeat its renewals.
    fn max_job_ms(&self) -> u64 {
        self.subject.max_job_ms.min(self.subject.horizon_ms * 5 / 4)
    }

    fn max_size(&self, action: Action) -> u64 {
        match action {
            Action::Wipe => RESTART_MS,
            Action::Exit | Action::Vanish => 0,
            _ if action.is_on_clock() => self.subject.reach(self.question),
            _ => self.subject.horizon_ms,
        }
    }

    fn draw_load(&self, rng: &mut SimRng, is_short: bool) -> Load {
        let (lease, start) = (self.subject.lease_ms, self.subject.start_ms);
        let longest = if is_short { SHORT_JOB_MS } else { self.max_job_ms() };
        let job = *pick(rng, &[longest, longest, longest.min(lease)]);
        let rival_job = *pick(rng, &[SHORT_JOB_MS, SHORT_JOB_MS, longest.min(lease * 3 / 10)]);
        let idle_ms = match rng.below(8) {
            0 if is_short => rng.between(0, lease / 10),
            1 => start + rng.between(0, lease),
            _ => start + rng.between(0, lease * 4 / 10),
        };
        // The rivals are busy, collide with the holder, or let it go first.
        let rival_idle = [
            rng.between(0, lease / 10),
            rng.between(0, lease * 3 / 10),
            idle_ms,
            idle_ms + rng.between(0, lease / 5),
        ];
        Load {
            jobs: if rng.percent(75) { 1 } else { rng.between(2, MAX_JOBS) },
            continues: rng.percent(50),
            idle_ms,
            job_ms: if rng.percent(10) { job } else { rng.between(0, job) },
            rivals: rng.between(1, MAX_RIVALS),
            rival_idle_ms: *pick(rng, &rival_idle),
            jitter_ms: *pick(rng, &[0, self.subject.exchange_ms, lease / 20]),
            rival_job_ms: rng.between(0, rival_job),
            late_ms: None,
        }
    }

    fn draw_step(&self, rng: &mut SimRng, slot: usize, case: &Case) -> Step {
        let shape = pick(rng, &self.slots[slot]).clone();
        let largest = self.max_size(shape.action);
        let size = match rng.below(7) {
            0 | 1 if matches!(shape.action, Action::Ahead | Action::Back) => {
                rng.between(0, self.subject.lease_ms * 2)
            }
            0..5 if matches!(shape.action, Action::Reboot | Action::Restart) => {
                rng.between(0, RESTART_MS)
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
        let recovery = if self.slots.len() > 1 { self.subject.horizon_ms } else { 0 };
        let exchange = self.subject.exchange_ms;
        let latest = *pick(rng, &[0, 0, 2, exchange / 4, exchange, work, work, recovery]);
        let nth = rng.between(1, occurrences) as u32;
        Moment { event: Some((event, nth)), after_ms: rng.between(0, latest) }
    }

    /// Clamps a case to the bounds of the space. Its shapes must already belong to the space.
    fn confine(&self, mut case: Case) -> Case {
        let subject = self.subject;
        let load = &mut case.load;
        let min_idle = subject.lease_ms / 40 + 1;
        load.job_ms = load.job_ms.min(subject.max_job_ms).max(1);
        load.continues &= load.is_short();
        load.rivals = load.rivals.max(subject.min_rivals());
        load.idle_ms = load.idle_ms.max(min_idle);
        let affordable = subject.lease_ms * 5 / 2 / (load.idle_ms + load.job_ms);
        load.jobs = load.jobs.min(affordable).max(self.first_aimed_job(load));
        load.rival_idle_ms = load.rival_idle_ms.max(min_idle);
        load.rival_job_ms = load.rival_job_ms.min(subject.max_job_ms).max(1);
        let watch_ms = if load.is_short() { subject.horizon_ms } else { subject.lease_ms / 5 };
        case.watch_ms = load.rival_idle_ms + load.jitter_ms + watch_ms;
        case.servers = subject.servers;
        case.has_slow_writes &= subject.can_slow_writes;
        keep_one_fault_per_clock(&mut case.steps);
        // The row's size is that of its first fault, so no other clock may be further off.
        let first_size = case.steps.first().map_or(0, |step| step.size);
        for step in &mut case.steps {
            let most = if step.shape.action.is_on_clock() { first_size } else { u64::MAX };
            step.size = step.size.min(most).max(1).min(self.max_size(step.shape.action));
            step.moment = self.confine_moment(step, &case.load);
        }
        case
    }

    /// The number of the holder's first job after the servers have started.
    fn first_aimed_job(&self, load: &Load) -> u64 {
        self.subject.start_ms.div_ceil(load.idle_ms).min(MAX_FIRST_JOB)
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
            *nth = (*nth).clamp(self.first_aimed_job(load) as u32, load.jobs as u32);
        }
        let recovery = self.subject.horizon_ms * 2;
        moment.after_ms = moment.after_ms.min(load.job_ms + recovery);
        moment
    }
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
