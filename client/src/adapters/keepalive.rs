//! TCP keepalive, which keeps a NAT from dropping an idle connection, and detects a connection that was dropped.

use socket2::SockRef;
use std::io;

/// Whether the system lets a socket choose its keepalive times. With the system's default times, the first probe comes after
/// hours.
pub(super) const IS_KEEPALIVE_TUNABLE: bool =
    cfg!(any(target_os = "android", target_os = "freebsd", target_os = "linux", target_os = "macos", windows));

/// Turns on TCP keepalive as the built-in networks do, for a [connector](super::TokioNetwork::with_connector) of your own.
/// You can then raise [`max_idle_ms`](crate::Config::max_idle_ms).
///
/// The first probe is sent after 160 s of silence, and a dead connection fails 20 s later. This does nothing on systems other
/// than Linux, Android, FreeBSD, macOS and Windows.
///
/// # Errors
///
/// The system refuses the socket option.
#[cfg(feature = "tokio")]
pub fn enable_keepalive(stream: &tokio::net::TcpStream) -> io::Result<()> {
    enable(&stream.into())
}

/// Turns on keepalive. The idle time and the probes add up to the default `max_idle_ms`, so a dead connection is detected by the
/// time that the client would have closed it as idle without keepalive.
#[cfg(any(target_os = "android", target_os = "freebsd", target_os = "linux", target_os = "macos", windows))]
pub(super) fn enable(socket: &SockRef<'_>) -> io::Result<()> {
    use core::time::Duration;

    let keepalive = socket2::TcpKeepalive::new().with_time(Duration::from_secs(160));
    socket.set_tcp_keepalive(&keepalive.with_interval(Duration::from_secs(5)).with_retries(4))
}

#[cfg(not(any(target_os = "android", target_os = "freebsd", target_os = "linux", target_os = "macos", windows)))]
pub(super) fn enable(_: &SockRef<'_>) -> io::Result<()> {
    Ok(())
}

/// Checks that a socket finds a dead peer within the default `max_idle_ms`.
#[cfg(all(test, target_os = "linux"))]
pub(super) fn assert_enabled(socket: &SockRef<'_>) {
    let probing = socket.tcp_keepalive_interval().unwrap() * socket.tcp_keepalive_retries().unwrap();
    assert!(socket.keepalive().unwrap());
    assert_eq!((socket.tcp_keepalive_time().unwrap() + probing).as_millis(), crate::Config::new("").max_idle_ms.into());
}
