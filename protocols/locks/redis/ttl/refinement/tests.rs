//! Each test takes a correct step, and then falsifies its input or its effects.

use super::*;
use crate::common::RedisSettings;
use locklab_contract::contract::Effect;

fn request(client: u32, command: RedisCommand) -> InputOf<Redis> {
    let value = RedisValue { owner: Owner::first(ClientId(client)), serial: 1 };
    let body = RedisRequest { lock: LockId(1), value, command }.into();
    Input::Message { from: ClientId(client).into(), body }
}

fn acquire(client: u32) -> InputOf<Redis> {
    request(client, RedisCommand::SetNxPx { lease: Duration::from_secs(1), fenced: true })
}

fn empty() -> Redis {
    let settings = RedisSettings { expiry: Clock::Monotonic, ..RedisSettings::default() };
    Redis::new(&settings, &Keys::default())
}

fn take(before: &Redis, input: &InputOf<Redis>) -> (Redis, Effects<Redis>) {
    let (mut after, mut effects) = (before.clone(), Effects::<Redis>::default());
    after.step(input.clone(), &mut effects);
    assert_eq!(broken_rule(&Step::new(before, input, &after, &effects)), None);
    (after, effects)
}

#[track_caller]
fn assert_violates(rule: &str, step: Step<'_, Redis>) {
    let broken = broken_rule(&step);
    assert!(broken.is_some_and(|broken| broken.contains(rule)), "{broken:?}");
}

#[test]
fn a_grant_needs_a_synced_write() {
    let (after, effects) = take(&empty(), &acquire(1));
    let without = |is_dropped: fn(&Effect<_, _, _>) -> bool| {
        let mut kept = Effects::<Redis>::default();
        effects.as_slice().iter().filter(|it| !is_dropped(it)).for_each(|it| kept.push(it.clone()));
        kept
    };
    let unsynced = without(|it| matches!(it, Effect::Sync));
    assert_violates("is synced", Step::new(&empty(), &acquire(1), &after, &unsynced));
    let unwritten = without(|it| matches!(it, Effect::Write(_)));
    assert_violates("a grant reports", Step::new(&empty(), &acquire(1), &after, &unwritten));
    let silent = without(|_| true);
    assert_violates("writes every change", Step::new(&empty(), &acquire(1), &after, &silent));
}

#[test]
fn a_grant_needs_a_free_lock_and_a_new_token() {
    let (held, _) = take(&empty(), &acquire(2));
    let (released, _) = take(&held, &request(2, RedisCommand::DelIfMine));
    let (after, effects) = take(&empty(), &acquire(1));
    assert_violates("only if the lock is free", Step::new(&held, &acquire(1), &after, &effects));
    assert_violates("above the counter", Step::new(&released, &acquire(1), &after, &effects));
}

#[test]
fn a_release_needs_the_value_of_the_key() {
    let (held, _) = take(&empty(), &acquire(1));
    let (after, effects) = take(&held, &request(1, RedisCommand::DelIfMine));
    let foreign = request(2, RedisCommand::DelIfMine);
    assert_violates("its own request", Step::new(&held, &foreign, &after, &effects));
}
