//! Threads that keep started servers and adapters, and fork them for each run.
//!
//! A snapshot belongs to the thread that took it and lives as long as that thread. The library owns
//! these threads, so that dropping it removes every process and directory.

use super::environment::{Template, VirtualEnvironment};
use super::layout::Layout;
use locklab_driver::RealError;
use locklab_sim::Plan;
use locklab_virtual_time::Config;
use std::collections::VecDeque;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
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

type Job<S> = Box<dyn FnOnce(&mut S) + Send>;

/// Threads that each keep a state `S` for one key. The idle ones are least recently used first.
pub(super) struct Pool<K, S>(Mutex<VecDeque<Worker<K, S>>>);

struct Worker<K, S> {
    key: K,
    /// `None` only while it is dropped.
    thread: Option<(Sender<Job<S>>, JoinHandle<()>)>,
}

/// The templates of one library, whose adapters have not received `init`.
pub(super) struct Workers {
    layout: Arc<Layout>,
    /// By size and seed. There is none before the first run, or if the programs cannot be forked.
    templates: Pool<(usize, u64), Option<Template>>,
    /// Why the programs cannot be forked, once a worker has found that.
    pub(super) fork_error: Arc<OnceLock<String>>,
}

impl<K: PartialEq, S: Default + 'static> Pool<K, S> {
    pub(super) fn new() -> Self {
        Self(Mutex::default())
    }

    fn idle(&self) -> MutexGuard<'_, VecDeque<Worker<K, S>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `job` on an idle worker with this key, or else on a new one.
    pub(super) fn run<T: Send + 'static>(
        &self,
        key: K,
        job: impl FnOnce(&mut S) -> T + Send + 'static,
    ) -> T {
        let reused = {
            let mut idle = self.idle();
            idle.iter().rposition(|it| it.key == key).and_then(|at| idle.remove(at))
        };
        let (worker, (sender, result)) = (reused.unwrap_or_else(|| Worker::spawn(key)), channel());
        if let Some((jobs, _)) = &worker.thread {
            let _reported_below = jobs.send(Box::new(move |state| _ = sender.send(job(state))));
        }
        let result = result.recv().expect("a worker thread panicked");
        self.idle().push_back(worker);
        result
    }

    /// Ends the least recently used workers, so that at most `limit` are idle.
    pub(super) fn trim(&self, limit: usize) {
        let _ended_without_the_lock = {
            let mut idle = self.idle();
            let excess = idle.len().saturating_sub(limit);
            Vec::from_iter(idle.drain(..excess))
        };
    }
}

impl<K, S: Default + 'static> Worker<K, S> {
    fn spawn(key: K) -> Self {
        let (sender, jobs) = channel::<Job<S>>();
        let thread = thread::spawn(move || {
            let mut state = S::default();
            jobs.into_iter().for_each(|job| job(&mut state));
        });
        Self { key, thread: Some((sender, thread)) }
    }
}

impl<K, S> Drop for Worker<K, S> {
    fn drop(&mut self) {
        if let Some((jobs, thread)) = self.thread.take() {
            drop(jobs);
            let _already_reported = thread.join();
        }
    }
}

impl Workers {
    pub(super) fn new(layout: Arc<Layout>) -> Self {
        Self { layout, templates: Pool::new(), fork_error: Arc::default() }
    }

    /// Calls `run` on a worker with a fresh environment for this plan, and returns its result.
    pub(super) fn run<T: Send + 'static>(
        &self,
        plan: Arc<Plan>,
        config: Config,
        run: impl FnOnce(Result<VirtualEnvironment, RealError>) -> T + Send + 'static,
    ) -> T {
        self.run_with_size(Template::size_for(plan.clients), plan, config, run)
    }

    /// Like [`run`](Self::run), from a template with this many adapters.
    pub(super) fn run_with_size<T: Send + 'static>(
        &self,
        clients: usize,
        plan: Arc<Plan>,
        config: Config,
        run: impl FnOnce(Result<VirtualEnvironment, RealError>) -> T + Send + 'static,
    ) -> T {
        let (layout, fork_error) = (Arc::clone(&self.layout), Arc::clone(&self.fork_error));
        let seed = start_seed(config.seed);
        let launch = move |template: &mut Option<Template>| {
            if template.is_none() && fork_error.get().is_none() {
                let padded = Plan { clients, ..Plan::default() };
                let start = Config { seed, ..Config::default() };
                match VirtualEnvironment::start(&layout, &padded, start)?.into_template()? {
                    Ok(frozen) => *template = Some(frozen),
                    Err(error) => _ = fork_error.set(error.to_string()),
                }
            }
            match template {
                Some(template) => template.fork(&plan, config),
                None => VirtualEnvironment::start(&layout, &plan, config),
            }
        };
        let result = self.templates.run((clients, seed), |template| run(launch(template)));
        self.templates.trim((rayon::current_num_threads() + 1) * WORKERS_PER_JOB);
        result
    }
}
