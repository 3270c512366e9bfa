//! The log of system calls, for finding where two runs diverge.

use crate::NodeId;
use locklab_contract::time::Time;
use std::fmt;

/// One completed system call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Call {
    /// When it returned.
    pub time: Time,
    /// The caller's node.
    pub node: NodeId,
    /// The calling thread, by the id that guests see.
    pub thread: u32,
    /// The name of the call.
    pub name: &'static str,
    /// Its result, or the negated errno. A call that succeeded without the host shows 0.
    pub result: i64,
    /// The bytes that it sent or printed, or the path that it opened.
    pub data: Vec<u8>,
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_from(0, f)
    }
}

impl Call {
    /// Shows the call with a part of its data that begins at `start`.
    fn write_from(&self, start: usize, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN: usize = 120;
        let Self { time, node, thread, name, result, data } = self;
        let (seconds, nanos) = (time.0 / 1_000_000_000, time.0 % 1_000_000_000);
        write!(f, "{seconds}.{nanos:09}s node {} thread {thread}: {name}(", node.0)?;
        if !data.is_empty() {
            let end = data.len().min(start + SHOWN);
            let dots = |omitted| if omitted { "..." } else { "" };
            let text = data[start.min(end)..end].escape_ascii();
            write!(f, "{}\"{text}\"{}", dots(start > 0), dots(end < data.len()))?;
        }
        write!(f, ") = {result}")
    }
}

/// The first position at which two call logs differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// The number of equal calls before it.
    pub position: usize,
    /// The call in the first log, unless that has ended.
    pub first: Option<Call>,
    /// The call in the second log, unless that has ended.
    pub second: Option<Call>,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const CONTEXT: usize = 40;
        let equal_bytes = match (&self.first, &self.second) {
            (Some(a), Some(b)) if a.data != b.data => {
                a.data.iter().zip(&b.data).take_while(|(a, b)| a == b).count()
            }
            _ => 0,
        };
        write!(f, "the runs differ at system call {}:", self.position + 1)?;
        for (run, call) in [("first run: ", &self.first), ("second run:", &self.second)] {
            write!(f, "\n  {run} ")?;
            match call {
                Some(call) => call.write_from(equal_bytes.saturating_sub(CONTEXT), f)?,
                None => write!(f, "no further call")?,
            }
        }
        Ok(())
    }
}

/// Finds the first position at which two logs differ.
pub fn first_difference(a: &[Call], b: &[Call]) -> Option<Difference> {
    let position = (0..a.len().max(b.len())).find(|&index| a.get(index) != b.get(index))?;
    Some(Difference { position, first: a.get(position).cloned(), second: b.get(position).cloned() })
}
