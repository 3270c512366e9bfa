//! The standard failure scenarios, `danger-*`: one fault each, at a fixed size and timing.

use locklab_contract::application::Workload;
use locklab_contract::contract::{Fencing, Trigger};
use locklab_contract::id::ClientId;
use locklab_contract::text::SignedDuration;
use locklab_scenarios::catalogue::DANGER_PREFIX;
use locklab_scenarios::program;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{ClientSettings, Scenario, crash, pause};
use locklab_scenarios::story::span;
use locklab_sim::fault::{
    ClockJump, Crash, Cut, DiskLoss, FaultDuration, FaultSpec, Partition, StrikeTime, Target,
    Targets, Tier,
};
use locklab_sim::network::Network;
use std::time::Duration;

/// The parameters of the standard failure scenarios.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Needs {
    /// True if the storage rejects stale tokens.
    pub fence: bool,
    /// The longest process pause.
    pub pause: Duration,
}

/// A standard failure scenario.
#[derive(Clone, PartialEq, Debug)]
pub struct FailureMode {
    /// How common the fault is.
    pub tier: Tier,
    /// The fault, in a few words.
    pub name: String,
    /// The scenario.
    pub scenario: Scenario,
}

/// When all faults are healed, unless a pause is longer.
const HEAL: Duration = Duration::from_secs(60);

/// The progress bound, which exceeds every built-in lock's recovery time.
const SERVED_WITHIN: Duration = Duration::from_secs(90);

/// The longest critical section, except in scenarios about long jobs.
const LONGEST_WORK: Duration = Duration::from_secs(2);

/// The name of the scenario in which a server crashes and restarts.
const SERVER_RESTARTS: &str = "server-restarts";

/// The name of the scenario in which a replica takes over.
const LATE_REPLICA: &str = "late-replica";

/// Returns the standard failure scenarios, the most common first.
pub fn dangers(needs: Needs) -> Vec<FailureMode> {
    let short = span(needs.pause);
    // A power failure closes no connections.
    let machine = Crash {
        target: Target::Subject.into(),
        lasting: FaultDuration::ForEver,
        disk: DiskLoss::UnsyncedLost,
        flush: false,
    };
    let jump = ClockJump {
        target: Target::Servers.into(),
        by: SignedDuration { back: false, by: Duration::from_secs(60) },
        lasting: FaultDuration::UntilHeal,
    };
    // The server that grants the lock: the only one, the leader, or one of a quorum.
    let gone = Crash {
        target: Target::Subject.into(),
        lasting: FaultDuration::ForEver,
        disk: DiskLoss::Kept,
        flush: false,
    };
    let second = Duration::from_secs(1);
    let danger = |tier, name: &str, file: &str, fault: Option<(StrikeTime, FaultSpec)>| {
        let scenario = scenario(needs, file).about(format!("{name}."));
        let scenario =
            fault.into_iter().fold(scenario, |scenario, (when, kind)| scenario.fault(when, kind));
        FailureMode { tier, name: name.to_owned(), scenario }
    };
    let mut lossy = danger(Tier::Everyday, "messages are lost", "loss", None);
    lossy.scenario.network = Network { loss_percent: 5, ..lossy.scenario.network };
    let pauses = (at(Trigger::Checked, 2, 0), pause(Target::Subject, needs.pause));
    let late = "a server crashes before replicating a grant";
    let late_replica = late_replica(danger(Tier::Rare, late, LATE_REPLICA, None));
    let all = [
        danger(Tier::Calm, "nothing goes wrong", "calm", None),
        danger(Tier::Everyday, &format!("a process pauses for {short}"), "pause", Some(pauses)),
        lossy,
        danger(
            Tier::Everyday,
            "a server restarts",
            SERVER_RESTARTS,
            Some((at(Trigger::LeaseGranted, GRANTS, 200), crash(Target::Subject, second))),
        ),
        danger(
            Tier::Rare,
            "the holder's machine fails permanently",
            "machine-gone",
            Some((at(Trigger::Granted, 3, 200), machine.into())),
        ),
        danger(
            Tier::Rare,
            "server clocks jump a minute ahead",
            "clock-jump",
            Some((at(Trigger::Granted, 3, 200), jump.into())),
        ),
        danger(
            Tier::Rare,
            "a server fails permanently",
            "server-gone",
            Some((at(Trigger::LeaseGranted, GRANTS, 200), gone.into())),
        ),
    ];
    all.into_iter().chain(late_replica).chain([partition(needs)]).collect()
}

/// Returns the time `millis` milliseconds after the `nth` event of a kind.
fn at(event: Trigger, nth: u32, millis: u64) -> StrikeTime {
    StrikeTime::Event { event, nth, at: Targets::default(), after: Duration::from_millis(millis) }
}

/// A client and a minority of the servers are cut off during a job that outlasts the lease.
fn partition(needs: Needs) -> FailureMode {
    let name = "a partition cuts off a long job";
    let [first, second, third] = [1, 2, 3].map(|number| Target::Client(ClientId(number)));
    let sides = vec![
        Targets(vec![Target::Majority, first, second]),
        Targets(vec![Target::Minority, third]),
    ];
    let split = Partition { sides, shape: None, lasting: FaultDuration::UntilHeal };
    let when = StrikeTime::Event {
        event: Trigger::Granted,
        nth: 1,
        at: third.into(),
        after: Duration::ZERO,
    };
    let long = ClientSettings {
        hold: Some(LONG_JOB.into()),
        sections: Some(2),
        ..ClientSettings::default()
    };
    let scenario = scenario(needs, "partition").about(format!("{name}.")).client(ClientId(3), long);
    FailureMode {
        tier: Tier::Rare,
        name: name.to_owned(),
        scenario: scenario.fault(when, split.into()),
    }
}

/// A job that outlasts every built-in lock's timeout for an unresponsive holder.
const LONG_JOB: Duration = Duration::from_secs(40);

/// The primary grants a lock and crashes before replicating it. Returns `None` if no lock can have
/// an asynchronous replica.
fn late_replica(danger: FailureMode) -> Option<FailureMode> {
    let has = |lock: &RegisteredLock, key: &str| {
        lock.description().settings.iter().any(|setting| setting.key == key)
    };
    let can_wait = |lock: &&RegisteredLock| has(lock, "wait_for_replica") || has(lock, "standby");
    let mut replicated = program::locks().entries().iter().filter(can_wait).peekable();
    replicated.peek()?;
    let first = |event| at(event, 1, 0);
    let cut = Cut {
        from: Target::Subject.into(),
        to: Target::Servers.into(),
        one_way: true,
        reset: None,
        lasting: FaultDuration::For(Duration::from_millis(20)),
    };
    // The job must outlast the few seconds that the replica needs to take over.
    let hold = (Duration::from_secs(6)..=Duration::from_secs(7)).into();
    let scenario = danger
        .scenario
        .workload(Workload { hold, ..Workload::default() })
        .fault(first(Trigger::LeaseGranted), cut.into())
        .fault(first(Trigger::Granted), crash(Target::Leader, Duration::from_secs(15)));
    let scenario = replicated.fold(scenario, |scenario, lock| match has(lock, "standby") {
        true => scenario.only_for(lock.name()).set_of(lock.name(), "standby", "asynchronous"),
        false => scenario.only_for(lock.name()),
    });
    Some(FailureMode { scenario, ..danger })
}

/// The number of server-side grants before a server fails. Each server of a quorum counts one.
const GRANTS: u32 = 4;

/// The pause in the named scenarios.
const DEFAULT_PAUSE: Duration = Duration::from_secs(15);

/// Returns the scenarios that a full comparison runs, under the names that commands accept.
pub fn default_failure_modes(fence: bool) -> Vec<FailureMode> {
    let needs = Needs { fence, pause: DEFAULT_PAUSE };
    let named = |mut danger: FailureMode| {
        let fenced = if fence { "-fenced" } else { "" };
        danger.scenario.name = format!("{DANGER_PREFIX}{}{fenced}", danger.scenario.name);
        danger
    };
    dangers(needs).into_iter().map(named).collect()
}

/// Returns the standard failure scenario with this name.
pub fn find_failure_mode(name: &str) -> Option<Scenario> {
    let mut all = [false, true].into_iter().flat_map(default_failure_modes);
    all.find(|danger| danger.scenario.name == name).map(|danger| danger.scenario)
}

/// Three clients with critical sections of one to two seconds.
fn scenario(needs: Needs, name: &str) -> Scenario {
    let hold = (LONGEST_WORK / 2..=LONGEST_WORK).into();
    let heal_at = HEAL.max(needs.pause + HEAL / 2);
    Scenario::new(name)
        .clients(3)
        .workload(Workload { hold, ..Workload::default() })
        .fencing(if needs.fence { Fencing::ReadsAndWrites } else { Fencing::None })
        .heal_at(heal_at)
        .progress_within(SERVED_WITHIN)
        .settle(SERVED_WITHIN + HEAL / 6)
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_tier_matches_its_scenario() {
        for danger in super::default_failure_modes(false) {
            assert_eq!(danger.scenario.tier(), danger.tier, "{}", danger.name);
        }
    }
}
