//! An expired lease must not be reported as a lost lock. This holds even if the owners are checked
//! while the server that expired it is waiting for its disk, or if ownership is undefined at that
//! time.

use locklab_contract::contract::{Disk, Event};
use locklab_contract::prelude::*;
use locklab_sim::fault::{Crash, DiskLoss, Fault, FaultDuration, FaultSpec, StrikeTime, Target};
use locklab_sim::outcome::TraceEvent;
use locklab_sim::{Plan, Recording, run};

/// Server 1 expires the lease of client 1, and syncs before it reports the expiry. Server 2 has a
/// periodic timer, so that the owners are checked during the sync.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct SaysLate {
    /// Whether ownership is defined only while both servers are up.
    needs_both: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Server {
    id: ServerId,
    owner: Option<Owner>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Client;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Tick;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Count(u32);

impl Disk for Count {
    type Change = ();

    fn apply(&mut self, (): ()) {
        self.0 += 1;
    }
}

const LOCK: LockId = LockId(1);
const EVERY: Duration = Duration::from_millis(10);

impl Node for Server {
    type Message = Never;
    type Timer = Tick;
    type Disk = Count;

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        match (input, self.id.0) {
            (Input::Started(_), 1) => {
                let owner = Owner::first(ClientId(1));
                self.owner = Some(owner);
                let lease = Some(10 * EVERY);
                fx.notify(LeaseEvent::Granted { lock: LOCK, owner, lease });
                fx.arm(Tick, Clock::Monotonic, 10 * EVERY);
            }
            (Input::Fired(Tick), 1) => {
                if let Some(owner) = self.owner.take() {
                    fx.write(());
                    fx.sync();
                    fx.notify(LeaseEvent::Expired { lock: LOCK, owner });
                }
            }
            (Input::Started(_) | Input::Fired(Tick), _) => fx.arm(Tick, Clock::Monotonic, EVERY),
            _ => {}
        }
    }
}

impl Node for Client {
    type Message = Never;
    type Timer = Never;
    type Disk = ();

    fn step(&mut self, _: InputOf<Self>, _: &mut Effects<Self>) {}
}

impl Protocol for SaysLate {
    type Message = Never;
    type Server = Server;
    type Client = Client;

    fn name(&self) -> &'static str {
        "says-late"
    }

    fn servers(&self) -> usize {
        2
    }

    fn server(&self, id: ServerId, _: &Count) -> Server {
        Server { id, owner: None }
    }

    fn client(&self, _: ClientId, (): &()) -> Client {
        Client
    }

    fn has_account(&self, servers: Servers<'_, Self>) -> bool {
        !self.needs_both || servers.live().count() == 2
    }

    fn owners(&self, servers: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
        servers.live().filter_map(|(_, server)| server.owner).collect()
    }
}

/// Runs the lock with these faults, and returns the events that report the end of the lease.
fn told(lock: SaysLate, faults: Vec<Fault>) -> Vec<&'static str> {
    let plan = Plan {
        clients: 1,
        sync_time: 5 * EVERY,
        faults,
        heal_at: Duration::from_secs(1),
        settle: Duration::from_secs(1),
        ..Plan::default()
    };
    let outcome = run(&lock, &plan, 1, Recording::Everything);
    let told = outcome.trace.iter().filter_map(|traced| match &traced.what {
        TraceEvent::Seen(seen) => match &seen.event {
            Event::LeaseEnded { .. } => Some("ended"),
            Event::Owners { owners, .. } if owners.is_empty() => Some("nobody"),
            Event::Lease(LeaseEvent::Expired { .. }) => Some("expired"),
            _ => None,
        },
        _ => None,
    });
    told.collect()
}

#[test]
fn an_expiry_that_waits_for_a_sync_is_not_reported_as_a_lost_lock() {
    let lock = SaysLate { needs_both: false };
    assert_eq!(told(lock, Vec::new()), ["ended", "nobody", "expired"]);
}

/// Server 2 is down when the lease expires. The expiry is reported immediately, and is not repeated
/// when ownership is defined again.
#[test]
fn an_expiry_while_ownership_is_undefined_is_reported_once() {
    let lock = SaysLate { needs_both: true };
    let crash = Crash {
        target: Target::Server(ServerId(2)).into(),
        lasting: FaultDuration::For(20 * EVERY),
        disk: DiskLoss::Kept,
        flush: false,
    };
    let fault = Fault { when: StrikeTime::At(9 * EVERY), kind: FaultSpec::Crash(crash) };
    assert_eq!(told(lock, vec![fault]), ["expired", "ended", "nobody"]);
}
