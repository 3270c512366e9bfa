//! Replaces the argument parser's errors where they miss the cause or use Rust's terms.

use crate::commands::visible_commands;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};
use locklab_scenarios::program;
use locklab_sim::names::nearest;

/// The commands that a build for another system lacks.
const UNIX_COMMANDS: [&str; 5] = ["about", "adapter", "live", "real", "test"];

/// Returns a better message for an error in `words`, the whole command line.
pub(super) fn hint(program: &Command, words: &[String], error: &clap::Error) -> Option<String> {
    let command = words
        .iter()
        .skip(1)
        .fold(program, |command, word| command.find_subcommand(word).unwrap_or(command));
    let invalid = context(error, ContextKind::InvalidArg);
    match error.kind() {
        ErrorKind::ValueValidation => invalid_value(&error.render().to_string()),
        ErrorKind::UnknownArgument => {
            let flag = invalid.first()?;
            negative_value(words, flag).or_else(|| positional_as_flag(command, flag))
        }
        ErrorKind::MissingRequiredArgument => missing_scenario(command, words, &invalid)
            .or_else(|| required_by_option(program, command, words, &invalid)),
        ErrorKind::ArgumentConflict => {
            let mut both = [invalid, context(error, ContextKind::PriorArg)].concat();
            both.sort_unstable();
            (both == ["--protocol <LOCK>", "[LOCK]"])
                .then(|| "the lock was given twice; pass either LOCK or `--protocol`".to_owned())
        }
        ErrorKind::InvalidSubcommand => {
            let typed = *context(error, ContextKind::InvalidSubcommand).first()?;
            if UNIX_COMMANDS.contains(&typed) && program.find_subcommand(typed).is_none() {
                return Some(format!("`{typed}` needs Unix; on Windows, use WSL 2"));
            }
            if error.get(ContextKind::SuggestedSubcommand).is_some() {
                return None;
            }
            let near = nearest(typed, visible_commands(command))?;
            Some(format!("unknown command `{typed}`; did you mean `{near}`?"))
        }
        _ => None,
    }
}

fn context(error: &clap::Error, kind: ContextKind) -> Vec<&str> {
    match error.get(kind) {
        Some(ContextValue::String(one)) => vec![one],
        Some(ContextValue::Strings(all)) => all.iter().map(String::as_str).collect(),
        _ => Vec::new(),
    }
}

/// Rewrites the messages of the parsers for numbers and booleans.
fn invalid_value(rendered: &str) -> Option<String> {
    let line = rendered.lines().next()?.strip_prefix("error: ")?;
    let (argument, problem) = line.rsplit_once(": ")?;
    let problem = match problem {
        "invalid digit found in string" | "cannot parse integer from empty string" => {
            "expected a whole number".to_owned()
        }
        "number too large to fit in target type" => "the number is too large".to_owned(),
        "value was not a boolean" => "expected `yes` or `no`".to_owned(),
        _ => {
            let (min, max) = problem.split_once(" is not in ")?.1.split_once("..")?;
            let min = if min.is_empty() { "0" } else { min };
            match max.strip_prefix('=') {
                Some(max) => format!("must be between {min} and {max}"),
                None => format!("must be at least {min}"),
            }
        }
    };
    Some(format!("{argument}: {problem}"))
}

/// Recognizes `--seed -1`, in which the parser takes the value for a flag.
fn negative_value(words: &[String], flag: &str) -> Option<String> {
    flag.strip_prefix('-').filter(|rest| rest.starts_with(|first: char| first.is_ascii_digit()))?;
    let pair = words.windows(2).find(|pair| pair[1].starts_with(flag))?;
    pair[0].starts_with("--").then(|| format!("`{}` must not be negative", pair[0]))
}

fn value_name(argument: &Arg) -> String {
    let name = argument.get_value_names().and_then(<[_]>::first);
    name.map_or(argument.get_id().as_str(), |name| name.as_str()).to_uppercase()
}

/// Returns the command with its positional arguments, such as `locklab run SCENARIO LOCK`.
fn usage(command: &Command) -> String {
    let names: Vec<String> = command.get_positionals().map(value_name).collect();
    format!("{} {} {}", program::name(), command.get_name(), names.join(" "))
}

/// Recognizes `run --scenario calm`, in which a positional argument is passed as an option.
fn positional_as_flag(command: &Command, flag: &str) -> Option<String> {
    let name = match flag.strip_prefix("--")?.trim_end_matches('s') {
        "protocol" => "LOCK".to_owned(),
        name => name.to_uppercase(),
    };
    let is_top_level = super::definition().find_subcommand(command.get_name()).is_some();
    (is_top_level && command.get_positionals().any(|argument| value_name(argument) == name))
        .then(|| format!("pass {name} without `{flag}`: `{}`", usage(command)))
}

/// Recognizes `run ttl`, in which the parser takes the lock for the scenario.
fn missing_scenario(command: &Command, words: &[String], missing: &[&str]) -> Option<String> {
    let lock = words.get(2).filter(|word| program::locks().entry(word).is_ok())?;
    (command.get_name() == "run" && missing == ["<LOCK>"]).then(|| {
        let name = program::name();
        format!(
            "the scenario is missing: `{name} run SCENARIO {lock}`; see `{name} list scenarios`"
        )
    })
}

/// Finds the option that requires a missing argument, by parsing the command line without each.
fn required_by_option(
    program: &Command,
    command: &Command,
    words: &[String],
    missing: &[&str],
) -> Option<String> {
    words.iter().enumerate().find_map(|(index, word)| {
        let long = word.strip_prefix("--")?.split('=').next()?;
        let option = command.get_arguments().find(|option| option.get_long() == Some(long))?;
        let has_value = option.get_action().takes_values() && !word.contains('=');
        let rest = words.get(index + 1 + usize::from(has_value)..)?;
        let result = program.clone().try_get_matches_from(words[..index].iter().chain(rest));
        let error = result.err();
        let still_missing = error.as_ref().map(|error| context(error, ContextKind::InvalidArg));
        let still_missing = still_missing.unwrap_or_default();
        let needed = missing.iter().find(|one| !still_missing.contains(one))?;
        let needed = needed.replace(['<', '>'], "").replace('|', "` or `").replace("...", "");
        Some(format!("`--{long}` requires `{needed}`"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_that_the_platform_lacks_says_that_it_needs_unix() {
        // The parser would otherwise suggest `list` for `live`.
        let program = Command::new("locklab").subcommand(Command::new("list"));
        for name in UNIX_COMMANDS {
            assert_eq!(
                crate::arguments::definition().find_subcommand(name).is_some(),
                cfg!(unix),
                "{name}"
            );
            let words = ["locklab", name].map(String::from);
            let error = program.clone().try_get_matches_from(&words).expect_err("it is absent");
            let expected = format!("`{name}` needs Unix; on Windows, use WSL 2");
            assert_eq!(hint(&program, &words, &error), Some(expected));
        }
    }
}
