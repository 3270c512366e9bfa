//! A scenario of the suite, as a function of the product's lease.
//!
//! Client 1 takes the lock first, for one job. The other clients arrive later and run short jobs.
//! Faults are timed from the first grant. To interrupt an acquire, client 1 runs a second job, and
//! faults are timed from its request: by then, the library is connected and the lock is free. Every
//! client stops after its jobs, because the cost of running a library grows with its messages.

use locklab_contract::stable_hash::StableHasher;
use locklab_limits::validation::{FaultClass, Limit, Pair};
use locklab_scenarios::scenario::{KnownLocks, Scenario};
use std::time::Duration;

/// A fault, with its start and its size (a duration, delay or offset) in percent of the pair's time unit.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct TimedFault(pub(super) FaultClass, pub(super) u32, pub(super) u32);

impl TimedFault {
    /// Returns how long the fault is active. A delay lasts for at least a lease. Otherwise the
    /// profile's resent message could overtake the delayed one in time, which TCP does not allow.
    fn active_for(self) -> u32 {
        use FaultClass::{ReplyDelay, RequestDelay, WaiterReplyDelay};
        match self {
            Self(RequestDelay | ReplyDelay | WaiterReplyDelay, _, size) => size.max(100),
            Self(_, _, size) => size,
        }
    }

    /// Returns how long after its end the fault can hold a message back, by a delay or a backoff.
    fn aftermath(self) -> u32 {
        use FaultClass::*;
        let Self(class, _, size) = self;
        let is_on_links = matches!(
            class,
            HolderCut | ReplyCut | WaiterCut | RequestDelay | ReplyDelay | WaiterReplyDelay
        );
        if is_on_links { size } else { 0 }
    }
}

/// How far an acquire has got when it is interrupted, on a network with a delay of 5 ms.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    Start,
    RequestInFlight,
    ReplyInFlight,
}

/// A scenario of the suite.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Case {
    /// The scenario's name.
    pub name: String,
    /// The limit that it measures. Its verdicts are compared too.
    pub limit: Option<Limit>,
    pub(super) clients: u32,
    pub(super) fenced: bool,
    /// The duration of the first holder's job, in percent of the pair's time unit.
    pub(super) job: u32,
    /// The duration of the other clients' jobs, in the same unit.
    pub(super) other_jobs: u32,
    /// Set if the faults are timed from this stage of an acquire instead of from the first grant.
    pub(super) acquire: Option<Stage>,
    pub(super) faults: Vec<TimedFault>,
    /// Whether the heal waits for the messages that a fault holds back. Otherwise it speeds up the
    /// profile's connections, but not the library's. Runs that Locklab 0.2 recorded did not wait.
    pub(super) heals_late: bool,
}

impl Case {
    /// Returns a case with two clients and no fencing.
    pub(super) fn new(name: &str, job: u32, faults: &[TimedFault]) -> Self {
        Self {
            name: name.to_owned(),
            limit: None,
            clients: 2,
            fenced: false,
            job,
            other_jobs: 5,
            acquire: None,
            faults: faults.to_vec(),
            heals_late: true,
        }
    }

    /// Returns the scenario that the library runs.
    pub fn scenario(&self, pair: &Pair) -> Scenario {
        Scenario::from_toml_for(&self.name, &self.to_toml(pair), &KnownLocks::builtin())
            .expect("a pair's lease is in the range for which cases are valid")
    }

    /// Returns a hash of the inputs of the library's runs, which identifies their records.
    pub(crate) fn key(&self, pair: &Pair) -> String {
        let options = serde_json::Value::from(pair.options.clone()).to_string();
        let inputs = (&pair.adapter, &pair.server, options, self.to_toml(pair));
        format!("{:016x}", StableHasher::hash_of(&inputs))
    }

    pub(super) fn fault_classes(&self) -> Vec<FaultClass> {
        self.faults.iter().map(|fault| fault.0).collect()
    }

    /// Returns the scenario file.
    pub(crate) fn to_toml(&self, pair: &Pair) -> String {
        let duration = |percent: u32| pair.time_unit() * percent / 100;
        let time = |percent: u32| quoted(duration(percent));
        let Self { name, clients, job, other_jobs, .. } = self;
        let (sections, start, think) =
            if self.acquire.is_some() { (2, *job, job + 10) } else { (1, 0, 17) };
        let aftermath = |fault: &TimedFault| if self.heals_late { fault.aftermath() } else { 0 };
        let last_fault = self.faults.iter().map(|it| it.1 + it.active_for() + aftermath(it)).max();
        // An aborted job is run again. A stale lock must expire before that, and the others follow.
        let bound = job + 150 + 2 * other_jobs * (clients - 1);
        let fencing = if self.fenced { "reads-and-writes" } else { "none" };
        let mut text = format!(
            "name = \"{name}\"\nclients = {clients}\nfencing = \"{fencing}\"\n\
             heal_at = {}\nprogress_within = {}\nsettle = {}\n\n\
             [lock]\nlease = {}\n\n\
             [workload]\nsections = 2\nthink = {}\nhold = {}\n\n\
             [client.1]\nsections = {sections}\nthink = \"100ms\"\nhold = {}\n",
            time(start + last_fault.unwrap_or(0) + 20),
            time(bound),
            time(bound + 5),
            quoted(pair.lease),
            time(think),
            time(*other_jobs),
            time(*job),
        );
        if self.acquire.is_some() {
            text += "\n[network]\ndelay = \"5ms\"\n";
        }
        for &fault @ TimedFault(class, at, size) in &self.faults {
            let fault = fault_toml(class, duration(size), duration(fault.active_for()));
            let when = self.trigger(duration(at));
            text += &format!("\n[[fault]]\nwhen = {{ {when} }}\n{fault}\n");
        }
        text
    }

    fn trigger(&self, after: Duration) -> String {
        let acquire = "\"acquires\", at = \"client 1\", nth = 2";
        let (event, millis) = match self.acquire {
            None => ("\"granted\"", 0),
            Some(Stage::Start) => (acquire, 0),
            Some(Stage::RequestInFlight) => (acquire, 2),
            Some(Stage::ReplyInFlight) => (acquire, 8),
        };
        format!("event = {event}, after = {}", quoted(after + Duration::from_millis(millis)))
    }
}

fn fault_toml(class: FaultClass, size: Duration, active_for: Duration) -> String {
    let (lasting, millis) = (quoted(active_for), size.as_millis());
    let on = |kind: &str, target: &str, rest: &str| {
        format!("{kind} = {{ target = \"{target}\", {rest}for = {lasting} }}")
    };
    let cut = |from: &str, to: &str, rest: &str| {
        format!("cut = {{ from = \"{from}\", to = \"{to}\", {rest} }}")
    };
    let delay = |from: &str, to: &str| {
        format!(
            "delay = {{ from = \"{from}\", to = \"{to}\", by = \"{millis}ms\", for = {lasting} }}"
        )
    };
    let jump = |target, sign| on("clock-jump", target, &format!("by = \"{sign}{millis}ms\", "));
    let crash = |target: &str| format!("crash = {{ target = \"{target}\", for = \"ever\" }}");
    match class {
        FaultClass::HolderPause => on("pause", "subject", ""),
        FaultClass::HolderCrash => crash("subject"),
        FaultClass::HolderCut => cut("subject", "servers", &format!("for = {lasting}")),
        FaultClass::ReplyCut => {
            cut("servers", "subject", &format!("one_way = true, for = {lasting}"))
        }
        FaultClass::RequestDelay => delay("subject", "servers"),
        FaultClass::ReplyDelay => delay("servers", "subject"),
        FaultClass::Reset => cut("subject", "servers", "reset = \"both\", for = \"10ms\""),
        FaultClass::HolderClockJump => jump("subject", '-'),
        FaultClass::WaiterPause => on("pause", "client 2", ""),
        FaultClass::WaiterCut => cut("client 2", "servers", &format!("for = {lasting}")),
        FaultClass::WaiterReplyDelay => delay("servers", "client 2"),
        FaultClass::WaiterClockJump => jump("client 2", '+'),
        FaultClass::ServerPause => on("pause", "servers", ""),
        FaultClass::ServerRestart => on("crash", "servers", ""),
        FaultClass::ServerClockJump => jump("servers", '+'),
        FaultClass::ServerClockRate => on("clock-rate", "servers", "percent = 200, "),
        FaultClass::Failover => crash("leader"),
    }
}

fn quoted(duration: Duration) -> String {
    format!("\"{}ms\"", duration.as_millis())
}
