//! Histories as other tools export them: their layouts, column names and timestamps.

use crate::{assert_mentions, assert_not_exercised, check, file, read, reason};
use locklab_core::spec::Verdict;
use locklab_core::spec::linearizable::Budget;
use locklab_history::{DateOrder, Format, ReadOptions, RecordedHistory, SourceError};

const HEADER: &str = "client,lock,action,called,returned,outcome";

fn read_with(
    text: &str,
    columns: &[&str],
    order: Option<DateOrder>,
) -> Result<RecordedHistory, SourceError> {
    let columns = columns.iter().map(|choice| choice.parse().expect(choice)).collect();
    RecordedHistory::read(
        text,
        &ReadOptions { columns, date_order: order, ..ReadOptions::default() },
    )
}

#[track_caller]
fn error(text: &str) -> String {
    read_with(text, &[], None).expect_err(text).to_string()
}

/// Whether `linearizable` and `mutual-exclusion` are violated.
fn violations(text: &str) -> [bool; 2] {
    let verdicts = check(text).verdicts;
    [0, 1].map(|index| verdicts.get(index).is_some_and(|(_, verdict)| verdict.is_broken()))
}

#[test]
fn one_log_in_several_exports_has_the_same_violation() {
    for (name, place) in [
        ("called-at.csv", "2026-01-05T10:00:40.150Z (line 6)"),
        ("date-basic.csv", "2026-01-05T10:00:40.150Z (line 6)"),
        ("date-compact.csv", "2026-01-05T10:00:40 (line 6)"),
        ("date-go-log.csv", "2026-01-05T10:00:40.150 (line 6)"),
        ("date-us.csv", "2026-01-05T10:00:40.150 (line 6)"),
        ("psql-aligned.txt", "2026-01-05T10:00:40.150Z (line 7)"),
    ] {
        let text = file(name);
        assert_eq!((read(&text).counts(), violations(&text)), ((6, 3, 1), [true; 2]), "{name}");
        assert_mentions(reason(&check(&text)), &["pod-a's acquire of billing", place, "pod-b"]);
        assert_mentions(&read(&text).describe_times(), &["spanning 45.0"]);
    }
}

#[test]
fn a_release_that_fails_after_the_next_grant_is_no_overlap() {
    let edn = file("failed-release.edn");
    for text in [
        file("failed-release.csv"),
        edn.replace(":lease-not-found", "[:connection \"closed }\"]"),
        edn.replace(":type :fail", ":type :ok :value false"),
        edn.replace('\n', " "),
        edn,
    ] {
        // Nothing in the history frees the lock before the second grant.
        assert_eq!(violations(&text), [true, false], "{text}");
        assert_eq!(check(&text).verdicts[1].1, Verdict::Held);
    }
}

#[test]
fn a_failed_release_counts_against_the_lock_unless_it_may_not_have_arrived() {
    for (error, is_retried, is_broken) in [
        ("nil", false, true),
        (":not-lock-owner", false, true),
        (":connection-refused", false, false),
        ("nil", true, false),
    ] {
        let mut csv = format!("{HEADER},error\n0,x,lock,1,2,ok\n0,x,unlock,3,4,fail,{error}\n");
        let mut text = format!(
            "0 :invoke :lock\n0 :ok :lock\n0 :invoke :unlock\n0 :fail :unlock nil {error}\n"
        );
        if is_retried {
            csv += "0,x,unlock,5,6,ok";
            text += "0 :invoke :unlock\n0 :ok :unlock";
        }
        assert_eq!([violations(&csv)[0], violations(&text)[0]], [is_broken; 2], "{csv}");
    }
}

#[test]
fn the_value_of_a_failed_acquire_is_not_a_token() {
    let text = "{:process 0 :type :invoke :f :acquire :value 7}
                {:process 0 :type :fail :f :acquire :value 7 :fence 0 :token -1}";
    let grant = |process| {
        format!(
            "{{:process {process} :type :invoke :f :lock}}{{:process {process} :type :ok :f :lock}}"
        )
    };
    assert_eq!(violations(&format!("{text}{}{}", grant(1), grant(2))), [true; 2]);
}

#[test]
fn jepsen_events_as_json_as_a_table_and_in_a_log() {
    let json = file("jepsen-as-json.json");
    let nemesis = r#"[{"type":"info","f":"start","process":"nemesis","value":{"n 1":["n2"]}},"#;
    let table = "index,type,f,process,time,value\n0,invoke,acquire,0,1,\n1,:ok,:acquire,0,2,nil";
    for text in [&json, &json.replacen('[', nemesis, 1), &json.replace(":\"", ":\":"), table] {
        assert_eq!((read(text).format(), read(text).counts()), (Format::Edn, (1, 1, 1)), "{text}");
        assert_not_exercised(text);
    }
    assert_not_exercised(&json.replace(":0,", ":0.0,"));
    let damaged = json.replace("},", "},\n\n").replace("\"ok\"", "\"done\"");
    assert_mentions(&error(&damaged), &["line 3", ":type is none of"]);

    let log = file("jepsen.log");
    assert_mentions(reason(&check(&log)), &["process 1", "at line 8", "at line 3"]);
    assert_eq!(read(&log).notes(), ["lines that are not events were skipped: 4"]);
    assert_mentions(&error("0 :invoke :acquire\n2 :inv"), &["line 2", "expected a process"]);
}

#[test]
fn tables_as_database_clients_print_them() {
    let psql = file("psql-aligned.txt");
    let lines: Vec<&str> = psql.lines().filter(|line| line.contains('|')).collect();
    let rows: Vec<Vec<&str>> = lines.iter().map(|line| line.split(" | ").collect()).collect();
    let lay_out = |rule: &str, row: &dyn Fn(&Vec<&str>) -> String| {
        let body: String = rows[1..].iter().map(|cells| row(cells) + "\n").collect();
        format!("{}\n{rule}{body}", row(&rows[0]))
    };
    let records = |title: &str, separator: &str| -> String {
        let field = |(name, cell): (&&str, &&str)| format!("{name:>8}{separator}{cell}\n");
        let fields = |cells| rows[0].iter().zip(cells).map(field).collect::<String>();
        rows[1..].iter().map(|cells| format!("{title}\n{}", fields(cells))).collect()
    };
    let padded = |cells: &Vec<&str>| cells.iter().map(|cell| format!("{cell:28}")).collect();
    let framed = |cells: &Vec<&str>| format!("| {} |", cells.join(" | "));
    for text in [
        format!("db=> select * from locks;\n{psql}\nTime: 0.412 ms\ndb=> \n"),
        lay_out("", &|cells| cells.join("|")) + "(6 rows)\n",
        format!("+--+--+\n{}+--+--+\n6 rows in set (0.00 sec)\n", lay_out("+--+--+\n", &framed)),
        format!("┌──┬──┐\n{}└──┴──┘\n", lay_out("├──┼──┤\n", &framed).replace('|', "│")),
        lay_out("| --- | :-- |\n", &framed),
        lay_out(&(format!("{}  ", "-".repeat(26)).repeat(6) + "\n"), &padded),
        lay_out("", &padded),
        format!("```text\n{psql}```\n"),
        records("-[ RECORD 1 ]------", " | "),
        records("*********** 1. row ***********", ": ") + "6 rows in set (0.00 sec)\n",
        psql.replace("| ok", "| t").replace("| fail", "| f"),
    ] {
        assert_eq!((read(&text).counts(), violations(&text)), ((6, 3, 1), [true; 2]), "{text}");
    }
    assert_mentions(&error(&psql.replace("(6", "(7")), &["line 9", "7 rows, but has 6"]);
}

#[test]
fn json_as_log_viewers_export_it() {
    let operation = |client, second| {
        format!(
            r#"{{"_id":{second},"_source":{{"pod":"{client}","op":"lock","status":"ok",
            "startedAt":{{"$date":"2026-01-05T10:00:0{second}Z"}},"endedAt":"2026-01-05T10:00:0{second}Z"}}}}"#
        )
    };
    let text = format!(
        "{{\"took\":3,\n\"hits\":{{\"hits\":[{},\n{}]}}}}",
        operation("a", 1),
        operation("b", 2)
    );
    assert_mentions(reason(&check(&text)), &["b's acquire", "(line 4)", "(line 2)"]);
    assert_mentions(&read(&text).notes().concat(), &["`hits.hits`"]);
    assert_eq!(
        read_with(&text, &["lock=_source.pod", "client=_id"], None).map(|it| it.counts()),
        Ok((2, 2, 2))
    );
}

#[test]
fn common_column_names_are_recognised() {
    for (header, unit) in [
        ("worker_id,lock_key,event,start_ms,end_ms,success", "milliseconds,"),
        ("Owner,Resource Name,Method,Start time (us),End time (us),Result", "microseconds,"),
        ("podName,mutex,opType,invokedAt,completedAt,ok", "small numbers"),
        ("thread,key,type,t_begin,t_finish,status", "small numbers"),
    ] {
        let history = read(&format!("{header}\na,x,lock,1,2,true\nb,y,lock,3,4,true"));
        assert_eq!((history.counts(), history.notes()), ((2, 2, 2), vec![]), "{header}");
        assert!(history.describe_times().starts_with(unit), "{}", history.describe_times());
    }
    assert!(
        check("client,op,start,end,ok,err,exception\na,lock,1,2,t,,\nb,lock,3,4,f,,").is_held()
    );
    assert!(check("client,op,start,end,ok\na,lock,1,2,1\nb,lock,3,4,0").is_held());
    for (text, problem) in [
        ("host,thread,op,start,end,ok\n", "could be `host` or `thread`; choose with `--column"),
        ("date,client,op,start,end,ok\n2026-01-05,a,lock,10:00:00,10:00:01,t", "join the column"),
        ("client,op,start_ms,end_us,ok\n", "convert both to one unit"),
        ("client,op,start,end,status\na,lock,1,2,0", "`outcome` is `0`"),
        (
            "client,op,t0,t1,ok\n",
            "lacks `called`, `returned`: the columns are `client`, `op`, `t0`",
        ),
        (r#"{"client":1,"verb":"lock"}"#, "`verb`; name one with `--column action=COLUMN`"),
    ] {
        assert_mentions(&error(text), &[problem]);
    }
}

#[test]
fn any_other_column_can_be_chosen() {
    let text = "client,who,what,t0,t1,how\nproxy,a,lock,1,2,ok\nproxy,b,lock,3,4,ok";
    let all = ["client=who", "action=What", "called=t0", "end=t1", "outcome=how"];
    let history = read_with(text, &all, None).expect("a history");
    assert_eq!(history.counts(), (2, 2, 1));
    assert_mentions(&history.notes().concat(), &["ignored fields: `client`"]);
    let both = read_with(text, &[&["client=client"], &all[..]].concat(), None).expect("a history");
    assert_mentions(reason(&both.check(None, Budget::default())), &["proxy/b's acquire"]);
    for (text, extra, problem) in [
        (text, "lock=name", "`--column lock=name` matches no column"),
        (text, "action=client", "sets `action` twice"),
        (&file("failed-release.edn"), "lock=name", "does not apply to a Jepsen history"),
    ] {
        let error = read_with(text, &[&all[..], &[extra]].concat(), None).expect_err(extra);
        assert_mentions(&error.message, &[problem]);
    }
    let error =
        read_with(&file("named-clients.jsonl"), &["token=fnce"], None).expect_err("no such key");
    assert_mentions(&error.message, &["matches no column"]);
}

/// `a` holds the lock for a second at one time, and `b` acquires it at another.
fn two_dates(first: &str, second: &str) -> String {
    format!(
        "{HEADER}\na,x,lock,{first}:00,{first}:00,ok\na,x,unlock,{first}:01,{first}:01,ok\n\
         b,x,lock,{second}:00,{second}:00,ok"
    )
}

#[test]
fn the_file_settles_the_order_of_day_and_month_or_the_ambiguity_is_named() {
    for (first, second, note) in [
        ("12/01/2026 23:59", "13/01/2026 00:00", "dates were read day first"),
        ("01/12/2026 11:59", "01/13/2026 00:00", "dates were read month first"),
        ("2/1/26 10:00", "29/2/28 10:00", "dates were read day first"),
        ("02.01.2026 10:00", "01.02.2026 10:00", ""),
        ("Jan  5 10:00", "Jan  6 09:00", ""),
        ("10:00", "10:01", ""),
    ] {
        let text = two_dates(first, second);
        assert_eq!(read(&text).notes().concat(), note);
        assert!(check(&text).is_held(), "{text}");
    }
    assert_mentions(&read(&file("date-us.csv")).notes().concat(), &["month first", "is ambiguous"]);

    let ambiguous = two_dates("02/01/2026 10:00", "01/02/2026 10:00");
    assert_mentions(
        &error(&ambiguous),
        &["are ambiguous", "`--date-order dmy`", "`--date-order mdy`"],
    );
    for (order, is_held) in [(DateOrder::DayFirst, true), (DateOrder::MonthFirst, false)] {
        let history = read_with(&ambiguous, &[], Some(order)).expect("a history");
        assert_eq!(history.check(None, Budget::default()).is_held(), is_held);
    }
    for (first, second, problem) in [
        ("13/01/2026 10:00", "01/13/2026 10:00", "line 4: `called` is `01/13/2026"),
        ("23:59", "00:00", "may cross midnight"),
        ("Dec 31 23:59", "Jan 1 00:00", "no year"),
        ("Jan 5 10:00", "Jan 5 2026 10:00", "have a full date"),
    ] {
        assert_mentions(&error(&two_dates(first, second)), &[problem]);
    }
}

#[test]
fn a_time_zone_whose_offset_is_unknown_must_not_change() {
    let row =
        |zone| format!("{HEADER}\na,x,lock,2026-03-08 01:59:59 CST,2026-03-08 03:00:00 {zone},ok");
    assert_not_exercised(&row("CST"));
    assert_mentions(&error(&row("CDT")), &["the time zone changes"]);
}

#[test]
fn digits_are_dates_only_if_all_of_them_are() {
    let nanoseconds = format!("{HEADER}\na,x,lock,20260105100000,20260105100099,ok");
    assert_mentions(&read(&nanoseconds).describe_times(), &["nanoseconds"]);
    let millis = format!("{HEADER}\na,x,lock,20260105100059900,20260105100100100,ok");
    assert_mentions(&read(&millis).describe_times(), &["timestamps", "spanning 0.200 s"]);
}
