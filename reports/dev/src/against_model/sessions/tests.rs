//! Each server answers as its model does, and not as a model with a mistake.

use super::*;
use std::path::Path;

const RUNS: u64 = 10;

#[derive(Clone, Copy, Debug)]
enum Mistake {
    LocksOutliveSessions,
    CancelledStaysInQueue,
    AnybodyUnlocks,
    DeadlockGoesUntold,
    TokensStandStill,
}

/// A model with a mistake planted in it.
struct WrongModel(Box<dyn SessionModel>, Mistake);

impl SessionModel for WrongModel {
    fn take(&mut self, session: usize, step: SessionStep, real: &Answers) -> Answers {
        let mut answers = match (self.1, step) {
            (Mistake::LocksOutliveSessions, SessionStep::End) => Answers::new(),
            (Mistake::CancelledStaysInQueue, SessionStep::Cancel(_)) => real.clone(),
            (Mistake::AnybodyUnlocks, SessionStep::Unlock(lock)) => {
                self.0.take(self.holder(lock).unwrap_or(session), step, real);
                // The answers are right: it shows only in who holds the lock.
                real.clone()
            }
            _ => self.0.take(session, step, real),
        };
        answers.retain(|_, answer| match (self.1, answer) {
            (Mistake::DeadlockGoesUntold, SessionAnswer::Deadlocked) => false,
            (Mistake::TokensStandStill, SessionAnswer::Granted(token)) => {
                *token = Some(1);
                true
            }
            _ => true,
        });
        answers
    }

    fn holder(&self, lock: LockId) -> Option<usize> {
        self.0.holder(lock)
    }

    fn is_reentrant(&self) -> bool {
        self.0.is_reentrant()
    }
}

/// Holds a server against the mistakes that any model can have and one of its own, then against its model.
fn tells_its_model_from_wrong_ones(product: ServerProduct, own: Mistake) {
    use Mistake::{AnybodyUnlocks, CancelledStaysInQueue, LocksOutliveSessions};
    let name = product.recipe();
    assert_eq!(locklab_real::recipe(name).expect("it is built in").why_not(), None);
    // Nobody kills this program: the janitor has nothing to do.
    let site = Site::new(Path::new("true")).expect("a site");
    let mut server = RealSessionServer::start(&site, product).expect("it starts");
    for mistake in [LocksOutliveSessions, CancelledStaysInQueue, AnybodyUnlocks, own] {
        let is_seen = (1..=RUNS).any(|number| {
            let mut wrong = WrongModel(server.model(), mistake);
            server.play_beside(&mut wrong, number).expect("it answers").is_some()
        });
        assert!(is_seen, "{mistake:?}");
    }
    for number in 1..=RUNS {
        assert_eq!(server.play(number).expect("it answers"), None, "{number}");
    }
    server.end();
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_real_postgres_answers_as_its_model_and_not_as_a_wrong_one() {
    tells_its_model_from_wrong_ones(ServerProduct::Postgres, Mistake::DeadlockGoesUntold);
}

#[test]
#[ignore = "needs MariaDB"]
fn a_real_mariadb_answers_as_its_model_and_not_as_a_wrong_one() {
    tells_its_model_from_wrong_ones(ServerProduct::MariaDb, Mistake::DeadlockGoesUntold);
}

#[test]
#[ignore = "needs etcd"]
fn a_real_etcd_answers_as_its_model_and_not_as_a_wrong_one() {
    tells_its_model_from_wrong_ones(ServerProduct::Etcd, Mistake::TokensStandStill);
}

#[test]
#[ignore = "needs ZooKeeper"]
fn a_real_zookeeper_answers_as_its_model_and_not_as_a_wrong_one() {
    tells_its_model_from_wrong_ones(ServerProduct::ZooKeeper, Mistake::TokensStandStill);
}
