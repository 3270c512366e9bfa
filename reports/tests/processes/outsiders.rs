//! Interference with a live run: files that others leave in the temporary folder, signals that they send
//! to its processes.

use locklab_contract::time::Time;
use locklab_real::supervision::clocks::Epoch;
use nix::sys::signal::{Signal, kill};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, mkfifo};
use std::fs::Permissions;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

/// The time within which everything here happens, on the slowest machine.
const PATIENCE: Duration = Duration::from_secs(60);

/// Waits until there is something.
fn wait_for<T>(what: &str, find: impl Fn() -> Option<T>) -> T {
    let begun = Epoch::now();
    loop {
        if let Some(found) = find() {
            return found;
        }
        assert!(begun.time() < Time::ZERO + PATIENCE, "there is still not: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// A live run with a temporary folder of its own; it is killed if the test fails.
struct Run {
    place: tempfile::TempDir,
    host: Option<Child>,
}

impl Run {
    fn new() -> Self {
        Self { place: tempfile::tempdir().expect("a folder"), host: None }
    }

    fn temporary(&self) -> PathBuf {
        self.place.path().join("temporary")
    }

    /// Starts it. What is in the scenario besides goes on for so many seconds.
    fn start(&mut self, seconds: u32, more: &str) {
        let scenario = self.place.path().join("scenario.toml");
        let text = format!("name = \"struck\"\nclients = 2\nheal_at = \"{seconds}s\"\n{more}");
        std::fs::write(&scenario, text).expect("written");
        let mut command = Command::new(env!("CARGO_BIN_EXE_locklab"));
        command.args(["live", "ttl", "--scenario"]).arg(scenario);
        command.arg("--json").arg(self.place.path().join("report.json"));
        command.env("TMPDIR", self.temporary()).stdout(Stdio::piped()).stderr(Stdio::piped());
        self.host = Some(command.spawn().expect("it runs"));
    }

    /// The process of this node, or the janitor.
    fn process_of(&self, name: &str) -> Option<Pid> {
        let processes = std::fs::read_dir("/proc").expect("it is there").flatten();
        let mut numbers = processes.filter_map(|one| one.file_name().to_str()?.parse::<i32>().ok());
        let folder = self.temporary();
        let is_it = |number: &i32| {
            let process = PathBuf::from(format!("/proc/{number}"));
            let errors = std::fs::read_link(process.join("fd/2")).unwrap_or_default();
            let called = std::fs::read(process.join("cmdline")).unwrap_or_default();
            let is_janitor = String::from_utf8_lossy(&called).contains("live-janitor");
            let called_with = String::from_utf8_lossy(&called).contains(&*folder.to_string_lossy());
            (errors.starts_with(&folder) && errors.ends_with(format!("{name}/errors")))
                || (name == "janitor" && is_janitor && called_with)
        };
        numbers.find(is_it).map(Pid::from_raw)
    }

    /// Sends a signal to another process of this name than the one before, and returns which.
    fn strike(&self, name: &str, signal: Signal, before: Option<Pid>) -> Pid {
        let process = wait_for(name, || self.process_of(name).filter(|one| Some(*one) != before));
        kill(process, signal).expect("it is there");
        process
    }

    /// Waits for its end. Nothing is left of it.
    fn end(mut self) -> (Output, serde_json::Value) {
        let mut host = self.host.take().expect("it was started");
        let ended = |host: &mut Child| host.try_wait().expect("it can be waited for").is_some();
        let begun = Epoch::now();
        while !ended(&mut host) {
            if begun.time() > Time::ZERO + PATIENCE {
                host.kill().expect("it lives");
                panic!("it does not end");
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        let output = host.wait_with_output().expect("it is over");
        let left: Vec<_> = std::fs::read_dir(self.temporary()).expect("a folder").collect();
        assert!(left.is_empty(), "it left something behind: {left:?}");
        let report = std::fs::read_to_string(self.place.path().join("report.json"));
        let report = report.unwrap_or_else(|_| panic!("no report: {output:?}"));
        (output, serde_json::from_str(&report).expect("JSON"))
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        if let Some(host) = &mut self.host {
            let _over = host.kill();
            let _over = host.wait();
        }
    }
}

fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

pub(crate) fn a_node_that_something_kills_comes_back_and_its_death_is_told() {
    let mut run = Run::new();
    std::fs::create_dir(run.temporary()).expect("made");
    let pause = "[[fault]]\nwhen = \"2s\"\npause = { target = \"client 1\", for = \"3s\" }\n";
    run.start(6, pause);
    // While it starts, as soon as it is back, and while the plan has it that it stands still.
    let first = run.strike("c1", Signal::SIGKILL, None);
    let second = run.strike("c1", Signal::SIGKILL, Some(first));
    let third = wait_for("a client that stands still", || {
        let process = run.process_of("c1").filter(|one| *one != second)?;
        let state = std::fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
        state.contains(") T ").then_some(process)
    });
    kill(third, Signal::SIGKILL).expect("it is there");
    run.strike("s1", Signal::SIGKILL, None);
    let (output, report) = run.end();
    let text = said(&output);
    assert!(matches!(output.status.code(), Some(0 | 3)), "{output:?}");
    for words in [
        " injected: c1 was killed by SIGKILL from outside this run",
        "note: c1 was killed by SIGKILL 3 times from outside this run",
        "note: s1 was killed by SIGKILL from outside this run",
        "s1       restarts after",
    ] {
        assert!(text.contains(words), "{words} is not in {text}");
    }
    let faults = report["scenarios"][0]["faults"].as_array().expect("faults");
    let crashes = faults.iter().filter(|fault| fault["kind"] == "crash").count();
    assert!(faults[0]["kind"] == "pause" && crashes >= 2, "{faults:?}");
}

pub(crate) fn a_node_that_something_stops_goes_on_when_all_faults_end() {
    let mut run = Run::new();
    std::fs::create_dir(run.temporary()).expect("made");
    run.start(4, "");
    let server = wait_for("a server", || run.process_of("s1"));
    // Before it starts it would go on at once. Once there is a grant on its disk, it is at work.
    let folder = wait_for("its folder", || folders(&run.temporary()).pop());
    let disk = || folder.join("s1/disk").metadata().ok();
    wait_for("a grant", || disk().filter(|disk| disk.len() > 8));
    kill(server, Signal::SIGSTOP).expect("it is there");
    // Nobody removes the folder now but the host.
    run.strike("janitor", Signal::SIGKILL, None);
    let (output, _) = run.end();
    let text = said(&output);
    for words in [" injected: s1 was stopped from outside this run", "s1       resumes after"] {
        assert!(text.contains(words), "{words} is not in {text}");
    }
    assert!(matches!(output.status.code(), Some(0 | 3)), "{output:?}");
}

/// The folders of runs in a temporary folder.
fn folders(temporary: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(temporary).expect("a folder").flatten();
    let all = entries.map(|entry| entry.path());
    all.filter(|path| path.join("s1").is_dir()).collect()
}

pub(crate) fn what_others_left_in_the_temporary_folder_hangs_nobody_and_stays() {
    let mut run = Run::new();
    let temporary = run.temporary();
    let others = ["pipe", "folder", "empty", "words", "open"];
    let of = |name: &str| temporary.join(format!("locklab-live-{name}"));
    for name in others {
        std::fs::create_dir_all(of(name)).expect("made");
        std::fs::write(of(name).join("thesis"), "years of work").expect("written");
    }
    mkfifo(&of("pipe").join("in-use"), Mode::S_IRWXU).expect("made");
    std::fs::create_dir(of("folder").join("in-use")).expect("made");
    std::fs::write(of("empty").join("in-use"), "").expect("written");
    std::fs::write(of("words").join("in-use"), "by me").expect("written");
    let elsewhere = run.place.path().join("elsewhere");
    std::fs::create_dir(&elsewhere).expect("made");
    symlink(&elsewhere, of("link")).expect("made");
    run.start(3600, "");
    let folder = wait_for("the folder of the run", || folders(&temporary).pop());
    // With the mark of a run in them, some are left behind by a run of this user.
    let mark = std::fs::read(folder.join("in-use")).expect("read");
    for folder in [of("left"), of("open"), elsewhere.clone()] {
        std::fs::create_dir_all(&folder).expect("made");
        std::fs::write(folder.join("in-use"), &mark).expect("written");
        std::fs::set_permissions(&folder, Permissions::from_mode(0o700)).expect("set");
    }
    // Anybody may have put anything there.
    std::fs::set_permissions(of("open"), Permissions::from_mode(0o777)).expect("set");
    let mut next = Run { place: tempfile::tempdir().expect("a folder"), host: None };
    symlink(&temporary, next.temporary()).expect("made");
    next.start(3600, "");
    wait_for("an end of what was left behind", || (!of("left").exists()).then_some(()));
    wait_for("the folder of the next run", || (folders(&temporary).len() == 2).then_some(()));
    assert!(folder.join("in-use").exists(), "that run goes on");
    for name in others {
        assert!(of(name).join("thesis").exists(), "{name} is gone");
    }
    assert!(elsewhere.join("in-use").exists(), "a link was followed");
}
