//! Turns trace events into draft story lines.

use super::fold::{Folded, StoryLines};
use super::programs::ShownOutput;
use super::run_state::RunState;
use super::{LineKind, StoryDetail, StoryLine};
use locklab_contract::contract::{Event, Guarantee, Observation};
use locklab_contract::id::{ClientId, LockId, NodeId};
use locklab_contract::time::Time;
use locklab_core::spec::Verdict;
use locklab_sim::RunOutcome;
use locklab_sim::outcome::{Hits, TraceEvent};
use locklab_sim::trace::{STDERR_PREFIX, is_wire_message};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;
use std::time::Duration;

/// The shortest wait or age that a story mentions.
pub(super) const MIN_REPORTED_WAIT: Duration = Duration::from_secs(1);

/// The number of occurrences of each kind of consequence that are always printed in full.
const TOLD: u32 = 1;

/// The number of lost messages per critical section that get a line. The others are only counted.
pub(super) const LOST_TOLD: usize = 2;

/// A line that may be printed.
#[derive(Debug)]
pub(super) struct DraftLine {
    pub(super) line: StoryLine,
    pub(super) weight: Importance,
    pub(super) section: Option<usize>,
    /// Other critical sections that are needed to understand it.
    pub(super) beside: Vec<usize>,
    /// The consequences that it reports.
    kinds: Vec<Consequence>,
    /// True if its section ends with it.
    pub(super) ends: bool,
    /// The later event that its text depends on.
    pub(super) awaits: Option<Awaited>,
    /// The lines that were omitted just before it.
    pub(super) folded: Folded,
}

/// Something that happens later and changes the text of a draft.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Awaited {
    /// The response to a release of this lock.
    Release(LockId),
    /// The last lost message of its critical section.
    LostMessages,
}

impl DraftLine {
    pub(super) fn new(line: StoryLine, weight: Importance, section: Option<usize>) -> Self {
        let (beside, folded) = (Vec::new(), Folded::default());
        Self { line, weight, section, beside, kinds: Vec::new(), ends: false, awaits: None, folded }
    }

    /// Adds the line to the summary of omitted lines.
    pub(super) fn fold_into(&self, folded: &mut Folded, sections: &StorySections) {
        let Some(section) = self.section else { return };
        if !sections.told.contains(&section) {
            folded.add_anomalies(self.line.at, &self.kinds);
        }
        if self.ends {
            let client = sections.clients.get(&section).copied();
            folded.add_section(client, self.line.at);
        }
    }

    /// The memory that it takes, in bytes.
    pub(super) fn size(&self) -> usize {
        size_of::<Self>() + self.line.text.capacity()
    }
}

/// The condition under which a draft is printed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Importance {
    /// It is always printed.
    Always,
    /// It is printed if its critical section is eventful.
    Section,
    /// It is printed only with [`StoryDetail::Everything`].
    Trifle,
}

/// An abnormal event that makes a critical section eventful.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Consequence {
    Overlap,
    AccountOverlap,
    LeaseEnds,
    LeaseIdles,
    AccountForgets,
    FreedByAnother,
    Lost,
    UnknownOutcome,
    ReleaseFails,
    TokenRepeats,
    NotTheOwner,
    StaleRefused,
    StaleApplied,
    Overwrites,
    AfterLoss,
    SlowRelease,
    Late,
    Deadlock,
    SlotMoves,
}

impl Consequence {
    /// Names it in the summary of omitted sections, as a noun and the words that follow the noun.
    /// Returns `None` if it follows from another consequence.
    pub(super) fn summary(self) -> Option<(&'static str, &'static str)> {
        Some(match self {
            Self::Overlap => ("mutual-exclusion violation", ""),
            Self::AccountOverlap => ("conflict", " between recorded owners"),
            Self::LeaseEnds | Self::LeaseIdles => ("expired or revoked grant", ""),
            Self::AccountForgets => ("grant", " that the servers forgot"),
            Self::FreedByAnother => ("release", " of another client's lock"),
            Self::Lost => ("lock", " given up as lost"),
            Self::UnknownOutcome => ("operation", " with an unknown outcome"),
            Self::ReleaseFails => ("failed release", ""),
            Self::TokenRepeats => ("repeated or out-of-order token", ""),
            Self::NotTheOwner => ("grant", " that the servers did not have on record"),
            Self::StaleRefused => ("stale token", " that the storage rejected"),
            Self::StaleApplied => ("stale token", " that the storage accepted"),
            Self::Overwrites => ("lost update", ""),
            Self::AfterLoss => return None,
            Self::SlowRelease => ("slow release", ""),
            Self::Late => ("message", " delayed by 1 s or more"),
            Self::Deadlock => ("deadlock", ""),
            Self::SlotMoves => ("shard transfer", ""),
        })
    }

    /// Returns true if later events depend on it, because it changes a lock's holder, the token in
    /// use, or the data. A printed section must include all of these, or its other lines would be
    /// unexplained.
    fn is_a_change(self) -> bool {
        match self {
            Self::Overlap
            | Self::TokenRepeats
            | Self::NotTheOwner
            | Self::AfterLoss
            | Self::StaleApplied
            | Self::Overwrites => true,
            Self::AccountOverlap
            | Self::SlotMoves
            | Self::LeaseEnds
            | Self::LeaseIdles
            | Self::AccountForgets
            | Self::FreedByAnother
            | Self::Lost
            | Self::UnknownOutcome
            | Self::ReleaseFails
            | Self::StaleRefused
            | Self::SlowRelease
            | Self::Late
            | Self::Deadlock => false,
        }
    }
}

/// The lost messages of a critical section.
#[derive(Debug, Default)]
pub(super) struct LostMessages {
    pub(super) count: usize,
    /// When the last of them was sent.
    pub(super) last: Time,
    /// True if a draft exists for the count of those that have no line.
    pub(super) counted: bool,
}

/// The critical sections of a run, and which of them are printed.
#[derive(Debug, Default)]
pub(super) struct StorySections {
    /// The number of sections that have begun.
    begun: usize,
    /// The client of each section, by section number.
    pub(super) clients: BTreeMap<usize, ClientId>,
    /// The eventful sections, which are printed.
    pub(super) told: BTreeSet<usize>,
}

/// Consumes a trace and drafts story lines.
pub(super) struct StoryWriter<'a> {
    pub(super) state: RunState,
    pub(super) hits: &'a [Hits],
    verdicts: &'a BTreeMap<Guarantee, Verdict>,
    /// The lost messages of each critical section.
    pub(super) lost: BTreeMap<usize, LostMessages>,
    pub(super) shown_output: ShownOutput,
    pub(super) detail: StoryDetail,
    /// The period that the story covers.
    pub(super) within: RangeInclusive<Time>,
    pub(super) end: Time,
    /// The violations that have no line yet.
    pub(super) breaks: VecDeque<(Time, String)>,
    /// The time of a `progress` violation whose cause has not been added yet.
    pub(super) unexplained_stall: Option<Time>,
    /// The lines that are not decided yet.
    pub(super) drafts: Vec<DraftLine>,
    /// The memory that the drafts take, in bytes.
    pub(super) size: usize,
    /// The lines that were omitted after the last draft.
    pub(super) folded: Folded,
    pub(super) lines: StoryLines<'a>,
    pub(super) sections: StorySections,
    consequences: BTreeMap<Consequence, u32>,
    /// The consequences of each section so far.
    pub(super) came: BTreeSet<(Option<usize>, Consequence)>,
}

impl<'a> StoryWriter<'a> {
    /// Creates a writer for a run with this outcome, at this level of detail and for this period.
    pub(super) fn new(
        outcome: &'a RunOutcome,
        detail: StoryDetail,
        within: RangeInclusive<Time>,
        tell: &'a mut dyn FnMut(StoryLine),
    ) -> Self {
        Self {
            state: RunState::default(),
            hits: &outcome.hits,
            verdicts: &outcome.verdicts,

            lost: BTreeMap::new(),
            shown_output: ShownOutput::default(),
            detail,
            within,
            end: outcome.end,
            breaks: breaks(outcome),
            unexplained_stall: match outcome.verdicts.get(&Guarantee::Progress) {
                Some(Verdict::Broken { at, .. }) => Some(*at),
                _ => None,
            },
            drafts: Vec::new(),
            size: 0,
            folded: Folded::default(),
            lines: StoryLines::new(tell),
            sections: StorySections::default(),
            consequences: BTreeMap::new(),
            came: BTreeSet::new(),
        }
    }

    /// Processes the next event of the trace.
    pub(super) fn observe(&mut self, at: Time, what: &TraceEvent) {
        self.explain_stall(at);
        self.settle(at);
        match what {
            TraceEvent::Seen(seen) => self.seen(at, seen),
            TraceEvent::Sent { from, to, message, fate } => {
                self.sent(at, *from, *to, message, *fate);
            }
            TraceEvent::Delivered { from, to, message, sent } if is_wire_message(message) => {
                self.wire_message(at, *from, *to, message, *sent);
            }
            TraceEvent::Delivered { from, to, message, sent } => {
                self.delivered(at, *from, *to, message, *sent);
            }
            TraceEvent::Fired { node, timer } if timer.starts_with(STDERR_PREFIX) => {
                self.stderr(at, *node, timer);
            }
            TraceEvent::Fired { node, timer } => {
                self.minor_line(at, *node, || format!("timer fires: {timer}"));
            }
            TraceEvent::Lead { leaders } => self.lead(at, leaders),
            TraceEvent::FaultBegins { nodes, what, is_panic: true, .. } => {
                self.always(at, nodes.first().copied(), what.clone(), LineKind::Fault);
            }
            TraceEvent::FaultBegins { fault, nodes, what, .. } => {
                self.fault_begins(at, *fault, nodes, what);
            }
            TraceEvent::FaultEnds { fault } => self.fault_ends(at, *fault),
        }
    }

    fn seen(&mut self, at: Time, seen: &Observation) {
        match (&seen.event, seen.node) {
            (Event::Lock(event), NodeId::Client(client)) => self.lock_event(at, client, *event),
            (Event::Work(event), NodeId::Client(client)) => self.works(at, client, *event),
            (Event::Lease(event), node) => self.leases(at, node, *event),
            (Event::Owners { lock, owners }, node) => self.owned(at, node, *lock, owners),
            (Event::Modes { lock, owners }, NodeId::Client(_)) => {
                self.peer_lists(at, seen.node, *lock, owners);
            }
            (Event::LeaseEnded { lock, owner }, node) => {
                self.lease_ended(at, node, *lock, *owner);
            }
            (Event::Storage(event), _) => self.stores(at, *event),
            (Event::Queue(circle), NodeId::Client(_)) => self.finds_deadlock(at, seen.node, circle),
            (Event::Host(event), node) => self.hosts(at, node, *event),
            (Event::Slot(event), node) => self.slot_moves(at, node, *event),
            (Event::Milestone(step), node) => self.commit_step(at, node, *step),
            (
                Event::Lock(_)
                | Event::Work(_)
                | Event::Queue(_)
                | Event::Doubts(_)
                | Event::Session(_)
                | Event::Modes { .. },
                _,
            ) => {}
        }
    }

    /// Marks the text of the last draft as depending on a later event.
    pub(super) fn await_for_last(&mut self, awaited: Awaited) {
        if let Some(draft) = self.drafts.last_mut() {
            draft.awaits = Some(awaited);
        }
    }

    /// Begins a section of a client.
    pub(super) fn begin_section(&mut self, client: ClientId) -> usize {
        let section = self.sections.begun;
        self.sections.begun += 1;
        self.sections.clients.insert(section, client);
        section
    }

    /// Marks the client's current or most recent critical section as eventful.
    pub(super) fn matters(&mut self, client: ClientId) {
        self.sections.told.extend(self.state.section(client));
    }

    /// Drafts a line that is printed if the client's critical section is eventful.
    pub(super) fn routine(&mut self, at: Time, node: NodeId, client: ClientId, text: String) {
        let section = self.state.section(client);
        let weight = Importance::Section;
        self.draft(at, Some(node), text, LineKind::Event, weight, section);
    }

    /// Marks the last draft as the end of its critical section.
    pub(super) fn end_section(&mut self) {
        if let Some(draft) = self.drafts.last_mut() {
            draft.ends = true;
        }
    }

    /// Drafts a line that is printed only with [`StoryDetail::Everything`].
    pub(super) fn minor_line(&mut self, at: Time, node: NodeId, text: impl FnOnce() -> String) {
        if self.detail == StoryDetail::Everything {
            self.draft(at, Some(node), text(), LineKind::Event, Importance::Trifle, None);
        }
    }

    /// Drafts a line that is always printed.
    pub(super) fn always(&mut self, at: Time, node: Option<NodeId>, text: String, mark: LineKind) {
        self.draft(at, node, text, mark, Importance::Always, None);
    }

    /// Returns true if the guarantee was checked, and had not been violated by this time.
    pub(super) fn still_holds(&self, guarantee: Guarantee, now: Time) -> bool {
        match self.verdicts.get(&guarantee) {
            Some(Verdict::Held) => true,
            Some(Verdict::Broken { at, .. }) => now < *at,
            _ => false,
        }
    }

    /// Returns true if the run does not violate this guarantee until after `now`, if ever.
    pub(super) fn is_unviolated(&self, guarantee: Guarantee, now: Time) -> bool {
        self.still_holds(guarantee, now)
            || matches!(self.verdicts.get(&guarantee), Some(Verdict::NotExercised { .. }))
    }

    /// Drafts a line for consequences that involve these clients' critical sections. The first
    /// occurrence of each kind is always printed. Later ones are printed only in eventful sections,
    /// and only once per section unless [later events depend on them](Consequence::is_a_change).
    pub(super) fn consequence(
        &mut self,
        kinds: &[Consequence],
        clients: &[ClientId],
        at: Time,
        node: NodeId,
        text: String,
    ) {
        let sections = clients.iter().map(|client| self.state.section(*client));
        let sections: Vec<Option<usize>> = sections.collect();
        self.consequence_in(kinds, &sections, at, node, text);
    }

    /// Like [`consequence`](Self::consequence), but takes the sections: first the line's own, then
    /// any that are needed to understand it.
    pub(super) fn consequence_in(
        &mut self,
        kinds: &[Consequence],
        sections: &[Option<usize>],
        at: Time,
        node: NodeId,
        text: String,
    ) {
        let section = sections.first().copied().flatten();
        let beside: Vec<usize> = sections.iter().skip(1).copied().flatten().collect();
        let mut new = false;
        let mut again = !kinds.is_empty();
        for kind in kinds {
            let told = self.consequences.entry(*kind).or_default();
            *told += 1;
            new |= *told <= TOLD;
            again &= !self.came.insert((section, *kind));
        }
        let mark = if kinds.is_empty() { LineKind::Event } else { LineKind::Consequence };
        let weight = match (new, again) {
            (true, _) => Importance::Always,
            (false, true) if !kinds.iter().any(|kind| kind.is_a_change()) => Importance::Trifle,
            (false, _) => Importance::Section,
        };
        if new {
            self.sections.told.extend(section.iter().chain(&beside));
        }
        self.draft(at, Some(node), text, mark, weight, section);
        if let Some(draft) = self.drafts.last_mut() {
            draft.beside = beside;
            draft.kinds = kinds.to_vec();
        }
    }

    pub(super) fn draft(
        &mut self,
        at: Time,
        node: Option<NodeId>,
        text: String,
        mark: LineKind,
        weight: Importance,
        section: Option<usize>,
    ) {
        let draft = DraftLine::new(StoryLine { at, node, text, mark }, weight, section);
        self.size += draft.size();
        let folded = std::mem::take(&mut self.folded);
        self.drafts.push(DraftLine { folded, ..draft });
    }
}

/// The time and text of each violation, in order.
fn breaks(outcome: &RunOutcome) -> VecDeque<(Time, String)> {
    let broken = outcome.verdicts.iter().filter_map(|(guarantee, verdict)| match verdict {
        Verdict::Broken { at, reason, .. } => Some((*at, *guarantee, reason.as_str())),
        Verdict::Held | Verdict::Unknown { .. } | Verdict::NotExercised { .. } => None,
    });
    let mut broken: Vec<(Time, Guarantee, &str)> = broken.collect();
    broken.sort();
    let line = |(at, guarantee, reason)| (at, violation_prefix(guarantee, at) + reason);
    broken.into_iter().map(line).collect()
}

/// The start of a violation's line. A stall coincides with no event, so its line has the time.
pub(super) fn violation_prefix(guarantee: Guarantee, at: Time) -> String {
    match guarantee {
        Guarantee::Progress => format!("{guarantee} violated at {at}: "),
        _ => format!("{guarantee} violated: "),
    }
}
