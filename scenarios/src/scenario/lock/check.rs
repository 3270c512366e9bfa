//! Validates the lock settings of a file against the settings that each lock has.

use super::lacked::usable_servers;
use super::{
    COMMON, KnownLocks, LockForm, LockFormValue, LockSettings, WHERE_POSSIBLE, family_of,
    is_listed, takes, unknown_lock,
};
use crate::scenario::check::Strictness;
use crate::scenario::error::FormError;
use crate::scenario::products::names_of;
use locklab_contract::contract::Side;
use locklab_contract::family::{Description, InvalidSetting};
use locklab_contract::text::percent;
use locklab_sim::names;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use toml::Spanned;

/// Validates a file's lock settings against the locks for which it is read.
pub(in crate::scenario) fn check(
    form: LockForm,
    servers: Option<&Spanned<usize>>,
    listed: &[Spanned<String>],
    locks: &KnownLocks<'_>,
    strictness: Strictness,
) -> Result<LockSettings, FormError> {
    let readers = locks.readers(listed);
    let (mut settings, places) = read(form, listed, locks, strictness)?;
    match strictness {
        Strictness::Strict => number_of_servers(servers, &readers, locks)?,
        Strictness::Lenient => {
            locks.listed(listed).for_each(|lock| prefer_flags(&mut settings, lock))
        }
    }
    servers_twice(servers, &readers, &places)?;
    go_together(&settings, servers, &readers, &places, strictness)?;
    Ok(settings)
}

/// Where `[lock]` has both a flag and a setting that the flag disables (`without_lease` and
/// `lease`), repeats the flag in the lock's own table, which takes precedence.
fn prefer_flags(settings: &mut LockSettings, lock: &Description) {
    for (flag, disabled) in lock.voids.iter() {
        let table = settings.of(lock);
        let conflicts = |key: &&str| table.contains_key(*key) && settings.all.contains_key(*key);
        if table.get(*flag) == Some(&Value::Bool(true)) && disabled.iter().any(conflicts) {
            settings.set_of(lock.name, *flag, true);
        }
    }
}

/// Validates the lock settings of one node, both alone and combined with the shared settings in
/// `all`.
pub(in crate::scenario) fn check_of_node(
    side: Side,
    form: LockForm,
    all: &LockSettings,
    servers: Option<usize>,
    listed: &[Spanned<String>],
    locks: &KnownLocks<'_>,
) -> Result<LockSettings, FormError> {
    let readers = locks.readers(listed);
    let (settings, places) = read(form, listed, locks, Strictness::Strict)?;
    let counts = |key: &&(String, String)| readers.iter().any(|lock| lock.servers_key == key.1);
    if let Some(key) = places.keys().find(counts) {
        let text = format!("`{}` cannot be set per node; set it in `[lock]`", key.1);
        return Err(FormError::new(places[key].clone(), text));
    }
    read_by(side, &readers, &places)?;
    let servers = servers.map(|servers| Spanned::new(0..0, servers));
    go_together(&all.with(&settings), servers.as_ref(), &readers, &places, Strictness::Strict)?;
    Ok(settings)
}

/// Checks that each per-node setting is one that this kind of node reads.
fn read_by(side: Side, readers: &[&Description], places: &Places) -> Result<(), FormError> {
    for ((table, key), place) in places {
        let is_meant = |lock: &&&Description| {
            ["", WHERE_POSSIBLE, &family_of(lock)].contains(&&**table)
                || names_of(lock).contains(&&**table)
        };
        let is_of_others = |lock: &&&Description| {
            let setting = lock.settings.iter().find(|setting| setting.key == *key);
            setting.and_then(|setting| setting.read_by).is_some_and(|nodes| nodes != side)
        };
        if let Some(lock) = readers.iter().filter(is_meant).find(is_of_others) {
            let other = if side == Side::Client { "server" } else { "client" };
            let text = format!(
                "`{key}` would have no effect here: only {other}s of `{}` read it",
                lock.name
            );
            let help = format!("set it in `[{other}.N.lock]`, or for all nodes in `[lock]`");
            return Err(FormError::new(place.clone(), text).help(help));
        }
    }
    Ok(())
}

/// Reads the settings in a table, and the source span of each.
fn read(
    form: LockForm,
    listed: &[Spanned<String>],
    locks: &KnownLocks<'_>,
    strictness: Strictness,
) -> Result<(LockSettings, Places), FormError> {
    let readers = locks.readers(listed);
    let mut settings = LockSettings::default();
    let mut places = Places::new();
    for (key, entry) in form {
        let place = entry.span();
        match entry.into_inner() {
            LockFormValue::Setting(mut value) => {
                normalize_percent(key.as_ref(), &mut value);
                known(&key, &readers, locks)?;
                // Some of the listed locks may lack a setting, but it is an error if all do. This
                // does not depend on which locks the file is read for, so that a run from a
                // comparison can be replayed with its lock alone. `Scenario::settings_lacked_by`
                // reports the settings that a lock lacks.
                let some_have = locks.listed(listed).any(|lock| lock.has(key.as_ref()));
                let placed = Spanned::new(place, value.clone());
                let may_lack = strictness == Strictness::Lenient;
                for lock in readers.iter().filter(|lock| !may_lack || lock.has(key.as_ref())) {
                    one(&key, &placed, lock, some_have, locks)?;
                }
                some_lock_takes(&key, &placed, locks)?;
                places.insert((String::new(), key.as_ref().clone()), key.span());
                settings.all.insert(key.into_inner(), value);
            }
            LockFormValue::Of(mut table) => {
                for (setting, value) in &mut table {
                    normalize_percent(setting.as_ref(), value.get_mut());
                }
                let is_optional = key.as_ref() == WHERE_POSSIBLE;
                let named = if is_optional { Vec::new() } else { named(&key, listed, locks)? };
                for (setting, value) in &table {
                    let place = (key.as_ref().clone(), setting.as_ref().clone());
                    places.insert(place, setting.span());
                    known(setting, &named, locks)?;
                    let some_have = named.iter().any(|lock| lock.has(setting.as_ref()));
                    for lock in &named {
                        one(setting, value, lock, some_have, locks)?;
                    }
                    some_lock_takes(setting, value, locks)?;
                }
                let table = table.into_iter();
                let table = table.map(|(key, value)| (key.into_inner(), value.into_inner()));
                settings.of.insert(key.into_inner(), table.collect());
            }
        }
    }
    Ok((settings, places))
}

/// Turns `"20%"` and `20.0` into `20`. Anything else is left for the setting's own check.
fn normalize_percent(key: &str, value: &mut Value) {
    if key.ends_with("_percent")
        && let Ok(whole) = percent::deserialize_whole(&*value)
    {
        *value = whole.into();
    }
}

/// The source span of each setting, by table name (empty for `[lock]`) and key.
type Places = BTreeMap<(String, String), std::ops::Range<usize>>;

/// Checks that some lock has a key. If none has, the error offers the keys of the locks that its table
/// is `meant` for.
fn known(
    key: &Spanned<String>,
    meant: &[&Description],
    locks: &KnownLocks<'_>,
) -> Result<(), FormError> {
    let name = key.as_ref().as_str();
    if COMMON.contains(&name) || locks.all().any(|lock| lock.has(name)) {
        return Ok(());
    }
    let meant = if meant.is_empty() { locks.all().collect() } else { meant.to_vec() };
    let settings = meant.iter().flat_map(|lock| &lock.settings);
    let keys: BTreeSet<&str> = settings.map(|setting| setting.key.as_str()).collect();
    let text = match keys.is_empty() {
        true => format!("unknown key `{name}`; no settings are available here"),
        false => names::unknown("key", name, keys),
    };
    let help = match meant[..] {
        [lock] => format!("`list settings {}` shows the valid settings", lock.name),
        _ => "`list settings` shows the valid settings of each lock".to_owned(),
    };
    Err(FormError::new(key.span(), text).help(help))
}

/// Checks that at least one of the locks with this key accepts the value. The chosen locks may all
/// lack the key, and so not have checked it.
fn some_lock_takes(
    key: &Spanned<String>,
    value: &Spanned<Value>,
    locks: &KnownLocks<'_>,
) -> Result<(), FormError> {
    if locks.all().any(|lock| takes(lock, key.as_ref(), value.as_ref())) {
        return Ok(());
    }
    let first = locks.all().find(|lock| lock.has(key.as_ref()));
    first.map_or(Ok(()), |lock| one(key, value, lock, false, locks))
}

/// Returns the locks that a table name refers to: the lock with that name, or the locks of a
/// family.
fn named<'l>(
    name: &Spanned<String>,
    listed: &[Spanned<String>],
    locks: &'l KnownLocks<'_>,
) -> Result<Vec<&'l Description>, FormError> {
    let text = name.as_ref().as_str();
    let mut named: Vec<&Description> =
        locks.all().filter(|lock| names_of(lock).contains(&text)).collect();
    if named.is_empty() {
        named.extend(locks.all().filter(|lock| family_of(lock) == text));
    }
    if named.is_empty() {
        let names = locks.all.iter().flat_map(|lock| [lock.name.to_owned(), family_of(lock)]);
        let known: BTreeSet<String> = names.chain([WHERE_POSSIBLE.to_owned()]).collect();
        let known = known.iter().map(String::as_str);
        return Err(FormError::new(name.span(), unknown_lock(text, known)));
    }
    if !named.iter().any(|lock| is_listed(lock, listed)) {
        let wrong =
            FormError::new(name.span(), format!("this scenario does not apply to `{text}`"));
        return Err(wrong.help("it applies only to the locks in `protocols`"));
    }
    Ok(named)
}

/// Validates one setting for one lock.
fn one(
    key: &Spanned<String>,
    value: &Spanned<Value>,
    lock: &Description,
    for_all: bool,
    locks: &KnownLocks<'_>,
) -> Result<(), FormError> {
    let name = key.as_ref().as_str();
    match lock.settings.iter().find(|setting| setting.key == name) {
        Some(setting) => setting
            .values
            .check(value.as_ref())
            .map_err(|why| FormError::new(value.span(), format!("`{name}` {why}"))),
        None if for_all && COMMON.contains(&name) => Ok(()),
        None => {
            let have = locks.with_setting(name);
            if have.is_empty() {
                // This must be a `COMMON` key, because `known` has checked that any other key
                // belongs to some lock.
                return Ok(());
            }
            let text = format!(
                "`{}` has no setting `{name}`; locks that have it: {}",
                lock.name,
                have.join(", ")
            );
            let help = format!(
                "set it in `[lock.NAME]` for a lock that has it, or restrict the scenario with \
                 `protocols`; `list settings {}` shows the valid settings",
                lock.name
            );
            Err(FormError::new(key.span(), text).help(help))
        }
    }
}

/// Checks that, if `servers` is set, every chosen lock has a configurable number of servers.
fn number_of_servers(
    servers: Option<&Spanned<usize>>,
    readers: &[&Description],
    locks: &KnownLocks<'_>,
) -> Result<(), FormError> {
    let Some(servers) = servers else { return Ok(()) };
    let Some(lock) = readers.iter().find(|lock| !lock.chooses_servers) else { return Ok(()) };
    let choose = locks.all.iter().filter(|lock| lock.chooses_servers).map(|lock| lock.name);
    let choose: Vec<&str> = choose.collect();
    let mut text = format!("`{}` has a fixed number of servers", lock.name);
    if !choose.is_empty() {
        text += &format!("; locks that accept `servers`: {}", choose.join(", "));
    }
    let help = "set `servers` in `[lock.NAME]` for a lock that accepts it, or restrict the scenario with \
         `protocols`";
    Err(FormError::new(servers.span(), text).help(help))
}

/// Checks that the number of servers is not set both by `servers` and by a lock's own key in
/// `[lock]`. A value in a more specific table is allowed, and takes precedence.
fn servers_twice(
    servers: Option<&Spanned<usize>>,
    readers: &[&Description],
    places: &Places,
) -> Result<(), FormError> {
    let Some(_) = servers else { return Ok(()) };
    let twice = readers.iter().find_map(|lock| {
        Some((lock.servers_key, places.get(&(String::new(), lock.servers_key.to_owned()))?))
    });
    let Some((key, place)) = twice else { return Ok(()) };
    let text =
        format!("the number of servers is set twice: by `{key}` for all locks, and by `servers`");
    let help = "remove one of them, or set the number for a single lock in `[lock.NAME]`";
    Err(FormError::new(place.clone(), text).help(help))
}

/// Checks that each lock can be built with its combined settings.
fn go_together(
    settings: &LockSettings,
    servers: Option<&Spanned<usize>>,
    readers: &[&Description],
    places: &Places,
    strictness: Strictness,
) -> Result<(), FormError> {
    for lock in readers {
        let (table, mut number) = (settings.of(lock), servers.map(|servers| *servers.as_ref()));
        if strictness == Strictness::Lenient {
            number = number.map(|number| usable_servers(lock, &table, number));
        }
        if let Err(InvalidSetting { key, reason: why }) = lock.check(&table, number) {
            let tables =
                [lock.name.to_owned(), family_of(lock), WHERE_POSSIBLE.to_owned(), String::new()];
            let said = tables.into_iter().find_map(|table| places.get(&(table, key.clone())));
            let place = match (said, servers) {
                (Some(said), _) => said.clone(),
                (None, Some(servers)) if key == "servers" => servers.span(),
                (None, _) => Default::default(),
            };
            return Err(FormError::new(place, format!("`{key}` of `{}` {why}", lock.name)));
        }
    }
    Ok(())
}
