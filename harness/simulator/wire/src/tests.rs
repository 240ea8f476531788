use proptest::collection::vec;
use proptest::prelude::{any, proptest};
use wrack_redaction::Redactor;
use wrack_sim::NodeId;
use wrack_sim::driver::{End, Transfer};

use crate::header_stream::HeaderStream;
use crate::protocol::PROTOCOLS;
use crate::protocol::http2::PREFACE;
use crate::{Labeller, Segment, messages};

const CLIENT: End = (NodeId(1), 40_000);
const SERVER: End = (NodeId(0), 9);

/// The segments that a client and its server send in turn.
fn segments<'a>(exchange: &[&'a [u8]]) -> Vec<Segment<'a>> {
    let mut sent = [0; 2];
    let segment = |(index, bytes): (usize, &&'a [u8])| {
        let side = index % 2;
        let (from, to) = [(CLIENT, SERVER), (SERVER, CLIENT)][side];
        let number = sent[side];
        sent[side] += bytes.len() as u32;
        Segment { from, to, is_request: to == SERVER, number, bytes }
    };
    exchange.iter().enumerate().map(segment).collect()
}

/// Labels an exchange, as `label|rest of the text`.
fn labels(exchange: &[&[u8]]) -> Vec<String> {
    let segments = segments(exchange);
    let mut redactor = Redactor::default();
    redactor.hide("declared-1", "<masked>");
    let mut labeller = Labeller::new(segments.iter().copied(), &redactor);
    let told = segments.iter().map(|segment| labeller.label(segment));
    told.map(|it| format!("{}|{}", it.label, it.text.trim_start_matches(&it.label).trim()))
        .collect()
}

/// The messages of an exchange, as the search for the value 7 shows them.
fn masked_messages(exchange: &[&[u8]]) -> Vec<String> {
    let transfer = |Segment { from, to, number, bytes, .. }: Segment<'_>| Transfer {
        ns: 0,
        from,
        to,
        number,
        bytes: bytes.into(),
    };
    let all = messages(&Vec::from_iter(segments(exchange).into_iter().map(transfer)));
    let masked = all.iter().map(|message| message.masked(&Redactor::default(), "7"));
    masked.map(|message| format!("{}|{}", message.start, message.body)).collect()
}

/// A frame of headers for each of these paths. A repeated path is an index into the dynamic table.
fn header_frames(paths: &[String]) -> Vec<Vec<u8>> {
    const FIRST_DYNAMIC: u8 = 0x80 + 62;
    let mut table = Vec::<&String>::new();
    let mut frames = Vec::new();
    for path in paths {
        let field = match table.iter().position(|known| *known == path) {
            Some(index) => vec![FIRST_DYNAMIC + index as u8],
            None => {
                table.insert(0, path);
                [&[0x44, path.len() as u8], path.as_bytes()].concat()
            }
        };
        frames.push([vec![0, 0, field.len() as u8 + 1, 1, 4, 0, 0, 0, 1, 0x83], field].concat());
    }
    frames
}

#[track_caller]
fn check(exchange: &[(&[u8], &str)]) {
    let (bytes, expected): (Vec<_>, Vec<_>) = exchange.iter().copied().unzip();
    assert_eq!(labels(&bytes), expected);
}

#[test]
fn http_shows_no_header_field() {
    check(&[
        (b"PUT /k0?x=1 HTTP/1.1\r\nX-Own: hunter2\r\n\r\n{\"v\":7}", "PUT /k0|?x=1 {\"v\":7}"),
        (b"HTTP/1.1 200 OK\r\nSet-Cookie: a=b\r\n\r\ndone", "200 OK|done"),
        (b"POST /login HTTP/1.1\r\n\r\nuser=a&password=hunter2", "POST /login|user=a&password=***"),
        (b"HTTP/1.1 200 OK\r\n\r\nf00d", "200 OK|"),
        (b"GET /a HTTP/1.1\r\nX-Own: hun", "GET /a|"),
        (b"ter2\r\n\r\n", "port 9|***"),
        (b"GET /author/declared-1 HTTP/1.0\r\n\r\n", "GET /author/<masked>|"),
    ]);
}

/// The path is `www.example.com` of RFC 7541, appendix C.4.1.
#[test]
fn http2_is_read_from_the_middle_of_a_connection() {
    check(&[
        (
            b"\0\0\x10\x01\x04\0\0\0\x01\x83\xbe\x44\x8c\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff",
            "POST www.example.com|",
        ),
        (b"\0\0\x10\x01\x05\0\0\0\x01\x40\x0bgrpc-status\x0214", "grpc-status 14|"),
        (b"\0\0\x08\0\x01\0\0\0\x03\0\0\0\0\x03abc", "gRPC message|"),
        (b"\0\0\x08\x06\0\0\0\0\x0012345678", "HTTP/2 PING|"),
        (b"\0\0\x03\x01\x04\0\0\0\x05\x83\xbf\xbe", "POST www.example.com|"),
    ]);
}

#[test]
fn redis_shows_commands_and_values_but_no_credentials() {
    check(&[
        (b"*3\r\n$3\r\nSET\r\n$2\r\nk0\r\n$1\r\n7\r\n*1\r\n$4\r\nEXEC\r\n", "SET k0 7|EXEC"),
        (b"+OK\r\n", "OK|"),
        (b"*2\r\n$4\r\nauth\r\n$7\r\nhunter2\r\n", "auth ***|"),
        (b"-WRONGPASS no\r\n", "WRONGPASS no|"),
        (b"*2\r\n$3\r\nGET\r\n$7\r\napi_key\r\n", "GET api_key ***|"),
        (b"$4\r\nf00d\r\n", "***|"),
        (b"*2\r\n$8\r\nSMEMBERS\r\n$2\r\nk0\r\n", "SMEMBERS k0|"),
        (b"*2\r\n$1\r\n7\r\n$-1\r\n", "[7 (nil)]|"),
    ]);
}

#[test]
fn databases_show_statements_and_outcomes() {
    check(&[
        (b"p\0\0\0\x0chunter2\0", "password ***|"),
        (b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I", "authentication|"),
        (b"Q\0\0\0\x0bCOMMIT\0", "COMMIT|"),
        (b"E\0\0\0\x17SERROR\0C40001\0Mno\0\0Z\0\0\0\x05I", "ERROR 40001|no"),
        (b"P\0\0\0\x10\0SELECT 1\0\0\0S\0\0\0\x04", "SELECT 1|"),
    ]);
    check(&[
        (b"\x08\0\0\x03hunter2\0", "login|"),
        (b"\x07\0\0\x04\0\0\0\x02\0\0\0", "OK|"),
        (b"\x20\0\0\0\x03CREATE USER a IDENTIFIED BY 'b'", "CREATE USER a IDENTIFIED BY '***'|"),
        (b"\x05\0\0\x01\xff\xbd\x04no", "ERROR 1213|"),
    ]);
}

#[test]
fn nats_and_memcached_show_their_subject() {
    check(&[
        (b"CONNECT {\"sig\":\"f00d\"}\r\n", "CONNECT|"),
        (b"+OK\r\n", "+OK|"),
        (b"PUB orders 1\r\n7\r\n", "PUB orders|7"),
        (b"MSG orders 1 18\r\nredis://a:b@queue/\r\n", "MSG orders|redis://a:***@queue/"),
    ]);
    check(&[(b"set k0 0 0 1\r\n7\r\n", "set k0|7"), (b"STORED\r\n", "STORED|")]);
}

#[test]
fn unknown_and_encrypted_bytes_keep_the_port() {
    check(&[(b"\x17\x03\x03\0\x02ab", "port 9|ab"), (b"+OK\r\n", "port 9|+OK")]);
    check(&[(b"login a token=f00d\n", "port 9|login a token=***")]);
}

#[test]
fn a_message_keeps_its_value_and_loses_its_secrets() {
    let http = masked_messages(&[
        b"POST /a?api_key=rose HTTP/1.1\r\n\r\n{\"password\":\"rose\",\"order\":7,\"token\":34}",
        b"HTTP/1.1 200 OK\r\n\r\n{\"orderNumber\":7,\"grant\":\"f00d\"}",
    ]);
    assert_eq!(http[0], r#"POST /a?api_key=***|{"password":"***","order":7,"token":34}"#);
    assert_eq!(http[1], r#"status 200 OK|{"orderNumber":7,"grant":"***"}"#);
    assert_eq!(masked_messages(&[b"B\0\0\0\x10\0s1\x007\0f00d\0\0"]), ["|B s1 7 ***"]);
}

proptest! {
    #[test]
    fn paths_survive_frames_that_are_split_and_sent_again(
        paths in vec("/[a-d]", 1..20),
        size in 1_usize..11,
        first in any::<u32>(),
    ) {
        let mut stream = HeaderStream::default();
        stream.label(first.wrapping_sub(PREFACE.len() as u32), PREFACE);
        let mut labels = Vec::new();
        for (index, bytes) in header_frames(&paths).concat().chunks(size).enumerate() {
            let number = first.wrapping_add((index * size) as u32);
            let label = stream.label(number, bytes);
            assert_eq!(stream.label(number, bytes), label);
            labels.extend(label);
        }
        assert_eq!(labels, Vec::from_iter(paths.iter().map(|path| format!("POST {path}"))));
    }

    #[test]
    fn a_gap_never_gives_a_wrong_path(paths in vec("/[a-d]", 1..20), missing in 0_usize..8) {
        let mut stream = HeaderStream::default();
        let mut number = 0;
        for (index, frame) in header_frames(&paths).iter().enumerate() {
            if index != missing {
                let label = stream.label(number, frame).unwrap();
                assert!(label.ends_with(&paths[index]) || index > missing && label == "HTTP/2 POST");
            }
            number += frame.len() as u32;
        }
    }

    #[test]
    fn any_bytes_become_printable_text(
        start in 0_usize..6,
        bytes in vec(any::<u8>(), 0..1_100),
    ) {
        let starts: [&[u8]; 6] =
            [b"", b"*9\r\n$", b"$3\r\n", b"\0\x08\0\x01\x2c\0\0\0\x01", b"E\0\0\x08\0", b"\0\x08\0\0"];
        let bytes = [starts[start], &bytes].concat();
        // The labeller asks for answers only on ports that it knows.
        PROTOCOLS.iter().for_each(|protocol| drop((protocol.answer)(&bytes)));
        assert!(!masked_messages(&[&bytes])[0].contains(char::is_control));
        assert!(!labels(&[&bytes])[0].contains(char::is_control));
    }
}
