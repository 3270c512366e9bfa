use locklab::kit::{Feature, Lock, Request, Result, Settings, Test};
use postgres_lock::Guard;

struct Advisory(tokio_postgres::Config);

impl Lock for Advisory {
    type Guard = Guard;
    // Without `Leases`, the lock ends with its connection.
    const FEATURES: &[Feature] = &[Feature::Concurrent];

    async fn connect(settings: &Settings) -> Result<Self> {
        Ok(Self(format!("postgresql://postgres@{}", settings.endpoints[0]).parse()?))
    }
    async fn acquire(&self, request: &Request) -> Result<Option<Guard>> {
        Ok(Some(postgres_lock::lock(&self.0, &request.name).await?))
    }
    async fn check(&self, guard: &mut Guard) -> Result<bool> {
        Ok(guard.check().await.map(|()| true)?)
    }
    async fn release(&self, guard: Guard) -> Result<Option<bool>> {
        Ok(Some(guard.unlock().await?))
    }
}

#[test]
fn advisory_lock_survives_faults() {
    Test::new("postgres").run::<Advisory>();
}
