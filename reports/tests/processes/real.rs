//! Real locks, from the command line: a small one of our own, for a fresh machine has no other.

use crate::small_lock::small_lock;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::time::Duration;

const PROGRAM: &str = env!("CARGO_BIN_EXE_locklab");

/// A folder with an adapter for the small lock, and a recipe of its server.
struct Place(tempfile::TempDir);

impl Place {
    fn new(mistake: &str) -> Self {
        let place = tempfile::tempdir().expect("a folder");
        let program = small_lock();
        let mistake = match mistake {
            "" => String::new(),
            name => format!(", \"--mistake\", \"{name}\""),
        };
        let adapter = format!(
            "name = \"small\"\ncommand = [{program:?}, \"adapter\"{mistake}]\nlease = \"500ms\"\n\
             servers = [{:?}]\n\
             [[promise]]\nguarantee = \"mutual-exclusion\"\n\
             assumes = {{ client-pause-at-most = \"50% of the lease\", servers-stay-up = true }}\n",
            place.path().join("servers.toml"),
        );
        let servers = format!(
            "name = \"small\"\n[[process]]\nname = \"small\"\nversion = [\"true\"]\n\
             start = [{program:?}, \"server\", \"{{port}}\"]\nready = {{ ask = \"owner x\\n\", hears = \"-\" }}\n"
        );
        let write = |name: &str, text: &str| {
            std::fs::write(place.path().join(name), text).expect("written");
        };
        write("adapter.toml", &adapter);
        write("servers.toml", &servers);
        std::fs::create_dir(place.path().join("temporary")).expect("made");
        Self(place)
    }

    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(PROGRAM);
        command.args(arguments).arg(self.0.path());
        command.env("TMPDIR", self.0.path().join("temporary")).stdin(Stdio::null());
        command
    }

    fn run(&self, arguments: &[&str]) -> Output {
        let output = self.command(arguments).output().expect("it runs");
        self.nothing_is_left();
        output
    }

    /// No folder is left, and no process whose command speaks of this place.
    fn nothing_is_left(&self) {
        let left = std::fs::read_dir(self.0.path().join("temporary")).expect("a folder").next();
        assert!(left.is_none(), "{left:?} is left behind");
        assert_eq!(self.processes(), Vec::<String>::new(), "they are left behind");
    }

    /// The processes that work in this place.
    fn processes(&self) -> Vec<String> {
        let all = std::fs::read_dir("/proc").into_iter().flatten().flatten();
        let is_here = |process: &PathBuf| {
            std::fs::read_link(process.join("cwd"))
                .is_ok_and(|folder| folder.starts_with(self.0.path()))
        };
        let here = all.map(|entry| entry.path()).filter(is_here);
        here.map(|process| process.display().to_string()).collect()
    }
}

fn text(output: &Output) -> String {
    let texts = [&output.stdout, &output.stderr].map(|text| String::from_utf8_lossy(text));
    texts.concat()
}

/// The row of a scenario in the table.
fn row(page: &str, scenario: &str) -> String {
    let row = page.lines().find(|line| line.split_whitespace().next() == Some(scenario));
    row.unwrap_or_else(|| panic!("there is no {scenario}: {page}")).to_owned()
}

pub(crate) fn a_pause_past_its_lease_breaks_it_and_a_fence_saves_the_data() {
    let place = Place::new("");
    let scenarios = ["--scenario", "calm", "--scenario", "gc-pause-past-lease"];
    let output =
        place.run(&[&["real", "--quiet", "--json", "report.json"], &scenarios[..]].concat());
    let page = text(&output);
    let _report = std::fs::remove_file("report.json");
    // The lock is unfair, so a waiter can starve in any run. Nothing else may break without faults.
    let calm = row(&page, "calm");
    let is_harmless = |word| word == "nothing" || word == "progress";
    assert!(calm.split_whitespace().skip(1).all(is_harmless), "{page}");
    assert!(!calm.contains("progress") || page.contains("violated by starvation"), "{page}");
    let paused = row(&page, "gc-pause-past-lease");
    assert!(paused.contains("mutual-exclusion"), "{page}");
    assert_eq!(output.status.code(), Some(0), "{page}");
    // The row wraps if a waiter happens to starve too.
    let table = page.lines().take_while(|line| !line.starts_with("note:"));
    let losses = table.flat_map(|line| line.matches("no-lost-update"));
    assert_eq!(losses.count(), 1, "only without a fence: {page}");
}

pub(crate) fn what_happens_to_its_connections_and_servers_is_felt() {
    let place = Place::new("");
    let scenarios = ["cut-both-ways", "server-restart", "holder-crash", "connection-reset"];
    let asked = scenarios.iter().flat_map(|name| ["--scenario", name]);
    let asked: Vec<&str> = ["real", "--quiet", "--jobs", "4"].into_iter().chain(asked).collect();
    let output = place.run(&asked);
    let page = text(&output);
    assert!(row(&page, "server-restart").contains("mutual-exclusion"), "{page}");
    assert!(!page.contains("nothing was tested"), "{page}");
    assert!(!page.contains("FAILED"), "{page}");
}

pub(crate) fn an_adapter_that_is_right_passes_every_check() {
    for command in [&["adapter", "check"][..], &["adapter", "check", "--wall-clock"]] {
        let output = Place::new("").run(command);
        let page = text(&output);
        assert_eq!(output.status.code(), Some(0), "{page}");
        assert_eq!(page.matches("ok  ").count(), 13, "{page}");
    }
}

/// Each with words that its complaint must have.
const MISTAKES: [(&str, &str); 23] = [
    ("prints", "invalid line"),
    ("answers-twice", "not pending"),
    ("says-nothing", "flush its output"),
    ("exits", "code 7"),
    ("stays", "left behind"),
    ("always-held", "still answers `held`"),
    ("never-frees", "does `release` do anything"),
    ("frees-for-others", "next holder's lock. The likely cause is a bug in the library"),
    ("lease-in-seconds", "right unit"),
    ("lease-in-microseconds", "right unit"),
    ("valid-in-seconds", "`valid_ms`"),
    ("does-not-wait", "it gave up after"),
    ("same-token", "do not increase"),
    ("no-token", "came without one"),
    ("says-it-renews", "went to another"),
    ("one-lock-for-all", "name of the lock"),
    ("lease-twice-as-long", "though the lease is"),
    ("always-done", "no longer held"),
    ("release-raises", "NameError: oops"),
    ("lost-too-soon", "never held"),
    ("loses-at-once", "for a fresh grant"),
    ("token-too-early", "do not increase"),
    ("does-not-count", "the first release freed it"),
];

pub(crate) fn every_mistake_of_an_adapter_is_named() {
    let check = |(mistake, words): &(&'static str, &'static str)| {
        let output = Place::new(mistake).run(&["adapter", "check"]);
        let page = text(&output);
        assert_eq!(output.status.code(), Some(1), "{mistake}: {page}");
        assert!(page.contains(words), "{mistake}: {page}");
    };
    std::thread::scope(|scope| {
        let all: Vec<_> = MISTAKES.iter().map(|one| scope.spawn(move || check(one))).collect();
        all.into_iter().for_each(|one| one.join().expect("it is named"));
    });
}

pub(crate) fn an_adapter_that_offends_ends_its_run_and_is_named() {
    for (mistake, words) in [
        ("prints", "invalid line"),
        ("floods", "floods"),
        ("exits", "it exited with code 7"),
        ("answers-twice", "which is not open"),
        ("floods-errors", "it exited with code 7"),
    ] {
        let output = Place::new(mistake).run(&["real", "--quiet", "--scenario", "calm"]);
        let page = text(&output);
        assert_eq!(output.status.code(), Some(2), "{page}");
        assert!(page.contains("adapter `small`") && page.contains(words), "{mistake}: {page}");
        assert!(page.len() < 10_000, "{mistake}: {} bytes", page.len());
    }
}

/// A library may be too careful, and give up a lock that it has. That harms nobody.
pub(crate) fn who_is_told_of_a_loss_with_the_grant_writes_nothing() {
    let place = Place::new("loses-at-once");
    let file = place.0.path().join("report.json");
    let file = file.to_str().expect("a path of text");
    let page = text(&place.run(&["real", "--scenario", "calm", "--for", "1s", "--json", file]));
    let report = std::fs::read_to_string(file).expect("it is written");
    let report: serde_json::Value = serde_json::from_str(&report).expect("JSON");
    let cells = report["cells"].as_array().expect("cells");
    for (guarantee, verdict) in [("linearizable", "held"), ("no-lost-update", "not-exercised")] {
        let cell = cells.iter().find(|cell| cell["guarantee"] == guarantee).expect("a cell");
        assert_eq!(cell["verdict"], verdict, "{cell}: {page}");
    }
}

pub(crate) fn on_other_servers_it_is_said_that_nothing_is_promised() {
    let place = Place::new("");
    let other = place.0.path().join("other.toml");
    std::fs::copy(place.0.path().join("servers.toml"), &other).expect("copied");
    let other = other.to_str().expect("a path of text");
    let page =
        text(&place.run(&["real", "--scenario", "calm", "--for", "500ms", "--server", other]));
    assert!(page.contains("other.toml\" to `servers`") && !page.contains("[[promise]]"), "{page}");
}

/// One that hangs is no offence: its library may wait for an answer that never comes. But nobody is served.
pub(crate) fn an_adapter_that_hangs_hangs_nobody() {
    let place = Place::new("says-nothing");
    let file = place.0.path().join("report.json");
    let json = file.to_str().expect("a path of text");
    let output =
        place.run(&["real", "--quiet", "--scenario", "calm", "--for", "500ms", "--json", json]);
    let report = std::fs::read_to_string(&file).expect("it is written");
    assert!(report.contains("the adapter of c1 hangs"), "{report}");
    let page = text(&output);
    assert!(row(&page, "calm").contains("progress"), "{page}");
    assert!(page.contains("the adapter of c1 hangs"), "{page}");
}

pub(crate) fn nothing_real_is_left_when_its_host_is_killed() {
    let place = Place::new("");
    let mut child = place.command(&["real", "--quiet", "--scenario", "calm"]);
    let mut child = child.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it runs");
    let soon = |is_so: &dyn Fn() -> bool| {
        (0..400).any(|_| {
            std::thread::sleep(Duration::from_millis(25));
            is_so()
        })
    };
    assert!(soon(&|| place.processes().len() >= 4), "a server and three adapters run");
    child.kill().expect("it is killed");
    child.wait().expect("it is dead");
    assert!(soon(&|| place.processes().is_empty()), "{:?}", place.processes());
    let temporary = place.0.path().join("temporary");
    assert!(soon(&|| std::fs::read_dir(&temporary).expect("a folder").next().is_none()));
}

pub(crate) fn a_wrong_description_is_said_with_its_place() {
    let (adapter, servers) = ("adapter.toml", "servers.toml");
    for (file, from, to, words) in [
        (adapter, "lease = \"500ms\"", "lease = 500", "adapter.toml:3"),
        (adapter, "500ms", "10ms", "adapter.toml:3: `lease` is shorter"),
        (adapter, "command", "comand", "adapter.toml:2"),
        (adapter, "client-pause-at-most", "client-paus-at-most", "client-pause-at-most"),
        (adapter, "name = \"small\"", "name = 7", "adapter.toml:1"),
        (adapter, "servers = [", "servers = [\"reddis\", ", "adapter.toml:4"),
        (
            adapter,
            "servers = [",
            "simulated_as = \"tll\"
servers = [",
            "adapter.toml:4",
        ),
        (
            adapter,
            "assumes",
            "servers = [\"smal\"]
assumes",
            "adapter.toml:7",
        ),
        (servers, "{port}", "{prot}", "servers.toml:5"),
        (
            servers,
            "version",
            "count = 100000000000
version",
            "servers.toml:4: `count`",
        ),
        (
            servers,
            "version",
            "files = { \"../up\" = \"\" }
version",
            "servers.toml:4: `../up`",
        ),
    ] {
        let place = Place::new("");
        let file = place.0.path().join(file);
        let right = std::fs::read_to_string(&file).expect("it is there");
        std::fs::write(&file, right.replace(from, to)).expect("written");
        let output = place.run(&["real"]);
        let page = text(&output);
        assert_eq!(output.status.code(), Some(2), "{page}");
        assert!(page.contains(words), "{page}");
    }
}
