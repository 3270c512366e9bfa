//! Transcript text for nodes, and the settings that the conformance suite tests.

use super::TtlReplicated;
use crate::common::testing::{show_claims, variants};
use locklab_conformance::Conformance;

impl Conformance for TtlReplicated {
    fn show_server(server: &Self::Server) -> String {
        let role = if server.is_primary() { "primary" } else { "replica" };
        format!("{role} of epoch {}: {}", server.epoch(), server.keys())
    }

    fn show_client(client: &Self::Client) -> String {
        show_claims(client.claims())
    }

    fn variants(&self) -> Vec<(String, Self)> {
        let waits = [(false, ""), (true, ", waits for its replica")];
        let of = |(set, settings)| {
            waits.map(|(wait_for_replica, waits)| {
                (format!("{set}{waits}"), Self { settings, wait_for_replica, ..*self })
            })
        };
        variants(self.settings).into_iter().flat_map(of).collect()
    }
}
