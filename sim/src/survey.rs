//! Surveys: which kinds of steps a run takes, and when.
//!
//! A survey lets a search aim faults at a lock's internal mechanisms, such as a snapshot transfer or
//! a log truncation, without knowing the lock. Two steps are of the same kind if they agree in:
//!
//! - the class of their node;
//! - the enum variants of their input, and of the messages and events that they produce;
//! - whether they write and sync;
//! - for a server that writes, whether it is a leader, whether its state grew or shrank, and whether
//!   that is then much smaller or larger than the state of another server.
//!
//! Variants and sizes are read from the values' `Hash` implementations, so a lock needs no extra
//! code.

use crate::rng::SimRng;
use crate::world::Explorer;
use locklab_contract::id::NodeId;
use locklab_contract::time::Time;
use std::collections::BTreeMap;
use std::fmt;
use std::hash::Hasher;
use std::ops::{Range, RangeInclusive};

/// The steps in a period of a run, by an opaque number that identifies their kind.
pub type Survey = BTreeMap<u64, StepKind>;

/// The steps of one kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StepKind {
    /// The number of such steps.
    pub count: u64,
    /// One of them, chosen uniformly at random.
    pub sample: Step,
}

/// One step of a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Step {
    /// The time of the step.
    pub at: Time,
    /// The node that took it.
    pub node: NodeId,
    /// The sender, if the input was a message.
    pub from: Option<NodeId>,
    /// The recipient of the last message that the step sent.
    pub to: Option<NodeId>,
    /// Whether the step wrote to the disk.
    pub writes: bool,
}

/// Collects a survey.
pub(crate) struct Surveyor {
    /// Steps outside this period are ignored.
    pub(crate) period: RangeInclusive<Time>,
    /// The time at which the latest delivered message was sent.
    pub(crate) sent: Time,
    /// If set, it receives the steps instead of the survey.
    pub(crate) explorer: Option<Explorer>,
    /// The size of each server's state after its latest write; zero if unknown.
    pub(crate) sizes: Vec<u64>,
    pub(crate) survey: Survey,
    rng: SimRng,
}

impl Surveyor {
    pub(crate) fn new(period: Range<Time>, servers: usize, seed: u64) -> Self {
        let rng = SimRng::new(seed, &("survey", period.start.0));
        let (period, sizes) = (period.start..=period.end, vec![0; servers]);
        Self { period, sent: Time::ZERO, explorer: None, sizes, survey: Survey::new(), rng }
    }

    pub(crate) fn add(&mut self, kind: u64, step: Step) {
        let known = self.survey.entry(kind).or_insert(StepKind { count: 0, sample: step });
        known.count += 1;
        if self.rng.below(known.count) == 0 {
            known.sample = step;
        }
    }
}

/// A hasher that keeps the outermost enum variants and flags of a value and its size, and ignores
/// all numbers. As a formatter, it keeps the letters of a text.
#[derive(Debug, Default)]
pub(crate) struct Shape {
    variants: u64,
    taken: u32,
    /// The number of fields.
    pub(crate) size: u64,
}

impl Shape {
    /// The number of variants and flags that are kept. Later ones are mostly the payload of lists.
    const DEPTH: u32 = 5;

    fn mix(&mut self, value: u8) {
        let mixed = self.variants.rotate_left(5) ^ (u64::from(value) + 1);
        self.variants = mixed.wrapping_mul(0x517c_c1b7_2722_0a95);
    }

    fn variant(&mut self, number: u8) {
        self.size += 1;
        if self.taken < Self::DEPTH {
            self.taken += 1;
            self.mix(number);
        }
    }
}

impl Hasher for Shape {
    fn finish(&self) -> u64 {
        self.variants
    }

    fn write(&mut self, _: &[u8]) {
        self.size += 1;
    }

    /// Receives flags.
    fn write_u8(&mut self, value: u8) {
        self.variant(value.min(1));
    }

    /// Receives enum discriminants.
    fn write_isize(&mut self, value: isize) {
        self.variant(value as u8);
    }
}

impl fmt::Write for Shape {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        text.bytes().filter(u8::is_ascii_alphabetic).for_each(|letter| self.mix(letter));
        Ok(())
    }
}
