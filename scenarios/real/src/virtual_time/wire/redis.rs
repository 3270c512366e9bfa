//! Decodes RESP2 and RESP3 (<https://redis.io/docs/latest/develop/reference/protocol-spec/>).

use super::frame::{Call, Command, Effect, Fields, Frame, Status};
use super::{Decoded, Reader, Sender, Stuck};
use std::collections::{BTreeMap, VecDeque};

/// The quotation marks around a script. Lua uses all the ASCII ones.
pub(super) const OPEN_SCRIPT: char = '\u{201c}';
pub(super) const CLOSE_SCRIPT: char = '\u{201d}';

/// The text of a reply that has no value.
pub(crate) const NIL: &str = "(nil)";

/// Values nested deeper than this are not decoded.
const MAX_DEPTH: usize = 8;

/// The scripts that clients have sent, by their hashes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scripts(BTreeMap<String, String>);

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    /// For each open request, whether it leaves the connection in a transaction.
    awaited: VecDeque<bool>,
    is_in_transaction: bool,
    has_subscribed: bool,
}

impl Session {
    pub(super) fn next(
        &mut self,
        sender: Sender,
        input: &mut Reader<'_>,
        scripts: &mut Scripts,
        frames: &mut Vec<Frame>,
    ) -> Decoded {
        if sender == Sender::Server {
            let (start, mut fields) = (*input, Fields::default());
            let text = value(input, 0, &mut |it| fields.push(fields.0.len(), it))?;
            frames.push(self.reply(start, fields));
            return Ok(text);
        }
        let mut words = match input.0.starts_with(b"*") {
            true => {
                let count: usize = input.line()?[1..].parse().map_err(|_| Stuck::Malformed)?;
                (0..count).map(|_| value(input, 1, &mut |_| ())).collect::<Result<Vec<_>, _>>()?
            }
            false => input.line()?.split(' ').map(str::to_owned).collect(),
        };
        let command = words.first().map(|it| it.to_ascii_uppercase()).unwrap_or_default();
        let is_load =
            command == "SCRIPT" && words.get(1).is_some_and(|it| it.eq_ignore_ascii_case("LOAD"));
        let (mut sent, mut source) = (words.clone(), None);
        if words.len() > 2 && (command == "EVAL" || is_load) {
            let place = 1 + usize::from(is_load);
            let script = &mut words[place];
            // The hash identifies the script, whether or not the client sends its source.
            sent[place] = sha1_smol::Sha1::from(&*script).digest().to_string();
            *script = format!("{OPEN_SCRIPT}{}{CLOSE_SCRIPT}", script.trim());
            scripts.0.insert(sent[place].clone(), script.clone());
            source = Some(script.clone());
        } else if command == "EVALSHA" {
            source = words.get(1).and_then(|hash| scripts.0.get(hash)).cloned();
            words.extend(source.clone());
        }
        frames.push(self.request(&command, Call::Redis(sent, source)));
        Ok(words.join(" "))
    }

    fn request(&mut self, command: &str, call: Call) -> Frame {
        // The confirmations of a subscription arrive like its messages.
        if command.ends_with("SUBSCRIBE") {
            self.has_subscribed = true;
            return Frame::Notice(call);
        }
        match command {
            "MULTI" => self.is_in_transaction = true,
            "EXEC" | "DISCARD" => self.is_in_transaction = false,
            _ => {}
        }
        self.awaited.push_back(self.is_in_transaction);
        Frame::Request { channel: 0, call }
    }

    fn reply(&mut self, reply: Reader<'_>, fields: Fields) -> Frame {
        let mut items = reply;
        let kind = items.byte();
        if kind == Some(b'>') || kind == Some(b'*') && self.has_subscribed {
            let _count = items.line();
            let [name, channel] =
                [(); 2].map(|()| value(&mut items, 1, &mut |_| ()).unwrap_or_default());
            if name.ends_with("message") {
                return Command::new("message", Effect::Read).on(channel).notice();
            } else if kind == Some(b'>') || name.ends_with("subscribe") {
                return Command::new(&name, Effect::Chatter).notice();
            }
        }
        let status = match kind {
            Some(b'-' | b'!') => Status::Failed,
            _ => Status::done_if(!is_empty(&mut { reply })),
        };
        let is_in_transaction = self.awaited.pop_front().unwrap_or_default();
        Frame::Reply { channel: 0, status, is_in_transaction, fields }
    }
}

/// Whether a valid value is nil, zero, false, or a list of those.
fn is_empty(input: &mut Reader<'_>) -> bool {
    match (input.byte(), input.until(b"\r\n").unwrap_or_default()) {
        (Some(b'_'), _) | (Some(b'$' | b'*'), b"-1") | (Some(b':'), b"0") | (Some(b'#'), b"f") => {
            true
        }
        (Some(b'*' | b'~' | b'%'), count) => {
            (0..super::value(count).parse().unwrap_or(0_u32)).all(|_| is_empty(input))
        }
        _ => false,
    }
}

/// Consumes and renders one value. `visit` gets each of its strings and numbers.
fn value(input: &mut Reader<'_>, depth: usize, visit: &mut dyn FnMut(&str)) -> Decoded {
    let kind = input.byte().ok_or(Stuck::Incomplete)?;
    if !b"+:,(#-_$=!*~>%|".contains(&kind) {
        return Err(Stuck::Malformed);
    }
    let line = input.line()?;
    match kind {
        b'-' => Ok(format!("(error) {line}")),
        b'_' => Ok(NIL.to_owned()),
        b'$' | b'*' if line == "-1" => Ok(NIL.to_owned()),
        b'!' => input.block(&line).map(|text| format!("(error) {}", super::value(text))),
        b'$' | b'=' => input.block(&line).map(super::value).inspect(|it| visit(it)),
        b'*' | b'~' | b'>' | b'%' | b'|' => {
            let count = line.parse::<u32>().ok().filter(|_| depth < MAX_DEPTH);
            let count =
                u64::from(count.ok_or(Stuck::Malformed)?) << u8::from(b"%|".contains(&kind));
            let items = (0..count).map(|_| value(input, depth + 1, visit));
            let items = items.collect::<Result<Vec<_>, _>>()?.join(" ");
            // Attributes only annotate the value that follows them.
            if kind == b'|' { value(input, depth + 1, visit) } else { Ok(format!("[{items}]")) }
        }
        _ => {
            visit(&line);
            Ok(line)
        }
    }
}
