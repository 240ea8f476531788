use IncidentKind::{ClientError, Closed, Delayed, Refused, Reset, ServerError, Unreadable};
use PacketContent::{Close, Data, Open};

use super::*;

const WEB: (NodeId, u16) = (NodeId(0), 80);
const TESTS: (NodeId, u16) = (NodeId(2), 40_000);

/// A packet at this millisecond, and whether the tests send it.
type Step<'a> = (u64, bool, PacketContent<'a>);

fn replay(monitor: &mut TrafficMonitor, steps: &[Step<'_>]) {
    for &(ms, is_sent, content) in steps {
        let (from, to) = if is_sent { (TESTS, WEB) } else { (WEB, TESTS) };
        let packet = MonitoredPacket { from, to, content };
        monitor.note_sent(packet, ms * MILLISECOND);
        monitor.note_arrived(packet, ms * MILLISECOND);
    }
}

fn incidents(steps: &[Step<'_>]) -> Vec<IncidentKind> {
    let mut monitor = TrafficMonitor::new(TESTS.0, 2, 0);
    replay(&mut monitor, steps);
    let mut kinds = Vec::from_iter(monitor.finish(900 * MILLISECOND).incidents);
    kinds.dedup_by(|one, other| one.kind == other.kind);
    kinds.into_iter().map(|incident| incident.kind).collect()
}

/// The incidents of a connection on which a request has been sent at 2 ms.
fn after_request(steps: &[Step<'_>]) -> Vec<IncidentKind> {
    incidents(&[&[(0, true, Open), (1, false, Open), (2, true, Data(b"ask"))], steps].concat())
}

#[test]
fn an_answer_is_an_incident_only_if_it_may_report_a_failure() {
    let error = |code: &str| Some(ServerError(code.into()));
    let answers: [(&[u8], _); 14] = [
        (b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", None),
        (b"HTTP/1.1 200 OK\r\n\r\n{\"error\": null}", None),
        (b"HTTP/1.1 200 OK\r\n\r\n{\"errors\": [1]}", error("error")),
        (b"HTTP/1.1 304 Not Modified\r\nContent-Length: 2\r\n\r\n", None),
        (b"HTTP/1.0 404 Not Found\r\n\r\n", Some(ClientError)),
        (b"HTTP/1.1 503 Unavailable\r\n\r\n", error("503")),
        (b"$-1\r\n", None),
        (b"-LOADING wait\r\n", error("LOADING")),
        (b"+OK\r\n-READONLY replica\r\n", error("READONLY")),
        (b"C\0\0\0\x0dSELECT 0\0Z\0\0\0\x05I", None),
        (b"E\0\0\0\x20SFATAL\0VFATAL\0C57P03\0", error("57P03")),
        (b"\x07\0\0\x01\0\0\0\x02\0\0\0", None),
        (b"\x07\0\0\x01\xff\xbd\x04#400", error("1213")),
        (b"\x17\x03\x03\0\x02ab", Some(Unreadable)),
    ];
    for (bytes, expected) in answers {
        let found = after_request(&[(3, false, Data(bytes)), (4, true, Close), (5, false, Close)]);
        assert_eq!(found, Vec::from_iter(expected), "{}", bytes.escape_ascii());
    }
}

#[test]
fn a_request_without_a_complete_and_prompt_answer_is_an_incident() {
    assert_eq!(incidents(&[(0, true, Open), (1, false, PacketContent::Reset)]), [Refused]);
    assert_eq!(incidents(&[(0, true, Open), (500, true, Open)]), [Delayed, Closed]);
    assert_eq!(after_request(&[(3, false, Close)]), [Reset]);
    assert_eq!(after_request(&[(20, true, Close), (25, false, Data(b"+OK\r\n"))]), [Delayed]);
    assert_eq!(after_request(&[(70, false, Data(b"+OK\r\n")), (71, true, Close)]), [Delayed]);
    let sized = "HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\nmilk";
    let chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nmilk\r\n0\r\n\r\n";
    for answer in [sized, chunked] {
        for cut in answer.find("\r\n\r\n").unwrap() + 4..=answer.find("ilk").unwrap() + 2 {
            let (first, rest) = answer.as_bytes().split_at(cut);
            assert_eq!(after_request(&[(3, false, Data(first)), (4, false, Close)]), [Reset]);
            let whole = [(3, false, Data(first)), (4, false, Data(rest)), (5, true, Close)];
            assert_eq!(after_request(&whole), []);
        }
    }
}

#[test]
fn a_client_that_asked_for_the_end_of_the_connection_waits_for_it() {
    for (header, expected) in [("Connection: close", Delayed), ("Host: web", Closed)] {
        let request = format!("GET / HTTP/1.1\r\n{header}\r\n\r\n");
        let answer = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
        let asked = [(0, true, Open), (1, false, Open), (2, true, Data(request.as_bytes()))];
        let steps = |ms| [&asked[..], &[(3, false, Data(answer)), (ms, true, Close)]].concat();
        assert_eq!(incidents(&steps(500)), [expected]);
        assert_eq!(incidents(&steps(4)), []);
    }
}

#[test]
fn members_work_in_the_background_if_they_talk_while_no_request_waits() {
    let call =
        MonitoredPacket { from: (WEB.0, 50_000), to: (NodeId(1), 6379), content: Data(b"get") };
    for is_answered in [false, true] {
        let mut monitor = TrafficMonitor::new(TESTS.0, 2, 0);
        replay(&mut monitor, &[(0, true, Open), (1, false, Open), (2, true, Data(b"ask"))]);
        if is_answered {
            replay(&mut monitor, &[(3, false, Data(b"+OK\r\n"))]);
        }
        monitor.note_sent(call, 4 * MILLISECOND);
        let traffic = monitor.finish(5 * MILLISECOND);
        assert_eq!(traffic.has_background_work, is_answered);
        assert_eq!(traffic.reached, [WEB.0].into());
        assert_eq!(traffic.servers, [WEB.0, NodeId(1)].into());
    }
}

#[test]
fn a_long_run_has_few_entries_that_count_every_incident() {
    let mut monitor = TrafficMonitor::new(TESTS.0, 2, 0);
    for ms in (0..1_000).map(|number| number * 100) {
        replay(&mut monitor, &[(ms, true, Open), (ms + 1, false, PacketContent::Reset)]);
    }
    let incidents = monitor.finish(100_000 * MILLISECOND).incidents;
    assert_eq!(incidents.len(), SPANS_MAX);
    assert_eq!(incidents.iter().map(|incident| incident.count).sum::<u32>(), 1_000);
}

#[test]
fn an_incident_records_the_next_answer_that_is_not_a_server_error() {
    let mut monitor = TrafficMonitor::new(TESTS.0, 2, 0);
    replay(&mut monitor, &[(0, true, Open), (1, false, PacketContent::Reset)]);
    replay(&mut monitor, &[(2, true, Open), (3, false, Open)]);
    let answers: [(_, &[u8]); 3] = [(70, b"+OK\r\n"), (140, b"+OK\r\n"), (300, b"-LOADING\r\n")];
    for (ms, answer) in answers {
        replay(&mut monitor, &[(ms - 60, true, Data(b"ask")), (ms, false, Data(answer))]);
    }
    replay(&mut monitor, &[(301, true, Close)]);
    let incidents = monitor.finish(900 * MILLISECOND).incidents.into_iter();
    let found = Vec::from_iter(incidents.map(|it| (it.kind, it.served_ns)));
    let served_ns = Some(70 * MILLISECOND);
    let loading = ServerError("LOADING".into());
    assert_eq!(
        found,
        [(Refused, served_ns), (Delayed, served_ns), (loading, None), (Delayed, None)]
    );
}
