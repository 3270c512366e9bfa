//! `agreement`: protocol-specific invariants, checked after every server step.
//!
//! What servers must agree on depends on the protocol: the outcome of a transaction, the leader of
//! a term, the entry at an index. Each protocol checks the state of its running servers in
//! [`Protocol::agreement`]. It can use [`Facts`] to compare with earlier states, including those of
//! servers that have since crashed.

use super::monitor::{FirstViolation, Monitor, MonitorSettings, Watches};
use super::run_state::RunState;
use super::verdict::Verdict;
use locklab_contract::contract::{AgreementResult, Facts, Observation, ServerView};
use locklab_contract::id::ServerId;
use locklab_contract::time::Time;

/// Watches `agreement`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct Agreement {
    facts: Facts,
    kept: bool,
    first_violation: FirstViolation,
}

impl Watches for Agreement {
    fn new(_: MonitorSettings) -> Self {
        Self::default()
    }

    fn look(&mut self, at: Time, servers: &dyn ServerView, stepped: ServerId) {
        match servers.agreement(stepped, &mut self.facts) {
            AgreementResult::NothingToAgree => {}
            AgreementResult::Kept => self.kept = true,
            AgreementResult::Broken(reason) => self.first_violation.set(at, reason),
        }
    }
}

impl Monitor for Agreement {
    fn observe(&mut self, _: Time, _: &Observation, _: &RunState) {}

    fn is_broken(&self) -> bool {
        self.first_violation.is_set()
    }

    fn verdict(&self, _: Time, _: &RunState) -> Verdict {
        let idle = "the servers replicated no decision";
        self.first_violation.verdict_unless((!self.kept).then_some(idle))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::{MonitorSettings, Monitors};
    use locklab_contract::contract::NoServer;
    use locklab_contract::prelude::*;

    /// A protocol without nodes, which always reports the same result.
    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    struct Reports(AgreementResult);

    impl Protocol for Reports {
        type Message = Never;
        type Server = NoServer<Never>;
        type Client = NoServer<Never>;

        fn name(&self) -> &'static str {
            "reports"
        }

        fn server(&self, _: ServerId, (): &()) -> Self::Server {
            unreachable!("the test starts no node")
        }

        fn client(&self, _: ClientId, (): &()) -> Self::Client {
            unreachable!("the test starts no node")
        }

        fn owners(&self, _: Servers<'_, Self>, _: LockId) -> Vec<Owner> {
            Vec::new()
        }

        fn agreement(&self, _: Servers<'_, Self>, _: ServerId, _: &mut Facts) -> AgreementResult {
            self.0.clone()
        }
    }

    /// The verdict of all monitors together after one look at servers that say this.
    fn verdict_of(accord: AgreementResult) -> Verdict {
        let settings =
            MonitorSettings { semantics: Semantics::default(), progress_bound: Duration::ZERO };
        let mut monitors = Monitors::new(settings);
        monitors.look(Time(5), &(&Reports(accord), Servers::new(&[])), ServerId(1));
        let verdict = monitors.verdict(Guarantee::Agreement, Time(9));
        assert_eq!(monitors.is_broken(Guarantee::Agreement), verdict.is_broken());
        verdict
    }

    #[test]
    fn a_break_is_broken_and_silence_is_not_held() {
        assert!(matches!(
            verdict_of(AgreementResult::NothingToAgree),
            Verdict::NotExercised { .. }
        ));
        assert_eq!(verdict_of(AgreementResult::Kept), Verdict::Held);
        let quarrel = "two leaders in term 1";
        let broken = Verdict::broken(Time(5), quarrel);
        assert_eq!(verdict_of(AgreementResult::Broken(quarrel.to_owned())), broken);
    }
}
