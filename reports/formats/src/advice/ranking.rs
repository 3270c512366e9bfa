//! The ranking of locks by the outcomes of dangers.

use super::dangers::{Danger, Needs};
use super::products::is_per_operation;
use locklab_protocols::contract::Guarantee;
use locklab_scenarios::judge::{Cell, Judgement, MeasureRow};
use locklab_scenarios::sim::fault::Tier;
use locklab_scenarios::suite::Comparison;
use std::cmp::Reverse;
use std::time::Duration;

/// The effect of a danger on those who used a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum DangerOutcome {
    /// No harm in any run.
    Fine,
    /// It did not strike this lock in any run.
    NotMet,
    /// Two worked at once, and nothing was lost, in so many runs.
    TwoAtOnce(u64),
    /// Somebody waited for longer than a minute and a half after it was over, in so many runs.
    NotServed(u64),
    /// Two worked at once where nothing that is written counts, in so many runs: the work was done twice.
    DoneTwice(u64),
    /// Something that was written was lost, in so many runs.
    UpdateLost(u64),
    /// Nothing was violated, but in this many runs a job was aborted because its lock was lost.
    Aborted(u64),
}

/// A lock with what came out.
#[derive(Clone, PartialEq, Debug)]
pub struct RankedLock {
    /// Its name.
    pub name: String,
    /// True if its grants carry a number that a fence takes for a token, and that it does not promise to grow.
    pub has_unsure_tokens: bool,
    /// True if it was granted when nothing went wrong, and what was written then was put to the test.
    pub works: bool,
    /// The outcome of each danger, in their order.
    pub outcomes: Vec<DangerOutcome>,
    /// The wait for a grant in calm weather, but for the longest of a hundred; none if nobody was served.
    pub wait: Option<Duration>,
    /// The number of messages that a grant takes then, in thousandths.
    pub messages_milli: Option<u64>,
}

impl DangerOutcome {
    fn of(cells: &[&Cell], needs: Needs) -> Self {
        let broke = |guarantee: Guarantee| {
            let cell = cells.iter().find(|cell| cell.guarantee == guarantee);
            cell.map_or(0, |cell| cell.broken_runs)
        };
        let was_met = cells.iter().any(|cell| {
            matches!(cell.verdict, Judgement::Held | Judgement::Broken | Judgement::Unknown)
        });
        Self::of_runs(broke, was_met, needs)
    }

    /// `broke` says in how many runs a guarantee broke.
    pub(super) fn of_runs(broke: impl Fn(Guarantee) -> u64, was_met: bool, needs: Needs) -> Self {
        let lost = broke(Guarantee::NoLostUpdate);
        let two = broke(Guarantee::MutualExclusion);
        let waits = broke(Guarantee::Progress);
        match (needs.nothing_lost, lost, two, waits) {
            (true, 1.., _, _) => Self::UpdateLost(lost),
            (false, _, 1.., _) => Self::DoneTwice(two),
            (_, _, _, 1..) => Self::NotServed(waits),
            (true, _, 1.., _) => Self::TwoAtOnce(two),
            _ if was_met => Self::Fine,
            _ => Self::NotMet,
        }
    }

    /// Replaces `Fine` if jobs were aborted in `runs` runs: an aborted job is not a success.
    pub(super) fn unless_aborted(self, runs: usize) -> Self {
        if self == Self::Fine && runs > 0 { Self::Aborted(runs as u64) } else { self }
    }

    /// Returns the number of runs in which it happened.
    fn runs(self) -> u64 {
        match self {
            Self::Fine | Self::NotMet => 0,
            Self::TwoAtOnce(runs)
            | Self::NotServed(runs)
            | Self::DoneTwice(runs)
            | Self::UpdateLost(runs)
            | Self::Aborted(runs) => runs,
        }
    }

    /// The guarantee that broke when it happened, if one did.
    pub fn guarantee(self) -> Option<Guarantee> {
        match self {
            Self::Fine | Self::NotMet | Self::Aborted(_) => None,
            Self::TwoAtOnce(_) | Self::DoneTwice(_) => Some(Guarantee::MutualExclusion),
            Self::NotServed(_) => Some(Guarantee::Progress),
            Self::UpdateLost(_) => Some(Guarantee::NoLostUpdate),
        }
    }

    /// Returns true if it is what somebody must not meet. Work that is now and then done twice is a waste, and no harm; if
    /// that happens while nothing goes wrong, the lock is none.
    pub fn is_harm(self, tier: Tier) -> bool {
        match self {
            Self::UpdateLost(_) => true,
            Self::DoneTwice(_) => tier == Tier::Calm,
            Self::Fine
            | Self::NotMet
            | Self::TwoAtOnce(_)
            | Self::NotServed(_)
            | Self::Aborted(_) => false,
        }
    }

    /// Returns true if work was done twice, and nothing worse.
    pub fn is_waste(self, tier: Tier) -> bool {
        matches!(self, Self::DoneTwice(_)) && tier > Tier::Calm
    }

    /// Returns true if it left somebody without the lock for long.
    pub fn is_outage(self, _: Tier) -> bool {
        matches!(self, Self::NotServed(_))
    }
}

impl RankedLock {
    /// Returns true if it can be advised: it works, it did no harm in everyday dangers, and it does not owe that to
    /// tokens that may repeat. A lock without any does beside a fence what it does alone.
    pub fn is_advisable(&self, dangers: &[Danger], needs: Needs) -> bool {
        let is_lucky = needs.fence && needs.nothing_lost && self.has_unsure_tokens;
        self.works && !is_lucky && !self.is_harmful(dangers)
    }

    /// Returns true if it did harm in everyday dangers, or without any.
    pub fn is_harmful(&self, dangers: &[Danger]) -> bool {
        let is_harmed = |tier| self.met(dangers, tier, DangerOutcome::is_harm).next().is_some();
        [Tier::Calm, Tier::Everyday].into_iter().any(is_harmed)
    }

    /// Returns the number of runs in which dangers of these tiers did harm.
    fn harmed_runs(&self, dangers: &[Danger], tiers: &[Tier]) -> u64 {
        let all = dangers.iter().zip(&self.outcomes);
        let harmed = all.filter(|(danger, outcome)| {
            tiers.contains(&danger.tier) && outcome.is_harm(danger.tier)
        });
        harmed.map(|(_, outcome)| outcome.runs()).sum()
    }

    /// Returns the dangers of a tier that did this.
    pub fn met<'a>(
        &'a self,
        dangers: &'a [Danger],
        tier: Tier,
        like: fn(DangerOutcome, Tier) -> bool,
    ) -> impl Iterator<Item = &'a Danger> {
        let all = dangers.iter().zip(&self.outcomes);
        all.filter(move |(danger, outcome)| danger.tier == tier && like(**outcome, tier))
            .map(|(danger, _)| danger)
    }
}

/// The locks, the one with the least harm first: in calm weather and every day, and then in rare moments; among equals the
/// one that leaves nobody waiting, that wastes the least work, and whose wait is the shortest. Where work that is done twice
/// is only a waste, a rare one counts less than the messages that each grant takes: nobody pays for a majority of servers
/// every day to save a cache that is rebuilt once more in a year.
pub fn rank(comparison: &Comparison, dangers: &[Danger], needs: Needs) -> Vec<RankedLock> {
    let mut names: Vec<&str> = Vec::new();
    for row in &comparison.measures {
        if !names.contains(&row.protocol.as_str()) {
            names.push(&row.protocol);
        }
    }
    let mut ranked: Vec<RankedLock> =
        names.into_iter().map(|name| of_lock(name, comparison, dangers, needs)).collect();
    ranked.sort_by_key(|lock| {
        let count = |tiers: &[Tier], like| -> usize {
            tiers.iter().map(|tier| lock.met(dangers, *tier, like).count()).sum()
        };
        let (usual, rare) = (&[Tier::Calm, Tier::Everyday], &[Tier::Rare]);
        let harm =
            |tiers| (lock.harmed_runs(dangers, tiers), count(tiers, DangerOutcome::is_outage));
        let waste = |tiers| count(tiers, DangerOutcome::is_waste);
        let messages = if needs.nothing_lost { None } else { lock.messages_milli };
        let wait = (Reverse(lock.wait.is_some()), lock.wait);
        (!lock.works, harm(usual), waste(usual), harm(rare), messages, waste(rare), wait)
    });
    ranked
}

fn of_lock(name: &str, comparison: &Comparison, dangers: &[Danger], needs: Needs) -> RankedLock {
    let outcome = |danger: &Danger| {
        let of_it = |cell: &&Cell| cell.protocol == name && cell.scenario == danger.scenario.name;
        let rows = comparison.measures.iter();
        let rows = rows.filter(|row| row.protocol == name && row.scenario == danger.scenario.name);
        let aborted = rows.flat_map(|row| row.pooled.runs.values()).filter(|run| run.aborted > 0);
        DangerOutcome::of(&comparison.cells.iter().filter(of_it).collect::<Vec<_>>(), needs)
            .unless_aborted(aborted.count())
    };
    let calm = dangers.iter().find(|danger| danger.tier == Tier::Calm);
    let calm = calm.and_then(|calm| {
        let of_it = |row: &&MeasureRow| row.protocol == name && row.scenario == calm.scenario.name;
        comparison.measures.iter().find(of_it)
    });
    let of_tokens = |cell: &&Cell| cell.protocol == name && cell.guarantee == Guarantee::TokenOrder;
    let tokens = || comparison.cells.iter().filter(of_tokens);
    let wait = calm.and_then(|row| row.acquire_latency).map(|latency| latency.p99);
    let is_tested = |cell: &Cell| {
        cell.protocol == name
            && cell.guarantee == Guarantee::NoLostUpdate
            && calm.is_some_and(|row| row.scenario == cell.scenario)
            && cell.not_exercised_runs < cell.runs
    };
    RankedLock {
        name: name.to_owned(),
        works: wait.is_some() && comparison.cells.iter().any(is_tested),
        has_unsure_tokens: tokens().any(|cell| cell.not_exercised_runs < cell.runs)
            && !tokens().any(|cell| cell.promised),
        outcomes: dangers.iter().map(outcome).collect(),
        wait: wait.filter(|_| is_per_operation(name)),
        messages_milli: calm.filter(|_| is_per_operation(name)).and_then(messages_per_grant_milli),
    }
}

/// Returns the messages per grant, in thousandths. Heartbeats between servers are excluded, because
/// all locks of a cluster share them.
fn messages_per_grant_milli(row: &MeasureRow) -> Option<u64> {
    let runs = row.pooled.runs.values();
    let messages: u64 = runs.map(|run| run.messages.saturating_sub(run.heartbeats)).sum();
    (messages * 1000).checked_div(row.grants)
}

#[cfg(test)]
mod tests {
    use super::super::dangers;
    use super::*;
    use locklab_scenarios::registry::Registry;
    use locklab_scenarios::suite::compare;
    use std::sync::atomic::AtomicBool;

    const PAUSE: Duration = Duration::from_secs(15);
    const WASTE: Needs = Needs { nothing_lost: false, fence: false, pause: PAUSE };
    const PAYMENT: Needs = Needs { nothing_lost: true, ..WASTE };

    /// Returns the locks with what came of the dangers, the best first.
    fn ranked(needs: Needs, among: &[&str]) -> (Vec<Danger>, Vec<RankedLock>) {
        let locks = Registry::shelf().only(among).expect("they are on the shelf");
        let dangers = dangers(needs);
        let scenarios: Vec<_> = dangers.iter().map(|danger| danger.scenario.clone()).collect();
        let found = compare(&locks, &scenarios, 1..5, &|_| {}, &AtomicBool::new(false));
        let ranked = rank(&found, &dangers, needs);
        assert_eq!(ranked.len(), among.len());
        (dangers, ranked)
    }

    /// Returns what a danger did to those who used a lock.
    fn came(ranked: &[RankedLock], dangers: &[Danger], lock: &str, danger: &str) -> DangerOutcome {
        let lock = ranked.iter().find(|one| one.name == lock).expect("it was ranked");
        let place = dangers.iter().position(|one| one.scenario.name == danger);
        lock.outcomes[place.expect("it is one of the dangers")]
    }

    /// Returns the names of the locks without harm in everyday dangers, the best first.
    fn fitting(needs: Needs, among: &[&str]) -> Vec<String> {
        let (dangers, ranked) = ranked(needs, among);
        let advised = ranked.into_iter().filter(|lock| lock.is_advisable(&dangers, needs));
        advised.map(|lock| lock.name).collect()
    }

    /// A scheduled job. ShedLock is made for that, and its README says what remains: a task that takes longer than
    /// `lockAtMostFor` may run twice. A lock of the database lasts as long as the job.
    #[test]
    fn for_a_cron_job_a_lock_in_its_database_will_do() {
        let (dangers, ranked) = ranked(WASTE, &["shedlock", "postgres"]);
        assert!(ranked.iter().all(|lock| lock.is_advisable(&dangers, WASTE)));
        assert!(matches!(
            came(&ranked, &dangers, "shedlock", "pause"),
            DangerOutcome::DoneTwice(_)
        ));
        assert_eq!(came(&ranked, &dangers, "postgres", "pause"), DangerOutcome::Fine);
    }

    /// A payment. Kleppmann, How to do distributed locking, 2016: no lock is enough by itself, use tokens and a storage
    /// that checks them; Redlock has none.
    #[test]
    fn for_a_payment_there_must_be_a_fence() {
        let fenced = Needs { fence: true, ..PAYMENT };
        assert_eq!(fitting(PAYMENT, &["ttl", "redlock", "etcd", "zookeeper"]), [""; 0]);
        let mut fitting = fitting(fenced, &["ttl", "redlock", "etcd", "zookeeper"]);
        fitting.sort();
        assert_eq!(fitting, ["etcd", "ttl", "zookeeper"]);
    }

    /// Leader election. The documentation of client-go's package `leaderelection`: it does not guarantee that only one
    /// client acts as a leader. So what a leader does must bear a second one, or be fenced by something else:
    /// `leaseTransitions` is no token.
    #[test]
    fn a_leader_may_have_a_second_one_beside_it() {
        let (dangers, ranked) = ranked(WASTE, &["kubernetes-lease"]);
        assert!(ranked[0].is_advisable(&dangers, WASTE));
        let paused = came(&ranked, &dangers, "kubernetes-lease", "pause");
        assert!(matches!(paused, DangerOutcome::DoneTwice(_)), "{paused:?}");
        let fenced = Needs { fence: true, ..PAYMENT };
        assert_eq!(fitting(fenced, &["kubernetes-lease", "etcd"]), ["etcd"]);
    }

    #[test]
    fn a_fence_takes_nothing_from_a_lock_that_needs_none() {
        for needs in [PAYMENT, Needs { fence: true, ..PAYMENT }] {
            assert_eq!(fitting(needs, &["kubernetes-lease", "statefulset"]), ["statefulset"]);
        }
    }

    /// A cache that is rebuilt. Kleppmann, 2016: where a lock only saves work, one Redis will do, perhaps with a replica;
    /// Redlock is too heavy for that.
    #[test]
    fn a_cache_needs_no_majority() {
        let fitting = fitting(WASTE, &["redlock", "ttl", "ttl-replicated"]);
        assert_eq!(fitting[0], "ttl-replicated");
        assert_eq!(fitting.len(), 3);
    }

    /// A migration that runs once, for longer than any lease. Migration tools take a lock of the very database (Rails'
    /// `with_advisory_lock`), and where the change is one transaction with it, nothing can come late.
    #[test]
    fn a_migration_takes_the_lock_of_its_database() {
        let long = Needs { fence: true, pause: PAUSE * 4, ..PAYMENT };
        assert_eq!(fitting(long, &["shedlock", "select-for-update"]), ["select-for-update"]);
    }

    /// A replica that has not heard of a grant gives the lock and its token once more, and no fence tells them apart.
    #[test]
    fn no_fence_saves_what_a_replica_has_not_heard() {
        let (dangers, ranked) =
            ranked(Needs { fence: true, ..PAYMENT }, &["ttl-replicated", "etcd"]);
        let late = dangers.iter().position(|danger| danger.scenario.name == "late-replica");
        let late = late.expect("it is one of the dangers");
        let [etcd, replicated] = &ranked[..] else { panic!("two locks") };
        assert_eq!((&*etcd.name, etcd.outcomes[late]), ("etcd", DangerOutcome::NotMet));
        assert!(
            matches!(replicated.outcomes[late], DangerOutcome::UpdateLost(_)),
            "{replicated:?}"
        );
    }

    /// A migration stands still for a minute. A session with a database lasts as long, and a lease does not.
    #[test]
    fn a_pause_costs_a_lease_and_not_a_session() {
        let (dangers, ranked) = ranked(Needs { pause: PAUSE * 4, ..PAYMENT }, &["ttl", "postgres"]);
        let pause = dangers.iter().position(|danger| danger.scenario.name == "pause");
        let pause = pause.expect("a pause is one of the dangers");
        let [postgres, ttl] = &ranked[..] else { panic!("two locks") };
        assert_eq!((&*postgres.name, postgres.outcomes[pause]), ("postgres", DangerOutcome::Fine));
        assert!(matches!(ttl.outcomes[pause], DangerOutcome::UpdateLost(_)), "{ttl:?}");
    }
}
