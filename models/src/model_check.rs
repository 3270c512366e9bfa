//! Type-erased model checks.
//!
//! Configurations are checked through [`Erased`], so the search is compiled once instead of once
//! per lock. This slows down only the first computation of each step; everything else operates on
//! interned numbers.

use crate::check::{CheckReport, Limits, check_with};
use crate::defaults::derived_models;
use crate::explore::Explorer;
use crate::reduction::Reductions;
use crate::search::SearchProgress;
use crate::walk::{WalkLimits, WalkReport, beyond, is_unbounded, walk};
use crate::{catalogue, one_client, three_clients};
use locklab_contract::application::Workload;
use locklab_contract::contract::{Erased, Fencing, Guarantee, Protocol};
use locklab_contract::family::{Description, of_families};
use locklab_contract::model::{Bounds, CrashingNodes, ModelConfig, ModelSize};
use std::fmt::Debug;

/// A type-erased model configuration.
pub trait ModelCheck: Debug + Send + Sync {
    /// The protocol's name on the command line.
    fn protocol(&self) -> &'static str;

    /// A short description: servers, clients, fencing and any prelude. It is unique among the
    /// results of one [`model_checks`] call and identifies the configuration in baselines, so its
    /// wording must stay stable.
    fn about(&self) -> String;

    /// The settings or the workload that distinguish it from the lock's default, if any.
    fn variant(&self) -> Option<&str> {
        None
    }

    /// The bounds of the search.
    fn bounds(&self) -> Bounds;

    /// A description of the constraint on server state.
    fn constraint(&self) -> Option<&str>;

    /// The system under test: servers, clients, workload and fencing.
    fn system(&self) -> CheckedSystem<'_>;

    /// The monitored guarantees.
    fn watched(&self) -> &[Guarantee];

    /// The monitored guarantees that are expected to be violated.
    fn breaks(&self) -> &[Guarantee];

    /// Runs the check. `watch` is called periodically with the progress, and returns whether to
    /// continue.
    fn check(&self, limits: Limits, watch: &mut dyn FnMut(SearchProgress) -> bool) -> CheckReport;

    /// The reductions that [`check`](Self::check) uses, unless it refutes their assumptions.
    fn reductions(&self) -> Reductions {
        Reductions::NONE
    }

    /// Runs the check with at most these reductions, to test or measure them.
    fn check_with(
        &self,
        _reductions: Reductions,
        limits: Limits,
        watch: &mut dyn FnMut(SearchProgress) -> bool,
    ) -> CheckReport {
        self.check(limits, watch)
    }

    /// Runs random walks beyond the bounds. `go_on` is called before each walk and returns whether
    /// to continue.
    fn walk(&self, walks: WalkLimits, go_on: &mut dyn FnMut(&WalkReport) -> bool) -> WalkReport;

    /// Returns an interactive explorer of its states.
    fn explorer(&self) -> Explorer;
}

/// The system that a configuration checks.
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
    /// Whether a server that loses power also loses its whole disk.
    pub loses_disks: bool,
}

fn some(number: usize, what: &str) -> String {
    match number {
        0 => format!("no {what}s"),
        1 => format!("1 {what}"),
        _ => format!("{number} {what}s"),
    }
}

fn crashes(bounds: &Bounds) -> String {
    match (bounds.crashes, bounds.crashing) {
        (0, _) => String::new(),
        (1, CrashingNodes::Clients) => ", 1 crash of a client".to_owned(),
        (1, _) => ", 1 crash".to_owned(),
        (crashes, CrashingNodes::Clients) => format!(", {crashes} crashes of clients"),
        (crashes, _) => format!(", {crashes} crashes"),
    }
}

/// Describes the faults of a configuration in which every message may be late.
fn asynchronous_faults(bounds: &Bounds) -> String {
    let leases = if bounds.expiries == 0 { ", no lease expiry" } else { "" };
    let links = if bounds.in_order && bounds.link_room == 1 { ", ordered links" } else { "" };
    format!("{}{leases}{links}", crashes(bounds))
}

/// Describes the faults of a configuration with a limited number of late messages.
fn bounded_faults(bounds: &Bounds, delays: u8) -> String {
    if is_unbounded(bounds) {
        return ", unlimited faults".to_owned();
    }
    if bounds.faults == u8::MAX {
        return format!("{}, {}", crashes(bounds), some(delays.into(), "late message"));
    }
    let mut kinds = vec!["timers"];
    if delays > 0 {
        kinds.push("messages");
    }
    if bounds.crashes > 0 {
        kinds.push(match bounds.crashing {
            CrashingNodes::All => "crashes",
            CrashingNodes::Servers => "server crashes",
            CrashingNodes::Clients => "client crashes",
        });
    }
    format!(", up to {} ({})", some(bounds.faults.into(), "fault"), kinds.join(", "))
}

impl ModelCheck for ModelConfig<Erased> {
    fn protocol(&self) -> &'static str {
        self.setting.protocol.name()
    }

    fn about(&self) -> String {
        let fencing = match self.setting.fencing {
            Fencing::None => "no fencing",
            Fencing::Writes => "fenced writes",
            Fencing::ReadsAndWrites => "fenced reads and writes",
        };
        let mut servers = some(self.setting.protocol.servers(), "server");
        if let Some(who) = &self.servers {
            servers += &format!(", {who}");
        }
        let clients = some(self.setting.clients, "client");
        let faults = match self.bounds.delays {
            None => asynchronous_faults(&self.bounds),
            Some(delays) => bounded_faults(&self.bounds, delays),
        };
        let prelude = self.prelude.as_ref();
        let from = prelude.map_or_else(String::new, |prelude| format!(", once {}", prelude.about));
        format!("{servers}, {clients}, {fencing}{faults}{from}")
    }

    fn variant(&self) -> Option<&str> {
        self.servers.as_deref()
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
            loses_disks: self.loses_disks,
        }
    }

    fn watched(&self) -> &[Guarantee] {
        &self.watch
    }

    fn breaks(&self) -> &[Guarantee] {
        &self.breaks
    }

    fn check(&self, limits: Limits, watch: &mut dyn FnMut(SearchProgress) -> bool) -> CheckReport {
        check_with(self, Reductions::ALL, limits, watch)
    }

    fn reductions(&self) -> Reductions {
        Reductions::ALL.applicable(self)
    }

    fn check_with(
        &self,
        reductions: Reductions,
        limits: Limits,
        watch: &mut dyn FnMut(SearchProgress) -> bool,
    ) -> CheckReport {
        check_with(self, reductions, limits, watch)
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

/// Returns the default checks: the configurations of these locks and of the storage alone. If a
/// number of servers is given, single-server protocols are skipped. Unless a number of clients is
/// given, configurations with one client and with three are derived from those that limit the faults. A
/// lock without configurations gets one with one fault.
pub fn model_checks(locks: &[Description], size: ModelSize) -> Vec<Box<dyn ModelCheck>> {
    let is_there = |config: &ModelConfig<Erased>| {
        locks.iter().any(|lock| lock.name == config.setting.protocol.name())
    };
    let of_family = |lock: &Description| {
        let mut configs = (lock.models)(size);
        if size.clients.is_none() {
            configs
                .extend([one_client::derive(&configs), three_clients::derive(&configs)].concat());
        }
        configs
    };
    let of_locks = of_families(locks, of_family).into_iter().filter(is_there);
    let of_locks =
        of_locks.chain(locks.iter().filter_map(|it| derived_models(it, size).into_iter().next()));
    let of_storage = catalogue::storage_configs(size);
    of_locks.chain(of_storage.iter().map(ModelConfig::erased)).map(boxed).collect()
}
