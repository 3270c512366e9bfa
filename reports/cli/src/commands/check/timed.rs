//! `locklab check --timed`: finds the clock drift and pauses that a lease tolerates.

use super::{Check, Watch};
use crate::error::CliError;
use crate::output::{self, Output, note};
use crate::stop::on_ctrl_c;
use locklab_contract::model::ErasedBorder;
use locklab_formats::borders::{Borders, LockBorder};
use locklab_formats::checks::THEOREM;
use locklab_formats::exit::Exit;
use locklab_models::timed::border::{borders, draw};
use locklab_scenarios::program;
use locklab_text::terminal::Terminal;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Returns the timed models of these locks, or all timed models.
fn timed_models(names: &[String]) -> Result<Vec<Box<dyn ErasedBorder>>, CliError> {
    let all = || borders(&program::locks().descriptions());
    if names.is_empty() {
        return Ok(all());
    }
    let find = |name: &String| {
        if let Some(model) = all().into_iter().find(|model| model.protocol() == name) {
            return Ok(model);
        }
        if [THEOREM, "storage"].contains(&name.as_str()) {
            return Err(CliError::Asked(format!(
                "`{name}` has no timed model, because it does not depend on time; check it without \
                 `--timed`"
            )));
        }
        crate::options::named::modelled_lock(name)?;
        let known = Vec::from_iter(all().iter().map(|model| model.protocol())).join(", ");
        Err(CliError::Asked(format!(
            "`{name}` has no timed model; locks with a timed model: {known}"
        )))
    };
    names.iter().map(find).collect()
}

impl Check {
    /// Finds and prints the thresholds of each lock.
    pub(super) fn run_timed(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let mut models = timed_models(&self.locks())?;
        if let Some(servers) = self.size.servers {
            if self.locks().is_empty() {
                models.retain_mut(|model| model.on_servers(servers.into()).is_ok());
            }
            for model in &mut models {
                model.on_servers(servers.into()).map_err(CliError::asked)?;
            }
        }
        let count = models.len();
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let stop = Arc::new(AtomicBool::new(false));
        on_ctrl_c(&stop)?;
        let mut report = Borders::default();
        for (index, model) in models.iter().enumerate() {
            let watch = Watch::new(self.quiet, index + 1, count, model.protocol());
            let max_states = self.limits().states;
            let thresholds = watch.over(
                |progress| draw(model.as_ref(), max_states, &mut |_, status| progress(status)),
                &stop,
            );
            if stop.load(Ordering::Relaxed) {
                note(false, "interrupted before all thresholds were found; no report was written");
                return Ok(Exit::Stopped);
            }
            let thresholds = LockBorder::of(&thresholds);
            output::print(&thresholds.page(terminal, !self.quiet));
            report.borders.push(thresholds);
        }
        if let Some(json) = json {
            let text = report.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        output::print(&format!("{}\n", report.summary()));
        Ok(report.exit())
    }
}
