//! What happens outside the simulation: the build, real files, and the end of Locklab itself.

use super::{Project, WORK};
use std::io::{BufRead, BufReader, Read, Write};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// Starts a test, and returns when it has printed a phrase.
fn test_until(project: &Project, phrase: &str) -> Child {
    let mut command = project.command("test shop --jobs 1");
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.as_mut().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains(phrase)), "{phrase}");
    child
}

fn shell(project: &Project, line: &str) {
    let status = Command::new("sh").args(["-c", line]).current_dir(project.0.path()).status();
    assert!(status.unwrap().success());
}

#[test]
fn a_build_gets_only_the_variables_that_are_meant_for_it() {
    for (keys, seen) in [
        ("", "<db://real,mine,http://me:***PIP_INDEX_URL***@index,/else>"),
        ("env = { DATABASE_URL = 'db://test', OWN = 'other' }", "<,mine,http"),
        ("build_env = []", "<,,http://me:***PIP_INDEX_URL***@index,>"),
        ("build_env = ['OWN']", "<,mine,http"),
    ] {
        let build = "echo \"<$DATABASE_URL,$OWN,$PIP_INDEX_URL,$PIP_TARGET>\"; false";
        let project = Project::new(&[("\n", &format!("build = '{build}'\n{keys}\n"))]);
        let mut command = project.command("test shop");
        command.envs([("DATABASE_URL", "db://real"), ("OWN", "mine"), ("PIP_TARGET", "/else")]);
        project.output(command.env("PIP_INDEX_URL", "http://me:sesame@index"), 2, &[seen]);
    }
}

#[test]
fn a_build_shows_progress_and_ends_with_locklab() {
    let build = "build = 'sleep 40 & a=$!; setsid sleep 40 & echo $$ $a $! > ids; echo compiling; wait; touch built'\n";
    for signal in ["TERM", "KILL"] {
        let project = Project::new(&[("\n", build)]);
        let mut child = test_until(&project, "build: compiling");
        shell(&project, &format!("kill -{signal} {}", child.id()));
        assert_eq!(child.wait().unwrap().code(), (signal == "TERM").then_some(130));
        let is_alive = |id| std::fs::read_link(format!("/proc/{id}/exe")).is_ok();
        let ids = project.read("shop/ids");
        let mut waits = (0..200).map(|_| std::thread::sleep(Duration::from_millis(50)));
        assert!(waits.any(|()| !ids.split_whitespace().any(is_alive)), "{signal}");
        assert!(!project.0.path().join("shop/built").exists());
    }
}

#[test]
fn a_script_may_have_the_line_ends_of_windows() {
    let project = Project::new(&[("\n", "build = '''\r\nset -e\r\necho ran\r\nexit 9\r\n'''\r\n")]);
    project.test("", 2, &["exit status: 9 ran"]);
}

#[test]
fn an_announced_finding_survives_sigkill() {
    let project = Project::new(&[]);
    let saved = || {
        let all = project.0.path().join("findings").read_dir().unwrap();
        let names = all.map(|it| it.unwrap().file_name().into_string().unwrap());
        Vec::from_iter(names.filter(|it| !it.starts_with('.')))
    };
    let mut child = test_until(&project, "found a violation");
    child.kill().unwrap();
    child.wait().unwrap();
    project.expect(&format!("replay findings/{}", saved()[0]), 1, &["is still violated"]);
    shell(&project, "rm -r findings");
    project.test("--first", 1, &[]);
    assert_eq!(saved(), ["shop-one-charge"]);
}

#[test]
fn nothing_passes_through_a_real_named_pipe() {
    let setup = "setup = 'echo out 1<> pipe; head -c1 pipe; head -c1 $PWD/link; exit 7'\n";
    let project = Project::new(&[("\n", setup)]);
    shell(&project, "mkfifo shop/pipe && ln -s pipe shop/link");
    let path = project.0.path().join("shop/pipe");
    let mut pipe = std::fs::File::options().read(true).write(true).open(path).unwrap();
    pipe.write_all(b"mine").unwrap();
    project.test("", 2, &["No such device"]);
    let mut left = [0; 16];
    let length = pipe.read(&mut left).unwrap();
    assert_eq!(&left[..length], b"mine");
}

#[test]
fn a_flood_of_output_names_its_worker() {
    Project::new(&[(WORK, "'yes'")]).test("", 2, &["worker-1's lines of output"]);
}

#[test]
fn a_test_warns_of_a_seccomp_profile_that_keeps_addresses_random() {
    let project = Project::new(&[]);
    project.write("deny.c", include_str!("../../machines/no-personality.c"));
    let test = format!("'{}' test shop --jobs 1 --runs 1", env!("CARGO_BIN_EXE_locklab"));
    shell(
        &project,
        &format!("cc deny.c && XDG_CACHE_HOME=$PWD ./a.out deny {test} 2>&1 | grep seccomp > log"),
    );
}
