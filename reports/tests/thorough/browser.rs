//! Tests the HTML pages in a real browser: details open, diagrams zoom and show tooltips, nothing is
//! logged to the console, and nothing is requested from a network.
//!
//! Each page gets a script that operates it and records the results, and headless Chromium runs it.
//! These tests are ignored by default. `cargo thorough -- --include-ignored` runs them with the
//! Chromium on the `PATH` or in `LOCKLAB_BROWSER`, and fails if there is none.

use crate::comparison::comparison;
use crate::program::{command, locklab};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The script that uses the page. It waits for the first layout, then does one thing after the
/// other.
const VISITOR: &str = include_str!("browser/visitor.js");

/// Returns the path of Chromium.
pub(crate) fn browser() -> PathBuf {
    if let Some(path) = std::env::var_os("LOCKLAB_BROWSER") {
        return path.into();
    }
    ["chromium", "chromium-browser", "google-chrome"]
        .into_iter()
        .find_map(|name| which::which(name).ok())
        .expect("Chromium is not on the PATH: install it, or set LOCKLAB_BROWSER")
}

fn makes_a_page(arguments: &[&str]) {
    let output = locklab(arguments);
    assert!(output.status.code().is_some_and(|code| code != 2), "{output:?}");
}

/// How long a browser may take for one page before it counts as standing still: ten times what the slowest page takes.
const PATIENCE: Duration = Duration::from_secs(200);
const LOOKS_EVERY: Duration = Duration::from_millis(20);

/// A screen on which somebody looks at a page.
#[derive(Clone, Copy, Debug)]
struct Screen {
    width: u32,
    height: u32,
    dark: bool,
}

const LAPTOP: Screen = Screen { width: 1440, height: 900, dark: false };
const PHONE: Screen = Screen { width: 390, height: 844, dark: true };

/// The script of axe-core, which looks for what keeps people out, if somebody has it: `LOCKLAB_AXE` says where.
fn axe() -> String {
    let path = std::env::var_os("LOCKLAB_AXE");
    path.map_or_else(String::new, |path| std::fs::read_to_string(path).expect("a script"))
}

/// Opens a page on this screen with a script in it, and gives back what it came to and what was written to the console.
fn visit(browser: &Path, page: &Path, script: &str, screen: Screen) -> (String, String) {
    let folder = tempfile::tempdir().expect("a folder");
    let text = std::fs::read_to_string(page).expect("a page");
    // Before the page's own scripts, so that nothing of theirs is missed.
    let scripts = format!("<head><script>{}</script><script>{script}</script>", axe());
    let text = text.replacen("<head>", &scripts, 1);
    std::fs::write(folder.path().join("page.html"), text).expect("it can be written");
    // No window is as narrow as a phone, but a frame can be.
    let Screen { width, height, dark } = screen;
    let frame = format!(
        "<!DOCTYPE html><script>addEventListener('message', (event) => {{ const note = document.createElement('pre'); \
         note.id = 'findings'; note.textContent = event.data; document.body.prepend(note); }})</script>\
         <body style='margin: 0'><iframe src='page.html' width='{width}' height='{height}' style='border: 0'></iframe>"
    );
    let visited = folder.path().join("frame.html");
    std::fs::write(&visited, frame).expect("it can be written");
    let mut command = Command::new(browser);
    command
        .args(["--headless", "--disable-gpu", "--disable-quic", "--no-first-run"])
        .args(["--disable-background-networking", "--disable-component-update", "--disable-sync"])
        .arg("--disable-web-security")
        .args(["--enable-logging=stderr", "--virtual-time-budget=20000", "--dump-dom"])
        .args(dark.then_some("--force-dark-mode"))
        .arg(format!("--window-size={},{}", width + 100, height + 200))
        .arg(format!("file://{}", visited.display()));
    // It does not start as root without this, and others need not give up its protection.
    #[cfg(unix)]
    command.args(nix::unistd::geteuid().is_root().then_some("--no-sandbox"));
    let tries = 0..3;
    let mut visits = tries.filter_map(|number| visit_once(&mut command, folder.path(), number));
    let (dom, said) = visits.next().expect("the browser ends, at least once in three times");
    let console = said.lines().filter(|line| line.contains("CONSOLE"));
    (dom, console.collect::<Vec<&str>>().join("\n"))
}

/// Returns what the browser printed and wrote to its log, unless it stood still: a headless Chromium does now and then,
/// without a word about the page.
fn visit_once(command: &mut Command, folder: &Path, number: u32) -> Option<(String, String)> {
    let [profile, printed, said] =
        ["profile", "printed", "said"].map(|name| folder.join(format!("{name}-{number}")));
    let file = |path: &Path| std::fs::File::create(path).expect("it can be written");
    // Files, since a process that it leaves behind would keep a pipe open.
    let mut running = Running(
        command
            .arg(format!("--user-data-dir={}", profile.display()))
            .stdout(file(&printed))
            .stderr(file(&said))
            .spawn()
            .expect("the browser runs"),
    );
    let mut looks = PATIENCE.as_millis() / LOOKS_EVERY.as_millis();
    while running.0.try_wait().expect("it is our child").is_none() {
        looks = looks.checked_sub(1)?;
        std::thread::sleep(LOOKS_EVERY);
    }
    let text = |path: &Path| {
        String::from_utf8_lossy(&std::fs::read(path).expect("it is there")).into_owned()
    };
    Some((text(&printed), text(&said)))
}

/// The notes of the visitor.
fn findings(dom: &str) -> Vec<String> {
    let opening = "<pre id=\"findings\">";
    let found = dom.split_once(opening).and_then(|(_, rest)| rest.split_once("</pre>"));
    let (found, _) =
        found.unwrap_or_else(|| panic!("the visitor did not come to an end: {dom:.2000}"));
    found.lines().map(str::to_owned).collect()
}

/// Visits a page as this kind of page, on a laptop and on a dark phone: everything must be well.
pub(crate) fn all_well(browser: &Path, page: &Path, kind: &str) {
    for screen in [LAPTOP, PHONE] {
        let script = format!("const KIND = '{kind}';\n{VISITOR}");
        let (dom, console) = visit(browser, page, &script, screen);
        let found = findings(&dom);
        assert_eq!(console, "", "nothing may be written to the console");
        let bad: Vec<&String> = found.iter().filter(|line| !line.starts_with("ok: ")).collect();
        assert!(bad.is_empty(), "{kind}, {screen:?}: {bad:#?}");
        let least = if ["charts", "failover"].contains(&kind) { 4 } else { 8 };
        assert!(found.len() >= least, "{kind}, {screen:?}: it looked at too little: {found:#?}");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn a_report_opens_its_details_and_a_diagram_zooms_and_tells() {
    let browser = browser();
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("report.html");
    let name = page.display().to_string();
    let (json, check) = (folder.path().join("report.json"), folder.path().join("check.json"));
    let (json, check) = (json.display().to_string(), check.display().to_string());
    let scenarios = ["calm", "gc-pause-past-lease", "cut-both-ways"];
    let scenarios = scenarios.iter().flat_map(|scenario| ["--scenario", scenario]);
    let mut arguments = vec!["compare", "--seeds", "6", "--quiet", "--html", &name];
    arguments.extend(["--json", &json]);
    arguments.extend(scenarios);
    arguments.extend(["--protocol", "ttl-naive", "--protocol", "ttl", "--protocol", "raft"]);
    makes_a_page(&arguments);
    all_well(&browser, &page, "report");
    // Nor does anything of this change when checks of the model have joined it.
    makes_a_page(&["check", "ttl-naive", "--quiet", "--json", &check]);
    makes_a_page(&["report", &json, "--check", &check, "--html", &name]);
    let text = std::fs::read_to_string(&page).expect("a page");
    assert!(text.contains("id=\"model-1\""));
    all_well(&browser, &page, "report");
}

#[test]
#[ignore = "needs Chromium"]
fn the_page_of_everything_is_small_and_answers_too() {
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("report.html");
    let report = comparison().report.display().to_string();
    makes_a_page(&["report", &report, "--html", &page.display().to_string()]);
    let size = std::fs::metadata(&page).expect("a page").len();
    assert!(size < 5_000_000, "{size} bytes");
    let browser = browser();
    all_well(&browser, &page, "answers");
}

/// Pages without a script of their own.
#[test]
#[ignore = "needs Chromium"]
fn charts_are_for_everybody() {
    let browser = browser();
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("charts.html");
    let name = page.display().to_string();
    let leases = ["lease", "ttl", "redlock", "--leases", "2s,10s", "--pause", "4s", "--seeds", "2"];
    let load = ["load", "ttl", "redlock", "--rate", "10", "--rate", "100", "--seeds", "1"];
    let choice = ["choose", "--impact", "damage", "--have", "redis,kubernetes", "--seeds", "1"];
    let found = folder.path().join("findings").display().to_string();
    let search =
        ["search", "--protocol", "ttl-naive", "--runs", "40", "--no-shrink", "--out", &found];
    for command in [&leases[..], &load[..], &choice[..], &search[..]] {
        makes_a_page(&[command, &["--quiet", "--html", &name]].concat());
        all_well(&browser, &page, "charts");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn a_run_has_its_diagram() {
    let browser = browser();
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("run.html");
    let name = page.display().to_string();
    makes_a_page(&["run", "gc-pause-past-lease", "--protocol", "ttl", "--quiet", "--html", &name]);
    all_well(&browser, &page, "run");
}

#[test]
#[ignore = "needs Chromium"]
fn a_run_can_be_played_beside_itself_with_a_fence() {
    let browser = browser();
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("run.html");
    let name = page.display().to_string();
    // One gives tokens, which a fence can check, and the other gives none.
    for (lock, kind) in [("ttl", "twins"), ("redlock", "player")] {
        makes_a_page(&["run", "danger-pause", "--protocol", lock, "--quiet", "--html", &name]);
        all_well(&browser, &page, kind);
        all_well(&browser, &page, "run");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn a_fail_over_can_be_seen() {
    let browser = browser();
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("run.html");
    let name = page.display().to_string();
    makes_a_page(&["run", "failover", "--protocol", "ttl-replicated", "--quiet", "--html", &name]);
    all_well(&browser, &page, "failover");
}

/// A program that is ended with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// The page of the explorer asks its program. Here it is a file like any other page, so it is told where that is, and the
/// browser lets it ask.
#[test]
#[ignore = "needs Chromium"]
fn the_states_of_a_model_can_be_walked_through() {
    let browser = browser();
    let mut explore = command(&["explore", "ttl-naive", "--port", "0"]);
    let mut program = Running(explore.stderr(Stdio::piped()).spawn().expect("the binary runs"));
    let said = BufReader::new(program.0.stderr.take().expect("it is piped")).lines();
    let address = said
        .map(|line| line.expect("text"))
        .find_map(|line| Some(line.strip_prefix("open http://")?.split('/').next()?.to_owned()));
    let address = address.expect("it says where it is");
    let mut asked = TcpStream::connect(&address).expect("it listens");
    write!(asked, "GET / HTTP/1.0\r\n\r\n").expect("it hears");
    let mut answer = String::new();
    asked.read_to_string(&mut answer).expect("it answers");
    let (_, text) = answer.split_once("\r\n\r\n").expect("a page");
    let base = format!("<head><base href='http://{address}/'>");
    let text = text.replacen("<head>", &base, 1).replace("connect-src 'self'", "connect-src *");
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("explorer.html");
    std::fs::write(&page, text).expect("it can be written");
    all_well(&browser, &page, "explorer");
}

#[test]
#[ignore = "needs Chromium"]
fn the_visitor_sees_what_is_wrong() {
    let browser = browser();
    let folder = tempfile::tempdir().expect("a folder");
    let page = folder.path().join("run.html");
    let name = page.display().to_string();
    makes_a_page(&["run", "danger-pause", "--protocol", "ttl", "--quiet", "--html", &name]);
    let text = std::fs::read_to_string(&page).expect("a page");
    let spoilt = [
        ("run", "tip.textContent = at.dataset.tip;", "", "tells"),
        ("run", "view.zoom = Math.min(12", "Math.min(12", "taller"),
        ("run", "tips();\n", "tips(); fetch('http://127.0.0.1:9/');\n", "policy"),
        ("run", "tips();\n", "tips(); console.error('wrong');\n", "console"),
        ("run", "tips();\n", "tips(); nothing();\n", "error"),
        ("run", "tips();\n", "tips(); document.body.innerHTML += '<i></i>';\n", "error"),
        ("run", "<h1>", "<img src=x onerror=hacked=1><h1>", "policy"),
        ("run", "<h1>", "<img src=x><h1>", "markup"),
        ("twins", "back: () => go(cursor - 1)", "back: () => go(cursor)", "and back"),
        ("twins", "&& present(false)", "", "and comes back"),
        ("twins", "coloured(new XML", "(new XML", "stands alone"),
        ("twins", "go(moments.findLastIndex", "(moments.findLastIndex", "that step"),
        ("twins", "at.lane(to), at.place(sent)]", "at.lane(to), 8]", "at its event"),
        ("twins", "axisOf(all, view)", "axisOf([all[number]], view)", "same height"),
        ("run", "tips();\n", "tips(); document.body.style.color = 'silver';\n", "be read"),
    ];
    // A script that was changed is another one, and the policy lets none but ours run.
    let script = text.split_once("script-src '").and_then(|(_, rest)| rest.split_once('\''));
    let (script, _) = script.expect("a policy for scripts");
    for (kind, from, to, finding) in spoilt {
        assert!(text.contains(from), "{from}");
        let spoilt = text.replace(from, to).replace(script, "unsafe-inline");
        std::fs::write(&page, spoilt).expect("it can be written");
        let script = format!("const KIND = '{kind}';\n{VISITOR}");
        let (dom, console) = visit(&browser, &page, &script, LAPTOP);
        let found = findings(&dom);
        let bad = found.iter().any(|line| !line.starts_with("ok: ") && line.contains(finding));
        assert!(bad, "{from} to {to}: {found:#?}, {console}");
    }
}
