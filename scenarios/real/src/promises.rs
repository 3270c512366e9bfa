//! The promises of a third-party lock, as its `adapter.toml` declares them.
//!
//! ```toml
//! [[promise]]
//! guarantee = "mutual-exclusion"
//! assumes = { client-pause-at-most = "90% of the lease", servers-stay-up = true }
//! ```
//!
//! Assumptions are the variants of [`Assumption`], named as in reports. Durations may be fractions
//! of the lease, because each run sets its own lease. `servers` restricts a promise to those server
//! recipes.

use locklab_contract::contract::{Assumption, Fencing, Guarantee, Pace, Promise};
use locklab_contract::text::parse_duration;
use locklab_contract::text::percent::{self, Percent};
use locklab_sim::names::unknown;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::time::Duration;
use toml::Value;

/// A promise in a file.
#[derive(Clone, PartialEq, Debug, Deserialize)]
#[serde(try_from = "Form")]
pub struct WrittenPromise {
    guarantee: Guarantee,
    assumes: Vec<WrittenAssumption>,
    /// The only servers on which it is promised; all if there are none.
    servers: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Form {
    guarantee: String,
    #[serde(default)]
    assumes: BTreeMap<String, Value>,
    #[serde(default)]
    servers: Vec<String>,
}

/// An assumption, and by how much where it has an amount.
#[derive(Clone, Copy, PartialEq, Debug)]
struct WrittenAssumption {
    kind: &'static Kind,
    amount: Amount,
}

/// The amount of an assumption.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Amount {
    /// It has none.
    None,
    /// A number.
    Number(u32),
    /// A duration.
    Time(Duration),
    /// A percentage of the lease.
    OfLease(Percent),
}

/// A kind of assumption: its name, and how it is made.
#[derive(Debug)]
struct Kind {
    name: &'static str,
    make: Make,
}

#[derive(Debug)]
enum Make {
    Plain(Assumption),
    Number(fn(u32) -> Assumption),
    Time(fn(Duration) -> Assumption),
}

impl PartialEq for Kind {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

/// All kinds.
const KINDS: &[Kind] = &[
    Kind { name: "client-pause-at-most", make: Make::Time(Assumption::ClientPauseAtMost) },
    Kind { name: "server-pause-at-most", make: Make::Time(Assumption::ServerPauseAtMost) },
    Kind { name: "delay-at-most", make: Make::Time(Assumption::DelayAtMost) },
    Kind { name: "clocks-jump-at-most", make: Make::Time(Assumption::ClocksJumpAtMost) },
    Kind {
        name: "client-clocks-jump-at-most",
        make: Make::Time(Assumption::ClientClocksJumpAtMost),
    },
    Kind {
        name: "server-clocks-jump-at-most",
        make: Make::Time(Assumption::ServerClocksJumpAtMost),
    },
    Kind { name: "hold-at-most", make: Make::Time(Assumption::HoldAtMost) },
    Kind { name: "time-for-recovery", make: Make::Time(recovery) },
    Kind {
        name: "clock-rate-within-percent",
        make: Make::Number(Assumption::ClockRateWithinPercent),
    },
    Kind { name: "servers-gone-at-most", make: Make::Number(Assumption::ServersGoneAtMost) },
    Kind { name: "clients-at-most", make: Make::Number(Assumption::ClientsAtMost) },
    Kind { name: "reads-at-most-percent", make: Make::Number(Assumption::ReadsAtMostPercent) },
    Kind { name: "disks-keep-synced-writes", make: Make::Plain(Assumption::DisksKeepSyncedWrites) },
    Kind {
        name: "disks-keep-unsynced-writes",
        make: Make::Plain(Assumption::DisksKeepUnsyncedWrites),
    },
    Kind { name: "servers-stay-up", make: Make::Plain(Assumption::ServersStayUp) },
    Kind { name: "clients-stay-up", make: Make::Plain(Assumption::ClientsStayUp) },
    Kind { name: "clients-come-back", make: Make::Plain(Assumption::ClientsComeBack) },
    Kind { name: "one-lock-at-a-time", make: Make::Plain(Assumption::OneLockAtATime) },
    Kind { name: "no-partition", make: Make::Plain(Assumption::NoPartition) },
    Kind { name: "no-reset", make: Make::Plain(Assumption::NoReset) },
    Kind { name: "no-loss", make: Make::Plain(Assumption::NoLoss) },
    Kind { name: "no-session-ended", make: Make::Plain(Assumption::NoSessionEnded) },
    Kind { name: "no-lock-deleted", make: Make::Plain(Assumption::NoLockDeleted) },
    Kind { name: "storage-keeps-writes", make: Make::Plain(Assumption::StorageKeepsWrites) },
    Kind { name: "storage-comes-back", make: Make::Plain(Assumption::StorageComesBack) },
    Kind { name: "fenced-writes", make: Make::Plain(Assumption::FencingAtLeast(Fencing::Writes)) },
    Kind {
        name: "fenced-reads-and-writes",
        make: Make::Plain(Assumption::FencingAtLeast(Fencing::ReadsAndWrites)),
    },
];

/// The pace of a client that asks again and again until the lock is free, which is what most libraries do.
fn recovery(recovery: Duration) -> Assumption {
    let repeat = Duration::from_millis(100);
    let (patience, poll) = (recovery * 2, Some(Duration::from_millis(50)));
    Assumption::TimeFor(Pace { recovery, messages: 4, repeat, patience, line: false, poll })
}

impl TryFrom<Form> for WrittenPromise {
    type Error = String;

    fn try_from(form: Form) -> Result<Self, String> {
        let names = Guarantee::ALL.map(Guarantee::name);
        let guarantee = Guarantee::named(&form.guarantee)
            .ok_or_else(|| unknown("guarantee", &form.guarantee, names))?;
        let assumes = form.assumes.iter().map(|(name, value)| assumption(name, value));
        let assumes = assumes.collect::<Result<_, _>>()?;
        Ok(Self { guarantee, assumes, servers: form.servers })
    }
}

fn assumption(name: &str, value: &Value) -> Result<WrittenAssumption, String> {
    let kind = KINDS.iter().find(|kind| kind.name == name);
    let kind = kind.ok_or_else(|| unknown("assumption", name, KINDS.iter().map(|it| it.name)))?;
    let wrong = |wanted: &str| format!("`{name}` is {value}, and should be {wanted}");
    let amount = match (&kind.make, value) {
        (Make::Plain(_), Value::Boolean(true)) => Amount::None,
        (Make::Plain(_), _) => return Err(wrong("`true`, or left out")),
        (Make::Number(_), _) if name.ends_with("percent") => {
            let percent = percent::deserialize_whole(value.clone());
            Amount::Number(percent.map_err(|error| format!("`{name}`: {}", error.message()))?)
        }
        (Make::Number(_), Value::Integer(number)) => {
            Amount::Number(u32::try_from(*number).map_err(|_| wrong("a number from 0"))?)
        }
        (Make::Number(_), _) => return Err(wrong("a number from 0")),
        (Make::Time(_), Value::String(text)) => time(text).map_err(|why| wrong(&why))?,
        (Make::Time(_), _) => {
            return Err(wrong("a duration such as \"2s\" or \"90% of the lease\""));
        }
    };
    Ok(WrittenAssumption { kind, amount })
}

/// A duration, or a share of the lease.
fn time(text: &str) -> Result<Amount, String> {
    match text.strip_suffix("% of the lease") {
        Some(percent) => {
            let percent = percent.trim().parse();
            percent
                .map(Amount::OfLease)
                .map_err(|_| "a share such as \"90% of the lease\"".to_owned())
        }
        None => parse_duration(text)
            .map(Amount::Time)
            .map_err(|_| "a duration such as \"2s\" or \"90% of the lease\"".to_owned()),
    }
}

impl WrittenPromise {
    /// The only servers on which it is promised; none if it is on all.
    pub(crate) fn servers(&self) -> &[String] {
        &self.servers
    }

    /// Returns true if it is promised on these servers.
    pub(crate) fn is_for(&self, servers: &str) -> bool {
        self.servers.is_empty() || self.servers.iter().any(|name| name == servers)
    }

    /// The promise of a lock with this lease.
    pub(crate) fn with_lease(&self, lease: Duration) -> Promise {
        let made = self.assumes.iter().map(|WrittenAssumption { kind, amount }| {
            match (&kind.make, *amount) {
                (Make::Plain(assumption), _) => *assumption,
                (Make::Number(make), Amount::Number(number)) => make(number),
                (Make::Time(make), Amount::Time(time)) => make(time),
                (Make::Time(make), Amount::OfLease(percent)) => {
                    let nanos = lease.as_nanos() * u128::from(percent.ppm())
                        / u128::from(Percent::ALL.ppm());
                    make(Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX)))
                }
                (Make::Number(_) | Make::Time(_), _) => {
                    unreachable!("an amount was checked when it was read")
                }
            }
        });
        Promise { guarantee: self.guarantee, assumes: made.collect() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<WrittenPromise, String> {
        toml::from_str(text).map_err(|error: toml::de::Error| error.message().to_owned())
    }

    #[test]
    fn times_may_be_shares_of_the_lease() {
        let promise = read(
            "guarantee = \"mutual-exclusion\"\n\
             assumes = { client-pause-at-most = \"90% of the lease\", delay-at-most = \"20ms\", \
             servers-stay-up = true, clients-at-most = 3 }",
        );
        let promise = promise.expect("a promise").with_lease(Duration::from_secs(2));
        let expected = [
            Assumption::ClientPauseAtMost(Duration::from_millis(1_800)),
            Assumption::ClientsAtMost(3),
            Assumption::DelayAtMost(Duration::from_millis(20)),
            Assumption::ServersStayUp,
        ];
        assert_eq!(promise, Promise::of(Guarantee::MutualExclusion, expected));
    }

    #[test]
    fn percentages_may_have_a_sign_and_shares_a_fraction() {
        let promise = read(
            "guarantee = \"progress\"\n\
             assumes = { clock-rate-within-percent = \"5%\", delay-at-most = \"2.5% of the lease\" }",
        );
        let expected = [
            Assumption::ClockRateWithinPercent(5),
            Assumption::DelayAtMost(Duration::from_millis(50)),
        ];
        let promise = promise.expect("a promise").with_lease(Duration::from_secs(2));
        assert_eq!(promise, Promise::of(Guarantee::Progress, expected));
    }

    #[test]
    fn a_wrong_assumption_is_said_with_what_may_be_meant() {
        let wrong = |assumes: &str| {
            read(&format!("guarantee = \"progress\"\nassumes = {{ {assumes} }}"))
                .expect_err("wrong")
        };
        assert!(wrong("client-pause-atmost = \"1s\"").contains("client-pause-at-most"));
        assert!(wrong("client-pause-at-most = 5").contains("should be a duration"));
        assert!(wrong("client-pause-at-most = \"x% of the lease\"").contains("90% of the lease"));
        assert!(wrong("servers-stay-up = 1").contains("should be `true`"));
        assert!(wrong("clients-at-most = \"3\"").contains("should be a number"));
        assert!(read("guarantee = \"mutual\"").expect_err("wrong").contains("guarantee"));
    }
}
