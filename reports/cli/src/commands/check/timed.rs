//! `locklab check --timed`: finds the clock drift and pauses that a lease tolerates.

use super::{Check, Watch};
use crate::error::CliError;
use crate::output::{self, Output, note};
use crate::stop::on_ctrl_c;
use locklab_formats::borders::{Borders, LockBorder};
use locklab_formats::checks::THEOREM;
use locklab_formats::exit::Exit;
use locklab_formats::terminal::Terminal;
use locklab_models::timed::border::{borders, draw};
use locklab_protocols::model::ErasedBorder;
use locklab_scenarios::program;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Returns the timed models of these locks, or all timed models.
fn chosen(names: &[String]) -> Result<Vec<Box<dyn ErasedBorder>>, CliError> {
    if names.is_empty() {
        return Ok(borders(&program::locks().descriptions()));
    }
    let of = |name: &String| {
        if let Some(border) = borders(&program::locks().descriptions())
            .into_iter()
            .find(|border| border.protocol() == name)
        {
            return Ok(border);
        }
        if [THEOREM, "storage"].contains(&name.as_str()) {
            return Err(CliError::Asked(format!(
                "`{name}` has no timed model, because it does not depend on time; check it without \
                 `--timed`"
            )));
        }
        crate::options::named::modelled_lock(name)?;
        let there: Vec<&str> = borders(&program::locks().descriptions())
            .iter()
            .map(|border| border.protocol())
            .collect();
        let there = there.join(", ");
        Err(CliError::Asked(format!(
            "`{name}` has no timed model; locks with a timed model: {there}"
        )))
    };
    names.iter().map(of).collect()
}

impl Check {
    /// Finds and prints the thresholds of each lock.
    pub(super) fn run_timed(&self, terminal: &Terminal) -> Result<Exit, CliError> {
        let mut searches = chosen(&self.locks())?;
        if let Some(servers) = self.size.servers {
            if self.locks().is_empty() {
                searches.retain_mut(|search| search.on_servers(servers.into()).is_ok());
            }
            let mut taken = searches.iter_mut().map(|search| search.on_servers(servers.into()));
            taken.try_for_each(|taken| taken.map_err(CliError::asked))?;
        }
        let count = searches.len();
        let json = self.json.as_deref().map(Output::at).transpose()?;
        let stop = Arc::new(AtomicBool::new(false));
        on_ctrl_c(&stop)?;
        let mut report = Borders::default();
        for (place, search) in searches.iter().enumerate() {
            let watch = Watch::new(self.quiet, (place + 1, count), search.protocol());
            let most = self.limits().states;
            let drawn = watch.over(
                |progress| draw(search.as_ref(), most, &mut |_, how_far| progress(how_far)),
                &stop,
            );
            if stop.load(Ordering::Relaxed) {
                note(false, "interrupted before all thresholds were found; no report was written");
                return Ok(Exit::Stopped);
            }
            let drawn = LockBorder::of(&drawn);
            output::print(&drawn.page(terminal, !self.quiet));
            report.borders.push(drawn);
        }
        if let Some(json) = json {
            let text = report.to_json();
            json.write(|file| file.write_all(text.as_bytes()));
        }
        output::print(&format!("{}\n", report.summary()));
        Ok(report.exit())
    }
}
