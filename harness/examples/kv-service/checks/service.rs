//! Connects the service to Wrack: defines how its hosts start, and how an operation becomes a call.

use std::error::Error;
use std::io;
use std::path::Path;
use std::sync::Arc;

use http_body_util::{BodyExt, Empty};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::HOST;
use hyper_util::rt::TokioIo;
use kv_service::{Expiry, front, store};
use wrack::{
    Catalogue, Cluster, DesignInfo, Host, NodeId, Reply, Request, Service, SmolStr, Tolerance,
    Value, VariantInfo,
};
use wrack_io::net::{TcpListener, TcpStream};

const PORT: u16 = 7_000;

/// The catalogue for the scenarios of this service.
pub fn catalogue() -> Catalogue {
    Catalogue::builtin().service::<KvService>()
}

/// The service under test.
pub struct KvService;

const INFO: DesignInfo = DesignInfo {
    name: "kv-service",
    title: "A store of sets with its log on disk, and two HTTP front ends",
    doc: "A front end receives requests and forwards them to the store, which responds when its log is \
          synced. Elements expire after 20 seconds.",
    variants: &[
        VariantInfo { name: "reference", doc: "As described.", broken: false },
        VariantInfo::broken(
            "absolute_expiry",
            "The front end computes the expiry time of an element from its own clock, and the \
             store compares it with another clock.",
        ),
    ],
    functions: &["add", "read"],
    guarantees: &["assertions", "linearizable", "no-lost-writes"],
    tolerates: &Tolerance::any(["clock-step", "crash", "partition"]),
    nodes: |_| vec!["store".into(), "front-1".into(), "front-2".into()],
    ..DesignInfo::BLANK
};

impl Service for KvService {
    const INFO: &'static DesignInfo = &INFO;

    async fn start(host: Host) -> Result<(), Box<dyn Error>> {
        let expiry = match host.cluster.variant.as_str() {
            "absolute_expiry" => Expiry::Absolute,
            _ => Expiry::Relative,
        };
        let listener = TcpListener::bind(("0.0.0.0", PORT)).await?;
        match host.name.as_str() {
            "store" => store::serve(listener, Path::new("/"), expiry).await?,
            _ => front::serve(listener, format!("store:{PORT}"), expiry).await?,
        }
        Ok(())
    }

    async fn call(host: SmolStr, request: Arc<Request>) -> io::Result<Reply> {
        let (method, path) = match request.function.as_str() {
            "add" => ("PUT", format!("/{}/{}", request.key, request.argument)),
            _ => ("GET", format!("/{}", request.key)),
        };
        let stream = TcpStream::connect((host.as_str(), PORT)).await?;
        let (mut sender, connection) =
            http1::handshake(TokioIo::new(stream)).await.map_err(io::Error::other)?;
        tokio::spawn(connection);
        let request = hyper::Request::builder().method(method).uri(&path);
        let request = request.header(HOST, host.as_str()).body(Empty::<Bytes>::new());
        let request = request.expect("a key and a number make a path");
        let response = sender.send_request(request).await.map_err(io::Error::other)?;
        let status = response.status().as_u16();
        let body = response.into_body().collect().await.map_err(io::Error::other)?.to_bytes();
        let text = String::from_utf8_lossy(&body).into_owned();
        Ok(match (status, method) {
            (200, "PUT") => Reply::Ok(Value::Nil),
            (200, _) => {
                let elements = text.split_whitespace().filter_map(|word| word.parse::<i64>().ok());
                Reply::Ok(Value::list(elements.map(Value::from)))
            }
            (503, _) => Reply::Redirect(None),
            _ => Reply::Unknown(text.into()),
        })
    }

    /// Clients can reach only the front ends.
    fn entries(cluster: &Cluster) -> Vec<NodeId> {
        cluster.servers().skip(1).collect()
    }
}
