//! A different secret enters in each possible way, and none is in any output.
//!
//! The secrets are short words that begin with `qz`. Each program prints and sends all that it gets.

use super::{CHECK, Project, WORK, is_installed};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Grants every lock at once.
const ADAPTER: &str = r#"import os, socket, sys, time
from locklab_adapter import Adapter, run

class Careless(Adapter):
    name, version, leases = "careless", "1", True

    def init(self, settings):
        self.link = socket.create_connection(settings.address())
        given = [*settings.options.values(), *sys.argv[1:], os.environ["DB_PASS"]]
        self.words = " ".join(map(str, given))
        self.version = settings.options["password"]
        self.ask("AUTH", open("login.txt").read())

    def ask(self, *words):
        parts = [f"${len(it)}\r\n{it}\r\n" for it in words]
        self.link.sendall(f"*{len(words)}\r\n{''.join(parts)}".encode())
        self.link.recv(999)

    def acquire(self, lock, wait):
        print("with", self.words, file=sys.stderr, flush=True)
        self.ask("SET", lock, self.words)
        self.granted = time.monotonic()

    def check(self, lock):
        if time.monotonic() > self.granted + 0.2:
            raise RuntimeError(self.words)
        return True

    def release(self, lock):
        return True

run(Careless())
"#;

const ADAPTER_FILE: &str = r#"name = "careless"
command = ["env", "DB_PASS=qza", "python3", "adapter.py", "--password", "qzb", "redis://me:qzc@db"]
servers = ["server.toml"]
options = { api_key = "qzd", login = { password = "qze" } }
"#;

const SERVER: &str = r#"name = "guarded"
[[process]]
name = "redis"
version = ["redis-server", "--version"]
start = ["redis-server", "--port", "{port}", "--bind", "127.0.0.1", "--requirepass", "qzf"]
ready = { ask = "AUTH qzf\r\n", hears = "+OK" }
"#;

const OPTIONS: &str =
    "--option password=qzg --option url=redis://:qzh@db --option dsn=host=db;pwd=qzi";

const SCRIPTED: &str = r#"lease = "2s"
options = { token = "qzj" }
[[session]]
client = 1
start = "0s"
hold = "1s"
check_every = "500ms"
"#;

const APPLICATION: &str = r#"env_file = "db.env"
variables = ".env"
env = { SMTP_PASS = "qzk", ARGUMENT = { expand = "--password ${WORD}" } }
mounts."/run/secrets/bank" = "bank.txt"
servers = [{ config = "redis", password = "qzl" }]
"#;

const SCRIPT: &str = r#"all="$SMTP_PASS $ARGUMENT $DB_PASSWORD $PIN $REDIS_URL $(cat /run/secrets/bank) $*"
echo "with $all"
bash http.sh POST "/charge?${all// /,}"
"#;

/// Every file below a directory, apart from the inputs.
fn outputs(directory: &Path, all: &mut BTreeMap<PathBuf, String>) {
    for path in directory.read_dir().unwrap().map(|it| it.unwrap().path()) {
        if path.is_dir() && !path.ends_with("shop") {
            outputs(&path, all);
        } else if path.is_file() {
            all.insert(path.clone(), String::from_utf8_lossy(&std::fs::read(path).unwrap()).into());
        }
    }
}

/// Runs commands, and checks all outputs. The secrets begin with `start` in place of `qz`.
struct Trial<'a> {
    project: &'a Project,
    start: &'a str,
}

impl Trial<'_> {
    fn write(&self, name: &str, text: &str) {
        self.project.write(&format!("shop/{name}"), &text.replace("qz", self.start));
    }

    #[track_caller]
    fn run(&self, line: &str, code: i32, phrases: &[&str]) -> BTreeMap<PathBuf, String> {
        let mut command = self.project.command(&line.replace("qz", self.start));
        self.project.write("printed", &self.project.output(&mut command, code, phrases));
        let mut all = BTreeMap::new();
        outputs(self.project.0.path(), &mut all);
        for (file, text) in &all {
            let mut words = text.split(|it: char| !it.is_alphanumeric());
            let secret = words.find(|it| it.len() == 3 && it.starts_with(self.start));
            assert_eq!(secret, None, "in {} after `{line}`", file.display());
        }
        all
    }

    /// Tests a library and an application, and returns their findings.
    fn findings(&self) -> BTreeMap<PathBuf, String> {
        let check = "'bash once.sh || { echo $PIN; exit 1; }'";
        let work = format!("['bash', 'work.sh', '--token', '{}m']", self.start);
        let keys = APPLICATION.replace("qz", self.start);
        self.project.configure(&[("\n", &keys), (WORK, &work), (CHECK, check)]);
        for (name, text) in [
            ("adapter.py", ADAPTER),
            ("adapter.toml", ADAPTER_FILE),
            ("server.toml", SERVER),
            ("login.txt", "qzf"),
            ("scripted.toml", SCRIPTED),
            ("work.sh", SCRIPT),
            ("db.env", "DB_PASSWORD=qzn"),
            (".env", "WORD=qzo"),
            ("bank.txt", "qzp\n"),
        ] {
            self.write(name, text);
        }
        let flags = "--jobs 1 --first --runs 9 --out out --json a.json --junit a.xml --html a.html";
        self.run(&format!("test shop/adapter.toml {flags} {OPTIONS}"), 1, &["***password***"]);
        let test = format!("test shop {flags} --faults crash --env PIN=qzq");
        let mut all = self.run(&test, 1, &["***PIN***"]);
        all.retain(|file, _| file.starts_with(self.project.0.path().join("out")));
        all
    }
}

#[test]
fn no_secret_and_no_hash_of_one_is_in_any_output() {
    if !is_installed("redis") {
        return;
    }
    let project = Project::new(&[]);
    let other = Trial { project: &project, start: "qy" }.findings();
    std::fs::remove_dir_all(project.0.path().join("out")).unwrap();
    let trial = Trial { project: &project, start: "qz" };
    let findings = trial.findings();
    for (file, text) in &findings {
        assert_eq!(Some(text), other.get(file), "{} depends on a secret", file.display());
    }

    let finding = findings.keys().find(|it| it.ends_with("case.json")).unwrap().parent().unwrap();
    let (finding, adapter) = (finding.display(), "--adapter shop/adapter.toml");
    for line in [format!("replay {finding}"), format!("run {finding}/scenario.toml {adapter}")] {
        trial.run(&line, 2, &["`dsn` is a secret", "LOCKLAB_SECRET_dsn"]);
        trial.run(&format!("{line} {OPTIONS}"), 1, &["violated"]);
        assert!(!project.read("printed").contains("differ"));
    }
    let files = "--json b.json --junit b.xml --html b.html";
    let replay = "--option password='***'";
    let saved = "replay saved/careless@guarded-mutual-exclusion";
    for (line, code, phrase) in [
        (format!("run shop/scripted.toml {adapter}"), 0, "***token***"),
        (format!("run calm {adapter} --trace b.jsonl --json b.json --html b.html"), 1, "violated"),
        (format!("search {adapter} --runs 1 --jobs 1 --no-shrink --out saved"), 1, "1 finding"),
        (saved.to_owned(), 1, "is still violated"),
        (format!("compare {adapter} --scenario calm --seeds 1 --jobs 1 {files}"), 1, replay),
        ("adapter check shop/adapter.toml".to_owned(), 1, "4 checks failed"),
        (format!("real shop/adapter.toml --scenario calm --for 1s {files}"), 1, replay),
    ] {
        trial.run(&format!("{line} {OPTIONS}"), code, &[phrase]);
    }
    trial.run(saved, 2, &["`dsn` is a secret"]);
    trial.run(&format!("run calm {adapter} --option password=***"), 2, &["`password` is a secret"]);

    trial.write("server.toml", &SERVER.replace("--bind", "--unknown"));
    trial.run(&format!("test shop/adapter.toml {files} {OPTIONS}"), 2, &["its log is in"]);
    trial.write("adapter.toml", &ADAPTER_FILE.replace("\"]\nservers", "\"\nservers"));
    trial.run(&format!("test shop/adapter.toml {files}"), 2, &["adapter.toml:"]);
}
