//! Stores the probe result for each fault magnitude, in memory and in a state file.

use super::worst_case::sampled_conditions;
use crate::error::CliError;
use crate::input::read_text;
use crate::options::overrides::options;
use crate::output::{self, Output};
use locklab_formats::envelope::{EnvelopeState, ProbeKey};
use locklab_limits::envelope::{Probe, ScalableFault};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::{Overrides, Scenario};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// The number of runs between saves. A killed process loses about a second of work.
const SAVE_EVERY: u64 = 500;

/// The probe of each amount, in memory and in a file.
pub(super) struct ProbeStore {
    file: Option<Output>,
    numbers: Overrides,
    inside: Mutex<StoreInner>,
}

struct StoreInner {
    state: EnvelopeState,
    /// The number of runs that are not in the file yet.
    unwritten: u64,
}

impl ProbeStore {
    /// Loads the state file, if there is one.
    pub(super) fn open(
        path: Option<&Path>,
        first_seed: u64,
        seeds: u64,
        numbers: Overrides,
        adapter_options: &str,
    ) -> Result<Self, CliError> {
        let mut state = EnvelopeState::new(first_seed, seeds);
        state.numbers = options(&numbers) + adapter_options;
        if let Some(path) = path.filter(|path| path.exists()) {
            let text = read_text(path)?;
            let known = EnvelopeState::from_json(&text, first_seed, seeds)
                .map_err(|why| CliError::unfit("an envelope state file", path, &why))?;
            if known.numbers != state.numbers {
                let asked = |numbers: &str| match numbers {
                    "" => "no overrides".to_owned(),
                    numbers => format!("`{}`", numbers.trim()),
                };
                let was = asked(&known.numbers);
                let is = asked(&state.numbers);
                let why = format!("it was created with {was}, but this command uses {is}");
                return Err(CliError::unfit("an envelope state file", path, &why));
            }
            match EnvelopeState::is_of_another_version(&text) {
                true => warn_of_stale_state("another version of Locklab wrote them"),
                false => state = known,
            }
        }
        let file = path.map(Output::updating).transpose()?;
        Ok(Self { file, numbers, inside: Mutex::new(StoreInner { state, unwritten: 0 }) })
    }

    /// Repeats the first saved probe of each lock, and discards the state if one differs, because
    /// it then comes from another build. Returns the number of probes that are kept.
    pub(super) fn check(&self, registry: &Registry, stop: &AtomicBool) -> usize {
        let state = self.inside().state.clone();
        let mut checked: BTreeSet<&str> = BTreeSet::new();
        for ((protocol, over, amount), known) in &state.probes {
            let Ok(entry) = registry.entry(protocol) else { continue };
            // A probe without the fault would reveal few changes.
            if *amount == 0 || !checked.insert(protocol) {
                continue;
            }
            let seeds = state.first_seed..state.first_seed + state.seeds;
            if Probe::of(entry, &self.scenario(entry, *over, *amount), seeds, stop).as_ref()
                != Some(known)
            {
                warn_of_stale_state(&format!(
                    "`{protocol}` now behaves differently with {over} {amount}"
                ));
                self.inside().state.probes.clear();
                return 0;
            }
        }
        state.probes.len()
    }

    /// Returns the probe for a magnitude and whether it had to be run, or `None` if `stop` is set.
    pub(super) fn probe(
        &self,
        entry: &RegisteredLock,
        over: ScalableFault,
        amount: u64,
        stop: &AtomicBool,
    ) -> Option<(Probe, bool)> {
        let key: ProbeKey = (entry.name().to_owned(), over, amount);
        let (first, seeds) = {
            let inside = self.inside();
            if let Some(known) = inside.state.probes.get(&key) {
                return Some((known.clone(), false));
            }
            (inside.state.first_seed, inside.state.seeds)
        };
        let probe =
            Probe::of(entry, &self.scenario(entry, over, amount), first..first + seeds, stop)?;
        let mut inside = self.inside();
        inside.state.probes.insert(key, probe.clone());
        inside.unwritten += seeds;
        if inside.unwritten >= SAVE_EVERY {
            self.write(&mut inside);
        }
        Some((probe, true))
    }

    /// Returns the scenario for a magnitude, with the user's overrides.
    fn scenario(&self, entry: &RegisteredLock, over: ScalableFault, amount: u64) -> Scenario {
        sampled_conditions(&self.numbers, over, entry).put_into_worst_case(over.scenario(amount))
    }

    /// Writes the file, if there is one.
    pub(super) fn save(&self) {
        self.write(&mut self.inside());
    }

    fn write(&self, inside: &mut StoreInner) {
        if let Some(file) = &self.file {
            let text = inside.state.to_json();
            file.write(|to| to.write_all(text.as_bytes()));
        }
        inside.unwritten = 0;
    }

    fn inside(&self) -> MutexGuard<'_, StoreInner> {
        self.inside.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn warn_of_stale_state(reason: &str) {
    output::tell(&format!(
        "warning: the saved results are out of date ({reason}); computing them again"
    ));
}
