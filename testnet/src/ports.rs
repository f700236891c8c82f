//! Ports of this computer that stay free until a node uses them, even while the node is restarting.

use std::{
    net::TcpListener,
    sync::atomic::{AtomicU16, Ordering},
};

use anyhow::{Context, Result};

/// First port. The range is below the kernel's ports for outgoing connections (`ip_local_port_range`, from 32768), because
/// one of those connections can keep a node from starting.
const FIRST: u16 = 10_000;
const COUNT: u16 = 20_000;

static NEXT: AtomicU16 = AtomicU16::new(0);

/// Returns a free port, a different one each time.
pub fn free_port() -> Result<u16> {
    // Programs that run at the same time start at different ports.
    let begin = std::process::id().wrapping_mul(997);
    let begin = u16::try_from(begin % u32::from(COUNT))?;
    let mut ports =
        (0..COUNT).map(|_| FIRST + (begin + NEXT.fetch_add(1, Ordering::Relaxed) % COUNT) % COUNT);
    ports.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok()).context("every port is taken")
}

/// Returns a listen address for other nodes. Its port stays the same after a restart.
pub fn fixed_address() -> Result<String> {
    Ok(format!("/ip4/127.0.0.1/tcp/{}", free_port()?))
}
