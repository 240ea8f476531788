//! What a span means, by OpenTelemetry's semantic conventions and those of older tracers.

use wrack_history::digest::Digest;

use super::formats::Raw;
use super::names;

/// The systems that a draft can name. Any other value of `db.system` or `messaging.system` stays in the traces.
pub const CACHES: &[&str] = &["redis", "valkey", "memcached", "hazelcast", "geode"];
pub const STORES: &[&str] = &[
    "postgresql",
    "postgres",
    "mysql",
    "mariadb",
    "mssql",
    "oracle",
    "sqlite",
    "mongodb",
    "mongo",
    "cassandra",
    "dynamodb",
    "elasticsearch",
    "opensearch",
    "cockroachdb",
    "clickhouse",
    "etcd",
];
pub const QUEUES: &[&str] =
    &["kafka", "rabbitmq", "sqs", "sns", "pubsub", "pulsar", "nats", "activemq"];
/// The first words of operations that change a store or a cache.
const WRITES: &[&str] = &[
    "insert", "update", "delete", "upsert", "merge", "replace", "put", "save", "create", "set",
    "setex", "setnx", "mset", "hset", "hmset", "del", "hdel", "incr", "incrby", "hincrby", "decr",
    "lpush", "rpush", "sadd", "zadd", "xadd", "index",
];
/// Words that come before the verb of an operation.
const PREFIXES: &[&str] = &["sql", "batch", "bulk", "pipeline", "multi"];
const PEER: &[&str] =
    &["peer.service", "server.address", "net.peer.name", "http.host", "peer.hostname"];
const URL: &[&str] = &["url.full", "http.url"];
const STATEMENT: &[&str] = &["db.query.text", "db.statement", "sql.query"];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SpanKind {
    Internal,
    Server,
    Client,
    Producer,
    Consumer,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum BackendKind {
    Cache,
    Store,
    Queue,
    External,
}

/// A part that has no spans of its own.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Backend {
    pub kind: BackendKind,
    pub name: String,
    /// Distinguishes parts with the same name. It comes from attributes, so it is never written.
    pub identity: String,
}

/// An endpoint that takes requests.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Route {
    pub name: String,
    /// Distinguishes routes with the same name.
    pub template: String,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SpanId {
    pub trace: String,
    pub span: String,
}

pub struct Span {
    pub id: SpanId,
    pub parent: Option<SpanId>,
    pub links: Vec<SpanId>,
    pub service: String,
    /// Its endpoint, if the span is a request.
    pub route: Route,
    pub kind: SpanKind,
    pub start_ns: u64,
    pub end_ns: u64,
    /// What it calls or consumes, unless a child span says otherwise.
    pub backend: Backend,
    /// The same for calls with the same statement or path, whatever their values.
    pub operation: u64,
    pub is_write: bool,
    /// Whether it fetches messages.
    pub is_poll: bool,
    /// How many messages it sends or processes.
    pub messages: usize,
}

impl From<Raw<'_>> for Span {
    fn from(raw: Raw<'_>) -> Self {
        let statement = raw.first(STATEMENT);
        let operation =
            raw.first(&["db.operation.name", "db.operation"]).or(statement).unwrap_or(raw.name);
        let verb =
            names::words(operation).into_iter().find(|word| !PREFIXES.contains(&word.as_str()));
        let is_poll =
            raw.first(&["messaging.operation.type", "messaging.operation"]) == Some("receive");
        let kind = if is_poll { SpanKind::Consumer } else { raw.kind };
        let template = raw.first(&["http.route"]).filter(|route| !route.is_empty());
        let path = raw.first(&["url.path", "http.target", "http.path"]).or(raw.first(URL));
        let batch =
            raw.first(&["messaging.batch.message_count"]).and_then(|count| count.parse().ok());
        let linked = if kind == SpanKind::Consumer { raw.links.len() } else { 1 };
        let has_parent = raw.parent.contains(|digit| digit != '0') && raw.parent != raw.id.span;
        Self {
            parent: has_parent
                .then(|| SpanId { trace: raw.id.trace.clone(), span: raw.parent.into() }),
            service: names::service(raw.service),
            route: Route {
                name: names::endpoint(raw.name, template, path),
                template: template.unwrap_or_default().into(),
            },
            kind,
            start_ns: raw.start_ns,
            end_ns: raw.end_ns.max(raw.start_ns),
            backend: raw.backend(kind),
            operation: Digest::of(&without_values(statement.or(path).unwrap_or(raw.name))),
            is_write: verb.is_some_and(|verb| WRITES.contains(&verb.as_str())),
            is_poll,
            messages: batch.unwrap_or(linked).clamp(1, 10_000),
            id: raw.id,
            links: raw.links,
        }
    }
}

/// The words of a statement or a path, without quoted text and without words that have digits.
fn without_values(text: &str) -> Vec<String> {
    let unquoted = Vec::from_iter(text.split('\'').step_by(2)).join(" ");
    let mut words = names::words(&unquoted);
    words.retain(|word| !word.contains(|letter: char| letter.is_ascii_digit()));
    words
}

/// The one of these systems that a text names.
pub fn system_in(systems: &[&'static str], text: &str) -> Option<&'static str> {
    let words = Vec::from_iter(text.split(['.', '_', '-']).map(str::to_lowercase));
    systems.iter().copied().find(|name| words.iter().any(|word| word == name))
}

impl Raw<'_> {
    fn first(&self, keys: &[&str]) -> Option<&str> {
        keys.iter().find_map(|key| self.attributes.get(*key)).map(|text| &**text)
    }

    /// The host that a client span calls, or else whatever else tells its callee from others.
    fn peer(&self) -> String {
        let of_url =
            || self.first(URL)?.split_once("://")?.1.split(['/', '?']).next()?.rsplit('@').next();
        let host =
            self.first(PEER).or_else(of_url).or(self.first(&["rpc.service"])).unwrap_or_default();
        format!("{host}:{}", self.first(&["server.port", "net.peer.port"]).unwrap_or_default())
    }

    fn backend(&self, kind: SpanKind) -> Backend {
        let backend = |kind, name: &str, identity| Backend { kind, name: name.into(), identity };
        if matches!(kind, SpanKind::Producer | SpanKind::Consumer) {
            let system = self.first(&["messaging.system", "peer.service"]).unwrap_or_default();
            let destination = self.first(&[
                "messaging.destination.name",
                "messaging.destination",
                "kafka.topic",
                "message_bus.destination",
            ]);
            return backend(
                BackendKind::Queue,
                system_in(QUEUES, system).unwrap_or("queue"),
                destination.unwrap_or_default().into(),
            );
        }
        // Some tracers only name the database as the peer, or as the service of the client span.
        let is_system = |name: &&str| {
            kind == SpanKind::Client && (CACHES.contains(name) || STORES.contains(name))
        };
        let named = [Some(self.service.trim_end_matches("-manual")), self.first(&["peer.service"])]
            .into_iter()
            .flatten()
            .find(is_system);
        let system = self
            .first(&["db.system.name", "db.system", "db.type"])
            .or(named)
            .or(self.first(STATEMENT).map(|_| ""));
        match system.map(|system| (system_in(CACHES, system), system_in(STORES, system))) {
            None => backend(BackendKind::External, "external", self.peer()),
            Some((Some(cache), _)) => backend(BackendKind::Cache, cache, self.peer()),
            Some((None, store)) => {
                backend(BackendKind::Store, store.unwrap_or("database"), self.peer())
            }
        }
    }
}
