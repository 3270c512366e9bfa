//! Attacks the advice on a real library, with a random search that shares no code with the limit
//! search.
//!
//! ```sh
//! cargo test --release --test real_advice -- redis-py 0..100
//! cargo test --release --test real_advice -- curator@zookeeper-three 0..20
//! ```
//!
//! Each block of cases draws a system, and asks `choose` what the product tolerates in it. Each case
//! then injects one such fault at a random time, and must have no violation. With `--overstate`,
//! every case is a pause of up to twice the limit, which checks that the search finds violations.

mod case;
#[path = "../thorough/advice/random.rs"]
mod random;

use case::{Claim, System};
use locklab_contract::contract::Guarantee;
use locklab_core::spec::Verdict;
use locklab_limits::advice::{Choice, FaultOutcome, LockLimits, Requirements};
use locklab_limits::limits::measured;
use locklab_limits::validation::Pair;
use locklab_real as real;
use locklab_real::{Site, VirtualLibrary};
use locklab_scenarios::program;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::{Overrides, Scenario};
use locklab_sim::Recording;
use random::Random;
use std::error::Error;
use std::ops::Range;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

const USAGE: &str = "usage: real_advice PRODUCT[@SERVER] FIRST..END [--overstate]";

/// The number of consecutive cases that share a system.
const BLOCK: u64 = 20;

/// The longest fault that `only_if_long` calls harmless, in milliseconds.
const BRIEF: u64 = 1_000;

type Fallible<T> = Result<T, Box<dyn Error>>;

fn main() -> Fallible<ExitCode> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (target, cases, overstates) = match &arguments[..] {
        [target, cases] => (target, cases, false),
        [target, cases, flag] if flag == "--overstate" => (target, cases, true),
        _ => return Err(USAGE.into()),
    };
    let (first, end) = cases.split_once("..").ok_or(USAGE)?;
    let (product, server) = target.split_once('@').unwrap_or((target, ""));
    let pair = Pair::built_in().into_iter().find(|pair| pair.product == product);
    let mut pair = pair.ok_or_else(|| format!("`{product}` is not in pairs.toml"))?;
    if !server.is_empty() {
        server.clone_into(&mut pair.server);
    }
    let registry = open(&pair)?;
    let search = Search { target, pair, library: &registry.entries()[0], overstates };
    let (held, refuted, open) = search.run(first.parse()?..end.parse()?)?;
    println!("{target}: {held} cases held, {refuted} refuted the advice, {open} had no verdict");
    Ok(ExitCode::from(u8::from(refuted > 0 || held <= open)))
}

fn open(pair: &Pair) -> Fallible<Registry> {
    let (mut adapter, recipe) = (real::adapter(&pair.adapter)?, real::recipe(&pair.server)?);
    adapter.about.options.extend(pair.options.clone());
    let site = Site::new(Path::new(env!("CARGO_BIN_EXE_locklab")))?;
    let library = VirtualLibrary::open(site, adapter, recipe, |it| eprintln!("warning: {it}"))?;
    Ok(library.without_repetition().add_to(Registry::empty()))
}

struct Search<'a> {
    target: &'a str,
    pair: Pair,
    library: &'a RegisteredLock,
    overstates: bool,
}

impl Search<'_> {
    /// Returns the numbers of cases that held, that refuted the advice, and that had no verdict.
    fn run(&self, cases: Range<u64>) -> Fallible<(u64, u64, u64)> {
        let (mut held, mut refuted, mut open) = (0, 0, 0);
        for block in cases.start / BLOCK..cases.end.div_ceil(BLOCK) {
            let system = self.system(block)?;
            println!("{}: block {block}: {system:?}", self.target);
            for case in (block * BLOCK..(block + 1) * BLOCK).filter(|case| cases.contains(case)) {
                match self.run_case(&system, case)? {
                    Some(true) => held += 1,
                    Some(false) => refuted += 1,
                    None => open += 1,
                }
            }
        }
        Ok((held, refuted, open))
    }

    fn random(&self, stream: &str, number: u64) -> Random {
        let name = self.target.bytes().chain(stream.bytes());
        Random::new(
            name.fold(0, |hash: u64, byte| hash.wrapping_mul(31).wrapping_add(byte.into()))
                ^ number,
        )
    }

    /// An even block has the system of the table. An odd one has a random job, and a random lease if
    /// the product has no default.
    fn system(&self, block: u64) -> Fallible<System> {
        let random = &mut self.random("system", block);
        let mut limits = self.limits(Overrides::default())?;
        if block % 2 == 1 {
            let lease = limits.lease_is_assumed.then(|| random.log_uniform(2_000, 40_000));
            let scale = lease.unwrap_or(self.pair.lease.as_millis() as u64);
            let job = match limits.lease_is_fixed {
                true => 1 + random.below(scale * 9 / 10),
                false => random.log_uniform(100, scale * 4),
            };
            let [lease, hold] = [lease, Some(job)].map(|time| time.map(Duration::from_millis));
            limits = self.limits(Overrides { lease, hold, ..Overrides::default() })?;
        }
        let servers = self.library.build(&Scenario::default()).servers() as u64;
        Ok(System {
            lease: limits.timeouts_ms.get("lease").copied(),
            job: limits.job_ms,
            takeover: limits.takeover_ms.ok_or("the product has no takeover time")?,
            servers,
            claims: self.claims(&limits, servers),
        })
    }

    fn limits(&self, system: Overrides) -> Fallible<LockLimits> {
        let needs = Requirements { replicas: Some(false), system, ..Requirements::default() };
        let product = program::locks().entry(&self.pair.product)?;
        Ok(Choice::of(&needs, &[product], 1..2).candidates.remove(0).limits)
    }

    fn claims(&self, limits: &LockLimits, servers: u64) -> Vec<Claim> {
        let pause = limits.tolerated_pause_ms();
        if self.overstates {
            return pause.map(|limit| Claim::Pause(limit * 2)).into_iter().collect();
        }
        let tolerated = |outcome: &FaultOutcome| match outcome {
            FaultOutcome::Safe => Some(u64::MAX),
            FaultOutcome::Unsafe { only_if_long: true, .. } => Some(BRIEF),
            _ => None,
        };
        let fails_over = servers > 1 && limits.failover == FaultOutcome::Safe;
        let claims = [
            pause.map(Claim::Pause),
            tolerated(&limits.restart).map(Claim::Restart),
            tolerated(&limits.partition).map(Claim::Partition),
            fails_over.then_some(Claim::Failover),
        ];
        claims.into_iter().flatten().collect()
    }

    /// Returns whether the advice held. A case whose fault was not injected has no verdict.
    fn run_case(&self, system: &System, case: u64) -> Fallible<Option<bool>> {
        let random = &mut self.random("case", case);
        let name = format!("{}-{case}", self.target.replace('@', "-"));
        let text = system.scenario(&name, random);
        let scenario = Scenario::from_toml(&name, &text)?;
        // Seeds that are equal modulo 3 share one start of the programs, which is expensive.
        let seed = 3 * ((1 << 20) + random.below(1 << 30)) + case / (BLOCK * 5) % 3;
        let run = self.library.build(&scenario).run(&scenario, seed, Recording::Nothing);
        let watched = [Guarantee::MutualExclusion, Guarantee::NoLostUpdate];
        if let Some(violated) = watched.iter().find(|one| run.verdicts[one].is_broken()) {
            let file = format!("{}/{name}.toml", env!("CARGO_TARGET_TMPDIR"));
            std::fs::write(&file, text)?;
            let library = measured::arguments(&self.pair);
            println!("{violated} is violated: locklab run {file} {library} --seed {seed}");
            return Ok(Some(false));
        }
        let is_open = matches!(run.verdicts[&Guarantee::MutualExclusion], Verdict::Unknown { .. });
        Ok((!is_open && run.hits[0].injected.is_some()).then_some(true))
    }
}
