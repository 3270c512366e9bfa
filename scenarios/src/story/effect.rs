//! Describes what a fault did.

use locklab_sim::outcome::Hits;

/// Describes the effect of a fault that had one, such as `dropped 3 messages`.
pub fn fault_effect(hits: &Hits) -> String {
    let (verb, one, several) = match hits.kind {
        "cut" | "partition" | "loss" | "renewal-loss" => ("blocked", "message", "messages"),
        "delay" | "reorder" => ("delayed", "message", "messages"),
        "duplicate" => ("duplicated", "message", "messages"),
        "pause" | "slow" => {
            ("delayed", "event (a message or timer)", "events (messages or timers)")
        }
        "crash" => ("caused", "crash", "crashes"),
        "disk-stall" | "disk-lie" => ("affected", "disk operation", "disk operations"),
        "end-session" | "delete-lock" => ("sent", "operator command", "operator commands"),
        "cancel" => ("cancelled", "call", "calls"),
        kind if kind.starts_with("clock-") => {
            ("affected", "event (a clock reading or timer)", "events (clock readings or timers)")
        }
        _ => ("affected", "event", "events"),
    };
    format!("{verb} {} {}", hits.count, if hits.count == 1 { one } else { several })
}
