//! A site: the working directory and the shared resources of real servers and adapters.

use super::adapter::{Adapter, AdapterFiles};
use super::clock::ClockLibrary;
use super::servers::RunFolders;
use super::{RealError, server_version};
use crate::supervision::control::end_orphans;
use crate::supervision::folder::{Folder, create_private};
use locklab_scenarios::scenario::Scenario;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

/// The number of sites of this program. What is left alone becomes its child, whichever site it is from, so it is ended
/// when the last of them goes.
static SITES: Mutex<u32> = Mutex::new(0);

/// Locklab's directory in the user's cache.
pub(crate) fn cache_directory() -> Option<PathBuf> {
    let variable = |name| std::env::var_os(name).map(PathBuf::from).filter(|it| it.is_absolute());
    let cache = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")))?;
    Some(cache.join("locklab"))
}

type PreparedFolder = Arc<Mutex<Option<PathBuf>>>;

/// A place for real runs. When it is dropped, its folder goes, and whatever still runs there.
#[derive(Debug)]
pub struct Site {
    folder: Option<Arc<Folder>>,
    clocks: OnceLock<Option<ClockLibrary>>,
    runs: Arc<AtomicU64>,
    /// The folders of adapters that were made ready, by their names. One that is built keeps no other waiting.
    adapters: Arc<Mutex<BTreeMap<String, PreparedFolder>>>,
}

impl Site {
    /// Makes a site. `program` is the one that runs, which also cleans up if it is killed.
    ///
    /// # Errors
    ///
    /// If the folder cannot be made.
    pub fn new(program: &Path) -> Result<Self, RealError> {
        let folder = Folder::new(program).map_err(RealError::io("make a folder"))?;
        // Whatever an adapter starts and leaves alone becomes a child of this program, which ends it.
        #[cfg(target_os = "linux")]
        let _best_effort = nix::sys::prctl::set_child_subreaper(true);
        Self::in_folder(folder)
    }

    /// Makes a site for runs in virtual time, in a process that also runs other code, such as a
    /// user's tests. It leaves that code's child processes alone. The engine ends its own.
    ///
    /// # Errors
    ///
    /// If the folder cannot be made.
    pub fn in_shared_process() -> Result<Self, RealError> {
        Self::in_folder(Folder::unwatched().map_err(RealError::io("make a folder"))?)
    }

    fn in_folder(folder: Folder) -> Result<Self, RealError> {
        *SITES.lock().unwrap_or_else(PoisonError::into_inner) += 1;
        let site = Self {
            folder: Some(Arc::new(folder)),
            clocks: OnceLock::new(),
            runs: Arc::default(),
            adapters: Arc::default(),
        };
        create_private(&site.path("prepared")).map_err(RealError::io("make a folder"))?;
        std::fs::create_dir(site.path("kits")).map_err(RealError::io("make a folder"))?;
        for (name, text) in locklab_kits::MODULES {
            let file = site.path("kits").join(name);
            std::fs::write(file, text).map_err(RealError::io("write a file"))?;
        }
        Ok(site)
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        let folder = self.folder.as_ref().expect("it is there until the site goes");
        folder.path().join(name)
    }

    /// The folders for a run of a scenario.
    pub(super) fn folders_for(
        &self,
        adapter: &Adapter,
        scenario: &Scenario,
    ) -> Result<RunFolders, RealError> {
        let sets_clocks = scenario.faults.iter().any(|fault| {
            let harm = fault.kind.harm();
            !harm.clocks_jump_by.is_zero() || harm.rate_error_percent > 0
        });
        // Nobody gets a library preloaded who does not need it.
        self.folders(self.folder_of(adapter)?, sets_clocks)
    }

    pub(super) fn folders(
        &self,
        adapter: PathBuf,
        sets_clocks: bool,
    ) -> Result<RunFolders, RealError> {
        let folder = self.path(&format!("run-{}", self.runs.fetch_add(1, Ordering::Relaxed) + 1));
        create_private(&folder).map_err(RealError::io("make a folder"))?;
        let clocks = sets_clocks
            .then(|| self.clocks.get_or_init(|| ClockLibrary::compile(&self.path("kits"))).clone());
        Ok(RunFolders {
            folder,
            prepared: self.path("prepared"),
            adapter,
            kits: self.path("kits"),
            clocks: clocks.flatten(),
            janitor: self.folder.clone().expect("it is there until the site goes"),
            stop: Arc::default(),
        })
    }

    /// Checks that a library and its servers are installed.
    pub(crate) fn check_installed(
        &self,
        adapter: &Adapter,
        recipe: &crate::Recipe,
    ) -> Result<(), RealError> {
        if let Some(how) = self.why_not(adapter) {
            return Err(RealError::Adapter { name: adapter.about.name.clone(), how });
        }
        server_version::install(recipe)?;
        if let Some(how) = recipe.why_not() {
            let how = format!("is {how}{}", server_version::advice(recipe));
            return Err(RealError::Server { name: recipe.name.clone(), how });
        }
        Ok(())
    }

    /// The folder of an adapter, which is ready to run.
    pub(super) fn folder_of(&self, adapter: &Adapter) -> Result<PathBuf, RealError> {
        adapter.add_secrets();
        let known = {
            let mut all = self.adapters.lock().unwrap_or_else(PoisonError::into_inner);
            all.entry(adapter.about.name.clone()).or_default().clone()
        };
        let mut known = known.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(folder) = &*known {
            return Ok(folder.clone());
        }
        let folder = match &adapter.files {
            AdapterFiles::Folder(folder) => folder.clone(),
            AdapterFiles::Shipped(files) => {
                let folder = self.path(&format!("adapter-{}", adapter.about.name));
                for (name, text) in *files {
                    let file = folder.join(name);
                    let parent = file.parent().unwrap_or(&folder);
                    create_private(parent).map_err(RealError::io("make a folder"))?;
                    std::fs::write(file, text).map_err(RealError::io("write a file"))?;
                }
                folder
            }
        };
        adapter.build(&folder)?;
        *known = Some(folder.clone());
        Ok(folder)
    }

    /// The reason why an adapter cannot run here; `None` if it can, as far as it can be told.
    pub fn why_not(&self, adapter: &Adapter) -> Option<String> {
        adapter.add_secrets();
        adapter.about.unknown_entry_point().or_else(|| adapter.probe())
    }
}

impl Site {
    /// Another handle to the same place, which stays until the last of them is dropped.
    pub(crate) fn share(&self) -> Self {
        *SITES.lock().unwrap_or_else(PoisonError::into_inner) += 1;
        Self {
            folder: self.folder.clone(),
            clocks: OnceLock::new(),
            runs: Arc::clone(&self.runs),
            adapters: Arc::clone(&self.adapters),
        }
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let mut sites = SITES.lock().unwrap_or_else(PoisonError::into_inner);
        *sites -= 1;
        if let Some(folder) = self.folder.take().and_then(Arc::into_inner) {
            if let Some(janitor) = folder.janitor().filter(|_| *sites == 0) {
                end_orphans(janitor);
            }
            folder.remove();
        }
    }
}
