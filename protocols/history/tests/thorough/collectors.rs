//! One history, as each logger writes it and each collector wraps it.

use locklab_core::spec::linearizable::Budget;
use locklab_history::{ReadOptions, RecordedHistory};
use serde_json::Value;

/// `@S` is the second, `@F` its fraction in milliseconds, `@DID` the verb and `@LINE` the number of
/// the line, which differs between the events of one client and one lock.
const LOGGERS: &[&str] = &[
    // slog, zap, logrus, zerolog, pino, bunyan, structlog, logstash-logback and Serilog, as JSON.
    r#"{"time":"2026-01-05T10:00:@S.@FZ","level":"INFO","msg":"lock @DID","lock":"billing","n":@LINE}"#,
    r#"{"level":"info","ts":17676072@S.@F,"caller":"a/b.go:@LINE","msg":"@DID lock","lock":"billing"}"#,
    r#"{"level":"info","lock":"billing","method":"GET","msg":"Lock @DID","time":"2026-01-05T11:00:@S+01:00"}"#,
    r#"{"level":"info","lock_name":"billing","time":17676072@S,"message":"@DID"}"#,
    r#"{"level":30,"time":17676072@S@F,"pid":1,"lock":"billing","msg":"lock @DID"}"#,
    r#"{"name":"app","pid":1,"level":30,"lock":"billing","msg":"lock @DID","time":"2026-01-05T10:00:@S.@FZ","v":0}"#,
    r#"{"event": "lock_@DID", "lock": "billing", "level": "info", "timestamp": "2026-01-05T10:00:@S.@FZ"}"#,
    r#"{"@timestamp":"2026-01-05T10:00:@S.@FZ","@version":"1","message":"Has @DID lock billing","thread_name":"pool-@LINE","level":"INFO"}"#,
    r#"{"@t":"2026-01-05T10:00:@S.@FZ","@mt":"Has @DID lock {Name}","Name":"billing"}"#,
    r#"{"Timestamp":"2026-01-05T10:00:@S.@F+00:00","Level":"Information","MessageTemplate":"Lock @DID","Properties":{"LockName":"billing"}}"#,
    r#"{"@timestamp":"2026-01-05T10:00:@S.@FZ","log":{"level":"INFO"},"fields":{"message":"Has @DID lock billing"}}"#,
    // logfmt.
    r#"time=2026-01-05T10:00:@S.@FZ level=INFO msg="lock @DID" lock=billing n=@LINE"#,
    r#"level=info ts=2026-01-05T10:00:@S.@FZ msg="has @DID lock billing" note="a \"b\" c=@LINE""#,
    "timestamp='2026-01-05 10:00:@S,@F' level='info' event='lock_@DID' lock='billing'",
    // Consoles: zap, structlog, zerolog, tracing, klog, Python, logback, Monolog, Serilog and others.
    "2026-01-05T10:00:@S.@FZ\tINFO\tlocks\tlock @DID\t{\"lock\": \"billing\", \"n\": @LINE}",
    "17676072@S.@F\tinfo\tlock @DID\t{\"lock\": \"billing\"}",
    "2026-01-05 10:00:@S [info     ] lock_@DID            [jobs.nightly] lock=billing n=@LINE",
    "\u{1b}[90m2026-01-05T10:00:@SZ\u{1b}[0m \u{1b}[32mINF\u{1b}[0m lock @DID \u{1b}[36mlock=\u{1b}[0mbilling",
    "2026-01-05T10:00:@S.@F000Z  INFO app::locks: lock @DID lock=\"billing\" time=@LINEms",
    "I0105 10:00:@S.@F000       1 locks.go:@LINE] \"Lock @DID\" logger=\"a\" lock=\"billing\"",
    "2026-01-05 10:00:@S,@F - jobs - INFO - has @DID lock billing",
    "10:00:@S.@F [pool-@LINE] INFO  c.e.Jobs - Has @DID lock billing",
    "INFO  [pool-@LINE] 2026-01-05 10:00:@S,@F Jobs.java:@LINE - Has @DID lock billing",
    r#"[2026-01-05T10:00:@S.@F+00:00] lock.INFO: Lock @DID {"resource":"billing"} []"#,
    "[10:00:@S INF] Has @DID lock \"billing\"",
    "05-Jan-2026 10:00:@S.@F INFO [exec-@LINE] c.e.Jobs.run Has @DID lock billing",
    "I, [2026-01-05T10:00:@S.@F000 #7]  INFO -- : has @DID lock billing",
    "[INFO] Mon Jan  5 10:00:@S CST 2026 has\u{a0}@DID lock billing",
];

/// `@WHO` is the client and `@TEXT` the logger's line, or `@JSON` as a string. With `@LATE` as its
/// second, a collector receives the lines late and in another order, as when programs buffer them.
const COLLECTORS: &[&str] = &[
    "[pod/@WHO/app] @TEXT",
    "[pod/@WHO/app] 2026-01-05T10:01:@LATE.000000000Z @TEXT",
    "@WHO-1  | @TEXT",
    "\u{1b}[36m@WHO-1  | \u{1b}[0m2026-01-05T10:01:@LATE.000000000Z @TEXT\r",
    "@WHO app @TEXT",
    "2026-01-05T10:00:@S.@FZ app.@WHO@node1    | @TEXT",
    "logs/@WHO.log:@TEXT",
    "\u{1b}[35m\u{1b}[K@WHO.log\u{1b}[m\u{1b}[K:@LINE:@TEXT",
    "/var/log/pods/@WHO/app/0.log:2026-01-05T10:01:@LATE.000000000Z stderr F @TEXT",
    r#"@WHO-json.log:{"log":@JSON,"stream":"stdout","time":"2026-01-05T10:01:@LATE.000000000Z"}"#,
    "Jan  5 10:00:@S @WHO app[7]: @TEXT",
    "Jan 05 10:00:@S @WHO app: @TEXT",
    "2026-01-05T10:00:@S.@F000+00:00 @WHO app[7]: @TEXT",
    "<14>1 2026-01-05T10:00:@S.@FZ @WHO app 7 - - @TEXT",
    "2026-01-05T10:00:@S.@F000+00:00 app[@WHO.1]: @TEXT",
    r#"{"__REALTIME_TIMESTAMP":"17676072@S@F000","_HOSTNAME":"@WHO","_PID":"4","_CMDLINE":"app","MESSAGE":@JSON}"#,
    r#"{"message":@JSON,"nodeName":"n1","namespace":"shop","podName":"@WHO","containerName":"app"}"#,
    r#"{"logStreamName":"ecs/app/@WHO","timestamp":17676072@S@F,"message":@JSON,"ingestionTime":1767607299000}"#,
    "2026-01-05T10:00:@S.@F000+00:00 ecs/app/@WHO @TEXT",
    r#"{"labels":{"pod":"@WHO"},"line":@JSON,"timestamp":"2026-01-05T10:01:@LATE.5Z"}"#,
    r#"2026-01-05T10:00:@SZ {level="l@LINE", pod="@WHO"} @TEXT"#,
    r#"{"stream":{"pod":"@WHO"},"values":[["17676072@S@F000000",@JSON]]}"#,
    r#"{"textPayload":@JSON,"resource":{"type":"k8s_container","labels":{"pod_name":"@WHO"}},"timestamp":"2026-01-05T10:00:@S.@FZ"}"#,
];

const PATTERNS: [&str; 2] =
    ["acquired=has acquired lock {lock}", "released=has released lock {lock}"];

fn log(collector: &str, logger: &str, events: [(&str, &str, usize); 4]) -> String {
    let line = |(number, (who, did, second)): (usize, (&str, &str, usize))| {
        let fill = |template: &str| {
            let text = template.replace("@LINE", &number.to_string()).replace("@F", "150");
            let text = text.replace("@LATE", &format!("{:02}", 50 - second));
            text.replace("@S", &format!("{second:02}")).replace("@DID", did).replace("@WHO", who)
        };
        let text = fill(logger);
        let json = Value::from(format!("{text}\n")).to_string();
        fill(collector).replace("@TEXT", &text).replace("@JSON", &json) + "\n"
    };
    let noise = "Starting the service\n".to_owned();
    noise + &(11..).zip(events).map(line).collect::<String>() + "panic: boom\n\ngoroutine 1:\n"
}

#[test]
fn every_logger_behind_every_collector_gets_the_right_verdict() {
    let events = |granted| {
        [
            ("a", "acquired", 1),
            ("a", "released", 20),
            ("b", "acquired", granted),
            ("b", "released", 40),
        ]
    };
    let events_of_user = PATTERNS.map(|it| it.parse().expect(it)).into();
    let options = ReadOptions { events: events_of_user, ..ReadOptions::default() };
    for (collector, logger) in
        COLLECTORS.iter().flat_map(|it| LOGGERS.iter().map(move |other| (it, other)))
    {
        for (granted, is_safe) in [(30, true), (10, false)] {
            let text = log(collector, logger, events(granted));
            let history = RecordedHistory::read(&text, &options).expect(&text);
            let report = history.check(None, Budget::default());
            let found = (history.counts(), report.is_held(), report.is_broken());
            assert_eq!(found, ((4, 2, 1), is_safe, !is_safe), "{text}{report:?}");
        }
    }
}
