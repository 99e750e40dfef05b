//! Listens on all addresses of a machine, whichever versions of IP it has.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};

/// Returns a listener that does not block. `[::]` takes IPv4 too, and stands for `0.0.0.0` on a kernel without IPv6.
pub fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let listener = or_ipv4(address, TcpListener::bind)?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}

fn or_ipv4<T>(address: SocketAddr, bind: impl Fn(SocketAddr) -> io::Result<T>) -> io::Result<T> {
    match bind(address) {
        Err(error) if address.ip() == Ipv6Addr::UNSPECIFIED && error.kind() != ErrorKind::AddrInUse => {
            bind((Ipv4Addr::UNSPECIFIED, address.port()).into())
        }
        bound => bound,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_address_for_all_falls_back_to_ipv4() {
        let bound = |address: &str, kind: ErrorKind| {
            let bind = |address: SocketAddr| if address.is_ipv6() { Err(kind.into()) } else { Ok(address) };
            or_ipv4(address.parse().unwrap(), bind).ok().map(|address| address.to_string())
        };
        assert_eq!(bound("[::]:7480", ErrorKind::Unsupported).as_deref(), Some("0.0.0.0:7480"));
        assert_eq!(bound("[::]:7480", ErrorKind::AddrInUse), None);
        assert_eq!(bound("[::1]:7480", ErrorKind::Unsupported), None);
    }
}
