//! Finds the fields of an operation among the columns of a table or the keys of a JSON object.

use crate::problem::Problem;
use crate::time::TimeUnit;
use std::cell::Cell;
use std::str::FromStr;

/// A field of an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Field {
    Client,
    Lock,
    Action,
    Called,
    Returned,
    Outcome,
    Token,
    Mode,
    Life,
    Semaphore,
    Error,
    /// The only time of an event.
    Time,
    Lease,
    /// Free text that may describe an event. It counts only if the action does not.
    Message,
    /// The columns that the user wants ignored.
    Ignore,
}

/// The fields without which a table is not a history of calls and returns.
pub(crate) const REQUIRED: [Field; 5] =
    [Field::Client, Field::Action, Field::Called, Field::Returned, Field::Outcome];

/// Each field with its names, the preferred one first, and its synonyms. A synonym counts only if
/// no column has one of the names. It may come with [`FILLERS`], and in a time with a unit.
const FIELDS: [(Field, &str, &str); 15] = [
    (
        Field::Client,
        "client clientid process",
        "client process owner holder lockowner lockholder worker node host hostname pod instance \
         thread pid session actor machine container logstream",
    ),
    (
        Field::Lock,
        "lock lockid lockname key resource",
        "lockkey lockpath resource resourcekey mutex",
    ),
    (Field::Action, "action op operation", "action op operation event type method command cmd f"),
    (
        Field::Called,
        "called call start starttime",
        "called call start started begin began invoke invoked invocation requested sent",
    ),
    (
        Field::Returned,
        "returned return end endtime",
        "returned return end ended finish finished complete completed completion responded stop \
         stopped",
    ),
    (Field::Outcome, "outcome result status", "outcome result status ok success succeeded"),
    (Field::Token, "token fence fencingtoken", "fencing fencetoken fencingnumber"),
    (Field::Mode, "mode", "lockmode"),
    (Field::Life, "life incarnation", ""),
    (Field::Semaphore, "semaphore", ""),
    (Field::Error, "error", "err errormessage exception"),
    (
        Field::Time,
        "time timestamp ts",
        "logged created eventtime eventtimestamp eventts occurred recorded asctime when realtime",
    ),
    (
        Field::Lease,
        "lease ttl",
        "lease ttl leasettl leasetimeout tolive most expire expires expiry expiration until \
         lockeduntil validuntil leaseuntil leaseexpires leaseexpiry leaseexpiration",
    ),
    (
        Field::Message,
        "message msg renderedmessage m textpayload",
        "log line mt messagetemplate body",
    ),
    (Field::Ignore, "ignore", ""),
];

/// Words that do not change what a column means.
const FILLERS: &str = "id name type";
const TIME_FILLERS: &str = "at on t ts time timestamp date datetime utc unix epoch op";
const TIME_WORDS: &str = "at t ts time timestamp date datetime epoch";
const LEASE_FILLERS: &str = "lock duration length period time at in after for utc";

/// The names of a log level. A record that has one is from a log, where most are not events.
const LEVEL_NAMES: &str = "level lvl levelname loglevel severity";

impl Field {
    pub(crate) fn name(self) -> &'static str {
        FIELDS[self as usize].1.split(' ').next().unwrap_or_default()
    }

    fn is_time(self) -> bool {
        matches!(self, Self::Called | Self::Returned | Self::Time)
    }
}

/// Drops letter case, spaces and punctuation from a name or a keyword.
pub(crate) fn normalized(word: &str) -> String {
    word.chars().filter(|sign| sign.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Returns true if a list of words that are separated by spaces has this one.
pub(crate) fn is_among(word: &str, list: &str) -> bool {
    list.contains(word) && list.split_ascii_whitespace().any(|known| known == word)
}

/// Splits `startTimeMs`, `start_time_ms` or `Start time (ms)` into lowercase words.
pub(crate) fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut previous) = (String::new(), ' ');
    for sign in name.chars() {
        if sign.is_uppercase() && previous.is_lowercase() {
            spaced.push(' ');
        }
        spaced.push(if sign.is_alphanumeric() { sign } else { ' ' });
        previous = sign;
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

pub(crate) fn unit(word: &str) -> Option<TimeUnit> {
    Some(match word {
        "s" | "sec" | "secs" | "seconds" => TimeUnit::Seconds,
        "ms" | "msec" | "milli" | "millis" | "milliseconds" => TimeUnit::Millis,
        "us" | "µs" | "usec" | "micro" | "micros" | "microseconds" => TimeUnit::Micros,
        "ns" | "nsec" | "nano" | "nanos" | "nanoseconds" => TimeUnit::Nanos,
        _ => return None,
    })
}

/// Returns the fields of which a column is a synonym. Of a path such as `fields.client`, the last
/// part may stand for the whole.
fn meanings(column: &str) -> Vec<Field> {
    let mut meanings = Vec::new();
    for name in [column].into_iter().chain(column.rsplit_once('.').map(|(_, last)| last)) {
        let words = words(name);
        let without = |is_filler: fn(&str) -> bool| -> String {
            words.iter().map(String::as_str).filter(|word| !is_filler(word)).collect()
        };
        let time = without(|word| is_among(word, TIME_FILLERS) || unit(word).is_some());
        let (whole, other) = (words.concat(), without(|word| is_among(word, FILLERS)));
        let lease = without(|word| is_among(word, LEASE_FILLERS) || unit(word).is_some());
        if time.is_empty() && words.iter().any(|word| is_among(word, TIME_WORDS)) {
            meanings.push(Field::Time);
        }
        let fields = FIELDS.iter().filter(|(field, names, synonyms)| {
            let stem = match field {
                Field::Lease => &lease,
                _ if field.is_time() => &time,
                _ => &other,
            };
            is_among(stem, synonyms) || is_among(&whole, synonyms) || is_among(&whole, names)
        });
        meanings.extend(fields.map(|(field, ..)| field));
    }
    meanings
}

impl std::fmt::Display for Field {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

/// The user's choice of the column for a field, written `FIELD=COLUMN`.
#[derive(Clone, Debug)]
pub struct ColumnChoice {
    field: Field,
    column: String,
}

/// Why a text is not a [`ColumnChoice`].
#[derive(Debug, thiserror::Error)]
pub enum InvalidColumnChoice {
    /// It lacks the `=` or the column.
    #[error("expected FIELD=COLUMN, such as `client=pod`")]
    Syntax,
    /// No field has this name.
    #[error("`{0}` is not a field; the fields are {known}", known = FIELDS.map(|it| it.0.name()).join(", "))]
    UnknownField(String),
}

impl FromStr for ColumnChoice {
    type Err = InvalidColumnChoice;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts = text.split_once('=').filter(|(_, column)| !column.trim().is_empty());
        let (name, column) = parts.ok_or(InvalidColumnChoice::Syntax)?;
        let mut fields = FIELDS.iter();
        let Some((field, ..)) = fields.find(|it| is_among(&normalized(name), it.1)) else {
            return Err(InvalidColumnChoice::UnknownField(name.to_owned()));
        };
        Ok(Self { field: *field, column: column.trim().to_owned() })
    }
}

impl ColumnChoice {
    /// Returns the choices for a field.
    pub(crate) fn of(choices: &[Self], field: Field) -> impl Iterator<Item = &Self> {
        choices.iter().filter(move |choice| choice.field == field)
    }

    pub(crate) fn is_for(&self, name: &str) -> bool {
        self.position(&[name.to_owned()]).is_some()
    }

    /// Returns true for a choice that selects what a record says. In an envelope, it applies either
    /// to the envelope or to the record inside it.
    pub(crate) fn is_about_message(&self) -> bool {
        matches!(self.field, Field::Message | Field::Action)
    }

    /// Returns true for the fields that may have several columns, in any format.
    pub(crate) fn is_about_lock_name(&self) -> bool {
        matches!(self.field, Field::Lock | Field::Ignore)
    }

    /// Prefers a column that is spelled exactly like the choice.
    pub(crate) fn position(&self, names: &[String]) -> Option<usize> {
        let exact = names.iter().position(|name| *name == self.column);
        let plain = Some(normalized(&self.column)).filter(|plain| !plain.is_empty());
        exact.or_else(|| names.iter().position(|name| Some(normalized(name)) == plain))
    }

    pub(crate) fn not_found(&self, names: &[String]) -> String {
        let Self { field, column } = self;
        format!("`--column {}={column}` matches no column; {}", field.name(), listed(names))
    }

    /// Rejects two choices for one field.
    pub(crate) fn check_distinct(choices: &[Self]) -> Result<(), Problem> {
        let is_repeated = |(index, choice): &(usize, &Self)| {
            !choice.is_about_lock_name()
                && choice.field != Field::Client
                && Self::of(&choices[..*index], choice.field).count() > 0
        };
        match choices.iter().enumerate().find(is_repeated) {
            Some((_, choice)) => Err(Problem::ChosenTwice(choice.field)),
            None => Ok(()),
        }
    }
}

fn listed(names: &[String]) -> String {
    let names: Vec<&str> = names.iter().map(String::as_str).filter(|it| !it.is_empty()).collect();
    format!("the columns are `{}`", names[..names.len().min(30)].join("`, `"))
}

/// The position of each field in a row.
#[derive(Default)]
pub(crate) struct Columns {
    pub(crate) names: Vec<String>,
    /// The columns that could be each field. Several are an error.
    candidates: [Vec<usize>; FIELDS.len()],
    /// The columns that are not read.
    pub(crate) unread: Vec<usize>,
    /// True if the user chose the columns of the lock's name.
    is_lock_chosen: bool,
    /// True if the user chose the client's columns, or if one is called `client`.
    pub(crate) is_client_stated: bool,
    /// True if the client's columns count only where no collector names it.
    pub(crate) is_client_vague: bool,
    /// True if the rows are from a log, and need not be events.
    pub(crate) is_log: bool,
    /// True once the columns are known to be unambiguous.
    pub(crate) is_accepted: Cell<bool>,
}

impl Columns {
    pub(crate) fn new(names: Vec<String>, choices: &[ColumnChoice]) -> Self {
        let plain: Vec<String> = names.iter().map(|name| normalized(name)).collect();
        let mut candidates: [Vec<usize>; FIELDS.len()] = Default::default();
        for choice in choices {
            candidates[choice.field as usize].extend(choice.position(&names));
        }
        let is_chosen = |field: Field| choices.iter().any(|choice| choice.field == field);
        let mut used = candidates.concat();
        for (field, own_names, _) in FIELDS.into_iter().filter(|it| !is_chosen(it.0)) {
            let by_name =
                |name| (0..names.len()).find(|at| plain[*at] == name && !used.contains(at));
            candidates[field as usize].extend(own_names.split(' ').find_map(by_name));
        }
        used = candidates.concat();
        let is_open = FIELDS.map(|it| candidates[it.0 as usize].is_empty() && !is_chosen(it.0));
        for at in (0..names.len()).filter(|at| !used.contains(at)) {
            let field = meanings(&names[at]).into_iter().find(|field| is_open[*field as usize]);
            if let Some(field) = field {
                candidates[field as usize].push(at);
            }
        }
        let is_lock_chosen = is_chosen(Field::Lock);
        let mut columns = Self { names, candidates, is_lock_chosen, ..Self::default() };
        columns.drop_alternatives(is_chosen);
        columns.is_client_stated = is_chosen(Field::Client)
            || columns
                .position(Field::Client)
                .is_some_and(|at| is_among(&plain[at], "client clientid"));
        columns.is_log = columns.position(Field::Message).is_some()
            || columns.has_events() && plain.iter().any(|name| is_among(name, LEVEL_NAMES));
        if columns.is_log && !columns.is_client_stated {
            columns.gather_client(choices);
        }
        let used = columns.candidates.concat();
        columns.unread = (0..columns.names.len()).filter(|at| !used.contains(at)).collect();
        columns
    }

    /// Prefers a call and a return to one time and a message, unless the user chose.
    fn drop_alternatives(&mut self, is_chosen: impl Fn(Field) -> bool) {
        if is_chosen(Field::Message) {
            self.candidates[Field::Action as usize].clear();
        }
        let [called, returned, action, message] =
            [Field::Called, Field::Returned, Field::Action, Field::Message]
                .map(|it| self.position(it).is_some());
        // A log can have a field such as `started` for any reason.
        let has_calls = if message { called && returned && action } else { called || returned };
        let dropped = match has_calls && !is_chosen(Field::Time) {
            true => [Field::Time, Field::Message],
            false => [Field::Called, Field::Returned],
        };
        dropped.iter().for_each(|field| self.candidates[*field as usize].clear());
        if self.has_events() && !action && !message {
            // `status` is then the only field that can name the event.
            self.candidates.swap(Field::Action as usize, Field::Outcome as usize);
        }
        let is_named =
            |at: &usize| ["message", "msg"].iter().any(|it| self.names[*at].ends_with(it));
        self.candidates[Field::Message as usize]
            .sort_by_key(|at| (!is_named(at), self.names[*at] != "log"));
        self.candidates[Field::Message as usize].truncate(1);
        self.candidates[Field::Lease as usize].truncate(1);
        self.candidates[Field::Ignore as usize].clear();
    }

    /// In a log, the host, the container and the process together name the client. A field such as
    /// `node` may be about the server, and another thread may renew the lease, so these count only
    /// if nothing else names the client.
    fn gather_client(&mut self, choices: &[ColumnChoice]) {
        let is_part = |at: &usize| {
            let name = &self.names[*at];
            meanings(name).contains(&Field::Client) && !choices.iter().any(|it| it.is_for(name))
        };
        let mut parts = Vec::from_iter((0..self.names.len()).filter(is_part));
        let is = |at: &usize, kinds: &str| {
            let name = normalized(&self.names[*at]);
            kinds.split(' ').any(|kind| name.contains(kind))
        };
        let is_exact = |at: &usize| is(at, "pid process worker container") && !is(at, "thread");
        let is_host = |at: &usize| is(at, "hostname machine pod logstream");
        if parts.iter().any(is_host) {
            parts.retain(|at| is_host(at) || is_exact(at));
        } else if !parts.iter().all(|at| is(at, "thread")) {
            parts.retain(|at| !is(at, "thread"));
        }
        self.is_client_vague = !parts.iter().any(|at| is_host(at) || is_exact(at));
        self.candidates[Field::Client as usize] = parts;
    }

    /// Returns true if each row has one time, and not a call and a return.
    pub(crate) fn has_events(&self) -> bool {
        self.position(Field::Time).or(self.position(Field::Message)).is_some()
    }

    /// Returns true if the columns have all chosen fields, and all those of a call and its return.
    pub(crate) fn has_whole_calls(&self, choices: &[ColumnChoice]) -> bool {
        self.missing().is_empty()
            && !self.has_events()
            && choices.iter().all(|choice| choice.position(&self.names).is_some())
    }

    pub(crate) fn positions(&self, field: Field) -> &[usize] {
        &self.candidates[field as usize]
    }

    pub(crate) fn position(&self, field: Field) -> Option<usize> {
        self.candidates[field as usize].first().copied()
    }

    pub(crate) fn name(&self, field: Field) -> &str {
        self.position(field).map_or(field.name(), |at| &self.names[at])
    }

    pub(crate) fn missing(&self) -> Vec<&'static str> {
        let required: &[Field] = match (self.has_events(), self.position(Field::Message)) {
            (false, _) => &REQUIRED,
            (true, None) => &[Field::Client, Field::Action],
            // The message may have the other field.
            (true, Some(_)) if self.position(Field::Client).is_some() => &[],
            (true, Some(_)) => &[Field::Time],
        };
        let missing = required.iter().filter(|field| self.position(**field).is_none());
        missing.map(|field| field.name()).collect()
    }

    /// Explains how to supply a field that no column has.
    pub(crate) fn how_to_map(&self, field: &str) -> String {
        let events = match field == Field::Called.name() {
            true => ", or with `--column time=COLUMN` if each row has one time",
            false => "",
        };
        format!("{}; name one with `--column {field}=COLUMN`{events}", listed(&self.names))
    }

    /// Returns the columns that are not used, or an error if two could be the same field.
    pub(crate) fn unused(&self) -> Result<Vec<&str>, Problem> {
        for ((field, ..), candidates) in FIELDS.iter().zip(&self.candidates) {
            // Logs often have several columns about an error, and the first will do.
            if let [one, other, ..] = candidates[..]
                && *field != Field::Error
                && !(*field == Field::Lock && self.is_lock_chosen)
                && !(*field == Field::Client && (self.is_client_stated || self.is_log))
                && !(*field == Field::Action && self.position(Field::Message).is_some())
            {
                let [one, other] = [one, other].map(|at| self.names[at].clone());
                return Err(Problem::AmbiguousColumn { field: *field, one, other });
            }
        }
        let used = self.candidates.concat();
        let unused = self.unread.iter().map(|at| &*self.names[*at]).filter(|name| !name.is_empty());
        let is_used = |name: &str| used.iter().any(|at| normalized(&self.names[*at]) == name);
        // Collectors add their own `timestamp` or `host` to a record.
        let checked = unused.map(|name| match !self.is_log && is_used(&normalized(name)) {
            true => Err(Problem::DuplicateColumn(name.to_owned())),
            false => Ok(name),
        });
        checked.collect()
    }

    /// Returns the unit in the names of the time columns, as in `start_ms`.
    pub(crate) fn time_unit(&self) -> Result<Option<TimeUnit>, Problem> {
        let first = if self.has_events() { Field::Time } else { Field::Called };
        let [called, returned] = [first, Field::Returned].map(|field| self.name(field));
        match [called, returned].map(|name| words(name).iter().find_map(|word| unit(word))) {
            [Some(one), Some(other)] if one != other => Err(Problem::MixedUnits {
                called: called.to_owned(),
                one,
                returned: returned.to_owned(),
                other,
            }),
            [one, other] => Ok(one.or(other)),
        }
    }
}
