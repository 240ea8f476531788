use proptest::prelude::{any, proptest};
use wrack_scenario::Secrets;
use wrack_sim::NodeId;
use wrack_virtual_time::{Data, Segment};

use super::{Labeller, PROTOCOLS, readable, text};

/// Labels segments that a client and its server send in turn, as `label|rest of the text`.
fn labels(exchange: &[&[u8]]) -> Vec<String> {
    let segment = |(index, bytes): (usize, &&[u8])| {
        let mut ends = [(NodeId(1), 40_000), (NodeId(0), 9)];
        ends.rotate_left(index % 2);
        Segment {
            link: (ends[0].0, ends[1].0),
            sent_ns: 0,
            arrives_ns: None,
            port: 9,
            text: readable(&text(bytes)),
            data: Some(Data { ports: ends.map(|end| end.1), number: 0, bytes: bytes.to_vec() }),
        }
    };
    let segments = Vec::from_iter(exchange.iter().enumerate().map(segment));
    let mut secrets = Secrets::default();
    secrets.hide("declared-1", "<masked>");
    let mut labeller = Labeller::new(&segments, &secrets);
    let told = segments.iter().map(|segment| labeller.label(segment));
    told.map(|it| format!("{}|{}", it.label, it.text.trim_start_matches(&it.label).trim()))
        .collect()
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
        (b"POST /login HTTP/1.1\r\n\r\nuser=a&password=hunter2", "POST /login|user=a&password ***"),
        (b"HTTP/1.1 200 OK\r\n\r\nf00d", "200 OK|"),
        (b"GET /a HTTP/1.1\r\nX-Own: hun", "GET /a|"),
        (b"ter2\r\n\r\n", "port 9|***"),
        (b"GET /author/declared-1 HTTP/1.0\r\n\r\n", "GET /author/<masked>|"),
    ]);
}

/// The path is `www.example.com` of RFC 7541, appendix C.4.1.
#[test]
fn http2_is_read_without_its_dynamic_table() {
    check(&[
        (
            b"\0\0\x10\x01\x04\0\0\0\x01\x83\xbe\x44\x8c\xf1\xe3\xc2\xe5\xf2\x3a\x6b\xa0\xab\x90\xf4\xff",
            "POST www.example.com|",
        ),
        (b"\0\0\x10\x01\x05\0\0\0\x01\x40\x0bgrpc-status\x0214", "grpc-status 14|"),
        (b"\0\0\x08\0\x01\0\0\0\x03\0\0\0\0\x03abc", "gRPC message|"),
        (b"\0\0\x08\x06\0\0\0\0\x0012345678", "HTTP/2 PING|"),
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
        (b"\x20\0\0\0\x03CREATE USER a IDENTIFIED BY 'b'", "CREATE USER a IDENTIFIED ***|"),
        (b"\x05\0\0\x01\xff\xbd\x04no", "ERROR 1213|"),
    ]);
}

#[test]
fn nats_and_memcached_show_their_subject() {
    check(&[
        (b"CONNECT {\"sig\":\"f00d\"}\r\n", "CONNECT|"),
        (b"+OK\r\n", "+OK|"),
        (b"PUB orders 1\r\n7\r\n", "PUB orders|7"),
        (b"MSG orders 1 18\r\nredis://a:b@queue/\r\n", "MSG orders|redis:// ***"),
    ]);
    check(&[(b"set k0 0 0 1\r\n7\r\n", "set k0|7"), (b"STORED\r\n", "STORED|")]);
}

#[test]
fn unknown_and_encrypted_bytes_keep_the_port() {
    check(&[(b"\x17\x03\x03\0\x02ab", "port 9|ab"), (b"+OK\r\n", "port 9|+OK")]);
    check(&[(b"login a token=f00d\n", "port 9|login a token ***")]);
}

proptest! {
    #[test]
    fn any_bytes_become_printable_text(
        start in 0_usize..6,
        bytes in proptest::collection::vec(any::<u8>(), 0..1_100),
    ) {
        let starts: [&[u8]; 6] =
            [b"", b"*9\r\n$", b"$3\r\n", b"\0\x08\0\x01\x2c\0\0\0\x01", b"E\0\0\x08\0", b"\0\x08\0\0"];
        let bytes = [starts[start], &bytes].concat();
        // The labeller asks for answers only on ports that it knows.
        PROTOCOLS.iter().for_each(|protocol| drop((protocol.answer)(&bytes)));
        assert!(!labels(&[&bytes])[0].contains(char::is_control));
    }
}
