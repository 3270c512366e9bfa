//! The lease as a duration. Only this module knows how the settings of a lock store it.

use super::LockSettings;
use locklab_contract::family::{Setting, Values};
use std::time::Duration;

/// The lease of a scenario that sets none.
pub const DEFAULT_LEASE: Duration = Duration::from_secs(10);

/// The key of the lease in `[lock]`.
pub const LEASE: &str = "lease";

fn text(lease: Duration) -> String {
    humantime::format_duration(lease).to_string()
}

/// Returns the `lease` setting with this description. It is the only setting that real code has.
pub fn lease_setting(about: &str) -> Setting {
    Setting {
        key: LEASE.to_owned(),
        about: about.to_owned(),
        values: Values::Duration { min: "1s".to_owned(), max: "1h".to_owned() },
        default: text(DEFAULT_LEASE),
        read_by: None,
    }
}

impl LockSettings {
    /// The lease of all locks, if it is set.
    pub fn lease(&self) -> Option<Duration> {
        locklab_contract::text::parse_duration(self.get(LEASE)?.as_str()?).ok()
    }

    /// Returns the lease of all locks, or the default lease if none is set.
    pub fn lease_or_default(&self) -> Duration {
        self.lease().unwrap_or(DEFAULT_LEASE)
    }

    /// Sets the lease of all locks, and removes any per-lock leases.
    pub fn set_lease(&mut self, lease: Duration) {
        self.set_everywhere(LEASE, text(lease));
    }
}
