//! Decodes the NATS client protocol (<https://docs.nats.io/reference/reference-protocols/nats-protocol>).
//!
//! Sizes, subscription ids and the subjects of replies are omitted.

use super::frame::{Command, Effect, Frame};
use super::{Decoded, Reader, value};

pub(super) fn next(input: &mut Reader<'_>, frames: &mut Vec<Frame>) -> Decoded {
    let line = input.line()?;
    Ok(match line.split_whitespace().collect::<Vec<_>>()[..] {
        [command @ ("INFO" | "CONNECT"), ..] => command.to_owned(),
        [command @ ("PUB" | "HPUB" | "MSG" | "HMSG"), subject, .., length] => {
            let data = value(input.block(length)?);
            let data = data.strip_prefix("NATS/1.0").unwrap_or(&data);
            let subject = if subject.starts_with("_INBOX.") { "(reply)" } else { subject };
            let verb = command.trim_start_matches('H');
            let effect = if verb == "PUB" { Effect::Change } else { Effect::Read };
            frames.push(Command::new(verb, effect).on(subject).notice());
            format!("{verb} {subject} {data}")
        }
        _ => line.clone(),
    })
}
