//! Transcript text for nodes, and the settings that the conformance suite tests.

use super::{Policy, Ttl, TtlClient};
use crate::common::RedisSettings;
use crate::common::testing::{show_claims, variants};
use locklab_conformance::Conformance;
use std::time::Duration;

impl Conformance for Ttl {
    fn show_server(server: &Self::Server) -> String {
        server.keys().to_string()
    }

    fn show_client(client: &TtlClient) -> String {
        match client {
            TtlClient::Naive(_) => String::new(),
            TtlClient::Plain(client) => show_claims(client.claims()),
            TtlClient::Watchdog(client) => {
                let depths = client.watches().values().map(|watch| watch.depth);
                let depths: String = depths.map(|depth| format!(", depth {depth}")).collect();
                show_claims(client.claims()) + &depths
            }
        }
    }

    fn variants(&self) -> Vec<(String, Self)> {
        let Self { policy, settings } = *self;
        let with = |(set, settings): (&str, _)| (set.to_owned(), Self { policy, settings });
        let mut all: Vec<_> = variants(settings).map(with).into();
        if policy == Policy::Plain {
            let lock_delay = Duration::from_secs(2);
            let acquire_timeout = Duration::from_millis(100);
            all.push(with((", delayed", RedisSettings { lock_delay, ..settings })));
            all.push(with((", impatient", RedisSettings { acquire_timeout, ..settings })));
        }
        all
    }
}
