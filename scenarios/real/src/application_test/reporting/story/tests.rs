use super::evidence::Runs;
use super::record::{self, Nodes, Record};
use super::{exceptions, lines, statements};
use crate::application_test::observation::Focus;
use crate::application_test::observation::claims::session_signs;
use crate::application_test::observation::script::Script;
use crate::application_test::running::{Entry, Fault};
use crate::campaign::fault::Action;
use crate::virtual_time::wire::frame::Statement;
use locklab_contract::time::Time;

const FIRST_WORKER: usize = 3;

#[derive(Default)]
struct Run {
    script: Script,
    log: Vec<(Time, Entry)>,
    faults: Vec<Fault>,
    output: String,
}

impl Run {
    /// Pauses the current worker after its last reply.
    fn pause(&mut self) {
        let reply = self.script.operations().last().unwrap().answered.as_ref().unwrap();
        let fault = Fault::at(reply, Action::Pause(1000), false);
        let slot = FIRST_WORKER + self.script.worker;
        self.log.push((fault.start(), Entry::Fault(slot, "is paused".to_owned())));
        self.faults.push(fault);
    }

    fn print(&mut self, text: &str) {
        let at = self.log.last().unwrap().0;
        let lines = text.lines().filter(|it| !it.starts_with(char::is_whitespace));
        self.log.extend(lines.map(|it| (at, Entry::Output(0, it.trim().to_owned()))));
        self.output += text;
    }
}

/// The story of a program, which is told whether it has its fault. The check asks the endpoint.
fn story(program: impl Fn(&mut Run, bool), reason: &str) -> String {
    let names = ["redis", "postgres", "mail", "worker-1", "worker-2"];
    let nodes = Nodes { names: names.map(str::to_owned).into(), servers: FIRST_WORKER };
    let mut check = Script::default();
    check.post("/_requests", "{}");
    let focus: Focus = check.focus();
    let runs = [true, false].map(|has_fault| {
        let mut run = Run::default();
        program(&mut run, has_fault);
        run
    });
    let [steps, usual] = runs.each_ref().map(|run| {
        let record = Record {
            operations: run.script.operations(),
            log: &run.log,
            outputs: vec![run.output.to_owned()],
            until: Time(u64::MAX),
        };
        record::steps(&nodes, &focus, &record, &run.faults, &[])
    });
    let compared = Runs::new(&nodes, &runs[0].faults, &steps, Some(&usual), reason);
    let picks = compared.picks(
        runs[0].script.operations(),
        &session_signs(runs[0].script.operations(), |it| focus.covers(it)),
    );
    let lines = lines::fit(&nodes, &steps, &picks, None, reason);
    lines.iter().map(|it| format!("{} {}\n", it.node, it.text.replace("  ", " "))).collect()
}

/// Checks that a story has these phrases in this order, and none of the others.
#[track_caller]
fn expect(story: &str, present: &[&str], absent: &[&str]) {
    let mut rest = story;
    for phrase in present {
        rest = rest.split_once(phrase).unwrap_or_else(|| panic!("no `{phrase}` in\n{story}")).1;
    }
    absent.iter().for_each(|it| assert!(!story.contains(it), "`{it}` in\n{story}"));
}

#[test]
fn a_row_is_followed_by_its_number_with_every_column_and_condition() {
    let columns = String::from_iter((0..40).map(|it| format!("column_{it} = DEFAULT, ")));
    let finish = format!("UPDATE jobs SET {columns}state = 'done' WHERE id = $1 AND state <> 'x'");
    let reap = "UPDATE jobs SET state = 'new' WHERE seen < now()";
    let program = |run: &mut Run, has_fault: bool| {
        let work = |run: &mut Run, job: u32| {
            let claim = "UPDATE jobs SET state = 'busy' WHERE state = 'new' RETURNING id";
            run.script.sql(claim, &format!("UPDATE 1={job}"));
            run.script.post("/send", &format!("job={job}"));
        };
        run.script.prepare("finish", &finish);
        for job in 1..=4 {
            work(run, job);
            if job == 3 && has_fault {
                run.pause();
                run.script.worker = 1;
                run.script.sql(reap, "UPDATE 1");
                work(run, job);
                run.script.worker = 0;
            }
            run.script.execute("finish", &job.to_string(), "UPDATE 1");
            run.script.sql(reap, "UPDATE 0");
        }
    };
    let story = story(program, "mail got 2 requests with body.job = 3");
    let freed = format!("worker-2 -> postgres {reap}");
    let finish = finish.replace("$1", "3");
    let phrases = ["`3` is delivered", &freed, "before the next grant", "delivered again", &finish];
    expect(&story, &phrases, &["job=2", "job=4", "id = 2", "id = 4", "row (2)", "row (4)"]);
}

#[test]
fn an_order_is_followed_to_the_keys_of_its_job() {
    let program = |run: &mut Run, has_fault: bool| {
        for order in 1..=3 {
            let job = format!("f00d{order}beef");
            run.script.redis(&format!("SET job:{job} order-{order}"), "+OK");
            run.script.redis(&format!("SADD queue {job}"), ":1");
            if order == 2 && has_fault {
                run.script.redis("PING", "+PONG");
                run.script.worker = 1;
                run.script.redis("GET config", "$-1");
                run.pause();
                run.script.worker = 0;
                run.script.redis(&format!("HSET states {job} dropped"), ":1");
            } else {
                run.script.post("/send", &format!("to=order-{order}"));
            }
            run.script.redis(&format!("SREM queue {job}"), ":1");
        }
    };
    let story = story(program, "mail got no request with body.to = order-2");
    let phrases = ["SET job:f00d2beef", "SADD queue f00d2beef", "dropped", "SREM queue f00d2beef"];
    expect(&story, &phrases, &["f00d1beef", "f00d3beef"]);
}

#[test]
fn a_request_that_has_changed_nothing_is_not_blamed() {
    let blame = |last: &dyn Fn(&mut Script)| {
        let program = |run: &mut Run, has_fault: bool| {
            run.script.redis("SET job:order-7 new", "+OK");
            run.script.redis("GET config", "$-1");
            if has_fault {
                run.pause();
                last(&mut run.script);
            }
        };
        let story = story(program, "order-7 is lost");
        let (before, _) = story.split_once("\n (^ decisive").expect(&story);
        assert!(story.matches("order-7").count() > 2, "{story}");
        before.lines().last().unwrap().to_owned()
    };
    let transaction = |script: &mut Script, end: &str| {
        script.sql("BEGIN", "BEGIN+");
        script.sql("DELETE FROM jobs WHERE name = 'order-7'", "DELETE 1+");
        script.sql(end, end);
    };
    let watched = |script: &mut Script, reply: &str| {
        script.redis("MULTI", "+OK");
        script.redis("HSET states order-7 gone", "+QUEUED");
        script.redis("EXEC", reply);
    };
    for (blamed, phrase) in [
        (blame(&|it| _ = it.redis("DEL job:order-7", ":1")), "DEL"),
        (blame(&|it| _ = it.redis("DEL job:order-7", ":0")), "SET job"),
        (blame(&|it| _ = it.redis("XCLAIM jobs group me 0 order-7", "*0")), "SET job"),
        (blame(&|it| _ = it.redis("HSET states order-7 gone", ":0")), "HSET"),
        (blame(&|it| _ = it.redis("GET job:order-7", "$1\r\nx")), "SET job"),
        (blame(&|it| transaction(it, "COMMIT")), "DELETE"),
        (blame(&|it| transaction(it, "ROLLBACK")), "SET job"),
        (blame(&|it| watched(it, "*1\r\n:0")), "HSET"),
        (blame(&|it| watched(it, "*-1")), "SET job"),
    ] {
        assert!(blamed.contains(phrase), "{phrase}: {blamed}");
    }
}

#[test]
fn a_stall_names_the_periodic_step_that_never_begins_and_the_exception() {
    let trace = "Traceback (most recent call last):
  File \"/app/.venv/lib/python3.11/site-packages/queue/clock.py\", line 12, in start
    connect()
  File \"/usr/lib/python3.11/socket.py\", line 7, in connect
    raise
queue.StartError:
    no clock
";
    let program = |run: &mut Run, has_fault: bool| {
        run.script.redis("GET version", "$-1");
        if has_fault {
            run.pause();
            run.print(trace);
        }
        for _ in 0..6 {
            run.script.sleep(29_996);
            run.script.redis("RPOP jobs", "$-1");
            match has_fault {
                true => run.script.sleep(2),
                false => _ = run.script.redis("SET tick yes", "+OK"),
            }
        }
    };
    let phrases = [
        "output: queue.StartError: no clock",
        "(^ raised at queue/clock.py:12 in start)",
        "RPOP jobs => (nil) (4 more like it",
        "RPOP jobs => (nil)\n (^ the last request of worker-1)",
        "(missing from this run: every 30 s without faults, worker-1 sends redis SET tick yes)",
    ];
    expect(&story(program, "no work is finished"), &phrases, &["Traceback"]);
}

#[test]
fn a_takeover_shows_what_has_freed_the_lock() {
    let takeover = |lock: &str, free: &dyn Fn(&mut Script)| {
        let program = |run: &mut Run, has_fault: bool| {
            let acquire = |script: &mut Script| match lock.starts_with("SET") {
                true => _ = script.redis(lock, "+OK"),
                false => _ = script.sql(lock, "SELECT 1=t"),
            };
            acquire(&mut run.script);
            if has_fault {
                run.pause();
                run.script.worker = 1;
                free(&mut run.script);
                acquire(&mut run.script);
            }
        };
        story(program, "no work is finished")
    };
    let lease = "SET leader me NX PX 2000";
    let deleted = takeover(lease, &|it| _ = it.redis("DEL leader", ":1"));
    expect(
        &deleted,
        &["DEL leader", "the last write to `leader` before the next grant"],
        &["lease"],
    );
    let expired = takeover(lease, &|it| it.sleep(3000));
    expect(&expired, &["the lease of 2 s expired at 2.001 s"], &["last write"]);
    let ended = takeover("SELECT pg_try_advisory_lock(5)", &|_| {});
    expect(&ended, &["is paused", "the holder's session", "the next grant of this lock"], &[]);
}

#[test]
fn a_worker_that_goes_on_without_its_lock_is_marked() {
    let program = |run: &mut Run, has_fault: bool| {
        for (worker, answer) in [(0, "SELECT 1=t"), (1, "SELECT 1=f")] {
            run.script.worker = worker;
            run.script.sql("SELECT pg_try_advisory_lock(5)", answer);
            if has_fault && worker == 0 {
                run.pause();
            }
            if has_fault || worker == 0 {
                run.script.post("/migrate", "{}");
            }
        }
    };
    let story = story(program, "the migration ran twice");
    expect(&story, &["POST /migrate", "worker-2", "this is refused", "POST /migrate"], &[]);
}

#[test]
fn a_statement_gets_its_parameters_and_loses_only_comments_and_long_lists_of_columns() {
    let write = |text: &str, parameters: &[&str]| {
        let parameters = parameters.iter().map(|it| (*it).to_owned()).collect();
        statements::write(&Statement { text: text.to_owned(), parameters })
    };
    let commented =
        write("-- it's $1\nUPDATE t SET a = $2, b = '$1' WHERE c = $1 AND d ? $3;", &["7", "é"]);
    assert_eq!(commented, "UPDATE t SET a = 'é', b = '$1' WHERE c = 7 AND d ? $3");
    assert_eq!(
        write("SET a = ?, b = '?', c = ? /*", &["NULL", "x"]),
        "SET a = NULL, b = '?', c = 'x'"
    );
    let long = write(&format!("SELECT {}z FROM t WHERE a = 1", "t.name, ".repeat(50)), &[]);
    assert!(long.ends_with("t.name, ... FROM t WHERE a = 1") && long.len() < 150, "{long}");
}

#[test]
fn the_stacks_of_node_java_and_go_are_read() {
    let log = "Error: lock lost
    at Worker.renew (/app/node_modules/bull/lib/job.js:9:3)
    at process.tick (node:internal/process:95:5)
    at /app/main.js:2:1
java.lang.IllegalStateException: closed
\tat org.queue.Lock.free(Lock.java:41)
\tat java.base/java.lang.Thread.run(Thread.java:1)
panic: not the leader

goroutine 1 [running]:
main.lead()
\t/app/main.go:12 +0x1d
listening
";
    let all = exceptions::find(log);
    assert_eq!(
        Vec::from_iter(all.iter().map(|(line, it)| format!("{line} | {}", it.stack()))),
        [
            "Error: lock lost | bull/lib/job.js:9:3 in Worker.renew, from main.js:2:1",
            "java.lang.IllegalStateException: closed | Lock.java:41 in org.queue.Lock.free",
            "panic: not the leader | main.go:12",
        ]
    );
}

#[test]
fn a_job_that_finishes_later_is_not_the_harmed_one() {
    let first = |later| {
        let reason = super::words::lasting("unfinished: job-71a, job-92b", later);
        super::words::ids(&reason)[0].0.to_owned()
    };
    let laters = ["unfinished: job-55c, job-92b", "unfinished: job-55c", ""];
    assert_eq!(laters.map(first), ["job-92b", "job-71a", "job-71a"]);
}

#[test]
fn a_stall_shows_the_request_that_ends_the_last_round_and_the_period_of_shared_work() {
    let program = |run: &mut Run, has_fault: bool| {
        run.script.redis("GET version", "$-1");
        if has_fault {
            run.pause();
            run.script.redis("RPOP jobs", "$-1");
            run.script.redis("ZCARD timers", ":0");
            for _ in 0..6 {
                run.script.sleep(20_000);
                for request in ["GET a", "GET b", "GET c"] {
                    run.script.redis(request, "$-1");
                }
            }
        }
        for round in (0..12).filter(|_| !has_fault) {
            run.script.worker = round % 2;
            run.script.sleep(9_996);
            run.script.redis("RPOP jobs", "$-1");
            run.script.redis("SET tick yes", "+OK");
        }
    };
    let phrases = [
        "ZCARD timers => 0 (not seen without faults)\n (^ the last request of this round)",
        "every 10 s without faults, a worker sends redis SET tick yes",
    ];
    expect(&story(program, "no work is finished"), &phrases, &[]);
}
