//! Commands of Redis, to a server, to a cluster, or to the primary that a Sentinel names.
//!
//! No command is sent twice: if a connection breaks, the outcome of its command is unknown.
//!
//! | answer | outcome |
//! |---|---|
//! | none, or an error, between `MULTI` and `EXEC`; nil or `EXECABORT` to `EXEC` | nothing was executed |
//! | an error inside the reply to `EXEC`, or of a running script | other commands were executed: Redis has no rollback |
//! | fewer replicas than `WAIT` asks for | a failover can take the change back |
//!
//! Source: redis.io, "Transactions", "Sentinel client spec", and the commands EXEC, SET and WAIT.

mod cluster;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use redis::{Client, Cmd, Connection, ConnectionLike, ErrorKind, RedisError, Value};
use serde_json::Value as Json;
use wrack_scenario::system::UrlParts;

use super::late::LateAnswer;
use super::{ErrorCategory, Protocol, Remains, RequestError, Sending};
use crate::clients::response::Response;
use crate::clients::values::{parsed, text};

/// The protocol of a URL that names a Sentinel and, as its path, the primary: `redis-sentinel://10.77.0.1:26379/main`.
const SENTINEL: &str = "redis-sentinel://";
/// Commands that change no data, and that procedures send before a change.
const READS: [&str; 9] =
    ["EXISTS", "GET", "HGET", "HGETALL", "LLEN", "MGET", "MULTI", "SISMEMBER", "WATCH"];
/// The error of a transaction that was not executed.
const ABORTED: &str = "EXECABORT";
const SCRIPTS: [&str; 3] = ["EVAL", "EVALSHA", "FCALL"];
/// Errors about the state of the server. It raises them before the first change of a script, or not at all.
const GATES: [&str; 8] =
    ["BUSY", "LOADING", "MASTERDOWN", "MISCONF", "NOREPLICAS", "NOSCRIPT", "OOM", "READONLY"];
/// Commands that wait for the earlier changes of their own connection.
const WAITS: [&str; 2] = ["WAIT", "WAITAOF"];

pub(super) struct Redis {
    server: Server,
    /// The Sentinel that names the server, and the name of the primary.
    sentinel: Option<(Server, String)>,
    /// The URL with which an operation begins, while a redirection has replaced `server`.
    home: Option<String>,
    /// The connections to the other servers of a cluster, by their URLs.
    others: BTreeMap<String, Option<Connection>>,
    /// Whether the connection watches keys.
    is_watching: bool,
    /// The commands since `MULTI`.
    queued: Option<Vec<Command>>,
    /// See [`Remains::has_effect`].
    has_effect: bool,
}

struct Server {
    url: String,
    connection: Option<Connection>,
}

impl Redis {
    pub fn new(url: &str) -> Self {
        let server = |url: String| Server { url, connection: None };
        let sentinel = url.strip_prefix(SENTINEL).map(|rest| {
            let (sentinel, primary) = rest.split_once('/').unwrap_or((rest, ""));
            (server(format!("redis://{sentinel}")), primary.to_owned())
        });
        let (home, others, is_watching, queued, has_effect) = Default::default();
        Self {
            server: server(url.to_owned()),
            sentinel,
            home,
            others,
            is_watching,
            queued,
            has_effect,
        }
    }

    /// Asks the Sentinel for the primary, and connects to it with the same password.
    fn follow(&mut self, sending: &Sending<'_>) -> Result<(), String> {
        let Some((sentinel, name)) = &mut self.sentinel else { return Ok(()) };
        let question = ["SENTINEL", "get-master-addr-by-name", name.as_str()];
        let found = sentinel.command(&question, sending).map_err(RequestError::text)?;
        let host = found[0].as_str().ok_or("the Sentinel does not know this primary")?;
        if !sending.values.context.permits(host) {
            return Err(format!("the Sentinel names {host}, which needs --allow {host}"));
        }
        let user =
            UrlParts::new(&sentinel.url).user.map(|user| format!("{user}@")).unwrap_or_default();
        let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
        let url = format!("redis://{user}{host}:{}", text(&found[1]));
        if self.server.url == url && self.server.connection.is_some() {
            return Ok(());
        }
        self.server = Server { url, connection: None };
        // A Sentinel can be out of date.
        if self.server.command(&["ROLE"], sending).map_err(RequestError::text)?[0] != "master" {
            self.server.connection = None;
            return Err(format!("the Sentinel names {host}, which is not a primary"));
        }
        Ok(())
    }

    /// Sends a command that the server only queues, or that ends the queue.
    fn in_multi(&mut self, command: &Command, sending: &Sending<'_>) -> Result<Json, RequestError> {
        let reply = self.reach_owner(command, sending);
        let queued = self.queued.as_mut().expect("MULTI was sent");
        match (command.verb.as_str(), reply) {
            ("EXEC", Ok(Json::Null)) => {
                let why = "EXEC was aborted, because a watched key had changed";
                Err(RequestError::Code(ABORTED.into(), why.into(), ErrorCategory::Undone))
            }
            ("EXEC", Err(RequestError::Code(code, why, class)))
                if code == ABORTED || class == ErrorCategory::Undone =>
            {
                Err(RequestError::Code(code, why, ErrorCategory::Undone))
            }
            ("EXEC", reply) => {
                self.has_effect |= queued.iter().any(Command::may_change);
                reply
            }
            (_, reply) => {
                queued.push(command.clone());
                reply.map_err(RequestError::undone)
            }
        }
    }

    /// Whether the server has skipped this change, or all changes that this `EXEC` has executed.
    fn is_skipped(&self, command: &Command, reply: &Json) -> bool {
        let Some((queued, replies)) = self.queued.as_ref().zip(reply.as_array()) else {
            return command.is_skipped(reply);
        };
        let mut changes = queued.iter().zip(replies).filter(|(one, _)| one.may_change()).peekable();
        changes.peek().is_some() && changes.all(|(one, reply)| one.is_skipped(reply))
    }

    /// Sends a command that the server executes at once.
    fn at_once(&mut self, command: &Command, sending: &Sending<'_>) -> Result<Json, RequestError> {
        let reply = self.reach_owner(command, sending);
        match &reply {
            Err(RequestError::Code(_, _, ErrorCategory::Undone)) => {}
            Err(RequestError::Code(code, ..)) if SCRIPTS.contains(&command.verb.as_str()) => {
                self.has_effect |= !GATES.contains(&code.as_str()) && !sending.explains(code);
            }
            Ok(counts) if sending.call.condition.is_none() && command.lacks_copies(counts) => {
                return Err(RequestError::Doubt(format!("{} returned {counts}", command.verb)));
            }
            _ => {}
        }
        reply
    }
}

/// The words of a command, and the first one in upper case.
#[derive(Clone)]
struct Command {
    words: Vec<String>,
    verb: String,
}

impl Command {
    fn may_change(&self) -> bool {
        !READS.contains(&self.verb.as_str())
    }

    /// Whether it waited for more copies than the reply counts.
    fn lacks_copies(&self, reply: &Json) -> bool {
        let counts = reply.as_array().map_or(std::slice::from_ref(reply), Vec::as_slice);
        WAITS.contains(&self.verb.as_str())
            && counts
                .iter()
                .zip(&self.words[1..])
                .any(|(got, asked)| got.as_u64() < asked.parse().ok())
    }

    /// Whether it discards changes, or sets a key under a condition that did not hold.
    fn is_skipped(&self, reply: &Json) -> bool {
        let returns_old = || self.words.iter().skip(3).any(|word| word.eq_ignore_ascii_case("GET"));
        match self.verb.as_str() {
            "SET" => reply.is_null() && !returns_old(),
            "DISCARD" => true,
            "MSETNX" | "SETNX" => *reply == 0,
            _ => false,
        }
    }
}

impl Protocol for Redis {
    fn send(&mut self, sending: &mut Sending<'_>) -> Result<Response, RequestError> {
        let words = sending.values.words(&sending.call.request);
        let verb = words.first().map(|verb| verb.to_uppercase()).unwrap_or_default();
        let is_queued = self.queued.is_some();
        if !(is_queued || self.is_watching || WAITS.contains(&verb.as_str())) {
            self.follow(sending).map_err(RequestError::NotSent)?;
        }
        let command = &Command { words, verb };
        let reply = match is_queued {
            true => self.in_multi(command, sending),
            false => self.at_once(command, sending),
        };
        let host = UrlParts::new(&self.server.url).address.to_owned();
        sending.transcript.note("sent", || format!("{} to {host}", command.words.join(" ")));
        let is_skipped = reply.as_ref().is_ok_and(|reply| self.is_skipped(command, reply));
        match (command.verb.as_str(), &reply) {
            ("MULTI", Ok(_)) => self.queued = Some(Vec::new()),
            ("WATCH", Ok(_)) => self.is_watching = true,
            ("UNWATCH", Ok(_)) if !is_queued => self.is_watching = false,
            ("DISCARD", Ok(_))
            | ("EXEC", Ok(_) | Err(RequestError::Code(_, _, ErrorCategory::Undone))) => {
                (self.queued, self.is_watching) = (None, false);
            }
            _ => {}
        }
        let body = reply?;
        let has_effect = command.may_change() && !is_queued && !is_skipped;
        let (body, host) = (Some(body), Some(host));
        Ok(Response { body, host, has_effect, is_skipped, ..Response::default() })
    }

    fn probe(&self) -> &'static str {
        "PING"
    }

    fn finish(&mut self) -> Remains {
        let (queued, was_watching) = (self.queued.take(), std::mem::take(&mut self.is_watching));
        if queued.is_some() || was_watching {
            self.server.connection = None;
        }
        self.return_home();
        let was_open = queued.is_some_and(|commands| !commands.is_empty());
        Remains { was_open, has_effect: std::mem::take(&mut self.has_effect) }
    }
}

impl Server {
    fn command(
        &mut self,
        words: &[impl AsRef<str>],
        sending: &Sending<'_>,
    ) -> Result<Json, RequestError> {
        let connect =
            || Client::open(self.url.as_str())?.get_connection_with_timeout(sending.left());
        let open = self.connection.take().map_or_else(connect, Ok).and_then(|open| {
            open.set_read_timeout(Some(sending.left()))?;
            open.set_write_timeout(Some(sending.left()))?;
            Ok(open)
        });
        let not_sent = |error: RedisError| {
            let why = format!("{}: {error}", UrlParts::new(&self.url).address);
            match error.kind() == ErrorKind::AuthenticationFailed
                || error.code() == Some("WRONGPASS")
            {
                true => RequestError::Code("NOAUTH".into(), why, ErrorCategory::Unexplained),
                false => RequestError::NotSent(why),
            }
        };
        let mut open = open.map_err(not_sent)?;
        let mut command = Cmd::new();
        for word in words {
            command.arg(word.as_ref());
        }
        let reply = open.req_command(&command).and_then(Value::extract_error);
        if reply.as_ref().is_err_and(RedisError::is_timeout) {
            return Err(RequestError::timeout(late_answer(open)));
        }
        let reply = reply.map(|reply| json(&reply)).map_err(|error| request_error(&error));
        self.connection = (!matches!(reply, Err(RequestError::Unanswered { .. }))).then_some(open);
        reply
    }
}

impl Sending<'_> {
    /// The time that is left; never none, which sockets take for no limit.
    fn left(&self) -> Duration {
        self.until.saturating_duration_since(Instant::now()).max(Duration::from_millis(1))
    }
}

/// The library skips the replies to commands that have timed out, so only a further command shows that they have come.
fn late_answer(mut connection: Connection) -> LateAnswer {
    LateAnswer::new(move |time| {
        let reply = connection
            .set_read_timeout(Some(time))
            .and_then(|()| connection.req_command(&redis::cmd("PING")));
        !reply.is_err_and(|error| error.is_timeout())
    })
}

fn request_error(error: &RedisError) -> RequestError {
    let Some(code) = error.code() else {
        return RequestError::broken(error);
    };
    let is_unexplained =
        matches!(code, "ERR" | "NOAUTH" | "NOGROUP" | "NOPERM" | "WRONGTYPE" | "CROSSSLOT");
    let class = if is_unexplained { ErrorCategory::Unexplained } else { ErrorCategory::Passing };
    RequestError::Code(code.into(), format!("{code} {}", error.detail().unwrap_or_default()), class)
}

/// A reply as JSON. Texts that are valid JSON, such as numbers, are parsed.
fn json(reply: &Value) -> Json {
    match reply {
        Value::Int(number) => (*number).into(),
        Value::Double(number) => (*number).into(),
        Value::Boolean(truth) => (*truth).into(),
        Value::BulkString(bytes) => parsed(&String::from_utf8_lossy(bytes)),
        Value::SimpleString(words) | Value::VerbatimString { text: words, .. } => parsed(words),
        Value::Okay => "OK".into(),
        Value::Array(items) | Value::Set(items) => items.iter().map(json).collect(),
        Value::Map(entries) => {
            entries.iter().map(|(key, value)| (text(&json(key)), json(value))).collect()
        }
        _ => Json::Null,
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;
    use std::thread;
    use std::time::{Duration, Instant};

    use serde_json::{Value as Json, json};
    use wrack_scenario::system::Call;

    use super::{Protocol, Redis, RequestError, Sending};
    use crate::clients::values::Values;
    use crate::tests::context;

    /// Sends a command to a server that replies with this text, or closes the connection if the text is empty. Checks
    /// that the server received the command once.
    fn send(reply: &'static str) -> Result<Json, RequestError> {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("redis://{}", server.local_addr().unwrap());
        let served = thread::spawn(move || {
            let (mut client, _) = server.accept().unwrap();
            let (mut received, mut piece) = (String::new(), [0; 1_024]);
            while !received.contains("SADD") {
                let size = client.read(&mut piece).unwrap();
                let text = String::from_utf8_lossy(&piece[..size]);
                // A new connection first tells the name and the version of the client.
                client
                    .write_all("+OK\r\n".repeat(text.matches("SETINFO").count()).as_bytes())
                    .unwrap();
                received += &text;
            }
            client.write_all(reply.as_bytes()).unwrap();
            (received, server)
        });
        let call = &Call { request: "SADD k1 7".into(), ..Call::default() };
        let values = Values { context: &context(""), member: 0, data: &Default::default() };
        let (until, transcript) =
            (Instant::now() + Duration::from_secs(5), &mut Default::default());
        let answer =
            Redis::new(&url).send(&mut Sending { call, values, until, transcript, cookies: None });
        let (received, server) = served.join().unwrap();
        assert_eq!(received.matches("SADD").count(), 1, "{received}");
        server.set_nonblocking(true).unwrap();
        assert!(server.accept().is_err(), "there is no second connection");
        answer.map(|response| response.body.unwrap())
    }

    #[test]
    fn a_command_is_sent_once_and_only_a_reply_is_definite() {
        assert_eq!(send(":1\r\n").unwrap(), json!(1));
        assert_eq!(send("*2\r\n$2\r\n17\r\n$1\r\na\r\n").unwrap(), json!([17, "a"]));
        assert!(matches!(send(""), Err(RequestError::Unanswered { .. })));
        let refused = send("-READONLY You can't write against a read only replica.\r\n");
        assert!(
            matches!(&refused, Err(RequestError::Code(code, ..)) if code == "READONLY"),
            "{refused:?}"
        );
    }
}
