//! A node's queue of incoming messages, bounded in count and in total size.

use std::cell::Cell;
use std::rc::Rc;
use tokio::sync::mpsc;

/// So many bytes of messages wait for a node, at the most. What does not fit is lost, as on any
/// network.
const WAITING: usize = 16 * 1024 * 1024;

/// The slot through which messages come in.
#[derive(Debug)]
pub struct Slot<T> {
    queue: mpsc::Sender<(usize, T)>,
    bytes: Rc<Cell<usize>>,
}

/// The messages that have come in.
#[derive(Debug)]
pub struct Inbox<T> {
    queue: mpsc::Receiver<(usize, T)>,
    bytes: Rc<Cell<usize>>,
}

impl<T> Clone for Slot<T> {
    fn clone(&self) -> Self {
        Self { queue: self.queue.clone(), bytes: Rc::clone(&self.bytes) }
    }
}

impl<T> Slot<T> {
    /// Puts in a message that came as so many bytes, as soon as there are not too many.
    pub async fn put(&self, message: T, length: usize) {
        // If nobody takes messages any more, the process is at its end.
        let Ok(place) = self.queue.reserve().await else { return };
        let bytes = self.bytes.get() + length;
        if bytes <= WAITING {
            self.bytes.set(bytes);
            place.send((length, message));
        }
    }
}

impl<T> Inbox<T> {
    /// A mailbox for at most so many messages, with its slot.
    pub fn with_slot(most: usize) -> (Slot<T>, Self) {
        let (sender, receiver) = mpsc::channel(most);
        let bytes = Rc::default();
        (Slot { queue: sender, bytes: Rc::clone(&bytes) }, Self { queue: receiver, bytes })
    }

    /// The next message; `None` if no more can come.
    pub async fn recv(&mut self) -> Option<T> {
        let next = self.queue.recv().await;
        self.taken(next)
    }

    /// The next message, if one has come.
    pub(crate) fn try_recv(&mut self) -> Option<T> {
        let next = self.queue.try_recv().ok();
        self.taken(next)
    }

    /// The number of messages that wait.
    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    fn taken(&self, next: Option<(usize, T)>) -> Option<T> {
        let (length, message) = next?;
        self.bytes.set(self.bytes.get() - length);
        Some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_does_not_fit_is_lost_and_room_comes_back() {
        let (slot, mut inbox) = Inbox::with_slot(8);
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        runtime.block_on(async {
            for (message, length) in [(1, WAITING - 1), (2, 2), (3, 1)] {
                slot.put(message, length).await;
            }
            assert_eq!((inbox.try_recv(), inbox.len()), (Some(1), 1), "the second did not fit");
            slot.put(4, 2).await;
            assert_eq!((inbox.recv().await, inbox.recv().await), (Some(3), Some(4)));
            assert_eq!((inbox.try_recv(), inbox.bytes.get()), (None, 0));
        });
    }
}
