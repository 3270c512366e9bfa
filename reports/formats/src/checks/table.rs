//! The table with which `locklab check` starts: for each lock, whether fencing is safe, and whether
//! its calls complete.

mod liveness;

use super::{CheckVerdict, CheckedConfiguration, THEOREM};
use liveness::Liveness;
use locklab_contract::contract::specification::{Coverage, Specification};
use locklab_contract::contract::{Fencing, Guarantee, Protocol};
use locklab_contract::model::{Bounds, CrashingNodes, FENCING};
use locklab_models::ModelCheck;
use locklab_models::fencing::FencingModel;
use locklab_text::terminal::{Terminal, TextStyle, many};
use std::collections::BTreeSet;
use std::sync::Arc;

const HEADINGS: [&str; 7] =
    ["lock", "fencing", "liveness", "clients", "acquires", "faults", "states"];

const NO_ABANDONED_MESSAGES: &str =
    "no message arrives after its client has stopped waiting for it";

/// What one configuration shows about fencing. The worst one decides for its lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Finding {
    Nothing,
    Safe,
    Unknown,
    Unsafe,
}

/// The results for one lock.
#[derive(Clone, Debug)]
struct Row {
    lock: String,
    /// Whether the lock issues tokens with its default settings; `None` if it is not a lock.
    has_tokens: Option<bool>,
    finding: Finding,
    liveness: Liveness,
    /// The guarantees that have a counterexample with the default settings.
    violated: BTreeSet<String>,
    /// The safety guarantees that have a counterexample in any configuration that expects none.
    unexpected: BTreeSet<String>,
    notes: Vec<String>,
    /// The other settings with which fencing is known to be unsafe.
    unsafe_with: Vec<String>,
    /// The other settings or workloads that were searched, and whether fencing was decided for each.
    variants: Vec<(String, bool)>,
    /// The clients, acquires and faults of the configuration with the highest rank.
    bounds: [String; 3],
    /// What that configuration excludes, beyond what its cells say.
    restrictions: Vec<&'static str>,
    /// Whether fencing was shown to be safe across a server crash; `None` without servers.
    covers_server_crash: Option<bool>,
    /// The specification that its servers followed in a search with the default settings.
    specification: Option<Specification>,
    /// The cases of its rules that any check has exercised.
    coverage: Arc<Coverage>,
    rank: (Finding, usize, u64),
    states: u64,
}

/// A summary of checks, with one row per lock.
#[derive(Clone, Debug, Default)]
pub struct FencingTable {
    rows: Vec<Row>,
}

fn verdict(checked: &CheckedConfiguration, guarantee: Guarantee) -> Option<CheckVerdict> {
    let mut all = checked.guarantees.iter();
    all.find(|one| one.guarantee == guarantee.name()).map(|one| one.verdict)
}

fn finding(checked: &CheckedConfiguration, fencing: Fencing) -> Finding {
    // Without a full fence, a lost update says nothing about the lock's tokens.
    let is_fenced = fencing == Fencing::ReadsAndWrites;
    let relevant = if is_fenced { &FENCING[..] } else { &[Guarantee::TokenOrder] };
    let has = |wanted| relevant.iter().any(|one| verdict(checked, *one) == Some(wanted));
    let holds = verdict(checked, Guarantee::NoLostUpdate) == Some(CheckVerdict::Exhausted);
    if has(CheckVerdict::Broken) {
        Finding::Unsafe
    } else if has(CheckVerdict::Unknown)
        || verdict(checked, Guarantee::Agreement) == Some(CheckVerdict::Unknown)
    {
        Finding::Unknown
    } else if is_fenced && holds && checked.looked() {
        Finding::Safe
    } else {
        Finding::Nothing
    }
}

/// Returns the main kinds of fault that the bounds allow in one run.
fn kinds(bounds: &Bounds) -> Vec<&'static str> {
    let kinds = [
        (bounds.retries, "retry"),
        (bounds.failures, "timeout"),
        (bounds.expiries, "expiry"),
        (bounds.crashes, "crash"),
    ];
    kinds.into_iter().filter(|(limit, _)| *limit > 0).map(|(_, kind)| kind).collect()
}

/// Describes bounds that limit the total number of faults.
fn counted_faults(bounds: &Bounds) -> String {
    let messages = match (bounds.delays != Some(0), bounds.drops > 0 && bounds.duplicates > 0) {
        (true, true) => Some("message faults"),
        (true, false) => Some("late messages"),
        (false, _) => None,
    };
    let crashes = (bounds.crashes > 0).then_some(match bounds.crashing {
        CrashingNodes::All => "crashes",
        CrashingNodes::Servers => "server crashes",
        CrashingNodes::Clients => "client crashes",
    });
    let kinds: Vec<&str> = [Some("timeouts"), messages, crashes].into_iter().flatten().collect();
    match kinds[..] {
        [_, "message faults", "crashes"] => format!("up to {} (any kind)", bounds.faults),
        _ => format!("up to {} ({})", bounds.faults, kinds.join(", ")),
    }
}

/// Describes a configuration's faults, and ranks it by how many kinds and acquires it combines.
fn faults(bounds: &Bounds) -> (String, usize) {
    let kinds = kinds(bounds);
    let (text, together) = match bounds.faults {
        u8::MAX if kinds.is_empty() => ("delays".to_owned(), 0),
        u8::MAX => (kinds.join(", "), kinds.len()),
        total => (counted_faults(bounds), total.into()),
    };
    (text, kinds.len() * 16 + usize::from(bounds.acquires.min(2)) * 4 + together.min(3))
}

/// Returns the restrictions that the description of the faults does not mention.
fn restrictions(bounds: &Bounds) -> Vec<&'static str> {
    let all = [
        (bounds.faults == u8::MAX && bounds.delays == Some(0), "no message is late"),
        (bounds.crashes > 0 && bounds.crashes_when_idle, "nodes crash only while all are idle"),
    ];
    all.into_iter().filter_map(|(applies, text)| applies.then_some(text)).collect()
}

impl FencingTable {
    /// Adds the result of a configuration. `has_tokens` is whether its lock issues tokens with the
    /// default settings, or `None` if it has no lock.
    pub fn add(
        &mut self,
        subject: &dyn ModelCheck,
        checked: &CheckedConfiguration,
        has_tokens: Option<bool>,
    ) {
        let (system, bounds) = (subject.system(), subject.bounds());
        let mut found = finding(checked, system.fencing);
        let row = self.row(&checked.protocol, has_tokens);
        row.liveness.add(subject.variant(), checked);
        if let Some(variant) = subject.variant() {
            row.add_variant(variant, found != Finding::Nothing);
        } else {
            let broken = checked.guarantees.iter().filter(|it| it.verdict == CheckVerdict::Broken);
            row.violated.extend(broken.map(|it| it.guarantee.clone()));
            if verdict(checked, Guarantee::Agreement) == Some(CheckVerdict::Exhausted) {
                row.specification = row.specification.or(system.lock.specification());
            }
        }
        // A variant counts for the lock as a whole only if its result is unexpected.
        if let Some(variant) = subject.variant().filter(|_| checked.is_as_expected()) {
            row.unsafe_with.extend((found == Finding::Unsafe).then(|| variant.to_owned()));
            found = Finding::Nothing;
        }
        let acquires = usize::from(bounds.acquires) * system.clients;
        let acquires = acquires.min(bounds.total_acquires.into());
        let (faults, rank) = faults(&bounds);
        let rank = if subject.variant().is_some() { 0 } else { rank };
        if found == Finding::Safe && system.servers > 0 {
            let crashes = bounds.crashes > 0 && bounds.crashing != CrashingNodes::Clients;
            row.covers_server_crash = row.covers_server_crash.max(Some(crashes));
        }
        let cells = [system.clients.to_string(), acquires.to_string(), faults];
        row.add(checked, found, rank, cells, restrictions(&bounds));
        self.add_coverage(subject);
    }

    /// Adds the rules that were exercised in a model of a lock that already has a row.
    pub fn add_coverage(&mut self, subject: &dyn ModelCheck) {
        if let Some(coverage) = subject.system().lock.rule_coverage()
            && subject.watched().contains(&Guarantee::Agreement)
        {
            self.row(subject.protocol(), None).coverage.add(coverage);
        }
    }

    /// Adds the result of an instance of the fencing theorem.
    pub fn add_theorem(&mut self, model: &FencingModel, checked: &CheckedConfiguration) {
        let row = self.row(THEOREM, Some(true));
        let found = match model.omitted() {
            None => finding(checked, Fencing::ReadsAndWrites),
            Some(_) => Finding::Nothing,
        };
        let (faults, restrictions) = match model.stragglers() {
            0 => ("all but abandoned messages".to_owned(), vec![NO_ABANDONED_MESSAGES]),
            limit => (format!("all, up to {}", many(limit, "abandoned message")), Vec::new()),
        };
        let bounds = [model.clients().to_string(), "any".to_owned(), faults];
        row.add(checked, found, model.clients(), bounds, restrictions);
    }

    /// Notes that the storage loses updates, whatever tokens a lock issues.
    pub fn add_broken_storage(&mut self) {
        for row in self.rows.iter_mut().filter(|row| row.has_tokens == Some(true)) {
            row.finding = Finding::Unsafe;
            row.unexpected.insert(Guarantee::NoLostUpdate.name().to_owned());
        }
    }

    /// Adds a row for a product that has no tokens, from that of its algorithm.
    pub fn add_product_without_tokens(&mut self, product: &str, algorithm: &str) {
        let row = self.rows.iter().find(|row| row.lock == algorithm).cloned();
        let Some(row) = row.filter(|_| self.rows.iter().all(|row| row.lock != product)) else {
            return;
        };
        let notes = vec![format!("these are the results of `{algorithm}`")];
        let (lock, has_tokens) = (product.to_owned(), Some(false));
        self.rows.push(Row { lock, has_tokens, notes, specification: None, ..row });
    }

    /// Removes the row of a lock.
    pub fn remove(&mut self, lock: &str) {
        self.rows.retain(|row| row.lock != lock);
    }

    /// Adds a clause about a lock that already has a row.
    pub fn add_note(&mut self, lock: &str, note: String) {
        self.row(lock, None).notes.push(note);
    }

    fn row(&mut self, lock: &str, has_tokens: Option<bool>) -> &mut Row {
        let position = self.rows.iter().position(|row| row.lock == lock).unwrap_or_else(|| {
            self.rows.push(Row {
                lock: lock.to_owned(),
                has_tokens,
                finding: Finding::Nothing,
                liveness: Liveness::default(),
                violated: BTreeSet::new(),
                unexpected: BTreeSet::new(),
                notes: Vec::new(),
                unsafe_with: Vec::new(),
                variants: Vec::new(),
                bounds: Default::default(),
                restrictions: Vec::new(),
                covers_server_crash: None,
                specification: None,
                coverage: Arc::default(),
                rank: (Finding::Nothing, 0, 0),
                states: 0,
            });
            self.rows.len() - 1
        });
        &mut self.rows[position]
    }

    /// Returns the table, followed by its notes.
    pub fn text(&self, terminal: &Terminal) -> String {
        let cells: Vec<[String; 7]> = self.rows.iter().map(Row::cells).collect();
        let width = |column: usize| {
            cells.iter().map(|row| row[column].len()).fold(HEADINGS[column].len(), usize::max)
        };
        let [lock, fencing, liveness, clients, acquires, faults, states] =
            std::array::from_fn(width);
        let line = |cells: &[String; 7], styles: [TextStyle; 2]| {
            let safe = terminal.paint(styles[0], &format!("{:fencing$}", cells[1]));
            let live = terminal.paint(styles[1], &format!("{:liveness$}", cells[2]));
            format!(
                "{:lock$}  {safe}  {live}  {:>clients$}  {:>acquires$}  {:faults$}  {:>states$}\n",
                cells[0], cells[3], cells[4], cells[5], cells[6]
            )
        };
        let mut text = line(&HEADINGS.map(str::to_owned), [TextStyle::Plain; 2]);
        for (row, cells) in self.rows.iter().zip(&cells) {
            text += &line(cells, [row.verdict().1, row.liveness_verdict().1]);
        }
        text += "\n";
        for note in self.rows.iter().flat_map(Row::notes) {
            text += &format!("{}\n", terminal.wrap(&note, 2));
        }
        text
    }
}

impl Row {
    fn add(
        &mut self,
        checked: &CheckedConfiguration,
        finding: Finding,
        rank: usize,
        bounds: [String; 3],
        restrictions: Vec<&'static str>,
    ) {
        // With any other violation, the lock does not work as its results about fencing assume.
        let unexpected =
            checked.unexpected_violations().filter(|it| *it != Guarantee::Progress.name());
        let unexpected = Vec::from_iter(unexpected.map(str::to_owned));
        let finding = if unexpected.is_empty() { finding } else { Finding::Unsafe };
        self.unexpected.extend(unexpected);
        self.states = self.states.saturating_add(checked.states);
        self.finding = self.finding.max(finding);
        let rank = (finding, rank, checked.states);
        if rank > self.rank {
            (self.rank, self.bounds, self.restrictions) = (rank, bounds, restrictions);
        }
    }

    fn add_variant(&mut self, variant: &str, is_checked: bool) {
        match self.variants.iter_mut().find(|(known, _)| known == variant) {
            Some((_, was_checked)) => *was_checked |= is_checked,
            None => self.variants.push((variant.to_owned(), is_checked)),
        }
    }

    /// Says what is proved, unless the searches contradict it or did not finish.
    fn proof(&self) -> Option<String> {
        let claim = "its specification is proved to issue increasing tokens";
        match self.specification.filter(|_| self.finding == Finding::Safe)? {
            Specification::Proved => Some(claim.to_owned()),
            Specification::ProvedWith(assumption) => Some(format!("with {assumption}, {claim}")),
            _ => None,
        }
    }

    fn verdict(&self) -> (&'static str, TextStyle) {
        match (self.finding, self.has_tokens) {
            (_, None) if self.unexpected.is_empty() => ("-", TextStyle::Plain),
            (Finding::Unsafe, _) => ("UNSAFE", TextStyle::Bad),
            (Finding::Unknown, _) => ("unknown", TextStyle::Notable),
            (_, Some(false) | None) => ("no tokens", TextStyle::Plain),
            (Finding::Safe, _) if self.lock == THEOREM => ("proved", TextStyle::Good),
            (Finding::Safe, _) if self.proof().is_some() => ("design proved", TextStyle::Good),
            (Finding::Safe, Some(true)) => ("no violation within bounds", TextStyle::Good),
            (Finding::Nothing, Some(true)) => ("unchecked", TextStyle::Notable),
        }
    }

    fn liveness_verdict(&self) -> (&'static str, TextStyle) {
        let is_lock = self.has_tokens.is_some() && self.lock != THEOREM;
        if is_lock { self.liveness.verdict() } else { ("-", TextStyle::Plain) }
    }

    fn cells(&self) -> [String; 7] {
        let [clients, acquires, faults] = self.bounds.clone();
        let (lock, mut verdict) = (self.lock.clone(), self.verdict().0.to_owned());
        if !self.unexpected.is_empty() {
            verdict +=
                &format!(" ({})", Vec::from_iter(self.unexpected.iter().cloned()).join(", "));
        }
        [
            lock,
            verdict,
            self.liveness_verdict().0.to_owned(),
            clients,
            acquires,
            faults,
            self.states.to_string(),
        ]
    }

    fn notes(&self) -> Vec<String> {
        let mut notes = Vec::from_iter(self.notes.iter().map(|it| format!("{}: {it}.", self.lock)));
        notes.extend(self.proof().map(|proof| {
            let missed = self.coverage.missed().unwrap_or_default();
            let missed = Vec::from_iter(missed.iter().map(ToString::to_string));
            let cases = match missed.is_empty() {
                true => "These steps exercised every case of its rules".to_owned(),
                false => {
                    format!("No step exercised these cases of its rules: {}", missed.join("; "))
                }
            };
            format!(
                "{}: {proof}. Its servers followed it on every step that was checked. {cases}.",
                self.lock
            )
        }));
        // The fencing column does not apply to a lock without tokens.
        if self.has_tokens == Some(false) && !self.violated.is_empty() {
            let violated = Vec::from_iter(self.violated.iter().map(String::as_str)).join(", ");
            notes.push(format!("{}: counterexamples were found for {violated}.", self.lock));
        }
        if (self.finding, self.has_tokens) == (Finding::Safe, Some(false)) {
            notes.push(format!(
                "{}: if tokens are enabled, fencing has no violation within bounds.",
                self.lock
            ));
        }
        if self.finding == Finding::Safe && self.covers_server_crash == Some(false) {
            notes.push(format!("{}: server crashes were not checked.", self.lock));
        }
        if self.finding == Finding::Safe && !self.restrictions.is_empty() {
            let restrictions = self.restrictions.join(", and ");
            notes.push(format!("{}: in the configuration shown, {restrictions}.", self.lock));
        }
        let unchecked = self.variants.iter().filter(|(_, is_checked)| !is_checked);
        let unchecked: Vec<&str> = unchecked.map(|(variant, _)| variant.as_str()).collect();
        if self.finding == Finding::Safe && !unchecked.is_empty() {
            let variants = unchecked.join(", or with ");
            notes.push(format!("{}: no-lost-update was not checked with {variants}.", self.lock));
        }
        if !self.unsafe_with.is_empty() {
            let variants = self.unsafe_with.join(", or with ");
            notes.push(format!("{}: fencing is UNSAFE with {variants}.", self.lock));
        }
        notes.extend(self.liveness.note().map(|note| format!("{}: {note}.", self.lock)));
        notes
    }
}

#[cfg(test)]
mod tests;
