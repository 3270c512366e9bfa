//! Threads that keep started servers and adapters, and fork them for each run.
//!
//! A snapshot belongs to the thread that took it and lives as long as that thread. The library owns
//! these threads, so that dropping it removes every process and directory.

use super::environment::{Template, VirtualEnvironment};
use super::layout::Layout;
use crate::RealError;
use locklab_sim::Plan;
use locklab_virtual_time::Config;
use std::collections::VecDeque;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread::{self, JoinHandle};

/// The number of idle workers that are kept for each job. Most runs need one of three templates.
const WORKERS_PER_JOB: usize = 3;

/// The number of starts among which runs with arbitrary seeds alternate.
pub(super) const RECURRING_STARTS: u64 = 3;

/// The seeds below this are taken to be counted, not drawn.
pub(super) const COUNTED_SEEDS: u64 = 1 << 20;

/// The seed with which the programs of a run start. It decides what a fork cannot change: the first
/// leader, process ids, uptimes, and the state of random generators.
///
/// A start is expensive, so counted seeds get a new one each time that they double: at 2, 4, 8.
pub(super) fn start_seed(seed: u64) -> u64 {
    if seed < COUNTED_SEEDS { seed.max(1).ilog2().into() } else { seed % RECURRING_STARTS }
}

type Job = Box<dyn FnOnce(&mut Launcher) + Send>;

/// The idle workers of one library, least recently used first.
pub(super) struct Workers {
    layout: Arc<Layout>,
    idle: Mutex<VecDeque<Worker>>,
    /// Why the programs cannot be forked, once a worker has found that.
    pub(super) fork_error: Arc<OnceLock<String>>,
}

struct Worker {
    /// The size and the seed of its template.
    key: (usize, u64),
    /// `None` only while it is dropped.
    thread: Option<(Sender<Job>, JoinHandle<()>)>,
}

/// Creates the environments of a worker's runs.
struct Launcher {
    layout: Arc<Layout>,
    /// `None` before the first run, and if the programs cannot be forked.
    template: Option<Template>,
    fork_error: Arc<OnceLock<String>>,
}

impl Workers {
    pub(super) fn new(layout: Arc<Layout>) -> Self {
        Self { layout, idle: Mutex::default(), fork_error: Arc::default() }
    }

    /// Calls `run` on a worker with a fresh environment for this plan, and returns its result.
    pub(super) fn run<T: Send + 'static>(
        &self,
        (plan, config): (Arc<Plan>, Config),
        run: impl FnOnce(Result<VirtualEnvironment, RealError>) -> T + Send + 'static,
    ) -> T {
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (Template::size_for(plan.clients), start_seed(config.seed));
        let reused = {
            let mut idle = idle();
            idle.iter().rposition(|it| it.key == key).and_then(|at| idle.remove(at))
        };
        let worker = reused.unwrap_or_else(|| Worker::spawn(self, key));
        let (sender, result) = channel();
        let job =
            move |launcher: &mut Launcher| _ = sender.send(run(launcher.launch(&plan, config)));
        if let Some((jobs, _)) = &worker.thread {
            let _reported_below = jobs.send(Box::new(job));
        }
        let result = result.recv().expect("a worker thread panicked");
        let limit = (rayon::current_num_threads() + 1) * WORKERS_PER_JOB;
        let _evicted = {
            let mut idle = idle();
            idle.push_back(worker);
            (idle.len() > limit).then(|| idle.pop_front())
        };
        result
    }
}

impl Worker {
    fn spawn(workers: &Workers, key: (usize, u64)) -> Self {
        let (sender, jobs) = channel::<Job>();
        let (layout, fork_error) = (Arc::clone(&workers.layout), Arc::clone(&workers.fork_error));
        let thread = thread::spawn(move || {
            let mut launcher = Launcher { layout, template: None, fork_error };
            jobs.into_iter().for_each(|job| job(&mut launcher));
        });
        Self { key, thread: Some((sender, thread)) }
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
        if self.template.is_none() && self.fork_error.get().is_none() {
            let start = Config { seed: start_seed(config.seed), ..Config::default() };
            let padded = Plan { clients: Template::size_for(plan.clients), ..Plan::default() };
            let started = VirtualEnvironment::start(&self.layout, &padded, start)?;
            match started.into_template()? {
                Ok(template) => self.template = Some(template),
                Err(error) => _ = self.fork_error.set(error.to_string()),
            }
        }
        match &mut self.template {
            Some(template) => template.fork(plan, config),
            None => VirtualEnvironment::start(&self.layout, plan, config),
        }
    }
}
