//! `locklab-dev serve` and `locklab-dev client`, as a person uses them on a few terminals.
use crate::service::{ByHand, free_base};
use locklab_contract::time::Time;
use locklab_real::supervision::clocks::Epoch;
use nix::sys::stat::Mode;
use nix::unistd::mkfifo;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

#[test]
fn two_clients_take_turns_and_the_server_comes_back_to_its_disk() {
    let folder = tempfile::tempdir().expect("a folder");
    let (port, data) = (free_base().to_string(), folder.path().display().to_string());
    let serve = ["serve", "ttl", "--port", &port, "--data", &data];
    let mut server = ByHand::start(&serve);
    let mut one = ByHand::start(&["client", "ttl", "--port", &port]);
    let mut two = ByHand::start(&["client", "ttl", "--port", &port, "--client", "2"]);
    one.type_line("take 1");
    one.wait_for("expected `acquire 1`, `release 1` or `quit`");
    one.type_line("acquire 1");
    one.wait_for("L1 acquired with token 1");
    server.wait_for("L1 granted to c1 for 10 s");
    two.type_line("acquire 1");
    one.type_line("release 1");
    one.wait_for("L1 released");
    two.wait_for("L1 acquired with token 2");
    // Killed as hard as can be, it remembers who has the lock and which token was the last.
    server.process.kill().expect("it lives");
    server.process.wait().expect("it is dead");
    let server = ByHand::start(&serve);
    two.type_line("release 1");
    two.wait_for("L1 released");
    server.wait_for("L1 released by c2; the owner was c2");
    one.type_line("acquire 1");
    one.wait_for("L1 acquired with token 3");
    one.type_line("quit");
    assert_eq!(one.process.wait().expect("it ends").code(), Some(0));
}

#[test]
fn three_servers_of_a_log_serve_sets() {
    let folder = tempfile::tempdir().expect("a folder");
    let port = free_base().to_string();
    let start = |number: &str| {
        let data = folder.path().join(number).display().to_string();
        let which = ["--server", number, "--port", &port, "--data", &data];
        ByHand::start(&[&["serve", "raft", "--servers", "3"][..], &which].concat())
    };
    let _servers = ["1", "2", "3"].map(start);
    let mut client = ByHand::start(&["client", "raft", "--servers", "3", "--port", &port]);
    client.type_line("acquire 1 2");
    client.wait_for("L2 acquired");
    client.type_line("release 2");
    client.wait_for("L2 released");
}

#[test]
fn what_cannot_be_gets_one_clear_message() {
    let folder = tempfile::tempdir().expect("a folder");
    let (port, data) = (free_base().to_string(), folder.path().display().to_string());
    let refused = |arguments: &[&str], message: &str| {
        let output = Command::new(env!("CARGO_BIN_EXE_locklab-dev")).args(arguments).output();
        let output = output.expect("it runs");
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(said.contains(message), "{said}");
    };
    let mut server = ByHand::start(&["serve", "ttl", "--port", &port, "--data", &data]);
    let mut client = ByHand::start(&["client", "ttl", "--port", &port]);
    client.type_line("acquire 1");
    client.wait_for("L1 acquired");
    let other = folder.path().join("other").display().to_string();
    let again = ["serve", "ttl", "--port", &port, "--data"];
    refused(&[&again[..], &[&data]].concat(), "it is in use by a running server");
    refused(&[&again[..], &[&other]].concat(), "cannot open its port: ");
    refused(&["client", "ttl", "--port", &port], "cannot bind this client's port: ");
    refused(&["serve", "ttl", "--server", "2", "--data", &other], "`--server` must be 1");
    // Who says another lock is not understood, and the server says why.
    let mut stranger = ByHand::start(&["client", "raft", "--port", &port, "--client", "2"]);
    stranger.type_line("acquire 1");
    server.wait_for(
        "the frame belongs to another run (do all nodes use the same lock, server count and port?)",
    );
    server.process.kill().expect("it lives");
    server.process.wait().expect("it is dead");
    let lock = ["serve", "ttl-naive", "--port", &port, "--data", &data];
    refused(&lock, "cannot use the directory: it belongs to s1 of 1 of `ttl`");
}

#[test]
fn what_is_no_folder_of_a_server_is_refused_at_once() {
    let port = free_base().to_string();
    let refused = |file: &str, put: &dyn Fn(&Path), words: &str| {
        let folder = tempfile::tempdir().expect("a folder");
        put(&folder.path().join(file));
        let mut server = Command::new(env!("CARGO_BIN_EXE_locklab-dev"))
            .args(["serve", "ttl", "--port", &port, "--data"])
            .arg(folder.path())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it runs");
        let begun = Epoch::now();
        while server.try_wait().expect("it can be waited for").is_none() {
            if begun.time() > Time::ZERO + Duration::from_secs(40) {
                server.kill().expect("it lives");
                panic!("`{file}`: it does not say: {words}");
            }
            sleep(Duration::from_millis(10));
        }
        let output = server.wait_with_output().expect("it is over");
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert_eq!(output.status.code(), Some(2), "{said}");
        assert!(said.contains(&format!("/{file}`")) && said.contains(words), "{said}");
    };
    let write =
        |text: &'static str| move |path: &Path| std::fs::write(path, text).expect("written");
    let long = |path: &Path| {
        let file = std::fs::File::create(path).expect("made");
        file.set_len((1 << 30) + 1).expect("it takes no room on the disk");
    };
    for file in ["server", "lives", "disk"] {
        let strange = "not a regular file";
        refused(file, &|path| mkfifo(path, Mode::S_IRWXU).expect("made"), strange);
        refused(file, &|path| std::fs::create_dir(path).expect("made"), strange);
        refused(file, &|path| symlink("/dev/zero", path).expect("made"), strange);
        refused(file, &long, "it exceeds");
    }
    refused("lives", &write("many"), "does not contain an incarnation number");
    refused("lives", &write(""), "does not contain an incarnation number");
    refused("lives", &write("4294967295"), "contains the maximum incarnation number");
    refused("disk", &write("a letter to my aunt"), "missing LKLBDSK1 header");
}
