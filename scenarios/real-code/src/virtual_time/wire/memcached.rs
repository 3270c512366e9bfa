//! Decodes the text and binary protocols of memcached (<https://docs.memcached.org/protocols/>).

use super::{Decoded, Reader, Stuck, value};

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

pub(super) fn next(input: &mut Reader<'_>) -> Decoded {
    if let Some(&(REQUEST | RESPONSE)) = input.0.first() {
        let length = Reader(input.0.get(8..).unwrap_or_default()).int32();
        return Ok(input
            .frame(i64::from(length.ok_or(Stuck::Incomplete)?).max(0) + 24)?
            .render(binary));
    }
    let line = input.line()?;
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
        _ => line.clone(),
    }
    .trim_end()
    .to_owned())
}

fn binary(mut body: Reader<'_>) -> Option<String> {
    let (magic, command, key_length) = (body.byte()?, body.byte()?, body.int16()?);
    let (extras, _type, status) = (body.byte()?, body.byte()?, body.int16()?);
    let (_length_and_id, version) = (body.take(8)?, body.int64()?);
    let (extras, key) = (body.take(extras.into())?, body.take(key_length as usize)?);
    let mut words = vec![match (magic, status) {
        (REQUEST, _) => COMMANDS.split(' ').nth(command.into())?.to_owned(),
        (_, 0) => "OK".to_owned(),
        _ => "(error)".to_owned(),
    }];
    words.extend((!key.is_empty()).then(|| value(key)));
    words.extend((!body.0.is_empty()).then(|| format!("\"{}\"", value(body.0))));
    // The extras of a request end with its expiry.
    let ttl = extras.last_chunk().filter(|_| magic == REQUEST);
    words.extend(ttl.map(|it| format!("ttl={}", u32::from_be_bytes(*it))));
    words.extend((version != 0).then(|| format!("cas={version}")));
    Some(words.join(" "))
}
