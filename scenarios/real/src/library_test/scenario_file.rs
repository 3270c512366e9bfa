//! A case as a TOML file that users can edit, with the fault names and durations of scenario files.
//!
//! It is a rewriting of the case's serialized form, so a new field or action needs no code here
//! unless it has a duration in an unusual place or another name in scenario files.

use super::case::{Case, LEASE};
use super::targets::read_actions;
use crate::campaign::case_file::{
    CaseFileError, Scale, Table, table, tables, variant, write_action, write_table,
};
use serde_json::{Value, json};
use std::time::Duration;

/// The fields of a case or a session that are counted in ticks.
const DURATIONS: [&str; 6] = ["quiet", "start", "wait", "hold", "check_every", "extend_every"];

/// The fields that count from 0 in a case, and from 1 in a file as in a story.
const NUMBERS: [(&str, &str); 2] = [("client", "client"), ("holder", "thread")];

/// Writes a case, and the options of its adapter.
pub(super) fn write(case: &Case, options: &Table) -> String {
    let (lease, mut text) = (Scale(case.lease()), String::new());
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

fn write_fault(mut fault: Table, lease: Scale) -> Table {
    let mut take = |key| fault.remove(key).unwrap_or_default();
    let (phase, (trigger, at), (name, settings)) =
        (take("phase"), variant(take("trigger")), write_action(take("action"), lease));
    let at = if trigger == "after" { lease.write(&at) } else { at };
    fault.insert("when".to_owned(), json!({ "during": phase, trigger: at }));
    fault.insert(name, settings.into());
    fault
}

/// True if a text is such a file, and not a scenario with a random workload.
pub(super) fn is_one(text: &str) -> bool {
    text.lines().any(|line| line.trim_start().starts_with("[[session"))
}

/// Reads a case for this many servers, and the options of its adapter.
pub(super) fn read(text: &str, servers: usize) -> Result<(Case, Table), CaseFileError> {
    crate::secrets::known().add_file(text);
    let mut top: Table = toml::from_str(text)?;
    let lease = top.remove("lease").ok_or(CaseFileError::MissingLease)?;
    // With a lease of one second, a tick is a millisecond.
    let lease_ms = Scale(Duration::from_secs(1)).read("lease", &lease)?;
    let lease =
        lease_ms.as_u64().filter(|it| *it > 0).ok_or(CaseFileError::value("lease", "positive"))?;
    let lease = Scale(Duration::from_millis(lease));
    let options = serde_json::from_value(top.remove("options").unwrap_or(json!({})));
    let options = options.map_err(|_| CaseFileError::value("options", "a table"))?;
    let mut sessions = Vec::new();
    for (number, session) in (1..).zip(tables(&mut top, "session")?) {
        let session = read_session(session, lease, servers);
        sessions.push(session.map_err(|why| why.in_table("session", number))?);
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
fn parse<T: serde::de::DeserializeOwned>(value: Value) -> Result<T, CaseFileError> {
    let renamed =
        [("holder", "thread"), ("faults", "fault"), ("lease_ms", "lease"), ("sessions", "session")];
    serde_json::from_value(value).map_err(|why| {
        let message = renamed.iter().fold(why.to_string(), |why, (field, key)| {
            why.replace(&format!("`{field}`"), &format!("`{key}`"))
        });
        CaseFileError::Field { message }
    })
}

fn read_session(mut session: Table, lease: Scale, servers: usize) -> Result<Value, CaseFileError> {
    for (key, value) in session.iter_mut().filter(|(key, _)| DURATIONS.contains(&key.as_str())) {
        *value = lease.read(key, value)?;
    }
    for (field, key) in NUMBERS {
        if let Some(number) = session.remove(key) {
            let index = number.as_u64().and_then(|it| it.checked_sub(1));
            let index = index.ok_or(CaseFileError::CountsFromOne { key: key.to_owned() })?;
            session.insert(field.to_owned(), json!(index));
        }
    }
    let mut faults = Vec::new();
    for (number, fault) in (1..).zip(tables(&mut session, "fault")?) {
        faults.extend(
            read_fault(fault, lease, servers).map_err(|why| why.in_table("fault", number))?,
        );
    }
    session.insert("faults".to_owned(), faults.into());
    parse::<super::case::Session>(session.clone().into()).map(|_| session.into())
}

/// Returns one fault for each server of its target.
fn read_fault(mut fault: Table, lease: Scale, servers: usize) -> Result<Vec<Value>, CaseFileError> {
    let mut when = table(fault.remove("when").unwrap_or_default());
    let (Some(phase), 1, 1) = (when.remove("during"), when.len(), fault.len()) else {
        let keys = "`when = { during = PHASE, ... }` with one of `request`, `reply` and `after`";
        return Err(CaseFileError::IncompleteFault { keys });
    };
    match when.iter_mut().next() {
        Some((key, after)) if key == "after" => *after = lease.read(key, after)?,
        Some((key, value)) if key == "election" && *value == json!([]) => *value = Value::Null,
        Some((key, nth)) if *nth == 0 => {
            return Err(CaseFileError::CountsFromOne { key: key.clone() });
        }
        _ => {}
    }
    let timed = |action| {
        let fault = json!({ "phase": phase, "trigger": when, "action": action });
        parse::<super::case::Fault>(fault.clone()).map(|_| fault)
    };
    read_actions(fault, lease, servers)?.into_iter().map(timed).collect()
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
            Action::Reject,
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
            assert_eq!(read(&write(&case, &options), 3).unwrap(), (case, options));
        }
    }

    #[test]
    fn a_group_stands_for_a_fault_of_each_of_its_servers() {
        use Server::{AfterLeader, At, Leader};
        for (target, expected) in [
            ("servers", &[At(0), At(1), At(2), At(3), At(4)][..]),
            ("majority", &[At(0), At(1), At(2)]),
            ("minority", &[At(3), At(4)]),
            ("followers", &[1, 2, 3, 4].map(AfterLeader)),
            ("leader-minority", &[Leader, AfterLeader(1)]),
            ("other-majority", &[2, 3, 4].map(AfterLeader)),
            ("leader-majority", &[Leader, AfterLeader(1), AfterLeader(2)]),
            ("other-minority", &[3, 4].map(AfterLeader)),
            ("s2", &[At(1)]),
        ] {
            let file = FILE.replace("{ for", &format!("{{ target = '{target}', for"));
            let actions = Vec::from_iter(read(&file, 5).unwrap().0.faults().map(|it| it.action));
            let expected = Vec::from_iter(expected.iter().map(|it| Action::PauseServer(*it, 1200)));
            assert_eq!(actions, expected, "{target}");
        }
        let subject = FILE.replace("{ for", "{ target = 'subject', for");
        assert_eq!(read(&subject, 5).unwrap(), read(FILE, 5).unwrap());
    }

    #[test]
    fn a_mistake_is_named_with_its_place() {
        for (right, wrong, expected) in [
            ("pause =", "nap =", "session 1: fault 1: `nap` is not a fault"),
            (
                "pause =",
                "flush =",
                "session 1: fault 1: `flush` is not a fault with these keys; its forms are `{target}`",
            ),
            (
                "{ for",
                "{ target = 'holder', for",
                "session 1: fault 1: `target` is \"holder\", but must be one of: subject, leader,",
            ),
            ("{ for", "{ target = 'minority', for", "session 1: fault 1: `minority` selects none"),
            ("\"2400ms\"", "2400", "session 1: fault 1: `for` must be a duration"),
            ("reply = 2", "reply = 0", "session 1: fault 1: `reply` counts from 1"),
            ("client = 1", "client = 0", "session 1: `client` counts from 1"),
            ("hold", "hlod", "session 1: unknown field `hlod`"),
            ("\"2s\"", "\"0s\"", "`lease` must be positive"),
        ] {
            let why = read(&FILE.replace(right, wrong), 1).unwrap_err().to_string();
            assert!(why.starts_with(expected), "{why}");
        }
    }
}
