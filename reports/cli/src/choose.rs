//! `locklab choose`: which lock may I use?

use super::error::CliError;
use super::named;
use super::output::{self, Output};
use super::own_numbers::{SystemOptions, fits_locks, in_words, options};
use super::play::play;
use clap::{Args, ValueEnum, value_parser};
use locklab_formats::advice::{Danger, Needs, page, product_dangers, rank};
use locklab_formats::exit::Exit;
use locklab_formats::html;
use locklab_formats::report::Seeds;
use locklab_formats::terminal::Terminal;
use locklab_protocols::profiles::{self, Product};
use locklab_scenarios::program;
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::KnownLocks;
use locklab_scenarios::sim::names::unknown;
use locklab_scenarios::sim::text::parse_duration;
use locklab_scenarios::story::span;
use std::collections::BTreeSet;
use std::io::{self, BufRead, IsTerminal, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The longest pause that is asked about: a run must end some time.
const LONGEST: Duration = Duration::from_secs(600);

/// Finds the lock that fits, by runs of those that there are.
#[derive(Args, Debug)]
pub(super) struct Choose {
    /// The harm if two do the work at once; asked at a terminal, if nothing is given
    #[arg(long, value_enum, value_name = "HARM")]
    harm: Option<Harm>,
    /// The storage rejects reads and writes with a stale fencing token
    #[arg(long)]
    fence: bool,
    /// Longest process pause, such as a garbage collection or a VM migration
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "15s")]
    pause: Duration,
    /// Products that you run already, such as `redis` or `postgres`, separated by commas [default: anything]
    #[arg(long, value_name = "PRODUCT", value_delimiter = ',')]
    have: Vec<String>,
    /// Number of runs per lock and failure scenario
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u64).range(1..=100_000))]
    seeds: u64,
    /// Write the failure scenarios to this directory, as scenario files for `run` and `compare`
    #[arg(long, value_name = "FOLDER")]
    scenarios: Option<PathBuf>,
    /// Write the answer as a page to this file
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// The lease of the locks that have one [default: each product's own]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    lease: Option<Duration>,
    /// No progress
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    system: SystemOptions,
}

/// The harm if two do the work at once.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum, Debug)]
enum Harm {
    /// Work is done twice, and that is a waste: a cache that is rebuilt, a report that is sent again
    Waste,
    /// Something that was written is lost or wrong: a balance, an order, a file
    Damage,
}

impl Choose {
    pub(super) fn run(mut self, terminal: &Terminal) -> Result<Exit, CliError> {
        if self.harm.is_none() && io::stdin().is_terminal() && io::stdout().is_terminal() {
            self.ask()?;
        }
        if self.pause > LONGEST {
            let most = span(LONGEST);
            return Err(CliError::Asked(format!("`--pause` takes at most {most}")));
        }
        let registry = those_on(&self.have)?;
        let needs = Needs {
            nothing_lost: self.harm.unwrap_or(Harm::Damage) == Harm::Damage,
            fence: self.fence,
            pause: self.pause,
        };
        let numbers = self.system.with_lease(self.lease);
        fits_locks(&numbers, &registry)?;
        let mut dangers = product_dangers(needs, &numbers, &registry);
        for danger in &mut dangers {
            danger.scenario = named::checked(danger.scenario.clone(), &registry)?;
        }
        if let Some(folder) = &self.scenarios {
            write_all(folder, &dangers)?;
        }
        let html = self.html.as_deref().map(Output::at).transpose()?;
        let scenarios: Vec<_> = dangers.iter().map(|danger| danger.scenario.clone()).collect();
        let seeds = Seeds { first: 1, count: self.seeds, at_least: None };
        let found = play(&registry, &scenarios, seeds, self.quiet)?;
        let missing: u64 = found.measures.iter().map(|row| row.missing_runs).sum();
        if missing > 0 {
            super::note(
                false,
                &format!("stopped: {missing} runs are missing, too many for an advice"),
            );
            return Ok(Exit::Stopped);
        }
        let ranked = rank(&found, &dangers, needs);
        let with = if numbers.is_empty() { String::new() } else { in_words(&numbers) };
        if let Some(html) = &html {
            let page =
                html::choice(&ranked, &dangers, (needs, self.seeds), (&with, &options(&numbers)));
            html.write(|file| file.write_all(page.as_bytes()));
        }
        if !with.is_empty() {
            let with = terminal.wrap(&format!("With {with}:"), 0);
            output::print(&format!("{with}\n\n"));
        }
        output::print(&page(&ranked, &dangers, (needs, self.seeds), &options(&numbers), terminal));
        Ok(Exit::Fine)
    }

    /// Asks what was not said.
    fn ask(&mut self) -> Result<(), CliError> {
        let twice = "If two do the work at once, is that a waste (w) or damage (d)? [d] ";
        self.harm =
            Some(if chosen(twice, ["d", "w"])? == "w" { Harm::Waste } else { Harm::Damage });
        let fence = "Can your storage reject reads and writes with an old token? (y/n) [n] ";
        self.fence |= chosen(fence, ["n", "y"])? == "y";
        let pause = answer("What is the longest process pause? [15s] ")?;
        if !pause.is_empty() {
            self.pause = parse_duration(&pause).map_err(|wrong| CliError::Asked(wrong.into()))?;
        }
        let known = servers().into_iter().collect::<Vec<_>>().join(", ");
        let have = answer(&format!(
            "{}\nWhich of these do you run already? [anything] ",
            Terminal::of_stdout().wrap(&known, 0)
        ))?;
        let named = have.split([',', ' ']).filter(|name| !name.is_empty());
        self.have.extend(named.map(str::to_owned));
        Ok(())
    }
}

/// Asks a question at the terminal, and returns the answer in small letters.
fn answer(question: &str) -> Result<String, CliError> {
    let failed = |error| CliError::Asked(format!("cannot ask: {error}"));
    io::stderr().write_all(question.as_bytes()).map_err(failed)?;
    let mut line = String::new();
    io::stdin().lock().read_line(&mut line).map_err(failed)?;
    Ok(line.trim().to_lowercase())
}

/// Asks until one of two answers comes; the first one stands for nothing, too.
fn chosen(question: &str, answers: [&'static str; 2]) -> Result<&'static str, CliError> {
    loop {
        let said = answer(question)?;
        match answers.into_iter().find(|known| said.starts_with(known)) {
            Some(known) => return Ok(known),
            None if said.is_empty() => return Ok(answers[0]),
            None => super::note(false, &format!("please say `{}` or `{}`", answers[0], answers[1])),
        }
    }
}

/// Returns the locks that are compared unless others are named: the main products, and the
/// user's own locks that run on some server. Reference algorithms are not products.
fn candidates() -> impl Iterator<Item = &'static RegisteredLock> {
    let all = program::locks();
    all.entries().iter().chain(all.products()).filter(|lock| match lock.product() {
        Some(product) => product.profile().compared,
        None => {
            !lock.description().runs_on.is_empty() && KnownLocks::shelf().get(lock.name()).is_none()
        }
    })
}

/// Returns the servers that the candidates run on.
fn servers() -> BTreeSet<&'static str> {
    candidates().flat_map(|lock| lock.description().runs_on).copied().collect()
}

/// Returns the locks that `--have NAME` selects: all candidates on a server or on a deployment, or
/// one product or algorithm.
fn selected_by(name: &str) -> Result<Vec<&'static str>, CliError> {
    let typed = profiles::normalize(name);
    let lock = program::locks().entry(&typed).ok();
    let hosted = lock.and_then(RegisteredLock::product).and_then(Product::deployment);
    let hosted = hosted.filter(|on| on.name == typed || on.aliases.contains(&typed));
    // An alias such as `valkey` or `pg` names a server, too.
    let server = lock.map(RegisteredLock::name).filter(|name| servers().contains(name));
    let server = server.unwrap_or(&typed);
    let fits = |lock: &&RegisteredLock| {
        lock.product().and_then(Product::deployment) == hosted
            && (hosted.is_some() || lock.description().runs_on.contains(&server))
    };
    let fitting: Vec<&str> = candidates().filter(fits).map(RegisteredLock::name).collect();
    match lock {
        _ if !fitting.is_empty() => Ok(fitting),
        Some(lock) => Ok(vec![lock.name()]),
        None => Err(CliError::Asked(
            profiles::why_not_modelled(name)
                .unwrap_or_else(|| unknown("product", &typed, servers())),
        )),
    }
}

/// Returns the locks for a user who has these products; if there are none, every candidate that
/// can be acquired per operation.
fn those_on(have: &[String]) -> Result<Registry, CliError> {
    let mut names: Vec<&str> = Vec::new();
    if have.is_empty() {
        let is_general =
            |product: &Product| product.deployment().is_none() && product.profile().per_operation;
        let general = candidates().filter(|lock| lock.product().is_none_or(is_general));
        names.extend(general.map(RegisteredLock::name));
    }
    for name in have {
        let mut selected = selected_by(name)?;
        selected.retain(|name| !names.contains(name));
        names.extend(selected);
    }
    program::locks().only(&names).map_err(CliError::asked)
}

fn write_all(folder: &Path, dangers: &[Danger]) -> Result<(), CliError> {
    let failed = |error: io::Error| {
        CliError::Asked(format!("cannot write to `{}`: {error}", folder.display()))
    };
    std::fs::create_dir_all(folder).map_err(failed)?;
    for Danger { scenario, .. } in dangers {
        let file = Output::at(&folder.join(format!("{}.toml", scenario.name)))?;
        file.write(|file| file.write_all(scenario.to_toml().as_bytes()));
    }
    Ok(())
}
