//! Draws a scenario with one fault that the advice calls harmless. Times are in milliseconds.
//!
//! The fault falls on client 1. Client 2 contends for the lock from some time on, and client 3
//! sometimes holds it first, so that client 1 is granted the lock after a wait.

use crate::random::Random;

/// The longest time scale of a fault, which bounds the cost of a lock with a takeover time of hours.
const MAX_SCALE: u64 = 100_000;

/// The longest interval between two TCP retransmissions.
const MAX_BACKOFF: u64 = 120_000;

/// A fault that the advice calls harmless, up to a size.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Claim {
    Pause(u64),
    Restart(u64),
    Partition(u64),
    Failover,
}

/// The conditions under which the advice makes its claims.
#[derive(Debug)]
pub(crate) struct System {
    pub(crate) lease: Option<u64>,
    pub(crate) job: u64,
    pub(crate) takeover: u64,
    pub(crate) servers: u64,
    pub(crate) claims: Vec<Claim>,
}

impl System {
    pub(crate) fn scenario(&self, name: &str, random: &mut Random) -> String {
        let scale = self.takeover.min(MAX_SCALE);
        let job =
            if random.one_in(4) { 1 + random.below(self.job.min(scale * 2)) } else { self.job };
        let span = job.min(scale);
        let (think, first_job) = match random.one_in(3) {
            true => (500, Some(1 + random.below(span))),
            false => (random.log_uniform(100, 2_000), None),
        };
        // A second acquire finds its connections open and its session aged.
        let nth = if first_job.is_none() && job < scale { 1 + random.below(2) } else { 1 };
        let requested = think + (nth - 1) * (think + job + 200);
        let (when, offset) = self.moment(job, first_job.unwrap_or(0), nth, random);
        let claim = random.pick(&self.claims);
        let size = Self::size(claim, scale, random);
        let recovery = match claim {
            Claim::Pause(_) | Claim::Failover => 0,
            Claim::Partition(_) => size.min(MAX_BACKOFF),
            Claim::Restart(_) => 5_000 + size.min(scale),
        };
        let ends = requested + offset + size;
        // A client thinks before every job, so only a pause can delay its first one alone.
        let (rival, delay) = match random.one_in(2) {
            true => (client(50, job, 1_000), requested + 200),
            false => (client(requested + 200 + random.below(offset + size + recovery), job, 1), 1),
        };
        let first = first_job.map(|job| format!("client.3 = {}\n", client(50, job, 1)));
        let lease = self.lease.map(|lease| format!("lock.lease = '{lease}ms'\n"));
        format!(
            "name = '{name}'\nclients = {}\nfencing = 'none'\nheal_at = '{}ms'\nsettle = '2s'\n\
             progress_within = '1s'\n{}client.1 = {}\nclient.2 = {rival}\n{}\n\
             [[fault]]\nwhen = {when}\n{}\n\n\
             # Delays the arrival of client 2.\n\
             [[fault]]\nwhen = '0s'\npause = {{ target = 'client 2', for = '{delay}ms' }}\n",
            2 + u64::from(first.is_some()),
            ends + recovery + span + 1_000,
            lease.unwrap_or_default(),
            client(think, job, nth),
            first.unwrap_or_default(),
            self.fault(claim, size, random),
        )
    }

    /// Returns when the fault begins, and about how long that is after the request.
    fn moment(&self, job: u64, wait: u64, nth: u64, random: &mut Random) -> (String, u64) {
        let lease = self.lease.unwrap_or(10_000);
        let span = job.min(lease * 3 / 2);
        let (event, after) = match random.below(8) {
            0 | 1 => ("acquires", random.log_uniform(1, 200)),
            2 => ("acquires", random.below(wait + 100)),
            3 => ("granted", random.log_uniform(1, span)),
            4 if job == span => ("checked", 0),
            // Renewals are due at simple fractions of the lease.
            4 | 5 => {
                let due = lease / random.pick(&[2, 3, 3]) * random.pick(&[1, 1, 2]);
                ("granted", (due + 100).saturating_sub(random.below(400)).min(job))
            }
            _ => ("granted", random.below(span)),
        };
        let offset = match event {
            "acquires" => after,
            "granted" => wait + 200 + after,
            _ => wait + 200 + job,
        };
        let at = "at = 'client 1'";
        (format!("{{ event = '{event}', {at}, nth = {nth}, after = '{after}ms' }}"), offset)
    }

    fn size(claim: Claim, scale: u64, random: &mut Random) -> u64 {
        let limit = match claim {
            Claim::Pause(limit) => limit,
            Claim::Restart(limit) | Claim::Partition(limit) => limit.min(scale * 3),
            Claim::Failover => return scale,
        };
        match random.below(4) {
            0 | 1 if limit < scale * 3 => limit - random.below(limit / 50),
            0 => random.log_uniform(10, limit),
            _ => 1 + random.below(limit),
        }
    }

    fn fault(&self, claim: Claim, size: u64, random: &mut Random) -> String {
        let lasting = format!("for = '{size}ms'");
        let one = format!("server {}", 1 + random.below(self.servers));
        let disk = random.pick(&["kept", "unsynced-lost"]);
        match claim {
            Claim::Pause(_) => format!("pause = {{ target = 'client 1', {lasting} }}"),
            Claim::Restart(_) => {
                let target = random.pick(&["servers", &one]);
                format!("crash = {{ target = '{target}', disk = '{disk}', {lasting} }}")
            }
            Claim::Failover => {
                format!("crash = {{ target = '{one}', disk = '{disk}', for = 'ever' }}")
            }
            Claim::Partition(_) => {
                let far = match self.servers {
                    1 => "servers",
                    _ => random.pick(&["servers", "servers", "majority", &one]),
                };
                let (from, to) = random.pick(&[("client 1", far), (far, "client 1")]);
                let one_way = random.one_in(3);
                format!("cut = {{ from = '{from}', to = '{to}', one_way = {one_way}, {lasting} }}")
            }
        }
    }
}

fn client(think: u64, job: u64, sections: u64) -> String {
    format!("{{ think = '{think}ms', hold = '{job}ms', sections = {sections} }}")
}
