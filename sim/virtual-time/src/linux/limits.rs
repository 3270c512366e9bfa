//! Ends a world that is no longer worth its cost.

use super::world::World;
use crate::{Error, NodeId, Time};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// For how many seconds' worth of steps a start may exceed the limit later. RabbitMQ needs that.
const RESERVE_SECONDS: u64 = 4;

/// A node's own limit does not apply for this long after one of its commands has started.
const START_TIME: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct NodeLimit {
    node: NodeId,
    steps_per_second: u64,
    /// When its current second ends, and its steps before that began.
    second_end: Time,
    before: u64,
}

#[derive(Debug, Default)]
pub(super) struct Limits {
    interrupt: Arc<AtomicBool>,
    steps_per_second: Option<u64>,
    /// When the current second ends.
    second_end: Time,
    /// The numbers of steps and of commands before it began.
    before: (u64, usize),
    /// What is left of the reserve of the latest start.
    reserve: u64,
    nodes: Vec<NodeLimit>,
}

impl World {
    /// Makes [`run_until`](Self::run_until) fail with [`Error::Interrupted`] once a flag is set. A
    /// fork does not inherit the flag.
    pub fn interrupt_on(&mut self, flag: Arc<AtomicBool>) {
        self.limits.interrupt = flag;
    }

    /// Makes [`run_until`](Self::run_until) fail if one second takes more [`steps`](Self::steps) than
    /// this, and as many again for each command that starts in it. The latest start also has a
    /// reserve of four times as many, which later seconds can use up. A fork does not inherit the limit.
    pub fn limit_steps_per_second(&mut self, steps: u64) {
        self.limits.steps_per_second = Some(steps);
    }

    /// Makes each call of a node take 5 ms, or ends that. It is for a busy loop that the engine cannot
    /// recognise, because its thread sometimes waits for another.
    pub fn throttle(&mut self, node: NodeId, is_throttled: bool) {
        self.kernel.nodes[node.0].is_throttled = is_throttled;
    }

    /// Makes [`run_until`](Self::run_until) fail if the threads of one node take more steps than this in
    /// one second, except in the second after a command has started there. A fork does not inherit the limit.
    pub fn limit_node_steps_per_second(&mut self, node: NodeId, steps: u64) {
        let limit = NodeLimit { node, steps_per_second: steps, second_end: Time::ZERO, before: 0 };
        self.limits.nodes.push(limit);
    }

    pub(super) fn check_limits(&mut self) -> Result<(), Error> {
        let Self { kernel, limits, .. } = self;
        if locklab_sim::runs_are_stopped() || limits.interrupt.load(Ordering::Relaxed) {
            return Err(Error::Interrupted);
        }
        for limit in &mut limits.nodes {
            let node = &kernel.nodes[limit.node.0];
            if kernel.now >= limit.second_end || kernel.now < node.last_start + START_TIME {
                (limit.second_end, limit.before) =
                    (kernel.now + Duration::from_secs(1), node.steps);
            } else if node.steps - limit.before > limit.steps_per_second {
                return Err(busy_loop(
                    &format!("the threads of {}", node.name),
                    limit.steps_per_second,
                ));
            }
        }
        let Some(most) = limits.steps_per_second else { return Ok(()) };
        if kernel.commands.len() > limits.before.1 {
            limits.reserve = most.saturating_mul(RESERVE_SECONDS);
        }
        if kernel.now >= limits.second_end {
            let excess = (kernel.steps - limits.before.0).saturating_sub(most);
            limits.reserve = limits.reserve.saturating_sub(excess);
            limits.second_end = kernel.now + Duration::from_secs(1);
            limits.before = (kernel.steps, kernel.commands.len());
        }
        let starts = (kernel.commands.len() - limits.before.1) as u64;
        if kernel.steps - limits.before.0
            > most.saturating_mul(1 + starts).saturating_add(limits.reserve)
        {
            return Err(busy_loop("threads", most));
        }
        Ok(())
    }
}

fn busy_loop(threads: &str, steps: u64) -> Error {
    let why = format!("{threads} had over {steps} turns in one second, as in a busy loop");
    Error::io("continue")(io::Error::other(why))
}
