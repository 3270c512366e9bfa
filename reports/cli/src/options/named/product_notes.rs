//! What a result under a product's name must disclose.

use locklab_protocols::profiles::{Product, TIMEOUTS};
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::scenario::{LEASE, Scenario, SettingsTable};
use locklab_scenarios::story::span;

/// Returns the notes for a lock in a scenario, or in any scenario: what the simulation of a product
/// omits or assumes, and whether it runs with a lease other than its default.
pub(crate) fn notes(lock: &RegisteredLock, scenario: Option<&Scenario>) -> Vec<String> {
    let Some(product) = lock.product() else { return Vec::new() };
    let settings = lock.overrides(scenario.unwrap_or(&Scenario::default()));
    let caveats = product.caveats(&settings).into_iter().map(str::to_owned);
    let notes = caveats.chain(lease_note(lock, product, &settings, scenario.is_some()));
    notes.map(|note| format!("note: {}: {note}", product.name())).collect()
}

/// Returns settings under which no note is about the common lease.
pub(crate) fn own_timeouts() -> Scenario {
    Scenario::default().set_of("where-possible", TIMEOUTS, "product")
}

fn lease_note(
    lock: &RegisteredLock,
    product: &Product,
    settings: &SettingsTable,
    is_one_scenario: bool,
) -> Option<String> {
    if settings.contains_key(LEASE) || settings.get(TIMEOUTS).is_some_and(|set| set == "product") {
        return None;
    }
    let common = lock.default_lease()?;
    let own = product.default_lease().filter(|own| *own != common)?;
    let common = span(common);
    let own = span(own);
    let value = own.replace(' ', "");
    let used = match is_one_scenario {
        true => format!("This scenario sets the lock's TTL or failure timeout to {common}"),
        false => format!(
            "The lock's TTL or failure timeout is set to {common}, unless a scenario overrides it"
        ),
    };
    Some(format!("{used}. To use the product's default of {own}, pass `--lease {value}`."))
}
