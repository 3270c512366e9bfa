//! Turns the options of `compare` into locks, scenarios and seeds.

use super::Compare;
use crate::error::CliError;
use crate::options::deployment;
use crate::options::named::{self, Chosen, library, product_notes};
use crate::options::require::Required;
use crate::output::{Format, note};
use crate::runs::{Pairs, questions};
use locklab_formats::merge::Shard;
use locklab_formats::outcomes::Sweep;
use locklab_formats::report::{ReportShard, Seeds};
use locklab_limits::deployment::options;
use locklab_scenarios::deployment::Usage;
use locklab_scenarios::questions::COST;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::{LEASE, Scenario};
use locklab_text::terminal::many;

/// How many times as long the user's numbers may make a scenario that runs beside the table.
const MAX_GROWTH: u32 = 5;

/// The kind of a comparison.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Scope {
    /// The scenarios that the user named.
    Scenarios,
    /// The table of a few locks.
    Table,
    /// The limits and the catalogue, for more locks than fit a table.
    ManyLocks,
    /// The same for all locks and the main products.
    AllLocks,
}

/// A comparison whose input is valid.
pub(super) struct Plan {
    pub(super) scope: Scope,
    pub(super) registry: Registry,
    pub(super) scenarios: Vec<Scenario>,
    /// The pairs of lock and scenario that run; `None` for all.
    pub(super) pairs: Option<Pairs>,
    pub(super) calls: ReplayCommands,
    pub(super) required: Required,
    pub(super) seeds: Seeds,
    pub(super) shard: Option<ReportShard>,
    pub(super) sweep: Option<Sweep>,
    /// Sentences on what is left out to save time.
    pub(super) shortcuts: Vec<String>,
    pub(super) quiet: bool,
}

impl Compare {
    pub(super) fn plan(&self) -> Result<Plan, CliError> {
        let names = [&self.locks[..], &self.protocol].concat();
        let registry = self.select_locks(&names)?;
        let has_named_locks = !names.is_empty() || library::any_in(&registry);
        let scope = match self.scenarios[..] {
            [] if named::table::fit_a_table(&registry) => Scope::Table,
            [] if has_named_locks => Scope::ManyLocks,
            [] => Scope::AllLocks,
            _ => Scope::Scenarios,
        };
        let usage = if scope == Scope::Table { Usage::Table } else { Usage::Scenarios };
        let registry = self.deployment.deploy(registry, self.numbers.numbers(), usage)?;
        let sweep = self.vary.as_ref().map(|vary| vary.sweep(&registry));
        let registry = match &self.vary {
            Some(vary) => vary.columns(&registry, scope)?,
            None => registry,
        };
        let whole = self.whole(&registry);
        let mut plan = Plan {
            scope,
            registry: registry.with_budget(self.budget),
            scenarios: Vec::new(),
            pairs: None,
            calls: ReplayCommands::default(),
            required: self.require.for_scenarios()?,
            seeds: self.share(whole),
            shard: self.shard.map(|Shard { number, of }| ReportShard { number, of, whole }),
            sweep,
            shortcuts: Vec::new(),
            quiet: self.quiet,
        };
        if scope == Scope::Table && (self.vary.is_some() || self.deployment.is_given()) {
            plan.add_cost_scenarios()?;
        } else {
            self.add_scenarios(&mut plan, has_named_locks)?;
        }
        self.run_budget.add_to(&mut plan.calls);
        Ok(plan)
    }

    fn select_locks(&self, names: &[String]) -> Result<Registry, CliError> {
        let states_lease = self.numbers.numbers().lease.is_some()
            || self.deployment.system.is_some()
            || self.vary.as_ref().is_some_and(|vary| vary.key == LEASE);
        let settings = states_lease.then(product_notes::own_timeouts);
        Ok(self.library.select_in(names, settings.as_ref())?.within(self.run_budget.budget()))
    }

    fn add_scenarios(&self, plan: &mut Plan, has_named_locks: bool) -> Result<(), CliError> {
        let are_named = plan.scope == Scope::Scenarios;
        let (scenarios, mut calls) = named::scenarios(&self.scenarios, &plan.registry)?;
        let scenarios = scenarios.into_iter().map(|it| plan.required.apply(it)).collect();
        let scenarios = match are_named {
            true => deployment::put_into(scenarios, &plan.registry, &mut calls)?,
            false => scenarios,
        };
        let Chosen { registry, mut scenarios, left_out } =
            named::those_that_meet(plan.registry.clone(), has_named_locks, scenarios, are_named)?;
        if !are_named {
            let is_beside_table = plan.scope == Scope::Table && self.format != Format::Details;
            let max_growth = if is_beside_table { MAX_GROWTH } else { u32::MAX };
            let count = scenarios.len();
            scenarios =
                deployment::put_into_built_in(scenarios, &registry, &mut calls, max_growth)?;
            scenarios
                .retain(|it| registry.entries().iter().any(|lock| it.is_for(&*lock.build(it))));
            plan.shortcuts.extend((scenarios.len() < count).then(|| {
                let skipped = many(count - scenarios.len(), "built-in scenario");
                format!("Skipped {skipped} that these numbers would make invalid or very long.")
            }));
            plan.pairs = Some(questions::default_pairs(&registry, &scenarios, &calls));
        }
        let prints_table = plan.scope == Scope::Table && self.format == Format::Table;
        for text in left_out.iter().chain(&plan.shortcuts) {
            note(self.quiet || prints_table, text);
        }
        plan.registry = registry;
        plan.scenarios = scenarios;
        plan.calls = calls;
        Ok(())
    }

    /// Returns the seeds of all shards together.
    fn whole(&self, registry: &Registry) -> Seeds {
        // Beside a library, a simulated lock still needs its own seeds for its column of the table.
        let is_slow = match self.scenarios.is_empty() {
            true => library::only_in(registry),
            false => library::any_in(registry),
        };
        match self.seeds {
            Some(count) => Seeds::all(self.first_seed, count),
            None if is_slow => Seeds::all(self.first_seed, library::DEFAULT_SEEDS),
            // A shard cannot know which verdicts are uncertain in the others.
            None if self.scenarios.is_empty() && self.shard.is_none() => {
                Seeds::while_in_doubt(self.first_seed)
            }
            None => Seeds::all(self.first_seed, Seeds::USUAL),
        }
    }

    /// Returns the seeds of this shard.
    fn share(&self, whole: Seeds) -> Seeds {
        let Some(shard) = self.shard else { return whole };
        let (first, count) = shard.share(whole.first, whole.count);
        Seeds::all(first, count)
    }
}

impl Plan {
    /// Adds only the scenario that measures costs, once for each deployment. The other built-in
    /// scenarios describe systems of their own.
    fn add_cost_scenarios(&mut self) -> Result<(), CliError> {
        self.calls.with_options(&options(self.registry.deployment()));
        let mut pairs = Pairs::new();
        for (index, lock) in self.registry.entries().iter().enumerate() {
            let registry = self.registry.clone().deployed(lock.deployment());
            let cost = named::find_scenario(COST, &registry, &mut self.calls)?;
            let mut cost = deployment::apply(cost, &registry, &mut self.calls)?;
            if let Some(sweep) = self.sweep.as_ref().filter(|sweep| sweep.is_option) {
                cost.name = format!("{COST}-{}", index % sweep.values.len() + 1);
                self.calls.by_path(&cost.name, COST);
            }
            pairs.insert((lock.name().to_owned(), cost.name.clone()));
            if !self.scenarios.contains(&cost) {
                self.scenarios.push(cost);
            }
        }
        self.pairs = Some(pairs);
        Ok(())
    }
}
