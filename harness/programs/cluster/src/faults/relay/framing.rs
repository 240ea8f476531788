//! Finds where the requests and answers of a connection begin and end, without holding any of their bytes back.
//! Source: RFC 9112, sections 2, 6 and 7.

use std::collections::VecDeque;

use httparse::{EMPTY_HEADER, Header, Request, Response, Status};

const HEAD_BYTES_MAX: usize = 256 << 10;
const FIELDS_MAX: usize = 200;
const SWITCHING_PROTOCOLS: u16 = 101;

pub(super) struct Head {
    pub method: String,
    /// Without the query.
    pub path: String,
    /// Whether the caller waits for `100 Continue` before it sends the body.
    pub is_expecting: bool,
    body: Part,
}

/// What some bytes begin with.
pub(super) enum Beginning {
    Head(Head),
    /// The first line of a request, without the end of its head.
    Partial {
        method: String,
        path: String,
    },
    /// Another protocol, a request that leads to one, or too few bytes to tell.
    Other,
}

/// What comes next in one direction.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Part {
    #[default]
    Head,
    Body(u64),
    ChunkSize,
    /// With its line break.
    Chunk(u64),
    Trailer,
    /// All up to the end of the connection.
    Rest,
}

#[derive(Default)]
struct Direction {
    part: Part,
    /// The bytes so far of a part that consists of lines.
    lines: Vec<u8>,
}

/// Both directions of a connection.
#[derive(Default)]
pub(super) struct Framing {
    requests: Direction,
    answers: Direction,
    /// The methods of the requests whose final answers have no complete head yet.
    unanswered: VecDeque<String>,
}

impl Framing {
    pub fn note_request(&mut self, bytes: &[u8]) {
        self.requests.advance(bytes, |lines| match Beginning::of(lines) {
            Beginning::Head(Head { method, body, .. }) => {
                self.unanswered.push_back(method);
                Some(body)
            }
            Beginning::Partial { .. } => None,
            Beginning::Other if lines.trim_ascii().is_empty() => Some(Part::Head),
            Beginning::Other => Some(Part::Rest),
        });
    }

    pub fn note_answer(&mut self, bytes: &[u8]) {
        self.answers.advance(bytes, |lines| {
            let mut fields = [EMPTY_HEADER; FIELDS_MAX];
            let mut answer = Response::new(&mut fields);
            Some(match (answer.parse(lines), answer.code) {
                (Ok(Status::Partial), _) => return None,
                (Err(_), _) | (_, Some(SWITCHING_PROTOCOLS)) => Part::Rest,
                (_, Some(100..200)) => Part::Head,
                (_, code) => match (self.unanswered.pop_front().as_deref(), code) {
                    (Some("HEAD"), _) | (_, Some(204 | 304)) => Part::Head,
                    _ => body(answer.headers).unwrap_or(Part::Rest),
                },
            })
        });
    }

    /// Whether all requests have their whole answers.
    pub fn is_idle(&self) -> bool {
        self.unanswered.is_empty() && self.requests.is_between() && self.answers.is_between()
    }

    pub(crate) fn is_within_body(&self) -> bool {
        !matches!(self.requests.part, Part::Head | Part::Rest)
    }

    /// Whether the caller has begun a further request without waiting for an answer.
    pub(crate) fn is_pipelined(&self) -> bool {
        self.unanswered.len() > 1 || self.requests.part == Part::Head && !self.requests.is_between()
    }
}

impl Direction {
    fn is_between(&self) -> bool {
        self.part == Part::Head && self.lines.trim_ascii().is_empty()
    }

    /// `after_head` returns what follows these lines, once they are a complete head.
    fn advance(&mut self, mut bytes: &[u8], mut after_head: impl FnMut(&[u8]) -> Option<Part>) {
        while !bytes.is_empty() {
            let length = match self.part {
                Part::Rest => return,
                Part::Body(left) | Part::Chunk(left) => left.min(bytes.len() as u64) as usize,
                _ => memchr::memchr(b'\n', bytes).map_or(bytes.len(), |end| end + 1),
            };
            if let Some(next) = self.after(&bytes[..length], &mut after_head) {
                *self = Self { part: next, lines: Vec::new() };
            }
            bytes = &bytes[length..];
        }
    }

    /// `None` if the lines of the part go on after this piece of it.
    fn after(
        &mut self,
        piece: &[u8],
        after_head: impl FnOnce(&[u8]) -> Option<Part>,
    ) -> Option<Part> {
        let length = piece.len() as u64;
        match self.part {
            Part::Body(left) if left == length => return Some(Part::Head),
            Part::Body(left) => return Some(Part::Body(left - length)),
            Part::Chunk(left) if left == length => return Some(Part::ChunkSize),
            Part::Chunk(left) => return Some(Part::Chunk(left - length)),
            _ => self.lines.extend(piece),
        }
        match self.part {
            _ if self.lines.len() > HEAD_BYTES_MAX => Some(Part::Rest),
            _ if !piece.ends_with(b"\n") => None,
            Part::Head => after_head(&self.lines),
            Part::ChunkSize => Some(match httparse::parse_chunk_size(&self.lines) {
                Ok(Status::Complete((_, 0))) => Part::Trailer,
                Ok(Status::Complete((_, size))) => Part::Chunk(size.saturating_add(2)),
                _ => Part::Rest,
            }),
            _ if self.lines.trim_ascii().is_empty() => Some(Part::Head),
            _ => Some(Part::Trailer),
        }
    }
}

impl Beginning {
    pub fn of(bytes: &[u8]) -> Self {
        let mut fields = [EMPTY_HEADER; FIELDS_MAX];
        let mut request = Request::new(&mut fields);
        let (Ok(status), Some(method), Some(target), Some(_)) =
            (request.parse(bytes), request.method, request.path, request.version)
        else {
            return Self::Other;
        };
        let (method, path) = (method.to_owned(), target.split('?').take(1).collect());
        // Some clients offer HTTP/2 with each request.
        let upgrades = field(request.headers, "upgrade").is_some_and(|protocol| protocol != "h2c");
        let is_expecting = field(request.headers, "expect").is_some();
        match (status, body(request.headers).unwrap_or(Part::Head)) {
            _ if upgrades || method == "CONNECT" => Self::Other,
            (Status::Partial, _) if bytes.len() <= HEAD_BYTES_MAX => Self::Partial { method, path },
            (Status::Partial, _) | (_, Part::Rest) => Self::Other,
            (_, body) => Self::Head(Head { method, path, is_expecting, body }),
        }
    }
}

fn field(fields: &[Header<'_>], name: &str) -> Option<String> {
    let field = fields.iter().rfind(|field| field.name.eq_ignore_ascii_case(name))?;
    Some(String::from_utf8_lossy(field.value).trim().to_ascii_lowercase())
}

/// What follows a head, if its fields tell that.
fn body(fields: &[Header<'_>]) -> Option<Part> {
    if let Some(codings) = field(fields, "transfer-encoding") {
        return Some(if codings.ends_with("chunked") { Part::ChunkSize } else { Part::Rest });
    }
    Some(match field(fields, "content-length")?.parse() {
        Ok(0) => Part::Head,
        Ok(length) => Part::Body(length),
        Err(_) => Part::Rest,
    })
}

/// The length of the answer such as `100 Continue` with which these bytes begin.
pub(super) fn interim_length(bytes: &[u8]) -> Option<usize> {
    let mut fields = [EMPTY_HEADER; FIELDS_MAX];
    let mut answer = Response::new(&mut fields);
    let Ok(Status::Complete(length)) = answer.parse(bytes) else { return None };
    answer.code.filter(|code| *code < 200 && *code != SWITCHING_PROTOCOLS).and(Some(length))
}

#[cfg(test)]
mod tests {
    use super::Framing;

    /// Whether a connection is idle after these bytes. Checks that their pieces do not matter.
    fn is_idle(requests: &str, answers: &str) -> bool {
        let [single, whole] = [1, usize::MAX].map(|size| {
            let mut framing = Framing::default();
            requests.as_bytes().chunks(size).for_each(|piece| framing.note_request(piece));
            answers.as_bytes().chunks(size).for_each(|piece| framing.note_answer(piece));
            framing.is_idle()
        });
        assert_eq!(single, whole, "{requests}");
        whole
    }

    #[test]
    fn a_connection_is_idle_when_each_request_has_its_whole_answer() {
        let (get, ok) =
            ("GET /b HTTP/1.0\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\nx");
        let sized = format!("PUT /a HTTP/1.1\r\ncontent-LENGTH: {}\r\n\r\n{get}", get.len());
        let chunked = "PUT /a HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n\r\n4;x\r\nGET \r\n0\r\nA: b\r\n\r\n";
        assert!(is_idle(&sized, ok) && is_idle(chunked, &format!("HTTP/1.1 100 Go\r\n\r\n{ok}")));
        assert!(is_idle(&get.repeat(2), &ok.repeat(2)) && !is_idle(&get.repeat(2), ok));
        let head = ok.trim_end_matches('x');
        assert!(is_idle("HEAD / HTTP/1.1\r\n\r\n", head) && !is_idle(get, head));
        let socket = "GET / HTTP/1.1\r\nUpgrade: websocket\r\n\r\n";
        for other in ["GET key\r\n", "*1\r\n", "\x16\x03", "PRI * HTTP/2.0\r\n\r\n", socket] {
            assert!(!is_idle(&format!("{other}{get}"), ok), "{other}");
        }
    }
}
