//! Notices a write that takes effect twice.
//!
//! The run without faults shows which values are new each time, such as the number of an order or the
//! next value of a counter. One that comes back is work that is done twice, or a lost update. The
//! traffic does not show whether that matters, so it never proves a bug.

use super::{Kind, Scene, Sign, is_committed};
use crate::application_test::observation::{Effect, Operation, Party, Step, Vocabulary};
use crate::secrets::mask_report;
use crate::virtual_time::wire::brief;
use std::collections::{BTreeMap, BTreeSet};

/// A value is new each time if at least this many writes show it.
const MIN_WRITES: usize = 3;

/// The writes whose values are compared: all additions of a step, or its changes of one row or key.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Series {
    step: Step,
    target: Vec<String>,
}

/// The positions of the values that are new in each write of a series.
#[derive(Debug, Default)]
pub(super) struct Writes(BTreeMap<Series, Vec<usize>>);

/// The positions of the writes that have taken effect, by their series.
fn series(operations: &[Operation], vocabulary: &Vocabulary) -> BTreeMap<Series, Vec<usize>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (position, it @ Operation { route, request, .. }) in operations.iter().enumerate() {
        // Workers compete for a claim by design, and a worker that is called makes its own writes.
        let is_data = request.is_cumulative || route.party == Party::Server && !request.is_claim;
        // An endpoint acts on each request that arrives. A server's lost reply leaves the effect open.
        let is_known = it.conclusion().is_some() || route.party == Party::Endpoint;
        let is_done = it.effect == Effect::Change && is_known && !it.is_denied();
        if is_data
            && is_done
            && route.party != Party::Worker
            && !route.is_reliable
            && is_committed(operations, position)
        {
            let target = it.writes().map(str::to_owned).chain(request.selectors.iter().cloned());
            let target = target.filter(|_| !request.is_cumulative).collect();
            let step = vocabulary.step(it).outline();
            all.entry(Series { step, target }).or_default().push(position);
        }
    }
    all
}

impl Writes {
    pub(super) fn learn(operations: &[Operation], vocabulary: &Vocabulary) -> Self {
        let new_values = |(series, writes): (Series, Vec<usize>)| {
            let values = |write: &usize| &operations[*write].request.values;
            let is_new = |field: &usize| {
                let all = writes.iter().filter_map(|it| values(it).get(*field));
                BTreeSet::from_iter(all).len() == writes.len()
            };
            let fields = Vec::from_iter((0..values(&writes[0]).len()).filter(is_new));
            (writes.len() >= MIN_WRITES && !fields.is_empty()).then_some((series, fields))
        };
        Self(series(operations, vocabulary).into_iter().filter_map(new_values).collect())
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(|it| &*it.step.name)
    }

    /// The first repetition in each series.
    pub(super) fn signs(&self, scene: &Scene<'_>, vocabulary: &Vocabulary) -> Vec<Sign> {
        let operations = scene.operations;
        let is_expected = |pair: [usize; 2]| {
            let [first, second] = pair.map(|it| &operations[it]);
            let has_crashed = scene.exit(first).is_some_and(|it| it.is_crash && it.at <= second.at);
            match second.request.is_cumulative {
                true => scene.is_at_least_once && has_crashed,
                // A worker that sets its own value again changes nothing.
                false => first.route.worker == second.route.worker,
            }
        };
        let repetition = |(series, writes): (Series, Vec<usize>)| {
            let (fields, mut latest) = (self.0.get(&series)?, BTreeMap::new());
            let mut all = writes.iter().flat_map(|write| fields.iter().map(|it| (*write, *it)));
            all.find_map(|(write, field)| {
                let value = operations[write].request.values.get(field)?;
                let pair = [latest.insert((field, value), write)?, write];
                (!is_expected(pair)).then(|| Sign {
                    subject: series.step.name.clone(),
                    object: brief(&mask_report(value)),
                    ..Sign::between(Kind::Repetition, operations, pair)
                })
            })
        };
        series(operations, vocabulary).into_iter().filter_map(repetition).collect()
    }
}
