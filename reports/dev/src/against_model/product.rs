//! The server products that the simulator models.

/// A server product whose model can be held against it. It is no lock: several locks may run on one product.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ServerProduct {
    /// Redis, whose locks are keys with a lease.
    Redis,
    /// PostgreSQL.
    Postgres,
    /// MariaDB.
    MariaDb,
    /// etcd.
    Etcd,
    /// ZooKeeper.
    ZooKeeper,
}

impl ServerProduct {
    /// All of them.
    pub(crate) const ALL: [Self; 5] =
        [Self::Redis, Self::Postgres, Self::MariaDb, Self::Etcd, Self::ZooKeeper];

    /// Returns the name of the recipe in `scenarios/servers/` that starts it.
    pub(crate) fn recipe(self) -> &'static str {
        match self {
            Self::Redis => "redis",
            Self::Postgres => "postgres",
            Self::MariaDb => "mariadb",
            Self::Etcd => "etcd",
            Self::ZooKeeper => "zookeeper",
        }
    }

    /// Returns the product that the recipe of this name starts.
    pub(crate) fn of_recipe(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|product| product.recipe() == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_product_has_a_recipe_of_its_own() {
        for product in ServerProduct::ALL {
            assert!(locklab_real::recipe(product.recipe()).is_ok(), "{product:?}");
            assert_eq!(ServerProduct::of_recipe(product.recipe()), Some(product));
        }
    }
}
