//! A minimal Redis client (<https://redis.io/docs/latest/develop/reference/protocol-spec/>).

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::time::Duration;

/// An answer of Redis.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Answer {
    /// A number.
    Number(i64),
    /// Text, or nothing.
    Text(Option<String>),
}

/// A connection.
#[derive(Debug)]
pub(super) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(super) fn open(port: u16) -> io::Result<Self> {
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(Duration::from_secs(10)))?;
        Ok(Self(BufReader::new(stream)))
    }

    /// Asks, and waits for the answer. An error that Redis reports is one.
    pub(super) fn ask(&mut self, words: &[&str]) -> io::Result<Answer> {
        let mut command = format!("*{}\r\n", words.len());
        for word in words {
            command += &format!("${}\r\n{word}\r\n", word.len());
        }
        self.0.get_mut().write_all(command.as_bytes())?;
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        let said = line.trim_end();
        let wrong = || io::Error::other(format!("Redis answers `{said}` to {words:?}"));
        let (kind, rest) = said.split_at_checked(1).ok_or_else(wrong)?;
        let number = || rest.parse::<i64>().map_err(|_| wrong());
        Ok(match kind {
            ":" => Answer::Number(number()?),
            "+" => Answer::Text(Some(rest.to_owned())),
            "$" => match usize::try_from(number()?) {
                Ok(length) => {
                    let mut text = vec![0; length + 2];
                    self.0.read_exact(&mut text)?;
                    text.truncate(length);
                    Answer::Text(Some(String::from_utf8_lossy(&text).into_owned()))
                }
                Err(_) => Answer::Text(None),
            },
            _ => return Err(wrong()),
        })
    }
}
