//! `--require`: guarantees that must hold, whether or not the lock promises them.

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use locklab_protocols::contract::Guarantee;
use locklab_scenarios::scenario::Scenario;

#[derive(Args, Debug)]
pub(super) struct Require {
    /// Fail if this guarantee is violated, even where the lock does not promise it; repeat the
    /// option or separate names with commas
    #[arg(long = "require", value_name = "GUARANTEE", value_delimiter = ',', value_parser = guarantee())]
    pub(super) guarantees: Vec<Guarantee>,
}

fn guarantee() -> impl TypedValueParser<Value = Guarantee> {
    PossibleValuesParser::new(Guarantee::ALL.map(Guarantee::name))
        .map(|name| Guarantee::named(&name).expect("only the names of guarantees are accepted"))
}

impl Require {
    /// Adds the requirements to a scenario.
    pub(super) fn apply(&self, scenario: Scenario) -> Scenario {
        self.guarantees.iter().copied().fold(scenario, Scenario::require)
    }
}
