//! Histories as Jepsen writes them, and as others do who use its format.

use super::*;
use locklab_core::spec::linearizable::{Budget, HistoryVerdict, MutexSemantics, check};

/// Two clients of a lock whose lease ran out unseen, as Jepsen's etcd test finds it.
const GOLDEN: &str = r#"
{:type :invoke, :f :acquire, :process 0, :time 3291485, :value nil, :index 0}
{:type :invoke, :f :acquire, :process 1, :time 3418021, :index 1}
{:type :ok, :f :acquire, :process 0, :time 9100000, :value nil, :index 2}
#jepsen.history.Op{:index 3, :type :info, :process :nemesis, :f :pause, :value {"n1" :paused}}
{:type :ok, :f :acquire, :process 1, :time 4009100000, :index 4, :error [:x "y" {:z 1.5}]}
{:type :invoke, :f :release, :process 0, :time 4100000000, :value nil, :index 5}
{:type :info, :f :release, :process 0, :time 9100000000, :error :timeout, :index 6}
"#;

#[test]
fn reads_a_history_that_does_not_fit() {
    let history = read_edn(GOLDEN).unwrap();
    assert_eq!(history.operations.len(), 3);
    assert_eq!(history.operations[2].outcome, OperationOutcome::Unknown);
    let HistoryVerdict::Broken { prefix, at, reason } =
        check(&history, MutexSemantics::PLAIN, Budget::default())
    else {
        panic!("two clients hold the lock")
    };
    assert_eq!((prefix, at), (4, 4_009_100_000));
    assert_eq!(
        reason,
        "c2's acquire of L1 returned at 4.009 s although c1, which acquired it at 0.009 s, had \
         not released it, and no lease had expired"
    );
}

#[test]
fn reads_one_vector_and_keeps_the_order_of_equal_times() {
    let text = "[{:type :invoke :f :acquire :process 0 :time 5}
                 {:type :ok :f :acquire :process 0 :time 5 :value {:client \"n1\" :fence 12}}
                 {:type :invoke :f :release :process 0}
                 {:type :ok :f :release :process 0 :value 9}]";
    let history = read_edn(text).unwrap();
    let times: Vec<_> = history.operations.iter().map(|one| (one.called, one.returned)).collect();
    assert_eq!(times, [(5, Some(6)), (7, Some(8))]);
    assert_eq!(history.operations[0].outcome, OperationOutcome::Ok(Some(Token(12))));
    assert_eq!(history.operations[1].outcome, OperationOutcome::Ok(None));
}

#[test]
fn a_reader_says_so() {
    let acquire = |word: &str, process: u32| {
        let head = format!(":f {word} :process {process}");
        format!("{{:type :invoke {head}}} {{:type :ok {head}}}\n")
    };
    let verdict = |first: &str, second: &str| {
        let history = read_edn(&(acquire(first, 0) + &acquire(second, 1))).unwrap();
        check(&history, MutexSemantics::READ_WRITE, Budget::default())
    };
    assert_eq!(verdict(":read-lock", ":acquire-read"), HistoryVerdict::Fits);
    assert!(matches!(verdict(":read-lock", ":write-lock"), HistoryVerdict::Broken { .. }));
    assert!(matches!(verdict(":lock", ":read-lock"), HistoryVerdict::Broken { .. }));
}

#[test]
fn what_failed_did_not_happen() {
    let acquired = "{:type :invoke :f :lock :process 0} {:type :ok :f :lock :process 0}";
    let failed = "{:type :invoke :f :unlock :process 0}
                  {:type :fail :f :unlock :process 0 :error :client-down}";
    let history = read_edn(&format!("{acquired} {failed}")).unwrap();
    assert_eq!(history, read_edn(acquired).unwrap());
}

/// Returns the owners of acquires that end like this, in their order.
fn owners(events: &[(&str, &str, &str)]) -> Vec<u32> {
    let event = |(process, end, value): &(&str, &str, &str)| {
        let head = format!(":f :acquire :process {process}");
        format!("{{:type :invoke {head}}} {{:type :{end} {head} {value}}}\n")
    };
    let history = read_edn(&events.iter().map(event).collect::<String>()).unwrap();
    history.operations.iter().map(|one| one.process.client.0).collect()
}

#[test]
fn a_process_is_its_own_owner_unless_clients_are_named() {
    assert_eq!(owners(&[("3", "ok", ""), ("0", "info", ""), ("5", "ok", "")]), [4, 1, 6]);
    assert_eq!(owners(&[("\"b\"", "ok", ""), (":a", "info", ""), ("\"b\"", "ok", "")]), [1, 2, 1]);
    let named = |client| format!(":value {{:client {client} :fence 3}}");
    let (one, two) = (named("\"n1\""), named("\"n2\""));
    assert_eq!(owners(&[("0", "ok", &two), ("1", "ok", &one), ("7", "ok", &two)]), [1, 2, 1]);
    assert_eq!(owners(&[("0", "ok", ":debug {:client :n1}"), ("1", "ok", ":client :n1")]), [1, 1]);
}

/// Process 6 crashes before it names its client, as does 11: both are the thread of process 1.
#[test]
fn a_process_without_a_name_is_known_by_its_thread() {
    let [n0, n1, n2] = [0, 1, 2].map(|n| format!(":value {{:client \"n{n}\" :fence 3}}"));
    let events = [
        ("0", "ok", n0.as_str()),
        ("1", "info", ""),
        ("2", "ok", &n2),
        ("3", "fail", ""),
        ("4", "fail", ""),
        ("6", "info", ""),
        ("11", "info", ""),
        ("0", "info", ""),
        ("16", "ok", &n1),
        ("5", "info", ""),
    ];
    assert_eq!(owners(&events), [1, 2, 3, 2, 2, 1, 2, 1]);
}

#[test]
fn a_number_that_comes_back_is_no_token_but_perhaps_a_permit() {
    let read = |with: &str, end: &str| {
        let head = ":f :acquire :process 0 :value";
        let text = format!("{{:type :invoke {head} {with}}} {{:type :ok {head} {end}}}");
        let history = read_edn(&text).unwrap();
        (history.operations[0].outcome, history.semaphore)
    };
    assert_eq!(read("1", "1"), (OperationOutcome::Ok(None), true));
    assert_eq!(read("1", "{:fence 0 :uid 1}"), (OperationOutcome::Ok(None), true));
    assert_eq!(read("1", "2"), (OperationOutcome::Ok(Some(Token(2))), false));
    assert_eq!(read("\"u\"", "\"u\""), (OperationOutcome::Ok(None), false));
}

#[test]
fn independent_keys_are_locks() {
    let text = "{:type :invoke :f :acquire :process 0 :value [7 nil]}
                {:type :ok :f :acquire :process 0 :value [7 3]}
                {:type :invoke :f :acquire :process 1 :value [9 nil]}
                {:type :invoke :f :acquire :process 2 :value [\"a\" nil]}
                {:type :invoke :f :acquire :process 3 :value [:a nil]}
                {:type :invoke :f :acquire :process 4 :value [[1 2] nil]}
                {:type :invoke :f :acquire :process 5 :value [\"a\" nil]}";
    let history = read_edn(text).unwrap();
    let locks: Vec<u32> = history.operations.iter().map(|one| one.lock.0).collect();
    assert_eq!(locks, [1, 2, 3, 4, 5, 3]);
    assert_eq!(history.operations[0].outcome, OperationOutcome::Ok(Some(Token(3))));
    assert_eq!(history.operations[1].lock, LockId(2));
    assert_eq!(history.operations[1].returned, None);
}

#[test]
fn a_vector_that_is_no_pair_is_no_token() {
    for value in ["[]", "[7]", "[7 8 9]", "[nil nil]"] {
        let text = format!(
            "{{:type :invoke :f :acquire :process 0}} {{:type :ok :f :acquire :process 0 :value {value}}}"
        );
        let history = read_edn(&text).unwrap();
        assert_eq!(history.operations[0].outcome, OperationOutcome::Ok(None), "{value}");
    }
}

#[test]
fn names_the_line_and_the_problem() {
    let invoke = "{:type :invoke :f :acquire :process 0}\n";
    let error = |text: &str| read_edn(text).unwrap_err().to_string();
    assert_eq!(
        error(&format!("{invoke}\n{invoke}")),
        "line 3: process 0 invokes an operation before its previous one completed"
    );
    let info = invoke.replace(":invoke", ":info");
    assert_eq!(
        error(&format!("{invoke}{info}{invoke}")),
        "line 3: process 0 is reused after :info; a new operation needs a new process number"
    );
    assert!(error(&info).starts_with("line 1: process 0 completes an operation"));
    assert!(error(&invoke.replace(":acquire", ":read")).contains(":f is neither"));
    assert!(error(&invoke.replace(":invoke", ":maybe")).contains(":type is none of"));
    assert!(error(&invoke.replace('0', "x")).contains(":process is not"));
    assert!(error("42").contains("a map was expected"));
    assert_eq!(error("[\n{:type"), "line 2: not EDN: the text ends before a closing bracket");
    assert_eq!(error("[\n"), "line 2: not EDN: the text ends before a closing bracket");
}

/// Returns the history of one acquire of each process, which is called and is `:ok` with these keys.
fn acquires(keys: &[&str]) -> Result<History, EdnError> {
    let both = |(process, keys)| {
        let head = format!(":f :try-lock :process {process} {keys}");
        format!("{{:type :invoke {head}}} {{:type :ok {head}}}\n")
    };
    read_edn(&keys.iter().enumerate().map(both).collect::<String>())
}

#[test]
fn a_try_that_says_false_got_nothing() {
    assert_eq!(acquires(&[":value true", ":value false"]).unwrap().operations.len(), 1);
}

#[test]
fn a_key_names_a_lock() {
    let history = acquires(&[":key \"a\"", ":key \"b\"", ":lock \"a\"", ""]).unwrap();
    let locks: Vec<u32> = history.operations.iter().map(|one| one.lock.0).collect();
    assert_eq!(locks, [1, 2, 1, 3]);
}

#[test]
fn a_token_that_is_no_number_is_refused() {
    for value in [":value {:fence \"9\"}", ":value {:token -1}"] {
        let error = acquires(&["", value]).unwrap_err().to_string();
        assert!(error.starts_with("line 2") && error.contains("natural number"), "{error}");
    }
}

#[test]
fn the_number_of_a_process_may_be_huge() {
    assert_eq!(owners(&[("4000000000000", "ok", ":value {:client :a}")]), [1]);
}

/// Process 0 holds the lock from 2 to 50, and process 1 from 31 to 32.
const JOINED_LOGS: &str = "{:type :invoke :f :acquire :process 0 :time 1}
    {:type :ok :f :acquire :process 0 :time 2}
    {:type :invoke :f :release :process 0 :time 50}
    {:type :ok :f :release :process 0 :time 51}
    {:type :invoke :f :acquire :process 1 :time 30}
    {:type :ok :f :acquire :process 1 :time 31}";

#[test]
fn timestamps_order_concatenated_logs() {
    let verdict = check(&read_edn(JOINED_LOGS).unwrap(), MutexSemantics::PLAIN, Budget::default());
    assert!(matches!(verdict, HistoryVerdict::Broken { at: 31, .. }), "{verdict:?}");
}

#[test]
fn rejects_an_order_that_timestamps_cannot_repair() {
    let line_of = |text: String| {
        let error = read_edn(&text).unwrap_err();
        assert!(error.to_string().contains("goes backwards"), "{error}");
        error.line
    };
    assert_eq!(line_of(JOINED_LOGS.replace(":process 1", ":process 0")), 5);
    assert_eq!(line_of(JOINED_LOGS.replace(" :time 31", "")), 5);
    assert_eq!(line_of(JOINED_LOGS.replace(":time", ":index")), 5);
}

#[test]
fn reads_a_top_level_fence_and_reports_other_keys() {
    let text = "{:type :invoke :f :lock :process 0 :index 0}
                {:type :ok :f :lock :process 0 :fence 7 :shard 1 :value {:epoch 2}}";
    let source = parse_edn(&text, &mut parse_nanos, &mut |_, _| 0).unwrap();
    assert_eq!(source.operations.get(0).outcome, OperationOutcome::Ok(Some(Token(7))));
    assert_eq!(Vec::from_iter(source.ignored_fields), ["epoch", "shard"]);
}
