//! The faults and settings that cannot be applied to real programs.
//!
//! They are rejected before a run, because a run that ignored them would report guarantees as held
//! that were never tested.

use super::recipe::Recipe;
use locklab_driver::observable::{OBSERVABLE, may_be_client};
use locklab_sim::fault::{Crash, Fault, FaultAction, FaultSpec, LinkFault, NodeFault, Target};

/// Returns why a fault cannot be injected into a library on these servers, if it cannot.
pub fn unsupported_fault(fault: &Fault, recipe: &Recipe) -> Option<String> {
    why_unsupported(fault, recipe, false)
}

/// Like [`unsupported_fault`], for virtual time, where nodes have disks.
pub(crate) fn unsupported_in_virtual_time(fault: &Fault, recipe: &Recipe) -> Option<String> {
    why_unsupported(fault, recipe, true)
}

fn why_unsupported(fault: &Fault, recipe: &Recipe, has_disks: bool) -> Option<String> {
    let reason = match fault.when.event().filter(|(event, _)| !OBSERVABLE.contains(event)) {
        Some((event, _)) => format!("the event `{}` happens inside a server", event.name()),
        None => unsupported_action(&fault.kind, recipe, has_disks)?.to_owned(),
    };
    Some(format!(
        "the fault `{}` cannot be injected into a real library: {reason}",
        fault.kind.name()
    ))
}

fn unsupported_action(kind: &FaultSpec, recipe: &Recipe, has_disks: bool) -> Option<&'static str> {
    if matches!(kind, FaultSpec::Crash(Crash { flush: true, .. })) && !recipe.can_be_flushed() {
        return Some("the server configuration has no `flush` command");
    }
    match kind.does() {
        FaultAction::ToNodes(targets, action) => match action {
            NodeFault::Slow(_) => (!targets.0.iter().all(may_be_client))
                .then_some("only a client's application can be slowed; use `pause` or `delay`"),
            NodeFault::DiskStalled if has_disks => {
                targets.0.contains(&Target::Storage).then_some("the storage has no disk")
            }
            NodeFault::DiskStalled => Some("disks stall only in virtual time"),
            NodeFault::DiskLies => Some("a sync cannot be made to lie"),
            NodeFault::Cancels(_) => Some("only the calls of an async Rust lock can be dropped"),
            NodeFault::Operated(_) => {
                Some("server configurations have no such command; use `crash` with `flush = true`")
            }
            NodeFault::Paused
            | NodeFault::Crashed(_)
            | NodeFault::ClockSet(_)
            | NodeFault::ClockStrobes { .. }
            | NodeFault::ClockRate(_)
            | NodeFault::ClockFrozen => None,
        },
        FaultAction::ToLinks(_, action) => match action {
            LinkFault::Duplicate { .. } => Some("TCP discards duplicate packets"),
            LinkFault::RenewalLoss => Some("TCP cannot lose single requests; use `cut`"),
            LinkFault::Cut
            | LinkFault::Loss { .. }
            | LinkFault::Delay(_)
            | LinkFault::Reorder { .. } => None,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recipe;
    use locklab_scenarios::scenario::Scenario;

    fn reason(fault: &str, servers: &str) -> Option<String> {
        let text = format!("name = \"test\"\n[[fault]]\n{fault}");
        let scenario = Scenario::from_toml("test", &text).unwrap();
        unsupported_fault(&scenario.faults[0], &recipe(servers).unwrap())
    }

    #[test]
    fn unsupported_faults_are_named() {
        let stall = "when = \"1s\"\ndisk-stall = { target = \"servers\", for = \"1s\" }";
        assert!(reason(stall, "redis").unwrap().contains("`disk-stall`"));
        let pause = |event| {
            format!(
                "when = {{ event = \"{event}\" }}\npause = {{ target = \"leader\", for = \"1s\" }}"
            )
        };
        assert!(reason(&pause("renewed"), "redis").unwrap().contains("`renewed`"));
        assert_eq!(reason(&pause("granted"), "redis"), None);
    }

    #[test]
    fn flush_needs_a_recipe_command() {
        let flush = crate::scenario("operator-flush").unwrap();
        let on = |servers| unsupported_fault(&flush.faults[0], &recipe(servers).unwrap());
        assert_eq!(on("redis"), None);
        assert!(on("zookeeper").unwrap().contains("no `flush` command"));
    }
}
