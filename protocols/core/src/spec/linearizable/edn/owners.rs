//! The owners of a lock: the clients behind the processes of a history.
//!
//! Jepsen gives a thread a new process number after an operation of unknown outcome: the old one
//! plus the number of threads. Where clients outlive this, both are one owner. A process that never
//! named its client is known by the others of its thread.

use super::EdnProblem;
use super::reader::Form;
use crate::id::{ClientId, Incarnation, Owner};
use std::collections::BTreeMap;

/// The processes of a history, numbered in the order in which they come.
#[derive(Default)]
pub(super) struct Owners {
    processes: Vec<Process>,
    numbers: BTreeMap<Form, usize>,
    /// The number of events so far.
    events: usize,
}

/// A process.
struct Process {
    name: Form,
    client: Option<Form>,
    /// The number of its first event.
    began: usize,
    /// The number of its first event that left an outcome unknown.
    crashed: Option<usize>,
    /// Its open call.
    open: Option<usize>,
}

impl Process {
    fn number(&self) -> Option<u64> {
        self.name.number()
    }
}

impl Owners {
    /// Returns the number of a process at its next event.
    pub(super) fn process(&mut self, name: &Form) -> usize {
        self.events += 1;
        let next = self.processes.len();
        let number = *self.numbers.entry(name.clone()).or_insert(next);
        if number == next {
            let (name, began) = (name.clone(), self.events);
            self.processes.push(Process { name, client: None, began, crashed: None, open: None });
        }
        number
    }

    /// Records the client that an event of a process names.
    pub(super) fn name(&mut self, process: usize, client: Option<&Form>) {
        let known = &mut self.processes[process].client;
        if known.is_none() {
            *known = client.cloned();
        }
    }

    /// Records a call.
    pub(super) fn invoke(&mut self, process: usize, call: usize) -> Result<(), EdnProblem> {
        let process = &mut self.processes[process];
        if process.open.replace(call).is_some() {
            return Err(EdnProblem::Busy(process.name.to_string()));
        }
        match process.number() {
            // Only a process with another name than a number can have it for ever.
            Some(number) if process.crashed.is_some() => Err(EdnProblem::ComesBack(number)),
            _ => Ok(()),
        }
    }

    /// Returns the open call of a process, which ends.
    pub(super) fn end(&mut self, process: usize, unknown: bool) -> Option<usize> {
        let process = &mut self.processes[process];
        if unknown {
            process.crashed.get_or_insert(self.events);
        }
        process.open.take()
    }

    /// Returns the owner that each process is.
    pub(super) fn resolve(&self) -> Vec<Owner> {
        let small = |process: &Process| {
            let number = process.number().filter(|number| *number < u64::from(u32::MAX));
            number.and_then(|number| usize::try_from(number).ok())
        };
        let named = self.processes.iter().any(|process| process.client.is_some());
        let numbers: Option<Vec<usize>> = self.processes.iter().map(small).collect();
        let clients = match numbers {
            Some(numbers) if !named => numbers,
            _ => self.in_order(named),
        };
        let owner = |client| Owner { client: ClientId::at(client), incarnation: Incarnation(1) };
        clients.into_iter().map(owner).collect()
    }

    /// Returns the numbers of the clients, in the order in which they come.
    fn in_order(&self, named: bool) -> Vec<usize> {
        let threads = if named { self.threads() } else { u64::MAX };
        let mut clients: Vec<(bool, &Form)> = Vec::new();
        let mut numbers = Vec::new();
        for process in &self.processes {
            let client = match (&process.client, process.number()) {
                (Some(client), _) => (true, client),
                (None, Some(number)) => self.of_thread(number, threads),
                (None, _) => (false, &process.name),
            };
            let known = clients.iter().position(|other| *other == client);
            numbers.push(known.unwrap_or(clients.len()));
            if known.is_none() {
                clients.push(client);
            }
        }
        numbers
    }

    /// Returns the client that the thread of a process names, or else its first process.
    fn of_thread(&self, number: u64, threads: u64) -> (bool, &Form) {
        let same = |process: &&Process| {
            process.number().is_some_and(|other| other % threads == number % threads)
        };
        let mut all = self.processes.iter().filter(same);
        let named = all.clone().find_map(|process| process.client.as_ref());
        match (named, all.next()) {
            (Some(client), _) => (true, client),
            (None, first) => (false, first.map_or(&Form::Nil, |process| &process.name)),
        }
    }

    /// Returns the number of threads: the smallest for which every process is one of the first ones,
    /// or follows one that crashed before it began, and all of a thread name the same client.
    fn threads(&self) -> u64 {
        let of = |number: u64| self.numbers.get(&Form::Integer(number.into()));
        let largest = self.processes.iter().filter_map(Process::number).max().unwrap_or_default();
        let explains = |threads: &u64| {
            self.processes.iter().all(|process| {
                let Some(before) = process.number().and_then(|one| one.checked_sub(*threads))
                else {
                    return true;
                };
                of(before).is_some_and(|before| {
                    let before = &self.processes[*before];
                    let clients = (&before.client, &process.client);
                    let same = !matches!(clients, (Some(one), Some(other)) if one != other);
                    same && before.crashed.is_some_and(|crashed| crashed < process.began)
                })
            })
        };
        // The last process follows one of the others.
        let numbers = self.processes.iter().filter_map(Process::number);
        let mut steps: Vec<u64> =
            numbers.map(|one| largest - one).filter(|step| *step > 0).collect();
        steps.sort_unstable();
        steps.into_iter().find(explains).unwrap_or(u64::MAX)
    }
}
