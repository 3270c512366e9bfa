//! Accepts the frames on a node's port that are messages for this node.

use super::{IncomingMessage, Journal, MAILBOX, Notice, Notify};
use crate::frame::{self, FrameError};
use crate::journal::{JournalEntry, NodeConfig, say};
use crate::mailbox::{ConnectionLimiter, Deliver, Inbox, Port, receive_frames, report_sparsely};
use locklab_contract::contract::{Erased, Protocol};
use locklab_contract::id::NodeId;
use locklab_contract::system::SystemConfig;
use locklab_sim::aim::slot_of;
use std::rc::Rc;

/// Opens the mailbox: what comes in at the port, if it is a message for this node. What is refused
/// is told to the host, or to the person who has the place of one.
pub(super) fn mailbox(
    port: Port,
    setting: &SystemConfig<Erased>,
    config: &NodeConfig,
    journal: Journal,
    notify: Option<Notify>,
) -> Inbox<IncomingMessage> {
    let (slot, messages) = Inbox::with_slot(MAILBOX);
    let (me, protocol, clients) = (config.node, setting.protocol.clone(), setting.clients);
    let deliver: Deliver = Rc::new(move |payload: Vec<u8>| {
        let (slot, length) = (slot.clone(), payload.len());
        let message = frame::open(&payload).and_then(|envelope| envelope.decode(&protocol));
        let message = message.and_then(|envelope| {
            let (from, to) = (envelope.from, envelope.to);
            let known = number_of(from) > 0 && slot_of(from, protocol.servers(), clients).is_some();
            if to == me && known {
                Ok(envelope)
            } else {
                Err(FrameError::Misaddressed { from, to })
            }
        });
        Box::pin(async move {
            slot.put(message?, length).await;
            Ok(())
        })
    });
    let refuse = report_sparsely(move |times, refusal| {
        if let Some(notify) = &notify {
            notify(Notice::Rejected { count: times, reason: refusal });
        }
        let entry = JournalEntry::Refused { times, reason: refusal.to_string() };
        let _gone = say(&mut *journal.borrow_mut(), &entry);
    });
    let limiter = ConnectionLimiter::of_process(setting.protocol.servers() + clients);
    tokio::task::spawn_local(receive_frames(port, limiter, config.run, deliver, refuse));
    messages
}

fn number_of(node: NodeId) -> u32 {
    match node {
        NodeId::Server(id) => id.0,
        NodeId::Client(id) => id.0,
        NodeId::Storage => 1,
    }
}
