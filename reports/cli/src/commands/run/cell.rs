//! `locklab run ROW LOCK`: the run behind a cell in the table of `compare`.

use super::Run;
use crate::error::CliError;
use crate::output::{self, note};
use crate::runs::questions;
use locklab_formats::outcomes::Example;
use locklab_limits::limits::Trial;
use locklab_scenarios::deployment::Usage;
use locklab_scenarios::questions::{Case, Objective, Question, Setup, Stall, Subject, Worst};
use locklab_scenarios::registry::{RegisteredLock, Registry};
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::span;
use locklab_text::terminal::Terminal;
use std::path::Path;
use std::time::Duration;

impl Run {
    /// Returns what its scenario takes from a deployment.
    pub(super) fn usage(&self) -> Usage {
        match &*self.scenario {
            name if Question::named(name).is_some() || Case::named(name).is_some() => Usage::Table,
            name if Trial::find(name).is_some() => Usage::Limits,
            _ => Usage::Scenarios,
        }
    }

    /// Returns the row of the table that the first argument names, unless it names a file.
    pub(super) fn row(&self) -> Option<(Question, Objective)> {
        Question::named(&self.scenario).filter(|_| !Path::new(&self.scenario).is_file())
    }

    /// Returns the scenario and the seed to run. For a cell that rests on a known counterexample,
    /// it prints that instead, and returns `None`.
    pub(super) fn select_run(
        &self,
        registry: &Registry,
        terminal: &Terminal,
    ) -> Result<Option<(String, u64)>, CliError> {
        let row = &self.scenario;
        let lock = registry.names()[0];
        let Some((question, objective)) = self.row() else {
            return Ok(Some((row.clone(), self.seed.unwrap_or(1))));
        };
        if self.has_own_seeds() {
            return Err(CliError::Asked(format!(
                "`{row}` is a row of `compare`, and selects its own seed\n  help: omit the seeds \
                 to see the name of its scenario, and then run that"
            )));
        }
        note(self.quiet, &format!("looking for the worst run in which {}", question.clause()));
        let answer = questions::answer(question, registry, self.quiet)?;
        if let Some(stall) = answer.stall.as_ref().filter(|_| objective == Objective::Stall) {
            note(self.quiet, &describe(stall, &registry.entries()[0]));
        }
        match answer.example(objective) {
            Some(Example::Run(run)) => Ok(Some((run.scenario, run.seed))),
            Some(Example::Known(run)) => {
                let text = format!(
                    "The simulation of {lock} does not show this result, but {}:",
                    run.description
                );
                output::print(&format!("{}\n  {}\n", terminal.wrap(&text, 0), run.replay));
                Ok(None)
            }
            None => Err(CliError::Asked(format!(
                "`{lock}` has no run for `{row}`, because its cell is \"{}\"; name another row",
                answer.text(objective)
            ))),
        }
    }
}

fn describe(stall: &Worst<Stall>, lock: &RegisteredLock) -> String {
    match stall.result {
        Stall::Millis(millis) => format!(
            "no waiting client is served for {}; `--everything` shows every wait",
            span(Duration::from_millis(millis))
        ),
        Stall::UntilHealed | Stall::Endless => {
            let setup = Setup::of(lock, Scenario::default());
            let pending = Subject::new(lock, &setup).pending_requests(&stall.run);
            let clients = pending.iter().map(|(client, since)| format!("{client} since {since}"));
            format!(
                "still waiting when the faults are healed: {}; `--everything --from TIME` shows their messages",
                Vec::from_iter(clients).join(", ")
            )
        }
    }
}
