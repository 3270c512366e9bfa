//! Product profiles: which algorithm and settings imitate a real lock library.
//!
//! A [`Profile`] is a TOML file in the `profiles/` directory of the lock that imitates it. A
//! [`Deployment`] is a file in `deployments/` that describes how the servers are run. A [`Product`]
//! is a profile, optionally on a deployment, and can be simulated like any other lock.
//!
//! ```
//! # #[cfg(feature = "builtin-locks")] {
//! let product = locklab_protocols::profiles::find("RLock on ElastiCache").unwrap();
//! assert_eq!(product.name(), "redisson-on-elasticache");
//! assert_eq!(product.algorithm(), "ttl-replicated");
//! # }
//! ```

mod file;
mod product;
mod shared;
#[cfg(all(test, feature = "builtin-locks"))]
mod tests;

pub use file::{
    Behavior, Deployment, KnownBug, Profile, Replicated, SourcedSettings, SourcedValue,
};
pub use product::{DEPLOYED_ON, Product, TIMEOUTS};
pub use shared::SharedDifference;

use crate::locks;
use locklab_contract::family::Description;
use std::sync::LazyLock;

/// Joins a profile and a deployment in a product name.
const ON: &str = "-on-";

static ALGORITHMS: LazyLock<Vec<Description>> = LazyLock::new(locks::descriptions);

static PROFILES: LazyLock<Vec<Profile>> = LazyLock::new(|| {
    file::read_profiles(&embedded("profiles/"))
        .unwrap_or_else(|error| panic!("invalid built-in profile: {error}"))
});

static DEPLOYMENTS: LazyLock<Vec<Deployment>> = LazyLock::new(|| {
    file::read_deployments(&embedded("deployments/"))
        .unwrap_or_else(|error| panic!("invalid built-in deployment: {error}"))
});

static PRODUCTS: LazyLock<Vec<Product>> = LazyLock::new(|| {
    let variants = |profile: &'static Profile| {
        let deployed = profile.deployments().map(Some);
        [None].into_iter().chain(deployed).map(move |on| Product::new(profile, on))
    };
    PROFILES.iter().flat_map(variants).collect()
});

/// Returns the name and text of each TOML file in `directory`, over all built-in locks.
fn embedded(directory: &str) -> Vec<(&'static str, &'static str)> {
    let files = locks::FAMILIES.iter().flat_map(|family| locks::files(family));
    files
        .filter_map(|(path, text)| {
            Some((path.strip_prefix(directory)?.strip_suffix(".toml")?, *text))
        })
        .collect()
}

/// Returns every product: each profile, followed by its variants on deployments.
pub fn products() -> &'static [Product] {
    &PRODUCTS
}

/// Returns every deployment.
pub fn deployments() -> &'static [Deployment] {
    &DEPLOYMENTS
}

/// Returns the built-in locks in report order. A lock that is named after a product, such as
/// `etcd`, has that product's aliases and extra settings.
pub fn builtin_locks() -> Vec<Description> {
    let describe = |lock: &'static Description| named(lock.name).map_or(lock, Product::description);
    ALGORITHMS.iter().map(describe).cloned().collect()
}

/// Returns the canonical spelling of a typed name: `GET_LOCK` becomes `get-lock`.
pub fn normalize(name: &str) -> String {
    name.trim().to_lowercase().replace(['_', ' '], "-")
}

/// Finds a product by a name as people type it: a profile, a deployment (which implies its default
/// profile), or `PROFILE-on-DEPLOYMENT`. Aliases are accepted in each place.
pub fn find(name: &str) -> Option<&'static Product> {
    let name = normalize(name);
    let profile = |name: &str| PROFILES.iter().find(|profile| profile.is_called(name));
    let deployment = |name: &str| DEPLOYMENTS.iter().find(|on| on.is_called(name));
    if let Some(profile) = profile(&name) {
        return named(&profile.name);
    }
    let (profile, deployment) = match name.split_once(ON) {
        Some((library, on)) => (&profile(library)?.name, deployment(on)?),
        None => deployment(&name).and_then(|on| Some((on.default_product.as_ref()?, on)))?,
    };
    named(&format!("{profile}{ON}{}", deployment.name))
}

/// Explains why [`find`] rejects a name that it recognizes: a product without a profile, or a
/// deployment that does not fit the profile. Returns `None` for an unknown name.
pub fn why_not_modelled(name: &str) -> Option<String> {
    let name = normalize(name);
    let closest = PROFILES.iter().find_map(|profile| {
        let reason = profile.closest_to.get(&name)?;
        Some(format!("the closest profile is `{}`: {reason}", profile.name))
    });
    let advice = closest.or_else(|| {
        let library = find(name.split_once(ON)?.0)?.profile();
        let names = library.deployments().map(|on| format!("`{}{ON}{}`", library.name, on.name));
        let names: Vec<String> = [format!("`{}`", library.name)].into_iter().chain(names).collect();
        Some(format!("the closest profiles are {}", names.join(", ")))
    })?;
    Some(format!("`{name}` is not modelled; {advice}"))
}

/// Returns the names that [`find`] accepts, except for `PROFILE-on-DEPLOYMENT` combinations.
pub fn names() -> impl Iterator<Item = &'static str> {
    let profiles = PROFILES.iter().map(|profile| (&profile.name, &profile.aliases));
    let standalone = DEPLOYMENTS.iter().filter(|on| on.default_product.is_some());
    let all = profiles.chain(standalone.map(|on| (&on.name, &on.aliases)));
    all.flat_map(|(name, aliases)| [name].into_iter().chain(aliases)).map(String::as_str)
}

/// Returns the product with exactly this name.
fn named(name: &str) -> Option<&'static Product> {
    PRODUCTS.iter().find(|product| product.name() == name)
}

/// Returns the built-in lock that a profile names.
fn algorithm(name: &str) -> &'static Description {
    let found = ALGORITHMS.iter().find(|lock| lock.name == name);
    found.unwrap_or_else(|| panic!("a built-in profile names the unknown algorithm `{name}`"))
}
