//! `locklab envelope`: how much of a fault each lock tolerates.

mod store;
mod worst_case;

use crate::error::CliError;
use crate::options::jobs::Jobs;
use crate::options::named::library::LibraryOptions;
use crate::options::overrides::{OverrideOptions, fits_envelopes, options, yours};
use crate::output::{self, Output, note, progress};
use crate::stop::stop_runs_on_ctrl_c;
use clap::builder::{ArgPredicate, PossibleValue, PossibleValuesParser};
use clap::{Args, value_parser};
use indicatif::ProgressBar;
use locklab_contract::contract::Guarantee;
use locklab_contract::text::percent;
use locklab_formats::envelope::{EnvelopeReport, EnvelopeRow, OverrideAmount, SCHEMA, chart};
use locklab_formats::exit::Exit;
use locklab_formats::html;
use locklab_limits::advice::LimitTable;
use locklab_limits::envelope::{
    Measure, ProbeVerdict, PromiseExtent, ScalableFault, ToleranceSearch, border, promised,
};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_text::terminal::Terminal;
use rayon::prelude::*;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use store::ProbeStore;

/// Returns the maximum number of magnitudes that are probed for one fault and lock: the grid, and
/// for each metric the promised limit and the bisection.
fn max_probes(measures: usize) -> u64 {
    9 + 8 * measures as u64
}

/// Measures how much of each fault a lock tolerates, compared with what it promises.
#[derive(Args, Debug)]
#[command(mut_arg("pause", |pause| pause.help("Longest pause that you expect; the output shows whether each lock tolerates it")))]
pub(crate) struct Envelope {
    /// Locks to measure [default: all]
    #[arg(value_name = "LOCK")]
    protocols: Vec<String>,
    /// Same as the LOCK argument (repeatable)
    #[arg(long, value_name = "LOCK")]
    protocol: Vec<String>,
    #[command(flatten)]
    library: LibraryOptions,
    /// Guarantee that must hold (repeatable) [default: mutual-exclusion, no-lost-update and
    /// availability]
    #[arg(long = "guarantee", value_name = "GUARANTEE", value_parser = guarantees())]
    guarantees: Vec<String>,
    /// Kind of fault whose magnitude X is varied (repeatable) [default: all]
    #[arg(long, value_name = "FAULT", value_parser = fault_names())]
    over: Vec<String>,
    /// Minimum availability, in percent. A client's wait for the lock succeeds if it ends in a grant
    /// within a time limit. Availability is the time spent in successful waits, divided by the total
    /// waiting time. The time limit depends on --over: 5 s for `load`, 60 s for `delay`, `loss`
    /// and `distance`, and otherwise 180 s; a long --lease or --hold raises it
    #[arg(long, value_name = "PERCENT", default_value_t = 90, value_parser = availability)]
    availability: u32,
    /// Number of seeds per fault magnitude; with --adapter, the default is 3
    #[arg(long, value_name = "N", default_value_t = 20, default_value_if("adapter", ArgPredicate::IsPresent, "3"), value_parser = value_parser!(u64).range(1..=100_000))]
    seeds: u64,
    /// First seed
    #[arg(long, value_name = "K", default_value_t = 1, value_parser = value_parser!(u64).range(..=1 << 62))]
    first_seed: u64,
    /// Save progress to FILE, and resume from it if it exists
    #[arg(long, value_name = "FILE")]
    state: Option<PathBuf>,
    /// Write a JSON report to FILE
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write an HTML chart to FILE
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    #[command(flatten)]
    pub(super) jobs: Jobs,
    /// Do not print progress or notes
    #[arg(long, short)]
    quiet: bool,
    #[command(flatten)]
    numbers: OverrideOptions,
}

fn guarantees() -> PossibleValuesParser {
    let names = Guarantee::ALL.into_iter().map(Guarantee::name);
    PossibleValuesParser::new(names.chain(["availability"]))
}

fn fault_names() -> PossibleValuesParser {
    let described = |fault: ScalableFault| {
        PossibleValue::new(fault.name()).help(match fault {
            ScalableFault::Pause => {
                "the holder pauses for X between its check and its write".to_owned()
            }
            ScalableFault::Load => {
                "ten clients send X requests per second in total, for 100 keys; \
                                    servers take 5 ms per message"
                    .to_owned()
            }
            ScalableFault::ClockRate
            | ScalableFault::ClientClockRate
            | ScalableFault::CutOffClockRate => format!("{} X % each", fault.about()),
            _ => format!("{} X", fault.about()),
        })
    };
    PossibleValuesParser::new(ScalableFault::ALL.map(described))
}

fn availability(text: &str) -> Result<u32, String> {
    match percent::parse_whole(text)? {
        percent @ 1..=100 => Ok(percent),
        _ => Err("the availability must be from 1 to 100 percent".to_owned()),
    }
}

impl Envelope {
    pub(super) fn run(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let registry = self.library.select(&[&self.protocols[..], &self.protocol].concat())?;
        fits_envelopes(&self.numbers.numbers(), &self.faults(), &registry)?;
        for text in registry.entries().iter().filter_map(LimitTable::version_note) {
            note(self.quiet, &text);
        }
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let html = self.html.as_deref().map(Output::at).transpose()?;
        let stop = Arc::new(AtomicBool::new(false));
        let store = ProbeStore::open(
            self.state.as_deref(),
            self.first_seed,
            self.seeds,
            self.numbers.conditions(),
            &self.library.option_arguments(),
        )?;
        let known = store.check(&registry, &stop);
        if known > 0 {
            note(self.quiet, &format!("resuming with {known} saved measurements"));
        }
        stop_runs_on_ctrl_c(&stop)?;
        let (rows, missing) = self.measure(&registry, &store, &stop);
        store.save();
        if missing > 0 {
            let on = match self.state {
                Some(_) => "run the same command to resume",
                None => "use `--state FILE` to make the command resumable",
            };
            note(self.quiet, &format!("interrupted; {on}"));
        }
        let envelope = EnvelopeReport {
            schema: SCHEMA.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            first_seed: self.first_seed,
            seeds: self.seeds,
            numbers: options(&self.numbers.conditions()),
            missing: (missing > 0).then_some(missing),
            rows,
        };
        if let Some(json) = json {
            json.write(|file| file.write_all(envelope.to_json().as_bytes()));
        }
        if let Some(html) = html {
            html.write(|file| file.write_all(html::envelope(&envelope).as_bytes()));
        }
        output::print(&chart(&envelope, terminal));
        Ok(if missing > 0 { Exit::Stopped } else { exit(&envelope.rows) })
    }

    /// Returns the rows in chart order, and how many are missing because of an interruption.
    fn measure(
        &self,
        registry: &Registry,
        store: &ProbeStore,
        stop: &AtomicBool,
    ) -> (Vec<EnvelopeRow>, usize) {
        let faults = self.faults();
        let measures = self.measures();
        let pairs: Vec<(ScalableFault, &RegisteredLock)> = faults
            .iter()
            .flat_map(|over| registry.entries().iter().map(move |entry| (*over, entry)))
            .collect();
        let template = "{bar:30} {percent} %, {eta} left  {msg}";
        let bar = progress::styled_bar(self.quiet, "probes", template);
        bar.set_length(pairs.len() as u64 * max_probes(measures.len()));
        let of_pair = |(over, entry): &(ScalableFault, &RegisteredLock)| {
            self.of_pair(*over, entry, &measures, store, stop, &bar)
        };
        let found: Vec<Option<Vec<EnvelopeRow>>> = pairs.par_iter().map(of_pair).collect();
        bar.finish_and_clear();
        let mut rows: Vec<EnvelopeRow> = found.into_iter().flatten().flatten().collect();
        let rank = |row: &EnvelopeRow| {
            let over = faults.iter().position(|over| over.name() == row.over);
            let measure = measures.iter().position(|measure| measure.name() == row.measure);
            (over, measure)
        };
        rows.sort_by_key(rank);
        let missing = pairs.len() * measures.len() - rows.len();
        (rows, missing)
    }

    fn of_pair(
        &self,
        over: ScalableFault,
        entry: &RegisteredLock,
        measures: &[Measure],
        store: &ProbeStore,
        stop: &AtomicBool,
        bar: &ProgressBar,
    ) -> Option<Vec<EnvelopeRow>> {
        let mut left = max_probes(measures.len());
        let numbers = self.numbers.numbers();
        let conditions = worst_case::sampled_conditions(&numbers, over, entry);
        let mut calls = ReplayCommands::default();
        calls.with_options(&options(&conditions));
        let mut rows = Vec::new();
        for measure in measures {
            let promised = match measure {
                Measure::Guarantee(guarantee) => promised(entry, over, *guarantee, &conditions),
                Measure::Availability(_) => PromiseExtent::Not(None),
            };
            let mut probe = |amount: u64| {
                bar.set_message(format!("{} {over} {}", entry.name(), over.amount(amount)));
                let (probe, new) = store.probe(entry, over, amount, stop)?;
                if new {
                    bar.inc(left.min(1));
                    left = left.saturating_sub(1);
                }
                Some(probe)
            };
            let up_to = match promised {
                PromiseExtent::UpTo(amount) => Some(amount),
                PromiseExtent::Not(_) => None,
            };
            let most = over.most_with(numbers.lease);
            let step = over.step();
            let find = ToleranceSearch { measure: *measure, most, step, promised: up_to };
            let border = border(find, &mut probe)?;
            let row =
                EnvelopeRow::of(over, *measure, entry.name(), &border, most, &promised, &calls);
            let yours = match yours(&numbers, over) {
                Some(amount) if over.has(amount) => {
                    let held = match probe(amount)?.verdict(*measure) {
                        ProbeVerdict::Holds => Some(true),
                        ProbeVerdict::Breaks(_) => Some(false),
                        ProbeVerdict::Open => None,
                    };
                    Some(OverrideAmount { amount, held })
                }
                yours => yours.map(|amount| OverrideAmount { amount, held: None }),
            };
            let mut row = EnvelopeRow { yours, ..row };
            if *measure == Measure::Guarantee(Guarantee::MutualExclusion) {
                worst_case::tighten(&mut row, entry, &numbers, self.first_seed, self.quiet)?;
            }
            rows.push(row);
        }
        bar.inc(left);
        Some(rows)
    }

    fn faults(&self) -> Vec<ScalableFault> {
        let asked = |over: &ScalableFault| {
            self.over.is_empty() || self.over.iter().any(|name| name == over.name())
        };
        ScalableFault::ALL.into_iter().filter(asked).collect()
    }

    fn measures(&self) -> Vec<Measure> {
        let usual = [Guarantee::MutualExclusion, Guarantee::NoLostUpdate];
        let asked = |name: &str| self.guarantees.iter().any(|asked| asked == name);
        let of = |guarantee: &Guarantee| match self.guarantees.is_empty() {
            true => usual.contains(guarantee),
            false => asked(guarantee.name()),
        };
        let guarantees = Guarantee::ALL.into_iter().filter(of).map(Measure::Guarantee);
        let availability = Measure::Availability(self.availability * 10);
        let available = self.guarantees.is_empty() || asked("availability");
        guarantees.chain(available.then_some(availability)).collect()
    }
}

/// A violated promise fails the command, and one that was never exercised is inconclusive.
fn exit(rows: &[EnvelopeRow]) -> Exit {
    if rows.iter().any(EnvelopeRow::breaks_its_promise) {
        Exit::Broken
    } else if rows.iter().any(EnvelopeRow::is_undecided) {
        Exit::Undecided
    } else {
        Exit::Fine
    }
}
