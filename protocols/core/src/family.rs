//! Lock families: the metadata that hosts, checkers and suites need about the locks in one
//! directory.
//!
//! The locks of a family share a protocol type and differ in its value. The family declares their
//! names, their settings, the values that a search generates, and the model configurations to
//! check. Code outside the directory never branches on a lock's name.

mod compiled;
mod settings;

pub use compiled::CompiledFamily;
pub use settings::{Configurable, Setting, UNDOCUMENTED, Values, configured, settings};

use crate::contract::{Erased, Portable, Protocol};
use crate::model::{BorderVisitor, ErasedBorder, ModelConfig, ModelSize, TimedBorder};
use serde_json::{Map, Value};
use std::time::Duration;

/// The locks of one folder.
pub trait Family: Sized + 'static {
    /// The type of all of them.
    type Protocol: Portable + Configurable;

    /// Returns the locks, with their usual settings, in the order of reports.
    fn locks() -> Vec<ListedLock<Self::Protocol>>;

    /// Names that people type for locks of this family, each with the lock: products and libraries that behave so.
    fn also_called() -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// Returns the products that this lock of the family runs on, by the names that people type: any one will do.
    /// None for a lock that is no product's.
    fn runs_on(_: &Self::Protocol) -> &'static [&'static str] {
        &[]
    }

    /// The settings of the type that this lock of the family has no use for: it does not have them.
    fn unused(_: &Self::Protocol) -> Vec<&'static str> {
        Vec::new()
    }

    /// Flags that leave other settings without a meaning, each with these.
    fn voids() -> &'static [(&'static str, &'static [&'static str])] {
        &[]
    }

    /// The setting that says how many servers there are, where that is to be chosen. If a lock has
    /// a value of its own for it, that goes before the number of servers for all locks.
    fn servers_key() -> &'static str {
        "servers"
    }

    /// The lock on so many servers; `None` where the number of servers is not to be chosen.
    fn on_servers(_: &Self::Protocol, _servers: usize) -> Option<Result<Self::Protocol, String>> {
        None
    }

    /// Completes a lock whose settings are all set: computes what follows from them, and checks
    /// that they go together.
    ///
    /// # Errors
    ///
    /// Returns the key of a setting that does not go with the others, and the reason, for a
    /// sentence that begins with the key.
    fn settled(protocol: Self::Protocol) -> Result<Self::Protocol, (String, String)> {
        Ok(protocol)
    }

    /// Returns the configurations of the locks that a model checker searches exhaustively, in this
    /// size.
    fn models(_: ModelSize) -> Vec<ModelConfig<Self::Protocol>> {
        Vec::new()
    }

    /// Shows the visitor the border that a timed search draws of one of the locks. Without a lease
    /// that decides there is none, and no timed search is compiled for the family.
    fn border(_: &mut impl BorderVisitor) {}

    /// Returns the settings that a search draws, besides the lease.
    fn draws() -> Vec<Draw> {
        Vec::new()
    }

    /// Returns the numbers of servers that a search draws from; none where the number cannot be
    /// chosen.
    fn drawn_servers() -> &'static [usize] {
        &[]
    }

    /// Returns the number of turns that a search gives each of the locks in the time of one turn of
    /// the slowest: the quicker its runs, the more.
    fn turns() -> usize {
        4
    }
}

/// A lock of a family.
#[derive(Clone, Debug)]
pub struct ListedLock<P> {
    /// A description in one line.
    pub about: &'static str,
    /// The lock with its usual settings; its name is that of the protocol.
    pub usual: P,
}

/// A setting that a search draws, each time it draws a plan for the lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Draw {
    /// The key of the setting.
    pub key: &'static str,
    /// The share of plans in which it is set at all, in percent.
    pub percent: u32,
    /// The values that it is drawn from.
    pub from: DrawnValues,
}

/// The values that a setting is drawn from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DrawnValues {
    /// One of these, written as in a scenario file.
    OneOf(&'static [&'static str]),
    /// A duration: this share of the lease, and up to so much more.
    OfLease {
        /// The share, in percent.
        percent: u32,
        /// The most that may be added.
        more: Duration,
    },
}

impl DrawnValues {
    /// The usual times that a client may wait before it gives up.
    pub const PATIENCE: Self = Self::OneOf(&["300ms", "1s", "4s", "10s"]);
}

/// The description of a lock, which can be read without building the lock.
#[derive(Clone, Debug)]
pub struct Description {
    /// The name on the command line and in reports.
    pub name: &'static str,
    /// The family's name: that of its folder, with dashes.
    pub family: String,
    /// A description in one line.
    pub about: &'static str,
    /// Products and libraries that behave like it, by the names that people type.
    pub also_called: Vec<&'static str>,
    /// The products that it runs on: any one will do. None if it is no product's.
    pub runs_on: &'static [&'static str],
    /// The settings that a scenario may set.
    pub settings: Vec<Setting>,
    /// True if the number of servers can be chosen.
    pub chooses_servers: bool,
    /// The setting that says it, too.
    pub servers_key: &'static str,
    /// Flags that leave other settings without a meaning, each with these.
    pub voids: &'static [(&'static str, &'static [&'static str])],
    /// The settings that a search draws.
    pub draws: Vec<Draw>,
    /// The numbers of servers that a search draws from.
    pub drawn_servers: &'static [usize],
    /// The number of turns that a search gives it; see [`Family::turns`].
    pub turns: usize,
    /// Builds the lock, if it has a family; see [`build`].
    pub build: Option<BuildLock>,
    /// Returns the fields of a lock of the family, as settings are written; none of any other lock.
    pub fields: fn(&Erased) -> Map<String, Value>,
    /// Returns the configurations for a model checker of all locks of the family; see
    /// [`Family::models`].
    pub models: fn(ModelSize) -> Vec<ModelConfig<Erased>>,
    /// Returns the borders of locks of the family; see [`Family::border`].
    pub borders: fn() -> Vec<Box<dyn ErasedBorder>>,
}

/// Builds the lock of a description with these settings, on so many servers if that is chosen. An
/// error is the key of a setting and the reason.
pub type BuildLock =
    fn(&Description, &Map<String, Value>, Option<usize>) -> Result<Erased, (String, String)>;

impl Description {
    /// Returns true if the lock has a setting with this key.
    pub fn has(&self, key: &str) -> bool {
        self.settings.iter().any(|setting| setting.key == key)
    }

    /// Checks that the lock can be built with these settings, on so many servers if that is chosen.
    ///
    /// # Errors
    ///
    /// Returns the key of a wrong setting, and the reason.
    pub fn check(
        &self,
        values: &Map<String, Value>,
        servers: Option<usize>,
    ) -> Result<(), (String, String)> {
        self.build.map_or(Ok(()), |build| build(self, values, servers).map(drop))
    }

    /// Returns the settings in which a lock differs from the usual one, as far as a scenario can set them so.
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

    /// Describes a lock that is not on the shelf: a family by itself, and without settings.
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

/// Returns the descriptions of a family's locks; `folder` is the name of its folder.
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
            models: |size| F::models(size).iter().map(ModelConfig::erased).collect(),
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

/// Returns what the families of these locks give, each family once, in the order of the locks.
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

/// A lock of a family with these settings, on so many servers if a number is given and it can be
/// chosen, unless the settings say another.
///
/// # Errors
///
/// Returns the key of a wrong setting (`servers` for the number of servers), and the reason.
pub fn build<F: Family>(
    usual: &F::Protocol,
    values: &Map<String, Value>,
    servers: Option<usize>,
) -> Result<F::Protocol, (String, String)> {
    build_with::<F>(usual, &settings(usual), values, servers)
}

/// As [`build`], for a caller that knows the settings: to read them off the type takes longer than a short run.
fn build_with<F: Family>(
    usual: &F::Protocol,
    known: &[Setting],
    values: &Map<String, Value>,
    servers: Option<usize>,
) -> Result<F::Protocol, (String, String)> {
    check_keys(values, &F::unused(usual), F::voids())?;
    let protocol = settings::configured_with(usual, known, values)?;
    let servers = servers.filter(|_| !values.contains_key(F::servers_key()));
    let chosen = servers.and_then(|servers| F::on_servers(&protocol, servers));
    let protocol = match chosen {
        None => protocol,
        Some(chosen) => chosen.map_err(|why| ("servers".to_owned(), why))?,
    };
    F::settled(protocol)
}

/// Refuses settings that a lock does not use, and those that a flag leaves without a meaning.
fn check_keys(
    values: &Map<String, Value>,
    unused: &[&str],
    voids: &[(&str, &[&str])],
) -> Result<(), (String, String)> {
    if let Some(key) = values.keys().find(|key| unused.contains(&key.as_str())) {
        return Err((key.clone(), "is not a setting of this lock".to_owned()));
    }
    for (flag, voided) in voids {
        let key = voided.iter().find(|key| values.contains_key(**key));
        if let Some(key) = key.filter(|_| values.get(*flag) == Some(&Value::Bool(true))) {
            return Err(((*key).to_owned(), format!("has no effect when `{flag}` is true")));
        }
    }
    Ok(())
}
