//! A client that is cut off learns nothing of its server.

use super::{Project, is_installed};

/// Takes a quiet socket for a living connection. The server drops a client after 6 s of silence.
const ADAPTER: &str = r#"import select, socket
from locklab_adapter import Adapter, run

class Watcher(Adapter):
    name, version, leases = "watcher", "1", False

    def init(self, settings):
        self.address = settings.address()

    def acquire(self, lock, wait):
        for _ in range(2):
            self.link = socket.create_connection(self.address)
            self.link.sendall(b"CONFIG SET tcp-keepalive 3\r\n")
            self.link.recv(99)

    def check(self, lock):
        return not select.select([self.link], [], [], 0)[0]

    def release(self, lock):
        return True

run(Watcher())
"#;

const CUT: &str = r#"lease = "2s"
[[session]]
client = 1
start = "0s"
hold = "29s"
check_every = "10s"
[[session.fault]]
when = { during = "hold", after = "100ms" }
cut = { for = "15s" }
"#;

const POWER_LOSS: &str = r#"[[session.fault]]
when = { during = "hold", after = "1s" }
crash = { target = "leader", for = "1s", power_loss = true }
"#;

#[test]
fn neither_a_reset_nor_the_news_of_a_power_loss_crosses_a_partition() {
    if !is_installed("redis") {
        return;
    }
    let project = Project::new(&[]);
    project.write("adapter.py", ADAPTER);
    project.write(
        "adapter.toml",
        "name = 'a'\ncommand = ['python3', 'adapter.py']\nservers = ['redis']",
    );
    for (fault, expected) in [("", ["held", "held"]), (POWER_LOSS, ["held", "lost"])] {
        project.write("cut.toml", &format!("{CUT}{fault}"));
        let output = project.command("run cut.toml --adapter adapter.toml").output().unwrap();
        let story = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let answers =
            story.lines().filter_map(|it| Some(it.split_once("c1    check returns: ")?.1));
        assert_eq!(Vec::from_iter(answers.skip(1).take(2)), expected, "{story}");
    }
}
