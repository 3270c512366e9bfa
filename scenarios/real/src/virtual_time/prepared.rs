//! Snapshots of adapters that have received `init` and used the lock, for the cases of `locklab test`.
//!
//! The engine cannot take a snapshot of a fork, so each of these needs its own start of all programs.
//! The first of them also serves to describe the library: its preparation stops after the first
//! adapter's `init`, and the first case continues it.

use super::environment::{Template, VirtualEnvironment};
use super::layout::Layout;
use super::library::Described;
use super::scripted::{Conditions, ScriptedEnvironment, with_adapters};
use super::workers::Pool;
use locklab_driver::RealError;
use locklab_driver::environment::Environment;
use locklab_driver::line_protocol::AdapterDescription;
use std::sync::Arc;
use std::time::Duration;

/// What the adapters do before a snapshot. Within one library, only its lease may vary.
pub(crate) trait Preparation: Send + 'static {
    fn lease(&self) -> Duration;

    /// Starts the first adapter.
    fn begin(&self, environment: &mut dyn Environment) -> Result<AdapterDescription, RealError>;

    /// Starts the others, and warms all of them up.
    fn finish(&self, environment: &mut dyn Environment) -> Result<(), RealError>;
}

#[derive(Default)]
enum Stage {
    #[default]
    Unstarted,
    Begun(Box<VirtualEnvironment>),
    Frozen(Box<Template>),
    Unforkable,
}

/// The prepared snapshots of one library.
pub(crate) struct Snapshots {
    layout: Arc<Layout>,
    /// By the number of clients, the start and the lease.
    stages: Pool<(usize, u64, Duration), Stage>,
}

impl Snapshots {
    pub(super) fn new(layout: Arc<Layout>) -> Self {
        Self { layout, stages: Pool::new() }
    }

    /// Begins the snapshot for runs under these conditions.
    pub(super) fn describe(
        &self,
        conditions: Conditions,
        preparation: impl Preparation,
    ) -> Result<Described, RealError> {
        let layout = Arc::clone(&self.layout);
        self.stages.run(key(conditions, &preparation), move |stage| {
            let mut environment = start(&layout, conditions)?;
            let described = Described::new(preparation.begin(&mut *environment)?, &environment);
            *stage = Stage::Begun(environment);
            Ok(described)
        })
    }

    /// Ends all programs. Later runs start them again.
    pub(crate) fn clear(&self) {
        self.stages.trim(0);
    }

    /// Calls `run` with a copy of the prepared programs, without the unused clients. Returns `None`
    /// if they cannot be forked.
    pub(crate) fn run<T: Send + 'static>(
        &self,
        conditions: Conditions,
        unused: Vec<usize>,
        preparation: impl Preparation,
        run: impl FnOnce(&mut dyn ScriptedEnvironment) -> Result<T, RealError> + Send + 'static,
    ) -> Result<Option<T>, RealError> {
        let layout = Arc::clone(&self.layout);
        self.stages.run(key(conditions, &preparation), move |stage| {
            if let Stage::Unstarted = stage {
                let mut environment = start(&layout, conditions)?;
                preparation.begin(&mut *environment)?;
                *stage = Stage::Begun(environment);
            }
            *stage = match std::mem::take(stage) {
                Stage::Begun(mut environment) => {
                    preparation.finish(&mut *environment)?;
                    environment.await_leader()?;
                    environment.freeze()?.map_or(Stage::Unforkable, |it| Stage::Frozen(it.into()))
                }
                other => other,
            };
            let Stage::Frozen(template) = stage else { return Ok(None) };
            let copy = template.fork_without(&conditions.plan(), conditions.config(), &unused)?;
            run(&mut with_adapters(copy)).map(Some)
        })
    }
}

fn key(conditions: Conditions, preparation: &impl Preparation) -> (usize, u64, Duration) {
    (conditions.clients, conditions.start(), preparation.lease())
}

/// Starts the servers for all runs with the same [start](Conditions::start).
fn start(layout: &Arc<Layout>, run: Conditions) -> Result<Box<VirtualEnvironment>, RealError> {
    let conditions = Conditions { seed: run.start(), jitter: false, ..run };
    VirtualEnvironment::start(layout, &conditions.plan(), conditions.config()).map(Box::new)
}
