//! A violation never rests on ignoring a field that could name the lock.

use crate::{assert_mentions, explanation, verdicts};

/// Two clients are granted the locks `north` and `other`, in each format that can ignore a field.
fn histories(other: &str) -> Vec<(String, &'static str)> {
    let both = |template: &str| {
        let row = |client: usize, name: &str| {
            let row = template.replace("NAME", name).replace("CLIENT", &client.to_string());
            row.replace("TIME", &(client + 1).to_string()) + "\n"
        };
        row(0, "north") + &row(1, other)
    };
    let edn = |fields: &str| {
        let event = |kind| format!("{{:type :{kind} :f :lock :process CLIENT {fields}}}");
        both(&format!("{}\n{}", event("invoke"), event("ok")))
    };
    vec![
        (format!("client,op,start,end,ok,job\n{}", both("CLIENT,lock,TIME,TIME,t,NAME")), "job"),
        (
            both(
                r#"{"client":CLIENT,"op":"lock","start":TIME,"end":TIME,"ok":true,"on":{"id":"NAME","ms":TIME}}"#,
            ),
            "on.id",
        ),
        (
            format!(
                "client,op,start,end,ok,lock,namespace\n{}",
                both("CLIENT,lock,TIME,TIME,t,x,NAME")
            ),
            "namespace",
        ),
        (edn(":value \"NAME\""), "value"),
        (edn(":value :NAME"), "value"),
        (edn(":value {:lock \"NAME\"}"), "value.lock"),
        (edn(":resource \"NAME\""), "resource"),
        (
            both(
                r#"{"ClientId":CLIENT,"Input":"lock","Call":TIME,"Output":true,"Return":TIME,"Metadata":"NAME"}"#,
            ),
            "Metadata",
        ),
    ]
}

#[test]
fn a_field_that_would_remove_the_violation_is_named() {
    for (text, field) in histories("south") {
        assert_eq!(verdicts(&text, ""), "unknown unknown", "{text}");
        assert_mentions(&explanation(&text, ""), &[&format!("`--column lock={field}`")]);
        assert_eq!(verdicts(&text, &format!("column lock={field}")), "not-exercised", "{text}");
        assert_eq!(verdicts(&text, &format!("column ignore={field}")), "broken broken", "{text}");
    }
}

#[test]
fn a_field_with_equal_values_excuses_nothing() {
    for (text, field) in histories("north") {
        assert_eq!(verdicts(&text, ""), "broken broken", "{text}");
        assert_eq!(verdicts(&text, &format!("column lock={field}")), "broken broken", "{text}");
    }
}

#[test]
fn a_violation_stands_if_the_field_cannot_explain_it() {
    let log = |field: &str, [a, b, c, d]: [&str; 4]| {
        format!(
            "time,client,event,{field}\n1,a,acquired,{a}\n2,b,acquired,{b}\n3,a,released,{c}\n4,b,released,{d}"
        )
    };
    let by_client = ["p", "q", "p", "q"];
    assert_eq!(verdicts(&log("job", by_client), ""), "unknown unknown");
    assert_eq!(verdicts(&log("job", ["p", "q", "", ""]), ""), "unknown unknown");
    assert_eq!(verdicts(&log("trace_id", by_client), ""), "unknown broken");
    assert_eq!(verdicts(&log("job", ["1", "2", "3", "4"]), ""), "unknown broken");
    let third = log("job", by_client) + "\n2.5,c,acquired,p";
    assert_eq!(verdicts(&third, ""), "unknown broken");
    assert_mentions(&explanation(&third, ""), &["a and c both held p"]);
}

#[test]
fn a_name_can_have_several_columns() {
    let text = "time,client,event,area,job\n1,a,acquired,x,p\n2,b,acquired,x,q\n3,c,acquired,y,p\n\
                4,d,acquired,x,p\n5,a,released,x,p";
    let found = explanation(text, "column lock=area; column lock=job");
    assert_mentions(&found, &["a and d both held x/p"]);
    assert!(!found.contains("overlaps:"), "{found}");
}

const EVENTS: &str = "event acquired=Acquired lock {lock}; event released=Released lock {lock}";

/// The holds of two hosts overlap. Each has the ends of its two messages.
fn overlap(first: [&str; 2], second: [&str; 2]) -> String {
    format!(
        "a.log:2027-01-07 02:00:00,012 INFO [pid 7] Acquired lock {}
a.log:2027-01-07 02:00:10,012 INFO [pid 7] Released lock {}
b.log:2027-01-07 02:00:03,012 INFO [pid 7] Acquired lock {}
b.log:2027-01-07 02:00:13,012 INFO [pid 7] Released lock {}\n",
        first[0], first[1], second[0], second[1]
    )
}

#[test]
fn the_words_after_a_captured_name_may_belong_to_it() {
    let text = overlap(["run 42 (ttl=30s)", "run 42"], ["run 43 (ttl=30s)", "run 43"]);
    assert_eq!(verdicts(&text, EVENTS), "unknown unknown");
    assert_mentions(&explanation(&text, EVENTS), &["`--column lock=next-words`"]);
    let with = |choice| verdicts(&text, &format!("{EVENTS}; column {choice}=next-words"));
    assert_eq!(with("lock"), "not-exercised");
    assert!(with("ignore").ends_with("broken"));
    for (first, second) in [
        (["run 42"; 2], ["run 42"; 2]),
        (["run after 3 attempts", "run"], ["run after 1 attempt", "run"]),
        (["run quickly", "run"], ["run slowly", "run"]),
    ] {
        assert!(verdicts(&overlap(first, second), EVENTS).ends_with("broken"), "{first:?}");
    }
}

#[test]
fn the_word_after_a_pattern_without_a_name_may_be_the_name() {
    let options = EVENTS.replace(" {lock}", "");
    for [first, second] in [["north", "south"], ["for 'run 1'", "for 'run 2'"]] {
        let text = overlap([first; 2], [second; 2]);
        assert_eq!(verdicts(&text, &options), "unknown unknown");
        assert_mentions(&explanation(&text, &options), &["`--column lock=next-words`"]);
        assert!(verdicts(&overlap([first; 2], [first; 2]), &options).ends_with("broken"));
    }
    assert!(verdicts(&overlap(["quickly", ""], ["slowly", ""]), &options).ends_with("broken"));
}

#[test]
fn a_name_may_contain_the_sign_that_ends_it() {
    let options = "event acquired=Acquired lock {lock}; event released=Released lock {lock}:";
    let hold = ["billing:invoices", "billing:invoices: done"];
    assert!(verdicts(&overlap(hold, hold), options).ends_with("broken"));
}

#[test]
fn processes_with_one_number_on_two_hosts_are_two_clients() {
    let options =
        EVENTS.replace("=Acq", "=pid {client}] Acq").replace("=Rel", "=pid {client}] Rel");
    assert!(verdicts(&overlap(["run"; 2], ["run"; 2]), &options).ends_with("broken"));
}

#[test]
fn a_failed_release_is_not_skipped() {
    let text = overlap(["run"; 2], ["run"; 2]).replacen("Released", "Failed to release", 1);
    assert_mentions(&explanation(&text, EVENTS), &["line 2 looks like a lock event"]);
    let options = format!("{EVENTS}; event lost=Failed to release lock {{lock}}");
    assert!(verdicts(&text, &options).ends_with("broken"));
}
