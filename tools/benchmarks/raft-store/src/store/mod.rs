//! A register store on axum and openraft. Any node accepts a request, and forwards it to the leader.
//!
//! Each program that includes this module provides a module `platform` with sockets, files and openraft's runtime.

pub mod http;
mod log;
mod machine;
mod peers;

use std::collections::BTreeSet;
use std::error::Error;
use std::io::Cursor;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::routing::{get, post, put};
use machine::Machine;
use openraft::{EmptyNode, Raft, ServerState, SnapshotPolicy};

use crate::platform;

pub const PORT: u16 = 8080;
const TIMEOUT: Duration = Duration::from_millis(400);

openraft::declare_raft_types!(
    pub Types: D = (String, String), R = (), Node = EmptyNode, AsyncRuntime = platform::Runtime
);

/// A planted bug.
#[derive(Clone, Copy, PartialEq)]
pub enum Bug {
    /// The leader serves a read without confirming that it still leads.
    StaleRead,
    /// The log is never synced.
    SkipsSync,
    /// The leader answers a write before it is committed.
    EarlyAnswer,
}

impl Bug {
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "stale_read" => Some(Self::StaleRead),
            "skips_sync" => Some(Self::SkipsSync),
            "early_answer" => Some(Self::EarlyAnswer),
            _ => None,
        }
    }
}

struct Node {
    id: u64,
    hosts: Vec<String>,
    raft: Raft<Types>,
    machine: Machine,
    bug: Option<Bug>,
}

type Answer = (StatusCode, String);

/// Runs the node `hosts[id]` until an error occurs.
pub async fn run(
    id: u64,
    hosts: Vec<String>,
    folder: &str,
    bug: Option<Bug>,
) -> Result<(), Box<dyn Error>> {
    let config = openraft::Config { snapshot_policy: SnapshotPolicy::Never, ..Default::default() };
    let log = log::Log::open(folder, bug != Some(Bug::SkipsSync)).await?;
    let machine = Machine::default();
    let peers = peers::Peers(hosts.clone());
    let raft = Raft::new(id, Arc::new(config.validate()?), peers, log, machine.clone()).await?;
    if !raft.is_initialized().await? {
        raft.initialize(BTreeSet::from_iter(0..hosts.len() as u64)).await?;
    }
    let router = Router::new()
        .route("/keys/{key}", get(read))
        .route("/keys/{key}/{value}", put(write))
        .route("/role", get(role))
        .route("/raft/{call}", post(peer_call))
        .with_state(Arc::new(Node { id, hosts, raft, machine, bug }));
    Ok(platform::serve(router).await?)
}

async fn read(
    State(node): State<Arc<Node>>,
    Path(key): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Answer {
    if let Some(answer) = node.forward(Method::GET, &uri, &headers).await {
        return answer;
    }
    // Even with the bug, a new leader first applies its log.
    let metrics = node.raft.metrics().borrow().clone();
    let has_caught_up =
        metrics.last_applied.is_some_and(|id| id.leader_id.term == metrics.current_term);
    if node.bug != Some(Bug::StaleRead) || !has_caught_up {
        let confirmed = tokio::time::timeout(TIMEOUT, node.raft.ensure_linearizable()).await;
        if !matches!(confirmed, Ok(Ok(_))) {
            return (StatusCode::SERVICE_UNAVAILABLE, "no quorum".into());
        }
    }
    match node.machine.get(&key) {
        Some(value) => (StatusCode::OK, value),
        None => (StatusCode::NOT_FOUND, String::new()),
    }
}

async fn write(
    State(node): State<Arc<Node>>,
    Path(entry): Path<(String, String)>,
    uri: Uri,
    headers: HeaderMap,
) -> Answer {
    if let Some(answer) = node.forward(Method::PUT, &uri, &headers).await {
        return answer;
    }
    let patience =
        if node.bug == Some(Bug::EarlyAnswer) { Duration::from_millis(50) } else { TIMEOUT };
    match tokio::time::timeout(patience, node.raft.client_write(entry.clone())).await {
        Ok(Ok(_)) => (StatusCode::OK, String::new()),
        Err(_) if node.bug == Some(Bug::EarlyAnswer) => {
            tracing::warn!(
                key = entry.0,
                "replication is slow, so the write goes on in the background"
            );
            (StatusCode::OK, String::new())
        }
        _ => (StatusCode::INTERNAL_SERVER_ERROR, "not committed yet".into()),
    }
}

async fn role(State(node): State<Arc<Node>>) -> String {
    let metrics = node.raft.metrics().borrow().clone();
    let role = if metrics.state == ServerState::Leader { "leader" } else { "follower" };
    serde_json::json!({ "role": role, "term": metrics.current_term }).to_string()
}

async fn peer_call(State(node): State<Arc<Node>>, Path(call): Path<String>, body: Bytes) -> Answer {
    match peers::answer(&node.raft, &call, &body).await {
        Ok(answer) => (StatusCode::OK, answer),
        Err(error) => (StatusCode::BAD_REQUEST, error.to_string()),
    }
}

impl Node {
    /// The leader's answer, unless this node is the leader.
    async fn forward(&self, method: Method, uri: &Uri, headers: &HeaderMap) -> Option<Answer> {
        let leader = self.raft.metrics().borrow().current_leader;
        if leader == Some(self.id) {
            return None;
        }
        let Some(leader) = leader.filter(|_| !headers.contains_key(http::FORWARDED)) else {
            return Some((StatusCode::SERVICE_UNAVAILABLE, "no leader".into()));
        };
        let mut client = http::Client::new(&self.hosts[leader as usize]).forwarding();
        match tokio::time::timeout(TIMEOUT, client.send(method, uri.path(), String::new())).await {
            Ok(Ok(answer)) => Some(answer),
            _ => Some((StatusCode::BAD_GATEWAY, "the leader did not answer".into())),
        }
    }
}
