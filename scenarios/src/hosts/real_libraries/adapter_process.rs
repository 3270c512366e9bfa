//! One adapter as a process: what it is asked, and what it says.

use super::line_protocol::{AdapterLine, AdapterRequest};
use crate::hosts::supervision::control::{End, ProcessControl};
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::time::Duration;

/// No line of an adapter is longer than this, in bytes.
const LONGEST_LINE: usize = 64 * 1024;

/// So many lines are read at once, at the most: who says more at once floods its host.
const MOST_LINES: usize = 10_000;

/// The time in which an adapter ends by itself when nobody asks any more.
pub(super) const ENDS_WITHIN: Duration = Duration::from_secs(3);

/// An adapter that runs.
#[derive(Debug)]
pub(super) struct AdapterProcess {
    pub(super) control: ProcessControl,
    stdin: Option<ChildStdin>,
    stdout: ChildStdout,
    decoder: LineDecoder,
}

/// Splits an adapter's standard output into lines of the protocol.
#[derive(Clone, Debug, Default)]
pub(super) struct LineDecoder {
    /// The start of an incomplete line.
    unfinished: Vec<u8>,
}

impl LineDecoder {
    /// Decodes more output into `heard`.
    pub(super) fn push(&mut self, bytes: &[u8], heard: &mut HeardLines) {
        for portion in bytes.split_inclusive(|byte| *byte == b'\n') {
            self.unfinished.extend_from_slice(portion);
            if self.unfinished.len() > LONGEST_LINE {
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
            if heard.count > MOST_LINES {
                heard.offence = Some("it floods its standard output".to_owned());
                return;
            }
            if line.trim().is_empty() {
                continue;
            }
            match AdapterLine::read(line.trim()) {
                Ok(line) => heard.lines.push(line),
                Err(why) => {
                    let line: String = line.trim().chars().take(200).collect();
                    let said = "it wrote on its standard output what is no line of the protocol";
                    heard.offence = Some(format!(
                        "{said}: `{line}` ({why}); what is for people belongs on standard error"
                    ));
                }
            }
            if heard.offence.is_some() {
                return;
            }
        }
    }
}

/// The words of an adapter since the last time.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct HeardLines {
    /// Its lines, in order.
    pub(super) lines: Vec<AdapterLine>,
    /// Its breach of the protocol, in words: after that nothing that it says counts.
    pub(super) offence: Option<String>,
    /// True if nothing more comes from it.
    pub(super) over: bool,
    /// The number of its lines, with the empty ones.
    count: usize,
}

/// So many bytes at the end of a log are looked at.
const END_OF_A_LOG: u64 = 2_000;

/// The last lines that a process wrote into its log.
pub(super) fn last_words(log: &Path) -> Vec<String> {
    let mut said = Vec::new();
    let _nothing_said = File::open(log).and_then(|mut file| {
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(END_OF_A_LOG)))?;
        file.take(END_OF_A_LOG).read_to_end(&mut said)
    });
    last_lines(&said)
}

/// The last few lines of a program's output.
pub(super) fn last_lines(output: &[u8]) -> Vec<String> {
    let output = String::from_utf8_lossy(output);
    let mut last: Vec<String> = output.lines().rev().take(6).map(str::to_owned).collect();
    last.reverse();
    last
}

/// Encodes a request as one line.
pub(super) fn request_line(request: &AdapterRequest) -> String {
    serde_json::to_string(request).expect("a request is always JSON") + "\n"
}

impl AdapterProcess {
    /// Starts an adapter in its folder, with these variables.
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

    /// Where its words come from, to wait for them.
    pub(super) fn output(&self) -> BorrowedFd<'_> {
        self.stdout.as_fd()
    }

    /// Asks it. If it is dead, nobody hears; that shows when its output ends.
    pub(super) fn ask(&mut self, request: &AdapterRequest) {
        let line = request_line(request);
        if let Some(stdin) = &mut self.stdin {
            let _dead = stdin.write_all(line.as_bytes()).and_then(|()| stdin.flush());
        }
    }

    /// Everything that it has said until now.
    pub(super) fn hear(&mut self) -> HeardLines {
        // Its output does not end with it if a process that it started lives on.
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

    /// Says that nothing more is asked; an adapter ends then.
    pub(super) fn asks_no_more(&mut self) {
        self.stdin = None;
    }

    /// The way in which it ended.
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
    use crate::hosts::real_libraries::line_protocol::{
        AdapterAnswer, AdapterOperation, AdapterResult,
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
        // The child ends when nobody asks any more.
        let mut adapter = sh("exec 3<&0; cat <&3 & exit 7");
        assert_eq!(adapter.end(), "it exited with code 7");
        assert!(adapter.hear().over);
    }

    #[test]
    fn what_is_no_protocol_is_named_and_never_fills_the_memory() {
        let offence = |script| all(&mut sh(script)).offence.expect("it offends");
        assert!(offence("echo connected; sleep 60").contains("`connected`"));
        assert!(offence("yes '{\"event\":\"lost\",\"lock\":\"L1\"}'").contains("floods"));
        assert!(offence("yes ''").contains("floods"));
        assert!(offence("tr '\\0' x < /dev/zero").contains("more than 64 KiB"));
    }
}
