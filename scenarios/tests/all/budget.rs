//! A check that could not decide goes on for longer if it is allowed to.

use locklab_contract::contract::{Guarantee, Promise, Semantics};
use locklab_core::spec::Verdict;
use locklab_scenarios::any_lock::AnyLock;
use locklab_scenarios::catalogue;
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_sim::{Recording, RunOutcome, Schedule};

/// A lock of whose runs the check says that it took too many steps.
#[derive(Debug)]
struct Undecided(Box<dyn AnyLock>);

fn undecided(mut outcome: RunOutcome) -> RunOutcome {
    let reason = "too many steps".to_owned();
    outcome.verdicts.insert(Guarantee::Linearizable, Verdict::Unknown { reason });
    outcome
}

impl AnyLock for Undecided {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn servers(&self) -> usize {
        self.0.servers()
    }

    fn promises(&self) -> Vec<Promise> {
        self.0.promises()
    }

    fn semantics(&self) -> Semantics {
        self.0.semantics()
    }

    fn run(&self, scenario: &Scenario, seed: u64, record: Recording<'_>) -> RunOutcome {
        undecided(self.0.run(scenario, seed, record))
    }

    fn record_schedule(
        &self,
        to: &Scenario,
        seed: u64,
        record: Recording<'_>,
    ) -> (RunOutcome, Schedule) {
        let (outcome, schedule) = self.0.record_schedule(to, seed, record);
        (undecided(outcome), schedule)
    }

    fn replay(
        &self,
        scenario: &Scenario,
        schedule: &Schedule,
        record: Recording<'_>,
    ) -> RunOutcome {
        undecided(self.0.replay(scenario, schedule, record))
    }
}

#[test]
fn what_could_not_be_decided_is_decided_with_more_steps() {
    let scenario = catalogue::find("gc-pause-past-lease").expect("it is in the catalogue");
    let builtin = Registry::builtin();
    let known = builtin.build("ttl", &scenario).expect("it is built in");
    let description = builtin.entry("ttl").expect("it is built in").description().clone();
    let vague = Registry::empty().with_setup(description, |scenario| {
        Undecided(Registry::builtin().build("ttl", scenario).expect("it is built in"))
    });
    let lock = |registry: Registry| registry.build("ttl", &scenario).expect("it is there");
    let (usual, patient) = (lock(vague.clone().with_budget(1)), lock(vague.with_budget(10)));
    let records: [fn() -> Recording<'static>; 2] =
        [|| Recording::Nothing, || Recording::Everything];
    for record in records {
        let open = usual.run(&scenario, 1, record());
        assert!(matches!(open.verdicts[&Guarantee::Linearizable], Verdict::Unknown { .. }));
        assert_eq!(patient.run(&scenario, 1, record()), known.run(&scenario, 1, record()));
    }
}

#[test]
fn more_steps_for_its_check_do_not_make_a_run_hold_that_was_given_up() {
    let scenario = Scenario { max_events: 2_000, ..Scenario::default() };
    let lock = Registry::builtin().with_budget(10).build("ttl", &scenario).expect("it is known");
    let verdicts = lock.run(&scenario, 1, Recording::Nothing).verdicts;
    assert!(verdicts.values().all(|one| matches!(one, Verdict::Unknown { .. })), "{verdicts:?}");
}
