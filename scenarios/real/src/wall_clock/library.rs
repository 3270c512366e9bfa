//! A library whose scripted cases run in wall-clock time.

use super::WallClockEnvironment;
use crate::{Adapter, Recipe, Site};
use locklab_driver::RealError;
use locklab_sim::Plan;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// An adapter on its servers, for machines without virtual time.
#[derive(Debug)]
pub struct WallClockLibrary {
    pub(crate) adapter: Adapter,
    pub(crate) recipe: Recipe,
    /// Interrupts its runs.
    pub(crate) stop: Arc<AtomicBool>,
    site: Site,
}

impl WallClockLibrary {
    /// Checks that the library and its servers are installed.
    ///
    /// # Errors
    ///
    /// Returns what is missing.
    pub fn open(site: Site, adapter: Adapter, recipe: Recipe) -> Result<Self, RealError> {
        site.check_installed(&adapter, &recipe)?;
        Ok(Self { adapter, recipe, stop: Arc::default(), site })
    }

    /// Starts the servers, calls `run`, and stops all programs.
    pub(crate) fn run<T>(
        &self,
        clients: usize,
        run: impl FnOnce(&mut WallClockEnvironment<'_>) -> Result<T, RealError>,
    ) -> Result<T, RealError> {
        let mut folders = self.site.folders(self.site.folder_of(&self.adapter)?, false)?;
        folders.stop = Arc::clone(&self.stop);
        let plan = Plan { clients, ..Plan::default() };
        let mut environment =
            WallClockEnvironment::start(&self.adapter, &self.recipe, &plan, 0, &folders)?;
        let result = run(&mut environment);
        environment.shut_down();
        let _removed_later = std::fs::remove_dir_all(&folders.folder);
        result
    }
}
