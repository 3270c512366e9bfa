//! Evaluates an invariant once.

use super::Driver;
use super::starts::Start;
use crate::application_test::checking::assertions::AssertionFiles;
use crate::application_test::checking::outcome::{Outcome, Verdict, last_lines};
use crate::application_test::description::application::SHARED_DIRECTORY;
use crate::application_test::description::config::Words;
use crate::application_test::description::context::Context;
use crate::application_test::description::invariant::{Invariant, Test, Url, sql_command};
use crate::application_test::description::requests::{AtLeastOnce, Expected, Groups, Requests};
use locklab_driver::RealError;
use locklab_virtual_time::{ExitStatus, NodeId};
use std::convert::identity;
use std::net::SocketAddrV4;
use std::path::Path;
use std::time::Duration;

/// The virtual time that a command may take.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(600);

const HTTP_TIMEOUT: Duration = Duration::from_secs(10);

/// The inner error is the [`Verdict::Failed`] of a check that could not run.
pub(super) type Attempt<T> = Result<Result<T, Verdict>, RealError>;

impl Driver<'_> {
    pub(super) fn check(&mut self, invariant: &Invariant) -> Result<Verdict, RealError> {
        let (start, verdict) = (self.now(), self.evaluate(invariant)?);
        if self.case.faults.is_empty() {
            self.history.checks.push(start..=self.now());
        }
        Ok(verdict)
    }

    fn evaluate(&mut self, invariant: &Invariant) -> Result<Verdict, RealError> {
        self.silent_worker = None;
        let violation = match &invariant.test {
            Test::Command(words) => return self.check_command(words),
            Test::Answers(url) => self.unanswered(&invariant.name, url)?,
            Test::NoRows(query) => self.rows(query)?,
            Test::AtMostOnce(requests) => self.duplicate(&invariant.name, requests)?,
            Test::AtLeastOnce(rule) => self.omission(rule)?,
        };
        Ok(violation.map_or_else(identity, |it| it.map_or(Verdict::Held, Verdict::Violated)))
    }

    /// The copies of the worker that a URL names.
    fn servers_of(&self, url: &Url) -> Vec<usize> {
        self.copies(None).filter(|it| self.application.spec(*it).name == url.host).collect()
    }

    /// Why a copy does not answer properly, if it does not.
    fn http_failure(&mut self, worker: usize, url: &Url) -> Result<Option<String>, RealError> {
        Ok(match self.get(self.application.slot(worker), url)?.split_whitespace().nth(1) {
            Some(status) if status.starts_with(['2', '3']) => None,
            Some(status) => Some(format!("answers with HTTP {}", last_lines(status))),
            None => Some("does not answer".to_owned()),
        })
    }

    pub(super) fn count_answers(&mut self, url: &Url) -> Result<usize, RealError> {
        let copies = self.servers_of(url).into_iter();
        copies.map(|it| Ok(usize::from(self.http_failure(it, url)?.is_none()))).sum()
    }

    /// As many copies must answer as do without faults, apart from those that have ended for good. They
    /// need not be the same ones, because a standby may have taken over.
    fn unanswered(&mut self, name: &str, url: &Url) -> Attempt<Option<String>> {
        let copies = self.servers_of(url);
        let living = copies.iter().filter(|it| !self.has_ended(**it)).count();
        let needed = self.case.answering.get(name).map_or(1, |usual| living.min(*usual).max(1));
        let (mut answers, mut why) = (0, "does not answer".to_owned());
        for worker in copies {
            match self.http_failure(worker, url)? {
                None if answers + 1 == needed => return Ok(Ok(None)),
                None => answers += 1,
                Some(own) if needed > 1 => {
                    why = format!("{own} on {}", self.application.workers[worker].0)
                }
                Some(own) => why = own,
            }
        }
        let why = format!("http://{}:{}{} {why}", url.host, url.port, url.path);
        Ok(match self.case.faults.is_empty() {
            true => Err(Verdict::Failed(
                why + "; check the address, and that the worker listens on 0.0.0.0",
            )),
            false => Ok(Some(why)),
        })
    }

    fn rows(&mut self, query: &str) -> Attempt<Option<String>> {
        let words = sql_command(query, |name| self.application.server_named(name).is_some());
        let mut words = words.expect("the servers have been checked");
        words.0.extend(self.application.file.servers().flat_map(|it| it.sql_options()));
        let rows = self.lines(&words)?;
        Ok(rows.map(|rows| {
            rows.last().map(|row| format!("the query returns the row `{}`", last_lines(row)))
        }))
    }

    fn omission(
        &mut self,
        AtLeastOnce { requests, expected }: &AtLeastOnce,
    ) -> Attempt<Option<String>> {
        let expected = match expected {
            Expected::Listed(values) => Ok(values.iter().map(|value| value.0.clone()).collect()),
            Expected::Printed(line) => self.lines(&Words::shell(line))?,
        };
        let Requests { endpoint, key, .. } = requests;
        let is_baseline = self.case.faults.is_empty() && self.history.checked_from.is_some();
        Ok(self.group_requests(requests)?.and_then(|groups| {
            let expected = Vec::from_iter(expected?.into_iter().filter(|value| !value.is_empty()));
            if expected.is_empty() && is_baseline {
                return Err(Verdict::Failed("the command in `for` prints no value".to_owned()));
            }
            let missing = expected.iter().find(|value| !groups.contains_key(*value));
            Ok(missing.map(|value| {
                format!("{endpoint} got no request with {} = {}", key.0, last_lines(value))
            }))
        }))
    }

    pub(super) fn group_requests(&mut self, requests: &Requests) -> Attempt<Groups> {
        let host = requests.endpoint.clone();
        let endpoint = self.application.file.endpoints.iter().find(|it| it.name == host);
        let (endpoint, slot) =
            endpoint.zip(self.application.server_named(&host)).expect("the name has been checked");
        let reply = self
            .get(slot, &Url { host, port: endpoint.port.get(), path: "/_requests".to_owned() })?;
        let groups = requests.group(reply.split_once("\r\n\r\n").map_or("", |(_, body)| body));
        Ok(groups.map_err(|why| Verdict::Failed(why.to_string())))
    }

    /// The whole HTTP response of a node, or as much as has arrived in time.
    fn get(&mut self, slot: usize, Url { host, port, path }: &Url) -> Result<String, RealError> {
        self.wake_servers()?;
        let request = format!("GET {path} HTTP/1.0\r\nHost: {host}:{port}\r\n\r\n");
        let (service, party) = self.party(slot);
        self.history.focus.record_bytes(service, party, 0);
        self.machines.request(
            self.operator(),
            SocketAddrV4::new(NodeId(slot).address(), *port),
            request.as_bytes(),
        );
        let deadline = self.now() + HTTP_TIMEOUT;
        while self.now() < deadline && !self.reply.1 {
            self.tick(deadline)?;
        }
        self.machines.close_request();
        Ok(String::from_utf8_lossy(&std::mem::take(&mut self.reply).0).into_owned())
    }

    /// What a command prints, if it succeeds.
    fn lines(&mut self, words: &Words) -> Attempt<Vec<String>> {
        let outcome = self.execute(words)?;
        Ok(match outcome.verdict() {
            Verdict::Violated(why) | Verdict::Failed(why) => Err(Verdict::Failed(why)),
            _ => Ok(String::from_utf8_lossy(&outcome.stdout)
                .lines()
                .map(|it| it.trim().to_owned())
                .collect()),
        })
    }

    fn check_command(&mut self, words: &Words) -> Result<Verdict, RealError> {
        self.machines.take_dialled();
        let outcome = self.execute(words)?;
        // The check has worked without faults, so a worker that no longer serves it is at fault.
        let is_final = self.history.checked_from.is_some() && !self.case.faults.is_empty();
        let mut dialled = self.machines.take_dialled().into_iter();
        let silent = dialled.find(|slot| {
            *slot >= self.application.slot(0) && outcome.answers.get(slot) != Some(&true)
        });
        self.silent_worker = silent;
        if let Some(slot) = silent.filter(|_| is_final && outcome.is_failure()) {
            let worker = self.application.node_name(slot);
            return Ok(Verdict::Violated(format!(
                "{worker} does not serve it ({})",
                outcome.describe()
            )));
        }
        // It can learn of the workers only through the network and the shared directory.
        let shared = self.machines.host_path(Path::new(SHARED_DIRECTORY)).read_dir();
        let is_blind = outcome.answers.is_empty() && shared.is_ok_and(|mut it| it.next().is_none());
        Ok(match outcome.verdict() {
            Verdict::Held | Verdict::Violated(_) if is_blind => Verdict::Failed(format!(
                "no server answered it and `SHARED_DIR` is empty, so it saw nothing ({})",
                outcome.describe()
            )),
            verdict => verdict,
        })
    }

    pub(super) fn operator(&self) -> usize {
        self.application.slot(self.application.workers.len())
    }

    /// Runs a command to its end, on the machine that no fault reaches.
    pub(super) fn execute(&mut self, words: &Words) -> Result<Outcome, RealError> {
        self.execute_in(words, Context::default())
    }

    pub(super) fn execute_in(
        &mut self,
        words: &Words,
        context: Context<'_>,
    ) -> Result<Outcome, RealError> {
        self.wake_servers()?;
        let mut command = self.application.command(words, context);
        self.history.commands += 1;
        let mut name = format!("check-{}", self.history.commands);
        if self.case.takes_shortcuts && self.next_command == Start::Aligned {
            self.advance(self.aligned(self.now() + Duration::from_nanos(1)))?;
            name = format!("check-at-{}", self.now().0);
        }
        let mut assertions = AssertionFiles::new(&name);
        self.create_directory(&assertions.directory)?;
        assertions.announce(&mut command);
        let process = self.spawn(self.operator(), &command, self.next_command)?;
        self.command = Some((process, Outcome::default()));
        let start = self.now();
        while self.command.as_ref().is_some_and(|it| it.1.status.is_none()) {
            // A halted worker may wait forever for a change that is refused.
            let limit = if self.serving.is_empty() { COMMAND_TIMEOUT } else { HTTP_TIMEOUT };
            if self.now() >= start + limit {
                break;
            }
            self.tick(start + limit)?;
        }
        self.machines.end(process);
        let mut outcome = self.command.take().map(|(_, outcome)| outcome).unwrap_or_default();
        // A false assertion fails its command, which is then retried like any other.
        let mut read = assertions.read(&self.machines);
        for (name, verdict) in read.extract_if(.., |(_, it)| matches!(it, Verdict::Violated(_))) {
            if let Verdict::Violated(why) = verdict
                && outcome.is_success()
            {
                (outcome.status, outcome.output) =
                    (Some(ExitStatus::Code(1)), format!("{name}: {why}").into());
            }
        }
        self.record_assertions(self.operator(), read);
        Ok(outcome)
    }
}
