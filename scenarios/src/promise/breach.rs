//! Why a scenario is outside a promise.

use super::describe;
use humantime::format_duration as shown;
use locklab_contract::contract::{Assumption, Fencing};
use locklab_contract::text::percent::Percent;
use locklab_sim::fault::FaultSpec;
use std::time::Duration;

/// An assumption of a promise that a scenario violates.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}: {breach}", .premise.describe())]
pub struct OutsidePromise {
    pub(super) premise: Premise,
    pub(super) breach: Breach,
}

/// What a promise assumes. All but the first apply to every promise of their guarantee.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Premise {
    Declared(Assumption),
    WorkStopsOnLoss,
    NoJobWaits,
    PartitionsHeal,
}

impl Premise {
    fn describe(self) -> String {
        match self {
            Self::Declared(assumption) => describe(assumption),
            Self::WorkStopsOnLoss => "work stops when its lock is lost".to_owned(),
            Self::NoJobWaits => "no scheduled job waits for another".to_owned(),
            Self::PartitionsHeal => "every partition heals".to_owned(),
        }
    }
}

/// What in a scenario violates an assumption, worded to follow that assumption.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum Breach {
    #[error("{what} {}", shown(*.found))]
    TooLong { what: &'static str, found: Duration },
    #[error("the scenario has this fault: {0}")]
    Fault(Box<FaultSpec>),
    #[error("{percent} % of the messages {what}")]
    Messages { percent: Percent, what: &'static str },
    #[error("{0} % are read-only")]
    ReadOnlyPercent(u32),
    #[error("there are {0}")]
    Clients(usize),
    #[error("{}", if *.0 == Fencing::None { "it does not" } else { "it fences only writes" })]
    Fencing(Fencing),
    #[error("a client holds one lock while it waits for another")]
    SeveralLocks,
    #[error("{0} jobs share a scheduler")]
    SharedScheduler(u32),
    #[error("the lock states no lease")]
    NoLease,
    #[error("clients may stop requesting some lock")]
    NoDemand,
    #[error("a grant may take {}, but the progress bound is {}", shown(*.needed), shown(*.bound))]
    BoundTooShort { needed: Duration, bound: Duration },
    #[error("waiters time out after {}, before earlier clients finish", shown(*.0))]
    WaitersTimeOut(Duration),
    #[error(
        "the previous holder may retry after {}, but other clients need {} to see that the lock \
         is free",
        shown(*.think),
        shown(*.rest)
    )]
    HolderRetriesFirst { think: Duration, rest: Duration },
    #[error(
        "a server needs {} to handle one request per client, but clients retry after {}",
        shown(*.needed),
        shown(*.repeat)
    )]
    Overload { needed: Duration, repeat: Duration },
    #[error("all messages are lost")]
    AllLost,
}
