//! The name of a case, which replay commands and reports contain.
//!
//! ```text
//! compare-ROW-LOAD-WATCH-SERVERS[-continues][-slowwrites][-connections][-defaults]
//!     [-late-TIME][-until-TIME][-STEP]...[-fenced]
//! STEP = ACTION-NODES[-to-PEERS]-SIZE[-EVENT-NTH]-AFTER
//! ```
//!
//! `LOAD` is the seven numbers of a [`Load`]. `SERVERS` is 0 for the lock's default.

use super::case::{Case, Load};
use super::step::{Action, Group, Moment, Shape, Step};
use super::{FENCED, PREFIX, Question};
use locklab_contract::contract::Trigger;
use locklab_contract::id::ServerId;
use locklab_contract::text::percent::Percent;
use std::iter::{self, Peekable};
use std::ops::RangeInclusive;
use std::str::Split;

/// The times in a name. Their sums and products cannot overflow.
const TIME: RangeInclusive<u64> = 0..=1 << 42;
const COUNT: RangeInclusive<u64> = 1..=100;

const CONTINUES: &str = "continues";
const SLOW_WRITES: &str = "slowwrites";
const CONNECTIONS: &str = "connections";
const OWN_TIMEOUTS: &str = "defaults";
const LATE: &str = "late";
const UNTIL: &str = "until";

const ACTIONS: [(Action, &str); 15] = [
    (Action::Pause, "pause"),
    (Action::Restart, "restart"),
    (Action::Reboot, "reboot"),
    (Action::Exit, "exit"),
    (Action::Vanish, "vanish"),
    (Action::Wipe, "wipe"),
    (Action::Cut, "cut"),
    (Action::Mute, "mute"),
    (Action::Lag, "lag"),
    (Action::Delay, "delay"),
    (Action::Ahead, "ahead"),
    (Action::Back, "back"),
    (Action::Fast, "fast"),
    (Action::Slow, "slow"),
    (Action::Drift, "drift"),
];

const ROLES: [(Group, &str); 9] = [
    (Group::Holder, "holder"),
    (Group::Rivals, "rivals"),
    (Group::Storage, "storage"),
    (Group::Servers, "servers"),
    (Group::Leader, "leader"),
    (Group::Followers, "followers"),
    (Group::Spare, "spare"),
    (Group::Quorum, "quorum"),
    (Group::Subject, "subject"),
];

impl Case {
    /// Returns the name of its scenario.
    pub fn name(&self) -> String {
        let Load { jobs, idle_ms, job_ms, rivals, rival_idle_ms, jitter_ms, rival_job_ms, .. } =
            self.load;
        let load = [jobs, idle_ms, job_ms, rivals, rival_idle_ms, jitter_ms, rival_job_ms];
        let numbers = load.into_iter().chain([self.watch_ms, self.servers.unwrap_or(0) as u64]);
        let mut words = Vec::from_iter(numbers.map(|number| number.to_string()));
        words.extend(self.load.continues.then(|| CONTINUES.to_owned()));
        words.extend(self.has_slow_writes.then(|| SLOW_WRITES.to_owned()));
        words.extend(self.is_on_connections.then(|| CONNECTIONS.to_owned()));
        words.extend(self.has_own_timeouts.then(|| OWN_TIMEOUTS.to_owned()));
        words.extend(self.load.late_ms.map(|time| format!("{LATE}-{time}")));
        words.extend(self.until_ms.map(|time| format!("{UNTIL}-{time}")));
        for Step { shape, moment, size } in &self.steps {
            words.push(word_of(&ACTIONS, shape.action));
            words.extend(shape.nodes.iter().map(group_word));
            words.extend((!shape.peers.is_empty()).then(|| "to".to_owned()));
            words.extend(shape.peers.iter().map(group_word));
            words.push(size.to_string());
            words.extend(moment.event.map(|(event, nth)| format!("{}-{nth}", event_word(event))));
            words.push(moment.after_ms.to_string());
        }
        let suffix = if self.is_fenced { FENCED } else { "" };
        format!("{PREFIX}{}-{}{suffix}", self.question.name(), words.join("-"))
    }

    /// Returns the case with this name, if it is the name of one.
    pub fn named(name: &str) -> Option<Self> {
        let unfenced = name.strip_suffix(FENCED);
        let (question, rest) = Question::split(unfenced.unwrap_or(name))?;
        let mut words = Words(rest.split('-').peekable());
        let mut load = Load {
            continues: false,
            jobs: words.number(COUNT)?,
            idle_ms: words.number(TIME)?,
            job_ms: words.number(TIME)?,
            rivals: words.number(COUNT)?,
            rival_idle_ms: words.number(TIME)?,
            jitter_ms: words.number(TIME)?,
            rival_job_ms: words.number(TIME)?,
            late_ms: None,
        };
        let watch_ms = words.number(TIME)?;
        let servers = Some(words.number(0..=*COUNT.end())? as usize).filter(|count| *count > 0);
        load.continues = words.skip(CONTINUES);
        let has_slow_writes = words.skip(SLOW_WRITES);
        let is_on_connections = words.skip(CONNECTIONS);
        let has_own_timeouts = words.skip(OWN_TIMEOUTS);
        load.late_ms = words.time_after(LATE);
        let until_ms = words.time_after(UNTIL);
        let is_fenced = unfenced.is_some();
        let steps = iter::from_fn(|| words.step()).collect();
        let case = Self {
            question,
            load,
            steps,
            watch_ms,
            servers,
            has_slow_writes,
            is_on_connections,
            has_own_timeouts,
            until_ms,
            is_fenced,
        };
        (case.name() == name).then_some(case)
    }
}

fn word_of<T: PartialEq>(table: &[(T, &str)], value: T) -> String {
    table.iter().find(|(known, _)| *known == value).expect("every value has a word").1.to_owned()
}

fn value_of<T: Copy>(table: &[(T, &str)], word: &str) -> Option<T> {
    table.iter().find(|(_, known)| *known == word).map(|(value, _)| *value)
}

fn group_word(group: &Group) -> String {
    match group {
        Group::Server(id) => format!("s{}", id.0),
        role => word_of(&ROLES, *role),
    }
}

fn event_word(event: Trigger) -> String {
    event.name().replace('-', "")
}

/// The words of a name that have not been read yet.
struct Words<'a>(Peekable<Split<'a, char>>);

impl Words<'_> {
    /// Reads the next word if it has a value.
    fn read<T>(&mut self, parse: impl Fn(&str) -> Option<T>) -> Option<T> {
        let value = parse(self.0.peek()?)?;
        self.0.next();
        Some(value)
    }

    /// Reads this word, and returns true if it was next.
    fn skip(&mut self, word: &str) -> bool {
        self.0.next_if(|next| *next == word).is_some()
    }

    fn number(&mut self, range: RangeInclusive<u64>) -> Option<u64> {
        self.read(|word| word.parse().ok().filter(|number| range.contains(number)))
    }

    fn time_after(&mut self, word: &str) -> Option<u64> {
        self.skip(word).then(|| self.number(TIME))?
    }

    fn groups(&mut self) -> Vec<Group> {
        let server = |word: &str| {
            let number = word.strip_prefix('s')?.parse().ok().filter(|it| COUNT.contains(it))?;
            Some(Group::Server(ServerId(number as u32)))
        };
        iter::from_fn(|| self.read(|word| value_of(&ROLES, word).or(server(word)))).collect()
    }

    fn step(&mut self) -> Option<Step> {
        let action = self.read(|word| value_of(&ACTIONS, word))?;
        let nodes = self.groups();
        self.skip("to");
        let peers = self.groups();
        let size = self.number(if action.is_rate() { 0..=Percent::ALL.ppm() } else { TIME })?;
        let event = self.read(|word| Trigger::ALL.into_iter().find(|it| event_word(*it) == word));
        let event = event.and_then(|event| Some((event, self.number(COUNT)? as u32)));
        let moment = Moment { event, after_ms: self.number(TIME)? };
        Some(Step { shape: Shape { action, nodes, peers }, moment, size })
    }
}
