//! Which links are connections, and what that changes.

use locklab_contract::contract::Guarantee;
use locklab_scenarios::promise::promised;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::Recording;
use locklab_sim::network::Transport;

fn parse(text: &str) -> Scenario {
    Scenario::from_toml("some.toml", text).expect("it is valid")
}

/// Returns the number of ten runs that violate a guarantee, on each of the three transports.
fn violations(lock: &str, guarantee: Guarantee, text: &str) -> [usize; 3] {
    ["native", "connections", "datagrams"].map(|transport| {
        let scenario = parse(&format!("name = 'some'\nnetwork.transport = '{transport}'\n{text}"));
        let lock = Registry::builtin().build(lock, &scenario).expect("a built-in lock");
        let runs = (1..=10).map(|seed| lock.run(&scenario, seed, Recording::Nothing));
        runs.filter(|run| run.verdicts[&guarantee].is_broken()).count()
    })
}

#[test]
fn the_storage_gets_a_write_after_the_partition() {
    let text = "fencing = 'none'
        heal_at = '40s'
        [[fault]]
        when = { event = 'checked' }
        cut = { from = 'subject', to = ['servers', 'storage'], for = '15s' }";
    assert_eq!(violations("ttl", Guarantee::NoLostUpdate, text), [10, 10, 0]);
}

/// The first renewal is due 10 s into a lease of 30 s. TCP tries it again 12.6 s and 25.4 s later.
#[test]
fn a_product_backs_off_for_longer_than_the_partition_unless_it_reconnects() {
    let text = "lock.redisson.timeouts = 'product'
        heal_at = '60s'
        workload.hold = '50s'
        [[fault]]
        when = { event = 'granted', after = '9900ms' }
        cut = { from = 'subject', to = 'servers', for = '13200ms' }";
    let overlaps = |text: &str| violations("redisson", Guarantee::MutualExclusion, text);
    assert_eq!(overlaps(&format!("lock.redisson.reply_timeout = '15m'\n{text}")), [10, 10, 0]);
    assert_eq!(overlaps(text), [0, 0, 0]);
}

/// The waiter's connections back off until after the job, which has outlived its lease.
#[test]
fn a_redlock_client_that_replaces_its_connections_returns_before_the_backoff_ends() {
    let text = "clients = 2
        heal_at = '40s'
        workload.think = '1s'
        client.1 = { think = '100ms', hold = '24s', sections = 1 }
        fault = [{ when = '3s', cut = { from = 'client 2', to = 'servers', for = '13500ms' } }]";
    for lock in ["redsync", "pottery"] {
        assert_eq!(violations(lock, Guarantee::MutualExclusion, text), [10; 3], "{lock}");
    }
    assert_eq!(violations("node-redlock", Guarantee::MutualExclusion, text), [0, 0, 10]);
}

/// The waiter's denial arrives after 11 s. Replies to its resent requests would take until 20 s.
#[test]
fn a_resent_request_does_not_hold_up_its_connection() {
    let text = "clients = 2
        heal_at = '40s'
        workload.think = '2s'
        client.1 = { think = '100ms', hold = '15s', sections = 1 }
        fault = [{ when = '1s', delay = { from = 'servers', to = 'client 2', by = '9s', for = '9900ms' } }]";
    assert_eq!(violations("ioredis", Guarantee::MutualExclusion, text)[..2], [10, 10]);
}

#[test]
fn a_bound_on_delays_excludes_a_partition_only_on_connections() {
    let is_promised = |transport| {
        let scenario = parse(&format!(
            "name = 'some'
            network.transport = '{transport}'
            fault = [{{ when = '2s', cut = {{ from = 'client 1', to = 'servers', for = '5s' }} }}]"
        ));
        let lock = Registry::builtin().build("raft", &scenario).expect("a built-in lock");
        promised(&*lock, &scenario).contains(&Guarantee::LeaseKept)
    };
    assert_eq!(["native", "connections", "datagrams"].map(is_promised), [true, false, true]);
}

#[test]
fn a_file_without_a_transport_keeps_the_network_that_it_was_written_for() {
    let transport = |text: &str| parse(text).network.transport;
    let saved = parse("name = 'some'").to_toml();
    assert_eq!(transport(&saved), Transport::Native);
    assert_eq!(transport(&saved.replace("transport = \"native\"\n", "")), Transport::Datagrams);
    assert_eq!(transport("name = 'some'\nnetwork.duplicate_percent = 5"), Transport::Datagrams);
}

/// A client is granted the lock again after the cut, while one of its connections still backs off.
#[test]
fn a_fault_affects_a_holder_until_its_connection_has_retransmitted() {
    let text = "lock.lease = '1s'
        workload = { hold = { min = '1s', max = '5s' }, think = '50ms' }
        [[fault]]
        when = { time = '1s', every = '3100ms' }
        cut = { from = 'holder', to = 'servers', for = '800ms' }";
    assert_eq!(violations("two-phase", Guarantee::LeaseKept, text), [0; 3]);
}

/// The client gives its session up during the outage, and the restarted servers give it a whole lease.
#[test]
fn a_raft_client_ends_a_session_that_it_gave_up_during_a_release() {
    let text = "heal_at = '40s'
        workload = { hold = '3s', think = '3s', sections = 1 }
        [[fault]]
        when = { event = 'checked' }
        crash = { target = 'servers', for = '6500ms' }
        [lock.raft]
        servers = 3";
    assert_eq!(violations("raft", Guarantee::NeverWasted, text)[0], 0);
}

/// The holder repeats its write 16,000 times, and all copies arrive at one instant.
#[test]
fn a_backlog_after_a_partition_is_not_taken_for_a_loop() {
    let text = "fencing = 'none'
        heal_at = '40s'
        workload = { storage_timeout = '500us', sections = 1 }
        network.delay = '100us'
        [[fault]]
        when = { event = 'checked' }
        cut = { from = 'subject', to = ['servers', 'storage'], for = '15s' }";
    assert_eq!(violations("ttl", Guarantee::NoLostUpdate, text), [10, 10, 0]);
}

/// Hazelcast's client gives its session up during the outage. The new leader has given that session
/// a whole lease, and the release does not end it.
#[test]
fn a_product_that_leaks_after_an_outage_promises_no_waste_only_without_one() {
    let calm = "heal_at = '60s'\nclients = 1\nworkload = { hold = '20s', sections = 1 }\n";
    let outage = "[[fault]]
        when = { event = 'granted', after = '4s' }
        crash = { target = 'servers', for = '7s' }";
    let results = [calm.to_owned(), format!("{calm}{outage}")].map(|text| {
        let scenario = parse(&format!("name = 'some'\n{text}"));
        let lock = Registry::builtin().build("hazelcast", &scenario).expect("a built-in lock");
        let is_promised = promised(&*lock, &scenario).contains(&Guarantee::NeverWasted);
        (is_promised, violations("hazelcast", Guarantee::NeverWasted, &text)[0] > 0)
    });
    assert_eq!(results, [(true, false), (false, true)]);
}

#[test]
fn a_retransmitted_statement_is_outside_the_promise_of_a_single_run() {
    let calm = "heal_at = '30s'
        lock.shedlock = { database_time = true, lock_at_least = '3s', statement_timeout = '8s' }
        workload = { hold = '1s', arrivals.scheduled = '10s' }\n";
    let cut = "[[fault]]\nwhen = '9900ms'\ncut = { from = 'client 1', to = 'servers', for = '4s' }";
    let is_promised = |text: &str| {
        let scenario = parse(&format!("name = 'some'\n{text}"));
        let lock = Registry::builtin().build("shedlock", &scenario).expect("a built-in lock");
        promised(lock.as_ref(), &scenario).contains(&Guarantee::NoDoubleRun)
    };
    let late = format!("{calm}{cut}");
    assert_eq!(violations("shedlock", Guarantee::NoDoubleRun, &late), [10, 10, 0]);
    assert_eq!([is_promised(calm), is_promised(&late)], [true, false]);
}

/// The fault delays a renewal, which holds up those of the next grant too.
#[test]
fn a_delayed_message_excuses_the_renewals_that_wait_behind_it() {
    let text = "heal_at = '12s'
        clients = 1
        protocols = ['two-phase']
        servers = 3
        lock.lease = '1s'
        workload = { hold = '2s', think = '100ms' }
        [[fault]]
        when = { event = 'granted', after = '200ms' }
        delay = { from = 'subject', to = ['server 2', 'server 3'], by = '10s', for = '400ms' }";
    assert_eq!(violations("two-phase", Guarantee::LeaseKept, text), [0, 0, 0]);
}

/// The client only waits, so it would never learn that the server's end has timed out.
#[test]
fn the_heal_ends_no_connection_whose_messages_are_delayed() {
    let text = "heal_at = '5s'
        lock.postgres.keepalive = '200ms'
        network.delay = '1ms'
        [[fault]]
        when = '1s'
        delay = { from = 'servers', to = 'clients', by = '10s', for = 'heal' }";
    assert_eq!(violations("postgres", Guarantee::Progress, text)[0], 0);
}
