//! The tests have the Unix sockets that programs would have.

use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;

use proptest::prelude::{ProptestConfig, proptest};
use rustix::event::{Timespec, epoll};
use rustix::io::Errno;
use rustix::net::{AddressFamily, SocketType};
use tempfile::TempDir;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::load::Environment;
use wrack_history::setting::Delay;
use wrack_sim::NodeId;
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet};

use super::{Net, OWN_FLAGS, Socket, SocketId, WINDOW};
use crate::Setup;

const CLIENT: usize = 1;
const SERVER: usize = 2;
const ADDRESSES: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2)];
const PORT: u16 = 80;
/// One way.
const LATENCY_NS: u64 = MILLISECOND;

/// A socket, and the descriptor of its program.
struct Open(SocketId, OwnedFd);

impl Open {
    fn stream(&self) -> UnixStream {
        self.1.try_clone().unwrap().into()
    }

    /// What has arrived, and whether the stream ends there.
    fn read(&self) -> (Vec<u8>, bool) {
        let mut bytes = Vec::new();
        let result = self.stream().read_to_end(&mut bytes).map_err(|error| error.kind());
        assert!(matches!(result, Ok(_) | Err(ErrorKind::WouldBlock)), "{result:?}");
        (bytes, result.is_ok())
    }

    /// Returns the number of bytes that there was room for.
    fn write(&self, bytes: &[u8]) -> usize {
        self.stream().write(bytes).unwrap_or(0)
    }
}

/// Two hosts, of which the server listens.
struct Pair {
    net: Net,
    now: u64,
    listener: Open,
    _folder: TempDir,
}

fn open(net: &mut Net, host: usize) -> Open {
    let file = rustix::net::socket_with(AddressFamily::UNIX, SocketType::STREAM, OWN_FLAGS, None);
    let file = file.unwrap();
    net.open(Socket { host, ..Socket::default() }, &file).unwrap();
    Open(net.socket_of(&rustix::fs::fstat(&file).unwrap()).unwrap(), file)
}

impl Pair {
    fn new(seed: u64) -> Self {
        let [peer_latency, client_latency, sync_latency] = [LATENCY_NS; 3].map(Delay::constant);
        let environment = Environment { peer_latency, client_latency, sync_latency };
        let setup = Setup {
            seed,
            branches: vec![],
            environment,
            disk_model: <_>::default(),
            is_traced: true,
            straced: vec![],
        };
        let folder = TempDir::new().unwrap();
        let readiness = epoll::create(epoll::CreateFlags::CLOEXEC).unwrap();
        let mut net = Net::new(&setup, readiness, folder.path().join("sockets")).unwrap();
        net.add_hosts(ADDRESSES.map(|address| (address, "peers".into())).into(), 2, &setup);
        net.begin(0);
        let listener = open(&mut net, SERVER);
        net.bind(listener.0, &listener.1, SocketAddr::from((ADDRESSES[1], PORT))).unwrap();
        rustix::net::listen(&listener.1, 8).unwrap();
        Self { net, now: 0, listener, _folder: folder }
    }

    fn connect(&mut self, port: u16) -> Open {
        let client = open(&mut self.net, CLIENT);
        let to = SocketAddr::from((ADDRESSES[1], port));
        self.net.connect(client.0, &client.1, to, self.now).unwrap();
        client
    }

    /// The client's and the server's side of a new connection.
    fn establish(&mut self) -> (Open, Open) {
        let client = self.connect(PORT);
        self.pass(2 * LATENCY_NS);
        let file = rustix::net::accept_with(&self.listener.1, OWN_FLAGS).unwrap();
        (client, Open(self.net.accept(self.listener.0, &file).unwrap(), file))
    }

    fn disturb(&mut self, action: LinkAction) -> u32 {
        let both: NodeSet = [NodeId(0), NodeId(1)].into_iter().collect();
        let rule =
            LinkRule { id: 0, from: both.clone(), to: both, messages: Messages::All, action };
        self.net.add_rule(0, rule)
    }

    /// Lets time pass, as the loop of the supervisor does.
    fn pass(&mut self, ns: u64) {
        let end_ns = self.now + ns;
        loop {
            self.net.deliver(self.now);
            let mut events = Vec::with_capacity(8);
            let room = rustix::buffer::spare_capacity(&mut events);
            epoll::wait(&self.net.readiness, room, Some(&Timespec::default())).unwrap();
            events.iter().for_each(|event| self.net.notice(event.data.u64(), self.now));
            match events.is_empty() {
                true if self.now == end_ns => return,
                true => self.now = self.net.next_ns().clamp(self.now, end_ns),
                false => {}
            }
        }
    }

    /// Checks that a socket gets this error after exactly this time.
    #[track_caller]
    fn fails_after(&mut self, socket: &Open, ns: u64, error: Errno) {
        self.pass(ns - 1);
        assert_eq!(self.net[socket.0].error, None);
        self.pass(1);
        assert_eq!(self.net[socket.0].error, Some(error));
    }

    /// The times at which segments with this text were sent, in milliseconds after the first.
    fn sendings_ms(self, text: &str) -> Vec<u64> {
        let mut segments = self.net.into_segments();
        segments.retain(|segment| segment.text == text);
        segments.iter().map(|one| (one.sent_ns - segments[0].sent_ns) / MILLISECOND).collect()
    }
}

#[test]
fn a_handshake_takes_one_round_trip() {
    let mut pair = Pair::new(0);
    let client = pair.connect(PORT);
    pair.pass(2 * LATENCY_NS - 1);
    assert!(pair.net[client.0].is_connecting);
    pair.pass(1);
    assert!(!pair.net[client.0].is_connecting);
    assert_eq!(pair.net[client.0].to_string(), "tcp 10.0.0.1:32769 to 10.0.0.2:80");
}

/// RFC 9293, section 3.5.2.
#[test]
fn a_closed_port_answers_with_a_reset() {
    let mut pair = Pair::new(0);
    let client = pair.connect(PORT + 1);
    pair.fails_after(&client, 2 * LATENCY_NS, Errno::CONNREFUSED);
}

/// `tcp_syn_retries` in tcp(7).
#[test]
fn an_unanswered_connect_is_repeated_six_times_and_fails_after_127_seconds() {
    let mut pair = Pair::new(0);
    pair.disturb(LinkAction::Cut);
    let client = pair.connect(PORT);
    pair.fails_after(&client, 127 * SECOND, Errno::TIMEDOUT);
    assert_eq!(pair.sendings_ms("(connect)"), [0, 1_000, 3_000, 7_000, 15_000, 31_000, 63_000]);
}

/// `tcp_retries2` in the `ip-sysctl` page of Linux.
#[test]
fn lost_data_is_repeated_fifteen_times_and_the_connection_fails_after_924_6_seconds() {
    let mut pair = Pair::new(0);
    let (client, _server) = pair.establish();
    pair.disturb(LinkAction::Cut);
    client.write(b"data");
    pair.fails_after(&client, 924_600 * MILLISECOND, Errno::TIMEDOUT);
    let times = pair.sendings_ms("data");
    assert_eq!((times.len(), &times[..4]), (16, &[0, 200, 600, 1_400][..]));
    assert_eq!(times[15] - times[14], 120_000);
}

/// RFC 9293, section 3.6.1.
#[test]
fn a_close_follows_the_data_and_leaves_the_other_direction_open() {
    let mut pair = Pair::new(0);
    let (client, server) = pair.establish();
    client.write(b"question");
    client.stream().shutdown(Shutdown::Write).unwrap();
    pair.pass(LATENCY_NS - 1);
    assert_eq!(server.read(), (vec![], false));
    pair.pass(1);
    assert_eq!(server.read(), (b"question".into(), false));
    // A link delivers one segment in each nanosecond.
    pair.pass(1);
    assert_eq!(server.read(), (vec![], true));
    server.write(b"answer");
    pair.pass(LATENCY_NS);
    assert_eq!(client.read(), (b"answer".into(), false));
}

/// RFC 9293, section 3.6.1.
#[test]
fn a_close_with_unread_data_resets_the_connection() {
    let mut pair = Pair::new(0);
    let (client, server) = pair.establish();
    client.write(b"unread");
    pair.pass(LATENCY_NS);
    drop(server);
    pair.fails_after(&client, LATENCY_NS, Errno::CONNRESET);
}

/// RFC 9293, section 3.5.1.
#[test]
fn a_connection_is_half_open_after_a_power_failure_until_it_is_used() {
    let mut pair = Pair::new(0);
    let (client, _server) = pair.establish();
    pair.net.power_off(SERVER);
    pair.net.power_on(SERVER, pair.now);
    pair.pass(10_000 * SECOND);
    client.write(b"data");
    pair.fails_after(&client, 2 * LATENCY_NS, Errno::CONNRESET);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// The timeout is far away: it takes sixteen losses in a row.
    #[test]
    fn bytes_arrive_whole_and_in_order_under_loss_and_back_pressure(
        seed: u64,
        per_million in 0..300_000_u32,
        length in 0..2 * WINDOW,
        pause_ms in 1..1_000_u64,
    ) {
        let mut pair = Pair::new(seed);
        let (client, server) = pair.establish();
        pair.disturb(LinkAction::Lose { per_million });
        let mut bytes = Vec::from_iter(0..251).repeat(length / 251 + 1);
        bytes.truncate(length);
        let (mut written, mut arrived) = (0, Vec::new());
        while arrived.len() < length && pair.now < 1_000 * SECOND {
            while let count @ 1.. = client.write(&bytes[written..]) {
                written += count;
                pair.pass(0);
            }
            assert!(written - arrived.len() < 3 * WINDOW / 2, "the sender is not held back");
            pair.pass(pause_ms * MILLISECOND);
            arrived.extend(server.read().0);
        }
        assert!(arrived == bytes, "{} of {length} bytes", arrived.len());
    }
}
