//! Finds the exceptions in a worker's output, and where each was raised.

use crate::application_test::checking::outcome::last_lines;
use crate::secrets::mask;
use std::collections::BTreeMap;

/// How many frames are shown from each end of a stack.
const FRAMES: usize = 4;

/// Parts of the frames of a language's own runtime.
const RUNTIMES: [&str; 6] =
    ["/lib/python", "<frozen", "node:", "<anonymous>)", "java.base/", "/src/runtime/"];

/// What the indented lines of a stack trace add to the line of its exception.
#[derive(Clone, Debug, Default)]
pub(super) struct Exception {
    /// The first further line of its message.
    message: String,
    /// The innermost comes first.
    frames: Vec<String>,
}

/// A path from its package on, or else the name of its file.
fn short_path(path: &str) -> &str {
    let package = ["-packages/", "node_modules/", "/pkg/mod/"];
    let inner = package.iter().find_map(|it| path.rsplit_once(it));
    inner.or_else(|| path.rsplit_once('/')).map_or(path, |it| it.1)
}

/// The place in a frame of Python, Node.js, Java or Go.
fn frame(line: &str) -> Option<String> {
    let line = line.strip_prefix(char::is_whitespace)?.trim();
    if let Some(rest) = line.strip_prefix("File \"") {
        let (path, rest) = rest.split_once("\", line ")?;
        return Some(format!("{}:{}", short_path(path), rest.replacen(", in ", " in ", 1)));
    }
    let Some(call) = line.strip_prefix("at ") else {
        return line.split(' ').find(|it| it.contains(".go:")).map(|it| short_path(it).to_owned());
    };
    Some(match call.split_once('(') {
        Some((function, place)) => {
            format!("{} in {}", short_path(place.split(')').next()?), function.trim())
        }
        None => short_path(call).to_owned(),
    })
}

/// The first exception with each line, as a history has that line.
pub(super) fn find(log: &str) -> BTreeMap<String, Exception> {
    let log = mask(log);
    let mut all = Vec::<(&str, Exception)>::new();
    // Python prints the frames before the exception, and the innermost last.
    let mut traceback: Option<Vec<String>> = None;
    for line in log.lines().filter(|it| !it.trim().is_empty()) {
        let is_runtime =
            RUNTIMES.iter().any(|it| line.contains(it)) && !line.contains("-packages/");
        if let Some(place) = frame(line) {
            let place = (!is_runtime).then_some(place);
            match all.last_mut() {
                Some(last) if !line.contains("File \"") => last.1.frames.extend(place),
                _ => traceback.get_or_insert_default().extend(place),
            }
        } else if line.starts_with(char::is_whitespace) {
            let last = all.last_mut().filter(|it| traceback.is_none() && it.1.message.is_empty());
            last.into_iter().for_each(|it| it.1.message = last_lines(line));
        } else if !all.last().is_some_and(|it| is_in_panic(it.0, line)) {
            let frames = traceback.take().into_iter().flatten().rev().collect();
            all.push((line, Exception { frames, ..Exception::default() }));
        }
    }
    let raised = all.into_iter().rev().filter(|it| !it.1.frames.is_empty());
    raised.map(|(line, it)| (last_lines(line), it)).collect()
}

/// Go does not indent the functions of a stack.
fn is_in_panic(first: &str, line: &str) -> bool {
    let starts = ["goroutine ", "created by ", "[signal "];
    first.starts_with("panic: ")
        && (line.ends_with(')') || starts.iter().any(|it| line.starts_with(it)))
}

impl Exception {
    /// Its first line, and the message if that has only its name.
    pub(super) fn text(&self, line: &str) -> String {
        let message = if line.ends_with(':') { &*self.message } else { "" };
        format!("{line} {message}").trim_end().to_owned()
    }

    pub(super) fn stack(&self) -> String {
        let mut frames = Vec::from_iter(self.frames.iter().map(String::as_str));
        frames.dedup();
        if frames.len() > 2 * FRAMES + 1 {
            frames.splice(FRAMES..frames.len() - FRAMES, ["..."]);
        }
        frames.join(", from ")
    }
}
