//! Counts the requests of an `[[endpoint]]` by a key, for `at_most_once` and `at_least_once`.

use super::config::Variable;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;

/// The requests of an endpoint, and what identifies each.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Requests {
    pub(crate) endpoint: String,
    pub(crate) key: Key,
    /// Only the requests whose path begins with this count.
    #[serde(default)]
    pub(crate) path: String,
}

#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Table")]
pub(crate) struct AtLeastOnce {
    pub(crate) requests: Requests,
    pub(crate) expected: Expected,
}

/// The values of a key that must occur.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
pub(crate) enum Expected {
    Listed(Vec<Variable>),
    /// A line for the shell that prints one value on each line.
    Printed(String),
}

/// A part of a request, such as `body.order.id`.
#[derive(Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Key(pub(crate) String);

/// A request as the endpoint has recorded it.
#[derive(Clone, Default, Deserialize)]
pub(crate) struct Logged {
    pub(crate) method: String,
    pub(crate) path: String,
    headers: BTreeMap<String, String>,
    pub(crate) body: String,
    /// How many later requests differ from it at most in their headers.
    #[serde(skip)]
    pub(crate) later_twins: usize,
}

/// Requests by the value of their key, in order.
pub(crate) type Groups = BTreeMap<String, Vec<Logged>>;

impl TryFrom<toml::Table> for AtLeastOnce {
    type Error = String;

    fn try_from(mut table: toml::Table) -> Result<Self, String> {
        let expected = table.remove("for").and_then(|it| it.try_into().ok());
        let expected = expected.filter(|it| !matches!(it, Expected::Listed(all) if all.is_empty()));
        let why =
            "`at_least_once` needs `for`: a list of values, or a command line that prints them";
        let requests = table.try_into().map_err(|why: toml::de::Error| why.message().to_owned())?;
        Ok(Self { requests, expected: expected.ok_or(why)? })
    }
}

impl TryFrom<String> for Key {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        match text.split_once('.') {
            None if text == "body" || text == "path" => Ok(Self(text)),
            Some(("body" | "query" | "header", name)) if !name.is_empty() => Ok(Self(text)),
            _ => Err("a key is `path`, `body`, `body.FIELD`, `query.NAME` or `header.NAME`"),
        }
    }
}

impl Key {
    fn of(&self, Logged { path, headers, body, .. }: &Logged) -> Option<String> {
        let field = |form: &str, name: &str| {
            form_urlencoded::parse(form.as_bytes())
                .find(|(own, _)| own == name)
                .map(|(_, value)| value.into_owned())
        };
        match self.0.split_once('.') {
            None => Some(if self.0 == "path" { path } else { body }.clone()),
            Some(("header", name)) => headers.get(&name.to_lowercase()).cloned(),
            Some(("query", name)) => field(path.split_once('?')?.1, name),
            Some((_, name)) => match serde_json::from_str::<Value>(body) {
                Ok(json) => {
                    let value = json.pointer(&format!("/{}", name.replace('.', "/")))?;
                    Some(value.as_str().map_or_else(|| value.to_string(), str::to_owned))
                }
                Err(_) => field(body, name),
            },
        }
    }
}

/// Why the requests to an endpoint cannot be counted.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LogError {
    #[error("the log of {endpoint} is unreadable: {why}")]
    Log { endpoint: String, why: serde_json::Error },
    #[error("a request for {path} has no `{key}`; correct `key`, or exclude it with `path`")]
    NoKey { path: String, key: String },
}

impl Requests {
    /// Reads the endpoint's log.
    pub(crate) fn group(&self, log: &str) -> Result<Groups, LogError> {
        let Self { endpoint, key, path } = self;
        let mut log: Vec<Logged> = serde_json::from_str(log)
            .map_err(|why| LogError::Log { endpoint: endpoint.clone(), why })?;
        let (mut twins, mut groups) = (BTreeMap::<_, usize>::new(), Groups::new());
        for it in log.iter_mut().rev() {
            let count = twins.entry((&it.method, &it.path, &it.body)).or_default();
            it.later_twins = std::mem::replace(count, *count + 1);
        }
        for request in log.into_iter().filter(|request| request.path.starts_with(path)) {
            let lacks = || LogError::NoKey { path: request.path.clone(), key: key.0.clone() };
            groups.entry(key.of(&request).ok_or_else(lacks)?).or_default().push(request);
        }
        Ok(groups)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_names_any_part_of_a_request() {
        let value = |key: &str, body: &str| {
            let headers = BTreeMap::from([("x-id".to_owned(), "h".to_owned())]);
            Key(key.to_owned()).of(&Logged {
                path: "/a?id=q".to_owned(),
                headers,
                body: body.to_owned(),
                ..Logged::default()
            })
        };
        assert_eq!(value("body.order.id", r#"{"order": {"id": 7}}"#).unwrap(), "7");
        assert_eq!(value("body.to", "n=1&to=a%40b").unwrap(), "a@b");
        assert_eq!(
            ["header.X-Id", "query.id", "path", "body"].map(|key| value(key, "b").unwrap()),
            ["h", "q", "/a?id=q", "b"]
        );
        assert_eq!(value("body.id", "{}"), None);
    }
}
