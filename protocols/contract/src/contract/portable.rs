//! Protocols whose values can be serialized, and which can therefore run as real processes.

use super::node::{Disk, Node};
use super::protocol::Protocol;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A protocol whose messages, timers and disks are serializable, so that it can run as real
/// processes.
///
/// This trait is implemented automatically when those types derive serde's `Serialize` and
/// `Deserialize`.
pub trait Portable:
    Protocol<
        Message: Serializable,
        Server: Node<Timer: Serializable, Disk: Disk<Change: Serializable> + Serializable>,
        Client: Node<Timer: Serializable, Disk: Disk<Change: Serializable> + Serializable>,
    >
{
}

impl<P> Portable for P where
    P: Protocol<
            Message: Serializable,
            Server: Node<Timer: Serializable, Disk: Disk<Change: Serializable> + Serializable>,
            Client: Node<Timer: Serializable, Disk: Disk<Change: Serializable> + Serializable>,
        >
{
}

/// A value that can be serialized and read back.
pub trait Serializable: Serialize + DeserializeOwned {}

impl<T: Serialize + DeserializeOwned> Serializable for T {}
