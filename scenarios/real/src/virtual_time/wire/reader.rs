//! Reads the fields of a message.

use super::{MAX_MESSAGE, Stuck};

/// The unread part of a message.
#[derive(Clone, Copy)]
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    pub(super) fn rest(&mut self) -> &'a [u8] {
        std::mem::take(&mut self.0)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    pub(super) fn byte(&mut self) -> Option<u8> {
        self.array().map(u8::from_be_bytes)
    }

    pub(super) fn int16(&mut self) -> Option<i16> {
        self.array().map(i16::from_be_bytes)
    }

    pub(super) fn int32(&mut self) -> Option<i32> {
        self.array().map(i32::from_be_bytes)
    }

    pub(super) fn int64(&mut self) -> Option<i64> {
        self.array().map(i64::from_be_bytes)
    }

    /// An unsigned little-endian number of up to eight bytes.
    pub(super) fn little(&mut self, length: usize) -> Option<u64> {
        Some(self.take(length)?.iter().rev().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
    }

    /// A number in groups of seven bits, lowest first.
    pub(super) fn varint(&mut self) -> Option<u64> {
        let length = self.0.iter().take(10).position(|byte| *byte < 0x80)? + 1;
        let groups = self.take(length)?.iter().rev();
        Some(groups.fold(0, |sum, byte| sum << 7 | u64::from(byte & 0x7f)))
    }

    /// The bytes before a delimiter, which is consumed too.
    pub(super) fn until(&mut self, delimiter: &[u8]) -> Option<&'a [u8]> {
        let length = self.0.windows(delimiter.len()).position(|it| it == delimiter)?;
        Some(&self.take(length + delimiter.len())?[..length])
    }

    /// A string that ends with a zero byte.
    pub(super) fn string(&mut self) -> Option<String> {
        self.until(b"\0").map(super::value)
    }

    /// A line of a text protocol.
    pub(super) fn line(&mut self) -> Result<String, Stuck> {
        self.until(b"\r\n").map(super::value).ok_or(Stuck::Incomplete)
    }

    /// The body of a message whose header gave this length.
    pub(super) fn frame(&mut self, length: impl TryInto<usize>) -> Result<Self, Stuck> {
        let length = length.try_into().ok().filter(|it| *it <= MAX_MESSAGE);
        self.take(length.ok_or(Stuck::Malformed)?).map(Self).ok_or(Stuck::Incomplete)
    }

    /// The data of a text protocol, whose length was given as a word, and the line break after it.
    pub(super) fn block(&mut self, length: &str) -> Result<&'a [u8], Stuck> {
        let data = self.frame(length.parse::<usize>().map_err(|_| Stuck::Malformed)?)?;
        (self.frame(2)?.0 == b"\r\n").then_some(data.0).ok_or(Stuck::Malformed)
    }

    /// Renders a whole message with `render`, or else with its printable parts.
    pub(super) fn render(self, render: impl FnOnce(Self) -> Option<String>) -> String {
        render(self).unwrap_or_else(|| super::undecoded(self.0))
    }
}
