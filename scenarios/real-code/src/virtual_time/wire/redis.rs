//! Decodes RESP2 and RESP3 (<https://redis.io/docs/latest/develop/reference/protocol-spec/>).

use super::{Decoded, Reader, Sender, Stuck};
use std::collections::BTreeMap;

/// The quotation marks around a script. Lua uses all the ASCII ones.
pub(super) const OPEN_SCRIPT: char = '\u{201c}';
pub(super) const CLOSE_SCRIPT: char = '\u{201d}';

/// Values nested deeper than this are not decoded.
const MAX_DEPTH: usize = 8;

/// The scripts that clients have sent, by their hashes.
#[derive(Clone, Debug, Default)]
pub(in super::super) struct Scripts(BTreeMap<String, String>);

pub(super) fn next(sender: Sender, input: &mut Reader<'_>, scripts: &mut Scripts) -> Decoded {
    if sender == Sender::Server || !input.0.starts_with(b"*") {
        return value(input, 0);
    }
    let count: usize = input.line()?[1..].parse().map_err(|_| Stuck::Malformed)?;
    let mut words = (0..count).map(|_| value(input, 1)).collect::<Result<Vec<_>, _>>()?;
    let is = |place: usize, name| words.get(place).is_some_and(|it| it.eq_ignore_ascii_case(name));
    if count > 2 && (is(0, "EVAL") || is(0, "SCRIPT") && is(1, "LOAD")) {
        let place = if is(0, "EVAL") { 1 } else { 2 };
        let script = &mut words[place];
        let hash = sha1_smol::Sha1::from(&*script).digest().to_string();
        *script = format!("{OPEN_SCRIPT}{}{CLOSE_SCRIPT}", script.trim());
        scripts.0.insert(hash, script.clone());
    } else if is(0, "EVALSHA") {
        words.extend(words.get(1).and_then(|hash| scripts.0.get(hash)).cloned());
    }
    Ok(words.join(" "))
}

/// Consumes and renders one value.
fn value(input: &mut Reader<'_>, depth: usize) -> Decoded {
    let kind = input.byte().ok_or(Stuck::Incomplete)?;
    if !b"+:,(#-_$=!*~>%|".contains(&kind) {
        return Err(Stuck::Malformed);
    }
    let line = input.line()?;
    match kind {
        b'-' => Ok(format!("(error) {line}")),
        b'_' => Ok("(nil)".to_owned()),
        b'$' | b'*' if line == "-1" => Ok("(nil)".to_owned()),
        b'!' => input.block(&line).map(|text| format!("(error) {}", super::value(text))),
        b'$' | b'=' => input.block(&line).map(super::value),
        b'*' | b'~' | b'>' | b'%' | b'|' => {
            let count = line.parse::<u32>().ok().filter(|_| depth < MAX_DEPTH);
            let count =
                u64::from(count.ok_or(Stuck::Malformed)?) << u8::from(b"%|".contains(&kind));
            let items = (0..count).map(|_| value(input, depth + 1));
            let items = items.collect::<Result<Vec<_>, _>>()?.join(" ");
            // Attributes only annotate the value that follows them.
            if kind == b'|' { value(input, depth + 1) } else { Ok(format!("[{items}]")) }
        }
        _ => Ok(line),
    }
}
