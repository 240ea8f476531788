//! Sends commands to Redis. No command is sent twice: if a connection breaks, the outcome of its command is unknown.

use std::collections::BTreeMap;
use std::time::Duration;

use redis::{Client, Cmd, Connection, ConnectionLike, RedisResult, Value};
use serde_json::Value as Json;

use crate::requests::Trouble;

/// The protocol of a URL that names a Sentinel and, as its path, the primary: `redis-sentinel://10.77.0.1:26379/main`.
const SENTINEL: &str = "redis-sentinel://";

/// Connections, by URL.
#[derive(Default)]
pub(crate) struct Redis(BTreeMap<String, Connection>);

impl Redis {
    /// Sends a command once, and waits for its reply. With a Sentinel, the command goes to the current primary.
    pub fn send(&mut self, url: &str, words: &[String], within: Duration) -> Result<Json, Trouble> {
        let Some(sentinel) = url.strip_prefix(SENTINEL) else {
            return self.command(url, words, within);
        };
        let not_sent = |why: &str| Trouble::NotSent(format!("{url}: {why}"));
        let (sentinel, primary) =
            sentinel.split_once('/').ok_or_else(|| not_sent("it names no primary"))?;
        let question = ["SENTINEL", "get-master-addr-by-name", primary].map(str::to_owned);
        let found = self.command(&format!("redis://{sentinel}"), &question, within);
        let found = found.map_err(|trouble| not_sent(&trouble.text()))?;
        let (host, port) = (found[0].as_str(), &found[1]);
        let host = host.ok_or_else(|| not_sent("the Sentinel does not know this primary"))?;
        self.command(&format!("redis://{host}:{port}"), words, within)
    }

    fn command(&mut self, url: &str, words: &[String], within: Duration) -> Result<Json, Trouble> {
        let open = match self.0.remove(url) {
            Some(open) => Ok(open),
            None => connect(url, within),
        };
        let mut open = open.map_err(|error| Trouble::NotSent(format!("{url}: {error}")))?;
        let mut command = Cmd::new();
        for word in words {
            command.arg(word);
        }
        let reply = open.req_command(&command).and_then(Value::extract_error);
        match &reply {
            Err(error) if error.code().is_none() => {}
            _ => drop(self.0.insert(url.to_owned(), open)),
        }
        reply.map(|reply| json(&reply)).map_err(|error| match error.code() {
            Some(code) => Trouble::Code(code.into(), error.to_string()),
            None => Trouble::Doubt(error.to_string()),
        })
    }
}

fn connect(url: &str, within: Duration) -> RedisResult<Connection> {
    let open = Client::open(url)?.get_connection_with_timeout(within)?;
    open.set_read_timeout(Some(within))?;
    open.set_write_timeout(Some(within))?;
    Ok(open)
}

/// A reply as JSON. Texts that are valid JSON, such as numbers, are parsed.
fn json(reply: &Value) -> Json {
    let text = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| text.into());
    match reply {
        Value::Int(number) => (*number).into(),
        Value::Double(number) => (*number).into(),
        Value::Boolean(truth) => (*truth).into(),
        Value::BulkString(bytes) => text(&String::from_utf8_lossy(bytes)),
        Value::SimpleString(words) | Value::VerbatimString { text: words, .. } => text(words),
        Value::Okay => "OK".into(),
        Value::Array(items) | Value::Set(items) => items.iter().map(json).collect(),
        Value::Map(entries) => {
            let name = |name: &Value| match json(name) {
                Json::String(name) => name,
                other => other.to_string(),
            };
            entries.iter().map(|(key, value)| (name(key), json(value))).collect()
        }
        _ => Json::Null,
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;
    use std::thread;
    use std::time::Duration;

    use serde_json::{Value as Json, json};

    use super::Redis;
    use crate::requests::Trouble;

    /// Sends a command to a server that replies with this text, or closes the connection if the text is empty. Checks
    /// that the server received the command once.
    fn send(reply: &'static str) -> Result<Json, Trouble> {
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
        let words = ["SADD", "k1", "7"].map(str::to_owned);
        let answer = Redis::default().send(&url, &words, Duration::from_secs(5));
        let (received, server) = served.join().unwrap();
        assert_eq!(received.matches("SADD").count(), 1, "{received}");
        server.set_nonblocking(true).unwrap();
        assert!(server.accept().is_err(), "there is no second connection");
        answer
    }

    #[test]
    fn a_command_is_sent_once_and_only_a_reply_is_definite() {
        assert_eq!(send(":1\r\n").unwrap(), json!(1));
        assert_eq!(send("*2\r\n$2\r\n17\r\n$1\r\na\r\n").unwrap(), json!([17, "a"]));
        assert!(matches!(send(""), Err(Trouble::Doubt(_))));
        let refused = send("-READONLY You can't write against a read only replica.\r\n");
        assert!(
            matches!(&refused, Err(Trouble::Code(code, _)) if code == "READONLY"),
            "{refused:?}"
        );
    }
}
