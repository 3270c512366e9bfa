//! A family of locks whose generic code is compiled in the crate that defines it.

use super::{Description, Family, describe};
use crate::contract::Erased;
use crate::system::SystemBuilder;
use std::sync::Arc;

/// The entry points of a family, as function pointers.
///
/// Generic code is compiled in the crate that names its types. A family that stores this value in a
/// `static` is therefore compiled once, with the optimisation level of its own crate.
#[derive(Clone, Copy, Debug)]
pub struct CompiledFamily {
    directory: &'static str,
    describe: fn(&str) -> Vec<Description>,
    system_builder: fn(&Erased) -> Option<Arc<dyn SystemBuilder>>,
}

impl CompiledFamily {
    /// Returns the entry points of `F`; `directory` is the name of its directory.
    pub const fn of<F: Family>(directory: &'static str) -> Self {
        Self {
            directory,
            describe: describe::<F>,
            system_builder: |lock| Some(Arc::new(lock.typed::<F::Protocol>()?.clone())),
        }
    }

    /// Returns the descriptions of the family's locks.
    pub fn descriptions(&self) -> Vec<Description> {
        (self.describe)(self.directory)
    }

    /// Returns the lock with its concrete type, if it belongs to this family and all its nodes have
    /// the same settings.
    pub fn system_builder(&self, lock: &Erased) -> Option<Arc<dyn SystemBuilder>> {
        (self.system_builder)(lock)
    }
}
