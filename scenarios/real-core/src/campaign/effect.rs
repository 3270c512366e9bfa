//! What a decoded message does to the data of its server.

pub(crate) mod amqp;

/// The first words of the requests that only manage a connection.
#[rustfmt::skip]
const CHATTER: [&str; 14] = [
    "auth", "begin", "client", "deallocate", "hello", "info", "login", "ping", "quit", "script", "show",
    "startup", "terminate", "encryption",
];

/// The first words of the requests that change no data.
#[rustfmt::skip]
const READS: [&str; 21] = [
    "commit", "exists", "get", "gets", "hget", "hgetall", "keys", "llen", "lrange", "mget", "pttl", "kv/range",
    "rollback", "scan", "sismember", "smembers", "ttl", "watch", "zrangebyscore", "getdata", "getchildren",
];

/// What a request, or the request of a reply, may have done. What is not recognised is a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Effect {
    Change,
    Read,
    Chatter,
}

/// Whether the server has rejected a request.
pub(crate) fn is_error(reply: &str) -> bool {
    let reply = reply.to_lowercase();
    reply.starts_with("(error)") || reply.starts_with("error ")
}

/// `reply` is empty for the request itself.
pub(crate) fn effect(request: &str, reply: &str) -> Effect {
    if let Some(effect) = amqp::effect(request, reply) {
        return effect;
    }
    let (request, reply) = (request.to_lowercase(), reply.to_lowercase());
    let words = Vec::from_iter(request.split([' ', ';']).filter(|it| !["", "--"].contains(it)));
    let first = words.first().copied().unwrap_or_default();
    let is_setting = first == "set" && words.get(2).is_some_and(|it| ["=", "to"].contains(it));
    let is_query = first == "select" || reply.starts_with("select ") || reply.contains("; select ");
    // A function may change anything, unless it is one of the database's own.
    let from = words.iter().position(|it| *it == "from");
    let source = from.map_or(words.get(1), |at| words.get(at + 1));
    let calls = first == "select"
        && source.is_some_and(|it| it.find('(') > Some(0) && !it.starts_with("pg_"));
    let is_void = is_error(&reply)
        || ["update 0", "delete 0", "insert 0 0"].iter().any(|it| reply.starts_with(it));
    let is_void = is_void
        || ["(nil)", "[]"].contains(&&*reply)
            && ["pop", "move", "xread"].iter().any(|it| first.contains(it))
        || reply == "ok, rows affected: 0" && ["insert", "update", "delete"].contains(&first);
    let writes = ["insert", "update", "delete", "exec"].iter().any(|it| words.contains(it))
        && !request.contains("for update");
    if is_void && !["auth", "client", "hello"].contains(&first) {
        Effect::Read
    } else if writes {
        Effect::Change
    } else if is_setting
        || CHATTER.contains(&first) && !is_query
        || request.ends_with(" bytes)") && request.len() < 10
    {
        Effect::Chatter
    } else if READS.contains(&first) || is_query && !calls {
        Effect::Read
    } else {
        Effect::Change
    }
}
