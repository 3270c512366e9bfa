//! Decodes the text and binary protocols of memcached (<https://docs.memcached.org/protocols/>).

use super::frame::{Command, Effect, Frame, Status};
use super::{Decoded, Reader, Sender, Stuck, value};
use std::time::Duration;

/// The first byte of a binary request and of a binary response.
const REQUEST: u8 = 0x80;
const RESPONSE: u8 = 0x81;

const STORES: [&str; 6] = ["set", "add", "replace", "append", "prepend", "cas"];
const OTHERS: [&str; 14] = [
    "get", "gets", "gat", "gats", "delete", "touch", "incr", "decr", "version", "mg", "ms", "md",
    "ma", "mn",
];

/// The binary commands, by their codes from 0.
const COMMANDS: &str = "get set add replace delete incr decr quit flush getq noop version getk \
    getkq append prepend stat setq addq replaceq deleteq incrq decrq quitq flushq appendq prependq \
    verbosity touch gat gatq";

pub(super) fn is_request(bytes: &[u8]) -> bool {
    let word = bytes.split(u8::is_ascii_whitespace).next().unwrap_or_default();
    let is_binary = matches!(bytes, [REQUEST, 0..=0x22, _, _, _, 0, 0, 0, ..]) && bytes.len() >= 24;
    is_binary || STORES.iter().chain(&OTHERS).any(|it| it.as_bytes() == word) && bytes.contains(&13)
}

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    /// Whether the current reply has had a value.
    has_value: bool,
}

impl Session {
    pub(super) fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        if let Some(&(REQUEST | RESPONSE)) = input.0.first() {
            let length = Reader(input.0.get(8..).unwrap_or_default()).int32();
            let message = input.frame(i64::from(length.ok_or(Stuck::Incomplete)?).max(0) + 24)?;
            return Ok(message.render(|it| binary(it, frames)));
        }
        let line = input.line()?;
        let (text, words) = (render(&line, input)?, Vec::from_iter(line.split(' ')));
        frames.extend(if sender == Sender::Client {
            Some(request(&words))
        } else {
            self.reply(words[0])
        });
        Ok(text)
    }

    fn reply(&mut self, word: &str) -> Option<Frame> {
        let status = match word {
            "VALUE" | "STAT" => {
                self.has_value = true;
                return None;
            }
            "END" => Status::done_if(std::mem::take(&mut self.has_value)),
            "NOT_STORED" | "EXISTS" | "NOT_FOUND" | "NS" | "EX" | "NF" | "EN" => Status::Empty,
            _ if word.ends_with("ERROR") => Status::Failed,
            _ => Status::Done,
        };
        Some(status.reply(0))
    }
}

fn command(verb: &str, key: &str, ttl: Option<u64>) -> Command {
    let effect = match verb {
        "version" | "noop" | "mn" | "quit" | "stat" | "stats" => Effect::Chatter,
        _ if verb == "mg" || verb.starts_with("get") => Effect::Read,
        _ => Effect::Change,
    };
    let (lease, is_claim) = (ttl.map(Duration::from_secs), ["add", "cas"].contains(&verb));
    Command { lease, is_claim, ..Command::new(verb, effect).on(key) }
}

fn request(words: &[&str]) -> Frame {
    let ttl = match words {
        ["touch", _, ttl, ..] => ttl.parse().ok(),
        [verb, _, _, ttl, ..] if STORES.contains(verb) => ttl.parse().ok(),
        _ => None,
    };
    let command = command(words[0], words.get(1).unwrap_or(&""), ttl);
    if words.ends_with(&["noreply"]) { command.notice() } else { command.request(0) }
}

/// Renders a line of the text protocol, and consumes the data that follows it.
fn render(line: &str, input: &mut Reader<'_>) -> Decoded {
    let mut data = |length| input.block(length).map(value);
    Ok(match line.split(' ').collect::<Vec<_>>()[..] {
        [command, key, _flags, ttl, length, ref rest @ ..] if STORES.contains(&command) => {
            format!("{command} {key} \"{}\" ttl={ttl} {}", data(length)?, rest.join(" "))
        }
        ["touch", key, ttl, ref rest @ ..] => format!("touch {key} ttl={ttl} {}", rest.join(" ")),
        ["VALUE", key, _flags, length, ref rest @ ..] => {
            format!("VALUE {key} \"{}\" {}", data(length)?, rest.join(" "))
        }
        ["ms", _, length, ..] | ["VA", length, ..] => format!("{line} \"{}\"", data(length)?),
        _ => line.to_owned(),
    }
    .trim_end()
    .to_owned())
}

fn binary(mut body: Reader<'_>, frames: &mut Vec<Frame>) -> Option<String> {
    let (magic, code, key_length) = (body.byte()?, body.byte()?, body.int16()?);
    let (extras, _type, status) = (body.byte()?, body.byte()?, body.int16()?);
    let (_length_and_id, version) = (body.take(8)?, body.int64()?);
    let (extras, key) = (body.take(extras.into())?, body.take(key_length as usize)?);
    let mut words = vec![match (magic, status) {
        (REQUEST, _) => COMMANDS.split(' ').nth(code.into())?.to_owned(),
        (_, 0) => "OK".to_owned(),
        _ => "(error)".to_owned(),
    }];
    words.extend((!key.is_empty()).then(|| value(key)));
    words.extend((!body.0.is_empty()).then(|| format!("\"{}\"", value(body.0))));
    // The extras of a request end with its expiry.
    let ttl = extras.last_chunk().filter(|_| magic == REQUEST);
    words.extend(ttl.map(|it| format!("ttl={}", u32::from_be_bytes(*it))));
    // A quiet command gets no reply, so each code has its own channel.
    frames.push(match magic {
        REQUEST => command(&words[0], &value(key), ttl.map(|it| u32::from_be_bytes(*it).into()))
            .request(code.into()),
        _ => Status::done_if(status == 0).reply(code.into()),
    });
    words.extend((version != 0).then(|| format!("cas={version}")));
    Some(words.join(" "))
}
