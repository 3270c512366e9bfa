//! Socket options. Those that only tune performance are read back, and have no effect.

use super::super::file::{FileId, FileKind};
use super::super::tcp::Options;
use super::time::Unit;
use super::{Outcome, Turn, fail};
use libc::*;

/// The longest value that is kept.
const MAX_LENGTH: usize = 64;

const READ_ONLY: [i32; 5] = [SO_TYPE, SO_DOMAIN, SO_PROTOCOL, SO_ERROR, SO_ACCEPTCONN];

impl Turn<'_> {
    pub(super) fn set_option(&mut self, file: FileId) -> Outcome {
        let (option, address) = ((self.int(1), self.int(2)), self.arg(3));
        if let (SOL_SOCKET, SO_RCVTIMEO | SO_SNDTIMEO) = option {
            let nanos = self.read_timeout(address, Unit::Micros)?.unwrap_or(0);
            let file = self.kernel.file(file);
            *if option.1 == SO_RCVTIMEO {
                &mut file.receive_timeout
            } else {
                &mut file.send_timeout
            } = nanos;
            return Ok(0);
        }
        if option.0 != SOL_SOCKET && self.family(file) == Some(AF_UNIX) {
            return fail(EOPNOTSUPP);
        } else if option.0 == SOL_SOCKET && READ_ONLY.contains(&option.1) {
            return fail(ENOPROTOOPT);
        }
        let value = self.read(address, (self.int(4).max(0) as usize).min(MAX_LENGTH))?;
        if option.0 != SOL_IP
            && value.len() < size_of::<c_int>()
            && option != (SOL_TCP, TCP_CONGESTION)
        {
            return fail(EINVAL);
        }
        self.set_tcp_option(file, option)?;
        self.kernel.file(file).options.set(option, value);
        Ok(0)
    }

    /// Applies an option, if it changes what TCP does.
    fn set_tcp_option(&mut self, file: FileId, option: (i32, i32)) -> Outcome {
        let Some(mut options) = self.tcp_options(file) else { return Ok(0) };
        let address = self.arg(3);
        match option {
            (SOL_SOCKET, SO_KEEPALIVE) => options.keep_alive = self.read_int(address)? != 0,
            (SOL_SOCKET, SO_LINGER) => {
                let [linger] = self.read_words(address)?;
                let (is_on, seconds) = (linger as u32 != 0, linger >> 32);
                options.resets_on_close = is_on && seconds == 0;
            }
            (SOL_TCP, TCP_KEEPIDLE) => options.keep_idle_seconds = self.read_in_range(1, 32767)?,
            (SOL_TCP, TCP_KEEPINTVL) => {
                options.keep_interval_seconds = self.read_in_range(1, 32767)?
            }
            (SOL_TCP, TCP_KEEPCNT) => options.keep_count = self.read_in_range(1, 127)?,
            (SOL_TCP, TCP_USER_TIMEOUT) => {
                options.user_timeout_millis = self.read_in_range(0, i32::MAX)?
            }
            _ => return Ok(0),
        }
        match &mut self.kernel.file(file).kind {
            FileKind::TcpSocket { options: kept, .. } => *kept = options,
            FileKind::TcpListener { .. } => *self.kernel.tcp.listener_options(file) = options,
            &mut FileKind::TcpStream(end) => self.kernel.tcp.set_options(end, options),
            _ => {}
        }
        Ok(0)
    }

    fn read_in_range(&mut self, least: i32, most: i32) -> Outcome<u32> {
        let value = self.read_int(self.arg(3))?;
        if (least..=most).contains(&value) { Ok(value as u32) } else { fail(EINVAL) }
    }

    fn tcp_options(&mut self, file: FileId) -> Option<Options> {
        match self.kernel.file(file).kind {
            FileKind::TcpSocket { options, .. } => Some(options),
            FileKind::TcpListener { .. } => Some(*self.kernel.tcp.listener_options(file)),
            FileKind::TcpStream(end) => Some(self.kernel.tcp.options(end)),
            _ => None,
        }
    }

    pub(super) fn get_option(&mut self, file: FileId) -> Outcome {
        let timeout = |nanos| Unit::Micros.split(nanos).map(u64::to_le_bytes).concat();
        let value = match (self.int(1), self.int(2)) {
            (SOL_SOCKET, SO_RCVTIMEO) => timeout(self.kernel.file(file).receive_timeout),
            (SOL_SOCKET, SO_SNDTIMEO) => timeout(self.kernel.file(file).send_timeout),
            (SOL_SOCKET, SO_PEERCRED) | (SOL_TCP, TCP_INFO) => return fail(ENOPROTOOPT),
            option => match self.computed_option(file, option) {
                Some(value) => value.to_le_bytes().into(),
                None => self.kernel.files[&file].options.get(option),
            },
        };
        let length = value.len().min(self.read_int(self.arg(4))?.max(0) as usize);
        self.write(self.arg(3), &value[..length]);
        self.write_int(self.arg(4), length as i32);
        Ok(0)
    }

    /// The value of an option that follows from the state of the socket.
    fn computed_option(&mut self, file: FileId, option: (i32, i32)) -> Option<i32> {
        let options = self.tcp_options(file).unwrap_or_default();
        Some(match (option, &self.kernel.files[&file].kind) {
            ((SOL_SOCKET, SO_ERROR), &FileKind::TcpStream(end)) => {
                self.kernel.tcp.take_error(end)?
            }
            ((SOL_SOCKET, SO_ERROR), FileKind::Udp(_)) => {
                self.kernel.udp_socket(file)?.error.take()?
            }
            (
                (SOL_SOCKET, SO_ACCEPTCONN),
                FileKind::TcpListener { .. } | FileKind::UnixSocket { backlog: Some(_), .. },
            ) => 1,
            ((SOL_SOCKET, SO_TYPE), _) => self.socket_type(file),
            ((SOL_SOCKET, SO_DOMAIN), _) => self.family(file)?,
            ((SOL_SOCKET, SO_PROTOCOL), kind) if self.family(file) == Some(AF_INET) => {
                if matches!(kind, FileKind::Udp(_)) { IPPROTO_UDP } else { IPPROTO_TCP }
            }
            ((SOL_TCP, TCP_KEEPIDLE), _) => options.keep_idle_seconds as i32,
            ((SOL_TCP, TCP_KEEPINTVL), _) => options.keep_interval_seconds as i32,
            ((SOL_TCP, TCP_KEEPCNT), _) => options.keep_count as i32,
            _ => return None,
        })
    }
}
