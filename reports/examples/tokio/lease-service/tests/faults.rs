use lease_service::{Client, Guard};
use locklab::kit::{Cluster, Feature, Lock, Request, Result, Settings, Test};

struct Lease(Client);

impl Lock for Lease {
    type Guard = Guard;
    const FEATURES: &[Feature] = &[Feature::Leases, Feature::Renews, Feature::Tokens];

    async fn connect(settings: &Settings) -> Result<Self> {
        Ok(Self(Client::new(&settings.endpoints, settings.lease)))
    }
    async fn acquire(&self, request: &Request) -> Result<Option<Guard>> {
        Ok(Some(self.0.lock(&request.name).await))
    }
    async fn check(&self, guard: &mut Guard) -> Result<bool> {
        Ok(guard.is_held())
    }
    async fn release(&self, guard: Guard) -> Result<Option<bool>> {
        Ok(guard.unlock().await.map(|()| None)?)
    }
    fn token(guard: &Guard) -> Option<u64> {
        Some(guard.token)
    }
}

#[test]
fn survives_faults() {
    let cluster = Cluster::new(env!("CARGO_BIN_EXE_lease-server"), 3)
        .args(|node| [node.number])
        .args(|node| node.addresses.clone());
    Test::on(cluster).run::<Lease>();
}
