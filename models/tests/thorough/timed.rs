//! The timed model: the border of a lease from both sides, pinned, and a lock that it must catch.

use locklab_contract::contract::{Effect, Erased, Event, Portable};
use locklab_contract::family::{Description, Family};
use locklab_contract::model::{BorderAxes, BorderVisitor, TICK, TimedBorder, TimedConfig};
use locklab_contract::prelude::*;
use locklab_contract::system::SystemTimer;
use locklab_locks_redis::common::keys::Keys;
use locklab_locks_redis::common::message::RedisMessage;
use locklab_locks_redis::common::{Redis, RedisClientTimer, RedisSettings};
use locklab_models::timed::border::{BorderCell, BorderSide, LeaseBorder, borders, draw};
use locklab_models::timed::{TimedModel, check};
use locklab_protocols::locks::redlock::models::redlock_border;
use locklab_protocols::locks::ttl::models::ttl_border;
use locklab_protocols::locks::ttl::{Ttl, TtlClient};
use locklab_protocols::locks::{self, Visitor, descriptions};
use stateright::{Checker, Model};

const MOST: usize = 20_000_000;

/// The table of a border, one line for each margin and rate: a dot holds, an X breaks.
fn table(border: &LeaseBorder) -> String {
    let mut text = String::new();
    for margin in &border.axes.margins {
        for rate in &border.axes.rates {
            text += &format!("{margin:>3} % {rate:>3} % ");
            for pause in &border.axes.pauses {
                let cell = border.cell(*margin, *rate, *pause).expect("it was searched");
                text.push(match cell.side() {
                    BorderSide::Holds => '.',
                    BorderSide::Breaks => 'X',
                    BorderSide::Unknown => '?',
                });
            }
            text.push('\n');
        }
    }
    text
}

fn of<P: Portable>(mut border: TimedBorder<P>, margins: &[u32]) -> LeaseBorder {
    border.axes.margins = margins.to_vec();
    draw(&border, MOST, &mut |_, _| true)
}

/// `ttl` with a lease of so many ticks.
fn ttl(lease: u32, margin_percent: u32, rate_percent: u32, pause: u16) -> TimedConfig<Erased> {
    let mut border = ttl_border();
    border.axes.lease = lease;
    border.config(margin_percent, rate_percent, pause).erased()
}

/// From both sides: what the settings cover is exhausted, and what they do not cover breaks, the
/// first pause that is too long included.
fn is_exact(border: &LeaseBorder) {
    let wrong: Vec<String> = border
        .wrong()
        .map(|cell| {
            let BorderCell { margin_percent, rate_percent, pause, slack, report } = cell;
            format!(
                "margin {margin_percent} %, rate {rate_percent} %, pause {pause}: {:?}, but the \
                 slack is {slack:?} ({} states, missed {:?})",
                cell.side(),
                report.unique,
                report.missed
            )
        })
        .collect();
    assert!(border.is_as_promised(), "{wrong:#?}\n{}", table(border));
    for cell in border.cells.iter().filter(|cell| cell.side() == BorderSide::Holds) {
        assert!(cell.report.missed.is_empty(), "it has looked");
    }
}

#[test]
fn the_border_of_ttl_is_where_its_settings_say() {
    let border = of(ttl_border(), &[25]);
    is_exact(&border);
    assert_eq!(table(&border), TTL_BORDER);
}

#[test]
fn the_border_of_redlock_is_where_its_settings_say() {
    let border = of(redlock_border(), &[30]);
    is_exact(&border);
    assert_eq!(table(&border), REDLOCK_BORDER);
}

/// The locks come from their families, and take another number of servers where it can be chosen.
#[test]
fn borders_are_those_of_locks_of_a_family() {
    let locks = descriptions();
    assert!(!borders(&descriptions()).is_empty());
    for mut border in borders(&descriptions()) {
        let known = |lock: &&Description| lock.name == border.protocol();
        let lock = locks.iter().find(known).expect("a lock of a family");
        let taken = border.on_servers(5);
        assert_eq!(taken.is_ok(), lock.chooses_servers, "{}: {taken:?}", lock.name);
        let now = border.axes().servers;
        assert_eq!(border.on_servers(now), Ok(()), "{}", lock.name);
        let chosen = if lock.chooses_servers { 5 } else { 1 };
        assert_eq!(border.axes().servers, chosen, "{}", lock.name);
    }
}

/// At the border itself: a client may stand still for exactly as long as the settings cover, and a
/// tick more is too long. Messages take between half a tick and a whole one.
struct AtTheBorder(Vec<&'static str>);

impl BorderVisitor for AtTheBorder {
    fn visit<P: Portable>(&mut self, mut border: TimedBorder<P>) {
        let (lease, margins, pauses) = (2, vec![50], vec![1, 2]);
        let (rates, delay, takes_time) = (vec![0], Some(1), true);
        let servers = border.axes.servers;
        border.axes = BorderAxes { servers, lease, margins, rates, pauses, delay, takes_time };
        let slack = (border.slack)(&border.lock(50), 0).expect("true clocks are covered");
        assert_eq!(slack.as_secs(), TICK.as_secs(), "half of the lease, in whole ticks");
        let drawn = draw(&border, MOST, &mut |_, _| true);
        is_exact(&drawn);
        self.0.push(drawn.protocol);
    }
}

#[test]
fn every_border_is_exact_where_a_pause_is_as_long_as_the_margin() {
    struct Families<'a>(&'a mut AtTheBorder);

    impl Visitor for Families<'_> {
        fn visit<F: Family>(&mut self, _: &'static str) {
            F::border(self.0);
        }
    }

    let mut drawn = AtTheBorder(Vec::new());
    locks::visit(&mut Families(&mut drawn));
    assert_eq!(drawn.0.len(), borders(&descriptions()).len());
}

/// Where messages may take no time at all, a lease may end, and be another client's, at the very
/// moment at which its holder gives up.
#[test]
fn without_delays_the_border_itself_breaks_at_the_last_moment() {
    let config = |takes_time| {
        let mut border = ttl_border();
        border.axes.takes_time = takes_time;
        border.config(20, 0, 2).erased()
    };
    assert!(check(&config(true), MOST, &mut |_| true).holds());
    let broken = check(&config(false), MOST, &mut |_| true).broken.expect("at the last moment");
    assert_eq!(broken.story.last().expect("some moves").at, TICK * 10);
}

const TTL_BORDER: &str =
    concat!(" 25 %   0 % ...XX\n", " 25 %   5 % ..XXX\n", " 25 %  10 % .XXXX\n",);

const REDLOCK_BORDER: &str = concat!(" 30 %   0 % ..XX\n", " 30 %  10 % .XXX\n",);

/// The bounds of an outright promise of a lock are exhausted, to the tick, where messages take time.
#[test]
fn promises_of_mutual_exclusion_are_exhausted() {
    let settings = RedisSettings::of_ticks(10, 20);
    let mut exhausted = Vec::new();
    for promise in (Ttl { settings, ..Ttl::default() }).promises() {
        if promise.guarantee != Guarantee::MutualExclusion {
            continue;
        }
        let rate = promise.assumes.iter().find_map(|one| match one {
            Assumption::ClockRateWithinPercent(rate) => Some(*rate),
            _ => None,
        });
        let pause = promise.assumes.iter().find_map(|one| match one {
            Assumption::ClientPauseAtMost(pause) => Some(*pause),
            _ => None,
        });
        let (Some(rate), Some(pause)) = (rate, pause) else { panic!("{promise:?}") };
        let pause = u16::try_from(pause.as_nanos() / TICK.as_nanos()).expect("a few ticks");
        let mut configuration = ttl(10, 20, rate, pause);
        configuration.times.takes_time = true;
        let report = check(&configuration, MOST, &mut |_| true);
        assert!(report.holds(), "{promise:?}: {:?}, missed {:?}", report.broken, report.missed);
        exhausted.push((rate, pause));
    }
    assert_eq!(exhausted, [(0, 2), (5, 1), (11, 0)]);
}

/// The number of states, and how a lease that is too short for its holder's pause ends.
#[test]
fn counts_and_the_shortest_break_are_pinned() {
    let inside = check(&ttl(10, 25, 0, 2), MOST, &mut |_| true);
    assert!(inside.holds());
    assert_eq!((inside.unique, inside.generated, inside.depth), TTL_STATES);
    let outside = check(&ttl(10, 25, 0, 3), MOST, &mut |_| true);
    let broken = outside.broken.expect("one tick outside");
    assert_eq!(broken.guarantee, Guarantee::MutualExclusion);
    assert_eq!(broken.story.len(), SHORTEST);
    let last = broken.story.last().expect("some moves");
    assert_eq!(last.at, TICK * 10, "at the end of the lease: the holder's last moment");
    assert!(broken.reason.contains("while c"), "{}", broken.reason);
}

const TTL_STATES: (usize, usize, usize) = (131_871, 372_338, 62);
const SHORTEST: usize = 8;

/// stateright's own checker sees the same states.
#[test]
fn stateright_agrees() {
    let configuration = ttl(5, 30, 10, 0);
    let ours = check(&configuration, MOST, &mut |_| true);
    let theirs = TimedModel::new(configuration).checker().spawn_dfs().join();
    assert_eq!(theirs.unique_state_count(), ours.unique);
    theirs.assert_properties();
}

/// A client that counts its validity from the answer, and not from when it asked.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct LateClient {
    inner: TtlClient,
    asked: Option<RedisClientTimer>,
    validity: Duration,
}

impl Node for LateClient {
    type Message = RedisMessage;
    type Timer = RedisClientTimer;
    type Disk = ();

    fn step(&mut self, input: InputOf<Self>, fx: &mut Effects<Self>) {
        let mut inner = Effects::<TtlClient>::default();
        self.inner.step(input, &mut inner);
        for effect in inner.drain() {
            if let Effect::Arm { timer: timer @ RedisClientTimer::Validity(..), .. } = effect {
                self.asked = Some(timer);
                continue;
            }
            let granted = matches!(effect, Effect::Notify(Event::Lock(LockEvent::Granted { .. })));
            fx.push(effect);
            if let (true, Some(timer)) = (granted, self.asked.take_if(|_| granted)) {
                fx.arm(timer, Clock::Monotonic, self.validity);
            }
        }
    }
}

/// `ttl` with such clients.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Late {
    settings: RedisSettings,
}

impl Protocol for Late {
    type Message = RedisMessage;
    type Server = Redis;
    type Client = LateClient;

    fn name(&self) -> &'static str {
        "ttl-late"
    }

    fn server(&self, id: ServerId, disk: &Keys) -> Redis {
        Ttl { settings: self.settings, ..Ttl::default() }.server(id, disk)
    }

    fn client(&self, id: ClientId, disk: &()) -> LateClient {
        let inner = Ttl { settings: self.settings, ..Ttl::default() }.client(id, disk);
        LateClient { inner, asked: None, validity: self.settings.validity() }
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().filter_map(|(_, server)| server.owner(lock)).collect()
    }
}

/// An answer may take as long as it likes, so no margin covers a client that counts from there: it
/// breaks with the best clocks and without any pause, and the border says so.
#[test]
fn a_client_that_counts_from_the_answer_is_caught() {
    let late = TimedBorder {
        axes: BorderAxes {
            margins: vec![35],
            rates: vec![0],
            pauses: vec![0, 3],
            ..ttl_border().axes
        },
        chooses_servers: false,
        lock: |lease, margin_percent, _| Late {
            settings: RedisSettings::of_ticks(lease, margin_percent),
        },
        is_measured: |timer| match timer {
            SystemTimer::Server(timer) => timer.ends_lease(),
            SystemTimer::Client(timer) => matches!(timer, RedisClientTimer::Validity(..)),
            SystemTimer::Application(_) => false,
        },
        slack: |late, rate_percent| late.settings.slack(rate_percent),
        bounded: |search| search,
    };
    let border = draw(&late, MOST, &mut |_, _| true);
    assert!(
        border.cells.iter().all(|cell| cell.side() == BorderSide::Breaks),
        "{}",
        table(&border)
    );
    assert!(!border.is_as_promised(), "what should hold does not");
}

/// A search that reaches none of its goals proves nothing, whatever it exhausts.
#[test]
fn a_search_that_never_came_by_a_grant_does_not_hold() {
    let mut configuration = ttl(5, 30, 0, 0);
    configuration.untimed.bounds.acquires = 0;
    let report = check(&configuration, MOST, &mut |_| true);
    assert!(report.exhausted && report.broken.is_none());
    assert!(!report.holds(), "{:?}", report.missed);
}
