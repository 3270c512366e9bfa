//! Has a server reject a worker's request, just before it would read it.

use super::Driver;
use super::halts::Refusal;
use crate::application_test::observation::{Party, Route};
use crate::campaign::fault::Action;
use crate::virtual_time::rejections::{apply, sender};
use crate::virtual_time::wire::Edit;
use locklab_virtual_time::Delivery;

impl Driver<'_> {
    /// Edits a write that has just arrived, if a rejection needs that. It must not have been recorded yet.
    pub(super) fn intercept(&mut self, route: Route, delivery: &Delivery) -> Option<Edit> {
        let place = (Action::Reject, delivery.sent.0, route.worker, route.peer);
        let mut faults = self.case.faults.iter();
        let is_due = faults.any(|it| (it.action, it.sent_ns, it.worker, it.peer) == place);
        let client = self.application.slot(route.worker);
        let decoder = self.history.recorder.decoder(route.connection);
        let edit = if is_due
            && delivery.to_server
            && let Some(fault) = self.injector.pending_rejection(client, route.peer)
            && let Some(edit) = decoder.reject(&delivery.bytes)
        {
            self.injector.record_hits(fault, 1);
            edit
        } else if delivery.to_server
            && route.party != Party::Worker
            && (self.refusal == Refusal::Everything
                || self.refusal == Refusal::Changes && decoder.changes_data(&delivery.bytes))
        {
            // What cannot be rejected is never read.
            decoder.reject(&delivery.bytes).unwrap_or(Edit { bytes: Vec::new(), reply: None })
        } else {
            decoder.continue_rejection(sender(delivery), &delivery.bytes)?
        };
        apply(self.machines.world(), delivery, &edit);
        Some(edit)
    }
}
