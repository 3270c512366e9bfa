//! Nothing outlives a world.

use crate::support::{Lab, lab_with, shell};
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// Set in the copy of this test program that acts as a host.
const AS_HOST: &str = "LOCKLAB_TEST_AS_HOST";

fn with_two_processes() -> Lab {
    let (mut lab, ..) = lab_with(&shell("sleep 1000 & wait"));
    lab.text(1.0);
    lab
}

/// The live processes whose working directory is inside `directory`.
fn processes_in(directory: &Path) -> usize {
    let all = std::fs::read_dir("/proc").unwrap().flatten();
    let directories = all.filter_map(|process| process.path().join("cwd").read_link().ok());
    // The link of a removed directory has a suffix.
    directories.filter(|it| it.to_string_lossy().starts_with(directory.to_str().unwrap())).count()
}

#[test]
fn dropping_a_world_removes_its_processes_and_files() {
    need_shell!();
    let lab = with_two_processes();
    let directory = lab.world.host_path("/virtual").canonicalize().unwrap();
    assert_eq!(processes_in(&directory), 2);
    drop(lab);
    assert_eq!(processes_in(&directory), 0);
    assert!(!directory.exists());
}

#[test]
fn a_killed_host_leaves_no_process_and_the_next_removes_its_files() {
    need_shell!();
    if std::env::var_os(AS_HOST).is_some() {
        let _lab = with_two_processes();
        println!("\nrunning");
        std::io::stdin().read_to_end(&mut Vec::new()).unwrap();
        return;
    }
    let temporary = tempfile::tempdir().unwrap();
    let directories = || std::fs::read_dir(temporary.path()).unwrap().count();
    let start_host = || {
        let mut host = Command::new(std::env::current_exe().unwrap())
            .args(["a_killed_host", "--nocapture"])
            .env(AS_HOST, "1")
            .env("TMPDIR", temporary.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(host.stdout.as_mut().unwrap()).lines();
        assert!(lines.any(|line| line.unwrap() == "running"));
        host
    };

    let (mut killed, mut survivor) = (start_host(), start_host());
    assert_eq!((processes_in(temporary.path()), directories()), (4, 2));
    killed.kill().unwrap();
    killed.wait().unwrap();
    let mut waits = (0..1000).inspect(|_| std::thread::sleep(Duration::from_millis(10)));
    assert!(waits.any(|_| processes_in(temporary.path()) == 2));

    assert!(start_host().wait().unwrap().success());
    assert_eq!(directories(), 1);
    assert!(survivor.wait().unwrap().success());
    assert_eq!(directories(), 0);
}

#[test]
#[ignore = "needs root; .ci/steps/virtual-time-engine.sh runs it"]
fn a_real_user_cannot_enter_a_world_whose_guests_run_as_that_user() {
    use std::os::unix::process::CommandExt;
    const NOBODY: u32 = 65534;
    let (mut lab, node, _) = lab_with(&shell("echo words > /virtual/file"));
    lab.text(1.0);
    let as_user = locklab_virtual_time::Command {
        user: Some((NOBODY, NOBODY)),
        ..shell("cat /virtual/file; id -G")
    };
    lab.world.spawn(node, &as_user).unwrap();
    assert_eq!(lab.text(2.0), "words\n65534\n");
    let dropping = "setpriv --reuid 1 --regid 1 --groups 7 sh -c 'cat /virtual/file; id -G'";
    assert_eq!(lab.sh(node, dropping), "words\n1 7\n");

    let mut outsider = Command::new("cat");
    outsider.arg(lab.world.host_path("/virtual/file")).uid(NOBODY).gid(NOBODY);
    assert_eq!(outsider.output().unwrap().stdout, b"");
}

#[test]
fn other_users_cannot_read_the_arguments_of_a_guest() {
    need_shell!();
    let script = "sleep 1000.4711 & cat /proc/$$/cmdline | tr '\\0' ' '; wait";
    let (mut lab, ..) = lab_with(&shell(script));
    assert!(lab.text(1.0).contains("-c sleep 1000.4711"));
    let all = std::fs::read_dir("/proc").unwrap().flatten();
    let mut lines = all.filter_map(|it| std::fs::read_to_string(it.path().join("cmdline")).ok());
    assert_eq!(lines.find(|it| it.contains("1000.4711")), None);
}
