//! Turns trace events into draft story lines.

use super::fold::{Folded, StoryLines};
use super::programs::ShownOutput;
use super::run_state::RunState;
use super::{LineKind, StoryDetail, StoryLine};
use locklab_protocols::contract::{Event, Guarantee, Observation};
use locklab_protocols::id::{ClientId, LockId, NodeId};
use locklab_protocols::spec::Verdict;
use locklab_protocols::time::Time;
use locklab_sim::RunOutcome;
use locklab_sim::outcome::{Bites, TraceEvent};
use locklab_sim::trace::{STDERR_PREFIX, is_wire_message};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;
use std::time::Duration;

/// The shortest time that is worth a word.
pub(super) const WORTH_A_WORD: Duration = Duration::from_secs(1);

/// The number of times that the same consequence is told in full for its own sake.
const TOLD: u32 = 1;

/// The number of lost messages of one section that are told; the others are counted.
pub(super) const LOST_TOLD: usize = 2;

/// A line that may be told.
#[derive(Debug)]
pub(super) struct DraftLine {
    pub(super) line: StoryLine,
    pub(super) weight: Importance,
    pub(super) section: Option<usize>,
    /// Other sections, without which it cannot be understood.
    pub(super) beside: Vec<usize>,
    /// The consequences that it reports.
    kinds: Vec<Consequence>,
    /// True if its section ends with it.
    pub(super) ends: bool,
    /// The later event that its text depends on.
    pub(super) awaits: Option<Awaited>,
    /// The lines that were left out right before it.
    pub(super) folded: Folded,
}

/// Something that happens later and changes the text of a draft.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Awaited {
    /// The answer to a release of this lock.
    Release(LockId),
    /// The last message of its section that does not get through.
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

/// The condition under which a draft is told.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Importance {
    /// Always.
    Always,
    /// If something came of its section.
    Section,
    /// Only to those who want to hear everything.
    Trifle,
}

/// A consequence of a section that a reader should know.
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

    /// Returns true if what happens after it rests on it: a lock has a holder, a token is in use,
    /// data are others. A section that is told has all of these, or its other lines come from
    /// nowhere.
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

/// The messages of a section that did not get through.
#[derive(Debug, Default)]
pub(super) struct LostMessages {
    pub(super) count: usize,
    /// The moment at which the last of them was sent.
    pub(super) last: Time,
    /// True if there is a draft that counts those that are not told one by one.
    pub(super) counted: bool,
}

/// The sections of a run, and which of them are told.
#[derive(Debug, Default)]
pub(super) struct StorySections {
    /// The number of sections that have begun.
    begun: usize,
    /// The clients of the sections, by their numbers.
    pub(super) clients: BTreeMap<usize, ClientId>,
    /// Those from which something came.
    pub(super) told: BTreeSet<usize>,
}

/// Hears a trace and drafts lines.
pub(super) struct StoryWriter<'a> {
    pub(super) state: RunState,
    pub(super) bites: &'a [Bites],
    verdicts: &'a BTreeMap<Guarantee, Verdict>,
    /// The messages of each section that did not get through.
    pub(super) lost: BTreeMap<usize, LostMessages>,
    pub(super) shown_output: ShownOutput,
    pub(super) detail: StoryDetail,
    /// The time of which it tells.
    pub(super) within: RangeInclusive<Time>,
    pub(super) end: Time,
    /// The breaks that are not told yet.
    pub(super) breaks: VecDeque<(Time, String)>,
    /// The time of a `progress` violation whose cause has not been added yet.
    pub(super) unexplained_stall: Option<Time>,
    /// The lines that are not decided yet.
    pub(super) drafts: Vec<DraftLine>,
    /// The memory that the drafts take, in bytes.
    pub(super) size: usize,
    /// The lines that were left out behind the last draft.
    pub(super) folded: Folded,
    pub(super) lines: StoryLines<'a>,
    pub(super) sections: StorySections,
    consequences: BTreeMap<Consequence, u32>,
    /// The consequences of each section so far.
    pub(super) came: BTreeSet<(Option<usize>, Consequence)>,
}

impl<'a> StoryWriter<'a> {
    /// Tells of a run with this outcome, in this detail, what happens within this time.
    pub(super) fn new(
        outcome: &'a RunOutcome,
        (detail, within): (StoryDetail, RangeInclusive<Time>),
        tell: &'a mut dyn FnMut(StoryLine),
    ) -> Self {
        Self {
            state: RunState::default(),
            bites: &outcome.bites,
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

    /// Takes the next happening of the trace.
    pub(super) fn hear(&mut self, at: Time, what: &TraceEvent) {
        self.explain_stall(at);
        self.settle(at);
        match what {
            TraceEvent::Seen(seen) => self.seen(at, seen),
            TraceEvent::Sent { from, to, message, fate } => {
                self.sent(at, *from, *to, message, *fate);
            }
            TraceEvent::Delivered { from, to, message, sent } if is_wire_message(message) => {
                self.wire_message(at, (*from, *to), message, *sent);
            }
            TraceEvent::Delivered { from, to, message, sent } => {
                self.delivered(at, *from, *to, message, *sent);
            }
            TraceEvent::Fired { node, timer } if timer.starts_with(STDERR_PREFIX) => {
                self.stderr(at, *node, timer);
            }
            TraceEvent::Fired { node, timer } => {
                self.trifle(at, *node, || format!("timer fires: {timer}"));
            }
            TraceEvent::Lead { leaders } => self.lead(at, leaders),
            TraceEvent::FaultBegins { fault, nodes, what } => {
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

    /// The text of the last draft depends on this.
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

    /// Something came of the section in which this client is or last was.
    pub(super) fn matters(&mut self, client: ClientId) {
        self.sections.told.extend(self.state.section(client));
    }

    /// A line that is told if something comes of the client's section.
    pub(super) fn routine(&mut self, at: Time, node: NodeId, client: ClientId, text: String) {
        let section = self.state.section(client);
        let weight = Importance::Section;
        self.draft(at, Some(node), text, LineKind::Event, weight, section);
    }

    /// The section in which this client is ends with the last draft.
    pub(super) fn end_section(&mut self) {
        if let Some(draft) = self.drafts.last_mut() {
            draft.ends = true;
        }
    }

    /// A line for those who want to hear everything.
    pub(super) fn trifle(&mut self, at: Time, node: NodeId, text: impl FnOnce() -> String) {
        if self.detail == StoryDetail::Everything {
            self.draft(at, Some(node), text(), LineKind::Event, Importance::Trifle, None);
        }
    }

    /// A line that is always told.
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

    /// Something came of the sections of these clients: told in full the first few times, then
    /// only where something new comes of the section, and there once.
    pub(super) fn consequence(
        &mut self,
        kinds: &[Consequence],
        clients: &[ClientId],
        (at, node): (Time, NodeId),
        text: String,
    ) {
        let sections = clients.iter().map(|client| self.state.section(*client));
        let sections: Vec<Option<usize>> = sections.collect();
        self.consequence_in(kinds, &sections, (at, node), text);
    }

    /// The same of these sections: its own, and others that it cannot be understood without.
    pub(super) fn consequence_in(
        &mut self,
        kinds: &[Consequence],
        sections: &[Option<usize>],
        (at, node): (Time, NodeId),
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
        Verdict::Broken { at, reason } => Some((*at, *guarantee, reason.as_str())),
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
