//! TCP proxies on the links of a system whose members have no isolated hosts. They need neither namespaces nor root.
//!
//! Each client reaches each member through a proxy of its own, so the ends of a link are known. So does each member that
//! Wrack started. Members that already run are configured to use the proxies of the description.
//!
//! ```text
//!   client-1 ── proxy ──▶ n1 ── proxy ──▶ n2      bytes pass through the link rules of the simulator
//! ```
//! TCP repeats what a network loses. So a cut does not drop bytes but holds them back until it is removed, and new
//! connections wait, too; or, if it refuses connections, it resets them. Loss, duplicates, reordering and UDP are out of reach.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{Notify, mpsc};
use tokio::task::spawn_blocking;
use wrack_history::FaultKind;
use wrack_history::setting::Delay;
use wrack_scenario::System;
use wrack_scenario::system::Proxy;
use wrack_sim::chance::Noise;
use wrack_sim::network::{FaultHandle, LinkAction, LinkRule, Messages, Network, NodeSet, RuleId};
use wrack_sim::{MessageClass, NodeId};

use super::Hosting;
use crate::cluster::callers::{Caller, caller};
use crate::context::SystemContext;

/// The size of the pieces in which bytes are read, and how many of them a link can contain.
const PIECE: usize = 16_384;
const PIECES_MAX: usize = 64;

pub(super) struct Proxies {
    links: Arc<Links>,
    /// For each member and client, the addresses at which it reaches the members.
    seen: Vec<Vec<String>>,
    /// The rules that hold back all bytes from and to paused members.
    paused: Mutex<BTreeMap<NodeId, [RuleId; 2]>>,
    /// Whether there is neither a signal nor a command for a pause.
    pauses_members: bool,
    _runtime: Runtime,
}

impl Proxies {
    /// Opens the proxies for `nodes` members and clients.
    ///
    /// Errors: Wrack cannot listen at an address.
    pub fn open(system: &System, nodes: usize, seed: u64) -> Result<Self, String> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
        let runtime = runtime.map_err(|error| error.to_string())?;
        let members = system.nodes.len();
        let links = Arc::new(Links::new(nodes, system, seed));
        let open = |at: &str, ends: Ends, target: &str| {
            let listener = runtime.block_on(TcpListener::bind(at));
            let listener = listener.map_err(|error| format!("cannot listen at {at}: {error}"))?;
            let address = listener.local_addr().map_err(|error| error.to_string())?;
            runtime.spawn(serve(listener, ends, target.to_owned(), Arc::clone(&links)));
            Ok::<String, String>(address.to_string())
        };
        for Proxy { at, from, to, target } in system.proxies.iter().flatten() {
            let target = target.as_ref().unwrap_or(&system.addresses[*to]);
            open(at, Ends { from: *from, to: *to }, target)?;
        }
        let mut seen = vec![system.addresses.clone(); members];
        for client in members..nodes {
            let open = |(to, target): (usize, &String)| {
                open("127.0.0.1:0", Ends { from: Some(client), to }, target)
            };
            seen.push(system.addresses.iter().enumerate().map(open).collect::<Result<_, _>>()?);
        }
        if system.addresses.is_empty() {
            for to in 0..members {
                for port in &system.kind_of(to).ports {
                    let at = |view| format!("{}:{port}", loopback(view, to));
                    open(&at(1), Ends { from: None, to }, &at(0))?;
                    for from in (0..nodes).filter(|from| *from != to) {
                        open(&at(2 + from), Ends { from: Some(from), to }, &at(0))?;
                    }
                }
            }
            let address = |from, to| loopback(if from == to { 0 } else { 2 + from }, to);
            let of_node = |from| (0..members).map(|to| address(from, to)).collect();
            seen = (0..nodes).map(of_node).collect();
        }
        let pauses_members =
            !system.addresses.is_empty() && !system.faults.contains_key(FaultKind::Pause.name());
        Ok(Self { links, seen, paused: Mutex::default(), pauses_members, _runtime: runtime })
    }
}

impl Hosting for Proxies {
    fn seen_by(&self, node: NodeId) -> Option<Vec<String>> {
        Some(self.seen[node.index()].clone())
    }

    /// Connections since the last call that no link rule could affect, because the member that opened them is unknown.
    fn attend(&self, _: &SystemContext) -> Vec<String> {
        Vec::from_iter(std::mem::take(&mut self.links.lock().strangers))
    }

    fn add_rule(&self, fault: FaultHandle, rule: LinkRule, _: Option<u16>) -> RuleId {
        let mut state = self.links.lock();
        let id = state.network.add_rule(fault, rule.clone());
        state.rules.insert(id.number(), (fault, rule, false));
        self.links.changed.notify_waiters();
        id
    }

    /// Makes a rule reset the connections that it cuts.
    fn refuse(&self, rule: RuleId) {
        self.links.lock().rules.entry(rule.number()).and_modify(|(.., refuses)| *refuses = true);
        self.links.changed.notify_waiters();
    }

    fn remove_rule(&self, rule: RuleId) {
        let mut state = self.links.lock();
        state.network.remove_rule(rule);
        state.rules.remove(&rule.number());
        self.links.changed.notify_waiters();
    }

    /// The number of pieces and connections that the fault has delayed so far.
    fn touched(&self, fault: FaultHandle) -> u64 {
        self.links.lock().touched.get(&fault).copied().unwrap_or_default()
    }

    /// Holds back all bytes from and to a member, or lets them pass again.
    fn pause(&self, member: NodeId, is_paused: bool) -> bool {
        let mut paused = self.paused.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(rules) = paused.remove(&member) {
            rules.into_iter().for_each(|rule| self.remove_rule(rule));
        }
        if is_paused && self.pauses_members {
            let one: NodeSet = [member].into_iter().collect();
            let all: NodeSet = (0..self.links.nodes).map(|node| NodeId(node as u16)).collect();
            let rule = |from: &NodeSet, to: &NodeSet| LinkRule {
                id: 0,
                from: from.clone(),
                to: to.clone(),
                messages: Messages::All,
                action: LinkAction::Hold,
            };
            // The effect of a pause is its duration, so these rules belong to no fault.
            let add = |rule| self.add_rule(FaultHandle::MAX, rule, None);
            paused.insert(member, [add(rule(&one, &all)), add(rule(&all, &one))]);
        }
        self.pauses_members
    }
}

/// The loopback address of a member in a view: 0 is its own, 1 is for any other member, and 2 + N is for node N alone.
/// On Linux, every address in 127.0.0.0/8 belongs to this machine.
pub(crate) fn loopback(view: usize, member: usize) -> String {
    format!("127.{}.{}.{}", 77 + view / 250, view % 250, member + 1)
}

/// The nodes that a proxy connects. Without `from`, any member can connect to it.
#[derive(Clone, Copy)]
struct Ends {
    from: Option<usize>,
    to: usize,
}

/// One direction between two nodes.
#[derive(Clone, Copy)]
struct Link {
    from: NodeId,
    to: NodeId,
}

impl Link {
    fn new(from: usize, to: usize) -> Self {
        Self { from: NodeId(from as u16), to: NodeId(to as u16) }
    }

    fn back(self) -> Self {
        Self { from: self.to, to: self.from }
    }
}

/// The link rules, and the clock of their delays.
struct Links {
    nodes: usize,
    /// Where the members listen.
    members: Vec<SocketAddr>,
    began: Instant,
    state: Mutex<State>,
    /// Wakes all connections when a rule was added or removed.
    changed: Notify,
}

struct State {
    network: Network,
    /// The rules of the network by their numbers, each with its fault and whether it refuses connections.
    rules: BTreeMap<u32, (FaultHandle, LinkRule, bool)>,
    touched: BTreeMap<FaultHandle, u64>,
    strangers: BTreeSet<String>,
}

impl Links {
    fn new(nodes: usize, system: &System, seed: u64) -> Self {
        let address = |member: usize| {
            let started = || {
                let port = system.kind_of(member).ports.first().copied().unwrap_or_default();
                format!("{}:{port}", loopback(0, member))
            };
            let address = system.addresses.get(member).cloned().unwrap_or_else(started);
            // Without a port, the address cannot identify callers.
            let found = address.to_socket_addrs().ok().and_then(|mut all| all.next());
            found.unwrap_or_else(|| SocketAddr::from(([0, 0, 0, 0], 0)))
        };
        let members: Vec<SocketAddr> = (0..system.nodes.len()).map(address).collect();
        // The real links have latencies of their own.
        let latency = || Delay::constant(0);
        let mut network =
            Network::new(nodes, members.len(), Noise::new(seed), (latency(), latency()));
        // `carry` keeps the bytes of each connection in order.
        network.separate_sessions();
        network.separate_peer_connections();
        let (rules, touched, strangers) = Default::default();
        let state = Mutex::new(State { network, rules, touched, strangers });
        Self { nodes, members, began: Instant::now(), state, changed: Notify::new() }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn class(&self, link: Link) -> MessageClass {
        match [link.from, link.to].map(|node| node.index() < self.members.len()) {
            [true, true] => MessageClass::Peer(""),
            [false, _] => MessageClass::Request,
            [true, false] => MessageClass::Response,
        }
    }

    /// The link of a connection from this address; `None` if the caller has closed it already.
    async fn link(self: &Arc<Self>, Ends { from, to }: Ends, address: SocketAddr) -> Option<Link> {
        if let Some(from) = from {
            return Some(Link::new(from, to));
        }
        let links = Arc::clone(self);
        let found = spawn_blocking(move || caller(address, &links.members)).await;
        let from = match found.expect("it does not panic") {
            Caller::Member(member) => member,
            Caller::Gone => return None,
            // No partition separates a member from itself.
            Caller::Other => to,
            Caller::Hidden => {
                let why = format!("it is not known which member connected from {}", address.ip());
                self.lock().strangers.insert(why);
                to
            }
        };
        Some(Link::new(from, to))
    }

    /// Sends something now. Returns when it may arrive at the earliest.
    fn send(&self, link: Link) -> Instant {
        let now = Instant::now();
        let now_ns = (now - self.began).as_nanos() as u64;
        let class = self.class(link);
        let mut state = self.lock();
        let routed = state.network.route_with_rules(now_ns, link.from, link.to, class);
        for fault in routed.touched {
            *state.touched.entry(fault).or_default() += 1;
        }
        let arrival = routed.deliveries.first();
        now + Duration::from_nanos(arrival.map_or(0, |(at_ns, _)| at_ns.saturating_sub(now_ns)))
    }

    /// Waits until something that was sent arrives: until it is due, and no rule stops it.
    async fn arrive(&self, link: Link, due: Instant) {
        tokio::time::sleep_until(due.into()).await;
        loop {
            let changed = self.changed.notified();
            let class = self.class(link);
            if self.lock().network.stopped((link.from, link.to), || class).is_none() {
                return;
            }
            changed.await;
        }
    }

    /// Waits until a rule refuses connections in one of the directions of a link.
    async fn refusal(&self, link: Link) -> io::Error {
        loop {
            let changed = self.changed.notified();
            {
                let State { rules, touched, .. } = &mut *self.lock();
                let cuts = |rule: &LinkRule, link: Link| {
                    rule.from.contains(link.from) && rule.to.contains(link.to)
                };
                let mut refusing = rules.values().filter(|(.., refuses)| *refuses);
                if let Some((fault, ..)) =
                    refusing.find(|(_, rule, _)| cuts(rule, link) || cuts(rule, link.back()))
                {
                    *touched.entry(*fault).or_default() += 1;
                    return io::ErrorKind::ConnectionRefused.into();
                }
            }
            changed.await;
        }
    }
}

async fn serve(listener: TcpListener, ends: Ends, target: String, links: Arc<Links>) {
    loop {
        // Accepting fails while there are too many open files.
        match listener.accept().await {
            Ok((near, address)) => {
                let (target, links) = (target.clone(), Arc::clone(&links));
                tokio::spawn(async move {
                    if let Some(link) = links.link(ends, address).await {
                        connect(near, link, &target, &links).await;
                    }
                });
            }
            Err(_) => tokio::time::sleep(Duration::from_millis(10)).await,
        }
    }
}

/// Connects to the target, and carries bytes in both directions. If the target or a rule refuses the connection, or one end
/// resets it, both ends are reset: after an orderly close, a response that was cut off could look complete.
async fn connect(mut near: TcpStream, link: Link, target: &str, links: &Links) {
    let mut far = None;
    let carried = async {
        // The request for a connection and its answer need both directions.
        for link in [link, link.back()] {
            links.arrive(link, links.send(link)).await;
        }
        let far = far.insert(TcpStream::connect(target).await?);
        near.set_nodelay(true)?;
        far.set_nodelay(true)?;
        let ((from_near, to_near), (from_far, to_far)) = (near.split(), far.split());
        let there = carry(from_near, to_far, link, links);
        tokio::try_join!(there, carry(from_far, to_near, link.back(), links)).map(drop)
    };
    let ended: io::Result<()> = tokio::select! {
        biased;
        refused = links.refusal(link) => Err(refused),
        carried = carried => carried,
    };
    for end in [Some(near), far].into_iter().flatten().filter(|_| ended.is_err()) {
        // Fails if that end has reset the connection already.
        let _ = end.set_zero_linger();
    }
}

/// Carries bytes in one direction, until their sender closes the connection.
///
/// Errors: the sender has reset it.
async fn carry(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    link: Link,
    links: &Links,
) -> io::Result<()> {
    let (sender, mut pieces) = mpsc::channel::<(Instant, Vec<u8>)>(PIECES_MAX);
    let read = async move {
        let mut piece = vec![0; PIECE];
        while let size @ 1.. = from.read(&mut piece).await? {
            if sender.send((links.send(link), piece[..size].to_vec())).await.is_err() {
                break;
            }
        }
        Ok(())
    };
    let to = &mut to;
    let write = async move {
        while let Some((due, piece)) = pieces.recv().await {
            links.arrive(link, due).await;
            if to.write_all(&piece).await.is_err() {
                break;
            }
        }
        to
    };
    let (read, to): (io::Result<()>, _) = tokio::join!(read, write);
    links.arrive(link, Instant::now()).await;
    read?;
    // Fails if the receiver has closed the connection already.
    let _ = to.shutdown().await;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::{TcpListener, TcpStream};
    use std::thread;
    use std::time::{Duration, Instant};

    use wrack_history::setting::Delay;
    use wrack_sim::NodeId;
    use wrack_sim::network::{LinkAction, LinkRule, Messages};

    use super::{Hosting, Proxies};
    use crate::tests::names;

    /// A proxy in front of a member that returns each byte that it receives, and a client's connection to it.
    fn echo() -> (Proxies, TcpStream) {
        let member = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = member.local_addr().unwrap();
        thread::spawn(move || {
            for connection in member.incoming().map_while(Result::ok) {
                let mut from = connection.try_clone().unwrap();
                thread::spawn(move || std::io::copy(&mut from, &mut &connection));
            }
        });
        let text = format!(
            "[system]\nmembers = {{ n1 = \"{address}\" }}\nproxies = []\n\
             [system.client]\nurl = \"http://{{address}}\"\nread = {{ request = \"GET /\" }}\n"
        );
        let system = wrack_scenario::read_system("echo.toml", &text, &names()).unwrap();
        let proxies = Proxies::open(&system, 2, 7).unwrap();
        let client = TcpStream::connect(&proxies.seen_by(NodeId(1)).unwrap()[0]).unwrap();
        client.set_read_timeout(Some(Duration::from_millis(100))).unwrap();
        (proxies, client)
    }

    fn rule(from: u16, to: u16, action: LinkAction) -> LinkRule {
        let [from, to] = [from, to].map(|node| [NodeId(node)].into_iter().collect());
        LinkRule { id: 0, from, to, messages: Messages::All, action }
    }

    #[test]
    fn a_cut_that_refuses_resets_connections() {
        let (proxies, mut client) = echo();
        client.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
        proxies.refuse(proxies.add_rule(0, rule(0, 1, LinkAction::Cut), None));
        assert_eq!(client.read(&mut [0]).unwrap_err().kind(), std::io::ErrorKind::ConnectionReset);
        assert!(proxies.touched(0) > 0);
    }

    #[test]
    fn a_cut_in_one_direction_holds_bytes_back_until_it_is_removed() {
        let (proxies, mut client) = echo();
        let mut answer = [0];
        client.write_all(b"a").unwrap();
        client.read_exact(&mut answer).unwrap();
        let cut = proxies.add_rule(3, rule(0, 1, LinkAction::Cut), None);
        client.write_all(b"b").unwrap();
        assert!(client.read_exact(&mut answer).is_err(), "the answer is held back");
        assert_eq!(proxies.touched(3), 1);
        proxies.remove_rule(cut);
        client.read_exact(&mut answer).unwrap();
        assert_eq!(&answer, b"b");
    }

    #[test]
    fn a_late_request_does_not_hold_back_another_connection_of_its_client() {
        let (proxies, mut slow) = echo();
        let delay = Delay::constant(60_000_000_000);
        let late = rule(1, 0, LinkAction::Delay { delay, per_million: 1_000_000 });
        let late = proxies.add_rule(0, late, None);
        slow.write_all(b"a").unwrap();
        let is_delayed = (0..100).any(|_| slow.read(&mut [0]).is_err() && proxies.touched(0) > 0);
        assert!(is_delayed);
        proxies.remove_rule(late);
        let mut other = TcpStream::connect(slow.peer_addr().unwrap()).unwrap();
        other.set_read_timeout(Some(Duration::from_secs(10))).unwrap();
        other.write_all(b"b").unwrap();
        other.read_exact(&mut [0]).unwrap();
    }

    #[test]
    fn a_slow_link_delays_an_answer_and_a_paused_member_sends_none() {
        let (proxies, mut client) = echo();
        let delay = Delay::constant(30_000_000);
        proxies.add_rule(0, rule(1, 0, LinkAction::Delay { delay, per_million: 1_000_000 }), None);
        let began = Instant::now();
        client.write_all(b"a").unwrap();
        client.read_exact(&mut [0]).unwrap();
        assert!(began.elapsed() >= Duration::from_millis(30));
        proxies.pause(NodeId(0), true);
        client.write_all(b"b").unwrap();
        assert!(client.read_exact(&mut [0]).is_err(), "it is paused");
        proxies.pause(NodeId(0), false);
        client.read_exact(&mut [0]).unwrap();
    }
}
