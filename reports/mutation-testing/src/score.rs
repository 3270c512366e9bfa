//! The summary of all trials, as text and JSON.

use super::patch::{Mutant, MutantKind};
use super::trial::{Catch, CutOff, ModelTrial, SearchTrial, Trial};
use locklab_formats::exit::Exit;
use locklab_formats::tables::painted;
use locklab_text::terminal::{Terminal, TextStyle};
use serde::{Deserialize, Serialize};

/// The name and the version of the format.
pub(crate) const SCHEMA: &str = "locklab/mutants/1";

/// The results for all mutants.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Score {
    /// Always [`SCHEMA`].
    pub schema: String,
    /// One for each mistake that was planted.
    pub mutants: Vec<MutantRow>,
    /// The tree as it is, put through the same: one for each lock and each model.
    pub unplanted: Vec<ControlTrial>,
    /// The number of trials that were asked for and not made, or not yet.
    pub missing: usize,
}

/// The result for one mutant.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MutantRow {
    /// Its id.
    pub id: String,
    /// The description of the mistake.
    pub what: String,
    /// Its kind.
    pub kind: MutantKind,
    /// True if anything caught it, or its trial was cut off by it.
    pub caught: bool,
    /// Its trial.
    pub trial: Trial,
    /// The program in which it was planted.
    pub program: String,
    /// The [key](super::kept::key) of the trial.
    #[serde(default)]
    pub key: String,
}

/// The tree as it is.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ControlTrial {
    /// The lock or the model.
    pub name: String,
    /// Its trial.
    pub trial: Trial,
    /// The [key](super::kept::key) of the trial.
    #[serde(default)]
    pub key: String,
}

impl MutantRow {
    /// Of a mutant and its trial, which has this key.
    pub fn of(mutant: &Mutant, trial: Trial, program: String, key: String) -> Self {
        Self {
            id: mutant.id.clone(),
            what: mutant.what.clone(),
            kind: mutant.kind,
            caught: trial.caught(),
            trial,
            program,
            key,
        }
    }

    /// Returns true if it is as its header says: a fault that was caught, or another one that was
    /// not.
    pub(crate) fn is_fine(&self) -> bool {
        self.caught == (self.kind == MutantKind::Fault)
    }

    /// The command that shows its first catch in the program in which it is planted.
    pub(crate) fn replay(&self) -> Option<String> {
        let Catch { protocol, scenario, seed, .. } = self.trial.catalogue.catch.as_ref()?;
        let (id, program) = (&self.id, &self.program);
        let run = format!("run {scenario} --protocol {protocol} --seed {seed}");
        Some(format!("{}={id} {program} {run}", super::tree::VARIABLE))
    }

    fn cells(&self) -> Vec<(TextStyle, String)> {
        let paint = if self.is_fine() { TextStyle::Plain } else { TextStyle::Bad };
        let kind = match self.kind {
            MutantKind::Fault => self.id.clone(),
            MutantKind::Benign => format!("{} (benign)", self.id),
            MutantKind::Open if self.caught => format!("{} (open)", self.id),
            MutantKind::Open => format!("{} (known survivor)", self.id),
        };
        let Trial { catalogue, search, model, cut_off } = &self.trial;
        let tried = catalogue.catch.as_ref().map_or_else(
            || match catalogue.runs {
                0 => "-".to_owned(),
                runs => format!("no ({runs} runs)"),
            },
            |Catch { scenario, guarantee, .. }| {
                format!("{guarantee} in {scenario}, run {}", catalogue.runs)
            },
        );
        let without = if cut_off.is_some() { "-" } else { "no model" };
        let modelled = model.as_ref().map_or_else(|| without.to_owned(), ModelTrial::words);
        let seconds = format!("{:.1}", self.trial.millis() as f64 / 1e3);
        let seconds = cut_off.as_ref().map_or(seconds, |cut_off| cut_off.name().to_owned());
        let cells = [kind, tried, search.words(), modelled, seconds];
        cells.into_iter().map(|text| (paint, text)).collect()
    }
}

impl Trial {
    /// Returns true if anything caught it, or it was cut off.
    pub(crate) fn caught(&self) -> bool {
        self.cut_off.is_some() || self.catches().next().is_some()
    }

    /// The same in words.
    fn findings(&self) -> impl Iterator<Item = String> {
        self.cut_off.iter().map(CutOff::words).chain(self.catches().map(told))
    }

    /// The means that caught it.
    pub(crate) fn catches(&self) -> impl Iterator<Item = &Catch> {
        let model = self.model.as_ref().and_then(|model| model.catch.as_ref());
        let (catalogue, search) = (self.catalogue.catch.as_ref(), self.search.catch.as_ref());
        [catalogue, search, model].into_iter().flatten()
    }

    fn millis(&self) -> u64 {
        let model = self.model.as_ref().map_or(0, |model| model.millis);
        self.catalogue.millis + self.search.millis + model
    }
}

impl SearchTrial {
    /// The runs up to the finding, of so many of a hundred seeds; nothing where fewer had one.
    pub(crate) fn percentile(&self, percent: usize) -> Option<u64> {
        let mut runs: Vec<u64> = self.found.iter().map(|found| found.unwrap_or(u64::MAX)).collect();
        runs.sort_unstable();
        let place = (runs.len() * percent).div_ceil(100).checked_sub(1)?;
        Some(runs[place]).filter(|runs| *runs < u64::MAX)
    }

    /// From how many seeds something was found.
    pub(crate) fn times(&self) -> usize {
        self.found.iter().flatten().count()
    }

    /// In a few words: median and 95th percentile.
    pub(crate) fn words(&self) -> String {
        let (times, seeds) = (self.times(), self.found.len());
        if seeds == 0 {
            return "-".to_owned();
        }
        if times == 0 {
            return format!("no ({seeds} × {} runs)", self.length);
        }
        let at = |percent| {
            let runs = self.percentile(percent);
            runs.map_or_else(|| format!(">{}", self.length), |runs| runs.to_string())
        };
        let guarantee = self.catch.as_ref().map_or("", |catch| catch.guarantee.as_str());
        format!("{guarantee}, {} / {} runs ({times} of {seeds})", at(50), at(95))
    }
}

impl CutOff {
    /// In a word.
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Self::TimedOut => "time-out",
            Self::Aborted(_) => "abort",
        }
    }

    /// In a sentence.
    fn words(&self) -> String {
        match self {
            Self::TimedOut => "its trial timed out".to_owned(),
            Self::Aborted(why) => format!("its trial aborted: {why}"),
        }
    }
}

impl ModelTrial {
    /// In a few words.
    pub(crate) fn words(&self) -> String {
        match &self.catch {
            None => format!("no ({} states)", self.states),
            // A random walk or a panic has no shortest counterexample.
            Some(Catch { guarantee, .. }) if self.moves == 0 => {
                format!("{guarantee}, after {} states", self.states)
            }
            Some(Catch { guarantee, .. }) => {
                format!("{guarantee}, {} steps, {} states", self.moves, self.states)
            }
        }
    }
}

impl Score {
    /// The results of these.
    pub fn of(mutants: Vec<MutantRow>, unplanted: Vec<ControlTrial>, missing: usize) -> Self {
        Self { schema: SCHEMA.to_owned(), mutants, unplanted, missing }
    }

    /// Takes what breaks in the tree as it is for no catch of a mutant.
    pub fn discount(&mut self) {
        let is_same = |one: &Catch, other: &Catch| {
            let key = |catch: &Catch| {
                (
                    catch.protocol.clone(),
                    catch.scenario.clone(),
                    catch.guarantee.clone(),
                    catch.seed,
                )
            };
            key(one) == key(other)
        };
        let known: Vec<&Catch> =
            self.unplanted.iter().flat_map(|control| control.trial.catches()).collect();
        for row in &mut self.mutants {
            let is_new = |catch: &Catch| !known.iter().any(|known| is_same(known, catch));
            row.caught = row.trial.cut_off.is_some() || row.trial.catches().any(is_new);
        }
    }

    /// The exit codes of the command.
    pub fn exit(&self) -> Exit {
        let fine = self.mutants.iter().all(MutantRow::is_fine);
        let sound = self.unplanted.iter().all(|control| !control.trial.caught());
        match (fine && sound, self.missing) {
            (false, _) => Exit::Broken,
            (true, 0) => Exit::Fine,
            (true, _) => Exit::Stopped,
        }
    }

    /// As text for programs.
    pub fn to_json(&self) -> String {
        let mut text = serde_json::to_string_pretty(self).expect("a score has a form in JSON");
        text.push('\n');
        text
    }

    /// For people.
    pub fn page(&self, terminal: &Terminal) -> String {
        let heads = ["mutant", "catalogue", "search (median / 95th)", "model checker", "seconds"];
        let heads = heads.map(|head| terminal.paint(TextStyle::Plain, head));
        let mut page = painted(terminal, heads, self.mutants.iter().map(MutantRow::cells));
        for row in self.mutants.iter().filter(|row| !row.is_fine()) {
            let (id, what) = (&row.id, &row.what);
            let text = match row.kind {
                MutantKind::Fault => format!("{id} SURVIVED: {what}"),
                MutantKind::Benign => format!("{id} is benign but was CAUGHT: {what}"),
                MutantKind::Open => {
                    format!("{id} was CAUGHT, but its header still marks it as open: {what}")
                }
            };
            page += &format!("\n{}\n", terminal.paint(TextStyle::Bad, &terminal.wrap(&text, 4)));
            for finding in row.trial.findings() {
                page += &format!("{}\n", terminal.wrap(&format!("    {finding}"), 6));
            }
        }
        for control in &self.unplanted {
            for finding in control.trial.findings() {
                let text = format!("The unmodified source FAILS ({}): {finding}", control.name);
                page +=
                    &format!("\n{}\n", terminal.paint(TextStyle::Bad, &terminal.wrap(&text, 4)));
            }
        }
        let shown = self
            .mutants
            .iter()
            .rev()
            .find_map(|row| row.replay().filter(|_| row.kind != MutantKind::Benign));
        if let Some(command) = shown {
            let text = format!("To reproduce a catch, run for example:\n  {command}");
            page += &format!("\n{}\n", terminal.paint(TextStyle::Dim, &text));
        }
        page + &format!("\n{}\n", self.summary())
    }

    /// In two lines.
    pub(crate) fn summary(&self) -> String {
        let (benign, faults): (Vec<&MutantRow>, Vec<&MutantRow>) =
            self.mutants.iter().partition(|row| row.kind == MutantKind::Benign);
        let caught = faults.iter().filter(|row| row.caught).count();
        let quiet = benign.iter().filter(|row| !row.caught).count();
        let of = |by: fn(&Trial) -> bool| faults.iter().filter(|row| by(&row.trial)).count();
        let catalogue = of(|trial| trial.catalogue.catch.is_some());
        let search = of(|trial| trial.search.catch.is_some());
        let model = of(|trial| trial.model.as_ref().is_some_and(|model| model.catch.is_some()));
        let cut_off = |name: &str| {
            let rows = faults.iter().filter_map(|row| row.trial.cut_off.as_ref());
            match rows.filter(|cut_off| cut_off.name() == name).count() {
                0 => String::new(),
                count => format!(", {name} {count}"),
            }
        };
        let cut_off = cut_off("time-out") + &cut_off("abort");
        let sound = self.unplanted.iter().filter(|control| !control.trial.caught()).count();
        let known = faults.iter().filter(|row| row.kind == MutantKind::Open && !row.caught).count();
        let survive = match known {
            0 => String::new(),
            known => format!("; known survivors: {known}"),
        };
        let missing = match self.missing {
            0 => String::new(),
            missing => format!("\nInterrupted with {missing} trials remaining."),
        };
        format!(
            "{caught} of {} mutants caught (catalogue {catalogue}, search {search}, model checker \
             {model}{cut_off}){survive}; {quiet} of {} benign changes passed.\nThe unmodified \
             source passes {sound} of {} trials of the same length.{missing}",
            faults.len(),
            benign.len(),
            self.unplanted.len()
        )
    }
}

fn told(catch: &Catch) -> String {
    let Catch { protocol, scenario, guarantee, seed, reason } = catch;
    format!("{protocol}, {scenario}, seed {seed}: {guarantee}: {reason}")
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::trial::CatalogueTrial;

    pub(crate) fn catch() -> Catch {
        Catch {
            protocol: "ttl".to_owned(),
            scenario: "calm".to_owned(),
            guarantee: "progress".to_owned(),
            seed: 3,
            reason: "c1 waits".to_owned(),
        }
    }

    pub(crate) fn row(id: &str, kind: MutantKind, caught: bool) -> MutantRow {
        let found = vec![caught.then_some(7), None, caught.then_some(2)];
        let caught = caught.then(catch);
        let trial = Trial {
            catalogue: CatalogueTrial { runs: 4, catch: caught.clone(), millis: 100 },
            search: SearchTrial { found, length: 50, catch: caught, millis: 900 },
            model: None,
            cut_off: None,
        };
        let (what, program) = ("It goes wrong.".to_owned(), "locklab-1".to_owned());
        let key = format!("key of {id}");
        MutantRow { id: id.to_owned(), what, kind, caught: trial.caught(), trial, program, key }
    }

    #[test]
    fn a_trial_that_was_cut_off_is_caught_and_told_apart() {
        let cut_off = |id: &str, cut_off: CutOff| {
            let trial = Trial { cut_off: Some(cut_off), ..Trial::default() };
            MutantRow { caught: trial.caught(), trial, ..row(id, MutantKind::Fault, false) }
        };
        let hangs = cut_off("T1", CutOff::TimedOut);
        let aborts = cut_off("T2", CutOff::Aborted("no memory".to_owned()));
        let good = Score::of(vec![hangs.clone(), aborts], Vec::new(), 0);
        assert_eq!(good.exit(), Exit::Fine);
        let page = good.page(&Terminal::plain(160));
        for text in
            ["2 of 2 mutants caught (catalogue 0, ", "model checker 0, time-out 1, abort 1)"]
        {
            assert!(page.contains(text), "{text} is not in\n{page}");
        }
        // The tree as it is must come to its end.
        let control =
            ControlTrial { name: "ttl".to_owned(), trial: hangs.trial, key: String::new() };
        let bad = Score { unplanted: vec![control], ..good };
        assert_eq!(bad.exit(), Exit::Broken);
        let page = bad.page(&Terminal::plain(160));
        assert!(page.contains("FAILS (ttl): its trial timed out"), "{page}");
    }

    #[test]
    fn a_survivor_or_a_false_alarm_is_wrong() {
        let score = |rows| Score::of(rows, Vec::new(), 0);
        let good =
            score(vec![row("T1", MutantKind::Fault, true), row("B1", MutantKind::Benign, false)]);
        assert_eq!(good.exit(), Exit::Fine);
        assert_eq!(score(vec![row("T1", MutantKind::Fault, false)]).exit(), Exit::Broken);
        assert_eq!(score(vec![row("B1", MutantKind::Benign, true)]).exit(), Exit::Broken);
        assert_eq!(score(vec![row("T1", MutantKind::Open, false)]).exit(), Exit::Fine);
        assert_eq!(score(vec![row("T1", MutantKind::Open, true)]).exit(), Exit::Broken);
        assert_eq!(Score { missing: 2, ..good.clone() }.exit(), Exit::Stopped);
        let trial = row("T1", MutantKind::Fault, true).trial;
        let unsound = ControlTrial { name: "ttl".to_owned(), trial, key: String::new() };
        assert_eq!(Score { unplanted: vec![unsound], ..good }.exit(), Exit::Broken);
    }

    #[test]
    fn what_the_tree_itself_breaks_is_no_catch() {
        let known = row("T1", MutantKind::Fault, true);
        let mut new = row("T2", MutantKind::Fault, true);
        new.trial.search.catch = Some(Catch { seed: 4, ..catch() });
        let trial = known.trial.clone();
        let control = ControlTrial { name: "ttl".to_owned(), trial, key: String::new() };
        let mut score = Score::of(vec![known, new], vec![control], 0);
        score.discount();
        assert_eq!(score.mutants.iter().map(|row| row.caught).collect::<Vec<_>>(), [false, true]);
    }

    #[test]
    fn the_page_says_how_and_what_is_wrong() {
        let rows = vec![
            row("T4", MutantKind::Open, true),
            row("T1", MutantKind::Fault, true),
            row("T2", MutantKind::Fault, false),
            row("T3", MutantKind::Open, false),
            row("B1", MutantKind::Benign, true),
        ];
        let page = Score::of(rows, Vec::new(), 1).page(&Terminal::plain(160));
        for text in [
            "progress in calm, run 4",
            "progress, 7 / >50 runs (2 of 3)",
            "no (3 × 50 runs)",
            "T2 SURVIVED: It goes wrong.",
            "B1 is benign but was CAUGHT",
            "LOCKLAB_PLANTED=T1 locklab-1 run calm --protocol ttl --seed 3",
            "T4 was CAUGHT, but its header still marks it as open: It goes wrong.",
            "T3 (known survivor)",
            "2 of 4 mutants caught (catalogue 2, search 2, model checker 0)",
            "; known survivors: 1; 0 of 1 benign changes",
            "Interrupted with 1 trials remaining.",
        ] {
            assert!(page.contains(text), "{text} is not in\n{page}");
        }
    }

    #[test]
    fn percentiles_count_those_that_found_nothing() {
        let found = (1..=9).map(Some).chain([None]).collect();
        let sought = SearchTrial { found, length: 50, ..SearchTrial::default() };
        assert_eq!(sought.percentile(50), Some(5));
        assert_eq!(sought.percentile(95), None);
        assert_eq!(SearchTrial::default().percentile(50), None);
    }
}
