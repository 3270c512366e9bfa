//! `locklab choose`: recommends a lock for the user's requirements.

mod products;
mod questions;

use crate::error::CliError;
use crate::ignored;
use crate::options::deployment::DeploymentOptions;
use crate::options::overrides::SystemOptions;
use crate::output::{self, Output, note};
use crate::stop::end_on_ctrl_c;
use clap::builder::BoolishValueParser;
use clap::{Args, ValueEnum, value_parser};
use locklab_contract::text::parse_duration;
use locklab_formats::exit::Exit;
use locklab_formats::gaps;
use locklab_formats::{html, tables};
use locklab_limits::advice::Candidate;
use locklab_limits::advice::{Choice, Loss, Needs, Requirements, Safety, WorkloadKind, dangers};
use locklab_limits::deployment::describe;
use locklab_limits::limits::{Trial, known};
use locklab_protocols::profiles::TIMEOUTS;
use locklab_scenarios::deployment::{Deployment, Usage};
use locklab_scenarios::gap::Gap;
use locklab_scenarios::questions::{Case, Setup};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::{LEASE, Overrides, Scenario};
use locklab_text::terminal::{Terminal, is_watched, many};
use questions::Interview;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Recommends a lock, by searching each candidate for its limits at the worst timing.
#[derive(Args, Debug)]
pub(crate) struct Choose {
    /// Impact of two clients holding the lock at once. If omitted, `choose` prompts for its inputs
    /// in a terminal, and otherwise defaults to `damage`
    #[arg(long = "impact", value_enum, value_name = "IMPACT")]
    harm: Option<Harm>,
    /// What the lock guards. This sets the default of --hold
    #[arg(long, value_enum, value_name = "KIND")]
    workload: Option<Workload>,
    /// Assume that your storage rejects reads and writes with a stale fencing token
    #[arg(long)]
    fence: bool,
    /// Assume that your data is in the same database as the lock, and is written in the locking
    /// transaction
    #[arg(long)]
    same_database: bool,
    /// Whether a replica takes over from a failed Redis or database server; `--replicas` alone means
    /// `yes` [default: consider both cases]
    #[arg(long, value_name = "yes|no", value_parser = BoolishValueParser::new(), hide_possible_values = true, num_args = 0..=1, default_missing_value = "yes")]
    replicas: Option<bool>,
    /// Require that the lock is still granted after the permanent loss of any one server, or of
    /// any one region of --servers-in or --system
    #[arg(long, value_enum, value_name = "LOSS")]
    survive: Option<Survive>,
    /// Longest process pause, such as a garbage collection or a VM migration [default: 15s]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pause: Option<Duration>,
    /// Products that you already run, such as `redis` or `postgres`, separated by commas [default:
    /// consider all products]
    #[arg(long, value_name = "PRODUCT", value_delimiter = ',')]
    have: Vec<String>,
    /// Number of searches of each lock and fault, each with another seed
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u64).range(1..=100_000))]
    seeds: u64,
    /// Write scenario files for `run` and `compare` to this directory: one for each kind of fault,
    /// and one for each counterexample
    #[arg(long, value_name = "DIR")]
    scenarios: Option<PathBuf>,
    /// Write the recommendation as JSON to FILE, or to standard output if FILE is omitted
    #[arg(long, value_name = "FILE", num_args = 0..=1)]
    json: Option<Option<PathBuf>>,
    /// Write the recommendation to FILE as HTML
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Lease duration, for locks that use leases [default: each product's own]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    lease: Option<Duration>,
    /// Show every candidate, with its limits, caveats and replay commands
    #[arg(long)]
    details: bool,
    /// Do not print progress
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    deployment: DeploymentOptions,
    #[command(flatten)]
    numbers: SystemOptions,
}

/// What two concurrent holders would cause.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum Harm {
    /// Only duplicate work, such as a cache that is rebuilt twice
    Waste,
    /// Lost or wrong data, such as a balance, an order or a file
    Damage,
}

/// What may fail for good.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum Survive {
    /// Any one server
    Server,
    /// All servers of any one region
    Region,
}

/// What the lock guards.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum Workload {
    /// Short critical sections, such as payments (1 s)
    Short,
    /// A long job, such as a migration (1 h)
    Long,
    /// A job that is due on several instances at once (1 min)
    Scheduled,
    /// A leader that holds the lock for as long as it runs (30 days)
    Leader,
}

impl From<Workload> for WorkloadKind {
    fn from(workload: Workload) -> Self {
        match workload {
            Workload::Short => Self::Short,
            Workload::Long => Self::Long,
            Workload::Scheduled => Self::Scheduled,
            Workload::Leader => Self::Leader,
        }
    }
}

impl Choose {
    pub(super) fn run(mut self, terminal: &Terminal) -> Result<Exit, CliError> {
        end_on_ctrl_c()?;
        let json = self.json.iter().flatten().next().map(|path| Output::at(path)).transpose()?;
        let html = self.html.as_deref().map(Output::at).transpose()?;
        let mut needs = self.requirements();
        if self.harm.is_none() && io::stdin().is_terminal() && io::stdout().is_terminal() {
            let mut interview =
                Interview { input: io::stdin().lock(), output: io::stderr(), terminal };
            interview.complete(&mut needs, self.pause.is_some(), &mut self.have)?;
        }
        let locks = products::candidates(&self.have, &needs)?;
        let registry = Registry::empty().with_entries(locks.into_iter().cloned().collect());
        let registry = self.deployment.deploy(registry, needs.system.clone(), Usage::Limits)?;
        let deployment = registry.deployment();
        if needs.survives == Some(Loss::Region)
            && !Setup::new(Scenario::default(), deployment).has_regions()
        {
            return Err(CliError::asked(
                "`--survive region` needs several regions; pass `--servers-in` or `--system`",
            ));
        }
        needs.system.hold = deployment.job();
        let locks = Vec::from_iter(&*registry.entries().to_vec().leak());
        let progress = format!("searching {} for the worst timing", many(locks.len(), "lock"));
        note(self.quiet || !is_watched(), &progress);

        let has_files = self.json.is_some() || html.is_some() || self.scenarios.is_some();
        let rank = if self.details || has_files { Choice::of } else { Choice::in_short };
        let mut choice = rank(&needs, &locks, 1..self.seeds + 1);
        if deployment.has_environment() {
            choice.requirements += &format!(" With {}.", describe(deployment));
        }
        choice.gaps = ignored::gaps();
        let is_untested = |it: &Candidate| matches!(it.safety, Safety::NotTested { .. });
        if choice.recommended.is_empty() && choice.candidates.iter().all(is_untested) {
            let locks = choice.candidates.iter().map(|it| it.limits.lock.clone());
            choice.gaps.extend(locks.map(|subject| Gap::NotMeasured { subject }));
        }
        if let Some(directory) = &self.scenarios {
            write_scenarios(directory, &needs, deployment, &choice)?;
        }
        if let Some(json) = json {
            json.write(|file| file.write_all(choice.to_json().as_bytes()));
        }
        if let Some(html) = html {
            html.write(|file| file.write_all(html::recommendation(&choice).as_bytes()));
        }
        let gaps = gaps::text(&choice.gaps, terminal);
        output::print(&match self.json {
            Some(None) => choice.to_json(),
            _ if self.details => tables::choice(&choice, terminal) + &gaps,
            _ => tables::short_choice(&choice, terminal) + &gaps,
        });
        Ok(Exit::Fine.unless(&choice.gaps))
    }

    fn requirements(&self) -> Requirements {
        Requirements {
            correctness: self.harm != Some(Harm::Waste),
            workload: self.workload.map(Into::into),
            pause: self.pause.unwrap_or(Requirements::default().pause),
            replicas: self.replicas,
            survives: self
                .survive
                .map(|it| if it == Survive::Server { Loss::Server } else { Loss::Region }),
            same_database: self.same_database,
            checks_tokens: self.fence,
            system: self.numbers.with_lease(self.lease),
        }
    }
}

fn write_scenarios(
    directory: &Path,
    needs: &Requirements,
    deployment: &Deployment,
    choice: &Choice,
) -> Result<(), CliError> {
    std::fs::create_dir_all(directory).map_err(|error| {
        CliError::Asked(format!("cannot write to `{}`: {error}", directory.display()))
    })?;
    let write = |name: &str, scenario: &Scenario| {
        let file = Output::at(&directory.join(format!("{name}.toml")))?;
        file.write(|file| file.write_all(scenario.to_toml().as_bytes()));
        Ok::<(), CliError>(())
    };
    let Requirements { checks_tokens, pause, .. } = *needs;
    for danger in dangers(Needs { fence: checks_tokens, pause }) {
        let mut scenario = deployment.apply_with(danger.scenario, Overrides::put_into_worst_case);
        scenario.lock.set_of("where-possible", TIMEOUTS, "product");
        write(&scenario.name, &scenario)?;
    }
    for limits in choice.candidates.iter().map(|candidate| &candidate.limits) {
        for (fault, run) in limits.counterexamples() {
            let trial = Trial::find(&run.scenario).map(|trial| trial.scenario_in(deployment));
            let case = Case::named(&run.scenario).map(|case| {
                let lease = limits.timeouts_ms.get(LEASE).map(|it| Duration::from_millis(*it));
                let system = deployment.or(&Overrides { lease, ..Overrides::default() });
                Setup::new(Scenario::default(), &system).scenario(&case)
            });
            // A violation that follows from a product's design has no run.
            if let Some(scenario) = case.or(trial).or_else(|| known::scenario(&run.scenario)) {
                write(&format!("{}-{}", limits.lock, fault.replace(' ', "-")), &scenario)?;
            }
        }
    }
    Ok(())
}
