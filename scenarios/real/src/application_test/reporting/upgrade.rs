//! Reads the `application-case.json` of any release. The file has no version, but older ones lack keys.

use super::artifact::ApplicationArtifact;
use serde_json::{Value, json};

/// A missing key gets the value with which the recorded run does not change.
pub(super) fn parse(text: &str) -> serde_json::Result<ApplicationArtifact> {
    let mut artifact: Value = serde_json::from_str(text)?;
    if let Some(case) = artifact.get_mut("case").and_then(Value::as_object_mut) {
        case.entry("warm_up_ms").or_insert(json!(0));
        case.entry("extra_attempts").or_insert(json!(0));
        case.entry("checks_by_kind").or_insert(json!(false));
    }
    serde_json::from_value(artifact)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_key_gets_the_old_behaviour() {
        let mut file = json!({
            "check": "paid", "hash": "0",
            "case": { "seed": 1, "jitter": false, "length_ms": 1, "settle_ms": 1, "recovery_ms": 1, "faults": [] },
        });
        let read = |file: &Value| parse(&file.to_string()).unwrap().case;
        let old = read(&file);
        assert_eq!((old.warm_up_ms, old.extra_attempts, old.checks_by_kind), (0, 0, false));
        file["case"]["checks_by_kind"] = json!(true);
        assert!(read(&file).checks_by_kind);
    }
}
