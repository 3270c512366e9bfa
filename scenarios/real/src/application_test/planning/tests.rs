use super::points::{Phase, Trace, one_per_transaction, repeats_crash, transaction_ends};
use super::races;
use crate::application_test::observation::script::Script;
use crate::application_test::observation::{Focus, Vocabulary};
use locklab_contract::time::Time;

/// The ways in which one program can be written.
#[derive(Clone, Copy, Default)]
struct Variant {
    prefix: &'static str,
    keys: Option<[&'static str; 3]>,
    table: Option<&'static str>,
    prepares: bool,
    splits_writes: bool,
    has_heartbeat: bool,
    migrations: usize,
}

/// A worker that takes three jobs from a queue, and what its check reads.
fn shop(variant: Variant) -> (Script, Focus) {
    let Variant { prefix, prepares, has_heartbeat, .. } = variant;
    let (table, mut script) = (variant.table.unwrap_or("orders"), Script::default());
    script.splits_writes = variant.splits_writes;
    for number in 0..variant.migrations {
        script.sql(&format!("SELECT * FROM versions{number}"), "SELECT 0");
        script.sql("BEGIN", "BEGIN+");
        script.sql(
            &format!("ALTER TABLE {table} ADD {} int", "c".repeat(number + 1)),
            "ALTER TABLE+",
        );
        script.sql("UPDATE versions SET n = n + 1", "UPDATE 1+");
        script.sql("COMMIT", "COMMIT");
    }
    if prepares {
        script.prepare("unused", &format!("DELETE FROM {table} WHERE id = $1"));
        script.prepare("add", &format!("INSERT INTO {table} VALUES ($1)"));
    }
    for job in 1..=3 {
        script.redis(&format!("RPOP {prefix}jobs"), &format!("$1\r\n{job}"));
        script.redis(&format!("EXISTS {prefix}seen:{job}"), ":0");
        for key in variant.keys.unwrap_or(["started", "owner", "done"]) {
            script.redis(&format!("SET {prefix}{key}:{job} 1"), "+OK");
        }
        match prepares {
            true => script.execute("add", &job.to_string(), "INSERT 0 1"),
            false => script.sql(&format!("INSERT INTO {table} VALUES ({job})"), "INSERT 0 1"),
        };
        script.post(&format!("/charge/{job}"), "{}");
        for pause in [400 * job, 3000 - 400 * job] {
            script.sleep(pause);
            if has_heartbeat {
                script.sql(&format!("UPDATE workers SET seen = {job}"), "UPDATE 1");
            }
        }
        script.sleep(400 * job);
    }
    let mut check = Script::default();
    check.sql(&format!("SELECT id FROM {table}"), "SELECT 0");
    (script, check.focus())
}

fn steps((script, focus): &(Script, Focus), phase: Phase) -> Vec<String> {
    let trace = Trace::new(script.operations(), &Vocabulary::learn(script.operations()), focus);
    let points = trace.points(Time::ZERO).into_iter().filter(|it| it.phase == phase);
    points.map(|it| it.operation.request.verb.clone()).collect()
}

#[test]
fn the_steps_of_the_work_do_not_depend_on_how_it_is_written() {
    let plain = Variant::default();
    for (name, variant) in [
        ("plain", plain),
        ("prefix", Variant { prefix: "acme:shop:prod:eu:v2:billing:", ..plain }),
        ("numbered keys", Variant { keys: Some(["k1", "k2", "k3"]), ..plain }),
        ("keys like ids", Variant { keys: Some(["a-1", "a-2", "a-3"]), ..plain }),
        ("keys like commands", Variant { keys: Some(["to", "select", "ping"]), ..plain }),
        ("table", Variant { table: Some("select_orders_with_a_very_long_name_2027"), ..plain }),
        ("prepared", Variant { prepares: true, ..plain }),
        ("split", Variant { splits_writes: true, ..plain }),
        ("heartbeat", Variant { has_heartbeat: true, ..plain }),
        ("start-up", Variant { migrations: 40, ..plain }),
    ] {
        assert_eq!(
            steps(&shop(variant), Phase::Work),
            ["RPOP", "EXISTS", "SET", "SET", "SET", "INSERT", "POST"],
            "{name}"
        );
    }
}

#[test]
fn heartbeats_and_the_start_up_have_points_of_their_own() {
    let (script, focus) =
        shop(Variant { has_heartbeat: true, migrations: 2, ..Variant::default() });
    let trace = Trace::new(script.operations(), &Vocabulary::learn(script.operations()), &focus);
    let points = trace.points(Time::ZERO);
    let verbs = |phase| {
        let own = Vec::from_iter(points.iter().filter(|it| it.phase == phase));
        Vec::from_iter(transaction_ends(&own).iter().map(|it| &*it.operation.request.verb))
    };
    assert_eq!(verbs(Phase::Heartbeat), ["UPDATE"]);
    assert_eq!(verbs(Phase::StartUp), ["SELECT", "COMMIT", "SELECT", "COMMIT"]);
}

#[test]
fn a_step_of_a_job_is_work_although_a_periodic_job_takes_it_first() {
    for pause in [0, 2000] {
        let mut script = Script::default();
        for job in 0..6 {
            script.sql("SELECT fetch_job()", "SELECT 1=1");
            if job % 2 == 1 {
                script.sleep(500);
                script.sql(&format!("INSERT INTO booked VALUES ({job})"), "INSERT 0 1");
            }
            script.sleep(pause);
            script.sql(&format!("SELECT finish_job({job})"), "SELECT 1=1");
            script.sleep(5000);
        }
        let mut check = Script::default();
        check.sql("SELECT id FROM booked", "SELECT 0");
        let focus = check.focus();
        let trace =
            Trace::new(script.operations(), &Vocabulary::learn(script.operations()), &focus);
        let work = trace.points(Time::ZERO).into_iter().filter(|it| it.phase == Phase::Work);
        let texts = Vec::from_iter(work.map(|it| &*it.operation.texts[0]));
        assert!(
            texts.ends_with(&[
                "SELECT fetch_job()",
                "INSERT INTO booked VALUES (1)",
                "SELECT finish_job(1)"
            ]),
            "{texts:?}"
        );
    }
}

#[test]
fn a_periodic_rival_of_an_earlier_write_of_the_job_gets_a_race() {
    let further = |swept: &str| {
        let mut script = Script::default();
        for job in 1..=3 {
            script.worker = job % 2;
            script.redis("RPOPLPUSH queued active", &format!("$1\r\n{job}"));
            script.redis(&format!("SET started:{job} 1"), "+OK");
            script.sleep(80);
            script.worker = 2;
            if job == 2 {
                script.redis(&format!("LRANGE {swept} 0 -1"), "*0");
            }
            script.sleep(3000);
        }
        let focus = Focus::default();
        let trace =
            Trace::new(script.operations(), &Vocabulary::learn(script.operations()), &focus);
        let races = races::find(&trace, Time::ZERO, &|_| true).further;
        races.iter().any(|it| {
            script.operations()[it.held].texts[0] == "SET started:2 1" && it.wait.as_millis() < 100
        })
    };
    assert_eq!(["active", "archive"].map(further), [true, false]);
}

#[test]
fn a_crash_repeats_another_only_if_nothing_was_committed_and_no_time_has_passed() {
    let mut script = Script::default();
    for job in 1..=3 {
        script.redis("RPOP jobs", &format!("$1\r\n{job}"));
        script.sql("BEGIN", "BEGIN+");
        script.sql(&format!("INSERT INTO orders VALUES ({job})"), "INSERT 0 1+");
        script.sql("COMMIT", "COMMIT");
        script.redis(&format!("EXISTS seen:{job}"), ":0");
        script.post(&format!("/charge/{job}"), "{}");
        script.sleep(3000);
        script.redis(&format!("GET owner:{job}"), "$1\r\n1");
        script.redis(&format!("DEL owner:{job}"), ":1");
        script.sleep(3000);
    }
    let focus = Focus::default();
    let trace = Trace::new(script.operations(), &Vocabulary::learn(script.operations()), &focus);
    let points = trace.points(Time::ZERO);
    let all = Vec::from_iter(&points);
    let verbs = |repeats| {
        let own = points.iter().filter(|it| repeats_crash(it, &all, &trace) == repeats);
        Vec::from_iter(own.map(|it| &*it.operation.request.verb))
    };
    assert_eq!(verbs(true), ["INSERT", "EXISTS"]);
    assert_eq!(verbs(false), ["RPOP", "COMMIT", "POST", "GET", "DEL"]);
}

#[test]
fn renaming_a_function_changes_no_step() {
    for function in
        ["run", "jsonify_job", "is_due_then_charge", "to_archive", "now_send", "process"]
    {
        let mut script = Script::default();
        script.sql(&format!("SELECT {function}(1)"), "SELECT 1");
        script.post("/charge", "{}");
        assert!(script.operations()[1].is_visible(), "{function}");
    }
}

#[test]
fn every_write_of_a_single_job_is_a_step() {
    let mut script = Script::default();
    (1..=20).for_each(|length| _ = script.redis(&format!("SET {} 1", "a".repeat(length)), "+OK"));
    assert_eq!(steps(&(script, Focus::default()), Phase::Work).len(), 20);
}

#[test]
fn a_read_that_leads_to_another_change_is_a_new_point() {
    let mut script = Script::default();
    for change in ["DECR stock", "DECR stock", "INCR refused"] {
        script.redis("GET stock", "$1\r\n1");
        script.redis(change, ":1");
    }
    assert_eq!(steps(&(script, Focus::default()), Phase::Work), ["GET", "DECR", "GET", "INCR"]);
}

#[test]
fn one_crash_stands_for_the_steps_of_an_uncommitted_transaction() {
    let (mut script, focus) = (Script::default(), Focus::default());
    script.sql("BEGIN", "BEGIN+");
    script.sql("UPDATE a SET n = 1", "UPDATE 1+");
    script.post("/charge", "{}");
    script.sql("DELETE FROM b", "DELETE 1+");
    script.sql("COMMIT", "COMMIT");
    let points = Trace::new(script.operations(), &Vocabulary::default(), &focus).points(Time::ZERO);
    let crashes = one_per_transaction(&Vec::from_iter(&points));
    assert_eq!(
        Vec::from_iter(crashes.iter().map(|it| &it.operation.request.verb)),
        ["UPDATE", "POST", "COMMIT"]
    );
}

/// The requests that races hold back, each with its wait in milliseconds.
fn held(script: &Script) -> Vec<(&str, u128)> {
    let focus = Focus::default();
    let trace = Trace::new(script.operations(), &Vocabulary::learn(script.operations()), &focus);
    races::find(&trace, Time::ZERO, &|_| true)
        .nearest
        .iter()
        .map(|it| (&*script.operations()[it.held].texts[0], it.wait.as_millis()))
        .collect()
}

#[test]
fn a_write_waits_for_the_nearest_rival_that_reads_the_same_key() {
    let mut script = Script::default();
    for (worker, key, pause) in [(0, 1, 5000), (1, 1, 10), (0, 2, 1000), (1, 2, 0)] {
        script.worker = worker;
        script.redis(&format!("GET stock:{key}"), "$1\r\n9");
        script.redis(&format!("DECR stock:{key}"), ":8");
        script.sleep(pause);
    }
    assert_eq!(held(&script), [("DECR stock:2", 1008)]);
}

#[test]
fn the_sale_of_the_last_item_is_preferred_to_a_nearer_race() {
    let mut script = Script::default();
    for (worker, left, pause) in [(0, 2, 10), (1, 1, 2000), (0, 0, 1000), (1, 0, 0)] {
        script.worker = worker;
        script.redis("GET stock", &format!("$1\r\n{left}"));
        if left > 0 {
            script.redis(&format!("SET stock {}", left - 1), "+OK");
        }
        script.sleep(pause);
    }
    assert_eq!(held(&script), [("SET stock 0", 2008)]);
}

#[test]
fn a_second_lock_waits_for_a_rival_that_takes_both_in_the_opposite_order() {
    let second_updates = |last: [u32; 2]| {
        let mut script = Script::default();
        for (worker, rows, pause) in [(0, [1, 3], 10), (1, [1, 2], 700), (0, last, 0)] {
            script.worker = worker;
            script.sql("BEGIN", "BEGIN+");
            for row in rows {
                script.sql(&format!("UPDATE a SET n = {pause} WHERE id = {row}"), "UPDATE 1+");
            }
            script.sql("COMMIT", "COMMIT");
            script.sleep(pause);
        }
        held(&script).iter().filter(|it| it.0.ends_with("id = 2") && it.1 > 700).count()
    };
    assert_eq!([[2, 1], [1, 2]].map(second_updates), [1, 0]);
}

#[test]
fn a_race_does_not_outlast_the_lease_of_its_worker() {
    let mut script = Script::default();
    script.redis("SET lock 1 NX PX 2000", "+OK");
    script.sleep(498);
    script.redis("SET counter 1", "+OK");
    script.sleep(2000);
    script.redis("SET counter 2", "+OK");
    assert_eq!(
        [1, 2].map(|held| races::longest_wait(script.operations(), held).as_millis()),
        [750, 30_000]
    );
}

#[test]
fn a_single_connection_has_no_races() {
    assert_eq!(held(&shop(Variant::default()).0), []);
}

/// The documentation of `application_test` promises this order.
#[test]
fn each_layer_imports_only_earlier_ones() {
    let layers =
        ["description", "observation", "checking", "running", "planning", "reporting", "testing"];
    let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("src/application_test");
    for (index, layer) in layers.iter().enumerate() {
        let mut paths = vec![root.join(layer), root.join(layer).with_extension("rs")];
        while let Some(path) = paths.pop() {
            paths.extend(path.read_dir().into_iter().flatten().map(|it| it.unwrap().path()));
            let text =
                if path.is_dir() { String::new() } else { std::fs::read_to_string(&path).unwrap() };
            let later = layers[index + 1..]
                .iter()
                .find(|it| text.contains(&format!("application_test::{it}")));
            assert_eq!(later, None, "{}", path.display());
        }
    }
}
