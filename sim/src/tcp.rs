//! The timers of TCP, which simulated connections and virtual time share.
//!
//! The values are Linux's defaults, from tcp(7) and the kernel's `ip-sysctl` documentation.

use std::time::Duration;

const HANDSHAKE_RTO: Duration = Duration::from_secs(1);

/// The shortest time before a retransmission.
pub const MIN_RTO: Duration = Duration::from_millis(200);

/// The longest time between two retransmissions.
pub const MAX_RTO: Duration = Duration::from_secs(120);

/// How long a connection request is repeated: `tcp_syn_retries` = 6.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(127);

/// How long the response to a connection request is repeated: `tcp_synack_retries` = 5.
pub const ACCEPT_TIMEOUT: Duration = Duration::from_secs(63);

/// How long data is retransmitted: `tcp_retries2` = 15.
pub const SEND_TIMEOUT: Duration = Duration::from_millis(924_600);

/// How long a closed socket retransmits: `tcp_orphan_retries` = 0, which stands for 8.
pub const ORPHAN_TIMEOUT: Duration = Duration::from_millis(102_200);

/// How long a closed socket waits for its peer to close: `tcp_fin_timeout`.
pub const FIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the time until the next retransmission, after this many.
pub fn backoff(is_established: bool, retransmissions: u32) -> Duration {
    let first = if is_established { MIN_RTO } else { HANDSHAKE_RTO };
    (first * (1 << retransmissions.min(10))).min(MAX_RTO)
}
