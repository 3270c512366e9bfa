//! Measures one command.
//!
//! The kernel keeps one peak of memory for all children of a process. So each command is the only
//! child of a process, which prints its cost.

use crate::{Result, inputs, libraries};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Child, Command, ExitCode, Stdio};
use std::{env, io};

/// Returns a command for the program that `LOCKLAB` names, or else for the one that Cargo has built.
pub(crate) fn locklab() -> Command {
    Command::new(env::var_os("LOCKLAB").unwrap_or_else(|| env!("CARGO_BIN_EXE_locklab").into()))
}

/// The argument before the words of the command to measure.
const MEASURE: &str = "--measure";

/// The CPU time of all processes of a command, and the resident memory of the largest.
#[derive(Clone, Copy)]
pub(crate) struct Cost {
    pub(crate) seconds: f64,
    pub(crate) mebibytes: f64,
}

/// Runs the commands of a case in a new directory, and returns the cost of the last one.
pub(crate) fn cost(case: &str, scale: u64, seed: u64) -> Result<Cost> {
    let directory = tempfile::tempdir()?;
    let mut printed = String::new();
    for command in case.split(';') {
        let words = inputs::expand(command, scale, seed, directory.path())?;
        let mut process = Command::new(env::current_exe()?);
        let output = process.arg(MEASURE).args(words).current_dir(&directory).output()?;
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).trim().into());
        }
        printed = String::from_utf8(output.stdout)?;
    }
    let (seconds, mebibytes) = printed.trim().split_once(' ').ok_or("no cost was printed")?;
    Ok(Cost { seconds: seconds.parse()?, mebibytes: mebibytes.parse()? })
}

/// Runs a command and prints its cost, if this process is to.
pub(crate) fn serve() -> Option<Result<ExitCode>> {
    let mut arguments = env::args().skip(1);
    (arguments.next()? == MEASURE).then(|| run(&Vec::from_iter(arguments)))
}

fn run(words: &[String]) -> Result<ExitCode> {
    let mut command;
    match &*words[0] {
        "fault_tests!" | "kit" => {
            command = Command::new(env::current_exe()?);
            command.env(libraries::CASE, words.join(" ")).env("CARGO_MANIFEST_DIR", ".")
        }
        "jq" => {
            command = Command::new("jq");
            command.args(&words[1..])
        }
        _ => {
            command = locklab();
            command.args(words)
        }
    };
    if words[0] == "explore" {
        let mut server = command.stderr(Stdio::piped()).spawn()?;
        let loaded = load_page(&mut server);
        server.kill()?;
        server.wait()?;
        loaded?;
    } else {
        let status = command.stdin(Stdio::null()).stdout(Stdio::null()).status()?;
        // A violation and an inconclusive result are results too.
        if !matches!(status.code(), Some(0 | 1 | 3)) {
            return Err(format!("`{}` ended with {status}", words[0]).into());
        }
    }
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let seconds = (usage.user_time() + usage.system_time()).num_microseconds() as f64 / 1e6;
    let unit = if cfg!(target_os = "macos") { 1 } else { 1 << 10 };
    println!("{seconds} {}", (usage.max_rss() * unit) >> 20);
    Ok(ExitCode::SUCCESS)
}

/// Loads the page at the address that `explore` prints.
fn load_page(server: &mut Child) -> Result<()> {
    let lines = BufReader::new(server.stderr.as_mut().ok_or("no output")?).lines();
    let address = |line: String| Some(line.split_once("http://")?.1.split_once('/')?.0.to_owned());
    let address = lines.map_while(io::Result::ok).find_map(address).ok_or("no address")?;
    let mut stream = TcpStream::connect(&address)?;
    write!(stream, "GET / HTTP/1.0\r\nHost: {address}\r\n\r\n")?;
    let status = BufReader::new(stream).lines().next().ok_or("no response")??;
    if status.contains(" 200 ") { Ok(()) } else { Err(status.into()) }
}
