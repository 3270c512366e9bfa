//! The questions that `choose` asks in a terminal.

use super::products::{imply_a_replica, selected_by, servers};
use crate::error::CliError;
use locklab_contract::text::parse_duration;
use locklab_limits::advice::{Requirements, WorkloadKind};
use locklab_text::terminal::Terminal;
use locklab_text::visible::one_line;
use std::io::{BufRead, Write};
use std::time::Duration;

const WORKLOADS: [(&str, WorkloadKind); 4] = [
    ("short", WorkloadKind::Short),
    ("long", WorkloadKind::Long),
    ("scheduled", WorkloadKind::Scheduled),
    ("leader", WorkloadKind::Leader),
];

const YES_OR_NO: [(&str, bool); 2] = [("yes", true), ("no", false)];

/// A dialogue with the user.
pub(super) struct Interview<'a, R, W> {
    pub(super) input: R,
    pub(super) output: W,
    pub(super) terminal: &'a Terminal,
}

impl<R: BufRead, W: Write> Interview<'_, R, W> {
    /// Asks for everything that decides the answer and that no option has specified.
    pub(super) fn complete(
        &mut self,
        needs: &mut Requirements,
        has_pause: bool,
        have: &mut Vec<String>,
    ) -> Result<(), CliError> {
        let question = "If two clients hold the lock at once, can that damage data, or does it only waste work?";
        let harms = [("damage", true), ("waste", false)];
        needs.correctness = self.ask(question, "damage", |text| one_of(text, &harms))?;
        let question = "What does the lock guard: short critical sections, a long job, a scheduled \
                        job or a leader? (short, long, scheduled, leader)";
        let workload = match needs.workload {
            Some(workload) => workload,
            None => self.ask(question, "short", |text| one_of(text, &WORKLOADS))?,
        };
        needs.workload = Some(workload);
        if needs.system.hold.is_none() && workload != WorkloadKind::Leader {
            let question = "What is the longest time for which a client holds the lock?";
            needs.system.hold = Some(self.ask_time(question, workload.default_job())?);
        }
        if !has_pause {
            let question = "What is the longest process pause, such as a garbage collection?";
            needs.pause = self.ask_time(question, needs.pause)?;
        }
        if have.is_empty() {
            let known = servers().into_iter().collect::<Vec<_>>().join(", ");
            let question = format!("What do you run already? ({known}, or a library or service)");
            *have = self.ask(&question, "anything", products)?;
        }
        if needs.replicas.is_none() && !imply_a_replica(have) {
            let question = "Does a replica take over if your Redis or database server fails?";
            let answers = [("yes", Some(true)), ("no", Some(false)), ("unknown", None)];
            needs.replicas = self.ask(question, "unknown", |text| one_of(text, &answers))?;
        }
        if needs.correctness && !needs.same_database {
            let question = "Is the data in one SQL database, which could also hold the lock?";
            needs.same_database = self.ask(question, "no", |text| one_of(text, &YES_OR_NO))?;
        }
        if needs.correctness && !needs.checks_tokens {
            let question = "Can the storage reject reads and writes with a stale fencing token?";
            needs.checks_tokens = self.ask(question, "no", |text| one_of(text, &YES_OR_NO))?;
        }
        self.write("\n")
    }

    fn ask_time(&mut self, question: &str, default: Duration) -> Result<Duration, CliError> {
        let default = humantime::format_duration(default).to_string();
        self.ask(question, &default, |text| parse_duration(text).map_err(Into::into))
    }

    /// Asks until `parse` accepts the answer. An empty answer selects the default.
    fn ask<T>(
        &mut self,
        question: &str,
        default: &str,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Result<T, CliError> {
        loop {
            self.write(&self.terminal.wrap(&format!("{question} [{default}] "), 0))?;
            let mut line = Vec::new();
            if self.input.read_until(b'\n', &mut line).map_err(failed)? == 0 {
                self.write("\n")?;
                let message =
                    "the input ended before the last answer; pass `--impact` to use options only";
                return Err(CliError::Asked(message.to_owned()));
            }
            let line = String::from_utf8_lossy(&line);
            match parse(Some(line.trim()).filter(|text| !text.is_empty()).unwrap_or(default)) {
                Ok(answer) => return Ok(answer),
                Err(why) => {
                    self.write(&(self.terminal.wrap(&format!("  {}", one_line(&why)), 2) + "\n"))?
                }
            }
        }
    }

    fn write(&mut self, text: &str) -> Result<(), CliError> {
        self.output.write_all(text.as_bytes()).map_err(failed)
    }
}

fn failed(error: std::io::Error) -> CliError {
    CliError::Asked(format!("cannot ask questions: {error}"))
}

/// Accepts an answer that contains one of the options, or that is the start of exactly one.
fn one_of<T: Copy>(text: &str, options: &[(&str, T)]) -> Result<T, String> {
    let text = text.to_lowercase();
    let mut matching = options.iter().filter(|(word, _)| {
        word.starts_with(&text) || text.split_whitespace().any(|typed| typed == *word)
    });
    let is_negated = text.split_whitespace().count() > 1 && text.starts_with("no");
    match (matching.next(), matching.next()) {
        (Some((_, value)), None) if !is_negated => Ok(*value),
        _ => {
            let words: Vec<&str> = options.iter().map(|(word, _)| *word).collect();
            Err(format!("answer with one of: {}", words.join(", ")))
        }
    }
}

fn products(text: &str) -> Result<Vec<String>, String> {
    if ["anything", "any", "nothing", "none"].contains(&text.to_lowercase().as_str()) {
        return Ok(Vec::new());
    }
    let names =
        text.split([',', ';', '/', '+', '&']).map(str::trim).filter(|name| !name.is_empty());
    let check = |name: &str| match selected_by(name) {
        Ok(_) => Ok(name.to_owned()),
        Err(CliError::Asked(why)) => Err(why),
        Err(error) => Err(error.to_string()),
    };
    names.map(check).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn interview(answers: &str) -> (Result<(Requirements, Vec<String>), CliError>, String) {
        let mut needs = Requirements::default();
        let mut have = Vec::new();
        let terminal = &Terminal::plain(160);
        let mut interview = Interview { input: answers.as_bytes(), output: Vec::new(), terminal };
        let result = interview.complete(&mut needs, false, &mut have);
        (result.map(|()| (needs, have)), String::from_utf8_lossy(&interview.output).into_owned())
    }

    #[test]
    fn an_invalid_answer_repeats_the_question() {
        let (result, dialogue) = interview(
            "\nl\na long job\nages\n20 min\n40s\nreddis\nRedis 7, AWS DynamoDB\ny\n\nY\n",
        );
        let (needs, have) = result.expect("every question was answered");
        assert_eq!(needs.workload, Some(WorkloadKind::Long));
        assert_eq!(
            (needs.job(), needs.pause),
            (Some(Duration::from_secs(1200)), Duration::from_secs(40))
        );
        assert_eq!(
            (needs.replicas, needs.same_database, needs.checks_tokens),
            (Some(true), false, true)
        );
        assert_eq!(have, ["Redis 7", "AWS DynamoDB"]);
        assert_eq!(dialogue.matches("What do you run already?").count(), 2, "{dialogue}");
        assert!(dialogue.contains("did you mean `redis`?"), "{dialogue}");
    }

    #[test]
    fn the_end_of_input_is_an_error() {
        assert!(interview("waste\n").0.is_err());
    }
}
