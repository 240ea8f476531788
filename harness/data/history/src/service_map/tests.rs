use super::*;
use crate::Run;
use crate::call_graph::{CallGraph, CallLog, CallSample, PartType};
use crate::duration::{MILLISECOND as MS, SECOND};

/// A run whose load lasts this long, and whose one part calls itself in each of these ways.
fn measure(end_ns: u64, logs: Vec<Vec<CallSample>>) -> ServiceMap {
    let mut run = Run::default();
    run.phases.quiet_end_ns = end_ns;
    run.phases.end_ns = end_ns + SECOND;
    let part =
        PartSummary { name: "api".into(), kind: PartType::Service, nodes: 0..1, is_public: true };
    let log = |samples| CallLog { from: 0, to: 0, samples, abandoned_ns: Vec::new() };
    let graph = CallGraph {
        parts: vec![part],
        calls: logs.into_iter().map(log).collect(),
        ..CallGraph::default()
    };
    ServiceMap::measure(&run, &graph, |_, _| false)
}

fn sample(start_ms: u64, length_ms: u64, error: Option<CallError>) -> CallSample {
    let end_ns = (start_ms + length_ms) * MS;
    CallSample {
        origin: 0,
        start_ns: start_ms * MS,
        end_ns,
        attempts: 1,
        link: None,
        endpoint: None,
        error,
    }
}

#[test]
fn calls_count_in_the_interval_in_which_they_start() {
    // 200 calls a second take 1 to 100 ms, but ten times as long in the third interval. The load ends after 2.25 s.
    let length_ms = |index: u64| (index % 100 + 1) * if index / 100 == 2 { 10 } else { 1 };
    let samples = (0..500).map(|index| sample(index * 5, length_ms(index), None));
    let map = measure(2_250 * MS, vec![samples.collect()]);
    let call = &map.calls[1];
    assert_eq!(call.total.calls, 450);
    for (stats, (_, length_ns)) in call.intervals.iter().zip(map.intervals()) {
        assert_eq!(stats.rate(length_ns).round() as u64, 200);
    }
    assert_eq!(call.usual_p99_ns, Some(99 * MS));
    assert_eq!(call.intervals[2].p50_p99_ns, Some([500 * MS, 990 * MS]));
    // The calls of 300 to 1,000 ms exceed 3 x 99 ms.
    assert_eq!(call.intervals[2].slow, 71);
    assert_eq!(call.intervals[1].health(), CallHealth::Healthy);
    assert_eq!(call.intervals[2].health(), CallHealth::Slow);
    assert_eq!(map.worst_first(), [1, 0]);
}

#[test]
fn quick_errors_do_not_make_a_call_look_fast() {
    let refused = CallSample { attempts: 0, ..sample(0, 0, Some(CallError::Limit)) };
    let timed_out = CallSample { attempts: 3, ..sample(0, 60, Some(CallError::Timeout)) };
    let map = measure(SECOND, vec![vec![refused, refused, timed_out, sample(0, 20, None)]]);
    let expected = CallStats {
        calls: 4,
        abandoned: 0,
        attempts: 4,
        failed: 3,
        slow: 0,
        main_error: Some(CallError::Limit),
        p50_p99_ns: Some([20 * MS, 60 * MS]),
    };
    assert_eq!(map.calls[1].total, expected);
    assert_eq!(expected.health(), CallHealth::Failing);
}

#[test]
fn many_calls_get_longer_intervals() {
    assert_eq!(measure(60 * SECOND, Vec::new()).interval_ns, 500 * MS);
    assert_eq!(measure(60 * SECOND, vec![Vec::new(); 299]).interval_ns, 2 * SECOND);
    assert_eq!(measure(3_600 * SECOND, Vec::new()).interval_ns, 50 * SECOND);
    assert!(measure(0, Vec::new()).is_consistent());
}
