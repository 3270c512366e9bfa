//! `locklab mutants` with trials that come to a bad end, and when it comes to one itself.
//!
//! In the small tree here nothing is built: what takes the place of cargo makes a program of a few lines of
//! shell, which ends its trials as the test wants it.

use serde_json::Value;
use std::cell::Cell;
use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::thread::sleep;
use std::time::Duration;

const TREE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The result of a trial; the catalogue caught what stands in the place of `CATCH`.
const TRIAL: &str = r#"{"catalogue":{"runs":4,"catch":CATCH,"millis":1},"#;
const REST: &str = r#""search":{"found":[null],"length":1,"catch":null,"millis":1},"model":null}"#;
const CATCH: &str =
    r#"{"protocol":"ttl","scenario":"calm","guarantee":"progress","seed":3,"reason":""}"#;

/// The tree, and how many trials were looked at.
struct FakeTree(tempfile::TempDir, Cell<usize>);

impl FakeTree {
    fn new() -> Self {
        let tree = Self(tempfile::tempdir().expect("a folder"), Cell::new(0));
        let copied = [
            "protocols/locks/redis/lib.rs",
            "protocols/locks/redis/ttl/plain.rs",
            "protocols/locks/redis/common/keys.rs",
            "protocols/locks/redis/ttl/mutants/T1-release-without-owner.patch",
            "protocols/locks/redis/ttl/mutants/T20-loss-is-not-told.patch",
        ];
        for name in copied {
            let text = fs::read_to_string(Path::new(TREE).join(name)).expect("it is there");
            tree.write(name, &text);
        }
        tree.write("protocols/contract/src/lib.rs", "//! Nobody builds this.\n");
        tree.write("scenarios/mutants/bugs.toml", "");
        tree.write("reports/Cargo.toml", "[[bin]]\nname = \"locklab\"\n");
        let members = "[workspace]\nmembers = [\"protocols\", \"reports\", \"scenarios\"]\n";
        tree.write("Cargo.toml", members);
        tree.write("Cargo.lock", "");
        let trial = |catch: &str| TRIAL.replace("CATCH", catch) + REST;
        let (caught, none) = (trial(CATCH), trial("null"));
        let place = tree.0.path().display();
        let program = format!(
            "#!/bin/sh\ncat > /dev/null\necho \"$LOCKLAB_PLANTED\" >> {place}/tried\n\
             if [ -z \"$LOCKLAB_PLANTED\" ]; then echo '{none}'; exit; fi\n\
             if [ \"$LOCKLAB_PLANTED\" = T20 ]; then . {place}/does; fi\necho '{caught}'\n"
        );
        make_program(&tree.0.path().join("program"), &program);
        let built = "target/release/locklab-planted";
        let cargo = format!(
            "#!/bin/sh\nif [ -e {place}/broken ]; then echo 'error: no' >&2; exit 1; fi\n\
             mkdir -p {place}/target/release\ncp {place}/program {place}/{built}\n"
        );
        make_program(&tree.0.path().join("cargo"), &cargo);
        tree
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.0.path().join(name);
        fs::create_dir_all(path.parent().expect("a folder")).expect("made");
        fs::write(path, text).expect("written");
    }

    fn mutants(&self) -> Command {
        let place = self.0.path();
        let mut mutants = Command::new(env!("CARGO_BIN_EXE_locklab"));
        mutants
            .args(["mutants", "--jobs", "1", "--runs", "1", "--tree"])
            .arg(place)
            .arg("--json")
            .arg(place.join("score.json"));
        mutants.env("CARGO", place.join("cargo")).env_remove("CARGO_TARGET_DIR");
        mutants
    }

    /// Runs it to its end, where the trial of one mistake does this.
    fn run(&self, does: &str) -> Output {
        self.write("does", does);
        self.mutants().output().expect("the binary runs")
    }

    fn score(&self) -> Option<Value> {
        serde_json::from_slice(&fs::read(self.0.path().join("score.json")).ok()?).ok()
    }

    /// The mistakes whose trials were made since this was last asked, and an empty one for each trial
    /// of the tree as it is.
    fn tried(&self) -> Vec<String> {
        let tried = fs::read_to_string(self.0.path().join("tried")).unwrap_or_default();
        let mut tried: Vec<String> = tried.lines().map(str::to_owned).collect();
        tried.split_off(self.1.replace(tried.len()))
    }
}

/// Writes a program. Another process does it: while this one has the file open, a test beside this one
/// may start a process, and then nobody can run it.
fn make_program(path: &Path, text: &str) {
    let mut writer = Command::new("sh")
        .args(["-c", "cat > \"$0\" && chmod 700 \"$0\""])
        .arg(path)
        .stdin(Stdio::piped())
        .spawn()
        .expect("there is a shell");
    writer.stdin.take().expect("a pipe").write_all(text.as_bytes()).expect("it reads");
    assert!(writer.wait().expect("it ends").success());
}

pub(crate) fn a_trial_that_aborts_costs_its_own_row_only() {
    let tree = FakeTree::new();
    let output = tree.run("echo 'it has overflowed its stack' >&2; kill -ABRT $$");
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let text = String::from_utf8_lossy(&output.stdout);
    for words in ["progress in calm, run 4", "2 of 2 mutants caught", ", abort 1)"] {
        assert!(text.contains(words), "{words} is not in {text}");
    }
    let score = tree.score().expect("a score");
    assert_eq!(score["mutants"][1]["trial"]["cut_off"]["aborted"], "it has overflowed its stack");
}

pub(crate) fn what_was_tried_is_kept_and_only_the_rest_is_tried_again() {
    let tree = FakeTree::new();
    // Killed by something else, it says nothing of the mistake.
    let output = tree.run("kill -KILL $$");
    assert_eq!(output.status.code(), Some(3), "{output:?}");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("T20: its trial was killed externally"), "{said}");
    let all = tree.tried();
    assert_eq!(all.last().map(String::as_str), Some("T20"), "{all:?}");
    assert_eq!(tree.score().expect("a score")["missing"], 1);

    // Ended itself in the middle of the last trial, it keeps the others.
    for (signal, code) in [("-INT", Some(130)), ("-KILL", None)] {
        tree.write("protocols/contract/src/lib.rs", &format!("//! Another tree, {signal}.\n"));
        tree.write("waits", "");
        let place = tree.0.path().display();
        tree.write("does", &format!("while [ -e {place}/waits ]; do sleep 0.1; done"));
        let mut mutants = tree.mutants();
        let mut stopped = mutants.stdout(Stdio::null()).spawn().expect("the binary runs");
        let mut tried = Vec::new();
        while tried.last().map(String::as_str) != Some("T20") {
            let over = stopped.try_wait().expect("it can be waited for");
            assert!(over.is_none(), "it is over: {tried:?}");
            tried.extend(tree.tried());
            sleep(Duration::from_millis(20));
        }
        assert_eq!(tried.len(), all.len(), "nothing of another tree counts");
        let killed = Command::new("kill").args([signal, &stopped.id().to_string()]).status();
        assert!(killed.expect("there is a kill").success());
        assert_eq!(stopped.wait().expect("it ends").code(), code);
        fs::remove_file(tree.0.path().join("waits")).expect("it waits no more");
        assert_eq!(tree.score().expect("a whole file")["missing"], 1);
    }

    let output = tree.run("");
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert_eq!(tree.tried(), ["T20"], "the others are known");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("2 of 2 mutants caught"), "{text}");

    // What cannot be built takes nothing with it that is known.
    tree.write("broken", "");
    let output = tree.run("");
    assert_eq!(output.status.code(), Some(0), "nothing is to be built: {output:?}");
    tree.write("protocols/contract/src/lib.rs", "//! A tree that does not build.\n");
    let output = tree.run("");
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("does not build"), "{output:?}");
}
