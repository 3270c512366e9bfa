//! An adapter process, and the decoding of its output.

use crate::secrets::{mask, mask_report};
use crate::supervision::control::{End, ProcessControl};
use locklab_driver::line_protocol::AdapterLine;
use locklab_driver::line_protocol::v2::{Features, Line};
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use serde_json::Value;
use std::borrow::Cow;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::time::Duration;

/// The maximum length of a line, in bytes.
const MAX_LINE_LENGTH: usize = 64 * 1024;

/// An adapter that writes more lines than this between two reads is flooding the host.
const MAX_LINES: usize = 10_000;

/// The time within which an adapter must exit after its standard input is closed.
pub(super) const ENDS_WITHIN: Duration = Duration::from_secs(3);

/// A running adapter.
#[derive(Debug)]
pub(super) struct AdapterProcess {
    pub(super) control: ProcessControl,
    stdin: Option<ChildStdin>,
    stdout: ChildStdout,
    pub(super) decoder: LineDecoder,
}

/// Splits an adapter's standard output into lines of the protocol.
#[derive(Clone, Debug, Default)]
pub(super) struct LineDecoder {
    /// The start of an incomplete line.
    unfinished: Vec<u8>,
    /// The features that the adapter declared in `ready`.
    pub(super) features: Features,
}

impl LineDecoder {
    /// Decodes more output into `heard`.
    pub(super) fn push<L: From<Line>>(&mut self, bytes: &[u8], heard: &mut HeardLines<L>) {
        for portion in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.unfinished.extend_from_slice(portion);
            if self.unfinished.len() > MAX_LINE_LENGTH {
                let said = "it wrote a line of more than 64 KiB on its standard output";
                heard.offence = Some(said.to_owned());
                return;
            }
            if !self.unfinished.ends_with(b"\n") {
                return;
            }
            let line = std::mem::take(&mut self.unfinished);
            let line = String::from_utf8_lossy(&line);
            heard.count += 1;
            if heard.count > MAX_LINES {
                heard.offence = Some("it floods its standard output".to_owned());
                return;
            }
            if line.trim().is_empty() {
                continue;
            }
            match Line::read(&without_secrets(line.trim())) {
                Ok(line) => {
                    self.features = line.features.unwrap_or(self.features);
                    heard.lines.push(line.into());
                }
                Err(why) => {
                    let line: String = mask(line.trim()).chars().take(200).collect();
                    let why = mask(&why.to_string()).into_owned();
                    heard.offence = Some(format!(
                        "it wrote an invalid line to standard output: `{line}` ({why}); write \
                         logs to standard error"
                    ));
                }
            }
            if heard.offence.is_some() {
                return;
            }
        }
    }
}

/// Masks the free texts of a line. A password may equal a word of the protocol, so the rest stays.
fn without_secrets(line: &str) -> Cow<'_, str> {
    let fields = (mask(line) != line).then(|| serde_json::from_str::<Value>(line).ok());
    let Some(mut fields) = fields.flatten() else { return line.into() };
    for key in ["why", "name", "version"] {
        if let Some(Value::String(text)) = fields.get_mut(key) {
            *text = if key == "why" { mask(text) } else { mask_report(text) }.into_owned();
        }
    }
    fields.to_string().into()
}

/// An adapter's output since the last read.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct HeardLines<L = AdapterLine> {
    /// Its lines, in order.
    pub(super) lines: Vec<L>,
    /// How it violated the protocol. Later output is ignored.
    pub(super) offence: Option<String>,
    /// True if its output has ended.
    pub(super) over: bool,
    /// The number of lines, including empty ones.
    count: usize,
}

impl<L> Default for HeardLines<L> {
    fn default() -> Self {
        Self { lines: Vec::new(), offence: None, over: false, count: 0 }
    }
}

/// The number of bytes that are read from the end of a log.
const LOG_TAIL_SIZE: u64 = 2_000;

/// The last lines that a process wrote into its log.
pub(super) fn last_words(log: &Path) -> Vec<String> {
    let mut said = Vec::new();
    let _nothing_said = File::open(log).and_then(|mut file| {
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(2 * LOG_TAIL_SIZE)))?;
        file.take(2 * LOG_TAIL_SIZE).read_to_end(&mut said)
    });
    crate::secrets::cut(&mut said, LOG_TAIL_SIZE as usize);
    last_lines(&said)
}

/// The last few lines of a program's output.
pub(super) fn last_lines(output: &[u8]) -> Vec<String> {
    let output = mask(&String::from_utf8_lossy(output)).into_owned();
    let mut last: Vec<String> = output.lines().rev().take(6).map(str::to_owned).collect();
    last.reverse();
    last
}

/// For Python and Node.js: the error for a missing package, the installer, and the search path.
pub(super) const MISSING_PACKAGE: [(&str, &str, &str); 2] =
    [("No module named", "pip", "PYTHONPATH"), ("Cannot find module", "npm", "NODE_PATH")];

/// Adds the fix to the end of an adapter's log, if that reports a missing package.
pub(super) fn with_install_hint(mut tail: Vec<String>) -> Vec<String> {
    let missing = MISSING_PACKAGE.iter().find(|it| tail.iter().any(|line| line.contains(it.0)));
    let is_kit = tail.iter().any(|line| line.contains("No module named 'locklab_adapter'"));
    tail.extend(missing.map(|(_, installer, path)| {
        if is_kit {
            return format!("Locklab adds that module to {path}, so `command` must not replace it");
        }
        format!(
            "install the package of that module with {installer}, or add its directory to {path}"
        )
    }));
    tail
}

/// Encodes a request as one line.
pub(super) fn request_line(request: &impl serde::Serialize) -> String {
    serde_json::to_string(request).expect("a request is always JSON") + "\n"
}

impl AdapterProcess {
    /// Starts an adapter in its directory, with these environment variables.
    pub(super) fn start(
        words: &[String],
        folder: &Path,
        variables: &[(&str, &Path)],
        errors: File,
    ) -> io::Result<Self> {
        let (program, arguments) =
            words.split_first().ok_or_else(|| io::Error::other("its command is empty"))?;
        let mut command = Command::new(program);
        command.args(arguments).current_dir(folder).envs(variables.iter().copied());
        let child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(errors)
            .process_group(0)
            .spawn()?;
        let control = ProcessControl::of_all(child.id())?;
        let stdout = child.stdout.ok_or_else(|| io::Error::other("a process has no pipes"))?;
        fcntl(&stdout, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        Ok(Self { control, stdin: child.stdin, stdout, decoder: LineDecoder::default() })
    }

    /// Its standard output, for polling.
    pub(super) fn output(&self) -> BorrowedFd<'_> {
        self.stdout.as_fd()
    }

    /// Sends a request. If the adapter has exited, that is detected when its output ends.
    pub(super) fn ask(&mut self, request: &impl serde::Serialize) {
        let line = request_line(request);
        if let Some(stdin) = &mut self.stdin {
            let _dead = stdin.write_all(line.as_bytes()).and_then(|()| stdin.flush());
        }
    }

    /// Reads its pending output.
    pub(super) fn hear<L: From<Line>>(&mut self) -> HeardLines<L> {
        // A child process may keep the pipe open after the adapter has exited.
        let mut heard = HeardLines { over: self.control.is_over(), ..HeardLines::default() };
        let mut portion = [0; 16 * 1024];
        while heard.offence.is_none() {
            match self.stdout.read(&mut portion) {
                Ok(0) => {
                    heard.over = true;
                    break;
                }
                Ok(length) => self.decoder.push(&portion[..length], &mut heard),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(_) => {
                    heard.over = true;
                    break;
                }
            }
        }
        heard
    }

    /// Closes its standard input, which tells it to exit.
    pub(super) fn asks_no_more(&mut self) {
        self.stdin = None;
    }

    /// How it exited.
    pub(super) fn end(&mut self) -> String {
        match self.control.end() {
            End::Killed(signal) => format!("something else killed it ({signal})"),
            End::ByItself(how) => how,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_driver::line_protocol::{
        AdapterAnswer, AdapterOperation, AdapterRequest, AdapterResult,
    };

    fn sh(script: &str) -> AdapterProcess {
        let words = ["sh", "-c", script].map(str::to_owned);
        let errors = tempfile::tempfile().expect("a file");
        AdapterProcess::start(&words, Path::new("/"), &[], errors).expect("it starts")
    }

    /// Hears it until its end, or until it offends.
    fn all(adapter: &mut AdapterProcess) -> HeardLines {
        let mut all = HeardLines::default();
        while !all.over && all.offence.is_none() {
            let HeardLines { lines, offence, over, .. } = adapter.hear();
            all.lines.extend(lines);
            (all.offence, all.over) = (offence, over);
        }
        all
    }

    #[test]
    fn it_answers_what_it_is_asked_and_ends_when_nobody_asks() {
        locklab_conformance::need_programs!("sh");
        let mut adapter = sh("while read -r line; do echo '{\"id\":7,\"result\":\"held\"}'; done");
        let operation = AdapterOperation::Check { lock: "L1".to_owned() };
        adapter.ask(&AdapterRequest { id: 7, operation });
        adapter.asks_no_more();
        let heard = all(&mut adapter);
        let answer = AdapterAnswer { id: 7, result: AdapterResult::Held };
        assert_eq!(heard.lines, [AdapterLine::Answer(answer)]);
        assert_eq!((heard.offence, heard.over), (None, true));
        assert_eq!(adapter.end(), "it exited with code 0");
    }

    #[test]
    fn its_end_is_heard_though_a_child_keeps_its_output_open() {
        locklab_conformance::need_programs!("sh cat");
        // The child ends when nobody asks any more.
        let mut adapter = sh("exec 3<&0; cat <&3 & exit 7");
        assert_eq!(adapter.end(), "it exited with code 7");
        assert!(adapter.hear::<Line>().over);
    }

    #[test]
    fn what_is_no_protocol_is_named_and_never_fills_the_memory() {
        locklab_conformance::need_programs!("sh sleep tr yes");
        let offence = |script| all(&mut sh(script)).offence.expect("it offends");
        assert!(offence("echo connected; sleep 60").contains("`connected`"));
        assert!(offence("yes '{\"event\":\"lost\",\"lock\":\"L1\"}'").contains("floods"));
        assert!(offence("yes ''").contains("floods"));
        assert!(offence("tr '\\0' x < /dev/zero").contains("more than 64 KiB"));
    }
}
