//! A late packet delays only its own connection, in real time as in virtual time.

use std::fs;

use super::{Need, RUN, lacks, of_python, program, project, run, store, store_in_python};

/// With 3% of packets late, most requests are quick. On one ordered link, nearly all would wait behind a late packet.
#[test]
#[ignore = "slow"]
fn the_median_latency_of_one_busy_client_ignores_a_few_late_packets() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let scenario = "title = 't'\nstory = 's'\nhypothesis = 'h'
workload = { name = 'register', clients = 1, rate = '100/s', mix.read = 1 }
client.timeout = '5s'
phases = { faults = '4s', quiet = '500ms' }
fault = [{ kind = 'latency', delay = '500ms', share = '3%', at = '0s' }]
slo = [{ metric = 'service-time', quantile = 'p50', at_most = '150ms' }]
";
    for time in ["virtual", "real"] {
        let folder = of_python(&store_in_python(), "");
        fs::write(folder.path().join("faults.toml"), scenario).unwrap();
        let words = [&RUN[..], &["--time", time, "--format", "json"]].concat();
        let slo = run(program(folder.path(), true), &words).json()["runs"][0]["slos"][0].take();
        let median_ns = slo["measured"]["number"].as_u64();
        assert!(median_ns.is_some_and(|ns| ns < 150_000_000), "in {time} time: {slo}");
    }
}

/// Each member answers a client only after it has asked the other member, on a new connection.
const FORWARDING: &str = r#"
import sys
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        if self.path != "/forwarded":
            peer = HTTPConnection(sys.argv[1], 8080)
            peer.request("GET", "/forwarded")
            peer.getresponse().read()
            peer.close()
        self.send_response_only(200)
        self.send_header("Content-Length", "4")
        self.end_headers()
        self.wfile.write(b"null")

ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("", 8080), Handler).serve_forever()
"#;

#[test]
#[ignore = "slow"]
fn the_median_latency_of_calls_between_servers_ignores_a_few_late_packets() {
    if lacks(&[Need::Namespaces]) {
        return;
    }
    let system = store("python3 {here}/store.py {peers}").replace("nodes = 1", "nodes = 2");
    let scenario = "title = 't'\nstory = 's'\nhypothesis = 'h'
workload = { name = 'register', clients = 2, rate = '50/s', mix.read = 1 }
client.timeout = '5s'
phases = { faults = '4s', quiet = '500ms' }
fault = [{ kind = 'latency', messages = 'peers', delay = '500ms', share = '3%', at = '0s' }]
slo = [{ metric = 'service-time', quantile = 'p50', at_most = '150ms' }]
";
    let medians_ms = ["virtual", "real"].map(|time| {
        let folder = project(&system, FORWARDING, "");
        fs::write(folder.path().join("faults.toml"), scenario).unwrap();
        let words = [&RUN[..], &["--time", time, "--format", "json"]].concat();
        let slo = run(program(folder.path(), true), &words).json()["runs"][0]["slos"][0].take();
        slo["measured"]["number"].as_u64().unwrap_or_else(|| panic!("{slo}")) / 1_000_000
    });
    assert!(medians_ms.iter().all(|ms| *ms < 150), "in virtual and real time: {medians_ms:?}");
}
