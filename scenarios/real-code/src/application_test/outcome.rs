//! Tells a violated invariant from a check that could not run.

use locklab_virtual_time::ExitStatus;

/// The exit codes by which a command or its shell says that it could not check anything.
const CANNOT_CHECK: std::ops::RangeFrom<i32> = 125..;

const MAX_REASON_LINES: usize = 3;
const MAX_LINE_LENGTH: usize = 300;

/// What programs print, in lower case, if they cannot be loaded or cannot reach a server.
#[rustfmt::skip]
const TROUBLE: [&str; 19] = [
    "can't open file", "cannot find module", "cannot find package", "could not find or load main class",
    "command not found", ": not found", "syntaxerror", "indentationerror", "syntax error", "connection refused", "econnrefused",
    "could not connect", "connection to server", "name resolution", "no such host", "context deadline exceeded",
    "error:  relation", "error:  column", "clusterdown",
];

/// What runtimes print for an uncaught exception.
const UNCAUGHT: [&str; 4] = [
    "Traceback (most recent call last)",
    "\nNode.js v",
    "Exception in thread \"",
    "panic: runtime error",
];

/// The exceptions that a check raises on purpose.
#[rustfmt::skip]
const DELIBERATE: [&str; 7] = [
    "AssertionError", "Error", "Exception", "IllegalStateException", "RuntimeError", "RuntimeException", "ValueError",
];

/// What a check shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Verdict {
    Held,
    Violated(String),
    /// It could not run, for this reason.
    Failed(String),
    /// An assertion was not reached, or has not been true yet.
    Unreached,
}

/// How a command ended.
#[derive(Clone, Debug, Default)]
pub(super) struct Outcome {
    /// `None` if it did not end in time.
    pub(super) status: Option<ExitStatus>,
    pub(super) stdout: Vec<u8>,
    /// Both streams.
    pub(super) output: Vec<u8>,
}

impl Outcome {
    pub(super) fn verdict(&self) -> Verdict {
        let output = String::from_utf8_lossy(&self.output);
        let is_uncaught = UNCAUGHT.iter().any(|it| output.contains(it));
        let exception = output.lines().rev().find_map(exception).filter(|_| is_uncaught);
        let reason = exception.map_or_else(|| last_lines(&output), |(_, line)| shortened(line));
        let is_accident =
            is_uncaught && exception.is_none_or(|(name, _)| !DELIBERATE.contains(&name));
        let lower_case = output.to_lowercase();
        match self.status {
            Some(ExitStatus::Code(0)) => Verdict::Held,
            Some(ExitStatus::Code(code))
                if !CANNOT_CHECK.contains(&code)
                    && !is_accident
                    && !TROUBLE.iter().any(|it| lower_case.contains(it)) =>
            {
                let silent = format!("exit code {code}, with no output");
                Verdict::Violated(if reason.is_empty() { silent } else { reason })
            }
            Some(status) if reason.is_empty() => Verdict::Failed(status.to_string()),
            Some(status) => Verdict::Failed(format!("{status}: {reason}")),
            None => Verdict::Failed("it does not end".to_owned()),
        }
    }

    /// The number that a progress command has printed last.
    pub(super) fn number(&self) -> Result<f64, String> {
        if let Verdict::Violated(why) | Verdict::Failed(why) = self.verdict() {
            return Err(why);
        }
        let stdout = String::from_utf8_lossy(&self.stdout);
        // `redis-cli GET` prints an empty line for a counter that does not exist yet.
        let number = stdout.split_whitespace().last().unwrap_or("0").parse().ok();
        let wrong = || format!("it must print a number, but printed: {}", last_lines(&stdout));
        number.filter(|it: &f64| it.is_finite()).ok_or_else(wrong)
    }
}

/// The name of the exception that a line reports, and the line.
fn exception(line: &str) -> Option<(&str, &str)> {
    let line = line
        .strip_prefix("Exception in thread ")
        .map_or(Some(line), |it| Some(it.split_once("\" ")?.1))?;
    let path = line.split([':', ' ']).next()?;
    let name = path.rsplit('.').next()?;
    let is_qualified = path.contains('.')
        && name.starts_with(char::is_uppercase)
        && line[path.len()..].starts_with(':');
    // A library's own `Error`, such as `psycopg.Error`, is not the language's.
    let name = if path.starts_with("java.lang.") { name } else { path };
    (is_qualified || name.ends_with("Error") || name.ends_with("Exception")).then_some((name, line))
}

fn shortened(line: &str) -> String {
    line.trim().chars().take(MAX_LINE_LENGTH).collect()
}

pub(super) fn last_lines(output: &str) -> String {
    let lines = Vec::from_iter(output.lines().map(shortened).filter(|line| !line.is_empty()));
    lines[lines.len().saturating_sub(MAX_REASON_LINES)..].join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(code: i32, output: &str) -> Verdict {
        Outcome {
            status: Some(ExitStatus::Code(code)),
            output: output.into(),
            ..Outcome::default()
        }
        .verdict()
    }

    #[test]
    fn a_deliberate_failure_is_a_violation() {
        let violated = |reason: &str| Verdict::Violated(reason.to_owned());
        assert_eq!(verdict(1, "6 after 7 jobs\n"), violated("6 after 7 jobs"));
        let python = "Traceback (most recent call last):\n  File \"c.py\"\nAssertionError: twice\n";
        assert_eq!(verdict(1, python), violated("AssertionError: twice"));
        let node = "c.js:3\nthrow new Error('twice')\n^\n\nError: twice\n    at c.js:3\n\nNode.js v22.1.0\n";
        assert_eq!(verdict(1, node), violated("Error: twice"));
        let java = "Exception in thread \"main\" java.lang.AssertionError: twice\n\tat C.main\n";
        assert_eq!(verdict(1, java), violated("java.lang.AssertionError: twice"));
    }

    #[test]
    fn a_check_that_could_not_run_is_no_violation() {
        for (code, output) in [
            (125, ""),
            (127, "sh: 1: jq: not found"),
            (2, "python3: can't open file 'c.py'"),
            (1, "Traceback (most recent call last):\nModuleNotFoundError: No module named 'x'"),
            (
                1,
                "Traceback (most recent call last):\npsycopg.errors.UndefinedTable: no jobs\nLINE 1: x",
            ),
            (1, "Error: connect ECONNREFUSED 10.1.0.1:6379\n\nNode.js v22.1.0"),
            (1, "psql: error: connection to server at \"postgres\" failed"),
        ] {
            assert!(matches!(verdict(code, output), Verdict::Failed(_)), "{output}");
        }
    }
}
