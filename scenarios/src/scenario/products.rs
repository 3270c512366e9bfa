//! Product names in scenarios.
//!
//! A product such as `redis-py` is accepted wherever a scenario names a lock. It also inherits
//! what the scenario specifies for its profile and for its algorithm; see [`Product::names`].

use super::error::FormError;
use super::form::{Form, Sometimes};
use super::lock::{KnownLocks, LockFormValue};
use super::placed::Named;
use super::{LockSettings, Scenario};
use locklab_contract::family::Description;
use locklab_protocols::profiles::{self, Product};
use toml::Spanned;

/// Returns the names under which a scenario can refer to a lock, most specific first.
pub(super) fn names_of(lock: &Description) -> Vec<&'static str> {
    Product::of(lock).map_or_else(|| vec![lock.name], Product::names)
}

/// Replaces aliases in a file by canonical names, and returns `locks` plus the products that the
/// file names or is read for.
pub(super) fn resolve<'a>(
    form: &mut Form,
    locks: &KnownLocks<'a>,
) -> Result<KnownLocks<'a>, FormError> {
    let mut names = Resolver { locks, products: locks.chosen_products() };
    for name in &mut form.protocols {
        names.resolve(name)?;
    }
    names.resolve_keys(&mut form.expect, |_| true)?;
    names.resolve_keys(&mut form.sometimes, |value| matches!(value, Sometimes::Of(_)))?;
    let clients = form.client.values_mut().map(|client| &mut client.lock);
    let servers = form.server.values_mut().map(|server| &mut server.lock);
    for table in clients.chain(servers).chain([&mut form.lock]) {
        names.resolve_keys(table, |value| matches!(value, LockFormValue::Of(_)))?;
    }
    Ok(locks.with_products(&names.products))
}

struct Resolver<'a> {
    locks: &'a KnownLocks<'a>,
    products: Vec<&'static Product>,
}

impl Resolver<'_> {
    /// Makes a name canonical. An unknown name is left for later validation to report.
    fn resolve(&mut self, name: &mut Spanned<String>) -> Result<(), FormError> {
        if self.locks.get(name.as_ref()).is_some() {
            return Ok(());
        }
        let typed = profiles::normalize(name.as_ref());
        let is_called =
            |lock: &&Description| lock.name == typed || lock.also_called.contains(&&*typed);
        if let Some(lock) = self.locks.all().find(is_called) {
            lock.name.clone_into(name.get_mut());
        } else if let Some(product) = profiles::find(&typed) {
            product.name().clone_into(name.get_mut());
            self.products.push(product);
        } else if let Some(why) = profiles::why_not_modelled(&typed) {
            return Err(FormError::new(name.span(), why));
        }
        Ok(())
    }

    /// Resolves the keys of those entries of a table that are about a lock.
    fn resolve_keys<T>(
        &mut self,
        table: &mut Named<T>,
        is_about_a_lock: impl Fn(&T) -> bool,
    ) -> Result<(), FormError> {
        for (mut name, value) in std::mem::take(table) {
            if is_about_a_lock(value.as_ref()) {
                self.resolve(&mut name)?;
            }
            if table.contains_key(&name) {
                let text =
                    format!("two tables are about `{}`, under different names", name.as_ref());
                return Err(FormError::new(name.span(), text).help("merge them into one"));
            }
            table.insert(name, value);
        }
        Ok(())
    }
}

impl Scenario {
    /// Like [`lists`](Self::lists), but a product is also listed if its profile or algorithm is.
    pub fn lists_lock(&self, lock: &Description) -> bool {
        names_of(lock).into_iter().any(|name| self.lists(name))
    }

    /// Returns the products that it names in `protocols`, `[expect]`, `[sometimes]` or `[lock]`.
    pub fn products(&self) -> Vec<&'static Product> {
        let tables = self.lock.keys_for_some().map(|(table, _)| table);
        let names = self.protocols.iter().chain(self.expect.keys()).chain(self.sometimes_of.keys());
        let names: Vec<&str> = names.map(String::as_str).chain(tables).collect();
        profiles::products().iter().filter(|product| names.contains(&product.name())).collect()
    }

    /// Returns why a product cannot run with these settings. Settings that a product inherits may
    /// have been validated only for its algorithm.
    pub(crate) fn conflict_with(&self, product: &'static Product) -> Option<String> {
        let lock = product.description();
        let deployment = |settings: &LockSettings| {
            product.deployment_with(&settings.of(lock)).map(|on| &on.name)
        };
        let of_nodes = self.locks_of_nodes().map(|(_, own)| self.lock.with(own));
        [self.lock.clone()].into_iter().chain(of_nodes).find_map(|settings| {
            if deployment(&settings) != deployment(&self.lock) {
                return Some("the deployment must be the same for all nodes".to_owned());
            }
            lock.check(&settings.of(lock), self.servers_for(lock))
                .err()
                .map(|invalid| invalid.to_string())
        })
    }
}
