use locklab::kit::{Feature, Lock, Request, Result, Settings, Test};
use redis_lease::{Client, Guard};

struct Lease(Client);

impl Lock for Lease {
    type Guard = Guard;
    const FEATURES: &[Feature] = &[Feature::Leases, Feature::Renews, Feature::Tokens];

    async fn connect(settings: &Settings) -> Result<Self> {
        Ok(Self(Client::new(&settings.endpoints[0], settings.lease)?))
    }
    async fn acquire(&self, request: &Request) -> Result<Option<Guard>> {
        Ok(Some(self.0.lock(&request.name).await))
    }
    async fn check(&self, guard: &mut Guard) -> Result<bool> {
        Ok(guard.is_held())
    }
    async fn release(&self, guard: Guard) -> Result<Option<bool>> {
        Ok(Some(guard.unlock().await?))
    }
    fn token(guard: &Guard) -> Option<u64> {
        Some(guard.token)
    }
}

#[test]
fn survives_faults() {
    Test::new("redis-synced").run::<Lease>();
}
