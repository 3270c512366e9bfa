//! Tells a violated invariant from a check that could not run.
//!
//! The exit code is not enough: a crash has the code of a violation, and a shell pipeline succeeds
//! although its query has failed. The servers' replies and the output are evidence too.

use super::exception;
use locklab_virtual_time::ExitStatus;
use std::collections::BTreeMap;

/// The exit codes by which a command or its shell says that it could not check anything.
const CANNOT_CHECK: std::ops::RangeInclusive<i32> = 125..=192;

const MAX_REASON_LINES: usize = 3;
const MAX_LINE_LENGTH: usize = 300;

/// The start of a line that PostgreSQL adds to every error of a `DO` block.
const INLINE_CONTEXT: &str = "CONTEXT:  PL/pgSQL function inline_code_block";

/// What programs print, in lower case, if they cannot be loaded or cannot reach a server.
#[rustfmt::skip]
const TROUBLE: [&str; 22] = [
    "can't open file", "no module named", "cannot find module", "cannot find package",
    "could not find or load main class", "command not found", "connection refused", "econnrefused", "enotfound",
    "eai_again", "could not connect to", "failed to connect to", "connection to server", "could not resolve host",
    "could not translate host", "name resolution", "name or service not known", "no such host", "no route to host",
    "context deadline exceeded", "jq: error", "error: compilation failed",
];

/// The classes of SQLSTATE that concern the connection, the statement or the server, and not the data.
const SQL_TROUBLE: [&[u8]; 9] = [b"08", b"0A", b"28", b"3D", b"3F", b"42", b"53", b"57", b"58"];

/// The starts of the replies by which Redis and HTTP servers refuse to answer.
#[rustfmt::skip]
const REFUSALS: [&str; 10] = [
    "-BUSY", "-CLUSTERDOWN", "-ERR syntax", "-ERR wrong number", "-LOADING", "-MASTERDOWN", "-NOAUTH", "-WRONGTYPE",
    "HTTP/1.0 5", "HTTP/1.1 5",
];

/// What a check shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Verdict {
    Held,
    Violated(String),
    /// It could not run, for this reason.
    Failed(String),
    /// An assertion was not reached, or has not been true yet.
    Unreached,
}

/// Why a progress command has given no count.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum CountError {
    #[error("{reason}")]
    Command { reason: String },
    #[error("it must print a number, but printed: {output}")]
    NotANumber { output: String },
}

/// How a command ended.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outcome {
    /// `None` if it did not end in time.
    pub(crate) status: Option<ExitStatus>,
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: Vec<u8>,
    /// Both streams.
    pub(crate) output: Vec<u8>,
    /// The nodes that have sent it anything, each with whether it never refused to answer.
    pub(crate) answers: BTreeMap<usize, bool>,
    /// The last request that a server refused to answer.
    pub(crate) refusal: Option<String>,
}

impl Outcome {
    pub(crate) fn is_success(&self) -> bool {
        self.status.is_some_and(ExitStatus::success)
    }

    /// Whether it has failed or hangs, without saying that it cannot check anything.
    pub(crate) fn is_failure(&self) -> bool {
        self.status.is_none_or(
            |it| matches!(it, ExitStatus::Code(code @ 1..) if !CANNOT_CHECK.contains(&code)),
        )
    }

    /// The gist of the output.
    fn reason(&self) -> String {
        let output = significant(&self.output);
        let told = output.split_inclusive('\n').filter(|it| !it.starts_with(INLINE_CONTEXT));
        let last = || last_lines(&String::from_iter(told));
        exception::find(&output).map_or_else(last, |it| shortened(&it.text))
    }

    /// Its uncaught exception, or else its last line.
    pub(crate) fn last_words(&self) -> Option<String> {
        let output = significant(&self.output);
        let last = || output.lines().map(shortened).rfind(|line| !line.is_empty());
        exception::find(&output).map(|it| shortened(&it.text)).or_else(last)
    }

    /// How it ended, and why.
    pub(crate) fn describe(&self) -> String {
        match (self.status, self.reason()) {
            (Some(status), reason) if reason.is_empty() => status.to_string(),
            (Some(status), reason) => format!("{status}: {reason}"),
            (None, _) => "it does not end".to_owned(),
        }
    }

    pub(crate) fn verdict(&self) -> Verdict {
        let code = match self.status {
            Some(ExitStatus::Code(code)) if !CANNOT_CHECK.contains(&code) => code,
            _ => return Verdict::Failed(self.describe()),
        };
        // A check that passes may print any data.
        let output = significant(if code == 0 { &self.stderr } else { &self.output });
        let exception = exception::find(&output);
        let is_meant = exception.as_ref().is_some_and(|it| it.is_deliberate);
        // The message of a deliberate exception may quote data too.
        let is_own = |line: &str| is_meant && code != 0 && line.contains("AssertionError");
        let trouble = output.lines().rfind(|line| is_trouble(line) && !is_own(line));
        let accident = exception.filter(|_| !is_meant || code == 0).map(|it| it.text);
        let doubt = accident.as_deref().or(self.refusal.as_deref()).or(trouble);
        match (doubt, self.reason()) {
            (Some(why), _) => Verdict::Failed(shortened(why)),
            (None, _) if code == 0 => Verdict::Held,
            (None, reason) if reason.is_empty() => {
                Verdict::Violated(format!("exit code {code}, with no output"))
            }
            (None, reason) => Verdict::Violated(reason),
        }
    }

    /// The number that a progress command has printed last.
    pub(crate) fn number(&self) -> Result<f64, CountError> {
        if let Verdict::Violated(why) | Verdict::Failed(why) = self.verdict() {
            return Err(CountError::Command { reason: why });
        }
        let stdout = String::from_utf8_lossy(&self.stdout);
        // `redis-cli GET` prints an empty line for a counter that does not exist yet.
        let number = stdout.split_whitespace().last().unwrap_or("0").parse().ok();
        let wrong = || CountError::NotANumber { output: last_lines(&stdout) };
        number.filter(|it: &f64| it.is_finite()).ok_or_else(wrong)
    }
}

fn significant(output: &[u8]) -> String {
    exception::without_ignored(&String::from_utf8_lossy(output))
}

fn is_trouble(line: &str) -> bool {
    let line = line.to_lowercase();
    let speaker = line.split(": ").next().and_then(|it| it.rsplit('/').next()).unwrap_or_default();
    let is_shell = speaker.ends_with(".sh") || ["sh", "bash"].contains(&speaker);
    is_shell && ["not found", "syntax error", "cannot open"].iter().any(|it| line.contains(it))
        || TROUBLE.iter().any(|it| line.contains(it))
}

/// The error in a server's reply, if it says nothing about the data.
pub(crate) fn refusal(reply: &[u8]) -> Option<String> {
    if REFUSALS.iter().any(|it| reply.starts_with(it.as_bytes())) {
        return String::from_utf8_lossy(reply).lines().next().map(|it| it.trim_matches('-').into());
    }
    // MySQL's error is one packet, with a length, a sequence number, a marker, a code and the SQLSTATE.
    if let [low, high, 0, _, 0xff, _, _, b'#', rest @ ..] = reply
        && usize::from(u16::from_le_bytes([*low, *high])) + 4 == reply.len()
    {
        let message = rest.get(5..).filter(|_| SQL_TROUBLE.iter().any(|it| rest.starts_with(it)));
        // The `mysql` client provokes this error to learn the server's syntax.
        let message = message.filter(|it| !it.ends_with(b"near '$$' at line 1"));
        return message.map(|it| String::from_utf8_lossy(it).into_owned());
    }
    // PostgreSQL's error has the fields severity, code and message, in this order.
    let fields = Vec::from_iter(reply.split(|it| *it == 0));
    fields.windows(3).find_map(|it| {
        let (code, message) = (it[1].strip_prefix(b"C")?, it[2].strip_prefix(b"M")?);
        let is_error = it[0] == b"VERROR" || it[0] == b"VFATAL";
        (is_error && SQL_TROUBLE.iter().any(|class| code.starts_with(class)))
            .then(|| String::from_utf8_lossy(message).into_owned())
    })
}

fn shortened(line: &str) -> String {
    crate::secrets::mask(line).trim().chars().take(MAX_LINE_LENGTH).collect()
}

pub(crate) fn last_lines(output: &str) -> String {
    let lines = Vec::from_iter(output.lines().map(shortened).filter(|line| !line.is_empty()));
    lines[lines.len().saturating_sub(MAX_REASON_LINES)..].join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(code: i32, stderr: &str) -> Verdict {
        let (status, stderr) = (Some(ExitStatus::Code(code)), Vec::from(stderr));
        Outcome { status, output: stderr.clone(), stderr, ..Outcome::default() }.verdict()
    }

    fn python(file: &str, source: &str, exception: &str) -> String {
        let frame = format!("  File \"{file}\", line 3, in <module>\n    {source}");
        format!("Traceback (most recent call last):\n{frame}\n{exception}\n")
    }

    fn node(exception: &str, file: &str) -> String {
        format!(
            "{file}:3\n  source\n  ^\n\n{exception}\n    at f ({file}:3:9)\n\nNode.js v22.1.0\n"
        )
    }

    fn java(exception: &str, file: &str) -> String {
        let frames = format!("\tat a.B.c({file}:1)\n\tat Check.main(Check.java:9)");
        format!("Exception in thread \"main\" {exception}\n{frames}\n")
    }

    #[test]
    fn a_deliberate_failure_is_a_violation() {
        type Output = fn(&str) -> String;
        let outputs: [(&str, Output); 8] = [
            ("order 7: not found", str::to_owned),
            ("AssertionError: twice", |it| python("c.py", "assert once, 'twice'", it)),
            ("Twice: order 7", |it| python("c.py", "raise Twice(order)", it)),
            ("Error: twice", |it| node(it, "c.js")),
            ("Twice: order 7", |it| node(it, "c.js")),
            ("AssertionError [ERR_ASSERTION]: twice", |it| node(it, "node:assert")),
            ("java.lang.IllegalStateException: twice", |it| java(it, "Ledger.java")),
            ("Check$Twice: order 7", |it| java(it, "Check.java")),
        ];
        for (reason, output) in outputs {
            assert_eq!(verdict(1, &output(reason)), Verdict::Violated(reason.to_owned()));
        }
        assert_eq!(verdict(255, "twice"), Verdict::Violated("twice".to_owned()));
    }

    #[test]
    fn a_check_that_could_not_run_neither_passes_nor_fails() {
        assert!(matches!(verdict(125, ""), Verdict::Failed(_)));
        for output in [
            "/usr/bin/sh: 1: jq: not found",
            "python3: can't open file 'c.py'",
            "Could not connect to Redis at redis:6380: Connection refused",
            "panic: runtime error: index out of range [0] with length 0",
            &python("c.py", "count = int(text)", "ValueError: invalid literal"),
            &python("/v/lib/python3/site-packages/db.py", "raise error", "RuntimeError: closed"),
            &node("TypeError: rows is undefined", "c.js"),
            &node("Error: Connection terminated", "/app/node_modules/pg/client.js"),
            &java("java.lang.NullPointerException", "Check.java"),
            &java("org.postgresql.util.PSQLException: closed", "PgStatement.java"),
        ] {
            for code in [0, 1] {
                assert!(matches!(verdict(code, output), Verdict::Failed(_)), "{output}");
            }
        }
    }

    #[test]
    fn an_error_that_the_runtime_ignores_changes_no_verdict() {
        let closed = python("/v/lib/python3/loop.py", "raise error", "OSError: Connection refused");
        let chain = format!(
            "{closed}\nDuring handling of the above exception, another exception occurred:\n\n{closed}"
        );
        let accident = python("c.py", "count = int(text)", "ValueError: invalid literal");
        for ignored in [
            format!("Exception ignored in: <function Connection.__del__ at 0x7f>\n{closed}"),
            format!("Exception ignored in atexit callback: <function close>\n{chain}"),
            format!("--- Logging error ---\n{closed}Call stack:\nMessage: 'a'\nArguments: ()\n"),
            "(node:7) DeprecationWarning: old\n    at f (/app/node_modules/a.js:3:9)\n".to_owned(),
        ] {
            assert_eq!(verdict(0, &ignored), Verdict::Held, "{ignored}");
            assert_eq!(
                verdict(1, &format!("twice\n{ignored}")),
                Verdict::Violated("twice".to_owned())
            );
            for output in [format!("{accident}{ignored}"), format!("{ignored}{accident}")] {
                assert_eq!(
                    verdict(0, &output),
                    Verdict::Failed("ValueError: invalid literal".to_owned())
                );
            }
        }
    }

    #[test]
    fn an_error_about_the_data_is_no_refusal() {
        let error = |code| refusal(format!("E\0\0\0xSERROR\0VERROR\0C{code}\0Mwhy\0\0").as_bytes());
        assert_eq!((error("42P01"), error("P0004")), (Some("why".to_owned()), None));
        let error = |state: &[u8]| refusal(&[b"\x0c\0\0\x01\xff\x7a\x04#", state, b"why"].concat());
        assert_eq!((error(b"42S02"), error(b"23000")), (Some("why".to_owned()), None));
        assert_eq!(refusal(b"\x1c\0\0\x01\xff\x28\x04#42000near '$$' at line 1"), None);
        assert_eq!(refusal(b"-LOADING wait\r\n"), Some("LOADING wait".to_owned()));
        assert_eq!(refusal(b"-ERR unknown subcommand 'SETINFO'\r\n"), None);
    }
}
