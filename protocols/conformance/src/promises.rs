//! The kind of each lock and its promises, by settings, compared with `golden/promises.txt`. Read
//! the difference; then `LOCKLAB_REWRITE=1 cargo test --lib promises` rewrites the file.

use super::{Conformance, compare_with_golden};
use locklab_contract::contract::{Protocol, Semantics};
use locklab_contract::family::Family;
use std::fmt::Write;
use std::path::Path;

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

/// Compares the promises of a family with its golden file.
pub fn check<F: Family<Protocol: Conformance>>(directory: &Path) {
    let mut now = String::new();
    for lock in F::locks() {
        for (set, variant) in lock.usual.variants() {
            promises(&set, &variant, &mut now);
        }
    }
    compare_with_golden(directory, "promises", &now);
}
