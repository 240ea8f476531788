//! A user's design that states an invariant across nodes, and reports its queue.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use wrack::kit::{DONE, MILLISECOND, Node, calls, design, join};
use wrack::{Reply, Tag, Value, Verdict};
use wrack_history::Run;

use crate::program::write_scenario;

const WORK_NS: u64 = 40 * MILLISECOND;

design! {
    /// Workers take jobs from a scheduler, which hands a job out again if it is not done in time.
    pub struct Jobs = DesignInfo {
        name: "jobs",
        functions: &["add", "read"],
        guarantees: &["liveness"],
        ..DesignInfo::BLANK
    };
    nodes { SCHEDULER = "scheduler" => scheduler, ONE = "one" => worker, OTHER = "other" => worker }
    clients = SCHEDULER;
}

calls! {
    /// Does a job.
    Work { job: Tag } -> ();
}

async fn scheduler(node: &Node, _: Rules) {
    let waiting = RefCell::new(VecDeque::new());
    let turn = Cell::new(0);
    let serving = node.serve(async |request| {
        if request.function == "read" {
            return Some(Reply::Ok(Value::list([])));
        }
        node.queued("jobs", request.tag);
        waiting.borrow_mut().push_back(request.tag);
        Some(DONE)
    });
    let dispatching = node.every(MILLISECOND, async || {
        let job = waiting.borrow_mut().pop_front()?;
        while node.call([ONE, OTHER][turn.replace(1 - turn.get())], Work { job }).await.is_none() {}
        Some(())
    });
    join!(serving, dispatching);
}

async fn worker(node: &Node, _: Rules) {
    node.on(async |Work { job }, _| {
        let name = format!("job {}", job.operation());
        node.claim(&name);
        node.sleep(WORK_NS).await;
        node.unclaim(&name);
        node.dequeued("jobs", job);
        Some(())
    })
    .await;
}

fn run(rate: u32, fault: &str) -> Run {
    let folder = tempfile::tempdir().unwrap();
    let sections = format!(
        "design.name = 'jobs'
        workload = {{ name = 'append-set', rate = '{rate}/s', arrivals = 'even', clients = 1, mix = {{ add = 1 }} }}
        phases = {{ faults = '5s', quiet = '5s', beyond_model = true }}
        slo = [{{ metric = 'event-lag', quantile = 'p50', at_most = '100ms' }}, {{ metric = 'backlog', at_most = 0 }}]
        {fault}"
    );
    let path = write_scenario(&folder, "jobs.toml", &sections);
    wrack::scenario(&path).design::<Jobs>().runs().remove(0)
}

#[test]
#[ignore = "slow"]
fn a_paused_worker_still_holds_its_job_and_a_crashed_one_does_not() {
    let with = |kind| {
        let fault = format!(
            "fault = [{{ kind = '{kind}', target = 'one', at = '1s', for = '500ms', every = '710ms', times = 5 }}]"
        );
        run(30, &fault)
    };
    let paused = with("pause");
    assert_eq!(paused.verdict, Verdict::Invalid);
    let explanation = paused.anomalies().next().unwrap().to_string();
    assert!(explanation.starts_with("Two holders: other claimed job"), "{explanation}");
    assert!(with("crash").anomalies().all(|anomaly| anomaly.code != "ASSERT"));
}

#[test]
#[ignore = "slow"]
fn a_reported_queue_meets_its_slos_only_below_the_capacity_of_its_workers() {
    let met = |rate| Vec::from_iter(run(rate, "").slos.iter().map(|slo| slo.met));
    assert_eq!(met(10), [Some(true); 2]);
    assert_eq!(met(40), [Some(false); 2]);
}
