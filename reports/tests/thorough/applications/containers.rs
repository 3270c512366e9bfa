//! Workers with the paths, the user and the supervisor of a container.

use super::{CHECK, NO_RETRY, Project, WORK};
use std::os::unix::fs::MetadataExt;

fn is_root(project: &Project) -> bool {
    project.0.path().metadata().unwrap().uid() == 0
}

/// Runs a worker whose job is lost unless `trapped` reaches it.
#[track_caller]
fn stop(command: &str, keys: &str, trapped: &str, code: i32, phrases: &[&str]) {
    let work = format!("{command}\ngrace = '4s'\n{keys}");
    let check = "'bash http.sh GET /_requests > /dev/null; test ! -e $SHARED_DIR/lost'";
    let project = Project::new(&[(WORK, &work), (CHECK, check)]);
    project.write("shop/start.sh", "bash work.sh\n");
    project.write("shop/leave.sh", "trap exit TERM; bash work.sh & wait\n");
    let script = format!(
        "trap stop=1 {trapped}; [ -e ~/busy ] && touch $SHARED_DIR/lost
        until [ $stop ]; do touch ~/busy; bash http.sh POST /job; sleep 3; rm ~/busy; done"
    );
    project.write("shop/work.sh", &script);
    let case =
        "application = 'shop'\nsettle = '2s'\nrecovery = '1s'\n[[fault]]\nworker = 'worker-1'
        peer = 'payments'\nrequest = 'POST /job'\nnear = '3s'\nstop = {}";
    project.write("stop.toml", case);
    project.expect("run stop.toml --adapter shop", code, phrases);
}

#[test]
fn docker_signals_only_the_first_process() {
    let (script, docker) = ("['sh', 'start.sh']", "supervisor = 'docker'");
    stop(script, "", "TERM", 0, &[]);
    stop(script, docker, "TERM", 1, &["gets SIGKILL"]);
    stop(script, "supervisor = 'docker-init'", "TERM", 1, &["ends after its SIGTERM"]);
    stop("['sh', 'leave.sh']", docker, "TERM", 1, &["ends after its SIGTERM"]);
    stop("['bash', 'work.sh']", docker, "TERM", 0, &[]);
}

#[test]
fn a_worker_gets_its_own_stop_signal() {
    stop("['bash', 'work.sh']", "", "USR1", 1, &["gets SIGTERM"]);
    stop("'bash work.sh'", "stop_signal = 'usr1'", "USR1", 0, &["gets SIGUSR1"]);
    stop("['bash', 'work.sh']", "stop_signal = 'SIGINT'", "INT", 0, &["gets SIGINT"]);
    stop("'bash work.sh'", "stop_signal = 2", "INT", 0, &["ends after its SIGINT"]);
}

#[test]
fn a_worker_stays_down_after_its_last_restart() {
    // After a crash, it fails twice.
    let work = "'echo >> ~/starts; case $(wc -l < ~/starts) in 2|3) exit 1; esac; bash http.sh POST /a; sleep 1'";
    for (limit, code, phrases) in [(1, 1, &["reaches its `max_restarts`"][..]), (2, 0, &[])] {
        let project = Project::new(&[(WORK, &format!("{work}\nmax_restarts = {limit}"))]);
        project.expect("test shop --jobs 1 --faults crash --runs 4 --first", code, phrases);
    }
}

#[test]
fn a_worker_has_the_paths_and_the_user_of_its_container() {
    let work = "['/opt/of-shop/work.sh']\nuser = 'clerk:shopping'\nrestart = 'on-failure'
        [worker.mounts]
        '/opt/of-shop' = '.'
        '/opt/of-shop/config' = 'config/live'
        '/opt/of-shop/once.sh' = { text = 'replaced' }
        '/usr/bin' = 'config/live'
        '/data-of-shop' = 'missing'
        '/run/secrets/word' = 'config/live/mode'";
    let setup = "setup = { command = 'test -e /step/mode', mounts.'/step' = 'config/live' }\n";
    let project = Project::new(&[("restart = \"on-failure\"", ""), (WORK, work), ("\n", setup)]);
    let shop = project.0.path().join("shop");
    std::fs::create_dir_all(shop.join("config/live")).unwrap();
    project.write("shop/config/live/mode", "a");
    std::fs::copy("/bin/true", shop.join("work.sh")).unwrap();
    project.write(
        "shop/work.sh",
        "#!/bin/sh\nset -ex; cd /opt/of-shop; [ $(id -un):$(id -gn) = clerk:shopping ]; [ $(id -u) != 0 ]
        [ $(cat config/mode /usr/bin/mode /var/run/secrets/word once.sh) = aaareplaced ]
        touch new /data-of-shop/new $SHARED_DIR/new; [ ! -e /step ]; bash http.sh POST /charge",
    );
    project.test("--first --faults crash", 1, &["2 charges, after a crash"]);
    for path in ["new", "missing", "config/mode", "/opt/of-shop", "/data-of-shop"] {
        assert!(!shop.join(path).exists(), "{path}");
    }
    assert_eq!(project.read("shop/once.sh"), super::ONCE);
    assert_eq!(project.read("shop/config/live/mode"), "a");
}

#[test]
fn an_entry_point_can_give_up_root() {
    let work = "'setpriv --reuid=65534 --regid=65534 --clear-groups --no-new-privs --inh-caps=-all id -u; false'";
    let project = Project::new(&[NO_RETRY, (WORK, work)]);
    match is_root(&project) {
        true => project.test("", 3, &["exit code 1: 65534"]),
        false => super::skip("only root can change its user"),
    }
}

#[test]
fn a_wrong_key_of_a_container_is_refused_with_its_line() {
    for (key, phrase) in [
        ("stop_signal = 'SIGNAL'", "expected a signal"),
        ("user = 'a:b:c'", "expected a user"),
        ("mounts.'/proc/a' = '.'", "cannot mount at"),
        ("mounts.'a' = '.'", "cannot mount at"),
        ("max_restarts = 1", "needs `restart"),
    ] {
        let project = Project::new(&[NO_RETRY, (WORK, &format!("{WORK}\n{key}"))]);
        project.test("", 2, &["app.toml:7", phrase]);
    }
}
