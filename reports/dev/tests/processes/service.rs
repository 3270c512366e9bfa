//! A server or a client that was started by hand.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

/// A process of a service, and the lines that it says.
pub(crate) struct ByHand {
    /// The process.
    pub(crate) process: Child,
    lines: Receiver<String>,
}

impl ByHand {
    /// Starts `locklab-dev` with these arguments.
    pub(crate) fn start(arguments: &[&str]) -> Self {
        let mut process = Command::new(env!("CARGO_BIN_EXE_locklab-dev"))
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it runs");
        let (speaks, lines) = channel();
        let stdout: Box<dyn Read + Send> = Box::new(process.stdout.take().expect("a pipe"));
        let stderr: Box<dyn Read + Send> = Box::new(process.stderr.take().expect("a pipe"));
        for output in [stdout, stderr] {
            let speaks = speaks.clone();
            std::thread::spawn(move || {
                for line in BufReader::new(output).lines().map_while(Result::ok) {
                    let _nobody = speaks.send(line);
                }
            });
        }
        Self { process, lines }
    }

    /// Returns its words since somebody listened, and how it ended if it did: for the message of a test that fails.
    pub(crate) fn last_words(&mut self) -> String {
        let said: Vec<String> = self.lines.try_iter().collect();
        format!("it said {said:?} and is {:?}", self.process.try_wait())
    }

    /// Types a line.
    pub(crate) fn type_line(&mut self, line: &str) {
        let stdin = self.process.stdin.as_mut().expect("a pipe");
        stdin.write_all(format!("{line}\n").as_bytes()).expect("it reads");
    }

    /// Waits until it says something with these words in it.
    pub(crate) fn wait_for(&self, words: &str) {
        let mut said = Vec::new();
        while !said.last().is_some_and(|line: &String| line.contains(words)) {
            match self.lines.recv_timeout(Duration::from_secs(40)) {
                Ok(line) => said.push(line),
                Err(why) => panic!("it does not say `{words}` ({why}), but {said:?}"),
            }
        }
    }
}

impl Drop for ByHand {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _over = self.process.kill();
        let _over = self.process.wait();
    }
}

/// The number of bases that were given out here.
static BASES: AtomicU32 = AtomicU32::new(0);

/// A base port, below those that the system gives out, whose ports for servers and clients nobody
/// uses: another one for each call.
pub(crate) fn free_base() -> u16 {
    let free = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    loop {
        let number = std::process::id().wrapping_add(BASES.fetch_add(1, Ordering::Relaxed));
        let base = 12_000 + 110 * u16::try_from(number % 90).expect("small");
        if [1, 2, 3, 101, 102].into_iter().all(|port| free(base + port)) {
            return base;
        }
    }
}
