//! Placeholders such as `{port}` and `{2.dir}` in the commands and files of a
//! [recipe](super::recipe).

/// A placeholder whose value depends on the environment. Processes are identified by slot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Placeholder<'a> {
    /// A port of a process, by name. The main port has an empty name.
    Port(usize, &'a str),
    /// The address of a process.
    Host(usize),
    /// The directory of a process.
    Directory(usize),
    /// The port through which the first process reaches the second.
    Link(usize, usize),
}

/// A placeholder, with its braces, that has no value.
#[derive(Debug, thiserror::Error)]
#[error("`{0}` stands for nothing")]
pub(super) struct UnknownPlaceholder(String);

/// Looks up the value of a placeholder.
pub(super) type Resolve<'a> = dyn FnMut(Placeholder<'_>) -> Option<String> + 'a;

/// Fills in a text of the process in `slot`, one of `count` processes. Braces that do not look
/// like a placeholder are kept.
pub(super) fn fill(
    text: &str,
    slot: usize,
    count: usize,
    resolve: &mut Resolve<'_>,
) -> Result<String, UnknownPlaceholder> {
    substitute(text, &mut |name| value(name, slot, count, resolve))
}

/// The template that gives exactly this text.
pub(super) fn literal(text: &str) -> String {
    text.replace('{', "{brace}")
}

/// Returns the first placeholder that is invalid in a recipe of `count` processes.
pub(super) fn first_invalid(text: &str, count: usize) -> Option<String> {
    fill(text, 0, count, &mut |_| Some(String::new())).err().map(|unknown| unknown.0)
}

fn value(name: &str, slot: usize, count: usize, resolve: &mut Resolve<'_>) -> Option<String> {
    let slot_of =
        |number: &str| number.parse::<usize>().ok()?.checked_sub(1).filter(|it| *it < count);
    match name.split_once('.').unwrap_or((name, "")) {
        ("port", port) => resolve(Placeholder::Port(slot, port)),
        ("host", "") => resolve(Placeholder::Host(slot)),
        ("dir", "") => resolve(Placeholder::Directory(slot)),
        ("brace", "") => Some("{".to_owned()),
        ("number", "") => Some((slot + 1).to_string()),
        ("link", number) => resolve(Placeholder::Link(slot, slot_of(number)?)),
        (number, rest) => value(rest, slot_of(number)?, count, resolve),
    }
}

/// Replaces each `{name}` with its value. An error is the first one that has none.
fn substitute(
    text: &str,
    value: &mut dyn FnMut(&str) -> Option<String>,
) -> Result<String, UnknownPlaceholder> {
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '.')
    };
    let (mut done, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once('{') {
        done += before;
        match after.split_once('}').filter(|(name, _)| is_name(name)) {
            Some((name, after)) => {
                done += &value(name).ok_or_else(|| UnknownPlaceholder(format!("{{{name}}}")))?;
                rest = after;
            }
            None => {
                done.push('{');
                rest = after;
            }
        }
    }
    Ok(done + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fills_placeholders_and_keeps_other_braces() {
        let filled = |text| fill(text, 0, 2, &mut |it| Some(format!("{it:?}")));
        assert_eq!(filled("{number} {port.peer}").unwrap(), "1 Port(0, \"peer\")");
        assert_eq!(filled("{2.dir} {2.link.1}").unwrap(), "Directory(1) Link(1, 0)");
        assert_eq!(filled("{ \"a\": {} }").unwrap(), "{ \"a\": {} }");
        assert_eq!(filled("{prot}").unwrap_err().to_string(), "`{prot}` stands for nothing");
        assert_eq!(first_invalid("{2.port} {3.port}", 2).unwrap(), "{3.port}");
        assert_eq!(first_invalid("{link.0}", 2).unwrap(), "{link.0}");
    }
}
