//! Transcript text for nodes and messages, and the settings that the conformance suite tests.

use super::{
    ShardedClient, ShardedLock, ShardedMessage, ShardedServer, SlotId, SlotMove, SlotPlace,
};
use locklab_conformance::{Conformance, or_nothing};
use std::fmt;
use std::time::Duration;

impl Conformance for ShardedLock {
    fn show_server(server: &ShardedServer) -> String {
        or_nothing(server.served().map(|slot| format!("serves {slot}")).collect())
    }

    fn show_client(client: &ShardedClient) -> String {
        let places = client.places().iter().map(|(slot, place)| format!("{slot} is at {place}"));
        or_nothing(places.collect())
    }

    fn variants(&self) -> Vec<(String, Self)> {
        let (every, slow) = (Duration::from_secs(10), Duration::from_millis(50));
        vec![
            (String::new(), *self),
            (", moves_every = 10s".to_owned(), Self { moves_every: Some(every), ..*self }),
            (", slow_after = 50ms".to_owned(), Self { slow_after: Some(slow), ..*self }),
        ]
    }

    fn in_a_small_world(&self) -> Self {
        Self { slots: 2, moves_every: Some(Duration::from_secs(1)), ..*self }
    }
}

impl fmt::Display for SlotId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "slot {}", self.0)
    }
}

impl fmt::Display for SlotPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (move {})", self.server, self.moves)
    }
}

impl fmt::Display for SlotMove {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.slot, self.to)
    }
}

impl fmt::Display for ShardedMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ticket(message) => write!(f, "{message}"),
            Self::Moved(lock, place) => write!(f, "{lock} is at {place}"),
            Self::Hand(moves, lines) => {
                let waiting: usize = lines.0.values().map(|line| line.tickets.len()).sum();
                write!(f, "takes {moves}, with {waiting} in line")
            }
            Self::Taken(moves) => write!(f, "has taken {moves}"),
            Self::Ask => f.write_str("give me your next slot"),
            Self::Probe(number) => write!(f, "are you slow? (no. {number})"),
            Self::Alive(number) => write!(f, "here (no. {number})"),
            Self::Relieve(asked) => write!(f, "give me a slot, I had {asked} messages"),
        }
    }
}
