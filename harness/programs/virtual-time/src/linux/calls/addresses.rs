//! The addresses of sockets, as programs write them. Sources: ip(7), ipv6(7).

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use rustix::io::{Errno, Result};

use crate::linux::memory::Pointer;
use crate::linux::net::Kind;

/// The lengths of a `sockaddr_in`, and of a `sockaddr_in6` without its scope.
const LENGTH_V4: u32 = 16;
const LENGTH_V6: u32 = 24;

pub(crate) fn family_at(at: Pointer, length: u32) -> Result<i32> {
    let bytes = at.bytes(length.min(2) as usize)?;
    Ok(u16::from_ne_bytes(*bytes.first_chunk().ok_or(Errno::INVAL)?).into())
}

/// Reads a `sockaddr_in` or a `sockaddr_in6`.
pub(crate) fn read_address(at: Pointer, length: u32) -> Result<SocketAddr> {
    let (family, bytes) = (family_at(at, length)?, at.bytes(length.min(LENGTH_V6) as usize)?);
    let ip = match family {
        libc::AF_INET if length >= LENGTH_V4 => {
            bytes[4..].first_chunk::<4>().map(|ip| (*ip).into())
        }
        libc::AF_INET6 if length >= LENGTH_V6 => bytes.last_chunk::<16>().map(|ip| (*ip).into()),
        libc::AF_INET | libc::AF_INET6 => None,
        _ => return Err(Errno::AFNOSUPPORT),
    };
    let ip: IpAddr = ip.ok_or(Errno::INVAL)?;
    Ok(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes([bytes[2], bytes[3]])))
}

/// Reads an address, if a socket of this kind takes its family.
pub(crate) fn read_address_for(kind: Kind, at: Pointer, length: u32) -> Result<SocketAddr> {
    match family_at(at, length)? {
        libc::AF_INET6 if !kind.is_v6 => Err(Errno::AFNOSUPPORT),
        libc::AF_INET if kind.is_v6 && !kind.is_datagram => Err(Errno::INVAL),
        _ => read_address(at, length),
    }
}

/// An address in the family of a socket.
pub(crate) fn address_bytes(address: SocketAddr, kind: Kind) -> Vec<u8> {
    let between_flow_and_scope = |ip: Ipv6Addr| [&[0; 4][..], &ip.octets(), &[0; 4]].concat();
    let (family, rest) = match address.ip() {
        IpAddr::V4(ip) if !kind.is_v6 => (libc::AF_INET, [&ip.octets()[..], &[0; 8]].concat()),
        IpAddr::V4(ip) => (libc::AF_INET6, between_flow_and_scope(ip.to_ipv6_mapped())),
        IpAddr::V6(ip) => (libc::AF_INET6, between_flow_and_scope(ip)),
    };
    [&(family as u16).to_ne_bytes()[..], &address.port().to_be_bytes(), &rest].concat()
}

/// Writes as much of an address as there is room for, and its length.
pub(crate) fn put_address(at: Pointer, length: Pointer, bytes: &[u8]) -> Result<()> {
    if at.is_null() {
        return Ok(());
    }
    at.put(&bytes[..bytes.len().min(length.int()? as usize)])?;
    length.put_int(bytes.len() as u32)
}
