//! A small application, and the helpers that test it from the command line.

use std::fs;
use std::io::Write;
use std::process::Command;

/// `bash http.sh METHOD PATH` prints the reply of the endpoint.
pub(super) const HTTP: &str = r#"set -e
exec 3<> /dev/tcp/payments/80
request="$1 $2 HTTP/1.0"$'\r\n\r\n'
cat <<< "$request" >&3
reply=$(cat <&3)
[ -n "$reply" ] && echo "$reply"
"#;

/// A job that is retried after a failure, although the payment may have been made.
pub(super) const SHOP: &str = r#"
[[endpoint]]
name = "payments"

[[worker]]
command = "bash http.sh POST /charge"
restart = "on-failure"

[[invariant]]
name = "one charge"
command = ["bash", "once.sh"]
"#;

pub(super) const ONCE: &str = r#"count=$(bash http.sh GET /_requests | grep -o /charge | wc -l)
[ "$count" -le 1 ] || { echo "$count charges"; exit 1; }
"#;

pub(super) const NO_RETRY: (&str, &str) = ("on-failure", "never");
pub(super) const CHECK: &str = r#"["bash", "once.sh"]"#;
pub(super) const WORK: &str = r#""bash http.sh POST /charge""#;

/// A directory with an application in `shop/`.
pub(super) struct Project(pub(super) tempfile::TempDir);

impl Project {
    pub(super) fn new(edits: &[(&str, &str)]) -> Self {
        let project = Self(tempfile::tempdir().unwrap());
        fs::create_dir(project.0.path().join("shop")).unwrap();
        project.write("shop/http.sh", HTTP);
        project.write("shop/once.sh", ONCE);
        project.configure(edits);
        project
    }

    /// Writes [`SHOP`] with some replacements.
    pub(super) fn configure(&self, edits: &[(&str, &str)]) {
        let edit = |text: String, (old, new): &(&str, &str)| {
            assert!(text.contains(old), "{old}");
            text.replacen(old, new, 1)
        };
        self.write("shop/app.toml", &edits.iter().fold(SHOP.to_owned(), edit));
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    pub(super) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    /// Checks the exit code, and that the output has these phrases, wherever its lines break.
    #[track_caller]
    pub(super) fn expect(&self, line: &str, code: i32, phrases: &[&str]) {
        self.output(&mut self.command(line), code, phrases);
    }

    pub(super) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_locklab"));
        command.args(line.split(' ').filter(|it| !it.is_empty())).current_dir(self.0.path());
        command.env("XDG_CACHE_HOME", self.0.path());
        command
    }

    /// Like [`expect`](Self::expect), and returns the output.
    #[track_caller]
    pub(super) fn output(&self, command: &mut Command, code: i32, phrases: &[&str]) -> String {
        let output = command.output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{text}");
        let words = Vec::from_iter(text.split_whitespace()).join(" ");
        phrases.iter().for_each(|phrase| assert!(words.contains(phrase), "{phrase}\n{text}"));
        text
    }

    #[track_caller]
    pub(super) fn test(&self, flags: &str, code: i32, phrases: &[&str]) {
        self.expect(&format!("test shop --jobs 1 --time 10m --runs 14 {flags}"), code, phrases);
    }
}

/// CI installs every program that a test needs.
pub(super) fn skip(why: &str) {
    assert!(std::env::var_os("CI").is_none(), "CI must run this test, but {why}");
    let test = std::thread::current();
    #[expect(clippy::explicit_write, reason = "the test harness would hide `eprintln!`")]
    writeln!(std::io::stderr(), "SKIPPED {}, because {why}", test.name().unwrap()).unwrap();
}

pub(super) fn is_installed(server: &str) -> bool {
    let why_not = locklab_real::recipe(server).unwrap().why_not();
    why_not.iter().for_each(|why| skip(&format!("{server} is {why}")));
    why_not.is_none()
}
