//! Lock families: the metadata that hosts, checkers and suites need about the locks in one
//! directory.
//!
//! The locks of a family share a protocol type and differ in its value. The family declares their
//! names, their settings, the values that a search generates, and the model configurations to
//! check. Code outside the directory never branches on a lock's name.

mod compiled;
mod settings;

pub use compiled::CompiledFamily;
pub use settings::{Configurable, InvalidSetting, Setting, UNDOCUMENTED, Values, settings};

use crate::contract::{Erased, Portable, Protocol};
use crate::model::{BorderVisitor, ErasedBorder, ModelConfig, ModelSize, TimedBorder};
use serde_json::{Map, Value};
use std::time::Duration;

/// The locks defined in one directory.
pub trait Family: Sized + 'static {
    /// The protocol type that they share.
    type Protocol: Portable + Configurable;

    /// Returns the locks with their default settings, in report order.
    fn locks() -> Vec<ListedLock<Self::Protocol>>;

    /// Returns aliases for the family's locks: the names of products and libraries that each one
    /// models.
    fn also_called() -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Returns the products on which this lock can run. Empty if it is not tied to a product.
    fn runs_on(_: &Self::Protocol) -> &'static [&'static str] {
        &[]
    }

    /// Returns the settings of the protocol type that do not apply to this lock.
    fn unused(_: &Self::Protocol) -> Vec<&'static str> {
        Vec::new()
    }

    /// Flags that disable other settings, each with the settings that it disables.
    fn voids() -> &'static [(&'static str, &'static [&'static str])] {
        &[]
    }

    /// Returns the key of the setting for the number of servers, if it is configurable. A
    /// lock-specific value overrides the scenario's `servers`.
    fn servers_key() -> &'static str {
        "servers"
    }

    /// Returns the lock with the given number of servers; `None` if the number is fixed.
    fn on_servers(
        _: &Self::Protocol,
        _servers: usize,
    ) -> Option<Result<Self::Protocol, InvalidSetting>> {
        None
    }

    /// Computes derived values and validates the settings after all of them have been applied.
    ///
    /// # Errors
    ///
    /// Fails if a setting is invalid.
    fn settled(protocol: Self::Protocol) -> Result<Self::Protocol, InvalidSetting> {
        Ok(protocol)
    }

    /// Returns the model checker configurations of the given size.
    fn models(_: ModelSize) -> Vec<ModelConfig<Self::Protocol>> {
        Vec::new()
    }

    /// Returns further configurations, in which a server [loses its disk](ModelConfig::with_a_lost_disk).
    fn disk_loss_models(_: ModelSize) -> Vec<ModelConfig<Erased>> {
        Vec::new()
    }

    /// Passes the family's timed search configuration to the visitor. Families whose safety does
    /// not depend on a lease have none, and no timed search is compiled for them.
    fn border(_: &mut impl BorderVisitor) {}

    /// Returns the settings that a search randomizes, in addition to the lease.
    fn draws() -> Vec<Draw> {
        Vec::new()
    }

    /// Returns the server counts that a search chooses from; empty if the number is fixed.
    fn drawn_servers() -> &'static [usize] {
        &[]
    }

    /// Returns the search weight of these locks, relative to the slowest lock. Faster locks get
    /// more runs.
    fn turns() -> usize {
        4
    }
}

/// A lock of a family.
#[derive(Clone, Debug)]
pub struct ListedLock<P> {
    /// A description in one line.
    pub about: &'static str,
    /// The lock with its default settings. Its name is the protocol's name.
    pub usual: P,
}

/// A setting that a search randomizes for each generated plan.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Draw {
    /// The key of the setting.
    pub key: &'static str,
    /// The percentage of plans in which it is set.
    pub percent: u32,
    /// The values to choose from.
    pub from: DrawnValues,
}

/// The values that a search chooses from for a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DrawnValues {
    /// One of these, written as in a scenario file.
    OneOf(&'static [&'static str]),
    /// A duration: a percentage of the lease, plus a random amount.
    OfLease {
        /// The share, in percent.
        percent: u32,
        /// The maximum random amount.
        more: Duration,
    },
}

impl DrawnValues {
    /// Typical client timeouts.
    pub const PATIENCE: Self = Self::OneOf(&["300ms", "1s", "4s", "10s"]);
}

/// The description of a lock, which can be read without building the lock.
#[derive(Clone, Debug)]
pub struct Description {
    /// The name on the command line and in reports.
    pub name: &'static str,
    /// The family's name: its directory name, with dashes.
    pub family: String,
    /// A description in one line.
    pub about: &'static str,
    /// Names of the products and libraries that it models.
    pub also_called: Vec<&'static str>,
    /// The products on which it can run; empty if it is not tied to a product.
    pub runs_on: &'static [&'static str],
    /// The settings that a scenario may set.
    pub settings: Vec<Setting>,
    /// Whether the number of servers is configurable.
    pub chooses_servers: bool,
    /// The key of the setting for the number of servers.
    pub servers_key: &'static str,
    /// Flags that disable other settings, each with the settings that it disables.
    pub voids: &'static [(&'static str, &'static [&'static str])],
    /// The settings that a search randomizes.
    pub draws: Vec<Draw>,
    /// The server counts that a search chooses from.
    pub drawn_servers: &'static [usize],
    /// Its search weight; see [`Family::turns`].
    pub turns: usize,
    /// Builds the lock, if it has a family; see [`build`].
    pub build: Option<BuildLock>,
    /// Returns the serialized fields of a lock of this family; empty for any other lock.
    pub fields: fn(&Erased) -> Map<String, Value>,
    /// Returns the family's model checker configurations; see [`Family::models`].
    pub models: fn(ModelSize) -> Vec<ModelConfig<Erased>>,
    /// Returns the family's timed search configurations; see [`Family::border`].
    pub borders: fn() -> Vec<Box<dyn ErasedBorder>>,
}

/// Builds a described lock with the given settings and optional number of servers. An error
/// contains the key of a setting and the reason.
pub type BuildLock =
    fn(&Description, &Map<String, Value>, Option<usize>) -> Result<Erased, InvalidSetting>;

impl Description {
    /// Returns true if the lock has a setting with this key.
    pub fn has(&self, key: &str) -> bool {
        self.settings.iter().any(|setting| setting.key == key)
    }

    /// Checks that the lock can be built with these settings and optional number of servers.
    ///
    /// # Errors
    ///
    /// Returns the key of an invalid setting, and the reason.
    pub fn check(
        &self,
        values: &Map<String, Value>,
        servers: Option<usize>,
    ) -> Result<(), InvalidSetting> {
        self.build.map_or(Ok(()), |build| build(self, values, servers).map(drop))
    }

    /// Returns the settings in which a lock differs from the default, limited to those that a
    /// scenario can set.
    pub fn unusual_settings(&self, lock: &Erased) -> Map<String, Value> {
        let usual = self.build.and_then(|build| build(self, &Map::new(), None).ok());
        let usual = usual.as_ref().map(self.fields).unwrap_or_default();
        let mut fields = (self.fields)(lock);
        fields.retain(|key, value| {
            let takes =
                |setting: &Setting| setting.key == *key && setting.values.check(value).is_ok();
            usual.get(key) != Some(value) && self.settings.iter().any(takes)
        });
        fields
    }

    /// Describes a custom lock as a family of one, without settings.
    pub fn of_one<P: Protocol>(protocol: &P, about: &'static str) -> Self {
        let name = protocol.name();
        Self {
            name,
            family: name.to_owned(),
            about,
            also_called: Vec::new(),
            runs_on: &[],
            settings: Vec::new(),
            chooses_servers: false,
            servers_key: "servers",
            voids: &[],
            draws: Vec::new(),
            drawn_servers: &[],
            turns: 4,
            build: None,
            fields: |_| Map::new(),
            models: |_| Vec::new(),
            borders: Vec::new,
        }
    }
}

/// Returns the descriptions of a family's locks; `folder` is the name of its directory.
pub fn describe<F: Family>(folder: &str) -> Vec<Description> {
    let described = |lock: ListedLock<F::Protocol>| {
        let unused = F::unused(&lock.usual);
        let mut settings = settings(&lock.usual);
        settings.retain(|setting| !unused.contains(&setting.key.as_str()));
        let mut draws = F::draws();
        draws.retain(|draw| !unused.contains(&draw.key));
        Description {
            name: lock.usual.name(),
            family: folder.replace('_', "-"),
            about: lock.about,
            also_called: other_names::<F>(lock.usual.name()),
            runs_on: F::runs_on(&lock.usual),
            settings,
            chooses_servers: F::on_servers(&lock.usual, lock.usual.servers()).is_some(),
            servers_key: F::servers_key(),
            voids: F::voids(),
            draws,
            drawn_servers: F::drawn_servers(),
            turns: F::turns(),
            build: Some(|known, values, servers| {
                let usual = F::locks().into_iter().find(|lock| lock.usual.name() == known.name);
                let usual = usual.expect("it is of this family").usual;
                build_with::<F>(&usual, &known.settings, values, servers).map(Erased::new)
            }),
            fields: |lock| lock.typed::<F::Protocol>().map(settings::fields).unwrap_or_default(),
            models: |size| {
                let mut models = Vec::from_iter(F::models(size).iter().map(ModelConfig::erased));
                models.extend(F::disk_loss_models(size));
                models
            },
            borders: borders::<F>,
        }
    };
    F::locks().into_iter().map(described).collect()
}

/// Returns the other names of a lock.
fn other_names<F: Family>(lock: &str) -> Vec<&'static str> {
    let all = F::also_called().iter();
    all.filter(|(_, called)| *called == lock).map(|(name, _)| *name).collect()
}

fn borders<F: Family>() -> Vec<Box<dyn ErasedBorder>> {
    struct Borders(Vec<Box<dyn ErasedBorder>>);

    impl BorderVisitor for Borders {
        fn visit<P: Portable>(&mut self, border: TimedBorder<P>) {
            self.0.push(Box::new(border));
        }
    }

    let mut all = Borders(Vec::new());
    F::border(&mut all);
    all.0
}

/// Collects a value from each family of these locks, once per family, in lock order.
pub fn of_families<T>(locks: &[Description], give: impl Fn(&Description) -> Vec<T>) -> Vec<T> {
    let mut families: Vec<&str> = Vec::new();
    let mut all = Vec::new();
    for lock in locks {
        if !families.contains(&lock.family.as_str()) {
            families.push(&lock.family);
            all.extend(give(lock));
        }
    }
    all
}

/// Builds a lock of a family with these settings. The number of servers applies if it is
/// configurable and the settings do not override it.
///
/// # Errors
///
/// Returns the key of an invalid setting (`servers` for the number of servers), and the reason.
pub fn build<F: Family>(
    usual: &F::Protocol,
    values: &Map<String, Value>,
    servers: Option<usize>,
) -> Result<F::Protocol, InvalidSetting> {
    build_with::<F>(usual, &settings(usual), values, servers)
}

/// Like [`build`], but takes the setting definitions, because deriving them from the type takes
/// longer than a short run.
fn build_with<F: Family>(
    usual: &F::Protocol,
    known: &[Setting],
    values: &Map<String, Value>,
    servers: Option<usize>,
) -> Result<F::Protocol, InvalidSetting> {
    check_keys(values, &F::unused(usual), F::voids())?;
    let protocol = settings::configured_with(usual, known, values)?;
    let servers = servers.filter(|_| !values.contains_key(F::servers_key()));
    let chosen = servers.and_then(|servers| F::on_servers(&protocol, servers));
    F::settled(chosen.transpose()?.unwrap_or(protocol))
}

/// Rejects settings that the lock does not use, or that a flag disables.
fn check_keys(
    values: &Map<String, Value>,
    unused: &[&str],
    voids: &[(&str, &[&str])],
) -> Result<(), InvalidSetting> {
    if let Some(key) = values.keys().find(|key| unused.contains(&key.as_str())) {
        return Err(InvalidSetting::new(key, "is not a setting of this lock"));
    }
    for (flag, voided) in voids {
        let key = voided.iter().find(|key| values.contains_key(**key));
        if let Some(key) = key.filter(|_| values.get(*flag) == Some(&Value::Bool(true))) {
            return Err(InvalidSetting::new(key, format!("has no effect when `{flag}` is true")));
        }
    }
    Ok(())
}
