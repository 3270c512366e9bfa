//! Transcript text for nodes, and the settings that the conformance suite tests.

use super::Redlock;
use crate::common::testing::variants;
use locklab_conformance::{Conformance, or_nothing};
use std::time::Duration;

impl Conformance for Redlock {
    fn show_server(server: &Self::Server) -> String {
        server.keys().to_string()
    }

    fn show_client(client: &Self::Client) -> String {
        let ballots = client.ballots().iter().map(|(lock, ballot)| {
            let (yes, no) = (ballot.yes.count(), ballot.no.count());
            format!("{lock}: {:?}, {yes} yes, {no} no", ballot.stage)
        });
        or_nothing(ballots.collect())
    }

    fn variants(&self) -> Vec<(String, Self)> {
        // The promises follow from the usual settings of a lock on one server.
        let usual = crate::common::RedisSettings::default();
        let of = |(set, settings)| {
            [(1, 0), (2, 0), (5, 3), (5, 10), (5, 30)].map(|(servers, seconds)| {
                let restart_delay = Duration::from_secs(seconds);
                let set = format!("{set}, back after {seconds} s");
                (set, Self { settings, servers, restart_delay, ..*self })
            })
        };
        variants(usual).into_iter().flat_map(of).collect()
    }
}
