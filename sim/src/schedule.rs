//! Schedules: a run's random decisions, recorded explicitly.
//!
//! A seed reproduces a run only while the code consumes random numbers in the same way. A schedule
//! records each decision by meaning instead: the third message from `c1` to `s1` arrives after 4
//! ms; the second random wait of `c2` lasts 130 ms. A run [replayed](crate::replay) from a schedule
//! is therefore unaffected by changes to sampling elsewhere.
//!
//! A schedule may be partial. Missing decisions get deterministic defaults:
//!
//! - A message arrives after the link's minimum delay (or its typical delay if it has no minimum),
//!   and is not lost or duplicated unless all messages are.
//! - An application takes its first choice.
//! - A resumed node handles due timers before queued messages.
//! - A server processes a message in the minimum (or typical) service time.
//! - A timer uses the minimum of its range plus a fixed offset per node. Without the offset, nodes
//!   that rely on random timeouts, such as election candidates, would collide forever.
//!
//! A shrunk schedule is therefore short, often empty, and shows which random decisions a failure
//! depends on.

use locklab_contract::id::NodeId;
use locklab_contract::text::duration;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// The random decisions of a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(try_from = "Form", into = "Form")]
pub struct Schedule {
    /// The delays of each message: none if it is lost, two if it is duplicated. The key is the
    /// sender, the receiver and the message's number on that link, starting at 1.
    pub messages: BTreeMap<(NodeId, NodeId, u32), Vec<Duration>>,
    /// The duration of each timer that was armed with a range, by node and number (from 1).
    pub timers: BTreeMap<(NodeId, u32), Duration>,
    /// The result of each random choice, by node and number (from 1).
    pub draws: BTreeMap<(NodeId, u32), u32>,
    /// How many queued messages a resumed node handles before a due timer, by node and number (from
    /// 1). Only timers that compete with queued messages are numbered.
    pub ahead: BTreeMap<(NodeId, u32), u32>,
    /// The service time of each message, if it is random, by server and number (from 1).
    pub services: BTreeMap<(NodeId, u32), Duration>,
}

impl Schedule {
    /// Returns the number of recorded decisions.
    pub fn len(&self) -> usize {
        let choices = self.draws.len() + self.ahead.len();
        self.messages.len() + self.timers.len() + choices + self.services.len()
    }

    /// Returns true if every decision takes its default.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The form of a schedule in a file: a list for each kind of decision, in order.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Form {
    messages: Vec<Message>,
    timers: Vec<Timer>,
    draws: Vec<Draw>,
    /// Absent from schedules in which timers always go first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ahead: Vec<Ahead>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    services: Vec<Service>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Message {
    from: NodeId,
    to: NodeId,
    nth: u32,
    arrives: Vec<Arrival>,
}

#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct Arrival(#[serde(with = "duration")] Duration);

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Timer {
    node: NodeId,
    nth: u32,
    #[serde(with = "duration")]
    after: Duration,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Draw {
    node: NodeId,
    nth: u32,
    drawn: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Ahead {
    node: NodeId,
    nth: u32,
    messages: u32,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Service {
    node: NodeId,
    nth: u32,
    #[serde(with = "duration")]
    takes: Duration,
}

impl From<Schedule> for Form {
    fn from(schedule: Schedule) -> Self {
        let messages = schedule.messages.into_iter().map(|((from, to, nth), arrives)| {
            let arrives = arrives.into_iter().map(Arrival).collect();
            Message { from, to, nth, arrives }
        });
        let timers = schedule.timers.into_iter();
        let draws = schedule.draws.into_iter();
        let ahead = schedule.ahead.into_iter();
        let services = schedule.services.into_iter();
        Self {
            messages: messages.collect(),
            timers: timers.map(|((node, nth), after)| Timer { node, nth, after }).collect(),
            draws: draws.map(|((node, nth), drawn)| Draw { node, nth, drawn }).collect(),
            ahead: ahead.map(|((node, nth), messages)| Ahead { node, nth, messages }).collect(),
            services: services.map(|((node, nth), takes)| Service { node, nth, takes }).collect(),
        }
    }
}

impl TryFrom<Form> for Schedule {
    type Error = String;

    fn try_from(form: Form) -> Result<Self, String> {
        let mut schedule = Self::default();
        for Message { from, to, nth, arrives } in form.messages {
            if arrives.len() > 2 {
                let times = arrives.len();
                return Err(format!(
                    "message {nth} from {from} to {to} arrives {times} times; the maximum is 2"
                ));
            }
            let arrives = arrives.into_iter().map(|Arrival(after)| after).collect();
            if schedule.messages.insert((from, to, nth), arrives).is_some() {
                return Err(format!("message {nth} from {from} to {to} is listed twice"));
            }
        }
        for Timer { node, nth, after } in form.timers {
            if schedule.timers.insert((node, nth), after).is_some() {
                return Err(format!("timer {nth} of {node} is listed twice"));
            }
        }
        for Draw { node, nth, drawn } in form.draws {
            if schedule.draws.insert((node, nth), drawn).is_some() {
                return Err(format!("random choice {nth} of {node} is listed twice"));
            }
        }
        for Ahead { node, nth, messages } in form.ahead {
            if schedule.ahead.insert((node, nth), messages).is_some() {
                return Err(format!(
                    "the messages ahead of timer {nth} of {node} are listed twice"
                ));
            }
        }
        for Service { node, nth, takes } in form.services {
            if schedule.services.insert((node, nth), takes).is_some() {
                return Err(format!("message {nth} that {node} serves is listed twice"));
            }
        }
        Ok(schedule)
    }
}
