//! Short, readable names for the messages of the built-in locks.

use locklab_sim::trace::gist;

/// The label of a reply that grants a lock.
pub(super) const GRANT: &str = "grant";

/// The label of each message whose type names would mean little to a reader. A user's own lock may
/// use the same names, so a single name gets only a label that fits any lock.
const LABELS: &[(&str, &str)] = &[
    // Any lock.
    ("Acquire", "acquire request"),
    ("Release", "release request"),
    ("Released", "release reply"),
    ("Unlocked", "release reply"),
    ("Lock", "acquire request"),
    ("Locked", "acquire reply"),
    ("Unlock", "release request"),
    ("Renew", "renewal"),
    ("Refused", "denial"),
    ("Read", "read request"),
    ("Write", "write request"),
    ("Record", "lock record"),
    ("Beat", "heartbeat"),
    ("Probe", "keep-alive probe"),
    ("Redirect", "redirect to another server"),
    ("Holder", "current holder"),
    ("Query", "status query"),
    ("Request", "request"),
    ("Reply", "reply"),
    // Storage.
    ("Request Read", "read"),
    ("Request Write", "write"),
    // Databases.
    ("Execute", "statement"),
    ("Result", "statement result"),
    // Redis.
    ("Request SetNxPx", "SET NX PX"),
    ("Request Setnx", "SETNX"),
    ("Request Expire", "EXPIRE"),
    ("Request Del", "DEL"),
    ("Request DelIfMine", "compare-and-delete"),
    ("Request PexpireIfMine", "renewal"),
    ("Take SetNxPx", "permit request"),
    ("Return DelIfMine", "permit release"),
    ("Reply Taken", GRANT),
    ("Reply Held", "denial"),
    ("Reply Expiring", "EXPIRE reply"),
    ("Reply Deleted", "release reply"),
    ("Reply Prolonged", "renewal reply"),
    ("Reply ReadOnly", "READONLY error"),
    ("Reply NoReplicas", "NOREPLICAS error"),
    ("Reply Reset", "connection reset"),
    // Consensus services.
    ("Propose OpenSession", "session request"),
    ("Propose OpenSessionFor", "session request"),
    ("Propose KeepAlive", "session renewal"),
    ("Propose Command", "acquire or release request"),
    ("Reply Opened", "session reply"),
    ("Reply Alive", "renewal reply"),
    ("Reply Answer Granted", GRANT),
    ("Reply Answer Queued", "queueing confirmation"),
    ("Reply Answer Refused", "denial"),
    ("Reply Answer Released", "release reply"),
    ("Reply Answer Cancelled", "cancellation reply"),
    ("Watch Query", "blocking query"),
    ("Watched Holder", "blocking query reply"),
    ("WatchFailed Query", "blocking query error"),
    // Two-phase commit and ticket locks.
    ("Prepare Preparation", "Prepare"),
    ("Ticket Take", "acquire request"),
    ("Ticket Serve", GRANT),
    ("Ticket Return", "release request"),
    ("Ticket Returned", "release reply"),
    // Pods.
    ("Stop Pod", "pod stop request"),
    ("Run Pod", "pod start request"),
    ("Runs Pod", "pod status"),
    ("Idle Pod", "pod status"),
    ("Acknowledged Pod", "pod status reply"),
    ("Keep Pod", "pod status reply"),
    ("Move Pod", "pod move request"),
    ("Connect Pod", "reconnection attempt"),
    ("Ready Pod", "capacity report"),
    ("Ended Pod", "pod exit status"),
    ("Gone Pod", "pod deletion notice"),
];

/// Names a message, given its debug output. A message without a label, as of a user's own lock,
/// keeps the [names of its variants](gist).
pub fn message_label(message: &str) -> String {
    let names = gist(message);
    // A replicated Redis wraps the messages of its clients.
    let inner = names.strip_prefix("Client ").unwrap_or(&names);
    match LABELS.iter().find(|(known, _)| *known == inner) {
        Some((_, label)) => (*label).to_owned(),
        None => names,
    }
}
