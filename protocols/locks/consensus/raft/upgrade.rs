//! Reads the settings that earlier releases stored.

use locklab_contract::text;
use serde::{Deserialize, Deserializer};
use std::time::Duration;

/// Reads a duration as text, or as the `secs` and `nanos` that version 0.2.0 wrote.
pub(super) fn duration<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Form {
        Text(#[serde(with = "text::duration")] Duration),
        Fields(Duration),
    }
    if !from.is_human_readable() {
        return text::duration::deserialize(from);
    }
    Form::deserialize(from).map(|(Form::Text(time) | Form::Fields(time))| time)
}

#[cfg(test)]
mod tests {
    use super::super::RaftSettings;
    use serde_json::json;
    use std::time::Duration;

    #[test]
    fn timeouts_stored_as_seconds_and_nanoseconds_are_read() {
        let mut stored = serde_json::to_value(RaftSettings::default()).unwrap();
        stored["election_timeout"] = json!({ "secs": 2, "nanos": 500_000_000 });
        stored["heartbeat"] = json!({ "secs": 0, "nanos": 70_000_000 });
        let expected = RaftSettings {
            election_timeout: Duration::from_millis(2_500),
            heartbeat: Duration::from_millis(70),
            ..RaftSettings::default()
        };
        assert_eq!(serde_json::from_value::<RaftSettings>(stored).unwrap(), expected);
    }
}
