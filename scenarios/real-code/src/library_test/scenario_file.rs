//! A case as a TOML file that users can edit, with the fault names and durations of scenario files.
//!
//! It is a rewriting of the case's serialized form, so a new field or action needs no code here
//! unless it has a duration in an unusual place or another name in scenario files.

use super::case::{Case, LEASE};
use locklab_sim::text::parse_duration;
use serde_json::{Map, Value, json};
use std::time::Duration;

type Table = Map<String, Value>;

/// The fields of a case or a session that are counted in ticks.
const DURATIONS: [&str; 6] = ["quiet", "start", "wait", "hold", "check_every", "extend_every"];

/// The fields that count from 0 in a case, and from 1 in a file as in a story.
const NUMBERS: [(&str, &str); 2] = [("client", "client"), ("holder", "thread")];

/// The actions that a file spells differently: the serialized name, the name in a file, the keys
/// of its values, and a key that is `true`. Any other action has `for`, or no value.
const ACTIONS: [(&str, &str, &[&str], Option<&str>); 18] = [
    ("delay", "delay", &["by"], None),
    ("slow", "delay", &["for"], None),
    ("cut-replies", "cut", &["for"], Some("one_way")),
    ("power-off", "crash", &[], Some("power_loss")),
    ("loss", "loss", &["percent", "for"], None),
    ("strobe-clock", "clock-strobe", &["by", "for"], None),
    ("freeze-clock", "clock-freeze", &["for"], None),
    ("clock-rate", "clock-rate", &["percent", "for"], None),
    ("jump-clock", "clock-jump", &["by"], None),
    ("jump-server-clock", "clock-jump", &["target", "by"], None),
    ("restart-server", "crash", &["target", "for"], None),
    ("pause-server", "pause", &["target", "for"], None),
    ("power-off-server", "crash", &["target", "for"], Some("power_loss")),
    ("stall-disk", "disk-stall", &["target", "for"], None),
    ("isolate-server", "partition", &["target", "for"], None),
    ("partition-server", "partition", &["target", "links", "for"], None),
    ("flush", "flush", &["target"], None),
    ("maintain", "maintenance", &["target"], None),
];

/// Converts between ticks and durations.
#[derive(Clone, Copy)]
struct Lease(Duration);

impl Lease {
    fn write(self, ticks: &Value) -> Value {
        let Some(ticks) = ticks.as_i64() else { return ticks.clone() };
        let micros = self.0.as_micros() * u128::from(ticks.unsigned_abs()) / u128::from(LEASE);
        let sign = if ticks < 0 { "-" } else { "" };
        json!(match micros {
            _ if micros.is_multiple_of(1_000_000) => format!("{sign}{}s", micros / 1_000_000),
            _ if micros.is_multiple_of(1000) => format!("{sign}{}ms", micros / 1000),
            _ => format!("{sign}{micros}us"),
        })
    }

    fn read(self, key: &str, value: &Value) -> Result<Value, String> {
        let text =
            value.as_str().ok_or(format!("`{key}` must be a duration, such as \"500ms\""))?;
        let duration = parse_duration(text.trim_start_matches(['+', '-']));
        let duration = duration.map_err(|why| format!("`{key}`: {why}"))?;
        let ticks = (duration.div_duration_f64(self.0) * f64::from(LEASE)).round() as i64;
        Ok(json!(if text.starts_with('-') { -ticks } else { ticks }))
    }
}

fn table(value: Value) -> Table {
    if let Value::Object(table) = value { table } else { Table::new() }
}

/// The name and the content of a serialized variant.
fn variant(value: Value) -> (String, Value) {
    match value {
        Value::String(name) => (name, json!([])),
        other => table(other).into_iter().next().unwrap_or_default(),
    }
}

fn tables(parent: &mut Table, key: &str) -> Result<Vec<Table>, String> {
    let all = serde_json::from_value(parent.remove(key).unwrap_or(json!([])));
    all.map_err(|_| format!("`{key}` must be a list of tables: write `[[{key}]]` above each"))
}

/// Writes `key = value` lines: those of `first` in its order, and then the others.
fn write_table(text: &mut String, mut table: Table, first: &[&str]) {
    let first: Vec<_> = first.iter().filter_map(|key| table.remove_entry(*key)).collect();
    for (key, value) in first.into_iter().chain(table) {
        // TOML has no null, and its integers are signed.
        let value = toml::Value::try_from(&value).unwrap_or_else(|_| value.to_string().into());
        *text += &format!("{key} = {value}\n");
    }
}

/// Writes a case, and the options of its adapter.
pub(super) fn write(case: &Case, options: &Table) -> String {
    let (lease, mut text) = (Lease(case.lease()), String::new());
    let readable = |mut table: Table| {
        for (_, value) in table.iter_mut().filter(|(key, _)| DURATIONS.contains(&key.as_str())) {
            *value = lease.write(value);
        }
        for (field, key) in NUMBERS {
            let number = table.remove(field).and_then(|it| it.as_u64());
            table.extend(number.map(|it| (key.to_owned(), json!(it + 1))));
        }
        table
    };
    let mut top = table(json!(case));
    let sessions = tables(&mut top, "sessions").unwrap_or_default();
    top.retain(|key, value| key != "lease_ms" && (key != "patience" || *value != 1));
    top.insert("lease".to_owned(), lease.write(&json!(LEASE)));
    top.extend((!options.is_empty()).then(|| ("options".to_owned(), json!(options))));
    write_table(&mut text, readable(top), &["lease"]);
    for mut session in sessions {
        let faults = tables(&mut session, "faults").unwrap_or_default();
        text += "\n[[session]]\n";
        write_table(&mut text, readable(session), &["client", "thread", "start", "wait", "hold"]);
        for fault in faults {
            text += "\n[[session.fault]]\n";
            write_table(&mut text, write_fault(fault, lease), &["when"]);
        }
    }
    text
}

fn write_fault(mut fault: Table, lease: Lease) -> Table {
    let mut take = |key| fault.remove(key).unwrap_or_default();
    let (phase, (trigger, at), (action, values)) =
        (take("phase"), variant(take("trigger")), variant(take("action")));
    let at = if trigger == "after" { lease.write(&at) } else { at };
    let list = values.as_array().cloned().unwrap_or_else(|| vec![values.clone()]);
    let spelling = ACTIONS.iter().find(|it| it.0 == action).map(|it| (it.1, it.2, it.3));
    let (name, keys, flag) = spelling.unwrap_or((&action, &["for"], None));
    let readable = |(&key, value): (&&str, &Value)| {
        let value = match (key, value.as_u64()) {
            ("target", Some(server)) => json!(format!("server {}", server + 1)),
            ("target" | "percent" | "links", _) => value.clone(),
            _ => lease.write(value),
        };
        (key.to_owned(), value)
    };
    let mut settings: Table = keys.iter().zip(&list).map(readable).collect();
    settings.extend(flag.map(|flag| (flag.to_owned(), json!(true))));
    fault.insert("when".to_owned(), json!({ "during": phase, trigger: at }));
    fault.insert(name.to_owned(), settings.into());
    fault
}

/// True if a text is such a file, and not a scenario with a random workload.
pub(super) fn is_one(text: &str) -> bool {
    text.lines().any(|line| line.trim_start().starts_with("[[session"))
}

/// Reads a case, and the options of its adapter.
pub(super) fn read(text: &str) -> Result<(Case, Table), String> {
    let mut top: Table = toml::from_str(text).map_err(|why| why.to_string())?;
    let lease = top.remove("lease").ok_or("`lease` is missing: add `lease = \"2s\"` at the top")?;
    // With a lease of one second, a tick is a millisecond.
    let lease_ms = Lease(Duration::from_secs(1)).read("lease", &lease)?;
    let lease = lease_ms.as_u64().filter(|it| *it > 0).ok_or("`lease` must be positive")?;
    let lease = Lease(Duration::from_millis(lease));
    let options = serde_json::from_value(top.remove("options").unwrap_or(json!({})));
    let options = options.map_err(|_| "`options` must be a table")?;
    let mut sessions = Vec::new();
    for (number, session) in (1..).zip(tables(&mut top, "session")?) {
        sessions
            .push(read_session(session, lease).map_err(|why| format!("session {number}: {why}"))?);
    }
    if let Some(quiet) = top.get_mut("quiet") {
        *quiet = lease.read("quiet", quiet)?;
    }
    let seed = top.entry("seed").or_insert(json!(1));
    if let Some(large) = seed.as_str().and_then(|it| it.parse::<u64>().ok()) {
        *seed = json!(large);
    }
    top.entry("patience").or_insert(json!(1));
    top.extend(table(json!({ "lease_ms": lease_ms, "sessions": sessions })));
    Ok((parse(top.into())?, options))
}

/// Deserializes a part of a case, with the keys of a file in its errors.
fn parse<T: serde::de::DeserializeOwned>(value: Value) -> Result<T, String> {
    let renamed =
        [("holder", "thread"), ("faults", "fault"), ("lease_ms", "lease"), ("sessions", "session")];
    serde_json::from_value(value).map_err(|why| {
        renamed.iter().fold(why.to_string(), |why, (field, key)| {
            why.replace(&format!("`{field}`"), &format!("`{key}`"))
        })
    })
}

fn read_session(mut session: Table, lease: Lease) -> Result<Value, String> {
    for (key, value) in session.iter_mut().filter(|(key, _)| DURATIONS.contains(&key.as_str())) {
        *value = lease.read(key, value)?;
    }
    for (field, key) in NUMBERS {
        if let Some(number) = session.remove(key) {
            let index = number.as_u64().and_then(|it| it.checked_sub(1));
            session.insert(field.to_owned(), json!(index.ok_or(format!("`{key}` counts from 1"))?));
        }
    }
    let mut faults = Vec::new();
    for (number, fault) in (1..).zip(tables(&mut session, "fault")?) {
        faults.push(read_fault(fault, lease).map_err(|why| format!("fault {number}: {why}"))?);
    }
    session.insert("faults".to_owned(), faults.into());
    parse::<super::case::Session>(session.clone().into()).map(|_| session.into())
}

fn read_fault(mut fault: Table, lease: Lease) -> Result<Value, String> {
    let mut when = table(fault.remove("when").unwrap_or_default());
    let (Some(phase), 1, 1) = (when.remove("during"), when.len(), fault.len()) else {
        return Err(
            "it needs `when = { during = PHASE, ... }` with one of `request`, `reply` and \
                    `after`, and one kind of fault, such as `pause = { for = \"3s\" }`"
                .to_owned(),
        );
    };
    match when.iter_mut().next() {
        Some((key, after)) if key == "after" => *after = lease.read(key, after)?,
        Some((key, value)) if key == "election" && *value == json!([]) => *value = Value::Null,
        Some((key, nth)) if *nth == 0 => return Err(format!("`{key}` counts from 1")),
        _ => {}
    }
    let (name, settings) = variant(fault.into());
    let Value::Object(mut settings) = settings else {
        return Err(format!("`{name}` must be a table, such as `{name} = {{}}`"));
    };
    settings.retain(|_, value| *value != false);
    let is_spelled = |keys: &[&str], flag: Option<&str>| {
        let all = keys.iter().copied().chain(flag);
        all.clone().count() == settings.len()
            && all.into_iter().all(|key| settings.contains_key(key))
    };
    let spelling = ACTIONS.iter().find(|it| it.1 == name && is_spelled(it.2, it.3));
    let usual: [&[&str]; 2] = [&[], &["for"]];
    let usual = usual.into_iter().find(|keys| is_spelled(keys, None)).map(|keys| (&*name, keys));
    let wrong = || {
        let spellings = ACTIONS.iter().filter(|it| it.1 == name).map(|it| it.2.join("` and `"));
        let keys = spellings.chain(["for".to_owned()]).collect::<Vec<_>>().join("`, or `");
        format!("`{name}` is not a fault with these keys; most take `{keys}`, or none")
    };
    let (action, keys) = spelling.map(|it| (it.0, it.2)).or(usual).ok_or_else(wrong)?;
    let values = keys.iter().map(|&key| match (key, &settings[key]) {
        ("target", target) => Ok(server(target).map_or_else(|| target.clone(), |it| json!(it))),
        ("percent" | "links", value) => Ok(value.clone()),
        (_, duration) => lease.read(key, duration),
    });
    let action = match &values.collect::<Result<Vec<_>, _>>()?[..] {
        [] => json!(action),
        [value] => json!({ action: value }),
        values => json!({ action: values }),
    };
    parse::<super::case::Action>(action.clone()).map_err(|_| wrong())?;
    let fault = json!({ "phase": phase, "trigger": when, "action": action });
    parse::<super::case::Fault>(fault.clone()).map(|_| fault)
}

/// The position of `server N` or `sN`.
fn server(target: &Value) -> Option<u64> {
    let number = target.as_str()?.strip_prefix('s')?.trim_start_matches("erver ");
    number.parse::<u64>().ok()?.checked_sub(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::library_test::case::{Action, Phase, Server, Session, Trigger};
    use crate::library_test::profile::Profile;
    use crate::library_test::suite;

    const FILE: &str = r#"lease = "2s"
seed = 1

[[session]]
client = 1
start = "0s"
hold = "100ms"

[[session.fault]]
when = { during = "acquire", reply = 2 }
pause = { for = "2400ms" }
"#;

    #[test]
    fn a_case_is_written_with_names_and_durations() {
        let session =
            Session::new(0, 0, 50).with(Phase::Acquire, Trigger::Reply(2), Action::Pause(1200));
        assert_eq!(write(&Case::new(Duration::from_secs(2), vec![session]), &Table::new()), FILE);
    }

    #[test]
    fn every_case_is_read_back_unchanged() {
        let lease = Duration::from_millis(1234);
        let mut cases =
            suite::cases(&Profile { servers: 3, elects: true, ..Profile::default() }, lease);
        let actions = [
            Action::Crash,
            Action::Delay(7),
            Action::Slow(7),
            Action::Cut(7),
            Action::CutReplies(7),
            Action::PowerOff,
            Action::Loss(30, 7),
            Action::Reorder(7),
            Action::StrobeClock(-3, 7),
            Action::FreezeClock(7),
            Action::ClockRate(50, 7),
            Action::JumpClock(-7),
            Action::RestartServer(Server::At(1), 7),
            Action::IsolateServer(Server::Leader, 7),
            Action::PartitionServer(Server::Follower, crate::library_test::case::Links::ToPeers, 7),
            Action::PowerOffServer(Server::Leader, 7),
            Action::JumpServerClock(Server::At(1), -7),
            Action::StallDisk(Server::Follower, 7),
            Action::PauseServer(Server::Leader, 7),
            Action::Flush(Server::At(1)),
            Action::Maintain(Server::Leader),
        ];
        let session = |it| {
            Session { holder: 1, ..Session::new(1, 3, 5) }.with(Phase::Hold, Trigger::After(9), it)
        };
        cases.push(Case {
            seed: u64::MAX,
            quiet: 3,
            ..Case::new(lease, actions.map(session).into())
        });
        let elected = Session::new(0, 0, 5).with(Phase::Hold, Trigger::Election, Action::Crash);
        cases.push(Case::new(lease, vec![elected]));
        for case in cases {
            let options = table(json!({ "bug": "x" }));
            assert_eq!(read(&write(&case, &options)), Ok((case, options)));
        }
    }

    #[test]
    fn a_mistake_is_named_with_its_place() {
        for (right, wrong, expected) in [
            ("pause =", "nap =", "session 1: fault 1: `nap` is not a fault"),
            ("\"2400ms\"", "2400", "session 1: fault 1: `for` must be a duration"),
            ("reply = 2", "reply = 0", "session 1: fault 1: `reply` counts from 1"),
            ("client = 1", "client = 0", "session 1: `client` counts from 1"),
            ("hold", "hlod", "session 1: unknown field `hlod`"),
            ("\"2s\"", "\"0s\"", "`lease` must be positive"),
        ] {
            let why = read(&FILE.replace(right, wrong)).unwrap_err();
            assert!(why.starts_with(expected), "{why}");
        }
    }
}
