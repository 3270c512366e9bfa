//! Finds the exception that ended a command, and tells whether the command's own code meant it.

/// The exceptions that count as deliberate if their origin is unknown.
#[rustfmt::skip]
const GENERAL: [&str; 7] = [
    "Error", "Exception", "IllegalStateException", "RuntimeError", "RuntimeException", "SystemExit", "ValueError",
];

/// Parts of the names of the exceptions that JavaScript and Java throw for a mistake in the code.
#[rustfmt::skip]
const MISTAKES: [&str; 9] = [
    "ArithmeticException", "ClassCast", "NoClassDefFound", "NoSuch", "NullPointer", "OutOf", "ReferenceError",
    "SyntaxError", "TypeError",
];

/// Parts of the paths of libraries and runtimes.
const FOREIGN: [&str; 5] = ["/lib/python", "-packages/", "node_modules", "node:", "<frozen"];

/// What Go and Rust print for a mistake in the code.
const PANICS: [&str; 3] = ["panic: runtime error", "fatal error: ", "::unwrap()` on "];

pub(crate) struct Exception {
    /// Its name and message.
    pub(crate) text: String,
    /// Whether it is an assertion, or the command's own code raised it.
    pub(crate) is_deliberate: bool,
}

/// The output without the errors that its runtime has marked as not fatal: the exceptions that Python ignores
/// in a finalizer or while logging, and the warnings of Node.js.
pub(crate) fn without_ignored(output: &str) -> String {
    let lines = Vec::from_iter(output.split_inclusive('\n'));
    let mut kept = String::new();
    let mut rest = &lines[..];
    while let [line, later @ ..] = rest {
        let skipped = if line.starts_with("Exception ignored ") {
            tracebacks(later)
        } else if line.starts_with("--- Logging error ---") {
            later.iter().position(|it| it.starts_with("Arguments:")).map_or(0, |at| at + 1)
        } else if line.starts_with("(node:") && line.contains("Warning: ") {
            indented(later)
        } else {
            kept += line;
            0
        };
        rest = &later[skipped..];
    }
    kept
}

fn indented(lines: &[&str]) -> usize {
    lines.iter().take_while(|it| it.starts_with([' ', '\t'])).count()
}

/// The number of lines of the chain of Python tracebacks with which some lines begin.
fn tracebacks(lines: &[&str]) -> usize {
    if !lines.first().is_some_and(|it| it.starts_with("Traceback (most recent call last)")) {
        return 0;
    }
    let end = lines.len().min(indented(&lines[1..]) + 2);
    match &lines[end..] {
        ["\n", link, "\n", rest @ ..] if link.contains("he above exception") => {
            end + 3 + tracebacks(rest)
        }
        _ => end,
    }
}

pub(crate) fn find(output: &str) -> Option<Exception> {
    let lines = Vec::from_iter(output.lines());
    python(&lines).or_else(|| pytest(&lines)).or_else(|| stack_trace(&lines)).or_else(|| {
        let line = lines.iter().find(|line| PANICS.iter().any(|it| line.contains(it)))?;
        Some(Exception { text: (*line).to_owned(), is_deliberate: false })
    })
}

/// The class in a line such as `java.lang.Error: message`.
fn name(line: &str) -> &str {
    line.split([':', ' ']).next().unwrap_or_default().trim_start_matches("java.lang.")
}

fn is_assertion(line: &str) -> bool {
    name(line).contains("Assertion")
}

fn is_foreign(frame: &str) -> bool {
    FOREIGN.iter().any(|it| frame.contains(it))
}

fn python(lines: &[&str]) -> Option<Exception> {
    let frame =
        lines.iter().rposition(|it| it.starts_with("  File \"") && it.contains(", line "))?;
    let rest = &lines[frame + 1..];
    let (source, rest) = rest.split_at(rest.iter().take_while(|it| it.starts_with(' ')).count());
    let text = rest.first().copied().unwrap_or_default();
    // `python -c` shows no source.
    let is_raised = match source.first() {
        Some(line) => line.split_whitespace().any(|word| word == "raise"),
        None => GENERAL.contains(&name(text)),
    };
    let is_deliberate = is_assertion(text) || is_raised && !is_foreign(lines[frame]);
    Some(Exception { text: text.to_owned(), is_deliberate })
}

fn pytest(lines: &[&str]) -> Option<Exception> {
    lines.iter().find(|it| it.contains("short test summary info"))?;
    let text = lines.iter().find_map(|it| it.strip_prefix("E  "))?.trim();
    let is_deliberate = is_assertion(text) || ["assert", "Failed"].contains(&name(text));
    Some(Exception { text: text.to_owned(), is_deliberate })
}

/// That of Node.js or Java.
fn stack_trace(lines: &[&str]) -> Option<Exception> {
    let is_frame = |it: &&str| {
        it.starts_with(char::is_whitespace)
            && it.trim_start().starts_with("at ")
            && it.contains(':')
    };
    let first = lines.iter().position(is_frame)?;
    let last = first + lines[first..].iter().copied().take_while(is_frame).count() - 1;
    // Node.js first shows the line of source, and a caret.
    let caret = lines[..first].iter().rposition(|it| it.trim_start().starts_with('^'));
    let head = lines[caret.map_or(0, |at| at + 1)..first].iter().filter(|it| !it.is_empty());
    let without_thread = |line: &str| match line.strip_prefix("Exception in thread \"") {
        Some(rest) => rest.split_once("\" ").map_or(rest, |it| it.1).to_owned(),
        None => line.to_owned(),
    };
    let head = Vec::from_iter(head.map(|it| without_thread(it)));
    let is_named = |it: &String| ["Error", "Exception"].iter().any(|end| name(it).ends_with(end));
    let start = caret.map(|_| 0).or(head.iter().rposition(is_named));
    let text = head[start.unwrap_or(head.len().saturating_sub(1))..].join(" ");
    let is_own = match java_file(lines[first]) {
        Some(file) => java_file(lines[last]) == Some(file) || GENERAL.contains(&name(&text)),
        None => !is_foreign(lines[first]),
    };
    let is_mistake = MISTAKES.iter().any(|it| name(&text).contains(it));
    Some(Exception { is_deliberate: is_assertion(&text) || is_own && !is_mistake, text })
}

fn java_file(frame: &str) -> Option<&str> {
    frame.strip_prefix('\t')?.rsplit_once('(')?.1.split(':').next()
}
