//! Transcript text for nodes, and the settings that the conformance suite tests.

use super::participant::Record;
use super::{ConflictPolicy, Placement, TwoPhase, TwoPhaseServer, TwoPhaseSettings};
use locklab_conformance::{Conformance, or_nothing};
use std::time::Duration;

impl Conformance for TwoPhase {
    fn show_server(server: &Self::Server) -> String {
        let parts: Vec<String> = match server {
            TwoPhaseServer::Coordinator(coordinator) => {
                let voting = coordinator.voting().map(|attempt| format!("{attempt} is voting"));
                let commits = coordinator.log().commits().keys();
                voting.chain(commits.map(|attempt| format!("{attempt} is committed"))).collect()
            }
            TwoPhaseServer::Participant(participant) => {
                let ledger = participant.ledger();
                let records = ledger.records().iter().map(|(attempt, record)| match record {
                    Record::Prepared(_) => format!("{attempt} is prepared"),
                    Record::Committed(_) => format!("{attempt} is committed"),
                    Record::Renounced => format!("{attempt} is renounced"),
                });
                let waiting = participant.waiting().iter();
                let waiting = waiting.map(|wanted| format!("{} waits", wanted.attempt));
                let holds = ledger.holds().iter().map(|(lock, hold)| {
                    format!("{lock} is {}'s, token {}", hold.request.owner, hold.token)
                });
                records.chain(waiting).chain(holds).collect()
            }
        };
        or_nothing(parts)
    }

    fn show_client(client: &Self::Client) -> String {
        let claims = client.claims().values().map(|claim| {
            let locks: Vec<_> = claim.locks.iter().map(ToString::to_string).collect();
            let does = if claim.asking { "asks" } else { "waits to ask" };
            format!("{does} for {}", locks.join(", "))
        });
        let holdings = client.holdings().iter().map(|(lock, holding)| {
            if holding.releasing { format!("gives {lock} back") } else { format!("holds {lock}") }
        });
        or_nothing(claims.chain(holdings).collect())
    }

    fn variants(&self) -> Vec<(String, Self)> {
        const MILLI: Duration = Duration::from_millis(1);
        let usual = self.settings;
        let conflict = usual.conflict;
        let quick = TwoPhaseSettings {
            lease: Some(1_000 * MILLI),
            drift_percent: 7,
            acquire_timeout: 300 * MILLI,
            participants: 5,
            ..usual
        };
        let spread = TwoPhaseSettings {
            lease: None,
            coordinators: 2,
            placement: Placement::Spread,
            repeat: 700 * MILLI,
            ..usual
        };
        let mut all = vec![
            (format!(", {conflict:?}"), usual),
            (format!(", {conflict:?}, quick"), quick),
            (format!(", {conflict:?}, spread"), spread),
        ];
        // These variants differ from the others only if clients queue.
        if conflict == ConflictPolicy::Wait {
            let patient = TwoPhaseSettings { acquire_timeout: 20_000 * MILLI, ..usual };
            let precise = TwoPhaseSettings { drift_percent: 5, ..usual };
            let hurried = TwoPhaseSettings { wait_timeout: 100 * MILLI, ..usual };
            let short = TwoPhaseSettings { lease: Some(400 * MILLI), ..usual };
            let others = [
                (", patient", patient),
                (", precise", precise),
                (", hurried", hurried),
                (", a short lease", short),
            ];
            all.extend(others.map(|(set, settings)| (set.to_owned(), settings)));
        }
        all.into_iter().map(|(set, settings)| (set, Self { settings })).collect()
    }
}
