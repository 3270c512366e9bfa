//! The dangers that locks are put through for somebody's needs, as scenarios.

use locklab_protocols::application::Workload;
use locklab_protocols::contract::{Fencing, Trigger};
use locklab_protocols::id::ClientId;
use locklab_protocols::text::SignedDuration;
use locklab_scenarios::program;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::{ClientSettings, Scenario, crash, pause};
use locklab_scenarios::sim::fault::Tier;
use locklab_scenarios::sim::fault::{
    ClockJump, Crash, Cut, DiskLoss, FaultDuration, FaultSpec, Partition, StrikeTime, Target,
    Targets,
};
use locklab_scenarios::sim::network::Network;
use locklab_scenarios::story::span;
use std::time::Duration;

/// Somebody's demands on a lock, and the conditions to reckon with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Needs {
    /// True if nothing that was written may be lost; false if work that is done twice is only a waste.
    pub nothing_lost: bool,
    /// True if what the lock guards refuses a token that is older than one that it has seen.
    pub fence: bool,
    /// The longest time for which a process may stand still.
    pub pause: Duration,
}

/// Something that can go wrong.
#[derive(Clone, PartialEq, Debug)]
pub struct Danger {
    /// Its tier.
    pub tier: Tier,
    /// It, in a few words: the head of a column.
    pub name: String,
    /// It, as a scenario.
    pub scenario: Scenario,
}

/// All faults are over by then, if no pause is longer.
const HEAL: Duration = Duration::from_secs(60);

/// The time in which somebody who waits must be served after that: longer than any of the locks needs after a crash.
const SERVED_WITHIN: Duration = Duration::from_secs(90);

/// The longest time that a holder works, in all dangers that are not about long work.
pub(super) const LONGEST_WORK: Duration = Duration::from_secs(2);

/// The name of the scenario in which a server crashes and restarts.
pub(super) const SERVER_RESTARTS: &str = "server-restarts";

/// The name of the scenario in which a replica takes over.
pub(super) const LATE_REPLICA: &str = "late-replica";

/// The dangers, the most frequent first.
pub fn dangers(needs: Needs) -> Vec<Danger> {
    let short = span(needs.pause);
    // Its power is gone, so nobody closes its connections.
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
    // Whoever gives the lock: the one server, the one that leads, or one of those that are asked.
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
        Danger { tier, name: name.to_owned(), scenario }
    };
    let mut lossy = danger(Tier::Everyday, "messages are lost", "loss", None);
    lossy.scenario.network = Network { loss_percent: 5, ..lossy.scenario.network };
    let pauses = (at(Trigger::Checked, 2, 0), pause(Target::Subject, needs.pause));
    let late = "a server dies before its replica has heard";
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
            "the holder's machine is gone",
            "machine-gone",
            Some((at(Trigger::Granted, 3, 200), machine.into())),
        ),
        danger(
            Tier::Rare,
            "clocks of servers jump a minute ahead",
            "clock-jump",
            Some((at(Trigger::Granted, 3, 200), jump.into())),
        ),
        danger(
            Tier::Rare,
            "a server is gone for good",
            "server-gone",
            Some((at(Trigger::LeaseGranted, GRANTS, 200), gone.into())),
        ),
    ];
    all.into_iter().chain(late_replica).chain([partition(needs)]).collect()
}

/// Returns the moment so many milliseconds after the `nth` event of a kind.
fn at(event: Trigger, nth: u32, millis: u64) -> StrikeTime {
    StrikeTime::Event { event, nth, at: Targets::default(), after: Duration::from_millis(millis) }
}

/// A client whose work takes longer than a lease is cut off in the midst of it, with a minority of the servers.
fn partition(needs: Needs) -> Danger {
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
    Danger { tier: Tier::Rare, name: name.to_owned(), scenario: scenario.fault(when, split.into()) }
}

/// Repeated rollouts, for those of `locks` that are workloads; `None` if there is none.
pub(super) fn rollout(needs: Needs, locks: &Registry) -> Option<Danger> {
    let (name, key) = ("a new version is rolled out", "rollout_every");
    let mut workloads =
        locks.entries().iter().filter(|lock| lock.description().has(key)).peekable();
    workloads.peek()?;
    let scenario = scenario(needs, "rollout").about(format!("{name}."));
    let scenario = workloads.fold(scenario, |scenario, lock| {
        scenario.only_for(lock.name()).set_of(lock.name(), key, "20s")
    });
    Some(Danger { tier: Tier::Everyday, name: name.to_owned(), scenario })
}

/// So long a long job takes: longer than any of the locks waits for an owner that it does not hear.
const LONG_JOB: Duration = Duration::from_secs(40);

/// The server that leads grants a lock, and dies before its replica has heard of that. For locks that can wait for their
/// replica, and need not; none if there is no such lock.
fn late_replica(danger: Danger) -> Option<Danger> {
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
    // The replica needs some seconds until it leads, and the work goes on for longer.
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
    Some(Danger { scenario, ..danger })
}

/// So many times servers gave a lock before one of them is struck: where each of several tells of it, that is to a few owners.
const GRANTS: u32 = 12;

/// For so long a process stands still, if nobody says otherwise.
const USUAL_PAUSE: Duration = Duration::from_secs(15);

/// The beginning of their names.
pub const DANGER: &str = "danger-";

/// The dangers as a comparison of everything plays them: without a fence, or with one. Their scenarios have names that a
/// command knows.
pub fn usual_dangers(fence: bool) -> Vec<Danger> {
    let needs = Needs { nothing_lost: true, fence, pause: USUAL_PAUSE };
    let named = |mut danger: Danger| {
        let fenced = if fence { "-fenced" } else { "" };
        danger.scenario.name = format!("{DANGER}{}{fenced}", danger.scenario.name);
        danger
    };
    dangers(needs).into_iter().map(named).collect()
}

/// The scenario of a usual danger by its name.
pub fn find_danger(name: &str) -> Option<Scenario> {
    let mut all = [false, true].into_iter().flat_map(usual_dangers);
    all.find(|danger| danger.scenario.name == name).map(|danger| danger.scenario)
}

/// Three clients that work for a second or two each time.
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
    fn a_danger_is_of_the_tier_of_its_scenario() {
        for danger in super::usual_dangers(false) {
            assert_eq!(danger.scenario.tier(), danger.tier, "{}", danger.name);
        }
    }
}
