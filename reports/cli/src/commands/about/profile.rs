//! A product's profile, as `about` prints it.

use locklab_protocols::profiles::{Behavior, KnownBug, Product, SourcedSettings};
use locklab_scenarios::scenario::SettingsTable;

/// A heading with its list items.
pub(super) type Section = (String, Vec<String>);

/// Returns the sections of a profile that have content.
pub(super) fn sections(product: &Product) -> Vec<Section> {
    let profile = product.profile();
    let caveats = product.caveats(&SettingsTable::new()).into_iter().map(str::to_owned);
    let shared = product.shared_differences().map(|one| format!("{}: {}", one.topic, one.text));
    let hosted = product.deployment().into_iter().flat_map(|on| &on.differences);
    let own = hosted.chain(&profile.differences).cloned();
    let section = |heading: &str, items| (heading.to_owned(), items);
    let mut sections = vec![
        section("Profile", identity(product)),
        section("Limits of these results", caveats.collect()),
        section("Behavior", behavior(&profile.behavior)),
        section("Default timeouts", timeouts(&product.timeouts())),
        section("Settings of the simulation", sourced(&product.settings())),
        section("Known bugs", profile.bugs.iter().map(bug).collect()),
        section("Known differences", decisive(own)),
        section("Differences that the simulator causes", decisive(shared)),
        section("Deployments", deployments(product)),
        section("Sources of the profile", profile.sources.clone()),
    ];
    sections.retain(|(_, items)| !items.is_empty());
    sections
}

/// Returns the library's version and how it behaves.
pub(super) fn behavior_section(product: &Product) -> Section {
    let library = format!("Library: {}.", product.profile().library);
    let items = [library].into_iter().chain(behavior(&product.profile().behavior));
    ("Behavior".to_owned(), items.collect())
}

/// Keeps the differences that can change a decision: those that hide a violation of safety.
fn decisive(differences: impl Iterator<Item = String>) -> Vec<String> {
    let hides_a_violation = |difference: &String| {
        difference.split("can miss").skip(1).any(|rest| {
            let missed = rest.split(['.', ';']).next().unwrap_or_default();
            missed.contains("`mutual-exclusion`") || missed.contains("`no-lost-update`")
        })
    };
    differences.filter(hides_a_violation).collect()
}

fn identity(product: &Product) -> Vec<String> {
    let profile = product.profile();
    let mut items =
        vec![format!("Library: {}.", profile.library), format!("Server: {}.", profile.server)];
    items.extend(product.deployment().map(|on| format!("Deployment: {}.", on.about)));
    if !product.is_builtin() {
        items.push(format!("Algorithm: `{}`, with the settings below.", product.algorithm()));
    }
    items
}

fn behavior(behavior: &Behavior) -> Vec<String> {
    let answers = [
        ("Lease", &behavior.lease),
        ("Loss of the lock", &behavior.loss),
        ("Renewal", &behavior.renewal),
        ("Fencing token", &behavior.token),
        ("Waiting", &behavior.waiting),
        ("Persistence and failover", &behavior.persistence),
    ];
    answers.map(|(question, answer)| format!("{question}: {answer}")).into()
}

fn timeouts(timeouts: &SourcedSettings) -> Vec<String> {
    let mut items = sourced(timeouts);
    if !items.is_empty() {
        items.push(
            "`choose` uses these. A scenario uses them if `[lock]` has `timeouts = \"product\"`."
                .into(),
        );
    }
    items
}

fn sourced(settings: &SourcedSettings) -> Vec<String> {
    let items = settings.iter();
    items.map(|(key, set)| format!("{key} = {} ({})", set.value, set.source)).collect()
}

fn bug(bug: &KnownBug) -> String {
    let mutant = bug.mutant.as_ref().map(|id| format!(" Mutant {id} reproduces it."));
    let KnownBug { versions, what, source, .. } = bug;
    format!("{what} Versions: {versions}.{} Source: {source}", mutant.unwrap_or_default())
}

fn deployments(product: &Product) -> Vec<String> {
    let profile = product.profile();
    let others = profile.deployments().filter(|on| Some(*on) != product.deployment());
    others.map(|on| format!("{}-on-{}: {}", profile.name, on.name, on.about)).collect()
}
