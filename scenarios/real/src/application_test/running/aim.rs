//! Finds the message of a fault again, after the faults before it or the programs have changed.

use super::case::{Case, Fault};
use super::driver::Mode;
use super::history::History;
use super::runner::Runner;
use crate::application_test::observation::Message;
use locklab_contract::time::Time;
use locklab_driver::RealError;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

/// How far beyond its old time a fault's message is looked for.
const MARGIN: Duration = Duration::from_secs(10);

/// How many of the messages before it tell a message from others with its label.
const CONTEXT: usize = 4;

/// What a worker has sent and received so far.
#[derive(Default)]
struct Past<'a> {
    labels: Vec<&'a str>,
    /// How many of them are like the message of the fault.
    occurrences: usize,
}

impl<'a> Past<'a> {
    fn push(&mut self, message: &'a Message, fault: &Fault) {
        self.labels.push(&message.label);
        self.occurrences += usize::from(message.label == fault.message);
    }

    /// How many of the last messages two pasts have in common.
    fn likeness(&self, other: &Past<'_>) -> usize {
        let pairs = self.labels.iter().rev().zip(other.labels.iter().rev());
        pairs.take(CONTEXT).take_while(|(own, theirs)| own == theirs).count()
    }
}

/// The message that best replaces that of a fault. With the run in which the fault was injected, that is the
/// one at the same place in the program. Otherwise, it is the nearest in time.
fn best<'a>(
    messages: impl Iterator<Item = &'a Message>,
    fault: &Fault,
    original: Option<&History>,
    is_eligible: impl Fn(&Message) -> bool,
) -> Option<&'a Message> {
    let wanted = original.map(|history| {
        let mut past = Past::default();
        let own = history.messages().filter(|it| it.route.worker == fault.worker);
        own.filter(|it| it.sent.0 < fault.sent_ns).for_each(|it| past.push(it, fault));
        past
    });
    let mut pasts = BTreeMap::<usize, Past<'_>>::new();
    let ranked = messages.filter_map(|message| {
        let past = pasts.entry(message.route.worker).or_default();
        let rank = (
            message.label != fault.message,
            wanted.as_ref().map(|it| Reverse(it.likeness(past))),
            message.route.worker != fault.worker,
            wanted.as_ref().map(|it| it.occurrences.abs_diff(past.occurrences)),
            message.sent.0.abs_diff(fault.sent_ns),
        );
        past.push(message, fault);
        is_eligible(message).then_some((rank, message))
    });
    ranked.min_by_key(|it| it.0).map(|it| it.1)
}

impl Runner<'_> {
    /// Moves each fault from `first` on to a message with its label. `original` is the run in which the
    /// faults had their present times, if there is one.
    pub(crate) fn aim(
        &mut self,
        mut case: Case,
        first: usize,
        original: Option<&History>,
    ) -> Result<Case, RealError> {
        for index in first..case.faults.len() {
            let earlier = case.with_faults(case.faults[..index].to_vec());
            let old = &case.faults[index];
            let survey = self.simulate(&earlier, Mode::Survey(Time(old.sent_ns) + MARGIN))?;
            // Two copies of a worker can send at the same instant.
            let is_later = |it: &Message| {
                earlier.faults.last().is_none_or(|last| {
                    it.sent.0 > last.sent_ns
                        || it.sent.0 == last.sent_ns && it.route.worker != last.worker
                })
            };
            let is_eligible = |it: &Message| {
                is_later(it)
                    && it.is_request == old.is_request
                    && it.route.peer == old.peer
                    && !it.route.is_reliable
            };
            if let Some(message) = best(survey.messages(), old, original, is_eligible) {
                case.faults[index] = old.moved_to(message);
            }
        }
        case.faults.sort_by_key(|fault| fault.sent_ns);
        Ok(case)
    }
}
