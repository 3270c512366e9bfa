//! Polls real servers for their leader, on a separate thread.

use super::Places;
use super::managed_server::passes;
use crate::commands;
use crate::proxy::{LinkEnds, Proxy};
use crate::recipe::{ClientTarget, ProcessRecipe, Recipe};
use crate::supervision::clocks::Epoch;
use locklab_contract::id::ServerId;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

/// The time between two looks.
const LOOKS_EVERY: Duration = Duration::from_millis(50);

/// The leadership among the servers of a run.
#[derive(Debug)]
pub(crate) struct Watcher {
    seen: Arc<Seen>,
    thread: Option<JoinHandle<()>>,
}

#[derive(Debug, Default)]
struct Seen {
    leaders: Mutex<Vec<usize>>,
    /// The links that lead to whoever leads.
    following: Mutex<Vec<LinkEnds>>,
    over: AtomicBool,
}

impl Seen {
    fn leaders(&self) -> MutexGuard<'_, Vec<usize>> {
        self.leaders.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn following(&self) -> MutexGuard<'_, Vec<LinkEnds>> {
        self.following.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Watcher {
    pub(super) fn begin(recipe: &Recipe, places: &Arc<Places>, proxy: &Arc<Proxy>) -> Self {
        let processes: Vec<ProcessRecipe> = recipe.each().cloned().collect();
        let seen = Arc::new(Seen { leaders: Mutex::new(vec![0]), ..Seen::default() });
        let asks = processes.iter().any(|process| process.leads.is_some());
        let watch = Watch {
            recipe: recipe.clone(),
            processes,
            places: places.clone(),
            proxy: proxy.clone(),
            seen: seen.clone(),
            leaderless: None,
        };
        let thread = asks.then(|| std::thread::spawn(move || watch.run()));
        Self { seen, thread }
    }

    /// The servers that lead, by their own word.
    pub(super) fn leaders(&self) -> Vec<ServerId> {
        self.seen.leaders().iter().map(|slot| ServerId::at(*slot)).collect()
    }

    /// From now on this link leads to whoever leads.
    pub(super) fn leads_to(&self, link: LinkEnds) {
        self.seen.following().push(link);
    }

    /// Nobody is asked any more.
    pub(super) fn end(&mut self) {
        self.seen.over.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _over = thread.join();
        }
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        self.end();
    }
}

/// The thread.
struct Watch {
    recipe: Recipe,
    processes: Vec<ProcessRecipe>,
    places: Arc<Places>,
    proxy: Arc<Proxy>,
    seen: Arc<Seen>,
    /// Since when nobody leads.
    leaderless: Option<Epoch>,
}

impl Watch {
    fn run(mut self) {
        while !self.seen.over.load(Ordering::Relaxed) {
            self.look();
            std::thread::sleep(LOOKS_EVERY);
        }
    }

    fn look(&mut self) {
        let leads = |slot: &usize| {
            let process = &self.processes[*slot];
            let probe = process.leads.as_ref();
            probe.is_some_and(|probe| passes(probe, &self.places, *slot, &process.path))
        };
        let now: Vec<usize> = (0..self.processes.len()).filter(leads).collect();
        let before = self.seen.leaders().first().copied();
        if now.is_empty() {
            let since = *self.leaderless.get_or_insert_with(Epoch::now);
            self.fail_over(since);
            return;
        }
        self.leaderless = None;
        // An old leader that came back may not know yet that it is none: whoever leads stays.
        let led = before.filter(|before| now.contains(before)).unwrap_or(now[0]);
        if before != Some(led) && self.recipe.clients_reach == ClientTarget::Leader {
            let port = self.places.port(led, "").unwrap_or(0);
            for link in self.seen.following().iter() {
                self.proxy.lead(*link, port);
            }
        }
        let mut order = vec![led];
        order.extend(now.into_iter().filter(|slot| *slot != led));
        *self.seen.leaders() = order;
    }

    /// Makes another process lead, as the recipe says.
    fn fail_over(&mut self, leaderless: Epoch) {
        let Some(fail_over) = &self.recipe.fail_over else { return };
        if leaderless.elapsed() < fail_over.after {
            return;
        }
        let is_ready = |slot: &usize| {
            let process = &self.processes[*slot];
            process.leads.is_some() && passes(&process.ready, &self.places, *slot, &process.path)
        };
        let Some(next) = (0..self.processes.len()).find(is_ready) else { return };
        let words = fail_over.run.iter().map(|word| self.places.fill(next, word));
        let Ok(words) = words.collect::<Result<Vec<String>, _>>() else { return };
        let process = &self.processes[next];
        let mut promote = commands::command(&words, &process.path, &self.places.folders[next]);
        let _tried_again = promote.stdout(Stdio::null()).stderr(Stdio::null()).status();
    }
}
