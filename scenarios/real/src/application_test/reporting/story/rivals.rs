//! Shows the two sides of a race, and the operations of a sign.

use super::evidence::{FEW, Pick, Runs, Tier};
use super::steps::Step;
use super::words;
use crate::application_test::observation::claims::{Kind, Sign};
use crate::application_test::observation::{Effect, Operation};
use crate::application_test::running::Fault;

/// How many requests of each side of a race are shown.
const MAX_REQUESTS: usize = 7;

impl<'a> Runs<'a> {
    fn operation(&self, index: usize) -> Option<&'a Operation> {
        self.steps[index].operation.as_ref().filter(|_| self.steps[index].is_exchange())
    }

    /// The steps of an operation's transaction, or else the step with its neighbour on its connection.
    fn side(&self, index: usize, own: &Operation, looks_back: bool) -> Vec<usize> {
        let on_connection = |it: &usize| {
            self.operation(*it).is_some_and(|it| it.route.connection == own.route.connection)
        };
        let mut all = Vec::from_iter((0..self.steps.len()).filter(on_connection));
        let place = all.partition_point(|it| *it < index);
        match own.transaction {
            Some(_) => all.retain(|it| {
                self.operation(*it).is_some_and(|it| it.transaction == own.transaction)
            }),
            None => {
                all = Vec::from_iter(
                    all.into_iter().skip(place.saturating_sub(looks_back.into())).take(2),
                )
            }
        }
        all.sort_by_key(|it| it.abs_diff(index));
        all.truncate(MAX_REQUESTS);
        all
    }

    /// The requests that follow a refusal on one side of a race, from a position on. They are often a faulty retry.
    fn reaction(&self, side: &[usize], from: usize) -> Vec<usize> {
        let refused = side.iter().copied().filter(|it| *it >= from && self.steps[*it].is_denied);
        let Some(refused) = refused.filter(|it| self.steps[*it].is_write).min() else {
            return Vec::new();
        };
        let is_own = |it: &Step| it.slot == self.steps[refused].slot && it.is_exchange();
        self.positions(refused + 1, is_own).take(FEW).collect()
    }

    /// Shows the request that a race holds back, and the rival that uses its data meanwhile. Returns the first, if there is a rival.
    pub(super) fn race(&self, fault: &Fault, picks: &mut Vec<Pick<'a>>) -> Option<usize> {
        let is_held = |it: &Step| {
            it.request.as_ref().is_some_and(|it| it.has_fault && it.sent.0 == fault.sent_ns)
        };
        let (held, own) =
            self.positions(0, is_held).find_map(|it| Some((it, self.operation(it)?)))?;
        let mut ours = self.side(held, own, true);
        // A request to another service relies on what its worker has read elsewhere.
        let is_read = |it: &usize| {
            self.steps[*it].slot == self.steps[held].slot
                && self.operation(*it).is_some()
                && !self.steps[*it].is_write
        };
        if !ours.iter().any(is_read) {
            ours.extend((0..held).rev().find(is_read));
        }
        let end = own.asked.as_ref().map_or(fault.end(), |it| it.arrived);
        let meanwhile = (held + 1..self.steps.len()).take_while(|it| self.steps[*it].at < end);
        let rivals = meanwhile
            .filter_map(|it| Some((it, self.operation(it)?)))
            .filter(|it| it.1.route.connection != own.route.connection);
        let conflicts = rivals.flat_map(|(index, theirs)| {
            ours.iter().filter_map(move |it| {
                let earlier = self.operation(*it)?;
                let is_twin = theirs.repeats_read(earlier) && theirs.route.role == own.route.role;
                let shared = earlier.shared_with(theirs)?;
                Some((
                    (
                        !is_twin,
                        theirs.is_denied(),
                        theirs.request.is_claim,
                        theirs.effect != Effect::Change || self.steps[index].is_announcement(),
                        std::cmp::Reverse(index),
                    ),
                    theirs,
                    shared,
                ))
            })
        });
        let ((.., std::cmp::Reverse(rival)), theirs, shared) = conflicts.min_by_key(|it| it.0)?;
        let shared = words::shorten(shared, 60, &[]);
        let notes = [
            match self.steps[held].reply {
                Some(_) => "the request of connection A takes effect only now".to_owned(),
                None => "this request of connection A is held back".to_owned(),
            },
            format!("meanwhile, connection B uses `{shared}`, on which A relies"),
        ];
        picks.extend(Pick::pair([held, rival], notes));
        for (mut side, label) in [(ours, 'A'), (self.side(rival, theirs, false), 'B')] {
            side.extend(self.reaction(&side, held));
            picks.extend(
                side.into_iter()
                    .map(|it| Pick { connection: Some(label), ..Pick::step(Tier::Decisive, it) }),
            );
        }
        Some(held)
    }

    /// Shows the claim of a sign, and what has happened to it.
    pub(super) fn sign(&self, operations: &[Operation], sign: &Sign, picks: &mut Vec<Pick<'a>>) {
        let object = words::shorten(&sign.object, 60, &[]);
        let notes = match sign.kind {
            Kind::TwoHolders => [
                "this holder goes on working after its session has ended".to_owned(),
                "the same lock is granted to a second worker".to_owned(),
            ],
            Kind::Leak => {
                ["this lock is never released", "its release is refused"].map(str::to_owned)
            }
            Kind::Intrusion => [
                format!("this worker takes `{object}`"),
                format!("`{object}` belongs to the other worker"),
            ],
            Kind::Redelivery => [
                format!("`{object}` is delivered"),
                format!("`{object}` is delivered again, while its first worker is still at it"),
            ],
            Kind::Orphan => [format!("`{object}` is delivered, and never finished"), String::new()],
            Kind::Silence => ["this worker never sends it again".to_owned(), String::new()],
            Kind::Stall => ["the last success of this step".to_owned(), String::new()],
            Kind::Repetition => {
                [format!("`{object}` is written"), format!("`{object}` is written again")]
            }
        };
        let position = |index: Option<usize>| {
            let own = &operations[index?];
            let is_same = |it: &Step| {
                it.operation.as_ref().is_some_and(|it| (it.at, it.route) == (own.at, own.route))
            };
            self.positions(0, is_same).next()
        };
        match [sign.claim, sign.evidence].map(position) {
            [Some(first), Some(second)] => {
                picks.extend(Pick::pair([first, second], notes));
                if self.is_grant(&self.steps[second]) && self.steps[second].is_claim() {
                    self.release([first, second], picks);
                }
            }
            [Some(last), None] if sign.may_end() => {
                let [note, _] = notes;
                picks.push(Pick::step(Tier::Data, last).noted(note));
            }
            _ => {}
        }
    }
}
