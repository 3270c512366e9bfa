//! Nodes are separate machines.

use crate::support::{Lab, seeded, shell, two_nodes};
use std::path::Path;

const FILL: &str = "mkdir d empty; for f in a b c e d/a d/b; do echo $f > $f; done; ln -s d/a link";
const SHOW: &str =
    "find . -printf '%p %y %m %n %l\\n' | grep -v ' d ' | sort; ls -R; grep -r . | sort";

fn for_real(directory: &Path, script: &str) -> String {
    let mut command = std::process::Command::new("sh");
    command.args(["-c", &format!("umask 22; exec 2>&1; {script}")]).env("LC_ALL", "C.UTF-8");
    String::from_utf8(command.current_dir(directory).output().unwrap().stdout).unwrap()
}

fn filled() -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    for_real(directory.path(), FILL);
    directory
}

#[test]
fn a_node_changes_files_as_the_kernel_does_but_only_for_itself() {
    need_shell!();
    for change in [
        "echo more >> a; : > b; truncate -s 1 c; chmod 600 e; echo x > link; echo new > d/new",
        "rm a d/a; mv b c; mv e d/e; ln d/b hard; echo again > a; rmdir empty d; cat link b",
        "mkdir -p n/m; cd n; echo x > ../x; echo y > m/y; ln -s $PWD/m ../to; cat ../a ../to/y",
        "mv d moved; rm -r empty; mkdir a empty; ln -s a b; echo x > no/x; (set -C; : > c)",
        "exec 3< a; echo changed > /proc/self/fd/3; sed -i s/b/B/ b; cp -r d copy; rm -r d",
    ] {
        let (original, changed) = (filled(), filled());
        let before = for_real(original.path(), SHOW);
        // The paths of the shell and of the two directories differ.
        let script = format!("({change}) 2>&1 | sed 's,.*/sh:,sh:,'; rm -f to; {SHOW}");
        let (mut lab, [one, other]) = two_nodes(1);
        let enter = format!("cd {}", original.path().display());
        let expected = for_real(changed.path(), &script);
        assert_eq!(lab.sh(one, &format!("{enter}; {script}")), expected, "{change}");
        assert_eq!(lab.sh(other, &format!("{enter}; {SHOW}")), before, "{change}");
        assert_eq!(for_real(original.path(), SHOW), before, "{change}");
    }
}

#[test]
fn a_file_lock_excludes_only_the_processes_of_its_node() {
    need_shell!();
    let real = filled();
    let (file, directory) = (real.path().join("a"), real.path().join("d"));
    let new =
        ["/tmp/locklab-test-lock", "/var/tmp/locklab-test-lock", "/dev/shm/lock", "$TMPDIR/l"];
    for path in new.into_iter().chain([&file, &directory].map(|it| it.to_str().unwrap())) {
        let (mut lab, [one, other]) = two_nodes(1);
        let take = format!("flock -n {path} sh -c 'echo taken; sleep 9' || echo busy");
        let results = [one, other, one].map(|node| lab.sh(node, &take));
        assert_eq!(results, ["taken\n", "taken\n", "busy\n"], "{path}");
    }
    assert!(new.iter().all(|path| !Path::new(path).exists()));
}

#[test]
fn real_files_change_on_request() {
    need_shell!();
    let (real, (mut lab, [one, other])) = (filled(), two_nodes(1));
    lab.world.allow_writes(&real.path().join("d")).unwrap();
    let enter = format!("cd {}", real.path().display());
    lab.sh(one, &format!("{enter}; echo x >> link; echo y >> a"));
    assert_eq!(lab.sh(other, &format!("{enter}; cat d/a a")), "d/a\nx\na\n");
    assert_eq!(for_real(real.path(), "cat d/a a; find d/a -mmin -60"), "d/a\nx\na\nd/a\n");
}

#[test]
fn a_fork_keeps_each_nodes_files_and_their_times() {
    need_shell!();
    let (mut lab, [one, other]) = two_nodes(1);
    let show = "cat /tmp/locklab-test-file; stat -c %y /tmp/locklab-test-file";
    lab.text(100.0);
    let before = lab.sh(one, &format!("echo first > /tmp/locklab-test-file; {show}"));
    assert!(before.starts_with("first\n2027-01-15 08:01:40"), "{before}");
    let mut snapshot = lab.world.snapshot().unwrap();
    for seed in 0..3 {
        let mut fork = Lab::from(snapshot.fork(seeded(seed)).unwrap());
        assert!(fork.sh(other, show).contains("No such file"));
        assert_eq!(fork.sh(one, &format!("{show}; echo x >> /tmp/locklab-test-file")), before);
    }
}

#[test]
fn nodes_have_their_own_identities_and_process_ids_collide_with_even_seeds() {
    need_shell!();
    let facts = "echo $$; uname -n; cat /etc/hostname /etc/machine-id \
        /proc/sys/kernel/random/boot_id; cut -d. -f1 /proc/uptime | cut -c1-3";
    for seed in [1, 2] {
        let (mut lab, nodes) = two_nodes(seed);
        let [one, other] = nodes.map(|node| lab.sh(node, facts));
        let equal: Vec<_> = one.lines().zip(other.lines()).map(|(a, b)| a == b).collect();
        assert_eq!(equal, [seed == 2, false, false, false, false, false], "{one}{other}");
    }
}

#[test]
fn a_process_id_means_nothing_on_another_node() {
    need_shell!();
    let (mut lab, [one, other]) = two_nodes(2);
    let pid = lab.sh(one, "echo $$; sleep 2; echo alive");
    assert_eq!(lab.sh(other, &format!("echo $$; kill {pid}")), pid);
    assert_eq!(lab.text(5.0), "alive\n");
}

#[test]
fn wall_clocks_differ_slightly() {
    need_shell!();
    let offsets = (1..=6).map(|seed| {
        let (mut lab, [node, _]) = two_nodes(seed);
        lab.world.spawn(node, &shell("exec date +%N")).unwrap();
        let (at, text) = lab.try_run(1.0).unwrap().remove(0);
        text.trim().parse::<i64>().unwrap() - at.0 as i64
    });
    let offsets: Vec<_> = offsets.collect();
    let spread = offsets.iter().max().unwrap() - offsets.iter().min().unwrap();
    assert!((300_000..2_500_000).contains(&spread), "{offsets:?}");
}

#[test]
fn only_a_power_loss_restarts_the_uptime_and_changes_the_boot_id() {
    need_shell!();
    let (mut lab, [node, _]) = two_nodes(1);
    let facts =
        "cat /proc/sys/kernel/random/boot_id; [ $(cut -d. -f1 /proc/uptime) -lt 99 ]; echo $?";
    let first = lab.sh(node, facts);
    lab.world.crash(node);
    assert_eq!(lab.sh(node, facts), first);
    lab.world.power_off(node);
    let rebooted = lab.sh(node, facts);
    assert!(
        first.ends_with("\n1\n") && rebooted.ends_with("\n0\n") && first[..36] != rebooted[..36]
    );
}

#[test]
fn guests_see_a_fixed_machine_and_what_it_lacks_is_noted() {
    need_shell!();
    let (mut lab, [node, _]) = two_nodes(1);
    let script =
        "uname -r; nproc; cat /etc/hosts; ls /proc | grep -c '^[0-9]'; cat /sys/absent 2>&-";
    let process = lab.world.spawn(node, &shell(script)).unwrap();
    assert_eq!(lab.text(1.0), "6.1.0\n1\n127.0.0.1 localhost\n10.1.0.1 n1\n10.1.0.2 n2\n3\n");
    assert_eq!(lab.world.missing_features(process).last().unwrap(), "/sys/absent");
}
