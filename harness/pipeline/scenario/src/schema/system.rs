//! The form of `[system]`, as a type that schemars describes.

#![expect(dead_code, reason = "the types are described, never built")]

use std::collections::BTreeMap;

use schemars::JsonSchema;

use crate::schema::forms::{Anomaly, Duration, Expected, PlainWords, Words};

/// A running system that replaces a design.
#[derive(JsonSchema)]
#[schemars(rename = "system", deny_unknown_fields)]
pub(super) struct System {
    /// The name of the system; the name of the file if absent.
    name: Option<PlainWords>,
    /// A description in one line.
    title: Option<PlainWords>,
    /// The Debian package that contains its programs.
    package: Option<PlainWords>,
    /// `valid`, or the code of the anomaly that runs are expected to find.
    expect: Option<Expected>,
    /// How all members are started, if they are of one service.
    #[schemars(flatten)]
    kind: Kind,
    /// The compose files whose services belong to the system.
    compose: Option<Compose>,
    /// Services and jobs, by their names. One with the name of a compose service adds to it.
    kinds: Option<BTreeMap<String, NamedKind>>,
    /// Names and addresses of members that already run, instead of `command`.
    members: Option<BTreeMap<String, PlainWords>>,
    /// TCP proxies between members that already run. An empty list has only those between clients and members.
    proxies: Option<Vec<Proxy>>,
    /// Faults of your own, by their names; also `partition`, `pause` and `crash` for members that already run.
    faults: Option<BTreeMap<String, Commands>>,
    /// A command that runs once, on the host of the first member, before clients send operations.
    setup: Option<PlainWords>,
    /// The number of processors that programs see in virtual time; 2 if absent.
    #[schemars(range(min = 1, max = 64))]
    processors: Option<u32>,
    /// The longest time that the start may take; 60s if absent, and 3m with `compose`.
    starts_within: Option<Duration>,
    /// The longest time for which final reads wait for acknowledged changes. If absent, 5m in virtual time and 30s in real
    /// time, or 10s if the system must be `linearizable`. If it is given, reads before the final ones may lack changes,
    /// unless `promises` has that guarantee.
    settles_within: Option<Duration>,
    /// Texts that are an anomaly in a log or in an answer with a status from 500 to 599; `*` stands for every error.
    forbidden: Option<Vec<PlainWords>>,
    /// The codes of its guarantees; if absent, the default guarantees that clients' observations can decide.
    promises: Option<Vec<Anomaly>>,
    /// How to find out whether a member is the leader.
    leader: Option<Leader>,
    /// Queries that must hold in each sample, or within a bound after the faults.
    invariant: Option<Vec<Invariant>>,
    /// An existing test suite, which provides the load and must pass.
    tests: Option<Tests>,
    /// Narrows what a search draws.
    search: Option<Search>,
    /// Secrets, by the names of their placeholders.
    secrets: Option<BTreeMap<String, Secret>>,
    /// How clients send operations; systems with `tests`, and programs that speak Maelstrom's protocol, can omit it.
    client: Option<Client>,
    /// `maelstrom`: its members are programs that read and write Maelstrom's messages on a simulated network.
    protocol: Option<Protocol>,
    /// The requests that such programs serve; if absent, the workload determines them.
    requests: Option<PlainWords>,
    /// `virtual` makes runs repeatable. If absent, `virtual` for such programs, and `real` for other systems.
    time: Option<Time>,
    /// The wall clock at the start in virtual time, such as `2026-06-01` or `2026-06-01T12:00:00Z`; 2025-01-01 if absent.
    date: Option<PlainWords>,
    /// True if such programs have timers or threads, which must follow virtual time; false if absent.
    timers: Option<bool>,
    /// The folder that `{here}` stands for; that of this file if absent.
    here: Option<PlainWords>,
    /// In a copy that Wrack has written: the file that has its secrets.
    secrets_from: Option<PlainWords>,
    /// In a copy that Wrack has written: the original file.
    copy_of: Option<PlainWords>,
    /// The neighbours that the request `topology` names; `grid` if absent.
    topology: Option<Topology>,
    /// 0 if the first of such programs is called `n0`; 1 if absent.
    #[schemars(range(min = 0, max = 1))]
    numbered_from: Option<u8>,
    /// Whether the clients and services of such programs behave as those of Maelstrom; false if absent.
    like_maelstrom: Option<bool>,
    /// False if messages of such programs overtake each other when their latencies differ; true if absent.
    in_order: Option<bool>,
    /// The number of keys that the clients of such programs use at a time; all keys if absent.
    #[schemars(range(min = 1, max = 10_000))]
    keys_at_once: Option<u32>,
}

/// Narrows what a search draws.
#[derive(JsonSchema)]
#[schemars(rename = "search", deny_unknown_fields)]
struct Search {
    /// The kinds of faults that it draws; all if absent.
    faults: Option<Vec<PlainWords>>,
    /// The kinds of faults that it leaves out.
    without: Option<Vec<PlainWords>>,
    /// Members, or services, at which it aims no fault.
    spare: Option<Vec<PlainWords>>,
    /// By kind of fault, its longest duration or its largest size. By guarantee, the bound that it must keep.
    bounds: Option<BTreeMap<String, Duration>>,
}

/// Compose files, from {here}. Later ones override earlier ones.
#[derive(JsonSchema)]
#[schemars(rename = "compose", untagged, deny_unknown_fields)]
enum Compose {
    Files(OneOrMore),
    Table {
        /// The paths of the files.
        files: OneOrMore,
        /// The active profiles; those of COMPOSE_PROFILES if absent.
        profiles: Option<OneOrMore>,
        /// The services that do not run.
        without: Option<OneOrMore>,
        /// The files with the variables of the project; `.env` if absent.
        env_file: Option<OneOrMore>,
    },
}

/// A protocol on standard input and output.
#[derive(JsonSchema)]
#[schemars(rename = "protocol", rename_all = "lowercase")]
enum Protocol {
    Maelstrom,
}

/// How time passes.
#[derive(JsonSchema)]
#[schemars(rename = "time", rename_all = "lowercase")]
enum Time {
    Virtual,
    Real,
}

/// The shape of the graph of neighbours.
#[derive(JsonSchema)]
#[schemars(rename = "topology", rename_all = "lowercase")]
enum Topology {
    Grid,
    Line,
    Total,
    Tree2,
    Tree3,
    Tree4,
}

/// A service among others, or a job.
#[derive(JsonSchema)]
#[schemars(rename = "named_kind", deny_unknown_fields)]
struct NamedKind {
    #[schemars(flatten)]
    kind: Kind,
    /// The services that must be ready, and the jobs that must have succeeded, before this one starts.
    after: Option<OneOrMore>,
    /// In the place of `command`: the URL of an outside API, such as `https://api.example.com`, which Wrack mocks.
    provides: Option<PlainWords>,
    /// Where its calls have their idempotency key: `header.NAME`, `query.NAME` or `body.PATH`; the usual header fields if absent.
    idempotency_key: Option<PlainWords>,
    /// The bodies of its answers, by requests such as `POST /v1/charges`. {id} is the identifier of the call.
    answers: Option<BTreeMap<String, String>>,
    /// In the place of `command`: a job, which runs once during the start. If it is empty, the job has the command of its
    /// image.
    setup: Option<String>,
}

/// Environment variables, the path of a file with them, or a list of both.
#[derive(JsonSchema)]
#[schemars(rename = "variables", untagged)]
enum Variables {
    Table(BTreeMap<String, Words>),
    File(String),
    List(Vec<Variables>),
}

/// How a member joins the running system. In its commands, {peer} is another member.
#[derive(JsonSchema)]
#[schemars(rename = "join", deny_unknown_fields)]
struct Join {
    /// The number of further members that do not run until they join; 1 if absent.
    #[schemars(range(max = 24))]
    spares: Option<u8>,
    /// An idempotent command that announces the member, before it starts with an empty data folder.
    before: Option<PlainWords>,
    /// The command that starts the member; that of its service if absent.
    command: Option<PlainWords>,
    /// An idempotent command that completes the join, once the member is ready.
    after: Option<PlainWords>,
}

/// How members are started.
#[derive(JsonSchema)]
#[schemars(rename = "kind", deny_unknown_fields)]
struct Kind {
    /// The number of members; 3 if absent.
    #[schemars(range(min = 1, max = 25))]
    nodes: Option<u8>,
    /// The command that starts a member in the foreground. {host}, {address}, {data}, {peers}, {here} and
    /// {each:TEMPLATE:SEPARATOR} are replaced.
    command: Option<PlainWords>,
    /// The command that restarts a member after a crash or an exit; `command` if absent. With `no`, a member that exits by
    /// itself stays down.
    restart: Option<PlainWords>,
    /// What it means if a member exits by itself after a fault: a finding (the default), a part of its design, or an anomaly.
    exits: Option<ExitPolicy>,
    /// The faults of disks that a search may draw for these members.
    tolerates: Option<Vec<DiskFault>>,
    /// The command of another version. The fault `upgrade` restarts members with it, one after the other.
    upgrade: Option<PlainWords>,
    /// How a member joins the running system.
    join: Option<Join>,
    /// An idempotent command that removes a member from the running system. {peer} is another member.
    leave: Option<PlainWords>,
    /// The TCP ports of a member. With `--no-isolation`, proxies listen there, so that links can fail.
    ports: Option<Vec<u16>>,
    /// Environment variables of the members. Those of `[system]` are for all services.
    environment: Option<Variables>,
    /// The working folder, from {here}; {data} if absent. That of `[system]` is for all services.
    folder: Option<PlainWords>,
    /// Files that are written before a member starts, by their paths.
    files: Option<BTreeMap<String, Words>>,
    /// A URL that a member serves as soon as it is ready.
    ready: Option<PlainWords>,
    /// The image with its programs: a name such as `postgres:15`, `oci:FOLDER`, `oci-archive:FILE` or `docker-archive:FILE`.
    image: Option<PlainWords>,
    /// In the place of `image`: the folder from which Docker, Podman or Buildah builds it.
    build: Option<Build>,
    /// The words before the command; those of the image if absent.
    entrypoint: Option<String>,
    /// `USER` or `USER:GROUP` in the image; that of the image if absent.
    user: Option<PlainWords>,
    /// The signal that asks a member to end, such as `SIGINT`; that of the image if absent.
    stop_signal: Option<PlainWords>,
    /// `PATH` or `NAME:PATH` for a volume, `./FOLDER:PATH` for files of this machine, each with an optional `:ro`.
    volumes: Option<Vec<PlainWords>>,
    /// Folders of the container that are empty at each start.
    tmpfs: Option<Vec<PlainWords>>,
}

/// How an image is built.
#[derive(JsonSchema)]
#[schemars(rename = "build", untagged, deny_unknown_fields)]
enum Build {
    Context(PlainWords),
    Table {
        /// The folder with the files that the builder may copy; {here} if absent.
        context: Option<PlainWords>,
        /// The path of the Dockerfile from that folder.
        dockerfile: Option<PlainWords>,
        /// The stage to build.
        target: Option<PlainWords>,
        /// The values of `ARG`.
        args: Option<BTreeMap<String, String>>,
    },
}

/// What it means if a member exits by itself.
#[derive(JsonSchema)]
#[schemars(rename = "exit_policy", rename_all = "kebab-case")]
enum ExitPolicy {
    Reported,
    Accepted,
    Forbidden,
}

/// A fault that a search draws only on request.
#[derive(JsonSchema)]
#[schemars(rename = "disk_fault", rename_all = "kebab-case")]
enum DiskFault {
    BitRot,
    DiskError,
    DiskFull,
    DiskLoss,
}

/// A TCP proxy through which members reach another member.
#[derive(JsonSchema)]
#[schemars(rename = "proxy", deny_unknown_fields)]
struct Proxy {
    /// The address at which Wrack listens, such as `127.0.0.1:9012`.
    at: PlainWords,
    /// The member that connects to it; any other member if absent.
    from: Option<PlainWords>,
    /// The member that it reaches.
    to: PlainWords,
    /// The address to which Wrack forwards; the address of the member `to` if absent.
    target: Option<PlainWords>,
}

/// The commands that inject and heal a fault.
#[derive(JsonSchema)]
#[schemars(rename = "commands", deny_unknown_fields)]
struct Commands {
    /// Injects the fault into a member, such as `docker pause {host}`.
    inject: PlainWords,
    /// Heals the fault; absent if it has no duration.
    heal: Option<PlainWords>,
}

/// Where a secret comes from.
#[derive(JsonSchema)]
#[schemars(rename = "named_secret", rename_all = "lowercase")]
enum Secret {
    /// The name of a variable of Wrack's environment.
    Env(String),
    /// The text itself.
    Secret(String),
}

/// Where requests go. A function inherits this from the client, and a step from its function.
#[derive(JsonSchema)]
struct Server {
    /// The beginning of the URL of an HTTP request, such as `http://{address}:8080`, or the URL of a database:
    /// `postgresql://user@{address}/database`, `mysql://…`, `redis://{address}`, `redis-sentinel://{address}:26379/main`.
    url: Option<Words>,
    /// Header fields of HTTP.
    headers: Option<BTreeMap<String, Words>>,
    /// A PEM file with the certificates to trust for HTTPS; those of this machine if absent.
    certificates: Option<PlainWords>,
    /// The statuses which mean that a request was executed; 200 to 299 except 202, 206 and 207 if absent.
    ok: Option<Vec<Code>>,
}

/// A request, and where its response has the value.
#[derive(JsonSchema)]
#[schemars(rename = "query", deny_unknown_fields)]
struct Query {
    #[schemars(flatten)]
    server: Server,
    /// A method and a path, such as `GET /kv/{key}`, a command of Redis, or SQL.
    request: Option<Request>,
    /// In the place of `request`: a program with its arguments, whose output is the response.
    command: Option<PlainWords>,
    /// The body of an HTTP request.
    body: Option<Words>,
    /// The path of the value in the response, such as `kvs.0.value`, `items.*.id` or `header:ETag`; two paths for pairs.
    /// The suffix `:base64` decodes the value.
    value: Option<OneOrMore>,
}

/// What the value of a response must be.
#[derive(JsonSchema)]
struct Condition {
    /// It equals this.
    is: Option<serde_json::Value>,
    /// It is at least this number.
    at_least: Option<serde_json::Value>,
}

/// A request that is sent to every member from its own host, and the response of a leader.
#[derive(JsonSchema)]
#[schemars(rename = "leader", deny_unknown_fields)]
struct Leader {
    #[schemars(flatten)]
    query: Query,
    /// The value of a leader; `true` if absent. `{path}` stands for another value of the response.
    is: Option<PlainWords>,
    /// The path of the epoch in the response.
    epoch: Option<PlainWords>,
}

/// A query that must find nothing, unless `is`, `at_least` or `equals` says what it must find.
#[derive(JsonSchema)]
#[schemars(rename = "invariant", deny_unknown_fields)]
struct Invariant {
    /// What it says, in words.
    name: PlainWords,
    #[schemars(flatten)]
    query: Query,
    #[schemars(flatten)]
    condition: Condition,
    /// A second query, which must have the same result after the clients have stopped.
    equals: Option<Query>,
    /// The time after the clients have stopped by which it must hold. If absent, 30s with `equals`; otherwise it must
    /// hold in each sample.
    within: Option<Duration>,
    /// The time between two samples; 500ms if absent.
    every: Option<Duration>,
}

/// A test or load command. It runs on a host of its own, which no fault affects.
#[derive(JsonSchema)]
#[schemars(rename = "tests", deny_unknown_fields)]
struct Tests {
    /// Runs all tests once. `{junit}` is the file from which Wrack reads a JUnit report.
    command: PlainWords,
    /// Its environment variables.
    environment: Option<BTreeMap<String, String>>,
    /// Its working folder; `{here}` if absent.
    folder: Option<PlainWords>,
    /// What the tests do while faults are active; `auto` if absent. They must always pass after the faults.
    during_faults: Option<DuringFaults>,
    /// The time limit of one run of the command.
    timeout: Option<Duration>,
}

#[derive(JsonSchema)]
#[schemars(rename = "during_faults", rename_all = "kebab-case")]
enum DuringFaults {
    Auto,
    MayFail,
    MustPass,
    Skip,
}

/// How clients send operations: `url` with a request for each function, or `command`.
#[derive(JsonSchema)]
#[schemars(rename = "system_client")]
struct Client {
    /// The services to which clients send requests; all members if absent.
    to: Option<OneOrMore>,
    #[schemars(flatten)]
    server: Server,
    /// A program that reads operations and writes results, each as a line of JSON.
    command: Option<PlainWords>,
    /// The functions that this program supports; read, write and cas if absent.
    functions: Option<Vec<PlainWords>>,
    /// The timeout of an operation; the scenario's timeout if absent.
    timeout: Option<Duration>,
    /// Statuses and error codes that guarantee that a request had no effect and will have none.
    refused: Option<Vec<Code>>,
    /// Values are texts of up to this size, such as `1MB`; small numbers if absent.
    largest_value: Option<PlainWords>,
    /// A stream that reports changes.
    watch: Option<WatchOrOwn>,
    #[schemars(flatten)]
    manner: Manner,
    /// The requests of each function: `read`, `write` …; of `login`, `prepare` and `acknowledge`; and of your own operations.
    #[schemars(flatten)]
    calls: BTreeMap<String, Function>,
}

/// A stream, or an operation of your own with this name.
#[derive(JsonSchema)]
#[schemars(rename = "watch_or_call", untagged)]
enum WatchOrOwn {
    Watch(Box<Watch>),
    Own(Box<Function>),
}

/// A stream that reports changes. A pattern is a path that must have a value, or a table of paths with their values.
#[derive(JsonSchema)]
#[schemars(rename = "watch", deny_unknown_fields)]
struct Watch {
    #[schemars(flatten)]
    query: Query,
    /// How often each change arrives.
    #[schemars(extend("enum" = ["exactly-once", "at-least-once", "at-most-once", "latest"]))]
    delivery: String,
    /// Which changes of a key arrive in their order; `key` if absent.
    #[schemars(extend("enum" = ["key", "client", "none"]))]
    order: Option<String>,
    /// The path of the list of events in a message; the message is one event if absent.
    events: Option<PlainWords>,
    /// The path of the key in an event.
    key: Option<PlainWords>,
    /// The path of the revision, offset or token of an event.
    position: Option<PlainWords>,
    /// The `request`, `command`, `headers` or `body` that continues after `{position}`; `true` for a client program.
    resume: Option<serde_json::Value>,
    /// The pattern of an event that reports a delete; `false` if there are none.
    deleted: Option<serde_json::Value>,
    /// The pattern of a message after which the stream reports every change.
    ready: Option<serde_json::Value>,
    /// The status or the pattern for a position that is no longer available.
    compacted: Option<serde_json::Value>,
}

/// How operations are sent. A function inherits this from the client.
#[derive(JsonSchema)]
struct Manner {
    /// Whether the system executes an operation once, however often its request arrives. Only then are changes repeated.
    idempotent: Option<bool>,
    /// The isolation level of SQL. With `none`, each step commits by itself.
    isolation: Option<Isolation>,
}

/// An isolation level of SQL.
#[derive(JsonSchema)]
#[schemars(rename = "isolation", rename_all = "kebab-case")]
enum Isolation {
    Serializable,
    RepeatableRead,
    ReadCommitted,
    ReadUncommitted,
    None,
}

/// The request of a function, or its steps.
#[derive(JsonSchema)]
#[schemars(rename = "call", deny_unknown_fields)]
struct Function {
    #[schemars(flatten)]
    step: Step,
    #[schemars(flatten)]
    manner: Manner,
    /// How often an operation of your own is called, compared with an average function of the workload; 1 if absent.
    #[schemars(range(min = 0, max = 1_000))]
    weight: Option<u32>,
    /// The placeholders of such an operation, each with a range such as `1..5` or a list to draw from.
    draw: Option<BTreeMap<String, serde_json::Value>>,
    /// Several requests, in their order.
    steps: Option<Vec<Step>>,
    /// Only in `txn`: the requests of a read.
    read: Option<Box<Function>>,
    /// Only in `txn`: the requests of a write.
    write: Option<Box<Function>>,
    /// Only in `txn`: the requests of an append.
    append: Option<Box<Function>>,
}

/// A request, and how its response is interpreted.
#[derive(JsonSchema)]
#[schemars(rename = "step", deny_unknown_fields)]
struct Step {
    #[schemars(flatten)]
    query: Query,
    #[schemars(flatten)]
    condition: Condition,
    /// Placeholders for later requests, with the paths of their values in the response.
    keep: Option<BTreeMap<String, String>>,
    /// The status or error code for a missing key.
    absent: Option<Code>,
    /// The status or error code of an operation that the system declined, such as a cas with another value.
    mismatch: Option<Code>,
    /// For a `read` over HTTP whose list has pages: how to get the next one.
    next_page: Option<NextPage>,
}

/// How to get the next page of a list: by `link`, by `cursor` with `parameter`, or by `offset`.
#[derive(JsonSchema)]
#[schemars(rename = "next_page", deny_unknown_fields)]
struct NextPage {
    /// The path of its URL in the response, or `header:Link`.
    link: Option<PlainWords>,
    /// The path of its cursor in the response.
    cursor: Option<PlainWords>,
    /// The query parameter that takes the cursor.
    parameter: Option<PlainWords>,
    /// The query parameter that takes the number of elements so far.
    offset: Option<PlainWords>,
}

/// A text, or a list of texts.
#[derive(JsonSchema)]
#[schemars(rename = "texts", untagged)]
enum OneOrMore {
    One(String),
    More(Vec<String>),
}

/// A method and a path, or a command.
#[derive(JsonSchema)]
#[schemars(rename = "request", extend("pattern" = "^[A-Za-z]"))]
struct Request(String);

/// An HTTP status, the exit code of a command, or the error code of a database.
#[derive(JsonSchema)]
#[schemars(rename = "code", untagged)]
enum Code {
    Status(u16),
    Error(String),
}
