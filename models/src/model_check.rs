//! Checks of configurations, whatever their protocol.
//!
//! Searches are compiled once and not for each lock: a configuration that is checked has lost the
//! types of its protocol ([`Erased`]). That is slower only where a step is computed for the first
//! time; what follows from it is numbers.

use crate::catalogue;
use crate::check::{CheckReport, Limits, check};
use crate::explore::Explorer;
use crate::search::SearchProgress;
use crate::walk::{WalkLimits, WalkReport, beyond, walk};
use locklab_core::application::Workload;
use locklab_core::contract::{Erased, Fencing, Guarantee, Protocol};
use locklab_core::family::{Description, of_families};
use locklab_core::model::{Bounds, CrashingNodes, ModelConfig, ModelSize};
use std::fmt::Debug;

/// A configuration with its protocol's type forgotten.
pub trait ModelCheck: Debug + Send + Sync {
    /// The protocol's name on the command line.
    fn protocol(&self) -> &'static str;

    /// The configuration in a few words: servers, clients, what the storage does, and where the
    /// search begins, if that is not the start. No two that [`model_checks`] gives at once are about
    /// the same.
    fn about(&self) -> String;

    /// The bounds of the search.
    fn bounds(&self) -> Bounds;

    /// The constraint on servers in words, in terms of their protocol.
    fn constraint(&self) -> Option<&str>;

    /// The protocol's servers, the clients, what their applications do, and what the storage checks.
    fn system(&self) -> CheckedSystem<'_>;

    /// The watched guarantees.
    fn watched(&self) -> &[Guarantee];

    /// The watched guarantees that are known to break.
    fn breaks(&self) -> &[Guarantee];

    /// Checks it; `watch` hears from time to time how far the check has come, and says whether it
    /// shall go on.
    fn check(&self, limits: Limits, watch: &mut dyn FnMut(SearchProgress) -> bool) -> CheckReport;

    /// Walks at random beyond the bounds; `go_on` is asked before each walk.
    fn walk(&self, walks: WalkLimits, go_on: &mut dyn FnMut(&WalkReport) -> bool) -> WalkReport;

    /// An explorer, to look around in its states.
    fn explorer(&self) -> Explorer;
}

/// The system that a configuration is of.
#[derive(Clone, Copy, Debug)]
pub struct CheckedSystem<'a> {
    /// The lock, with its settings.
    pub lock: &'a Erased,
    /// The number of servers.
    pub servers: usize,
    /// The number of clients.
    pub clients: usize,
    /// The workload of their applications.
    pub workload: &'a Workload,
    /// The tokens that the storage checks.
    pub fencing: Fencing,
}

fn some(number: usize, what: &str) -> String {
    match number {
        0 => format!("no {what}s"),
        1 => format!("1 {what}"),
        _ => format!("{number} {what}s"),
    }
}

impl ModelCheck for ModelConfig<Erased> {
    fn protocol(&self) -> &'static str {
        self.setting.protocol.name()
    }

    fn about(&self) -> String {
        let fencing = match self.setting.fencing {
            Fencing::None => "a storage that looks at no tokens",
            Fencing::Writes => "a storage that fences writes",
            Fencing::ReadsAndWrites => "a storage that fences reads and writes",
        };
        let mut servers = some(self.setting.protocol.servers(), "server");
        if let Some(who) = &self.servers {
            servers += &format!(", {who}");
        }
        let clients = some(self.setting.clients, "client");
        let crashes = match self.bounds.crashes {
            0 => String::new(),
            crashes => format!(", {}", some(crashes.into(), "crash").replace("shs", "shes")),
        };
        let of = match self.bounds.crashing {
            CrashingNodes::Clients if self.bounds.crashes == 1 => " of a client",
            CrashingNodes::Clients if self.bounds.crashes > 1 => " of clients",
            _ => "",
        };
        let on_connections = self.bounds.in_order && self.bounds.link_room == 1;
        let links = if on_connections { ", on connections" } else { "" };
        let leases = if self.bounds.expiries == 0 { ", no lease ends" } else { "" };
        let prelude = self.prelude.as_ref();
        let from = prelude.map_or_else(String::new, |prelude| format!(", once {}", prelude.about));
        format!("{servers}, {clients}, {fencing}{crashes}{of}{leases}{links}{from}")
    }

    fn bounds(&self) -> Bounds {
        self.bounds
    }

    fn constraint(&self) -> Option<&str> {
        self.constraint.as_ref().map(|constraint| constraint.about.as_str())
    }

    fn system(&self) -> CheckedSystem<'_> {
        CheckedSystem {
            lock: &self.setting.protocol,
            servers: self.setting.protocol.servers(),
            clients: self.setting.clients,
            workload: &self.setting.workload,
            fencing: self.setting.fencing,
        }
    }

    fn watched(&self) -> &[Guarantee] {
        &self.watch
    }

    fn breaks(&self) -> &[Guarantee] {
        &self.breaks
    }

    fn check(&self, limits: Limits, watch: &mut dyn FnMut(SearchProgress) -> bool) -> CheckReport {
        check(self, limits, watch)
    }

    fn walk(&self, walks: WalkLimits, go_on: &mut dyn FnMut(&WalkReport) -> bool) -> WalkReport {
        walk(&beyond(self), walks, go_on)
    }

    fn explorer(&self) -> Explorer {
        Explorer::new(self)
    }
}

fn boxed(config: ModelConfig<Erased>) -> Box<dyn ModelCheck> {
    Box::new(config)
}

/// Everything that is checked without being asked for anything in particular: the configurations of
/// these locks, and those of the storage alone. Where a number of servers is given, protocols with
/// one server are left out.
pub fn model_checks(locks: &[Description], size: ModelSize) -> Vec<Box<dyn ModelCheck>> {
    let is_there = |config: &ModelConfig<Erased>| {
        locks.iter().any(|lock| lock.name == config.setting.protocol.name())
    };
    let of_locks = of_families(locks, |lock| (lock.models)(size)).into_iter().filter(is_there);
    let of_storage = catalogue::storage_configs(size);
    of_locks.chain(of_storage.iter().map(ModelConfig::erased)).map(boxed).collect()
}
