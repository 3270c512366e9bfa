//! Tests of ownership changes, including periods in which ownership is undefined.

use super::*;
use crate::contract::scripted::ScriptedServers;
use crate::prelude::*;

const L1: LockId = LockId(1);
const L2: LockId = LockId(2);

fn owner(client: u32) -> Owner {
    Owner::first(ClientId(client))
}

/// Returns servers that report these owners.
fn saying(owners: BTreeMap<LockId, Vec<Owner>>) -> ScriptedServers {
    ScriptedServers { owners: Some(owners) }
}

/// Returns servers that report these clients as owners of the first lock.
fn say(clients: &[u32]) -> ScriptedServers {
    let owners = clients.iter().map(|client| owner(*client)).collect();
    saying(BTreeMap::from([(L1, owners)]))
}

/// Servers that cannot determine the owners.
const SILENT: ScriptedServers = ScriptedServers { owners: None };

fn owned(clients: &[u32]) -> Event {
    Event::Owners { lock: L1, owners: clients.iter().map(|client| owner(*client)).collect() }
}

fn ended(client: u32) -> Event {
    Event::LeaseEnded { lock: L1, owner: owner(client) }
}

/// Updates both locks. `ran_out` lists the clients whose lease on the first lock has expired.
fn look(account: &mut Account, says: &ScriptedServers, ran_out: &[u32]) -> Vec<Event> {
    let mut reported = Vec::new();
    let of = |lock, of: Owner| lock == L1 && ran_out.contains(&of.client.0);
    account.look_at_all(&(says, Servers::new(&[])), 2, &of, &mut |event| reported.push(event));
    reported
}

/// Reports that a server granted the first lock to this client.
fn granted(
    account: &mut Account,
    says: &ScriptedServers,
    client: u32,
    ran_out: bool,
) -> Vec<Event> {
    let event = LeaseEvent::Granted { lock: L1, owner: owner(client), lease: None };
    let mut reported = Vec::new();
    account.on_lease_event(&(says, Servers::new(&[])), event, &|_, _| ran_out, &mut |event| {
        reported.push(event)
    });
    reported
}

fn is_up_to_date(account: &Account, says: &ScriptedServers) -> bool {
    account.is_up_to_date(&(says, Servers::new(&[])), 2)
}

#[test]
fn each_change_of_owner_is_reported_exactly_once() {
    let mut account = Account::default();
    assert!(is_up_to_date(&account, &say(&[])));
    assert_eq!(look(&mut account, &say(&[]), &[]), []);
    assert!(!is_up_to_date(&account, &say(&[1])));
    assert_eq!(look(&mut account, &say(&[1]), &[]), [owned(&[1])]);
    assert_eq!(look(&mut account, &say(&[1]), &[]), []);
    assert!(is_up_to_date(&account, &say(&[1])));
    assert_eq!((account.owners(L1), account.owners(L2)), (&[owner(1)][..], &[][..]));
    assert_eq!(look(&mut account, &say(&[2]), &[]), [owned(&[2])], "a lock that was lost");
    assert_eq!(look(&mut account, &say(&[]), &[]), [owned(&[])]);
    assert_eq!(account, Account::default(), "nothing is left of what is over");
}

#[test]
fn every_lock_up_to_the_last_is_checked() {
    let mut account = Account::default();
    let second = saying(BTreeMap::from([(L2, vec![owner(1)])]));
    assert!(!is_up_to_date(&account, &second));
    let event = Event::Owners { lock: L2, owners: vec![owner(1)] };
    assert_eq!(look(&mut account, &second, &[]), [event]);
    assert!(is_up_to_date(&account, &second));
    let third = saying(BTreeMap::from([(LockId(3), vec![owner(1)])]));
    assert!(is_up_to_date(&Account::default(), &third), "it is beyond the last lock");
}

#[test]
fn the_order_of_owners_does_not_matter() {
    let mut account = Account::default();
    assert_eq!(look(&mut account, &say(&[2, 1, 2]), &[]), [owned(&[1, 2])]);
    assert_eq!(look(&mut account, &say(&[1, 2]), &[]), []);
}

#[test]
fn a_former_owner_is_reported_as_expired_only_if_its_lease_expired() {
    let with = |ran_out: &[u32]| {
        let mut account = Account::default();
        look(&mut account, &say(&[1]), &[]);
        look(&mut account, &say(&[]), ran_out)
    };
    assert_eq!(with(&[1]), [ended(1), owned(&[])]);
    assert_eq!(with(&[2]), [owned(&[])]);
    let mut account = Account::default();
    look(&mut account, &say(&[1]), &[]);
    assert_eq!(look(&mut account, &say(&[1]), &[1]), [], "it ran out on one of several servers");
}

#[test]
fn an_expiry_while_owners_are_unknown_is_reported_once() {
    let mut account = Account::default();
    look(&mut account, &say(&[1]), &[]);
    assert!(!is_up_to_date(&account, &SILENT));
    assert_eq!(look(&mut account, &SILENT, &[]), []);
    assert_eq!(look(&mut account, &SILENT, &[1]), [ended(1)]);
    assert_eq!(look(&mut account, &SILENT, &[1]), [], "it was told");
    assert!(!is_up_to_date(&account, &say(&[1])), "what was told is still to be settled");
    assert_eq!(look(&mut account, &say(&[]), &[1]), [owned(&[])], "it was told");
    assert_eq!(account, Account::default());
}

#[test]
fn an_owner_still_listed_after_a_reported_expiry_can_expire_again() {
    let mut account = Account::default();
    look(&mut account, &say(&[1]), &[]);
    assert_eq!(look(&mut account, &SILENT, &[1]), [ended(1)]);
    assert_eq!(look(&mut account, &say(&[1]), &[]), []);
    assert!(is_up_to_date(&account, &say(&[1])));
    assert_eq!(look(&mut account, &say(&[]), &[1]), [ended(1), owned(&[])]);
}

#[test]
fn the_expiry_of_a_grant_that_was_never_listed_is_reported() {
    let mut account = Account::default();
    assert_eq!(granted(&mut account, &SILENT, 1, false), []);
    assert!(!is_up_to_date(&account, &say(&[])));
    assert_eq!(look(&mut account, &SILENT, &[1]), [ended(1)], "while there is none");
    let mut account = Account::default();
    granted(&mut account, &SILENT, 1, false);
    granted(&mut account, &SILENT, 2, false);
    assert_eq!(look(&mut account, &say(&[2]), &[1]), [ended(1), owned(&[2])], "as it comes back");
    assert!(is_up_to_date(&account, &say(&[2])), "client 2 is listed");
    let mut account = Account::default();
    granted(&mut account, &SILENT, 1, false);
    assert_eq!(look(&mut account, &say(&[]), &[]), [], "it was lost, and no client had it");
    assert_eq!(look(&mut account, &say(&[]), &[1]), [], "it is forgotten");
}

#[test]
fn an_event_on_one_lock_does_not_affect_another() {
    let mut account = Account::default();
    granted(&mut account, &SILENT, 1, false);
    let second = |account: &mut Account, says: &ScriptedServers| {
        let event = LeaseEvent::Granted { lock: L2, owner: owner(2), lease: None };
        let mut reported = Vec::new();
        let hears = |event| reported.push(event);
        account.on_lease_event(&(says, Servers::new(&[])), event, &|_, _| true, &mut { hears });
        reported
    };
    let of_second = Event::LeaseEnded { lock: L2, owner: owner(2) };
    assert_eq!(second(&mut account, &SILENT), [of_second]);
    assert_eq!(second(&mut account, &say(&[])), [], "it was told");
    assert_eq!(look(&mut account, &say(&[]), &[1]), [ended(1)], "that of the first is not settled");
}

#[test]
fn a_grant_event_updates_the_owners_immediately() {
    let mut account = Account::default();
    assert_eq!(granted(&mut account, &say(&[1]), 1, false), [owned(&[1])]);
    assert!(is_up_to_date(&account, &say(&[1])), "an account that lists it needs no reminder");
}
