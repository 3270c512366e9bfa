//! Runs one node as a process.
//!
//! The process steps its own part of a [`System`], one input at a time, on one thread. It journals
//! each input before any of its effects leave the process, and then applies the effects in order,
//! with a real fsync for each `sync`. After a pause, it handles due timers and queued messages in
//! the order that the scenario specifies, which is random by default.

mod effects;
mod incoming;
mod ready_inputs;

use incoming::mailbox;
use ready_inputs::ReadyInputs;

use super::codec::{disk_of_records, encode_disk, encode_input, record_of_disk};
use super::disk::{DiskError, DiskFile};
use super::frame::{Envelope, FrameError};
use super::journal::{
    ControlMessage, DiskState, EffectStalls, JournalEntry, NodeConfig, hear, say,
};
use super::mailbox::{Inbox, Outgoing, Port};
use locklab_contract::contract::{
    Clock, DecodeError, Erased, Event, Input, Reading, Trigger, Value,
};
use locklab_contract::id::{Incarnation, NodeId};
use locklab_contract::system::{Buffers, System, SystemConfig, SystemEffect, SystemInput, TimerOf};
use locklab_contract::time::Time;
use locklab_real::supervision::clocks::{Epoch, NodeClocks};
use locklab_sim::rng::SimRng;
use locklab_sim::{AfterPause, Plan};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::AsFd;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::mpsc;

/// The reason that a node ended by itself.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// Its disk.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// Its port, or its host.
    #[error("cannot {0}: {1}")]
    Io(&'static str, io::Error),
    /// The content of its disk was written by something else.
    #[error("cannot decode the data file of {0}: {1}")]
    Unreadable(NodeId, DecodeError),
}

/// The number of messages that wait for the node, at most.
const MAILBOX: usize = 1024;

/// No timer is waited for longer than this at a stretch: somebody may set the machine's clock.
const LONGEST_SLEEP: Duration = Duration::from_millis(250);

/// A message for the node.
type IncomingMessage = Envelope<Value>;

/// The file to which the journal goes.
type Journal = Rc<RefCell<File>>;

/// What a node without a host reports to its user.
#[derive(Debug)]
pub enum Notice<'a> {
    /// The lock's server reported an event.
    Event(&'a Event),
    /// The node has rejected incoming frames.
    Rejected {
        /// How many so far.
        count: u64,
        /// Why it rejected the last one.
        reason: &'a FrameError,
    },
    /// Opening the disk file repaired it, as this text describes.
    DiskRecovered(&'a str),
}

/// The receiver of a node's notices.
pub type Notify = Rc<dyn Fn(Notice<'_>)>;

/// Runs a node until its host is gone.
///
/// # Errors
///
/// If its disk, its port or its host fails it.
pub fn run(protocol: Erased, plan: &Plan, config: NodeConfig) -> Result<(), NodeError> {
    on_this_thread(Box::pin(async {
        let setting = SystemConfig {
            protocol,
            clients: plan.clients,
            workload: plan.workload.clone(),
            fencing: plan.fencing,
        };
        LiveNode::new(setting, config, plan.after_pause).await?.run().await
    }))
}

/// Runs a server without a host, until the process is ended. `notify` receives its notices.
pub fn run_interactive(
    protocol: Erased,
    plan: &Plan,
    config: NodeConfig,
    address: SocketAddr,
    peers: Vec<(NodeId, SocketAddr)>,
    notify: Notify,
) -> Result<(), NodeError> {
    on_this_thread(Box::pin(async {
        let setting = SystemConfig {
            protocol,
            clients: plan.clients,
            workload: plan.workload.clone(),
            fencing: plan.fencing,
        };
        // Nobody reads its journal.
        let journal = File::options().write(true).open("/dev/null");
        let journal = journal.map_err(|error| NodeError::Io("journal", error))?;
        let (words, control) = mpsc::unbounded_channel();
        let order = plan.after_pause;
        let mut node =
            LiveNode::open(setting, config, order, journal, control, address, Some(notify)).await?;
        node.obey(ControlMessage::Begin { peers, epoch: Epoch::of_the_machine() })?;
        let done = node.run().await;
        drop(words);
        done
    }))
}

/// Does what a node does on a runtime of this thread. It is built once and not for every protocol.
pub fn on_this_thread(
    node: Pin<Box<dyn Future<Output = Result<(), NodeError>> + '_>>,
) -> Result<(), NodeError> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| NodeError::Io("start", error))?;
    tokio::task::LocalSet::new().block_on(&runtime, node)
}

#[derive(Clone, Copy, Debug)]
struct Armed {
    clock: Clock,
    deadline: Reading,
    /// The order in which timers were armed.
    number: u64,
}

#[derive(Clone, Copy, Debug)]
enum Question {
    Clock(Clock),
    Draw(u32),
}

struct LiveNode {
    id: NodeId,
    run: u64,
    epoch: Epoch,
    setting: SystemConfig<Erased>,
    system: System<Erased>,
    buffers: Buffers<Erased>,
    disk: DiskFile,
    disk_state: DiskState,
    clocks: NodeClocks,
    slow: Duration,
    halts: BTreeSet<Trigger>,
    rng: SimRng,
    journal: Journal,
    control: mpsc::UnboundedReceiver<ControlMessage>,
    inbox: Inbox<IncomingMessage>,
    outgoing: Outgoing<NodeId>,
    ready_inputs: ReadyInputs,
    notify: Option<Notify>,
    timers: BTreeMap<TimerOf<Erased>, Armed>,
    armed: u64,
    /// The moment at which the effects at hand count as applied.
    at: Time,
    pending: VecDeque<SystemEffect<Erased>>,
    questions: VecDeque<Question>,
    /// The things that the effects at hand wait for, as the journal has it.
    waits: EffectStalls,
    halted: bool,
    held_by_disk: bool,
}

impl LiveNode {
    /// Opens a node with a host, and waits until it may go.
    async fn new(
        setting: SystemConfig<Erased>,
        config: NodeConfig,
        order: AfterPause,
    ) -> Result<Self, NodeError> {
        let journal = io::stdout().as_fd().try_clone_to_owned();
        let journal = journal.map_err(|error| NodeError::Io("journal", error))?;
        let (journal, control) = (File::from(journal), listen_to_host());
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let mut node = Self::open(setting, config, order, journal, control, address, None).await?;
        loop {
            let control = node.next_control().await?;
            let go = matches!(control, ControlMessage::Begin { .. });
            node.obey(control)?;
            if go {
                return Ok(node);
            }
        }
    }

    /// Reads the disk and opens the port.
    async fn open(
        setting: SystemConfig<Erased>,
        config: NodeConfig,
        order: AfterPause,
        journal: File,
        control: mpsc::UnboundedReceiver<ControlMessage>,
        address: SocketAddr,
        notify: Option<Notify>,
    ) -> Result<Self, NodeError> {
        let id = config.node;
        let io = |what| move |error| NodeError::Io(what, error);
        let journal = Rc::new(RefCell::new(journal));
        let (mut disk, mut contents) = DiskFile::open(&config.folder.join("disk"))?;
        if let Some(note) = &contents.note {
            if let Some(notify) = &notify {
                notify(Notice::DiskRecovered(note));
            }
            let note = JournalEntry::Note(format!("{id}: {note}"));
            say(&mut *journal.borrow_mut(), &note).map_err(io("journal"))?;
        }
        let mut system = System::new(&setting);
        if setting.workload.aged && config.life == Incarnation(1) {
            // The first life begins with an aged disk, and the file has to know it for the others.
            let aged = record_of_disk(&system.disk(id));
            disk.compact(&aged)?;
            contents.everything = Some(aged);
        }
        let fail = |error| NodeError::Unreadable(id, error);
        let kept = disk_of_records(&setting.protocol, id, contents.everything, contents.changes)
            .map_err(fail)?;
        system.restore(id, kept, config.life);
        let port = Port::open(address, config.transport).await.map_err(io("open its port"))?;
        let address = port.address().map_err(io("open its port"))?;
        say(&mut *journal.borrow_mut(), &JournalEntry::Listening(address))
            .map_err(io("journal"))?;
        let inbox = mailbox(port, &setting, &config, journal.clone(), notify.clone());
        Ok(Self {
            id,
            run: config.run,
            epoch: Epoch::now(),
            setting,
            system,
            buffers: Buffers::default(),
            disk,
            disk_state: config.disk,
            clocks: config.clocks,
            slow: config.slow,
            halts: config.halts,
            rng: SimRng::new(config.seed, &(config.node, config.life)),
            journal,
            control,
            inbox,
            outgoing: Outgoing::new(config.transport),
            ready_inputs: ReadyInputs::new(
                order,
                SimRng::new(config.seed, &("order", id, config.life)),
            ),
            notify,
            timers: BTreeMap::new(),
            armed: 0,
            at: Time::ZERO,
            pending: VecDeque::new(),
            questions: VecDeque::new(),
            waits: EffectStalls::default(),
            halted: false,
            held_by_disk: false,
        })
    }

    async fn next_control(&mut self) -> Result<ControlMessage, NodeError> {
        let gone = || NodeError::Io("read from the host", io::ErrorKind::BrokenPipe.into());
        self.control.recv().await.ok_or_else(gone)
    }

    async fn run(mut self) -> Result<(), NodeError> {
        self.start().await?;
        loop {
            while let Ok(control) = self.control.try_recv() {
                self.obey(control)?;
            }
            if self.halted || self.held_by_disk {
                let control = self.next_control().await?;
                self.obey(control)?;
            } else if let Some(effect) = self.pending.pop_front() {
                self.apply(effect)?;
            } else if let Some(question) = self.questions.pop_front() {
                let answer = self.answer(question);
                self.step(answer, None).await?;
            } else if let Some((input, sent)) = self.next_at_hand().await {
                self.step(input, sent).await?;
            } else {
                self.wait().await?;
            }
        }
    }

    /// Waits for a message, a word of the host, or the next timer. A timer may be due when a message
    /// comes, so it is only laid down here.
    async fn wait(&mut self) -> Result<(), NodeError> {
        let now = self.epoch.moment();
        let times = self.timers.values();
        let next = times.filter_map(|armed| self.clocks.until(armed.clock, armed.deadline, now));
        let sleep = tokio::time::sleep(next.min().unwrap_or(LONGEST_SLEEP).min(LONGEST_SLEEP));
        tokio::select! {
            biased;
            control = self.control.recv() => match control {
                Some(control) => self.obey(control)?,
                None => return Err(NodeError::Io("read from the host", io::ErrorKind::BrokenPipe.into())),
            },
            message = self.inbox.recv() => self.ready_inputs.message = message,
            () = sleep => {}
        }
        Ok(())
    }

    fn obey(&mut self, control: ControlMessage) -> Result<(), NodeError> {
        match control {
            ControlMessage::Begin { peers, epoch } => {
                self.epoch = epoch;
                for (node, address) in peers {
                    self.outgoing.reach(node, address);
                }
            }
            ControlMessage::Go => {
                if std::mem::take(&mut self.halted) {
                    self.went()?;
                }
            }
            ControlMessage::Clocks(clocks) => self.clocks = clocks,
            ControlMessage::Disk(state) => {
                self.disk_state = state;
                if !state.stalled && std::mem::take(&mut self.held_by_disk) {
                    self.went_on_with_the_disk()?;
                }
            }
            ControlMessage::Slow(slow) => self.slow = slow,
        }
        Ok(())
    }

    fn note(&self, entry: &JournalEntry) -> Result<(), NodeError> {
        let said = say(&mut *self.journal.borrow_mut(), entry);
        said.map_err(|error| NodeError::Io("write the journal", error))
    }

    /// The effects that waited go on.
    fn went(&mut self) -> Result<(), NodeError> {
        self.waits.at_once = false;
        self.waits.at_writes = self.is_stalled();
        self.at = self.epoch.time();
        let (at, durable, waits) = (self.at, self.disk.durable(), self.waits);
        self.note(&JournalEntry::Went { at, durable, waits })
    }

    fn now_waits(&self) -> EffectStalls {
        EffectStalls { at_once: !self.slow.is_zero(), at_writes: self.is_stalled() }
    }

    fn is_stalled(&self) -> bool {
        self.disk_state.stalled && self.system.uses_disk(self.id)
    }

    async fn start(&mut self) -> Result<(), NodeError> {
        let disk = encode_disk(&self.system.disk(self.id));
        let life = self.system.start(self.id, &self.setting);
        self.waits = self.now_waits();
        self.at = self.epoch.time();
        let (at, durable, waits) = (self.at, self.disk.durable(), self.waits);
        self.note(&JournalEntry::Started { at, life, disk, durable, waits })?;
        self.take(Input::Started(life)).await
    }

    async fn step(
        &mut self,
        input: SystemInput<Erased>,
        sent: Option<Time>,
    ) -> Result<(), NodeError> {
        self.waits = self.now_waits();
        self.at = self.epoch.time();
        let encoded = encode_input(&input);
        self.note(&JournalEntry::Step { at: self.at, input: encoded, sent, waits: self.waits })?;
        self.take(input).await
    }

    async fn take(&mut self, input: SystemInput<Erased>) -> Result<(), NodeError> {
        self.system.step(self.id, input, &mut self.buffers, &mut self.pending);
        if self.waits.at_once {
            self.be_slow().await?;
            self.went()?;
        }
        // What was sent gets its turn.
        tokio::task::yield_now().await;
        Ok(())
    }

    /// Waits as long as a step takes, or until the node is slow no longer.
    async fn be_slow(&mut self) -> Result<(), NodeError> {
        let over = tokio::time::sleep(self.slow);
        tokio::pin!(over);
        while !self.slow.is_zero() {
            tokio::select! {
                () = &mut over => break,
                control = self.next_control() => {
                    let control = control?;
                    self.obey(control)?;
                }
            }
        }
        Ok(())
    }
}

/// Hears the host on a thread of its own. When the host is gone, so is the node.
fn listen_to_host() -> mpsc::UnboundedReceiver<ControlMessage> {
    let (sender, control) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        let mut stdin = io::stdin().lock();
        while let Some(said) = hear(&mut stdin) {
            if sender.send(said).is_err() {
                break;
            }
        }
        std::process::exit(0);
    });
    control
}
