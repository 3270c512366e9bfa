//! A lock does not promise progress with settings and faults that are known to stall it, and still
//! promises it without them.

use locklab_contract::prelude::*;
use locklab_core::spec::Verdict;
use locklab_protocols::locks::database_session::{
    DatabaseClient, DatabaseDisk, DatabaseLock, DatabaseLockKind, DatabaseMessage, DatabaseServer,
    Standby,
};
use locklab_scenarios::judge::Expectations;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;

fn is_promised(lock: &str, tables: &str) -> bool {
    let text = format!("name = 'some'\n[lock.{lock}]\n{tables}");
    let scenario = Scenario::from_toml("some.toml", &text).expect("it is valid");
    let lock = Registry::builtin().build(lock, &scenario).expect("a built-in lock");
    let expected = Expectations::of(lock.as_ref(), &scenario).guarantees;
    expected.get(&Guarantee::Progress).is_some_and(|expectation| expectation.promised)
}

#[test]
fn a_duplicate_leaves_a_key_that_only_cleanup_removes() {
    let duplicates = "[network]\nduplicate_percent = 100";
    assert!(is_promised("ttl-watchdog", duplicates));
    assert!(is_promised("ttl-watchdog", "deletes_orphans = false"));
    assert!(!is_promised("ttl-watchdog", &format!("deletes_orphans = false\n{duplicates}")));
}

#[test]
fn a_read_timeout_must_outlast_the_sleep_before_a_reconnection() {
    assert!(is_promised("zookeeper", "read_timeout_percent = 67"));
    assert!(!is_promised("zookeeper", "read_timeout_percent = 1"));
}

#[test]
fn redlock_tolerates_lost_deletions_only_if_it_waits_between_attempts() {
    let loss = "[network]\nloss_percent = 1";
    assert!(is_promised("redlock", loss));
    assert!(!is_promised("redlock", &format!("acquire_attempts = 1\n{loss}")));
}

/// A database whose standby ignores its disk when it restarts, and so forgets its promotion.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct ForgetfulStandby(DatabaseLock);

impl Protocol for ForgetfulStandby {
    type Message = DatabaseMessage;
    type Server = DatabaseServer;
    type Client = DatabaseClient;

    fn name(&self) -> &'static str {
        "forgetful-standby"
    }

    fn servers(&self) -> usize {
        self.0.servers()
    }

    fn server(&self, id: ServerId, disk: &DatabaseDisk) -> DatabaseServer {
        let empty = DatabaseDisk::default();
        self.0.server(id, if id == ServerId(2) { &empty } else { disk })
    }

    fn client(&self, id: ClientId, disk: &()) -> DatabaseClient {
        self.0.client(id, disk)
    }

    fn owners(&self, servers: Servers<'_, Self>, lock: LockId) -> Vec<Owner> {
        servers.live().flat_map(|(_, server)| server.locks().owners(lock)).collect()
    }

    fn needs_connections(&self) -> bool {
        true
    }

    fn connection(&self, message: &DatabaseMessage) -> u64 {
        self.0.connection(message)
    }

    fn promises(&self) -> Vec<Promise> {
        self.0.promises()
    }

    fn semantics(&self) -> Semantics {
        self.0.semantics()
    }
}

fn sqlserver(standby: Standby) -> DatabaseLock {
    DatabaseLock { standby, ..DatabaseLock::with(DatabaseLockKind::SqlServer) }
}

/// Returns whether progress is promised under these faults, and its verdict. The bound outlasts
/// SQL Server's keep-alive.
fn progress(lock: &impl Protocol, faults: &str) -> (bool, Verdict) {
    let text = format!("name = 'some'\nprogress_within = '2m'\nsettle = '3m'\n{faults}");
    let scenario = Scenario::from_toml("some.toml", &text).expect("it is valid");
    let promised = Expectations::of(lock, &scenario).guarantees[&Guarantee::Progress].promised;
    let outcome = locklab_sim::run(lock, &scenario.plan(), 1, Recording::Nothing);
    (promised, outcome.verdicts[&Guarantee::Progress].clone())
}

/// The standby crashes after it has deposed the primary, and before it has sent that server a copy.
fn crash_after_promotion(disk: &str) -> String {
    format!(
        "[[fault]]
        when = '0s'
        cut = {{ from = 'server 1', to = 'server 2', one_way = true, for = '4s' }}
        [[fault]]
        when = '3500ms'
        crash = {{ target = 'server 2', for = '1s', disk = '{disk}' }}"
    )
}

#[test]
fn only_a_lost_disk_excuses_a_standby_that_forgets_its_promotion() {
    for standby in [Standby::Asynchronous, Standby::Synchronous, Standby::Managed] {
        let lock = sqlserver(standby);
        let wiped = progress(&lock, &crash_after_promotion("wiped"));
        assert!(matches!(wiped, (false, Verdict::Broken { .. })), "{standby:?}: {wiped:?}");
        for disk in ["kept", "unsynced-lost"] {
            let faults = crash_after_promotion(disk);
            assert_eq!(progress(&lock, &faults), (true, Verdict::Held), "{standby:?}, {disk}");
            let twin = progress(&ForgetfulStandby(lock), &faults);
            assert!(
                matches!(twin, (true, Verdict::Broken { .. })),
                "{standby:?}, {disk}: {twin:?}"
            );
        }
    }
}

#[test]
fn a_database_without_a_standby_promises_progress_after_it_loses_its_disk() {
    let wipe = "[[fault]]\nwhen = '1s'\ncrash = { target = 'servers', for = '1s', disk = 'wiped' }";
    assert_eq!(progress(&sqlserver(Standby::None), wipe), (true, Verdict::Held));
}
