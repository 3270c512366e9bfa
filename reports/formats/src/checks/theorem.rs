//! The result of checking the fencing theorem, in the form of any other check.

use super::{CheckVerdict, CheckedConfiguration, CheckedGuarantee};
use locklab_contract::contract::Guarantee;
use locklab_models::fencing::{FencingModel, FencingReport};
use locklab_text::terminal::many;

/// The name of the fencing theorem on the command line and in reports.
pub const THEOREM: &str = "theorem";

impl CheckedConfiguration {
    /// Returns the result for one instance of the fencing theorem.
    pub fn of_theorem(model: &FencingModel, report: &FencingReport) -> Self {
        let verdict = |broken| if broken { CheckVerdict::Broken } else { CheckVerdict::Exhausted };
        let counterexample = report.counterexample.clone();
        let guarantee = CheckedGuarantee {
            guarantee: Guarantee::NoLostUpdate.name().to_owned(),
            verdict: verdict(counterexample.is_some()),
            expected: verdict(model.omitted().is_some()),
            untried: Vec::new(),
            reason: counterexample.as_ref().map(|found| found.reason.clone()),
            story: counterexample.map(|found| found.story).unwrap_or_default(),
        };
        let premises = model.omitted().map_or("all premises", |premise| premise.negation());
        let stragglers = many(model.stragglers(), "abandoned message");
        Self {
            protocol: THEOREM.to_owned(),
            about: format!("{}, {premises}", many(model.clients(), "client")),
            bounds: format!(
                "unlimited acquires, pauses, retries, duplicates and crashes; at most {stragglers} in \
                 flight (a message is abandoned once its client stops waiting for it)"
            ),
            cuts: Vec::new(),
            states: report.unique as u64,
            generated: report.generated as u64,
            guarantees: vec![guarantee],
            missed: Vec::new(),
            landmarks: Vec::new(),
        }
    }
}
