//! Runs cases, each on a fork of adapters that are ready and warmed up.

use super::case::{Case, LOCKS, Session};
use super::checker::{Verdict, check};
use super::driver::{self, request};
use super::history::{CallKind, History};
use super::network::CaseNetwork;
use super::profile::Profile;
use crate::line_protocol::v2::{Line, Operation, Request};
use crate::line_protocol::{AdapterLine, AdapterOperation, AdapterResult};
use crate::virtual_time::testbed::{FrozenTestbed, Output, Testbed};
use crate::{RealError, VirtualLibrary};
use locklab_virtual_time::Config;
use std::collections::BTreeMap;
use std::time::Duration;

/// The number of client nodes, enough for the largest semaphore.
const MAX_CLIENTS: usize = 8;

/// The time that an adapter may take to answer a request while it starts, besides its wait.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// The percentage of system calls after which threads switch in a case with jitter.
const JITTER_PREEMPTION: u32 = 30;

/// A finished run.
pub(super) struct Run {
    pub(super) case: Case,
    pub(super) history: History,
    pub(super) verdict: Verdict,
}

/// Belongs to one thread, because a snapshot does.
pub(super) struct Runner<'a> {
    library: &'a VirtualLibrary,
    pub(super) profile: Profile,
    /// By lease. `None` if the programs cannot be forked, and must be started for every run.
    templates: BTreeMap<Duration, Option<FrozenTestbed>>,
}

impl<'a> Runner<'a> {
    /// Starts the programs, and learns the library's profile.
    pub(super) fn start(library: &'a VirtualLibrary, lease: Duration) -> Result<Self, RealError> {
        let (testbed, profile) = prepare(library, lease, config(0, false))?;
        Ok(Self { library, profile, templates: [(lease, testbed.freeze()?)].into() })
    }

    /// A runner for another thread. It starts its programs on first use.
    pub(super) fn new(library: &'a VirtualLibrary, profile: Profile) -> Self {
        Self { library, profile, templates: BTreeMap::new() }
    }

    pub(super) fn run(&mut self, case: Case) -> Result<Run, RealError> {
        let (lease, config_of_case) = (case.lease(), config(case.seed, case.jitter));
        if !self.templates.contains_key(&lease) {
            let (testbed, _) = prepare(self.library, lease, config(0, false))?;
            self.templates.insert(lease, testbed.freeze()?);
        }
        let is_unused = |client: &usize| case.sessions.iter().all(|it| it.client != *client);
        let unused: Vec<usize> = (0..self.profile.contenders()).filter(is_unused).collect();
        let testbed = match self.templates.get_mut(&lease).and_then(Option::as_mut) {
            Some(template) => template.fork(config_of_case, &unused)?,
            None => prepare(self.library, lease, config_of_case)?.0,
        };
        let history = driver::run(testbed, &self.profile, &case)?;
        Ok(Run { verdict: check(&history, &self.profile), case, history })
    }
}

fn config(seed: u64, jitter: bool) -> Config {
    let default = Config::default();
    let preempt_percent = if jitter { JITTER_PREEMPTION } else { default.preempt_percent };
    Config { seed, report_traffic: true, preempt_percent, ..default }
}

/// Starts the servers and adapters. Each client uses the second lock once, so that code is loaded
/// and connections are open before the snapshot.
fn prepare(
    library: &VirtualLibrary,
    lease: Duration,
    config: Config,
) -> Result<(Testbed, Profile), RealError> {
    let mut testbed = Testbed::start(library, MAX_CLIENTS, config)?;
    let mut profile = Profile { servers: library.server_count(), ..Profile::default() };
    let mut client = 0;
    while client < profile.clients() {
        let settings = testbed.spawn(client, lease, &LOCKS)?;
        let endpoints = settings.endpoints.len();
        let init = Request::new(1, Operation::Base(AdapterOperation::Init(settings)));
        let (line, result, _) = exchange(&mut testbed, client, &init, Duration::ZERO)?;
        profile.features = line.features.unwrap_or_default();
        profile.description = match result {
            AdapterResult::Ready(description) => description,
            AdapterResult::Failed { why } => return Err(testbed.adapter_error(client, &why)),
            _ => return Err(testbed.adapter_error(client, "it did not answer `init` with `ready`")),
        };
        for (id, kind) in (2..).zip([CallKind::Acquire, CallKind::Check, CallKind::Release]) {
            let (wait, session) = (lease * 2, Session::default());
            let call = request((id, kind), (LOCKS[1], wait), (&session, false), profile.features);
            match exchange(&mut testbed, client, &call, wait)? {
                (_, AdapterResult::Refused { .. }, _) => break,
                (_, AdapterResult::Released { .. }, requests) => {
                    profile.releases_in_one_request |= requests <= endpoints;
                }
                _ => {}
            }
        }
        client += 1;
    }
    Ok((testbed, profile))
}

/// Sends a request and waits for the response. Also returns the number of requests to the servers.
fn exchange(
    testbed: &mut Testbed,
    client: usize,
    request: &Request,
    wait: Duration,
) -> Result<(Line, AdapterResult, usize), RealError> {
    let mut network = CaseNetwork::new(testbed.servers(), None);
    let (deadline, mut requests) = (testbed.world.now() + wait + RESPONSE_TIMEOUT, 0);
    testbed.send(client, request);
    while testbed.world.now() < deadline {
        for output in testbed.step(deadline, &mut network)? {
            match output {
                Output::Line(from, line) => match line.base.clone() {
                    AdapterLine::Answer(it) if (from, it.id) == (client, request.id) => {
                        return Ok((line, it.result, requests));
                    }
                    AdapterLine::Answer(it) => {
                        let what = format!("it answered request {}, which is not pending", it.id);
                        return Err(testbed.adapter_error(from, &what));
                    }
                    AdapterLine::Notice(_) => {}
                },
                Output::Exited(from, status) => {
                    return Err(testbed.adapter_error(from, &format!("it exited: {status}")));
                }
                Output::Message(it) => {
                    requests += usize::from(it.is_request && it.client == client)
                }
                Output::Log(..) | Output::ServerReady(_) => {}
            }
        }
    }
    let request = serde_json::to_string(request).unwrap_or_default();
    let what = format!("it did not answer {request}; does it flush its output after each line?");
    Err(testbed.adapter_error(client, &what))
}
