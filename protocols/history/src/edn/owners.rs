//! Maps the processes of a Jepsen history to lock owners.
//!
//! After an operation of unknown outcome, Jepsen gives the thread a new process number: the old one
//! plus the number of threads. If the client survives this, both processes are one owner. A process
//! that never names its client takes it from the other processes of its thread.

use super::reader::Form;
use super::{Call, EdnProblem};
use crate::source::SourceHistory;
use locklab_contract::id::{ClientId, Owner};
use std::collections::BTreeMap;

/// The processes of a history, numbered in the order in which they come.
#[derive(Default)]
pub(super) struct Owners {
    processes: Vec<Process>,
    numbers: BTreeMap<Form<'static>, usize>,
    /// The number of events so far.
    events: usize,
}

/// A process.
struct Process {
    name: Form<'static>,
    client: Option<Form<'static>>,
    /// The number of its first event.
    began: usize,
    /// The number of its first event that left an outcome unknown.
    crashed: Option<usize>,
    /// Its open call.
    open: Option<Call>,
}

/// The name of an owner, and whether it names a client rather than a process.
type Identity<'a> = (bool, &'a Form<'static>);

impl Process {
    fn identity(&self) -> Identity<'_> {
        (self.client.is_some(), self.client.as_ref().unwrap_or(&self.name))
    }

    fn number(&self) -> Option<u64> {
        self.name.number()
    }
}

impl Owners {
    /// Returns the number of a process at its next event.
    pub(super) fn process(&mut self, name: &Form<'_>) -> usize {
        self.events += 1;
        if let Some(number) = self.numbers.get(name) {
            return *number;
        }
        self.numbers.insert(name.detached(), self.processes.len());
        let (name, began) = (name.detached(), self.events);
        self.processes.push(Process { name, client: None, began, crashed: None, open: None });
        self.processes.len() - 1
    }

    /// Records the client that an event of a process names.
    pub(super) fn name(&mut self, process: usize, client: Option<&Form<'_>>) {
        let known = &mut self.processes[process].client;
        if known.is_none() {
            *known = client.map(Form::detached);
        }
    }

    /// Records a call.
    pub(super) fn invoke(&mut self, process: usize, call: Call) -> Result<(), EdnProblem> {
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
    pub(super) fn end(&mut self, process: usize, unknown: bool) -> Option<Call> {
        let process = &mut self.processes[process];
        if unknown {
            process.crashed.get_or_insert(self.events);
        }
        process.open.take()
    }

    /// Returns the calls that never completed.
    pub(super) fn open_calls(&self) -> Vec<Call> {
        self.processes.iter().filter_map(|process| process.open).collect()
    }

    /// Returns the owner of each process, and records the names of the owners in `source`.
    pub(super) fn resolve(&self, source: &mut SourceHistory) -> Vec<Owner> {
        let named = self.processes.iter().any(|process| process.client.is_some());
        let small = |process: &Process| {
            let number = process.number().filter(|number| *number < u64::from(u32::MAX));
            number.and_then(|number| usize::try_from(number).ok())
        };
        let numbers: Option<Vec<usize>> = self.processes.iter().map(small).collect();
        let numbers = numbers.filter(|_| !named);
        source.clients_are_processes = !named;
        let mut seen = BTreeMap::new();
        let owner = |(process, identity): (usize, Identity<'_>)| {
            let next = seen.len();
            let in_order = *seen.entry((identity.0, identity.1.clone())).or_insert(next);
            let client = ClientId::at(numbers.as_ref().map_or(in_order, |all| all[process]));
            source.clients.entry(client).or_insert_with(|| match identity {
                (false, process) if named => format!("process {}", process.plain_text()),
                (_, name) => name.plain_text(),
            });
            Owner::first(client)
        };
        self.identities(named).into_iter().enumerate().map(owner).collect()
    }

    /// Returns for each process the client that it or its thread names, or else the first process
    /// of its thread.
    fn identities(&self, named: bool) -> Vec<Identity<'_>> {
        let threads = if named { self.threads() } else { u64::MAX };
        let mut of_thread = BTreeMap::new();
        for process in &self.processes {
            if let Some(number) = process.number() {
                let known = of_thread.entry(number % threads).or_insert(process.identity());
                if !known.0 && process.client.is_some() {
                    *known = process.identity();
                }
            }
        }
        let identities = self.processes.iter().map(|process| match process.number() {
            Some(number) if process.client.is_none() => of_thread[&(number % threads)],
            _ => process.identity(),
        });
        identities.collect()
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
