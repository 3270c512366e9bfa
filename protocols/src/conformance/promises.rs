//! The kind of each lock and its promises, by settings, compared with `golden/promises.txt`. Read
//! the difference; then `LOCKLAB_REWRITE=1 cargo test -p locklab-protocols --lib promises` rewrites the file.

use super::{Conformance, Inspection, hold_against_golden};
use crate::contract::{Protocol, Semantics};
use crate::family::Family;
use std::fmt::Write;

/// Returns the properties of a lock as text: `, reentrant, fenced`.
fn kinds(semantics: Semantics) -> String {
    let Semantics { reentrant, fenced, renews, .. } = semantics;
    let kinds = [(reentrant, "reentrant"), (fenced, "fenced"), (renews, "renews")];
    kinds.iter().filter(|(is, _)| *is).map(|(_, kind)| format!(", {kind}")).collect()
}

/// Writes a heading with the settings, and a line for each promise.
fn promises(set: &str, protocol: &impl Protocol, out: &mut String) {
    let (name, servers) = (protocol.name(), protocol.servers());
    let kinds = kinds(protocol.semantics());
    let _ = writeln!(out, "# {name} with {servers} servers{kinds}{set}");
    for promise in protocol.promises() {
        let assumes: Vec<String> = promise.assumes.iter().map(ToString::to_string).collect();
        let _ = writeln!(out, "{}: {}", promise.guarantee, assumes.join("; "));
    }
}

struct Promises;

impl Inspection for Promises {
    fn inspect<F: Family<Protocol: Conformance>>(&mut self, folder: &'static str) {
        let mut now = String::new();
        for lock in F::locks() {
            for (set, variant) in lock.usual.variants() {
                promises(&set, &variant, &mut now);
            }
        }
        hold_against_golden(folder, "promises", &now);
    }
}

#[test]
fn promises_are_what_they_were() {
    crate::locks::inspect(&mut Promises);
}
