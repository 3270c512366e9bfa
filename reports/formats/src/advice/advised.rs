//! The answer to somebody who asked: the locks that fit, each with a reason, or why none does.

use super::dangers::{DANGER, Danger, LONGEST_WORK, Needs};
use super::products::{conditions, has_token, product};
use super::ranking::{DangerOutcome, RankedLock};
use crate::terminal::many;
use locklab_protocols::contract::Sharing;
use locklab_protocols::profiles::Product;
use locklab_scenarios::program;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::sim::fault::Tier;
use locklab_scenarios::story::span;
use std::fmt::Write;

/// So many locks are advised at the most.
const ADVISED: usize = 3;

/// An answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Advice {
    /// The locks that fit, the best first.
    pub locks: Vec<AdvisedLock>,
    /// Why there are none, if so.
    pub none: Option<String>,
    /// A remark that holds for all locks, where it matters.
    pub hint: Option<&'static str>,
    /// The locks with which no work gets done, in a sentence, if there are any.
    pub unfinished: Option<String>,
}

/// A lock that fits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AdvisedLock {
    /// Its name.
    pub name: String,
    /// It, in a few words.
    pub about: String,
    /// The points for it and against it, by its runs.
    pub reason: String,
}

/// The hint that a lock alone is not enough.
const HINT: &str = "A lock alone does not stop a paused holder from writing late. That takes a check where the data \
                    is: a fencing token (try `--fence`), an idempotency key, or, if the data is in the same database, a row \
                    lock in the transaction that writes.";

/// The hint that a fence needs more than a storage that checks.
const TOKEN_HINT: &str = "Your library must hand you the token, and many do not. A fence guards only the storage that checks \
                          it: what a late holder does elsewhere, such as a charge, needs an idempotency key \
                          (`run payment-by-a-late-holder ttl`).";

impl AdvisedLock {
    /// The command to go on with. Without a fence all depends on the pause, and it finds the longest one after which the
    /// holder is still alone; otherwise it tells the run in which the holder stands still.
    pub fn command(&self, needs: Needs, options: &str) -> String {
        let (call, name) = (program::call(), &self.name);
        let pause = humantime::format_duration(needs.pause).to_string().replace(' ', "");
        let lease = product(name).and_then(Product::default_lease);
        let options = &match lease.filter(|_| !options.contains("--lease")) {
            Some(lease) => format!(" --lease {}s{options}", lease.as_secs()),
            None => options.to_owned(),
        };
        if needs.fence || !needs.nothing_lost {
            let fenced = if needs.fence { "-fenced" } else { "" };
            return format!("{call} run {DANGER}pause{fenced} {name} --pause {pause}{options}");
        }
        let hold = match options.contains("--hold") {
            true => String::new(),
            false => format!(" --hold {}s", LONGEST_WORK.as_secs()),
        };
        format!(
            "{call} envelope {name} --over pause --guarantee mutual-exclusion --pause {pause}{options}{hold}"
        )
    }
}

impl Advice {
    /// The advice that follows from what the dangers did to these locks.
    pub fn of(ranked: &[RankedLock], dangers: &[Danger], needs: Needs) -> Self {
        let fits = |lock: &&RankedLock| lock.is_advisable(dangers, needs);
        let shared = |lock: &RankedLock| {
            let entry = program::locks().entry(&lock.name).ok();
            let lock = entry.map(|entry| entry.build(&Scenario::default()));
            lock.is_some_and(|lock| lock.semantics().sharing == Sharing::Modes)
        };
        // Nobody was asked whether some only read: of locks that do as little harm, those that readers share come last.
        let mut fitting: Vec<&RankedLock> = ranked.iter().filter(fits).collect();
        let is_harmed = |lock: &RankedLock| {
            lock.met(dangers, Tier::Rare, DangerOutcome::is_harm).next().is_some()
        };
        let is_unfenced =
            |lock: &RankedLock| needs.fence && needs.nothing_lost && !has_token(&lock.name);
        fitting.sort_by_cached_key(|lock| (is_harmed(lock), is_unfenced(lock), shared(lock)));
        let advised = |lock: &RankedLock| AdvisedLock {
            name: lock.name.clone(),
            about: program::locks().entry(&lock.name).map_or("", RegisteredLock::about).to_owned(),
            reason: reason(lock, dangers, needs),
        };
        let locks: Vec<_> = fitting.into_iter().take(ADVISED).map(advised).collect();
        let none = locks.is_empty().then(|| none(ranked, dangers, needs));
        let hint = needs.nothing_lost.then_some(if needs.fence { TOKEN_HINT } else { HINT });
        Self { locks, none, hint, unfinished: unfinished(ranked) }
    }
}

fn unfinished(ranked: &[RankedLock]) -> Option<String> {
    let names: Vec<&str> =
        ranked.iter().filter(|lock| !lock.works).map(|lock| &*lock.name).collect();
    let why = "the lock is never granted, or expires before the job ends, so `ok` means nothing";
    (!names.is_empty()).then(|| format!("No work gets done with {}: {why}.", names.join(", ")))
}

/// Describes the runs in a sentence.
pub fn made_with(needs: Needs, seeds: u64) -> String {
    let fence =
        if needs.fence { "checks the tokens of reads and writes" } else { "checks no token" };
    format!(
        "{} per lock and scenario; the storage {fence}. Products run on their stock servers, so a \
         Redis crash loses all locks. Algorithms run on servers that sync each grant.",
        many(seeds, "run")
    )
}

fn harm(needs: Needs) -> &'static str {
    match needs.nothing_lost {
        true => "an everyday failure loses an update",
        false => "work is done twice even when nothing goes wrong",
    }
}

/// Why none of the locks is advised.
fn none(ranked: &[RankedLock], dangers: &[Danger], needs: Needs) -> String {
    if !ranked.iter().any(|lock| lock.works) {
        return "With these numbers none of these locks is ever granted.".to_owned();
    }
    // What did no harm and is not advised has tokens on which no fence can rely.
    let bare = ranked.iter().filter(|lock| lock.works && !lock.is_harmful(dangers));
    let bare: Vec<&str> = bare.map(|lock| lock.name.as_str()).collect();
    let harm = harm(needs);
    match bare.as_slice() {
        [] => format!(
            "None of these locks will do by itself: with each of them {harm}.{}",
            without_tokens(ranked, needs)
        ),
        names => {
            let gives = if names.len() == 1 { "gives" } else { "give" };
            let others = match names.len() == ranked.len() {
                true => String::new(),
                false => format!(", and with the others {harm}"),
            };
            let names = names.join(", ");
            format!(
                "None of these locks will do: a fence needs a token that is sure to grow, and {names} {gives} none{others}."
            )
        }
    }
}

/// Names the locks that a fence cannot protect, if the user has one.
fn without_tokens(ranked: &[RankedLock], needs: Needs) -> String {
    let names = ranked.iter().map(|lock| lock.name.as_str());
    let names: Vec<&str> = names.filter(|name| needs.fence && !has_token(name)).collect();
    if names.is_empty() {
        return String::new();
    }
    format!(" The fence has no token to check with {}.", names.join(", "))
}

/// Why a lock is advised: what does harm to it, and what else there is to know.
fn reason(lock: &RankedLock, dangers: &[Danger], needs: Needs) -> String {
    let names = |tiers: &[Tier], like| {
        let met = tiers.iter().flat_map(|tier| lock.met(dangers, *tier, like));
        met.map(|danger| danger.name.as_str()).collect::<Vec<_>>().join("; ")
    };
    let (rare, all) = ([Tier::Rare], [Tier::Everyday, Tier::Rare]);
    let harmed = names(&rare, DangerOutcome::is_harm);
    let mut reason = match (needs.nothing_lost, harmed.as_str()) {
        (true, "") => {
            format!("No run lost an update, with pauses of up to {}.", span(needs.pause))
        }
        (true, rare) => {
            format!("No everyday failure lost an update, but these rare ones did: {rare}.")
        }
        (false, _) => match names(&all, DangerOutcome::is_waste).as_str() {
            "" => "In no run was work done twice.".to_owned(),
            wasted => format!("Work is done twice when: {wasted}."),
        },
    };
    match names(&all, DangerOutcome::is_outage).as_str() {
        "" => {}
        waits => {
            let _ = write!(reason, " A client is left waiting when: {waits}.");
        }
    }
    match names(&all, |outcome, _| matches!(outcome, DangerOutcome::Aborted(_))).as_str() {
        "" => {}
        aborts => {
            let _ = write!(reason, " A job is aborted when: {aborts}.");
        }
    }
    let missed = lock.met(dangers, Tier::Everyday, |outcome, _| outcome == DangerOutcome::NotMet);
    let missed = missed.filter(|danger| danger.scenario.lists(&lock.name));
    let missed = missed.map(|danger| danger.name.as_str()).collect::<Vec<_>>().join("; ");
    if !missed.is_empty() {
        let _ = write!(reason, " Not exercised: {missed}.");
    }
    if let Some(Danger { scenario, .. }) = dangers.first() {
        for condition in conditions(&lock.name, needs, scenario) {
            let _ = write!(reason, " {condition}");
        }
    }
    reason
}
