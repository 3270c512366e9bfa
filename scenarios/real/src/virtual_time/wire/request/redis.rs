//! Interprets the commands of Redis, with its own table of them.

use super::durations::{self, MILLISECOND, SECOND};
use super::{EmptyReply, Request};
use crate::virtual_time::wire::frame::Effect;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

/// The effect of each command, and the positions of its keys.
static COMMANDS: LazyLock<BTreeMap<&str, (Effect, &str)>> = LazyLock::new(|| {
    let row = |line: &'static str| {
        let mut words = line.split(' ');
        let (name, effect, keys) = (words.next()?, words.next()?, words.next()?);
        let effects =
            [("change", Effect::Change), ("read", Effect::Read), ("chatter", Effect::Chatter)];
        Some((name, (effects.iter().find(|it| it.0 == effect)?.1, keys)))
    };
    include_str!("redis_commands.txt").lines().filter_map(row).collect()
});

const CUMULATIVE: [&str; 9] =
    ["incr", "incrby", "decr", "decrby", "hincrby", "lpush", "rpush", "xadd", "append"];

pub(super) fn is_known(verb: &str) -> bool {
    COMMANDS.contains_key(&*verb.to_ascii_lowercase())
}

/// The positions of a command's keys. Those of a module's command are unknown, and its first argument is the usual one.
fn key_positions(rule: &str, words: &[String]) -> Vec<usize> {
    let numbers = Vec::from_iter(
        rule.trim_start_matches('n').split(':').filter_map(|it| it.parse::<isize>().ok()),
    );
    let positions = match numbers[..] {
        [first, last, step] => {
            let last =
                if last < 0 { words.len().saturating_add_signed(last) } else { last as usize };
            (first as usize..last + 1).step_by(step as usize)
        }
        [place] => {
            let count =
                words.get(place as usize).and_then(|it| it.parse::<u16>().ok()).unwrap_or(0);
            (place as usize + 1..place as usize + 1 + usize::from(count)).step_by(1)
        }
        _ => {
            let streams =
                words.iter().position(|it| rule == "streams" && it.eq_ignore_ascii_case("streams"));
            streams.map_or(0..0, |at| at + 1..at + 1 + (words.len() - at - 1) / 2).step_by(1)
        }
    };
    positions.filter(|it| *it < words.len()).collect()
}

pub(super) fn request(words: &[String], script: Option<&str>, now: Duration) -> Request {
    let name = words.first().map(|it| it.to_ascii_lowercase()).unwrap_or_default();
    let (effect, rule) = COMMANDS.get(&*name).copied().unwrap_or((Effect::Change, "1:1:1"));
    let is_script = name.starts_with("eval") || name.starts_with("fcall");
    let mut request = Request::new(
        &if is_script { "EVAL".to_owned() } else { name.to_ascii_uppercase() },
        effect,
    );
    let keys = key_positions(rule, words);
    for (position, word) in words.iter().enumerate().skip(1) {
        match position {
            _ if keys.contains(&position) => request.add_resource(word.clone()),
            1 if is_script => request.program.clone_from(word),
            2 if is_script => {}
            _ => request.values.push(word.clone()),
        }
    }
    let option = |name: &str| request.values.iter().rposition(|it| it.eq_ignore_ascii_case(name));
    let after = |name| request.values.get(option(name)? + 1);
    let (stated, unit) = match &*name {
        "expire" | "setex" => (request.values.first(), SECOND),
        "pexpire" | "psetex" => (request.values.first(), MILLISECOND),
        "set" | "getex" if option("px").is_some() => (after("px"), MILLISECOND),
        "set" | "getex" => (after("ex"), SECOND),
        _ => (None, SECOND),
    };
    let numbers = match script.and_then(expiry_unit) {
        Some(unit) => Vec::from_iter(request.values.iter().map(|it| (it, unit))),
        None => Vec::from_iter(stated.map(|it| (it, unit))),
    };
    let lengths = numbers
        .into_iter()
        .filter_map(|(it, unit)| durations::lease(it.parse::<f64>().ok()? * unit));
    let leases = lengths
        .chain(request.values.iter().filter_map(|it| durations::deadline(it, now)))
        .collect();
    let takes = name.contains("pop") || name.ends_with("move") || name == "xreadgroup";
    let is_claim = takes || name.ends_with("setnx") || name == "set" && option("nx").is_some();
    if name == "scan" {
        request.add_resource(after("match").map_or("*".to_owned(), String::clone));
    }
    let empty_reply = match (is_script, is_claim) {
        (true, _) => EmptyReply::Unknown,
        (_, true) => EmptyReply::Unchanged,
        _ => EmptyReply::Changed,
    };
    let (is_cumulative, is_commit) = (CUMULATIVE.contains(&&*name), name == "exec");
    Request { leases, is_claim, empty_reply, is_cumulative, is_commit, ..request }
}

/// The unit in which a script sets an expiry, if it sets one. Any of its numbers may then be that expiry.
fn expiry_unit(script: &str) -> Option<f64> {
    let names = |all: [&str; 3]| {
        script.split(['\'', '"']).any(|word| all.iter().any(|it| word.eq_ignore_ascii_case(it)))
    };
    let milliseconds = names(["pexpire", "psetex", "px"]).then_some(MILLISECOND);
    milliseconds.or_else(|| names(["expire", "setex", "ex"]).then_some(SECOND))
}
