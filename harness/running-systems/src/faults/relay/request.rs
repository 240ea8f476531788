//! Finds where the requests of a connection begin and end. Source: RFC 9112, sections 2, 6 and 7.

use std::io;

use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy_buf};

/// Another protocol does not begin with one of these, or its first line ends soon.
const METHODS: [&str; 7] = ["DELETE ", "GET ", "HEAD ", "OPTIONS ", "PATCH ", "POST ", "PUT "];
const HEAD_BYTES_MAX: u64 = 256 << 10;
const FIELDS_MAX: usize = 200;

pub(super) struct Head {
    pub method: String,
    /// Without the query.
    pub path: String,
    /// Whether the caller waits for `100 Continue` before it sends the body.
    pub is_expecting: bool,
    /// Absent if the body is chunked.
    length: Option<u64>,
}

/// Reads the next head into `bytes`. `None` if the connection has ended, or carries something else from here on.
pub(super) async fn head(
    from: &mut (impl AsyncBufRead + Unpin),
    bytes: &mut Vec<u8>,
) -> io::Result<Option<Head>> {
    let first = from.fill_buf().await?;
    if !METHODS.iter().any(|method| first.starts_with(method.as_bytes())) {
        return Ok(None);
    }
    let mut from = from.take(HEAD_BYTES_MAX);
    while from.read_until(b'\n', bytes).await? > 0 {
        let mut fields = [httparse::EMPTY_HEADER; FIELDS_MAX];
        let mut request = httparse::Request::new(&mut fields);
        match request.parse(bytes) {
            Ok(httparse::Status::Partial) => {}
            Ok(httparse::Status::Complete(_)) => return Ok(Head::from_request(&request)),
            Err(_) => break,
        }
    }
    Ok(None)
}

impl Head {
    fn from_request(request: &httparse::Request<'_, '_>) -> Option<Self> {
        let field = |name: &str| {
            let field = request.headers.iter().rfind(|field| field.name.eq_ignore_ascii_case(name));
            field.map(|field| String::from_utf8_lossy(field.value).trim().to_ascii_lowercase())
        };
        let length = match (field("transfer-encoding"), field("content-length")) {
            (Some(codings), _) => codings.ends_with("chunked").then_some(None)?,
            (None, Some(length)) => Some(length.parse().ok()?),
            (None, None) => Some(0),
        };
        // Some clients offer HTTP/2 with each request. If the server accepts, the next bytes are no head.
        field("upgrade").is_none_or(|protocol| protocol == "h2c").then_some(Self {
            method: request.method?.to_owned(),
            path: request.path?.split('?').next()?.to_owned(),
            is_expecting: field("expect").is_some(),
            length,
        })
    }

    /// Copies the body that follows this head, as it is.
    pub async fn copy_body(
        &self,
        from: &mut (impl AsyncBufRead + Unpin),
        to: &mut (impl AsyncWrite + Unpin),
    ) -> io::Result<()> {
        if let Some(length) = self.length {
            return copy_exactly(length, from, to).await;
        }
        loop {
            let line = copy_line(from, to).await?;
            match httparse::parse_chunk_size(&line) {
                Ok(httparse::Status::Complete((_, 0))) => break,
                Ok(httparse::Status::Complete((_, length))) => {
                    copy_exactly(length, from, to).await?
                }
                _ => return Err(io::ErrorKind::InvalidData.into()),
            }
            copy_line(from, to).await?;
        }
        while !copy_line(from, to).await?.trim_ascii().is_empty() {}
        Ok(())
    }
}

/// The bytes of a head without the field `Expect`.
pub(super) fn without_expectation(head: &[u8]) -> Vec<u8> {
    let lines = head.split_inclusive(|byte| *byte == b'\n');
    lines
        .filter(|line| !line.to_ascii_lowercase().starts_with(b"expect:"))
        .flatten()
        .copied()
        .collect()
}

async fn copy_exactly(
    length: u64,
    from: &mut (impl AsyncBufRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
) -> io::Result<()> {
    match copy_buf(&mut from.take(length), to).await? == length {
        true => Ok(()),
        false => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}

async fn copy_line(
    from: &mut (impl AsyncBufRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    if from.take(HEAD_BYTES_MAX).read_until(b'\n', &mut line).await? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    to.write_all(&line).await.map(|()| line)
}

#[cfg(test)]
mod tests {
    use super::{head, without_expectation};

    /// The requests at the beginning of a stream. Checks that no byte is lost or changed.
    fn requests(stream: &str) -> Vec<String> {
        let (mut rest, mut copied, mut found) = (stream.as_bytes(), Vec::new(), Vec::new());
        crate::clients::protocol::runtime().block_on(async {
            loop {
                let mut bytes = Vec::new();
                let head = head(&mut rest, &mut bytes).await.unwrap();
                copied.extend(bytes);
                let Some(head) = head else { break };
                head.copy_body(&mut rest, &mut copied).await.unwrap();
                found.push(format!("{} {}", head.method, head.path));
            }
        });
        assert_eq!([&copied, rest].concat(), stream.as_bytes());
        found
    }

    #[test]
    fn bodies_are_skipped_and_other_protocols_pass() {
        let last = "GET /b?c HTTP/1.0\r\n\r\n";
        let after = |first: &str| requests(&format!("{first}{last}"));
        let sized = format!("PUT /a HTTP/1.1\r\ncontent-LENGTH: {}\r\n\r\n{last}", last.len());
        let chunked = "PUT /a HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n\r\n4;x\r\nGET \r\n0\r\nA: b\r\n\r\n";
        assert_eq!([after(&sized), after(chunked)], [["PUT /a", "GET /b"]; 2]);
        let socket = "GET / HTTP/1.1\r\nUpgrade: websocket\r\n\r\n";
        for other in ["GET key\r\n", "*1\r\n", "\x16\x03", "PRI * HTTP/2.0\r\n\r\n", socket] {
            assert!(after(other).is_empty(), "{other}");
        }
        assert_eq!(without_expectation(b"A\r\nExpect: 100-continue\r\n\r\n"), b"A\r\n\r\n");
    }
}
