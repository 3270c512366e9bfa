//! The coordinator's record of requests, which makes duplicates harmless.

use crate::two_phase::message::{AttemptId, Tokens, TwoPhaseRequest};
use locklab_contract::id::{ClientId, Incarnation, Owner};
use std::collections::BTreeMap;

/// The number of requests before the newest of a client that are remembered; older ones count as
/// refused. A client has few requests at once: one for each set that it is asking for.
const REMEMBERED: u32 = 8;

/// The state of a request.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CommitStage {
    /// It is being voted on.
    Voting(AttemptId),
    /// It was committed.
    Granted {
        /// The tokens of the locks.
        tokens: Tokens,
        /// The newest copy of the request that had arrived by then.
        copy: u32,
    },
    /// It was aborted, or cancelled before it arrived.
    Refused,
}

/// The requests of all clients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Requests {
    stages: BTreeMap<TwoPhaseRequest, CommitStage>,
    newest: BTreeMap<ClientId, TwoPhaseRequest>,
}

impl Requests {
    /// Returns the state of a request; `None` for a new one.
    pub(crate) fn get(&self, request: TwoPhaseRequest) -> Option<&CommitStage> {
        let stage = self.stages.get(&request);
        stage.or_else(|| self.is_old(request).then_some(&CommitStage::Refused))
    }

    /// Returns true if a request is from a previous incarnation of its client, or far behind its
    /// newest one.
    fn is_old(&self, request: TwoPhaseRequest) -> bool {
        self.newest.get(&request.owner.client).is_some_and(|newest| {
            // A new incarnation numbers its requests from 1 again.
            let far_behind = request.number.saturating_add(REMEMBERED) < newest.number;
            request.owner < newest.owner || request.owner == newest.owner && far_behind
        })
    }

    /// Remembers the state of a request, and forgets the requests that are old by now.
    pub(crate) fn insert(&mut self, request: TwoPhaseRequest, stage: CommitStage) {
        let newest = self.newest.entry(request.owner.client).or_insert(request);
        *newest = request.max(*newest);
        let newest = *newest;
        self.stages.insert(request, stage);
        // A client's requests are adjacent, and the old ones come first.
        let owner = Owner { incarnation: Incarnation(0), ..request.owner };
        let of_client = self.stages.range(TwoPhaseRequest { owner, number: 0 }..=newest);
        let old = of_client.map(|(request, _)| *request).take_while(|it| self.is_old(*it));
        for request in Vec::from_iter(old) {
            if !matches!(self.stages.get(&request), Some(CommitStage::Voting(_))) {
                self.stages.remove(&request);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(life: u32, number: u32) -> TwoPhaseRequest {
        let owner = Owner { client: ClientId(1), incarnation: Incarnation(life) };
        TwoPhaseRequest { owner, number }
    }

    fn granted() -> CommitStage {
        CommitStage::Granted { tokens: Tokens::new(), copy: 1 }
    }

    #[test]
    fn a_copy_of_a_forgotten_request_is_refused() {
        let mut requests = Requests::default();
        assert_eq!(requests.get(request(1, 1)), None);
        requests.insert(request(1, 1), granted());
        requests.insert(request(1, 9), CommitStage::Refused);
        assert_eq!(requests.get(request(1, 1)), Some(&granted()));
        requests.insert(request(1, 10), CommitStage::Refused);
        assert_eq!(
            requests.get(request(1, 1)),
            Some(&CommitStage::Refused),
            "forgotten, and known old"
        );
        assert_eq!(requests.get(request(1, 5)), None, "it may have been overtaken");
        requests.insert(request(2, 1), CommitStage::Refused);
        assert_eq!(requests.get(request(1, 11)), Some(&CommitStage::Refused), "of an earlier life");
    }

    #[test]
    fn a_restarted_client_can_number_its_requests_from_one() {
        let mut requests = Requests::default();
        requests.insert(request(1, 100), granted());
        assert_eq!(requests.get(request(2, 1)), None);
        requests.insert(request(2, 1), granted());
        assert_eq!(requests.get(request(2, 1)), Some(&granted()));
    }
}
