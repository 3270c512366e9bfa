//! Builds lanes, arrows, bars and bands from a stream of events.

use super::drafts::{ArrowDraft, BandDraft, EndingDraft, Lanes, LeaderDraft, Span, TokenDraft};
use super::moments::Moments;
use super::{ArrowFate, Diagram};
use locklab_contract::contract::{
    Event, HostEvent, LeaseEvent, LockEvent, Observation, StorageEvent, WorkEvent,
};
use locklab_contract::id::{ClientId, LockId, NodeId, Owner, ServerId, Token};
use locklab_contract::time::Time;
use locklab_scenarios::story::message_label;
use locklab_sim::outcome::{Fate, Hits, TraceEvent};
use locklab_sim::trace::is_wire_message;
use std::collections::{BTreeMap, BTreeSet};

/// Follows a run and draws it. Lanes are nodes until the end, when they get their places.
#[derive(Debug, Default)]
pub(super) struct DiagramBuilder {
    /// Where the run is long, the moments that are shown; what happens at others is not kept.
    moments: Option<Moments>,
    nodes: BTreeSet<NodeId>,
    messages: Vec<ArrowDraft>,
    /// The number of messages between the first and the last moment that are not kept.
    messages_left_out: usize,
    /// Messages that are on their way, by link and moment of sending.
    flying: BTreeMap<(NodeId, NodeId, Time), Vec<usize>>,
    beliefs: Vec<Span>,
    believes: BTreeMap<(ClientId, LockId), Belief>,
    accounts: Vec<Span>,
    owns: BTreeMap<(LockId, Owner), Time>,
    /// Owners whose lease was ended or given back in the step that is being told.
    ended: BTreeMap<(LockId, Owner), &'static str>,
    bands: Vec<BandDraft>,
    standing: BTreeMap<NodeId, (Time, &'static str)>,
    /// The faults that are drawn where their nodes report them, and not as bands of their own.
    reported_by_nodes: BTreeSet<usize>,
    faults: BTreeMap<usize, Vec<(Time, Vec<NodeId>, String)>>,
    tokens: Vec<TokenDraft>,
    /// Since when each server leads that does.
    leads: BTreeMap<ServerId, Time>,
    led: Vec<LeaderDraft>,
    /// Those that led when they died, until it is told that others lead.
    fallen: BTreeSet<ServerId>,
    endings: Vec<EndingDraft>,
}

#[derive(Debug)]
struct Belief {
    since: Time,
    depth: u32,
    token: Option<Token>,
}

impl DiagramBuilder {
    /// The diagram of a run with these faults, in the order of its plan: all of it, or what happens
    /// around these moments.
    pub(super) fn new(faults: &[Hits], moments: Option<Moments>) -> Self {
        let faults = faults.iter().enumerate().filter(|(_, fault)| fault.is_reported_by_nodes());
        let reported_by_nodes = faults.map(|(number, _)| number).collect();
        Self { moments, reported_by_nodes, ..Self::default() }
    }

    /// Returns true if something is shown that lasts for this time.
    fn shows(&self, from: Time, to: Time) -> bool {
        self.moments.as_ref().is_none_or(|moments| moments.show(from, to))
    }

    /// Takes the next happening.
    pub(super) fn observe(&mut self, at: Time, what: &TraceEvent) {
        match what {
            TraceEvent::Seen(seen) => self.seen(at, seen),
            TraceEvent::Sent { from, to, .. } if !self.shows(at, at) => {
                self.nodes.extend([*from, *to]);
                let counts = self.moments.as_ref().is_some_and(|moments| moments.are_around(at));
                self.messages_left_out += usize::from(counts);
            }
            TraceEvent::Sent { from, to, message, fate } => {
                let position = self.messages.len();
                let fate = match fate {
                    Fate::Arrives(_) | Fate::Held => ArrowFate::Undelivered,
                    Fate::Lost => ArrowFate::Lost,
                    Fate::Cut => ArrowFate::Cut,
                };
                if fate == ArrowFate::Undelivered {
                    self.flying.entry((*from, *to, at)).or_default().push(position);
                }
                self.message(*from, *to, at, None, fate, message);
            }
            TraceEvent::Delivered { from, to, message, sent } => {
                self.delivered(at, *from, *to, *sent, message);
            }
            TraceEvent::Fired { node, .. } => {
                self.nodes.insert(*node);
            }
            TraceEvent::Lead { leaders } => self.lead(at, leaders),
            TraceEvent::FaultBegins { fault, .. } if self.reported_by_nodes.contains(fault) => {}
            TraceEvent::FaultBegins { fault, nodes, what, .. } => {
                let begun = (at, nodes.clone(), what.clone());
                self.faults.entry(*fault).or_default().push(begun);
            }
            TraceEvent::FaultEnds { fault } => {
                let begun = self.faults.get_mut(fault).and_then(Vec::pop);
                if let Some((from, nodes, text)) = begun {
                    self.band(nodes, "fault", from, at, text);
                }
            }
        }
    }

    /// Other servers lead than before.
    fn lead(&mut self, at: Time, leaders: &[ServerId]) {
        self.fallen.clear();
        let gone: Vec<ServerId> =
            self.leads.keys().copied().filter(|known| !leaders.contains(known)).collect();
        for server in gone {
            self.leads_no_more(at, server);
        }
        for server in leaders {
            self.leads.entry(*server).or_insert(at);
        }
    }

    /// Returns true if this server led until now.
    fn leads_no_more(&mut self, at: Time, server: ServerId) -> bool {
        let since = self.leads.remove(&server);
        if let Some(from) = since.filter(|from| self.shows(*from, at)) {
            self.led.push((server, from, at));
        }
        since.is_some()
    }

    fn delivered(&mut self, at: Time, from: NodeId, to: NodeId, sent: Time, message: &str) {
        if !self.shows(sent, at) {
            return;
        }
        let (text, messages) = (message_label(message), &self.messages);
        let flying = self.flying.get_mut(&(from, to, sent)).and_then(|flying| {
            let found = flying.iter().position(|sketch| messages[*sketch].text == text)?;
            Some(flying.remove(found))
        });
        match flying {
            Some(position) => {
                let sketch = &mut self.messages[position];
                (sketch.arrived, sketch.fate) = (Some(at), ArrowFate::Delivered);
            }
            None => {
                // Of what was sent at a moment that is not shown nobody knows if this is a copy.
                let is_copy = self.shows(sent, sent) && !is_wire_message(message);
                let fate = if is_copy { ArrowFate::Copy } else { ArrowFate::Delivered };
                self.message(from, to, sent, Some(at), fate, message);
            }
        }
    }

    fn message(
        &mut self,
        from: NodeId,
        to: NodeId,
        sent: Time,
        arrived: Option<Time>,
        fate: ArrowFate,
        message: &str,
    ) {
        self.nodes.extend([from, to]);
        let text = message_label(message);
        self.messages.push(ArrowDraft { from, to, sent, arrived, fate, text });
    }

    fn band(&mut self, nodes: Vec<NodeId>, kind: &'static str, from: Time, to: Time, text: String) {
        if self.shows(from, to) {
            self.bands.push(BandDraft { nodes, kind, from, to, text });
        }
    }

    fn seen(&mut self, at: Time, seen: &Observation) {
        self.nodes.insert(seen.node);
        match (&seen.event, seen.node) {
            (Event::Lock(event), NodeId::Client(client)) => self.told(at, client, *event),
            (Event::Work(WorkEvent::Releases { lock }), NodeId::Client(client)) => {
                self.believes_less(at, client, *lock, 1, "released");
            }
            (Event::Lease(event), _) => self.leases(*event),
            (Event::LeaseEnded { lock, owner }, _) => {
                // The account may have dropped the owner before this is told.
                self.ended.insert((*lock, *owner), "expired");
                if self.shows(at, at) {
                    self.endings.push((seen.node, at, owner.client, *lock));
                }
                let told = self.accounts.iter_mut().rev();
                let same = |span: &&mut Span| span.to == at && span.client == owner.client;
                if let Some(span) = told.take_while(|span| span.to == at).find(same) {
                    span.end = "expired";
                }
            }
            (Event::Owners { lock, owners }, _) => self.owned(at, *lock, owners),
            (Event::Storage(event), _) => self.stored(at, *event),
            (Event::Host(event), node) => self.hosted(at, node, *event),
            // Only clients have beliefs, and of their work only a release ends one.
            (Event::Lock(_), NodeId::Server(_) | NodeId::Storage) | (Event::Work(_), _) => {}
            // The story tells these; the picture has no sign for them.
            (
                Event::Milestone(_)
                | Event::Queue(_)
                | Event::Doubts(_)
                | Event::Modes { .. }
                | Event::Slot(_)
                | Event::Session(_),
                _,
            ) => {}
        }
    }

    fn told(&mut self, at: Time, client: ClientId, event: LockEvent) {
        match event {
            LockEvent::Granted { lock, token } => {
                let new = Belief { since: at, depth: 0, token };
                let belief = self.believes.entry((client, lock)).or_insert(new);
                belief.depth += 1;
                self.token((client.into(), at, token, client, "granted"));
            }
            LockEvent::Lost { lock } => {
                self.believes_less(at, client, lock, u32::MAX, "lost");
            }
            LockEvent::Refused { .. }
            | LockEvent::Released { .. }
            | LockEvent::Confirmed { .. } => {}
        }
    }

    fn believes_less(
        &mut self,
        at: Time,
        client: ClientId,
        lock: LockId,
        grants: u32,
        end: &'static str,
    ) {
        let Some(belief) = self.believes.get_mut(&(client, lock)) else { return };
        belief.depth = belief.depth.saturating_sub(grants);
        if belief.depth == 0 {
            let (from, token) = (belief.since, belief.token);
            self.believes.remove(&(client, lock));
            if self.shows(from, at) {
                self.beliefs.push(Span { client, lock, from, to: at, token, end });
            }
        }
    }

    fn leases(&mut self, event: LeaseEvent) {
        match event {
            LeaseEvent::Released { lock, owner, .. } => {
                self.ended.insert((lock, owner), "released");
            }
            LeaseEvent::Granted { lock, owner, .. } => {
                self.ended.remove(&(lock, owner));
            }
            LeaseEvent::Renewed { .. }
            | LeaseEvent::Expired { .. }
            | LeaseEvent::Replaced { .. } => {}
        }
    }

    fn owned(&mut self, at: Time, lock: LockId, owners: &[Owner]) {
        let gone = |(known, owner): &&(LockId, Owner)| *known == lock && !owners.contains(owner);
        let gone: Vec<(LockId, Owner)> = self.owns.keys().filter(gone).copied().collect();
        for key in gone {
            let from = self.owns.remove(&key).unwrap_or(at);
            let end = self.ended.remove(&key).unwrap_or("forgotten");
            let client = key.1.client;
            if self.shows(from, at) {
                self.accounts.push(Span { client, lock, from, to: at, token: None, end });
            }
        }
        for owner in owners {
            self.owns.entry((lock, *owner)).or_insert(at);
        }
    }

    fn stored(&mut self, at: Time, event: StorageEvent) {
        let (token, owner, what) = match event {
            StorageEvent::Read { token, owner, .. } => (token, owner, "read"),
            StorageEvent::Written { token, owner, .. } => (token, owner, "written"),
            StorageEvent::Rejected { token, owner, .. } => (Some(token), owner, "refused"),
        };
        self.token((NodeId::Storage, at, token, owner.client, what));
    }

    fn token(&mut self, token: TokenDraft) {
        if self.shows(token.1, token.1) {
            self.tokens.push(token);
        }
    }

    fn hosted(&mut self, at: Time, node: NodeId, event: HostEvent) {
        match event {
            HostEvent::Paused => {
                self.standing.insert(node, (at, "pause"));
            }
            HostEvent::Crashed => {
                self.rises(at, node);
                self.standing.insert(node, (at, "crash"));
                if let NodeId::Server(server) = node
                    && self.leads_no_more(at, server)
                {
                    self.fallen.insert(server);
                }
                if let NodeId::Client(client) = node {
                    let held = self.believes.keys().filter(|(holder, _)| *holder == client);
                    let held: Vec<LockId> = held.map(|(_, lock)| *lock).collect();
                    for lock in held {
                        self.believes_less(at, client, lock, u32::MAX, "crashed");
                    }
                }
            }
            HostEvent::Resumed => self.rises(at, node),
            HostEvent::Started(_) => {
                self.rises(at, node);
                if let NodeId::Server(server) = node
                    && self.fallen.remove(&server)
                {
                    self.leads.insert(server, at);
                }
            }
            HostEvent::FaultStarted | HostEvent::FaultEnded | HostEvent::Healed => {}
        }
    }

    /// A node goes on after a pause, or is back after a crash.
    fn rises(&mut self, at: Time, node: NodeId) {
        let Some((from, kind)) = self.standing.remove(&node) else { return };
        let text = if kind == "pause" { "is paused" } else { "is down" };
        self.band(vec![node], kind, from, at, format!("{node} {text}"));
    }

    /// The diagram of a run that ended, with a story of so many lines.
    pub(super) fn finish(mut self, end: Time, lines: usize) -> Diagram {
        for node in self.standing.keys().copied().collect::<Vec<NodeId>>() {
            self.rises(end, node);
        }
        for (client, lock) in self.believes.keys().copied().collect::<Vec<_>>() {
            self.believes_less(end, client, lock, u32::MAX, "open");
        }
        for ((lock, owner), from) in std::mem::take(&mut self.owns) {
            let (client, token) = (owner.client, None);
            self.accounts.push(Span { client, lock, from, to: end, token, end: "open" });
        }
        for (from, nodes, text) in std::mem::take(&mut self.faults).into_values().flatten() {
            self.band(nodes, "fault", from, end, text);
        }
        self.lead(end, &[]);
        // A server without others leads nobody.
        let servers = self.nodes.iter().filter(|node| matches!(node, NodeId::Server(_)));
        let mut led = if servers.count() > 1 { std::mem::take(&mut self.led) } else { Vec::new() };
        led.sort_by_key(|(server, from, _)| (*from, *server));
        let lanes = Lanes::of(&self.nodes);
        let bars = |spans: &[Span]| spans.iter().map(|span| lanes.bar(span)).collect();
        Diagram {
            from: 0,
            to: end.0,
            run_end: end.0,
            lines: (0, lines),
            lanes: lanes.names(),
            lanes_left_out: 0,
            messages_left_out: self.messages_left_out,
            beliefs: bars(&self.beliefs),
            accounts: bars(&self.accounts),
            messages: self.messages.into_iter().map(|arrow| lanes.arrow(arrow)).collect(),
            bands: self.bands.into_iter().map(|band| lanes.band(band)).collect(),
            tokens: self.tokens.into_iter().map(|token| lanes.token(token)).collect(),
            leaders: led.into_iter().map(|leader| lanes.leader(leader)).collect(),
            endings: self.endings.into_iter().map(|ending| lanes.ending(ending)).collect(),
        }
    }
}
