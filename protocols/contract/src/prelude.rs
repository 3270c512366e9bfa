//! The types that the code of a lock needs, for a glob import.

pub use crate::contract::{
    AgreementResult, Assumption, Clock, Command, Completion, Disk, DiskChange, Effects, Facts,
    Fencing, Guarantee, Input, InputOf, LeaseEvent, LockEvent, LockSet, Mode, Never, Node,
    OperatorAct, Promise, Promises as _, Protocol, Reading, Role, Semantics, Servers, Sharing,
    SlotEvent, Span,
};
pub use crate::id::{ClientId, Incarnation, LockId, NodeId, Owner, ServerId, Token};
pub use std::collections::{BTreeMap, BTreeSet};
pub use std::time::Duration;
