//! An interactive lock service: manually started servers and a line-based client.
//!
//! Nodes find each other on localhost by number: server 2 listens on the base port plus 2, and
//! client 1 on the base port plus 101. A server keeps its data in a directory, and each start is a
//! new incarnation. There is no host process, and the user takes the place of the application.
//!
//! It is not for production use: there is no authentication or encryption.

use locklab_live::frame::{self, Envelope, FrameError};
use locklab_live::fresh_number;
use locklab_live::journal::{DiskState, NodeConfig};
use locklab_live::mailbox::{
    ConnectionLimiter, Deliver, Inbox, Outgoing, Port, Transport, receive_frames, report_sparsely,
};
use locklab_live::node::{self, NodeError, Notice, on_this_thread};
mod messages;

use locklab_contract::contract::{
    Clock, Command, Disk, Effect, Effects, Erased, ErasedDisk, ErasedNode, Event, Input, InputOf,
    Node, Protocol, Reading, TimerExpiry, Value,
};
use locklab_contract::id::{ClientId, Incarnation, LockId, NodeId, ServerId};
use locklab_contract::stable_hash::StableHasher;
use locklab_contract::system::Packet;
use locklab_real::supervision::clocks::{Epoch, NodeClocks};
use locklab_real::supervision::plain_file;
use locklab_sim::Plan;
use locklab_sim::rng::SimRng;
use messages::{client_event, rejection, server_event};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::{File, TryLockError};
use std::io::{self, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;
use tokio::sync::mpsc;

/// So many clients may come by hand.
pub(crate) const CLIENTS: u16 = 99;

/// The base of all addresses: everybody is on this machine, at this port plus a number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct BasePort(pub(crate) u16);

impl BasePort {
    /// The address at which a node listens.
    pub(crate) fn address(self, node: NodeId) -> SocketAddr {
        let number = match node {
            NodeId::Server(ServerId(number)) => number,
            NodeId::Client(ClientId(number)) => 100 + number,
            NodeId::Storage => 0,
        };
        let port = self.0.saturating_add(u16::try_from(number).unwrap_or(u16::MAX));
        SocketAddr::from((Ipv4Addr::LOCALHOST, port))
    }

    /// Everybody who may be there.
    fn all_nodes(self, servers: usize) -> Vec<(NodeId, SocketAddr)> {
        let servers = (0..servers).map(|index| NodeId::Server(ServerId::at(index)));
        let clients = (0..usize::from(CLIENTS)).map(|index| NodeId::Client(ClientId::at(index)));
        servers.chain(clients).map(|node| (node, self.address(node))).collect()
    }
}

/// The number that all who belong together share.
fn run_id(protocol: &Erased) -> u64 {
    StableHasher::hash_of(&("by hand", protocol.name(), protocol.servers()))
}

/// The files that say whose a folder is and count lives are no longer than this, in bytes.
const MAX_FILE_BYTES: u64 = 256;

/// Takes a folder for a server, for as long as the file is open. What another server kept there is
/// not for this one: it would take that one's word for its own.
fn claim_directory(directory: &Path, server_name: &str) -> io::Result<File> {
    let path = directory.join("server");
    let wrong = |error: io::Error| io::Error::other(format!("`{}`: {error}", path.display()));
    let options = &mut File::options();
    let mut file =
        plain_file::open(&path, options.read(true).append(true).create(true)).map_err(wrong)?;
    file.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => io::Error::other("it is in use by a running server"),
        TryLockError::Error(error) => error,
    })?;
    let known = plain_file::read(&mut file, MAX_FILE_BYTES).map_err(wrong)?;
    if known == server_name.as_bytes() {
        return Ok(file);
    }
    // What is empty or was cut short by a crash is nobody's yet.
    if !server_name.as_bytes().starts_with(&known) {
        let known = String::from_utf8_lossy(&known);
        return Err(io::Error::other(format!("it belongs to {}", known.escape_debug())));
    }
    file.set_len(0)?;
    file.write_all(server_name.as_bytes())?;
    file.sync_all()?;
    Ok(file)
}

/// Counts the lives of a node in its folder, durably, before one begins.
fn next_incarnation(directory: &Path) -> io::Result<Incarnation> {
    let path = directory.join("lives");
    let wrong = |what: String| {
        let path = path.display();
        io::Error::other(format!("`{path}` {what}; start again with a new directory"))
    };
    let text = match plain_file::open(&path, File::options().read(true)) {
        Ok(mut file) => plain_file::read(&mut file, MAX_FILE_BYTES),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(b"0".to_vec()),
        Err(error) => Err(error),
    };
    let text = text.map_err(|error| wrong(format!("cannot be read: {error}")))?;
    let lives = std::str::from_utf8(&text).ok().and_then(|text| text.trim().parse::<u32>().ok());
    let lives = lives.ok_or_else(|| wrong("does not contain an incarnation number".to_owned()))?;
    // A number that comes again would make two lives one owner.
    let life = lives.checked_add(1);
    let life = life.ok_or_else(|| wrong("contains the maximum incarnation number".to_owned()))?;
    let mut fresh = tempfile::NamedTempFile::new_in(directory)?;
    fresh.write_all(format!("{life}\n").as_bytes())?;
    fresh.as_file().sync_all()?;
    fresh.persist(&path)?;
    Ok(Incarnation(life))
}

/// Is a server until somebody ends the process. `print` hears what it reports.
///
/// # Errors
///
/// If its folder, its disk or its port fails it.
pub(crate) fn serve(
    protocol: Erased,
    server: ServerId,
    base: BasePort,
    directory: &Path,
    print: Box<dyn Fn(&str)>,
) -> Result<(), NodeError> {
    let failed = |what| move |error| NodeError::Io(what, error);
    std::fs::create_dir_all(directory).map_err(failed("create the directory"))?;
    let server_name = format!("{server} of {} of `{}`", protocol.servers(), protocol.name());
    let _in_use = claim_directory(directory, &server_name).map_err(failed("use the directory"))?;
    let life =
        next_incarnation(directory).map_err(failed("update the server's incarnation number"))?;
    let config = NodeConfig {
        protocol: protocol.name().to_owned(),
        scenario: String::new(),
        node: server.into(),
        life,
        run: run_id(&protocol),
        folder: PathBuf::from(directory),
        transport: Transport::Tcp,
        halts: BTreeSet::new(),
        seed: fresh_number(),
        clocks: NodeClocks::default(),
        disk: DiskState::default(),
        slow: Duration::ZERO,
        host: std::process::id(),
    };
    let plan = Plan { clients: usize::from(CLIENTS), ..Plan::default() };
    let (address, peers) = (base.address(config.node), base.all_nodes(protocol.servers()));
    let notify = Rc::new(move |notice: Notice<'_>| match notice {
        Notice::Event(event) => server_event(event).iter().for_each(|text| print(text)),
        Notice::Rejected { count, reason } => print(&rejection(count, reason)),
        Notice::DiskRecovered(note) => print(note),
    });
    node::run_interactive(protocol, &plan, config, address, peers, notify)
}

/// Is a client until there are no more commands. `commands` are lines such as `acquire 1`,
/// `release 1`; `print` hears what becomes of them.
///
/// # Errors
///
/// If its port fails it.
pub(crate) fn client(
    protocol: &Erased,
    client: ClientId,
    base: BasePort,
    commands: mpsc::UnboundedReceiver<String>,
    print: Box<dyn Fn(&str)>,
) -> Result<(), NodeError> {
    let failed = |what| move |error| NodeError::Io(what, error);
    on_this_thread(Box::pin(async {
        let port = Port::open(base.address(client.into()), Transport::Tcp).await;
        let port = port.map_err(failed("bind this client's port"))?;
        let (slot, inbox) = Inbox::with_slot(64);
        let (me, run) = (NodeId::Client(client), run_id(protocol));
        let known = protocol.clone();
        let deliver: Deliver = Rc::new(move |payload: Vec<u8>| {
            let (slot, length) = (slot.clone(), payload.len());
            let message = frame::open(&payload).and_then(|envelope| envelope.decode(&known));
            Box::pin(async move {
                let Envelope { from, to, body, .. } = message?;
                match body {
                    Packet::Lock(body) if to == me => {
                        slot.put((from, body), length).await;
                        Ok(())
                    }
                    _ => Err(FrameError::Misaddressed { from, to }),
                }
            })
        });
        let print: Rc<dyn Fn(&str)> = Rc::from(print);
        let print_rejection = Rc::clone(&print);
        let refuse = report_sparsely(move |times, why| print_rejection(&rejection(times, why)));
        let limiter = ConnectionLimiter::of_process(protocol.servers());
        tokio::task::spawn_local(receive_frames(port, limiter, run, deliver, refuse));
        let mut outgoing = Outgoing::new(Transport::Tcp);
        for (node, address) in base.all_nodes(protocol.servers()) {
            outgoing.reach(node, address);
        }
        let disk = ErasedDisk::default();
        InteractiveClient {
            me,
            run,
            sets: protocol.takes_sets(),
            client: protocol.client(client, &disk),
            disk,
            epoch: Epoch::of_the_machine(),
            clocks: NodeClocks::default(),
            rng: SimRng::new(fresh_number(), &"by hand"),
            timers: BTreeMap::new(),
            outgoing,
            print,
        }
        .run(inbox, commands)
        .await;
        Ok(())
    }))
}

/// A client of the protocol with a person in the place of the application.
struct InteractiveClient {
    me: NodeId,
    run: u64,
    sets: bool,
    client: ErasedNode,
    disk: ErasedDisk,
    epoch: Epoch,
    clocks: NodeClocks,
    rng: SimRng,
    timers: BTreeMap<Value, (Clock, Reading)>,
    outgoing: Outgoing<NodeId>,
    print: Rc<dyn Fn(&str)>,
}

impl InteractiveClient {
    async fn run(
        mut self,
        mut inbox: Inbox<(NodeId, Value)>,
        mut commands: mpsc::UnboundedReceiver<String>,
    ) {
        // A life that this client never had: nothing of an earlier one is known here.
        let now = self.epoch.moment().wall.0 / 1_000_000_000;
        self.step(Input::Started(Incarnation(u32::try_from(now).unwrap_or(u32::MAX))));
        loop {
            let now = self.epoch.moment();
            let until = |(clock, at): &(Clock, Reading)| self.clocks.until(*clock, *at, now);
            let next = self.timers.iter().filter_map(|(timer, at)| Some((until(at)?, timer)));
            let next = next.min().map(|(wait, timer)| (wait, timer.clone()));
            let wait = next.as_ref().map_or(Duration::from_secs(3600), |(wait, _)| *wait);
            tokio::select! {
                biased;
                () = tokio::time::sleep(wait) => if let Some((_, timer)) = next {
                    self.timers.remove(&timer);
                    self.step(Input::Fired(timer));
                },
                message = inbox.recv() => match message {
                    Some((from, body)) => self.step(Input::Message { from, body }),
                    None => return,
                },
                line = commands.recv() => match line.as_deref().map(str::trim) {
                    None | Some("quit") => return,
                    Some(line) => self.execute(line),
                },
            }
            tokio::task::yield_now().await;
        }
    }

    fn execute(&mut self, line: &str) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let numbers = |words: &[&str]| -> Option<Vec<LockId>> {
            let number = |word: &&str| word.trim_start_matches('L').parse().ok().filter(|n| *n > 0);
            words.iter().map(|word| number(word).map(LockId)).collect()
        };
        match words.split_first().map(|(verb, rest)| (*verb, numbers(rest))) {
            None => {}
            Some(("acquire", Some(locks)))
                if locks.len() == 1 || (self.sets && locks.len() > 1) =>
            {
                self.step(Input::Command(Command::Acquire { locks: locks.into_iter().collect() }));
            }
            Some(("release", Some(locks))) if locks.len() == 1 => {
                self.step(Input::Command(Command::Release { lock: locks[0] }));
            }
            Some(_) => (self.print)("expected `acquire 1`, `release 1` or `quit`"),
        }
    }

    fn step(&mut self, input: InputOf<ErasedNode>) {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let mut fx = Effects::<ErasedNode>::default();
            self.client.step(input, &mut fx);
            let effects: Vec<_> = fx.drain().collect();
            for effect in effects {
                match effect {
                    Effect::Send { to, body } => {
                        let envelope = Envelope {
                            from: self.me,
                            to,
                            sent: self.epoch.time(),
                            body: Packet::Lock(body.encode()),
                        };
                        self.outgoing.send(&to, frame::enclose(self.run, &envelope));
                    }
                    Effect::Arm { timer, clock, when } => self.arm(timer, clock, when),
                    Effect::Disarm(timer) => drop(self.timers.remove(&timer)),
                    Effect::Write(change) => self.disk.apply(change),
                    Effect::Sync | Effect::Close(..) => {}
                    Effect::ReadClock(clock) => {
                        let reading = self.clocks.read(clock, self.epoch.moment());
                        inputs.push_back(Input::Clock(clock, reading));
                    }
                    Effect::Draw(choices) => {
                        let drawn = self.rng.below(u64::from(choices));
                        inputs.push_back(Input::Drawn(u32::try_from(drawn).unwrap_or(0)));
                    }
                    Effect::Notify(Event::Lock(event)) => (self.print)(&client_event(event)),
                    Effect::Notify(_) => {}
                }
            }
        }
    }

    fn arm(&mut self, timer: Value, clock: Clock, when: TimerExpiry) {
        let deadline = match when {
            TimerExpiry::At(reading) => reading,
            TimerExpiry::After(span) => {
                let after = self.rng.duration(span.shortest, span.longest);
                self.clocks.read(clock, self.epoch.moment()) + after
            }
        };
        self.timers.insert(timer, (clock, deadline));
    }
}
