//! The settings as a part of a node's state.

use super::settings::RaftSettings;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

/// Settings that all copies of a node share, because the model checker keeps millions of them.
///
/// They never change, so they cannot tell two states apart, and the hash omits them.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct NodeSettings(Arc<RaftSettings>);

impl NodeSettings {
    pub(super) fn new(settings: RaftSettings) -> Self {
        Self(Arc::new(settings))
    }

    #[cfg(test)]
    pub(super) fn edit(&mut self) -> &mut RaftSettings {
        Arc::make_mut(&mut self.0)
    }
}

impl Deref for NodeSettings {
    type Target = RaftSettings;

    fn deref(&self) -> &RaftSettings {
        &self.0
    }
}

impl Hash for NodeSettings {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl std::fmt::Debug for NodeSettings {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(formatter)
    }
}
