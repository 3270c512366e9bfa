//! Sample checks for tests.

use super::{
    BoundHits, CheckVerdict, CheckedConfiguration, CheckedGuarantee, CheckedLandmark, ModelReport,
};

/// The verdict of a search on a guarantee.
pub(crate) fn judged(
    guarantee: &str,
    verdict: CheckVerdict,
    expected: CheckVerdict,
) -> CheckedGuarantee {
    let broken = verdict == CheckVerdict::Broken;
    let moves = ["c1 requests L1", "c2 is granted <L1> too"].map(str::to_owned);
    CheckedGuarantee {
        guarantee: guarantee.to_owned(),
        verdict,
        expected,
        untried: Vec::new(),
        reason: broken.then(|| "c2 was granted <L1> while c1 held it".to_owned()),
        story: if broken { moves.to_vec() } else { Vec::new() },
    }
}

/// A check in which everything is as expected: something breaks, the rest is exhausted.
pub(crate) fn check(protocol: &str) -> CheckedConfiguration {
    CheckedConfiguration {
        protocol: protocol.to_owned(),
        about: "1 server, 2 clients, a storage of a test".to_owned(),
        bounds: "2 acquires a client, 24 messages in flight".to_owned(),
        cuts: vec![BoundHits { bound: "retries".to_owned(), moves: 3 }],
        states: 123_456,
        generated: 234_567,
        guarantees: vec![
            judged("mutual-exclusion", CheckVerdict::Broken, CheckVerdict::Broken),
            judged("token-order", CheckVerdict::Exhausted, CheckVerdict::Exhausted),
        ],
        missed: Vec::new(),
        landmarks: vec![CheckedLandmark {
            name: "somebody waits".to_owned(),
            found: true,
            story: vec!["c1 requests L1".to_owned()],
        }],
    }
}

/// The same, and nothing is as expected: what should hold breaks, what should break does not.
pub(crate) fn wrong(protocol: &str) -> CheckedConfiguration {
    let mut wrong = check(protocol);
    wrong.guarantees = vec![
        judged("mutual-exclusion", CheckVerdict::Exhausted, CheckVerdict::Broken),
        judged("token-order", CheckVerdict::Broken, CheckVerdict::Exhausted),
    ];
    wrong
}

/// A report of some checks.
pub(crate) fn report(checks: impl IntoIterator<Item = CheckedConfiguration>) -> ModelReport {
    ModelReport { checks: checks.into_iter().collect(), ..ModelReport::default() }
}
