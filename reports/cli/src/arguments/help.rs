//! The first screen, and the list of commands by task.

use clap::Command;
use locklab_scenarios::program;

/// The commands that the help lists.
const TASKS: [(&str, &[&str]); 5] = [
    ("Choose and compare locks", &["choose", "about", "lease", "compare", "run", "load", "live"]),
    (
        "Test your code",
        &["test", "adapter", "search", "real", "replay", "shrink", "mutants", "judge"],
    ),
    ("Model-check a design", &["check", "explore"]),
    ("Work with results", &["report", "gate", "merge"]),
    ("Look things up", &["list", "completions", "man"]),
];

const FIRST_STEPS: &str =
    "Locklab tests distributed locks. It injects faults and reports which guarantees are violated.

Choose and compare locks:
  locklab choose                         find a lock for your requirements
  locklab run gc-pause-past-lease ttl    watch a lock fail, event by event
Test your code:
  locklab test redis-py                  find bugs in a lock library
  locklab adapter new my-lock            connect your own library
Model-check a design:
  locklab check ttl                      check every interleaving of a small system

`locklab help` lists the commands.
";

/// The output of the program without arguments.
pub(crate) fn first_steps() -> String {
    let name = program::name();
    let call = program::call();
    let mut text = FIRST_STEPS.replace("locklab ", &format!("{name} "));
    if call.starts_with("cargo") {
        text += &format!("Run `{name}` as `{call}` in this checkout.\n");
    }
    text
}

/// Replaces the flat list of commands, because the argument parser cannot group them.
pub(super) fn grouped(program: Command) -> Command {
    let header = program.get_styles().get_header();
    let literal = program.get_styles().get_literal();
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (task, names) in TASKS {
        template += &format!("\n{header}{task}:{header:#}\n");
        for command in names.iter().filter_map(|name| program.find_subcommand(name)) {
            let name = command.get_name();
            let about = command.get_about().unwrap_or_default();
            template += &format!("  {literal}{name:<11}{literal:#}  {about}\n");
        }
    }
    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    program.help_template(template)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::visible_commands;
    use std::collections::BTreeSet;

    #[test]
    #[cfg(unix)]
    fn the_help_lists_each_visible_command_once_within_100_columns() {
        let mut program = crate::arguments::definition();
        let mut listed: Vec<&str> = TASKS.iter().flat_map(|(_, names)| *names).copied().collect();
        listed.sort_unstable();
        assert_eq!(listed, Vec::from_iter(BTreeSet::from_iter(visible_commands(&program))));
        for hidden in program.get_subcommands().filter(|command| command.is_hide_set()) {
            let about = hidden.get_about().unwrap_or_default().to_string();
            assert!(about.ends_with("(internal)"), "`{}` is hidden", hidden.get_name());
        }
        let help = program.render_help().to_string();
        assert_eq!(help.lines().find(|line| line.len() > 100), None);
    }
}
