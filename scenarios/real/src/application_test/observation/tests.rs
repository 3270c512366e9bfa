use super::script::{Script, resp};
use super::*;
use crate::virtual_time::wire::tests::captures;
use locklab_virtual_time::ConnectionId;
use std::collections::BTreeSet;

fn millis(operation: &Operation) -> Vec<u128> {
    operation.request.leases.iter().map(|it| it.as_millis()).collect()
}

fn names(script: &Script) -> Vec<String> {
    let vocabulary = Vocabulary::learn(script.operations());
    let mut all = Vec::from_iter(script.operations().iter().map(|it| vocabulary.step(it).name));
    all.sort();
    all.dedup();
    all
}

#[test]
fn the_effect_of_a_statement_follows_from_its_text_and_its_reply() {
    for (text, tag, effect, writes) in [
        ("SELECT count(*) FROM jobs FOR UPDATE", "SELECT 1", Effect::Read, ""),
        (
            "/* app */ UPDATE ONLY public.\"Jobs\" SET done = true",
            "UPDATE 1",
            Effect::Change,
            "jobs",
        ),
        ("UPDATE jobs SET done = true", "UPDATE 0", Effect::Read, ""),
        (
            "WITH due AS (DELETE FROM jobs RETURNING id) SELECT * FROM due",
            "SELECT 0",
            Effect::Change,
            "jobs",
        ),
        (
            "INSERT INTO a SELECT * FROM b ON CONFLICT (id) DO UPDATE SET n = 1",
            "INSERT 0 1",
            Effect::Change,
            "a",
        ),
        ("SELECT 'insert into a' FROM b", "SELECT 1", Effect::Read, ""),
        ("SELECT run_job()", "SELECT 1", Effect::Change, "run_job"),
        ("SELECT now(), pg_backend_pid()", "SELECT 1", Effect::Read, ""),
        ("SELECT pg_try_advisory_lock(1)", "SELECT 1=t", Effect::Change, "(lock)"),
        ("SELECT pg_try_advisory_lock(1)", "SELECT 1=f", Effect::Read, ""),
        ("SELECT pg_try_advisory_xact_lock(1)", "SELECT 1=t", Effect::Read, ""),
        ("DO $$ BEGIN DELETE FROM a; END $$", "DO", Effect::Change, "a"),
        ("SELECT 1", "SELECT 1", Effect::Chatter, ""),
        ("SET search_path = app", "SET", Effect::Chatter, ""),
    ] {
        let mut script = Script::default();
        let operation = script.sql(text, tag);
        assert_eq!(
            (operation.effect, &*String::from_iter(operation.writes())),
            (effect, writes),
            "{text}"
        );
    }
}

#[test]
fn a_prepared_statement_changes_nothing_until_it_is_executed() {
    let mut script = Script::default();
    assert_eq!(script.prepare("add", "INSERT INTO reports VALUES ($1)").effect, Effect::Chatter);
    assert_eq!(
        script.sql("PREPARE put (int) AS INSERT INTO reports VALUES ($1)", "PREPARE").effect,
        Effect::Chatter
    );
    let all = [
        script.execute("add", "7", "INSERT 0 1").clone(),
        script.sql("EXECUTE put (8)", "INSERT 0 1").clone(),
        script.sql("insert into reports values (9)", "INSERT 0 1").clone(),
    ];
    let steps = all.each_ref().map(|it| Vocabulary::default().step(it));
    assert!(steps.iter().all(|it| *it == steps[0] && it.effect == Effect::Change), "{steps:?}");
}

#[test]
fn a_commit_has_the_changes_of_its_transaction() {
    let mut script = Script::default();
    for (tag, effect, writes) in
        [("UPDATE 1+", Effect::Change, "jobs"), ("UPDATE 0+", Effect::Chatter, "")]
    {
        script.sql("BEGIN", "BEGIN+");
        assert!(script.sql("UPDATE jobs SET n = 1", tag).is_uncommitted);
        let commit = script.sql("COMMIT", "COMMIT");
        assert_eq!((commit.effect, &*String::from_iter(commit.writes())), (effect, writes));
    }
}

#[test]
fn pipelined_replies_and_published_messages_find_their_requests() {
    let mut script = Script::default();
    script.write(
        0,
        true,
        ["SUBSCRIBE news", "RPOP empty", "RPOP jobs"].map(resp).concat().as_bytes(),
    );
    script.write(
        0,
        false,
        [resp("subscribe news 1"), "$-1\r\n".into(), resp("message news hello")]
            .concat()
            .as_bytes(),
    );
    script.write(0, false, b"$1\r\n7\r\n");
    let pops =
        Vec::from_iter(script.operations()[1..3].iter().map(|it| (it.effect, &*it.texts[1])));
    assert_eq!(pops, [(Effect::Read, "(nil)"), (Effect::Change, "7")]);
}

#[test]
fn a_lease_is_read_only_where_the_protocol_has_one() {
    let mut script = Script::default();
    for (command, leases) in [
        ("SET job 4f2a NX PX 2000", &[2000][..]),
        ("EXPIRE job 30", &[30_000]),
        ("EVAL redis.call('pexpire',KEYS[1],ARGV[2]) 1 job 7 15000", &[15_000]),
        ("EVAL redis.call('incrby',KEYS[1],ARGV[1]) 1 cents 15000", &[]),
        ("ZADD claims 1800000900.5 job", &[900_500]),
        ("SET cable~31m cable~31m", &[]),
        ("HSET job timeout 3000", &[]),
    ] {
        assert_eq!(millis(script.redis(command, "+OK")), leases, "{command}");
    }
    for (text, leases) in [
        ("UPDATE l SET until = now() + interval '5 minutes'", &[300_000][..]),
        ("UPDATE l SET until = now() + INTERVAL 20 SECOND", &[20_000]),
        ("UPDATE l SET until = now() + 9 * interval '1 second'", &[9000]),
        ("UPDATE l SET until = now() + make_interval(secs => 8)", &[8000]),
        (
            "UPDATE l SET until = '2027-01-15 08:00:31.5+00', since = '2027-01-15 07:59:00+00'",
            &[31_500],
        ),
        ("INSERT INTO parts VALUES ('cable 31m', '31m', 2000)", &[]),
    ] {
        assert_eq!(millis(script.sql(text, "UPDATE 1")), leases, "{text}");
    }
    assert_eq!(millis(script.post("/v1/session/create", r#"{"TTL":"10s","Name":"5m"}"#)), [10_000]);
}

#[test]
fn what_varies_between_jobs_is_data_and_the_rest_names_the_step() {
    let mut script = Script::default();
    for job in ["alice", "bob", "carol"] {
        script.redis(&format!("SET lock:{job} token{}x NX", job.len()), "+OK");
        script.redis(&format!("SET started:{job} 1"), "+OK");
        script.redis(&format!("DEL lock:{job}"), ":1");
    }
    assert_eq!(names(&script), ["DEL lock:#", "SET lock:#", "SET started:#"]);
}

#[test]
fn a_state_is_a_part_of_a_step_and_a_payload_is_not() {
    let mut script = Script::default();
    for job in 1..9 {
        script.redis(&format!("HSET job:{job} state running"), ":1");
        script.redis(&format!("HSET job:{job} owner {}", "x".repeat(job)), ":1");
        script.redis(&format!("HSET job:{job} state done"), ":0");
    }
    let vocabulary = Vocabulary::learn(script.operations());
    assert_eq!(
        std::collections::BTreeSet::from_iter(
            script.operations().iter().map(|it| vocabulary.step(it))
        )
        .len(),
        3
    );
}

#[test]
fn only_a_table_or_a_key_links_a_change_to_a_check() {
    let (mut check, mut work) = (Script::default(), Script::default());
    check.sql("SELECT now() FROM users u, reports WHERE made IS NULL", "SELECT 0");
    check.redis("GET shop:done:1", "$-1");
    check.redis("KEYS mail:*", "*0");
    let focus = check.focus();
    assert!(focus.covers(work.sql(r#"INSERT INTO "public"."Reports" VALUES (1)"#, "INSERT 0 1")));
    assert!(!focus.covers(work.sql("UPDATE leader SET made = now() FROM reports", "UPDATE 1")));
    assert!(
        focus.covers(work.redis("SET shop:done:17 1", "+OK"))
            && focus.covers(work.redis("INCR mail:ann", ":1"))
    );
    assert!(
        !focus.covers(work.redis("SET shop:heartbeat 1", "+OK"))
            && !focus.covers(work.post("/charge", "{}"))
    );
}

#[test]
fn a_script_with_several_functions_has_a_step_for_each() {
    let mut script = Script::default();
    for job in ["apple", "pear", "plum", "fig", "lime", "date"] {
        for function in ["put", "pop", "heartbeat", "complete", "stats"] {
            script.redis(&format!("EVALSHA ab 1 queue {function} {job}"), ":1");
        }
        script.redis("EVALSHA cd 1 lock mine", ":1");
    }
    let all = Vec::from_iter(names(&script).into_iter().map(|it| it[..it.len() - 7].to_owned()));
    let functions =
        ["complete", "heartbeat", "pop", "put", "stats"].map(|it| format!("EVAL queue {it}"));
    assert_eq!(
        BTreeSet::from_iter(all),
        functions.into_iter().chain(["EVAL lock".to_owned()]).collect()
    );
}

/// Lists the operations of each real connection, which also shows that every request has found its reply.
#[test]
fn captured_traffic_becomes_these_operations() {
    let mut lines = String::new();
    for writes in captures() {
        let route = Route {
            connection: ConnectionId(0),
            worker: 0,
            role: 0,
            is_reliable: false,
            peer: 0,
            service: 0,
            party: Party::Server,
        };
        let mut recorder = Recorder::default();
        for (is_request, bytes, _) in writes {
            recorder.record(route, is_request, &bytes, Stamp::default());
        }
        for it in recorder.operations().iter().filter(|it| it.effect != Effect::Chatter) {
            let name = Vocabulary::default().step(it).name;
            lines += &format!(
                "{name}: {:?} {:?} {:?}{}\n",
                it.effect,
                it.status,
                millis(it),
                if it.is_uncommitted { " open" } else { "" }
            );
        }
        lines.push('\n');
    }
    assert_eq!(lines.trim(), include_str!("captured_operations.txt").trim(), "{lines}");
}
