//! Decodes MongoDB's wire protocol
//! (<https://www.mongodb.com/docs/manual/reference/mongodb-wire-protocol/>) and BSON
//! (<https://bsonspec.org/spec.html>).

use super::frame::{Command, Effect, Frame, Status};
use super::{Decoded, Reader, Sender, Stuck, timestamp, value};

const REPLY: u64 = 1;
const QUERY: u64 = 2004;
const MESSAGE: u64 = 2013;

/// Documents nested deeper than this are not decoded.
const MAX_DEPTH: usize = 16;

/// The top-level fields that say nothing about a lock.
const BOOKKEEPING: [&str; 9] = [
    "$clusterTime",
    "$db",
    "client",
    "electionId",
    "lsid",
    "opTime",
    "operationTime",
    "topologyVersion",
    "txnNumber",
];

pub(super) fn is_request(bytes: &[u8]) -> bool {
    let mut input = Reader(bytes);
    let (_length_and_id, answers) = (input.take(8), input.little(4));
    answers == Some(0) && matches!(input.little(4), Some(QUERY | MESSAGE))
}

/// The names and values of all fields of a message, in order. The value of a document is empty.
type Scalars = Vec<(String, String)>;

pub(super) fn next(sender: Sender, input: &mut Reader<'_>, frames: &mut Vec<Frame>) -> Decoded {
    let length = input.little(4).ok_or(Stuck::Incomplete)?;
    let (body, mut scalars) = (input.frame(length as i64 - 4)?, Scalars::new());
    let text = body.render(|it| message(it, &mut scalars));
    let mut header = body;
    let [id, answers] = [(); 2].map(|()| header.little(4).unwrap_or_default());
    frames.push(match sender {
        Sender::Client => command(scalars).request(id),
        Sender::Server => status(&scalars).reply(answers),
    });
    Ok(text)
}

/// The first field names the command and its collection.
fn command(mut fields: Scalars) -> Command {
    let (verb, collection) = if fields.is_empty() { Default::default() } else { fields.remove(0) };
    let effect = match &*verb.to_lowercase() {
        "find" | "aggregate" | "count" | "distinct" | "getmore" | "listindexes"
        | "listcollections" => Effect::Read,
        "hello" | "ismaster" | "ping" | "buildinfo" | "endsessions" | "saslstart"
        | "saslcontinue" => Effect::Chatter,
        _ => Effect::Change,
    };
    let is_claim = verb.eq_ignore_ascii_case("findandmodify");
    Command { fields, is_claim, ..Command::new(&verb, effect).on(collection) }
}

fn status(fields: &Scalars) -> Status {
    let is_zero = |name| fields.iter().any(|it| it.0 == name && it.1 == "0");
    if is_zero("ok") { Status::Failed } else { Status::done_if(!is_zero("n")) }
}

fn message(mut body: Reader<'_>, scalars: &mut Scalars) -> Option<String> {
    let (_ids, kind, flags) = (body.take(8)?, body.little(4)?, body.little(4)?);
    match kind {
        REPLY => _ = body.take(16)?,
        QUERY => _ = (body.string()?, body.take(8)?),
        MESSAGE => return sections(body, flags & 1 == 1, scalars),
        _ => return None,
    }
    document(&mut body, 0, false, scalars)
}

fn sections(mut body: Reader<'_>, has_checksum: bool, scalars: &mut Scalars) -> Option<String> {
    let mut parts = Vec::new();
    while body.0.len() > if has_checksum { 4 } else { 0 } {
        if body.byte()? == 0 {
            let earlier = scalars.len();
            parts.insert(0, document(&mut body, 0, false, scalars)?);
            scalars.rotate_left(earlier);
            continue;
        }
        let mut sequence = sized(&mut body)?;
        parts.push(sequence.string()? + ":");
        while !sequence.0.is_empty() {
            parts.push(document(&mut sequence, 1, false, scalars)?);
        }
    }
    Some(parts.join(" "))
}

/// The rest of something whose length includes the length itself.
fn sized<'a>(input: &mut Reader<'a>) -> Option<Reader<'a>> {
    let length = input.little(4)?.checked_sub(4)?;
    input.take(length as usize).map(Reader)
}

fn document(
    input: &mut Reader<'_>,
    depth: usize,
    is_array: bool,
    scalars: &mut Scalars,
) -> Option<String> {
    let (mut body, mut fields) = (sized(input).filter(|_| depth < MAX_DEPTH)?, Vec::new());
    while let kind @ 1.. = body.byte()? {
        let place = scalars.len();
        let (name, value) = (body.string()?, element(kind, &mut body, depth, scalars)?);
        let scalar = if matches!(kind, 3 | 4) { "" } else { value.trim_matches('"') };
        scalars.insert(place, (name.clone(), scalar.to_owned()));
        if is_array {
            fields.push(value);
        } else if depth > 0 || !BOOKKEEPING.contains(&&*name) {
            fields.push(format!("{name}: {value}"));
        }
    }
    let fields = fields.join(", ");
    Some(if is_array { format!("[{fields}]") } else { format!("{{{fields}}}") })
}

fn element(kind: u8, body: &mut Reader<'_>, depth: usize, scalars: &mut Scalars) -> Option<String> {
    let hex = |bytes: &[u8]| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>();
    Some(match kind {
        1 => f64::from_le_bytes(body.array()?).to_string(),
        2 | 13 | 14 => {
            let length = body.little(4)? as usize;
            format!("\"{}\"", value(body.take(length)?.split_last()?.1))
        }
        3 | 4 => document(body, depth + 1, kind == 4, scalars)?,
        5 => {
            let (length, _subtype) = (body.little(4)? as usize, body.byte()?);
            hex(body.take(length)?)
        }
        6 | 10 | 0x7f | 0xff => "null".to_owned(),
        7 => hex(body.take(12)?),
        8 => (body.byte()? == 1).to_string(),
        9 => timestamp(i64::from_le_bytes(body.array()?).saturating_mul(1000)),
        11 => format!("/{}/{}", body.string()?, body.string()?),
        16 => i32::from_le_bytes(body.array()?).to_string(),
        17 | 18 => i64::from_le_bytes(body.array()?).to_string(),
        19 => hex(body.take(16)?),
        _ => return None,
    })
}
