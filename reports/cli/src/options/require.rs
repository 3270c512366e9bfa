//! `--require`: guarantees that must hold, whether or not the lock promises them.

use crate::error::CliError;
use crate::output;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use locklab_contract::contract::Guarantee;
use locklab_scenarios::scenario::Scenario;
use locklab_test_report::GuaranteeName;
use std::sync::LazyLock;

static NAMES: LazyLock<Vec<String>> =
    LazyLock::new(|| GuaranteeName::all().map(|name| name.to_string()).collect());

#[derive(Args, Debug)]
pub(crate) struct Require {
    /// Fail if this guarantee is violated, even where the lock does not promise it; repeat the
    /// option or separate names with commas. See `locklab list guarantees`
    #[arg(long = "require", value_name = "GUARANTEE", value_delimiter = ',', value_parser = guarantee(), hide_possible_values = true)]
    names: Vec<GuaranteeName>,
}

fn guarantee() -> impl TypedValueParser<Value = GuaranteeName> {
    PossibleValuesParser::new(NAMES.iter().map(String::as_str)).map(|text| {
        let name = GuaranteeName::all().find(|name| name.to_string() == text);
        name.expect("only the names of guarantees are accepted")
    })
}

/// The guarantees that scenarios must keep.
pub(crate) struct Required(pub(crate) Vec<Guarantee>);

impl Required {
    /// Adds the requirements to a scenario.
    pub(crate) fn apply(&self, scenario: Scenario) -> Scenario {
        self.0.iter().copied().fold(scenario, Scenario::require)
    }
}

impl Require {
    /// The requirements for scenarios, which check a part of a guarantee by checking all of it.
    pub(crate) fn for_scenarios(&self) -> Result<Required, CliError> {
        let mut guarantees = Vec::new();
        for &name in &self.names {
            let guarantee = name.guarantee();
            if !name.is_checked_by_scenarios() {
                return Err(CliError::Asked(format!(
                    "only `test` checks `{name}`\n  help: in a scenario, `--require {guarantee}` \
                     detects a waiter that starves"
                )));
            }
            if name != GuaranteeName::Whole(guarantee) {
                output::tell(&format!("note: a scenario checks `{name}` as part of `{guarantee}`"));
            }
            if !guarantees.contains(&guarantee) {
                guarantees.push(guarantee);
            }
        }
        Ok(Required(guarantees))
    }

    /// The requirements for `locklab test` and its reports.
    pub(crate) fn for_test(&self) -> Result<&[GuaranteeName], CliError> {
        match self.names.iter().find(|name| !name.is_checked_by_test()) {
            None => Ok(&self.names),
            Some(name) => Err(CliError::Asked(format!(
                "`test` does not check `{name}`\n  help: require it in scenarios, with `compare \
                 --adapter ADAPTER --require {name}`"
            ))),
        }
    }
}
