//! `--option`, `--lease` and `--env`: what commands can pass to an adapter or an application.

use clap::Args;
use locklab_contract::text::{UsageError, parse_duration};
use locklab_scenarios::replay_commands::ReplayCommands;
use serde_json::{Map, Value};
use std::time::Duration;

/// The options of an adapter, by name.
pub(crate) type OptionMap = Map<String, Value>;

#[derive(Args, Debug)]
pub(crate) struct AdapterOptions {
    /// Pass an option to the adapter, such as `cautious=true` (repeatable)
    #[arg(long = "option", value_name = "KEY=VALUE", value_parser = option)]
    options: Vec<(String, Value)>,
}

/// `--env`: what every command that runs an application can pass to it.
#[derive(Args, Debug)]
pub(crate) struct Variables {
    /// Set a variable for an application's workers, checks and setup (repeatable)
    #[arg(long, value_name = "KEY=VALUE", value_parser = variable)]
    pub(crate) env: Vec<(String, String)>,
}

fn variable(text: &str) -> Result<(String, String), &'static str> {
    let pair = text.split_once('=').filter(|(key, _)| !key.is_empty());
    let (key, value) = pair.ok_or("expected KEY=VALUE, such as `FIXED=1`")?;
    Ok((key.to_owned(), value.to_owned()))
}

impl AdapterOptions {
    pub(crate) fn to_map(&self) -> OptionMap {
        self.options.iter().cloned().collect()
    }
}

/// Options as they may be saved or shown.
pub(crate) fn without_secrets(options: &OptionMap) -> OptionMap {
    let saved = options.iter().map(|(key, value)| {
        #[cfg(unix)]
        let value = &locklab_real::secrets::saved_option(key, value);
        (key.clone(), value.clone())
    });
    saved.collect()
}

/// Writes options as on a command line, each after a space. A secret is left for the user to supply.
pub(crate) fn arguments(options: &OptionMap) -> String {
    let argument = |(key, value): (&String, &Value)| {
        let text = match value {
            Value::String(text) if parse_value(text) == *value => text.clone(),
            _ => value.to_string(),
        };
        format!(" --option {}={}", ReplayCommands::quote(key), ReplayCommands::quote(&text))
    };
    without_secrets(options).iter().map(argument).collect()
}

/// Parses `KEY=VALUE`.
pub fn option(text: &str) -> Result<(String, Value), UsageError> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE, such as `cautious=true`")?;
    #[cfg_attr(not(unix), expect(unused_mut, reason = "only Unix runs adapters"))]
    let mut value = parse_value(value);
    #[cfg(unix)]
    locklab_real::secrets::restore_option(key, &mut value).map_err(|why| why.to_string())?;
    Ok((key.to_owned(), value))
}

/// The value of an option is JSON, or else a string.
fn parse_value(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| Value::from(text))
}

/// Parses a lease. A shorter one would measure this machine rather than the lock.
pub(crate) fn lease(text: &str) -> Result<Duration, UsageError> {
    let lease = parse_duration(text)?;
    if lease < Duration::from_millis(100) {
        return Err("the lease must be at least 100ms".into());
    }
    Ok(lease)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_options_keep_their_types_in_a_shell() {
        let given = ["a=true", "b=\"true\"", "c=two words", "d=[1,2]", "e=plain"];
        let options = given.into_iter().map(|text| option(text).unwrap()).collect();
        assert_eq!(
            arguments(&options),
            " --option a=true --option b='\"true\"' --option c='two words' --option d='[1,2]' \
             --option e=plain"
        );
    }
}
