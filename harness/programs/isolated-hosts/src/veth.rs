//! The veth pair of a host. One end is `eth0` in the host's network namespace, and the other end belongs to
//! the switch.

use std::fs::{self, File};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::AsRawFd;

use nix::ifaddrs::{InterfaceAddress, getifaddrs};
use nix::libc;
use nix::net::if_::{InterfaceFlags, if_nametoindex};
use nix::sched::{CloneFlags, setns};

use crate::netlink::{Message, Netlink};

/// The size of the largest packet, in bytes.
const MTU: u32 = 1_500;
/// The length of the network prefix. All hosts are in the same subnet.
const PREFIX: u8 = 16;

/// The largest send buffer of a connection by Linux's default, in bytes.
const SEND_BUFFER_MAX: usize = 4 << 20;

/// How often a link is checked until it runs: for some seconds, in which no virtual time may pass.
const LOOKS_MAX: usize = 20_000;

const VETH_INFO_PEER: u16 = 1;
const LOOPBACK: u32 = 1;

/// The two ends of a veth pair.
pub(crate) struct Veth<'a> {
    /// The name of the switch's end.
    pub port: String,
    /// The network namespace of the switch.
    pub switch: &'a File,
    /// The hardware address of the host's end.
    pub hardware: [u8; 6],
    /// The address of the host.
    pub address: Ipv4Addr,
    /// The size of the receive buffer at the switch's end, in bytes.
    pub buffer_bytes: usize,
}

/// Creates the veth pair of the host whose network namespace this thread has entered.
pub(crate) fn create(veth: &Veth) -> io::Result<()> {
    quiet()?;
    raise_loopback()?;
    // With these settings, programs on the host can send pings and listen on ports below 1024 without root privileges.
    set("net/ipv4/ip_unprivileged_port_start", "0")?;
    set("net/ipv4/ping_group_range", "0 0")?;
    // The send buffer of a connection is limited to half of the port's buffer. Otherwise a busy machine loses frames.
    let under_way = (veth.buffer_bytes / 2).min(SEND_BUFFER_MAX);
    set("net/ipv4/tcp_wmem", &format!("4096 16384 {under_way}"))?;
    let netlink = Netlink::open()?;
    // The switch finds hosts by their IP addresses, so hosts need no ARP. ARP entries would expire during a cut and
    // change its effect.
    let flags = libc::IFF_UP | libc::IFF_NOARP;
    let message =
        Message::new(libc::RTM_NEWLINK, libc::NLM_F_CREATE | libc::NLM_F_EXCL, &link(0, flags))
            .with(libc::IFLA_IFNAME, b"eth0\0")
            .with(libc::IFLA_ADDRESS, &veth.hardware)
            .with(libc::IFLA_MTU, &MTU.to_ne_bytes())
            // Each frame contains a single packet. Without this setting, the kernel leaves it to the network card to
            // split large frames, and a virtual card does not do that.
            .with(libc::IFLA_GSO_MAX_SEGS, &1u32.to_ne_bytes())
            .holding(libc::IFLA_LINKINFO, |info| {
                info.with(libc::IFLA_INFO_KIND, b"veth").holding(libc::IFLA_INFO_DATA, |data| {
                    data.holding(VETH_INFO_PEER, |peer| {
                        peer.raw(&link(0, 0))
                            .with(libc::IFLA_IFNAME, &[veth.port.as_bytes(), b"\0"].concat())
                            .with(libc::IFLA_MTU, &MTU.to_ne_bytes())
                            .with(libc::IFLA_NET_NS_FD, &veth.switch.as_raw_fd().to_ne_bytes())
                    })
                })
            });
    netlink.ask(message)?;
    add_address(if_nametoindex("eth0")?, veth.address)
}

/// Gives the host of this thread the `eth0` that it would have with a switch, for a supervisor that
/// carries its packets. On a kernel without veth pairs, `lo` gets its address.
pub(crate) fn create_idle(veth: &Veth) -> io::Result<()> {
    let own = File::open("/proc/thread-self/ns/net")?;
    match create(veth) {
        Err(error) if error.raw_os_error() == Some(libc::EOPNOTSUPP) => {
            return add_address(LOOPBACK, veth.address);
        }
        result => result?,
    }
    setns(veth.switch, CloneFlags::CLONE_NEWNET)?;
    set(&format!("net/ipv6/conf/{}/disable_ipv6", veth.port), "1")?;
    raise(&veth.port)?;
    setns(own, CloneFlags::CLONE_NEWNET)?;
    // The kernel marks a link as running a moment later. No program may see it before that.
    let is_running = |one: InterfaceAddress| {
        one.interface_name == "eth0" && one.flags.contains(InterfaceFlags::IFF_RUNNING)
    };
    for _ in 0..LOOKS_MAX {
        if getifaddrs()?.any(is_running) {
            return Ok(());
        }
    }
    Err(io::Error::other("the interface eth0 does not come up"))
}

fn add_address(index: u32, address: Ipv4Addr) -> io::Result<()> {
    let mut header = vec![libc::AF_INET as u8, PREFIX, 0, 0];
    header.extend(index.to_ne_bytes());
    let address = address.octets();
    let broadcast = [address[0], address[1], 255, 255];
    Netlink::open()?.ask(
        Message::new(libc::RTM_NEWADDR, libc::NLM_F_CREATE | libc::NLM_F_EXCL, &header)
            .with(libc::IFA_LOCAL, &address)
            .with(libc::IFA_ADDRESS, &address)
            .with(libc::IFA_BROADCAST, &broadcast),
    )
}

/// Activates the end of a veth pair that is in this thread's network namespace.
pub(crate) fn raise(name: &str) -> io::Result<()> {
    raise_index(if_nametoindex(name)?)
}

/// Activates `lo`.
pub(crate) fn raise_loopback() -> io::Result<()> {
    raise_index(LOOPBACK)
}

fn raise_index(index: u32) -> io::Result<()> {
    Netlink::open()?.ask(Message::new(libc::RTM_NEWLINK, 0, &link(index, libc::IFF_UP)))
}

/// The header of a message about a link, with the flags that the link gets.
fn link(index: u32, flags: i32) -> [u8; 16] {
    let mut header = [0; 16];
    header[4..8].copy_from_slice(&index.to_ne_bytes());
    header[8..12].copy_from_slice(&flags.to_ne_bytes());
    header[12..].copy_from_slice(&flags.to_ne_bytes());
    header
}

/// Disables IPv6 for interfaces that are created from now on, so that they send no packets on their own.
pub(crate) fn quiet() -> io::Result<()> {
    set("net/ipv6/conf/default/disable_ipv6", "1")
}

/// Lets all users of this network namespace listen on ports below 1024, as Docker does.
pub(crate) fn open_low_ports() -> io::Result<()> {
    set("net/ipv4/ip_unprivileged_port_start", "0")
}

/// Changes a kernel setting of this network namespace. A setting that the kernel was built without is skipped.
fn set(name: &str, value: &str) -> io::Result<()> {
    match fs::write(format!("/proc/sys/{name}"), value) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(io::Error::new(error.kind(), format!("cannot set {name}: {error}")))
        }
        _ => Ok(()),
    }
}
