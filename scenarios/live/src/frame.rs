//! The wire format between nodes.
//!
//! A frame has a 21-byte little-endian header and a payload.
//!
//! | Bytes | Field |
//! | --- | --- |
//! | 4 | `LKLB` |
//! | 1 | encoding version, 1 |
//! | 8 | run id, known only to the nodes of the run |
//! | 4 | payload length, at most 4 MiB |
//! | 4 | CRC-32 (IEEE) of the payload |
//!
//! The payload is a postcard-encoded [`Envelope`]. Any local process can connect to a node, so an
//! invalid frame produces a [`FrameError`] and closes the connection without stopping the node.
//! Memory is not allocated in advance for the declared length.

use super::codec::decode_packet;
use locklab_contract::contract::{DecodeError, EncodedValue, Erased, Value};
use locklab_contract::id::NodeId;
use locklab_contract::system::Packet;
use locklab_contract::time::Time;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt};

const MAGIC: [u8; 4] = *b"LKLB";

/// The version of the encoding.
pub(crate) const VERSION: u8 = 1;

/// The length of a header, in bytes.
pub const HEADER: usize = 21;

/// The length of the longest payload, in bytes.
pub const LONGEST: u32 = 4 * 1024 * 1024;

/// The time that a frame that has begun may take to arrive.
const PATIENCE: Duration = Duration::from_secs(60);

/// A message with its addresses.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Envelope<M> {
    /// The node that sent it.
    pub from: NodeId,
    /// The node to which it goes.
    pub to: NodeId,
    /// The moment at which it was sent, by the count of its run.
    pub sent: Time,
    /// The message.
    pub body: Packet<M>,
}

impl Envelope<EncodedValue> {
    /// Decodes the message.
    ///
    /// # Errors
    ///
    /// If it is none of this protocol.
    pub fn decode(self, protocol: &Erased) -> Result<Envelope<Value>, FrameError> {
        let Self { from, to, sent, body } = self;
        let body = decode_packet(protocol, body);
        let body = body.map_err(|error| FrameError::Unreadable(error.to_string()))?;
        Ok(Envelope { from, to, sent, body })
    }
}

/// The reason that bytes are no frame, or not one for here.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum FrameError {
    /// The first bytes are not those of a frame.
    #[error("missing frame header")]
    Foreign,
    /// A frame of another version.
    #[error("unsupported frame version {0}; expected {VERSION}")]
    Version(u8),
    /// A frame of another run.
    #[error("the frame belongs to another run")]
    OtherRun,
    /// A payload that is longer than any.
    #[error("frame length {0} exceeds the maximum of {LONGEST} bytes")]
    Oversized(u32),
    /// It ended in the middle, or did not go on.
    #[error("truncated frame")]
    Truncated,
    /// The payload is not what was sent.
    #[error("checksum mismatch")]
    Damaged,
    /// The payload is no message.
    #[error("invalid payload: {0}")]
    Unreadable(String),
    /// A message for another node, or from nobody.
    #[error("misrouted frame from {from} to {to}")]
    Misaddressed {
        /// The node that sent it, as it says.
        from: NodeId,
        /// The node to which it goes, as it says.
        to: NodeId,
    },
}

/// The frame of a payload.
///
/// # Panics
///
/// If the payload is longer than [`LONGEST`]: no protocol here comes near it.
pub fn frame(run: u64, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).ok().filter(|length| *length <= LONGEST);
    let length = length.expect("a message is shorter than 4 MiB");
    let mut frame = Vec::with_capacity(HEADER + payload.len());
    frame.extend(MAGIC);
    frame.push(VERSION);
    frame.extend(run.to_le_bytes());
    frame.extend(length.to_le_bytes());
    frame.extend(crc32fast::hash(payload).to_le_bytes());
    frame.extend(payload);
    frame
}

/// The frame of a message.
///
/// # Panics
///
/// As [`frame`].
pub fn enclose<M: Serialize>(run: u64, envelope: &Envelope<M>) -> Vec<u8> {
    frame(run, &postcard::to_vec(envelope).expect("a message can be written down"))
}

/// A header that has been read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Header {
    /// The length of the payload.
    pub length: u32,
    checksum: u32,
}

impl Header {
    /// Reads a header.
    ///
    /// # Errors
    ///
    /// If it is none, or not one of this run.
    pub(crate) fn read(bytes: &[u8; HEADER], run: u64) -> Result<Self, FrameError> {
        let (magic, rest) = bytes.split_first_chunk::<4>().expect("21 bytes");
        let ([version], rest) = rest.split_first_chunk::<1>().expect("17 bytes");
        let (of_run, rest) = rest.split_first_chunk::<8>().expect("16 bytes");
        let (length, rest) = rest.split_first_chunk::<4>().expect("8 bytes");
        let (checksum, _) = rest.split_first_chunk::<4>().expect("4 bytes");
        let length = u32::from_le_bytes(*length);
        if *magic != MAGIC {
            Err(FrameError::Foreign)
        } else if *version != VERSION {
            Err(FrameError::Version(*version))
        } else if u64::from_le_bytes(*of_run) != run {
            Err(FrameError::OtherRun)
        } else if length > LONGEST {
            Err(FrameError::Oversized(length))
        } else {
            Ok(Self { length, checksum: u32::from_le_bytes(*checksum) })
        }
    }

    /// Holds a payload against its checksum.
    ///
    /// # Errors
    ///
    /// If they do not fit.
    pub(crate) fn check(self, payload: &[u8]) -> Result<(), FrameError> {
        if payload.len() < self.length as usize {
            Err(FrameError::Truncated)
        } else if crc32fast::hash(payload) != self.checksum {
            Err(FrameError::Damaged)
        } else {
            Ok(())
        }
    }
}

/// The payload of the next frame; `None` where the stream ends between two frames.
///
/// # Errors
///
/// If what comes is no frame of this run. The stream is of no use after that.
pub(crate) async fn receive<R: AsyncRead + Unpin>(
    from: &mut R,
    run: u64,
) -> Result<Option<Vec<u8>>, FrameError> {
    let mut header = [0; HEADER];
    // A sender that says nothing may be quiet for as long as it likes.
    match from.read(&mut header[..1]).await {
        Ok(1) => {}
        _ => return Ok(None),
    }
    let rest = async {
        from.read_exact(&mut header[1..]).await.map_err(|_| FrameError::Truncated)?;
        let header = Header::read(&header, run)?;
        let mut payload = Vec::new();
        let mut bytes = from.take(u64::from(header.length));
        bytes.read_to_end(&mut payload).await.map_err(|_| FrameError::Truncated)?;
        header.check(&payload)?;
        Ok(Some(payload))
    };
    tokio::time::timeout(PATIENCE, rest).await.unwrap_or(Err(FrameError::Truncated))
}

/// The payload of the frame that a datagram is.
///
/// # Errors
///
/// If it is not one frame of this run, and nothing besides.
pub fn of_datagram(datagram: &[u8], run: u64) -> Result<Vec<u8>, FrameError> {
    let (header, payload) = datagram.split_first_chunk().ok_or(FrameError::Truncated)?;
    let header = Header::read(header, run)?;
    if payload.len() > header.length as usize {
        let more = payload.len() - header.length as usize;
        return Err(FrameError::Unreadable(format!("{more} trailing bytes")));
    }
    header.check(payload)?;
    Ok(payload.to_vec())
}

/// The message in a payload.
///
/// # Errors
///
/// If there is none, or something besides.
pub fn open<M: DeserializeOwned>(payload: &[u8]) -> Result<Envelope<M>, FrameError> {
    if has_countless(payload) {
        return Err(FrameError::Unreadable("a number is out of range".to_owned()));
    }
    let unreadable = |error: DecodeError| FrameError::Unreadable(error.to_string());
    let (envelope, rest) = postcard::take_from_bytes(payload).map_err(unreadable)?;
    if rest.is_empty() {
        Ok(envelope)
    } else {
        Err(FrameError::Unreadable(format!("{} trailing bytes", rest.len())))
    }
}

/// Returns true if there is a number in a payload that is about to begin anew at 0: one of 2^63 or more,
/// or one of the last 2^16 that have 32 bits. Nobody has counted as far, and whoever takes it for the
/// newest term or token, or for the number of a request, counts on from there.
fn has_countless(payload: &[u8]) -> bool {
    // Seven bits of a number are in a byte, and the eighth is set in all but its last byte.
    let mut numbers = payload.split_inclusive(|byte| *byte < 0x80);
    numbers.any(|bytes| {
        let number = bytes.iter().rev().fold(0_u64, |sum, byte| sum << 7 | u64::from(byte & 0x7f));
        bytes.len() > 9 || (0xffff_0000..=0xffff_ffff).contains(&number)
    })
}

/// The addresses on a payload, for a relay, which does not read on.
///
/// # Errors
///
/// If there are none.
pub(crate) fn addresses(payload: &[u8]) -> Result<(NodeId, NodeId), FrameError> {
    let read = postcard::take_from_bytes(payload);
    let unreadable = |error: DecodeError| FrameError::Unreadable(error.to_string());
    read.map(|(addresses, _)| addresses).map_err(unreadable)
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::{ClientId, ServerId};
    use proptest::prelude::*;

    const RUN: u64 = 0x0123_4567_89ab_cdef;

    fn message() -> Envelope<u64> {
        let (from, to) = (ClientId(1).into(), ServerId(2).into());
        Envelope { from, to, sent: Time(5), body: Packet::Lock(77) }
    }

    fn received(bytes: &[u8]) -> Vec<Result<Option<Vec<u8>>, FrameError>> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        runtime.expect("a runtime").block_on(async {
            let (mut stream, mut all) = (bytes, Vec::new());
            loop {
                all.push(receive(&mut stream, RUN).await);
                if !matches!(all.last(), Some(Ok(Some(_)))) {
                    return all;
                }
            }
        })
    }

    #[test]
    fn what_is_enclosed_is_what_is_opened() {
        let bytes = [enclose(RUN, &message()), enclose(RUN, &message())].concat();
        let all = received(&bytes);
        assert_eq!(all.len(), 3);
        for one in &all[..2] {
            let Ok(Some(payload)) = one else { panic!("{one:?}") };
            assert_eq!(open::<u64>(payload), Ok(message()));
            assert_eq!(addresses(payload), Ok((message().from, message().to)));
        }
        assert_eq!(all[2], Ok(None));
    }

    #[test]
    fn every_kind_of_wrong_frame_is_refused_for_what_it_is() {
        let good = enclose(RUN, &message());
        let changed = |position: usize, to: u8| {
            let mut bytes = good.clone();
            bytes[position] = to;
            received(&bytes).remove(0)
        };
        assert_eq!(changed(0, b'l'), Err(FrameError::Foreign));
        assert_eq!(changed(4, 9), Err(FrameError::Version(9)));
        assert_eq!(changed(5, 0), Err(FrameError::OtherRun));
        assert_eq!(
            changed(16, 255),
            Err(FrameError::Oversized(0xff00_0000 + good.len() as u32 - 21))
        );
        assert_eq!(changed(good.len() - 1, 0), Err(FrameError::Damaged));
        let cut = &good[..good.len() - 1];
        assert_eq!(received(cut), [Err(FrameError::Truncated)]);
        assert_eq!(received(&good[..7]), [Err(FrameError::Truncated)]);
        assert!(matches!(open::<u64>(b"no message"), Err(FrameError::Unreadable(_))));
    }

    #[test]
    fn a_number_that_cannot_be_counted_on_from_is_refused() {
        let opened = |number: u64| {
            let message = Envelope { body: Packet::Lock(number), ..message() };
            open::<u64>(&postcard::to_vec(&message).expect("it can be written"))
        };
        assert!(opened((1 << 63) - 1).is_ok());
        assert!(matches!(opened(1 << 63), Err(FrameError::Unreadable(_))));
        assert!(matches!(opened(u64::MAX), Err(FrameError::Unreadable(_))));
        assert!(opened(0xffff_0000 - 1).is_ok() && opened(0xffff_ffff + 1).is_ok());
        assert!(matches!(opened(u64::from(u32::MAX)), Err(FrameError::Unreadable(_))));
    }

    #[test]
    fn a_datagram_is_one_frame_and_nothing_besides() {
        let good = enclose(RUN, &message());
        let payload = of_datagram(&good, RUN).expect("a frame");
        assert_eq!(open::<u64>(&payload), Ok(message()));
        assert_eq!(of_datagram(&good[..20], RUN), Err(FrameError::Truncated));
        assert_eq!(of_datagram(&good[..good.len() - 1], RUN), Err(FrameError::Truncated));
        let twice = [good.clone(), good].concat();
        assert!(matches!(of_datagram(&twice, RUN), Err(FrameError::Unreadable(_))));
    }

    proptest! {
        /// Random bytes are refused with a reason, and none are taken for a message
        /// that was not sent.
        #[test]
        fn random_bytes_are_refused(bytes in prop::collection::vec(any::<u8>(), 1..200)) {
            prop_assert!(matches!(received(&bytes)[..], [Err(_)]));
        }

        #[test]
        fn a_flipped_bit_is_refused(bit in 0..8_u32, position in any::<prop::sample::Index>()) {
            let mut bytes = enclose(RUN, &message());
            let position = position.index(bytes.len());
            bytes[position] ^= 1 << bit;
            prop_assert!(received(&bytes)[0].is_err());
        }
    }
}
