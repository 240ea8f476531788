//! The cluster view as it appears without JavaScript. `tools/browser.py` tests its controls.

use std::path::Path;

use crate::program::{run_in, write_scenario};

/// The markup of the view in the report of a run.
fn view(folder: &Path, arguments: &[&str]) -> String {
    let ran = run_in(folder, &[&["run", "--out", "out"], arguments].concat());
    let report = ran.out.split_whitespace().find(|word| word.ends_with("report.html"));
    let page =
        std::fs::read_to_string(folder.join(report.unwrap_or_else(|| panic!("{ran}")))).unwrap();
    let figure = page.split_once("<figure class=\"cluster").unwrap().1;
    figure.split_once("<script").unwrap().0.to_owned()
}

/// The view of a Raft cluster during one fault.
fn during(nodes: usize, fault: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let sections = format!(
        "design = {{ name = 'raft', nodes = {nodes} }}
        workload = {{ name = 'register', clients = 2, rate = '40/s' }}
        phases = {{ faults = '2s', quiet = '2s' }}
        fault = [{{ at = '1s', for = '1s', {fault} }}]"
    );
    view(folder.path(), &[&write_scenario(&folder, "a.toml", &sections)])
}

fn of_command(arguments: &str) -> String {
    view(tempfile::tempdir().unwrap().path(), &Vec::from_iter(arguments.split_whitespace()))
}

fn boxes(view: &str) -> Vec<&str> {
    view.lines().filter(|line| line.starts_with("<foreignObject")).collect()
}

#[test]
#[ignore = "slow"]
fn links_have_the_shape_and_direction_of_their_fault() {
    for (fault, class, count) in [
        ("kind = 'partition', shape = 'halves'", "cut", 6),
        ("kind = 'partition', shape = 'bridge'", "cut", 4),
        ("kind = 'partition', shape = 'majorities-ring'", "cut", 5),
        ("kind = 'partition', groups = [['n1'], ['n2'], ['n3', 'n4']]", "cut", 5),
        ("kind = 'partition', target = 'n1', direction = 'out'", "cut forward", 4),
        ("kind = 'partition', target = 'n1', messages = 'requests'", "healthy", 10),
        ("kind = 'latency', delay = '20ms', target = 'n1', direction = 'in'", "slow backward", 4),
    ] {
        let view = during(5, fault);
        assert_eq!(
            view.matches(&format!("<path class=\"{class}\" data")).count(),
            count,
            "{fault}\n{view}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_node_shows_its_state_and_its_clock() {
    for (nodes, fault, words) in [
        (1, "kind = 'crash'", ">down<"),
        (3, "kind = 'pause'", ">paused<"),
        (3, "kind = 'clock-step', offset = '-2s'", ">clock −2"),
        (11, "kind = 'partition'", ">partitioned<"),
    ] {
        let view = during(nodes, &format!("{fault}, target = 'n1'"));
        assert_eq!(boxes(&view).len(), nodes);
        let target = boxes(&view).into_iter().find(|node| node.contains(">n1<")).unwrap();
        assert!(target.contains(words) && view.matches(words).count() == 1, "{view}");
    }
}

#[test]
fn a_stale_leader_holds_another_value_than_the_majority() {
    let view = of_command(
        "raft/leader-isolated --variant stale_local_read --set fault.0.times=1 --set fault.0.for=4s
        --set phases.faults=10s --set phases.quiet=2s",
    );
    let value =
        |node: &str| node.split_once(" = ").unwrap().1.split_once('<').unwrap().0.to_owned();
    let (stale, others): (Vec<&str>, Vec<&str>) =
        boxes(&view).into_iter().partition(|node| node.contains("marked"));
    assert!(stale.len() == 1 && stale[0].contains("stale leader"), "{view}");
    assert!(
        others.iter().all(|node| value(node) != value(stale[0]) && !node.contains("stale")),
        "{view}"
    );
}

#[test]
#[ignore = "slow"]
fn a_duplicate_is_counted_at_its_node_and_the_outbox_has_a_length() {
    let view = of_command("outbox/relays-scaled-out --variant unclaimed_relays");
    // Each of the four relays can have published the event.
    let is_counted = |node: &str| (2..=4).any(|count| node.contains(&format!("applied {count}×")));
    assert!(boxes(&view).iter().any(|node| node.contains("marked") && is_counted(node)), "{view}");
    assert!(view.contains(">outbox: "), "{view}");
}
