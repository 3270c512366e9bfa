//! Limits the connections to a process's ports.
//!
//! Any local process can connect, and then stay silent or never finish a long frame. Both the
//! number of connections and the memory of partial frames are therefore bounded, across all ports
//! of a process. At the connection limit, the oldest connection that has not sent a frame is
//! closed, or else the oldest of all. At the memory limit, the connection with the oldest partial
//! frame is closed. A node of the run sends complete frames as soon as it connects, and reconnects
//! when necessary, so unknown clients cannot block it.

use crate::frame::LONGEST;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, ReadBuf};
use tokio::net::TcpStream;
use tokio::task::AbortHandle;

/// The number of connections that all ports of a process have at once, at most.
const CONNECTIONS: usize = 512;

/// So many bytes of frames that have begun are kept, at the most. The buffers that they are in may be
/// twice as large.
const UNFINISHED: usize = 4 * LONGEST as usize;

/// The connections of a process, as its ports share them.
#[derive(Clone, Debug)]
pub struct ConnectionLimiter(Rc<RefCell<LimiterState>>);

#[derive(Debug)]
struct LimiterState {
    most: usize,
    /// The number of connections that were made.
    made: u64,
    /// First those from which no frame came yet, then the others, each in the order of their coming,
    /// as the tasks that hear them.
    connections: BTreeMap<(bool, u64), AbortHandle>,
    /// The number of frames that have begun.
    begun: u64,
    /// The frames that have begun and were not heard, in that order: so many bytes have come of each.
    unfinished: BTreeMap<u64, (usize, AbortHandle)>,
    /// The sum of these bytes.
    bytes: usize,
}

/// One connection, until it is closed.
#[derive(Debug)]
pub(super) struct LimitedConnection {
    place: (bool, u64),
    stream: TcpStream,
    /// The number of the frame that has begun.
    frame: Option<u64>,
    limiter: ConnectionLimiter,
}

impl ConnectionLimiter {
    /// No connection yet; at once there are at most so many.
    pub(super) fn new(most: usize) -> Self {
        Self(Rc::new(RefCell::new(LimiterState {
            most,
            made: 0,
            connections: BTreeMap::new(),
            begun: 0,
            unfinished: BTreeMap::new(),
            bytes: 0,
        })))
    }

    /// No connection yet, at the ports of a process to which so many others connect.
    pub fn of_process(others: usize) -> Self {
        Self::new(CONNECTIONS.max(2 * others))
    }

    /// Accepts a connection, which a task of its own hears.
    pub(super) fn accept<F: Future<Output = ()> + 'static>(
        &self,
        stream: TcpStream,
        hear: impl FnOnce(LimitedConnection) -> F,
    ) {
        self.0.borrow_mut().made += 1;
        let place = (false, self.0.borrow().made);
        let connection = LimitedConnection { place, stream, frame: None, limiter: self.clone() };
        let task = tokio::task::spawn_local(hear(connection));
        let mut state = self.0.borrow_mut();
        if state.connections.len() >= state.most
            && let Some((_, oldest)) = state.connections.pop_first()
        {
            oldest.abort();
        }
        state.connections.insert(place, task.abort_handle());
    }
}

impl LimiterState {
    /// So many bytes more came of a frame.
    fn grow(&mut self, frame: u64, bytes: usize, task: &AbortHandle) {
        self.unfinished.entry(frame).or_insert_with(|| (0, task.clone())).0 += bytes;
        self.bytes += bytes;
        while self.bytes > UNFINISHED
            && let Some((_, (bytes, oldest))) = self.unfinished.pop_first()
        {
            self.bytes -= bytes;
            oldest.abort();
        }
    }

    fn end(&mut self, frame: Option<u64>) {
        if let Some((bytes, _)) = frame.and_then(|frame| self.unfinished.remove(&frame)) {
            self.bytes -= bytes;
        }
    }
}

impl LimitedConnection {
    /// Takes note that a whole frame came.
    pub(super) fn spoke(&mut self) {
        let mut state = self.limiter.0.borrow_mut();
        if let Some(task) = state.connections.remove(&self.place) {
            self.place.0 = true;
            state.connections.insert(self.place, task);
        }
    }

    /// Takes note that its frame is in other hands now.
    pub(super) fn was_heard(&mut self) {
        self.limiter.0.borrow_mut().end(self.frame.take());
    }
}

impl AsyncRead for LimitedConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        let bytes = buffer.filled().len() - before;
        let connection = &mut *self;
        let state = &mut *connection.limiter.0.borrow_mut();
        // One that is not there any more was closed.
        if let Some(task) = state.connections.get(&connection.place).cloned().filter(|_| bytes > 0)
        {
            let frame = *connection.frame.get_or_insert_with(|| {
                state.begun += 1;
                state.begun
            });
            state.grow(frame, bytes, &task);
        }
        Poll::Ready(Ok(()))
    }
}

impl Drop for LimitedConnection {
    fn drop(&mut self) {
        let mut state = self.limiter.0.borrow_mut();
        state.end(self.frame);
        state.connections.remove(&self.place);
    }
}
