//! A server that stays away after a restart, and timers that come late.

use super::super::message::{RedisCommand, RedisValue};
use super::super::testing::words;
use super::*;
use locklab_contract::id::{ClientId, LockId};

#[test]
fn a_restarted_server_ignores_requests_during_its_restart_delay() {
    let second = Duration::from_secs(1);
    for (delay, life, away) in [(second, 1, false), (second, 2, true), (Duration::ZERO, 2, false)] {
        let mut server = Redis::new(&RedisSettings::default(), &Keys::default()).delayed(delay);
        let mut step = |input| {
            let mut fx = Effects::<Redis>::default();
            server.step(input, &mut fx);
            words(&fx)
        };
        let value = RedisValue { owner: Owner::first(ClientId(1)), serial: 1 };
        let request = RedisRequest { lock: LockId(1), value, command: RedisCommand::DelIfMine };
        let ask = || {
            let body = RedisMessage::Request(request);
            Input::Message { from: NodeId::Client(ClientId(1)), body }
        };
        step(Input::Started(Incarnation(life)));
        let answer = ["Deleted(false)".to_owned()];
        assert_eq!(step(ask()), answer[usize::from(away)..], "{delay:?}, life {life}");
        step(Input::Fired(RedisTimer::Return));
        assert_eq!(step(ask()), answer);
    }
}

/// Timers may come late (duty 4 of a host): one that was armed for an earlier lease, or before a
/// renewal, ends nothing.
#[test]
fn a_stale_expiry_does_not_end_a_later_lease() {
    let lock = LockId(1);
    let settings = RedisSettings { expiry: Clock::Monotonic, ..RedisSettings::default() };
    let lease = settings.lease;
    let mut server = Redis::new(&settings, &Keys::default());
    let set = RedisCommand::SetNxPx { lease, fenced: true };
    let renew = RedisCommand::PexpireIfMine { lease, renewal: 1 };
    let steps = [
        (1, set, Some(1)),
        (1, renew, Some(1)),
        (1, RedisCommand::DelIfMine, None),
        (2, set, Some(2)),
    ];
    for (client, command, owner) in steps {
        let of = |client| Owner::first(ClientId(client));
        let value = RedisValue { owner: of(client), serial: 1 };
        let body = RedisMessage::Request(RedisRequest { lock, value, command });
        let from = NodeId::Client(ClientId(client));
        server.step(Input::Message { from, body }, &mut Effects::<Redis>::default());
        let last = server.keys().get(lock).map_or(4, |key| key.number);
        for number in 0..last {
            let timer = RedisTimer::Store(StoreTimer::Expire(lock, number));
            server.step(Input::Fired(timer), &mut Effects::<Redis>::default());
            assert_eq!(server.owner(lock), owner.map(of), "after {command:?}");
        }
    }
}

/// Like Redis, the server reads its clock for each request, so a key can expire before its timer
/// fires.
#[test]
fn a_renewal_after_the_end_of_a_lease_comes_too_late() {
    let settings = RedisSettings { expiry: Clock::Wall, ..RedisSettings::default() };
    let lease = settings.lease;
    let value = RedisValue { owner: Owner::first(ClientId(1)), serial: 1 };
    for (late, answer) in [(0, "mine: false"), (1, "mine: true")] {
        let mut server = Redis::new(&settings, &Keys::default());
        let mut ask = |command, now: Reading| {
            let body = RedisMessage::Request(RedisRequest { lock: LockId(1), value, command });
            let mut fx = Effects::<Redis>::default();
            server.step(Input::Message { from: NodeId::Client(ClientId(1)), body }, &mut fx);
            server.step(Input::Clock(Clock::Wall, now), &mut fx);
            words(&fx).concat()
        };
        ask(RedisCommand::SetNxPx { lease, fenced: true }, Reading(0));
        let end = Reading(locklab_contract::time::nanos(lease) - late);
        let renewed = ask(RedisCommand::PexpireIfMine { lease, renewal: 1 }, end);
        assert!(renewed.contains(answer), "{renewed}");
    }
}
