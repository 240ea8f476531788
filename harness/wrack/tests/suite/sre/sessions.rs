//! Each session has its own connection: its messages stay in order, and do not hold back other sessions.

use std::collections::BTreeMap;
use std::sync::Mutex;

use wrack::kit::{DONE, Node, design};
use wrack_history::{Run, Value};
use wrack_runner::{Case, Catalogue};

fn execute(designs: &Catalogue, sections: &str) -> Run {
    let text = format!("title = 't'\nstory = 's'\nhypothesis = 'h'\n{sections}");
    let scenario = wrack_scenario::read("a.toml", &text, &designs.names())
        .unwrap_or_else(|mistakes| panic!("{mistakes}"));
    Case { scenario: &scenario, design: designs.of(&scenario), variant: &scenario.variants[0] }
        .run(0)
}

/// The values that [`Ordered`] has received.
static ARRIVALS: Mutex<Vec<Value>> = Mutex::new(Vec::new());

design! {
    /// A server that does not tolerate `reorder`.
    struct Ordered = DesignInfo {
        name: "ordered",
        functions: &["read", "write"],
        guarantees: &["ASSERT"],
        ..DesignInfo::BLANK
    };
    nodes { SERVER = "server" => server }
    clients = SERVER;
}

async fn server(node: &Node, _: Rules) {
    node.serve(async |request| {
        if request.function == "write" {
            ARRIVALS.lock().unwrap().push(request.argument.clone());
        }
        Some(DONE)
    })
    .await;
}

/// Requests time out while they are in flight, so the session's next request could overtake them.
#[test]
#[ignore = "slow"]
fn a_design_that_relies_on_order_gets_the_requests_of_each_session_in_order() {
    let is_each_session_in_order = |more_faults: &str| {
        let sections = format!(
            "design.name = 'ordered'\nclient = {{ timeout = '30ms', attempts = 1 }}\n\
             workload = {{ name = 'register', clients = 1, sessions = 8, rate = '100/s', mix.write = 1 }}\n\
             phases = {{ faults = '3s', quiet = '1s', beyond_model = true }}\n\
             fault = [{{ kind = 'latency', delay = '200ms', share = '10%', at = '0s' }}, {more_faults}]"
        );
        let run = execute(&Catalogue::default().design::<Ordered>(), &sections);
        let arrivals = std::mem::take(&mut *ARRIVALS.lock().unwrap());
        let mut writes = Vec::from_iter(run.history.operations.iter().filter_map(|write| {
            Some((arrivals.iter().position(|value| *value == write.argument)?, write))
        }));
        writes.sort_by_key(|(position, _)| *position);
        let is_one_link = writes.is_sorted_by_key(|(_, write)| write.invoke.ns);
        assert!(!is_one_link, "different sessions overtake each other");
        let mut sessions = BTreeMap::<_, Vec<u64>>::new();
        for (_, write) in writes {
            sessions.entry(write.session).or_default().push(write.invoke.ns);
        }
        sessions.values().all(|sent_ns| sent_ns.is_sorted())
    };
    assert!(is_each_session_in_order(""));
    // A scenario that reorders messages at any time also lets its sessions reconnect.
    assert!(!is_each_session_in_order("{ kind = 'reorder', at = '2999ms' }"));
}

#[cfg(feature = "service")]
mod service {
    use std::error::Error;
    use std::io;
    use std::sync::Arc;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use wrack::{DesignInfo, Host, Reply, Request, Service, SmolStr, Tolerance, Value};
    use wrack_history::duration::MILLISECOND;
    use wrack_io::net::{TcpListener, TcpStream};
    use wrack_runner::Catalogue;

    const PORT: u16 = 7_000;

    /// Answers each connection with one byte.
    struct Greeter;

    impl Service for Greeter {
        const INFO: &'static DesignInfo = &DesignInfo {
            name: "greeter",
            functions: &["read", "write"],
            guarantees: &["ASSERT"],
            tolerates: &Tolerance::any(["latency"]),
            nodes: |_| vec!["n1".into()],
            ..DesignInfo::BLANK
        };

        async fn start(_: Host) -> Result<(), Box<dyn Error>> {
            let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
            loop {
                let (mut stream, _) = listener.accept().await?;
                stream.write_u8(0).await?;
            }
        }

        async fn call(host: SmolStr, _: Arc<Request>) -> io::Result<Reply> {
            TcpStream::connect((host.as_str(), PORT)).await?.read_u8().await?;
            Ok(Reply::Ok(Value::Nil))
        }
    }

    /// A request waits for two packets, and 2% of packets are late, so about 4% of requests are slow.
    #[test]
    #[ignore = "slow"]
    fn the_share_of_slow_requests_does_not_depend_on_the_number_of_clients() {
        let slow_percent = [1, 4, 16].map(|clients| {
            let sections = format!(
                "design.name = 'greeter'\nphases = {{ faults = '3s', quiet = '100ms' }}\n\
                 workload = {{ name = 'register', clients = {clients}, rate = '200/s', mix.write = 1 }}\n\
                 fault = [{{ kind = 'latency', delay = '200ms', share = '2%', at = '0s' }}]"
            );
            let run = super::execute(&Catalogue::default().service::<Greeter>(), &sections);
            let requests = &run.history.operations;
            let waits_ns = requests.iter().map(|request| request.complete.ns - request.invoke.ns);
            100 * waits_ns.filter(|ns| *ns > 50 * MILLISECOND).count() / requests.len()
        });
        println!("{slow_percent:?}");
        assert!(slow_percent.iter().all(|percent| (1..8).contains(percent)), "{slow_percent:?}");
    }

    /// Before it answers, `n1` gets a byte from `n2` on a new connection.
    struct Forwarder;

    impl Service for Forwarder {
        const INFO: &'static DesignInfo = &DesignInfo {
            name: "forwarder",
            nodes: |_| vec!["n1".into(), "n2".into()],
            ..*Greeter::INFO
        };

        async fn start(host: Host) -> Result<(), Box<dyn Error>> {
            if host.name == "n2" {
                return Greeter::start(host).await;
            }
            let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
            loop {
                let (mut stream, _) = listener.accept().await?;
                tokio::spawn(async move {
                    let byte = TcpStream::connect(("n2", PORT)).await?.read_u8().await?;
                    stream.write_u8(byte).await
                });
            }
        }

        async fn call(_: SmolStr, request: Arc<Request>) -> io::Result<Reply> {
            Greeter::call("n1".into(), request).await
        }
    }

    /// A request waits for two packets between the servers, and 2% of those are late.
    #[test]
    #[ignore = "slow"]
    fn a_late_packet_between_servers_holds_back_only_its_own_connection() {
        let sections = "design.name = 'forwarder'\nphases = { faults = '3s', quiet = '100ms' }\n\
             workload = { name = 'register', clients = 16, rate = '200/s', mix.write = 1 }\n\
             fault = [{ kind = 'latency', messages = 'peers', delay = '200ms', share = '2%', at = '0s' }]";
        let run = super::execute(&Catalogue::default().service::<Forwarder>(), sections);
        let requests = &run.history.operations;
        let waits_ns = requests.iter().map(|request| request.complete.ns - request.invoke.ns);
        let slow_percent =
            100 * waits_ns.filter(|ns| *ns > 50 * MILLISECOND).count() / requests.len();
        assert!((1..8).contains(&slow_percent), "{slow_percent}");
    }
}
