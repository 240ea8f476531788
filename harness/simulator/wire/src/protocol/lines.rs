//! NATS and the text protocol of memcached: a line with a verb and its subject or key, and then the data.

use super::{Protocol, Reading, line, text};

pub(super) const NATS: Protocol = Protocol { request: nats, answer: nats };
pub(super) const MEMCACHED: Protocol = Protocol {
    request: |bytes| read(bytes, MEMCACHED_REQUESTS),
    answer: |bytes| read(bytes, MEMCACHED_ANSWERS).or_else(|| counter(bytes)),
};

const NATS_VERBS: &str = "PUB HPUB SUB UNSUB MSG HMSG RMSG LMSG RS+ RS- PING PONG +OK -ERR";
const MEMCACHED_REQUESTS: &str = "get gets gat gats set add replace append prepend cas delete incr \
    decr touch flush_all stats version mg ms md ma mn";
const MEMCACHED_ANSWERS: &str = "VALUE END STORED NOT_STORED EXISTS NOT_FOUND DELETED TOUCHED OK \
    STAT VERSION ERROR CLIENT_ERROR SERVER_ERROR VA HD EN NF NS EX MN";

fn nats(bytes: &[u8]) -> Option<Reading> {
    match bytes {
        _ if bytes.starts_with(b"CONNECT {") => Some(Reading::secret("CONNECT")),
        _ if bytes.starts_with(b"INFO {") => Some(Reading::new("INFO")),
        _ => read(bytes, NATS_VERBS),
    }
}

fn read(bytes: &[u8], verbs: &str) -> Option<Reading> {
    let (first, data) = line(bytes)?;
    let mut words = first.split_whitespace();
    let verb = words.next().filter(|verb| verbs.split(' ').any(|known| known == *verb))?;
    let label = match words.next() {
        Some(subject) if !verb.contains("ERR") => format!("{verb} {subject}"),
        _ => first.into(),
    };
    Some(Reading::new(label).with(text(data)))
}

/// The answer to `incr` and `decr`.
fn counter(bytes: &[u8]) -> Option<Reading> {
    let number: u64 = line(bytes)?.0.parse().ok()?;
    Some(Reading::new(number.to_string()))
}
