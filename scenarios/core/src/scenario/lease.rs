//! The lease as a duration. Only this module knows how the settings of a lock store it.

use super::LockSettings;
use locklab_host::DEFAULT_LEASE;
use locklab_protocols::family::{Setting, Values};
use std::time::Duration;

/// The key of the lease in `[lock]`.
#[doc(hidden)]
pub const LEASE: &str = "lease";

fn text(lease: Duration) -> String {
    humantime::format_duration(lease).to_string()
}

/// Returns the `lease` setting with this description. It is the only setting that real code has.
#[doc(hidden)]
pub fn lease_setting(about: &str) -> Setting {
    Setting {
        key: LEASE.to_owned(),
        about: about.to_owned(),
        values: Values::Duration { least: "1s".to_owned(), most: "1h".to_owned() },
        default: text(DEFAULT_LEASE),
        read_by: None,
    }
}

impl LockSettings {
    /// The lease of all locks, if it is set.
    pub fn lease(&self) -> Option<Duration> {
        locklab_sim::text::parse_duration(self.get(LEASE)?.as_str()?).ok()
    }

    /// Returns the lease of all locks, or the default lease if none is set.
    #[doc(hidden)]
    pub fn lease_or_default(&self) -> Duration {
        self.lease().unwrap_or(DEFAULT_LEASE)
    }

    /// Sets the lease of all locks, and removes any per-lock leases.
    #[doc(hidden)]
    pub fn set_lease(&mut self, lease: Duration) {
        self.set_everywhere(LEASE, text(lease));
    }
}
