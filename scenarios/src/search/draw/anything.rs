//! Generates scenarios from the whole format, without regard to any promise.
//!
//! A generator that stays within what locks tolerate may satisfy assumptions that no promise
//! states. Here any key may take any value, from tiny to extreme, and the applicable promises are
//! determined afterwards. Most keys keep a typical value, because an entirely extreme scenario is
//! outside every promise.
//!
//! Only impractically slow scenarios are excluded: application steps shorter than [`SHORT`], and
//! node counts or durations that would make one run as slow as a thousand others.

use super::faults::FaultDraw;
use super::{Draw, TRIES, drawable_settings, fallback, millis, text};
use crate::any_lock::AnyLock;
use crate::applicability::why_inapplicable;
use crate::registry::RegisteredLock;
use crate::scenario::{COMMON, ClientSettings, KnownLocks, Scenario, ServerSettings};
use locklab_contract::application::{Arrivals, LockDistribution, LockOrder, Workload};
use locklab_contract::contract::{Fencing, Side, Span};
use locklab_contract::family::{Description, Values};
use locklab_contract::id::{ClientId, ServerId};
use locklab_contract::text::parse_duration;
use locklab_sim::fault::{Extremes, FaultDuration, StrikeTime, Target, Targets};
use locklab_sim::network::{Delay, Link, Network, Topology};
use locklab_sim::rng::SimRng;
use std::time::Duration;

const SHORT: Duration = Extremes::SHORT;
const LONG: Duration = Extremes::LONG;

/// The largest number of servers or clients.
const MAX_NODES: u64 = 12;

/// The event limit of a run. Extreme values can make a run nearly endless, and stopping it early
/// leaves time for others.
const MAX_EVENTS: u64 = 300_000;

/// Generates the scenario with this number for a lock, from the whole scenario format.
pub fn draw_anything(entry: &RegisteredLock, number: u64) -> Scenario {
    let mut draw = Draw { rng: SimRng::new(number, &("anything", entry.name())) };
    let known = KnownLocks::of(vec![entry.description().clone()]);
    for _ in 0..TRIES {
        // Try again if the values are incompatible.
        let drawn = draw.anything(entry, number).checked(&known);
        let Ok(scenario) = drawn else { continue };
        let lock = entry.build(&scenario);
        if scenario.is_for(lock.as_ref()) {
            let scenario = Scenario { max_events: MAX_EVENTS, ..scenario };
            return draw.troubled(scenario, lock.as_ref(), &known);
        }
    }
    fallback(entry, number)
}

impl Draw {
    /// Replaces `value` with a generated one, with a probability of `percent`.
    fn odd<T>(&mut self, percent: u32, value: &mut T, other: impl FnOnce(&mut Self) -> T) {
        if self.rng.percent(percent) {
            *value = other(self);
        }
    }

    fn number(&mut self, least: u64, most: u64) -> u64 {
        Extremes(&mut self.rng).number(least, most)
    }

    fn time(&mut self, least: Duration, most: Duration) -> Duration {
        Extremes(&mut self.rng).time(least, most)
    }

    fn times(&mut self, least: Duration, most: Duration) -> Span {
        let (one, other) = (self.time(least, most), self.time(least, most));
        (one.min(other)..=one.max(other)).into()
    }

    fn anything(&mut self, entry: &RegisteredLock, number: u64) -> Scenario {
        let (lock, mut scenario) = (entry.description(), self.quiet(entry, number));
        let percent = self.one_of(&[4, 12, 35]);
        self.odd(percent, &mut scenario.clients, |draw| draw.number(1, MAX_NODES) as usize);
        let fences = [Fencing::None, Fencing::Writes, Fencing::ReadsAndWrites];
        self.odd(percent, &mut scenario.fencing, |draw| draw.one_of(&fences));
        self.odd(percent, &mut scenario.sync_time, |draw| draw.time(Duration::ZERO, LONG / 10));
        self.odd(percent, &mut scenario.heal_at, |draw| draw.time(millis(1), LONG / 2));
        self.odd(percent, &mut scenario.progress_within, |draw| draw.time(millis(1), LONG));
        scenario.settle = scenario.progress_within + self.time(millis(1), LONG / 4);
        if lock.chooses_servers {
            scenario.servers = Some(self.one_of(&[3, 3, 4, 5]));
            let any = |draw: &mut Self| Some(draw.number(1, MAX_NODES) as usize);
            self.odd(percent, &mut scenario.servers, any);
        }
        self.odd_workload(percent, &mut scenario.workload);
        self.odd_network(percent, &mut scenario.network);
        // A separate random stream keeps this from changing any other choice.
        let rng = SimRng::new(number, &("load", lock.name));
        Self { rng }.odd_load(percent, &mut scenario);
        let rng = SimRng::new(number, &("nodes", lock.name));
        Self { rng }.odd_nodes(percent / 2, lock, &mut scenario);
        for setting in drawable_settings(lock) {
            if !self.rng.percent(percent) || (lock.servers_key == setting.key) {
                continue;
            }
            let value = self.value(&setting.values);
            match COMMON.contains(&setting.key.as_str()) {
                true => scenario.lock.set(&*setting.key, value),
                false => scenario.lock.set_of(lock.name, &*setting.key, value),
            }
        }
        if let Some(lease) = entry.search_lease {
            scenario.lock.set_lease(lease);
        }
        scenario
    }

    /// Samples a value from a setting's whole range.
    fn value(&mut self, values: &Values) -> serde_json::Value {
        match values {
            Values::Duration { min, max } => {
                let [min, max] = [min, max].map(|end| parse_duration(end));
                let (min, max) = (min.unwrap_or_default(), max.unwrap_or(LONG));
                text(self.time(min, max)).into()
            }
            // A percentage.
            Values::Number { min, max: max @ ..100 } => self.rng.between(*min, *max).into(),
            // A number of nodes.
            Values::Number { min, max: 100..=1_000 } => self.number(*min, MAX_NODES / 2).into(),
            Values::Number { min, max } => self.number(*min, *max).into(),
            Values::Flag => self.rng.percent(50).into(),
            Values::Word(words) => {
                words[self.rng.below(words.len() as u64) as usize].clone().into()
            }
        }
    }

    fn odd_workload(&mut self, percent: u32, workload: &mut Workload) {
        self.odd(percent, &mut workload.locks, |draw| draw.number(1, 1_000) as u32);
        let most = workload.locks.min(4);
        workload.locks_at_once = workload.locks_at_once.min(most);
        let several = |draw: &mut Self| draw.number(1, most.into()) as u32;
        self.odd(percent, &mut workload.locks_at_once, several);
        let choices = [LockDistribution::Uniform, LockDistribution::Zipf];
        self.odd(percent, &mut workload.choice, |draw| draw.one_of(&choices));
        let orders = [LockOrder::Global, LockOrder::Own, LockOrder::Set];
        self.odd(percent, &mut workload.order, |draw| draw.one_of(&orders));
        self.odd(percent / 2, &mut workload.depth, |draw| draw.number(1, 20) as u32);
        self.odd(percent, &mut workload.think, |draw| draw.times(SHORT, LONG));
        self.odd(percent, &mut workload.hold, |draw| draw.times(Duration::ZERO, LONG));
        self.odd(percent, &mut workload.retry, |draw| draw.times(SHORT, LONG));
        self.odd(percent, &mut workload.storage_timeout, |draw| draw.time(SHORT, LONG));
        let sections = |draw: &mut Self| Some(draw.number(1, 1_000) as u32);
        self.odd(percent / 2, &mut workload.sections, sections);
        self.odd(percent, &mut workload.aged, |_| true);
        self.odd(percent, &mut workload.skips_locked, |_| true);
    }

    fn odd_load(&mut self, percent: u32, scenario: &mut Scenario) {
        self.odd(percent, &mut scenario.service_time, Self::delay);
        self.odd(percent, &mut scenario.workload.arrivals, |draw| {
            let interval = draw.time(SHORT, LONG);
            draw.one_of(&[
                Arrivals::Fixed(interval),
                Arrivals::Poisson(interval),
                Arrivals::Scheduled(interval),
            ])
        });
        self.odd(percent, &mut scenario.network.topology, Self::topology);
        let sync = |draw: &mut Self| Some(draw.time(Duration::ZERO, LONG / 10));
        self.odd(percent, &mut scenario.storage_sync_time, sync);
        self.odd(percent, &mut scenario.group_commit, |_| true);
    }

    /// Sometimes gives the first client and the first server their own overrides.
    fn odd_nodes(&mut self, percent: u32, lock: &Description, scenario: &mut Scenario) {
        let mut own = ClientSettings::default();
        self.odd(percent, &mut own.think, |draw| Some(draw.times(SHORT, LONG)));
        self.odd(percent, &mut own.hold, |draw| Some(draw.times(Duration::ZERO, LONG)));
        self.odd(percent, &mut own.retry, |draw| Some(draw.times(SHORT, LONG)));
        self.odd(percent, &mut own.works_on, |draw| Some(draw.time(Duration::ZERO, LONG)));
        self.odd(percent, &mut own.sections, |draw| Some(draw.number(1, 1_000) as u32));
        let mut of_server = ServerSettings::default();
        let settings = drawable_settings(lock).filter(|setting| setting.key != lock.servers_key);
        for setting in settings.filter(|_| self.rng.percent(percent / 4)).collect::<Vec<_>>() {
            let value = self.value(&setting.values);
            let drawn = if self.rng.percent(50) { Side::Client } else { Side::Server };
            let table = match setting.read_by.unwrap_or(drawn) {
                Side::Client => &mut own.lock,
                Side::Server => &mut of_server.lock,
            };
            table.set_of(lock.name, &*setting.key, value);
        }
        if own != ClientSettings::default() {
            scenario.client.insert(ClientId(1), own);
        }
        if of_server != ServerSettings::default() {
            scenario.server.insert(ServerId(1), of_server);
        }
    }

    /// Places the servers, the clients and the storage in random built-in locations.
    fn topology(&mut self) -> Option<Topology> {
        let places: &[&str] = self.one_of(&[&["zone-1", "zone-2", "zone-3"], &["america", "asia"]]);
        let mut some = || [(); 2].map(|()| self.one_of(places).to_owned()).to_vec();
        let (servers, clients, storage) = (some(), some(), some().remove(0));
        let known = Topology::with_place(places[0]).ok()?;
        Some(Topology { servers, clients, storage, ..known })
    }

    fn odd_network(&mut self, percent: u32, network: &mut Network) {
        self.odd(percent, &mut network.delay, Self::delay);
        self.odd(percent, &mut network.loss_percent, |draw| draw.number(1, 100) as u32);
        self.odd(percent, &mut network.duplicate_percent, |draw| draw.number(1, 100) as u32);
        let link = |draw: &mut Self| {
            let ends = [
                Target::All,
                Target::Servers,
                Target::Clients,
                Target::Storage,
                Target::Server(ServerId(1)),
                Target::Client(ClientId(1)),
            ];
            let [from, to] = [(); 2].map(|()| Targets::from(draw.one_of(&ends)));
            let (mut loss_percent, mut duplicate_percent) = (0, 0);
            draw.odd(30, &mut loss_percent, |draw| draw.number(1, 100) as u32);
            draw.odd(30, &mut duplicate_percent, |draw| draw.number(1, 100) as u32);
            Link { from, to, delay: draw.delay(), loss_percent, duplicate_percent }
        };
        self.odd(percent, &mut network.links, |draw| vec![link(draw)]);
    }

    fn delay(&mut self) -> Delay {
        Extremes(&mut self.rng).delay()
    }

    /// Adds faults without regard to the lock's promises.
    fn troubled(
        &mut self,
        mut scenario: Scenario,
        lock: &dyn AnyLock,
        known: &KnownLocks<'_>,
    ) -> Scenario {
        let wanted = self.one_of(&[0, 1, 1, 2, 3, 6]);
        let share = self.one_of(&[20, 70]);
        let mut drawn = Vec::new();
        let mut faults = FaultDraw::new(&mut self.rng, &scenario, lock, share);
        for _ in 0..wanted {
            drawn.extend(faults.draw(&drawn));
        }
        for mut fault in drawn {
            if self.rng.percent(30) {
                let on_storage = self.rng.percent(30);
                fault.kind.exaggerate(&mut Extremes(&mut self.rng), on_storage);
            }
            if fault.when.moment().is_some() && self.rng.percent(30) {
                let every = self.time(SHORT * 2, LONG / 4);
                fault.when = StrikeTime::Recurring { first: fault.when.into(), every };
                *fault.kind.lasting_mut() = FaultDuration::For(every * 2 / 3);
            }
            let mut with = scenario.clone();
            with.faults.push(fault);
            scenario = with.checked(known).unwrap_or(scenario);
        }
        scenario.faults.retain(|fault| why_inapplicable(fault, lock).is_none());
        scenario
    }
}
