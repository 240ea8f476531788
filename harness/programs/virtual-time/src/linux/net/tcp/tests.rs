//! Two hosts on the links of the simulator. The tests have the Unix sockets that programs would have.

use std::net::{Ipv4Addr, SocketAddr};

use proptest::prelude::{ProptestConfig, proptest};
use rustix::event::epoll;
use rustix::io::Errno;
use rustix::net::{Shutdown, SocketType};
use tempfile::TempDir;
use wrack_history::duration::{MILLISECOND, SECOND};
use wrack_history::load::Environment;
use wrack_history::setting::Delay;
use wrack_sim::NodeId;
use wrack_sim::network::{LinkAction, LinkRule, Messages, NodeSet};

use super::{Connection, Handle, Net, OWN_FLAGS, RECEIVE_BYTES, SEND_BYTES, State, own_socket};
use crate::ResumeConfig;
use crate::linux::net::{Kind, Setting, Treatment, treatment};

const CLIENT: usize = 1;
const SERVER: usize = 2;
const ADDRESSES: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2)];
const PORT: u16 = 80;
/// One way.
const LATENCY_NS: u64 = MILLISECOND;

/// Two hosts, of which the server listens.
struct Pair {
    net: Net,
    now: u64,
    listener: Handle,
    _folder: TempDir,
}

fn open(net: &mut Net, host: usize) -> Handle {
    net.open(host, Kind::default(), own_socket(SocketType::STREAM).unwrap()).unwrap()
}

impl Pair {
    fn new(seed: u64) -> Self {
        let [peer_latency, client_latency, sync_latency] = [LATENCY_NS; 3].map(Delay::constant);
        let environment = Environment { peer_latency, client_latency, sync_latency };
        let resume_config =
            ResumeConfig { environment, is_traced: true, ..ResumeConfig::of_start(seed) };
        let folder = TempDir::new().unwrap();
        let readiness = epoll::create(epoll::CreateFlags::CLOEXEC).unwrap();
        let mut net = Net::new(&resume_config, readiness, folder.path().join("sockets")).unwrap();
        net.add_hosts(ADDRESSES.map(|address| (address, "peers".into())).into(), 2, &resume_config);
        net.follow(&resume_config);
        net.begin(0);
        let listener = open(&mut net, SERVER);
        net.bind(&listener, SocketAddr::from((ADDRESSES[1], PORT)), 0).unwrap();
        net.listen(&listener, 8, 0).unwrap();
        Self { net, now: 0, listener, _folder: folder }
    }

    fn connect(&mut self, port: u16) -> Handle {
        let client = open(&mut self.net, CLIENT);
        self.net.connect(&client, SocketAddr::from((ADDRESSES[1], port)), self.now).unwrap();
        client
    }

    /// The client's and the server's side of a new connection.
    fn establish(&mut self) -> (Handle, Handle) {
        let client = self.connect(PORT);
        self.pass(3 * LATENCY_NS);
        let file = rustix::net::accept_with(&self.listener.file, OWN_FLAGS).unwrap();
        (client, self.net.accept(self.listener.id, file).unwrap())
    }

    fn connection(&self, socket: &Handle) -> &Connection {
        self.net[socket.id].connection.as_ref().unwrap()
    }

    /// What has arrived, and whether the stream ends there.
    fn read(&mut self, socket: &Handle) -> (Vec<u8>, bool) {
        let bytes = self.connection(socket).incoming.peek(usize::MAX);
        self.net.consume(socket, bytes.len(), self.now);
        (bytes, self.connection(socket).incoming.has_ended)
    }

    /// Returns the number of bytes that there was room for.
    fn write(&mut self, socket: &Handle, bytes: &[u8]) -> usize {
        let length = bytes.len().min(self.connection(socket).room());
        self.net.write(socket, &bytes[..length], self.now);
        length
    }

    fn set(&mut self, socket: &Handle, name: (i32, i32), value: i32) {
        let Treatment::Kept(shape) = treatment(name) else { panic!("{name:?} is not kept") };
        let setting = Setting { name, shape, bytes: &value.to_ne_bytes() };
        self.net.set_option(socket, setting, self.now).unwrap();
    }

    fn disturb(&mut self, action: LinkAction) -> u32 {
        let both: NodeSet = [NodeId(0), NodeId(1)].into_iter().collect();
        let rule =
            LinkRule { id: 0, from: both.clone(), to: both, messages: Messages::All, action };
        self.net.add_rule(0, rule, None)
    }

    /// Lets time pass, as the loop of the supervisor does.
    fn pass(&mut self, ns: u64) {
        let end_ns = self.now + ns;
        loop {
            self.net.deliver(self.now);
            self.net.notice_closes(self.now);
            if self.now == end_ns {
                return;
            }
            self.now = self.net.next_ns().clamp(self.now, end_ns);
        }
    }

    /// Checks that a socket gets this error after exactly this time.
    #[track_caller]
    fn fails_after(&mut self, socket: &Handle, ns: u64, error: Errno) {
        self.pass(ns - 1);
        assert_eq!(self.net[socket.id].error, None);
        self.pass(1);
        assert_eq!(self.net[socket.id].error, Some(error));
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
    assert_eq!(pair.net[client.id].state(), State::SynSent);
    pair.pass(1);
    assert_eq!(pair.net[client.id].state(), State::Established);
    assert_eq!(pair.net[client.id].to_string(), "tcp 10.0.0.1:32769 to 10.0.0.2:80");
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

/// `tcp_retries2` in the `ip-sysctl` page of Linux: the first timeout after 924.6 s ends it.
#[test]
fn lost_data_is_repeated_until_the_limit_of_retransmissions() {
    let mut pair = Pair::new(0);
    let (client, _server) = pair.establish();
    pair.disturb(LinkAction::Cut);
    pair.write(&client, b"data");
    pair.pass(924_600 * MILLISECOND);
    assert_eq!(pair.net[client.id].error, None);
    pair.pass(120 * SECOND);
    assert_eq!(pair.net[client.id].error, Some(Errno::TIMEDOUT));
    let times = pair.sendings_ms("data");
    assert_eq!((times.len(), &times[..4]), (16, &[0, 202, 606, 1_414][..]));
    assert_eq!(times[15] - times[14], 120_000);
}

/// tcp(7). The time counts from the first timeout, as in `retransmits_timed_out` of Linux.
#[test]
fn a_user_timeout_replaces_that_limit() {
    let mut pair = Pair::new(0);
    let (client, _server) = pair.establish();
    pair.set(&client, (libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT), 3_000);
    pair.disturb(LinkAction::Cut);
    pair.write(&client, b"data");
    pair.fails_after(&client, 3_202 * MILLISECOND, Errno::TIMEDOUT);
}

/// tcp(7).
#[test]
fn keep_alive_ends_an_idle_connection_only_if_no_probe_is_answered() {
    for is_cut in [false, true] {
        let mut pair = Pair::new(0);
        let (client, _server) = pair.establish();
        for (name, value) in
            [(libc::TCP_KEEPIDLE, 5), (libc::TCP_KEEPINTVL, 2), (libc::TCP_KEEPCNT, 3)]
        {
            pair.set(&client, (libc::IPPROTO_TCP, name), value);
        }
        pair.set(&client, (libc::SOL_SOCKET, libc::SO_KEEPALIVE), 1);
        if is_cut {
            pair.disturb(LinkAction::Cut);
            pair.fails_after(&client, (5 + 3 * 2) * SECOND, Errno::TIMEDOUT);
        } else {
            pair.pass(100 * SECOND);
            assert_eq!(pair.net[client.id].state(), State::Established);
        }
    }
}

/// RFC 9293, section 3.6.1.
#[test]
fn a_close_follows_the_data_and_leaves_the_other_direction_open() {
    let mut pair = Pair::new(0);
    let (client, server) = pair.establish();
    pair.write(&client, b"question");
    pair.net.shut(&client, Shutdown::Write, pair.now).unwrap();
    pair.pass(LATENCY_NS - 1);
    assert_eq!(pair.read(&server), (vec![], false));
    pair.pass(1);
    assert_eq!(pair.read(&server), (b"question".into(), false));
    // A link delivers one segment in each nanosecond.
    pair.pass(1);
    assert_eq!(pair.read(&server), (vec![], true));
    pair.write(&server, b"answer");
    pair.pass(LATENCY_NS + 1);
    assert_eq!(pair.read(&client), (b"answer".into(), false));
}

/// RFC 9293, section 3.6.1.
#[test]
fn a_close_with_unread_data_resets_the_connection() {
    let mut pair = Pair::new(0);
    let (client, server) = pair.establish();
    pair.write(&client, b"unread");
    pair.pass(LATENCY_NS);
    drop(server);
    // The reset follows the acknowledgement.
    pair.fails_after(&client, LATENCY_NS + 1, Errno::CONNRESET);
}

/// RFC 9293, section 3.5.1.
#[test]
fn a_connection_is_half_open_after_a_power_failure_until_it_is_used() {
    let mut pair = Pair::new(0);
    let (client, _server) = pair.establish();
    pair.net.power_off(SERVER, pair.now);
    pair.net.power_on(SERVER);
    pair.pass(10_000 * SECOND);
    pair.write(&client, b"data");
    pair.fails_after(&client, 2 * LATENCY_NS, Errno::CONNRESET);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// The limit of retransmissions is far away: it takes sixteen losses in a row.
    #[test]
    fn bytes_arrive_whole_and_in_order_under_loss_copies_and_back_pressure(
        seed: u64,
        per_million in 0..200_000_u32,
        length in 0..3 * SEND_BYTES,
        pause_ms in 1..1_000_u64,
    ) {
        let mut pair = Pair::new(seed);
        let (client, server) = pair.establish();
        pair.set(&server, (libc::SOL_SOCKET, libc::SO_RCVBUF), RECEIVE_BYTES[0] as i32 / 2);
        pair.disturb(LinkAction::Lose { per_million });
        let delay = Delay::constant(7 * LATENCY_NS);
        pair.disturb(LinkAction::Duplicate { per_million, copies: 1, delay });
        let mut bytes = Vec::from_iter(0..251).repeat(length / 251 + 1);
        bytes.truncate(length);
        let (mut written, mut arrived) = (0, Vec::new());
        while arrived.len() < length && pair.now < 1_000 * SECOND {
            written += pair.write(&client, &bytes[written..]);
            let is_held_back = written - arrived.len() <= SEND_BYTES + RECEIVE_BYTES[0];
            assert!(is_held_back, "{written} bytes are written, and {} read", arrived.len());
            pair.pass(pause_ms * MILLISECOND);
            arrived.extend(pair.read(&server).0);
        }
        assert!(arrived == bytes, "{} of {length} bytes", arrived.len());
    }
}
