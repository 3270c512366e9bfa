//! Locks on a replicated log: Raft, and the session rules of etcd, ZooKeeper, Consul and Hazelcast.
//!
//! Each lock is one directory. Use them through `locklab::locks`.

#[path = "consul/lock.rs"]
pub mod consul;
#[path = "etcd/lock.rs"]
pub mod etcd;
#[path = "hazelcast/lock.rs"]
pub mod hazelcast;
#[path = "raft/lock.rs"]
pub mod raft;
#[path = "zookeeper/lock.rs"]
pub mod zookeeper;
