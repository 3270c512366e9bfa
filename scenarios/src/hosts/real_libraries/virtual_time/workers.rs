//! Threads that keep started servers and adapters, and fork them for each run.
//!
//! A snapshot belongs to the thread that took it and lives as long as that thread. The library owns
//! these threads, so that dropping it removes every process and directory.

use super::environment::{Template, VirtualEnvironment};
use super::layout::Layout;
use crate::real::RealError;
use locklab_sim::Plan;
use locklab_virtual_time::Config;
use std::collections::VecDeque;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

/// The number of idle workers that are kept, in addition to one per core. A search varies the
/// number of clients, and each number needs its own snapshot.
const SPARE_WORKERS: usize = 4;

type Job = Box<dyn FnOnce(&mut Launcher) + Send>;

/// The idle workers of one library, least recently used first.
pub(super) struct Workers {
    layout: Arc<Layout>,
    idle: Mutex<VecDeque<Worker>>,
}

struct Worker {
    clients: usize,
    /// `None` only while it is dropped.
    thread: Option<(Sender<Job>, JoinHandle<()>)>,
}

/// Creates the environments of a worker's runs.
struct Launcher {
    layout: Arc<Layout>,
    /// `None` before the first run. `Some(None)` if the programs cannot be forked.
    template: Option<Option<Template>>,
}

impl Workers {
    pub(super) fn new(layout: Arc<Layout>) -> Self {
        Self { layout, idle: Mutex::default() }
    }

    /// Calls `run` on a worker with a fresh environment for this plan, and returns its result.
    pub(super) fn run<T: Send + 'static>(
        &self,
        (plan, config): (Arc<Plan>, Config),
        run: impl FnOnce(Result<VirtualEnvironment, RealError>) -> T + Send + 'static,
    ) -> T {
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let reused = {
            let mut idle = idle();
            idle.iter().rposition(|it| it.clients == plan.clients).and_then(|at| idle.remove(at))
        };
        let worker = reused.unwrap_or_else(|| Worker::spawn(&self.layout, plan.clients));
        let (sender, result) = channel();
        let job =
            move |launcher: &mut Launcher| _ = sender.send(run(launcher.launch(&plan, config)));
        if let Some((jobs, _)) = &worker.thread {
            let _reported_below = jobs.send(Box::new(job));
        }
        let result = result.recv().expect("a worker thread panicked");
        let limit = rayon::current_num_threads() + SPARE_WORKERS;
        let _evicted = {
            let mut idle = idle();
            idle.push_back(worker);
            (idle.len() > limit).then(|| idle.pop_front())
        };
        result
    }
}

impl Worker {
    fn spawn(layout: &Arc<Layout>, clients: usize) -> Self {
        let (sender, jobs) = channel::<Job>();
        let layout = Arc::clone(layout);
        let thread = thread::spawn(move || {
            let mut launcher = Launcher { layout, template: None };
            jobs.into_iter().for_each(|job| job(&mut launcher));
        });
        Self { clients, thread: Some((sender, thread)) }
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        if let Some((jobs, thread)) = self.thread.take() {
            drop(jobs);
            let _already_reported = thread.join();
        }
    }
}

impl Launcher {
    fn launch(&mut self, plan: &Plan, config: Config) -> Result<VirtualEnvironment, RealError> {
        let template = match &mut self.template {
            Some(template) => template,
            // Every worker starts from seed 0, so a run does not depend on its worker.
            none => none.insert(
                VirtualEnvironment::start(&self.layout, plan, Config::default())?
                    .into_template()?,
            ),
        };
        match template {
            Some(template) => template.fork(plan, config),
            None => VirtualEnvironment::start(&self.layout, plan, config),
        }
    }
}
