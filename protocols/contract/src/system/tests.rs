//! Tests of private functions. Those that need a lock are in `protocols/tests/all/system.rs`.

use super::*;
use crate::contract::scripted::ScriptedServers;
use crate::contract::{Clock, Reading};

#[test]
fn servers_and_clients_receive_the_values_that_they_requested() {
    assert_eq!(for_server::<ScriptedServers>(Input::Drawn(3)), Some(Input::Drawn(3)));
    assert_eq!(for_client::<ScriptedServers>(Input::Drawn(3)), Some(Input::Drawn(3)));
    let shown = || Input::Clock(Clock::Wall, Reading(3));
    assert_eq!(for_server::<ScriptedServers>(shown()), Some(Input::Clock(Clock::Wall, Reading(3))));
    assert_eq!(for_client::<ScriptedServers>(shown()), Some(Input::Clock(Clock::Wall, Reading(3))));
}

#[test]
fn the_storage_is_notified_of_a_restart() {
    let second = crate::id::Incarnation(2);
    assert_eq!(
        for_storage::<ScriptedServers>(Input::Started(second)),
        Some(Input::Started(second))
    );
}
