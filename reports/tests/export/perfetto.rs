//! The trace for Perfetto, read back field by field.

use std::collections::BTreeMap;

use wrack_history::trace::EventContent;
use wrack_history::{Moment, Run, Trace, TraceEvent, TraceKind, TracedMessage};

use crate::sample;

/// The values of a message by the numbers of their fields. Integers have eight bytes.
struct Fields(Vec<(u64, Vec<u8>)>);

fn variable(bytes: &mut &[u8]) -> u64 {
    let own = bytes.split_off(..=bytes.iter().position(|byte| *byte < 0x80).unwrap()).unwrap();
    own.iter().rev().fold(0, |number, byte| number << 7 | u64::from(byte & 0x7f))
}

impl Fields {
    fn of(mut bytes: &[u8]) -> Self {
        let mut fields = Vec::new();
        while !bytes.is_empty() {
            let tag = variable(&mut bytes);
            let value = match tag & 7 {
                0 => variable(&mut bytes).to_le_bytes().to_vec(),
                kind => {
                    let size = if kind == 1 { 8 } else { variable(&mut bytes) as usize };
                    bytes.split_off(..size).unwrap().to_vec()
                }
            };
            fields.push((tag >> 3, value));
        }
        Self(fields)
    }

    fn all(&self, field: u64) -> impl Iterator<Item = &[u8]> {
        self.0.iter().filter(move |one| one.0 == field).map(|one| one.1.as_slice())
    }

    fn numbers(&self, field: u64) -> Vec<u64> {
        self.all(field).map(|bytes| u64::from_le_bytes(bytes.try_into().unwrap())).collect()
    }

    fn text(&self, field: u64) -> String {
        self.all(field).map(String::from_utf8_lossy).collect()
    }
}

/// A line for each slice: the names of its track and of that one's parent, its name, its time, and its flows.
fn slices(run: &Run) -> Vec<String> {
    let trace = Fields::of(&wrack_reports::perfetto(run));
    let (mut tracks, mut open, mut lines) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
    for packet in trace.all(1).map(Fields::of) {
        tracks.extend(packet.all(60).map(Fields::of).map(|track| (track.numbers(1), track)));
        let Some(event) = packet.all(11).map(Fields::of).next() else { continue };
        let (id, ns) = (event.numbers(11), packet.numbers(8)[0]);
        let place = format!("{}/{}", tracks[&tracks[&id].numbers(5)].text(2), tracks[&id].text(2));
        let line = format!("{place}: {} at {ns}", event.text(23));
        match event.numbers(9)[0] {
            1 => assert_eq!(open.insert(id, line), None, "slices of one track overlap"),
            2 => lines.push(format!("{} to {ns}", open.remove(&id).unwrap())),
            _ => lines.push(format!("{line} {:?} {:?}", event.numbers(47), event.numbers(48))),
        }
    }
    assert!(open.is_empty(), "{open:?}");
    lines
}

#[test]
fn overlapping_slices_keep_their_times() {
    let mut run = sample::crowded(200);
    run.history.operations[0].complete = Moment::NEVER;
    let lines = slices(&run);
    let on = |track| Vec::from_iter(lines.iter().filter(|line| line.contains(track)));
    assert_eq!(on("/operations: ").len(), run.history.operations.len());
    assert_eq!(on("/anomalies: ").len(), run.anomalies().count().min(100));
    let open = format!(" at {} to {}", run.history.operations[0].invoke.ns, run.phases.end_ns);
    assert!(on("/operations: ").iter().any(|line| line.ends_with(&open)), "{lines:?}");
    let fault = &run.faults[1];
    let time = format!(" at {} to {}", fault.injected_ns.unwrap(), fault.healed_ns.unwrap());
    assert!(on("/faults: F2 ")[0].ends_with(&time), "{lines:?}");
}

#[test]
fn a_message_has_a_flow_to_each_delivery() {
    use TraceKind::{Deliver, Drop, Send, Synced};
    let event = |(ns, kind, node, detail)| TraceEvent { ns, kind, node, peer: 1 - node, detail };
    let events = [
        (1, Send, 0, 1),
        (2, Deliver, 1, 1),
        (3, Deliver, 1, 1),
        (4, Synced, 1, 0),
        (5, Send, 1, 2),
        (5, Drop, 1, 2),
    ];
    let message = |kind: &str| TracedMessage { kind: kind.into(), operations: Vec::new() };
    let content = |event: TraceEvent| {
        if event.kind == Synced { EventContent::Sync(Ok(())) } else { EventContent::Plain }
    };
    let trace = Trace {
        events: events.map(event).into(),
        contents: events.map(event).map(content).into(),
        messages: [(1, message("SET k0 7")), (2, message("OK"))].into(),
        ..Trace::default()
    };
    let run = Run { nodes: vec!["a".into(), "b".into()], trace: Some(trace), ..Run::default() };
    let mut lines = slices(&run);
    lines.retain(|line| !line.contains("/about: ") && !line.contains("/state: "));
    let expected = [
        "a/sent: SET k0 7 at 1 [1, 2] []",
        "b/received: SET k0 7 at 2 [] [1]",
        "b/received: SET k0 7 at 3 [] [2]",
        "b/syncs: syncs its disk at 4 [] []",
        "b/sent: OK (lost) at 5 [] []",
    ];
    assert_eq!(lines, expected);
}
