//! Builds the commands that replay a failure.

use crate::{program, shell};
use locklab_contract::text::is_hidden;
use std::collections::BTreeMap;

/// The names of scenarios on the command line, each a name or the path of a file, and the commands
/// that play runs again.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ReplayCommands {
    paths: BTreeMap<String, String>,
    command: Option<String>,
    options: String,
}

impl ReplayCommands {
    /// From now on the scenario of this name is called by a path.
    pub fn by_path(&mut self, name: &str, path: &str) {
        self.paths.insert(name.to_owned(), path.to_owned());
    }

    /// From now on it is this command that plays a run again: it was one of real processes.
    pub fn by_command(&mut self, command: &str) {
        self.command = Some(command.to_owned());
    }

    /// From now on every command that plays a run again has these options too, with a blank before each.
    pub fn with_options(&mut self, options: &str) {
        options.clone_into(&mut self.options);
    }

    /// The options that every such command has.
    pub fn options(&self) -> &str {
        &self.options
    }

    /// The path by which a scenario is called, if it is not called by its name.
    pub fn path(&self, scenario: &str) -> Option<&str> {
        self.paths.get(scenario).map(String::as_str)
    }

    /// The name of a scenario on the command line: its own, or its path.
    pub fn call(&self, scenario: &str) -> String {
        self.path(scenario).unwrap_or(scenario).to_owned()
    }

    /// The command that plays a run again and tells its story.
    pub fn replay(&self, scenario: &str, protocol: &str, seed: u64) -> String {
        if let Some(command) = &self.command {
            return command.clone();
        }
        let lock = program::lock_arguments(protocol)
            .unwrap_or_else(|| format!("--protocol {}", quoted_lock(protocol)));
        let (scenario, options) = (Self::quote(&self.call(scenario)), &self.options);
        format!("{} run {scenario} {lock} --seed {seed}{options}", program::call())
    }

    /// Quotes a word for a shell's command line.
    pub fn quote(word: &str) -> String {
        quote_visibly(word, &[])
    }

    /// The command that runs a scenario with real processes.
    pub fn live(&self, scenario: &str, protocol: &str) -> String {
        let (scenario, protocol) = (Self::quote(&self.call(scenario)), Self::quote(protocol));
        format!("{} live {protocol} --scenario {scenario}", program::call())
    }
}

/// Quotes the name of a lock. The punctuation of its settings means nothing to a shell.
pub fn quoted_lock(name: &str) -> String {
    // Zsh expands a word that begins with `=`.
    quote_visibly(name, if name.starts_with('=') { &[] } else { &['=', ','] })
}

/// Like [`shell::quote`], with escapes for invisible characters.
fn quote_visibly(word: &str, unquoted: &[char]) -> String {
    if !word.contains(is_hidden) {
        return shell::quote(word, unquoted);
    }
    let shown = word.bytes().map(|byte| match byte {
        b'\'' | b'\\' => format!("\\{}", char::from(byte)),
        b' '..=b'~' => char::from(byte).to_string(),
        _ => format!("\\x{byte:02x}"),
    });
    format!("$'{}'", shown.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_with_a_blank_is_quoted() {
        let mut calls = ReplayCommands::default();
        calls.by_path("a", "my files/a.toml");
        let command = calls.replay("a", "ttl", 7);
        assert_eq!(command, "cargo run --release -- run 'my files/a.toml' --protocol ttl --seed 7");
    }

    /// A report may say that any text is a lock.
    #[test]
    fn no_name_is_a_command_of_its_own() {
        let command = ReplayCommands::default().replay("$(a)", "ttl; b", 7);
        assert_eq!(command, "cargo run --release -- run '$(a)' --protocol 'ttl; b' --seed 7");
    }

    #[test]
    fn an_invisible_character_is_escaped() {
        assert_eq!(ReplayCommands::quote("a'\u{1b}\0"), r"$'a\'\x1b\x00'");
        assert_eq!(quoted_lock("ttl:a=1,b=\n"), r"$'ttl:a=1,b=\x0a'");
        assert_eq!(quoted_lock("ttl:a=1,b=2"), "ttl:a=1,b=2");
    }
}
