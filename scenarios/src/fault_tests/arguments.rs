//! The command line of a test program.
//!
//! Cargo passes the same arguments to every test program of a crate, so this accepts all that libtest does.

use clap::builder::Resettable;
use clap::{Arg, ArgAction, CommandFactory, FromArgMatches};
use libtest_mimic::{Arguments, Trial};
use std::ffi::OsString;

/// Flags of libtest that change no result here.
const WITHOUT_EFFECT: [&str; 6] = [
    "exclude-should-panic",
    "force-run-in-process",
    "report-time",
    "ensure-time",
    "shuffle",
    "fail-fast",
];

/// The options, and any number of filters.
pub(super) struct Selection {
    pub(super) arguments: Arguments,
    filters: Vec<String>,
}

impl Selection {
    pub(super) fn parse(words: impl IntoIterator<Item = OsString>) -> Result<Self, clap::Error> {
        let flag = |name| Arg::new(name).long(name).hide(true);
        let matches = Arguments::command()
            .mut_arg("nocapture", |it| it.visible_alias("no-capture"))
            .mut_arg("filter", |it| it.action(ArgAction::Append))
            .mut_arg("quiet", |it| it.conflicts_with(Resettable::Reset))
            .mut_arg("test", |it| it.conflicts_with(Resettable::Reset))
            .args(WITHOUT_EFFECT.map(|name| flag(name).action(ArgAction::SetTrue)))
            .arg(flag("shuffle-seed"))
            .try_get_matches_from(words)?;
        let filters = Vec::from_iter(matches.get_many("filter").into_iter().flatten().cloned());
        let mut arguments = Arguments::from_arg_matches(&matches)?;
        arguments.filter.take_if(|_| filters.len() > 1);
        arguments.quiet &= arguments.format.is_none();
        arguments.bench &= !arguments.test;
        Ok(Self { arguments, filters })
    }

    /// Drops the tests that match none of several filters. The runner applies a single one.
    pub(super) fn filter(&self, mut trials: Vec<Trial>) -> Vec<Trial> {
        let matches = |name: &str, filter: &str| match self.arguments.exact {
            true => name == filter,
            false => name.contains(filter),
        };
        if self.filters.len() > 1 {
            trials.retain(|trial| self.filters.iter().any(|filter| matches(trial.name(), filter)));
        }
        trials
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selected(line: &str) -> Vec<String> {
        let words = ["tests"].into_iter().chain(line.split(' ')).map(OsString::from);
        let selection = Selection::parse(words).unwrap();
        let trials = ["calm", "calm_net", "crash", "pause"].map(|it| Trial::test(it, || Ok(())));
        let mut trials = selection.filter(trials.into());
        trials.retain(|trial| !selection.arguments.is_filtered_out(trial));
        trials.iter().map(|trial| trial.name().to_owned()).collect()
    }

    #[test]
    fn the_arguments_of_libtest_select_the_same_tests() {
        assert_eq!(selected("--no-capture crash"), ["crash"]);
        assert_eq!(selected("calm --test-threads 1 pause"), ["calm", "calm_net", "pause"]);
        assert_eq!(selected("calm pause --exact"), ["calm", "pause"]);
        assert_eq!(selected("calm pause --skip net"), ["calm", "pause"]);
        let unstable = "-Zunstable-options --report-time --shuffle-seed 7 -q --format json crash";
        assert_eq!(selected(unstable), ["crash"]);
    }
}
