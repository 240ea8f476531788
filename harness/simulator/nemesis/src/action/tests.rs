use wrack_history::Setting;

use crate::testbed::{Claim, MS, Scheduled, Testbed, fault, run};

fn action(name: &str) -> Scheduled {
    fault(&format!("operator-{name}")).id(9)
}

fn part(name: &str) -> Setting {
    Setting::Choice(name.into())
}

#[test]
fn a_restart_takes_effect_after_its_delay_and_ends_by_itself() {
    let restart = action("restart").on("n2").at(100);
    let restart = restart.with("takes", Setting::Duration(50 * MS));
    let result = run(&[restart.with("down", Setting::Duration(30 * MS))]);
    assert_eq!(result.times_of("crashed"), [150]);
    assert_eq!(result.times_of("booted")[7..], [180]);
    assert_eq!(result.faults[0].delay_ns, 50 * MS);
}

#[test]
fn a_restart_revives_a_killed_process_but_not_a_dead_host() {
    let restart = || action("restart").on("n2").at(200).with("down", Setting::Duration(10 * MS));
    let crash = || fault("crash").on("n2").at(100).lasts(400);
    let host = run(&[crash(), restart()]);
    assert_eq!(host.times_of("booted")[7..], [500]);
    let process = run(&[crash().with("kills", part("process")), restart()]);
    assert_eq!(process.times_of("booted")[7..], [210]);
}

#[test]
fn a_repair_ends_only_the_faults_of_its_part_at_its_node() {
    let partition = || fault("partition").on("n2").at(100).lasts(400);
    let healed_ms = |repair: Scheduled| {
        run(&[partition(), repair.at(200)]).faults[0].healed_ns.map(|ns| ns / MS)
    };
    assert_eq!(healed_ms(action("repair")), Some(200));
    assert_eq!(healed_ms(action("repair").on("n2").with("part", part("network"))), Some(200));
    assert_eq!(healed_ms(action("repair").on("n3").with("part", part("network"))), Some(500));
    assert_eq!(healed_ms(action("repair").on("n2").with("part", part("disk"))), Some(500));
}

#[test]
fn hosts_that_crashed_together_are_repaired_one_by_one() {
    let both = wrack_history::Target::Nodes(vec!["n2".into(), "n3".into()]);
    let result = run(&[
        fault("crash").target(both).at(100).lasts(400),
        action("repair").on("n3").at(200),
        action("repair").id(10).on("n2").at(300),
    ]);
    assert_eq!(result.times_of("booted")[7..], [200, 300]);
    assert_eq!(result.faults[0].healed_ns, Some(300 * MS));
}

#[test]
fn a_rollback_halts_a_deploy_and_also_undoes_a_finished_one() {
    let deploy = || fault("deploy").with("down", Setting::Duration(0));
    let halted = run(&[deploy().at(100).lasts(800), action("roll-back").at(350)]);
    assert_eq!(halted.times_of("deploy"), [100, 300]);
    assert_eq!(halted.faults[1].nodes, ["n1", "n2"]);
    let finished = run(&[deploy().at(100).lasts(100), action("roll-back").at(350)]);
    assert_eq!(finished.faults[1].nodes.len(), 5);
}

#[test]
fn a_rolling_restart_has_one_node_down_at_a_time() {
    let set = action("set").at(100).with("variant", part("reference"));
    let set = set.with("down", Setting::Duration(50 * MS)).with("gap", Setting::Duration(20 * MS));
    let result = run(&[set]);
    assert_eq!(result.times_of("crashed"), [100, 170, 240, 310, 380]);
    assert_eq!(result.times_of("booted")[7..], [150, 220, 290, 360, 430]);
}

#[test]
fn a_failover_waits_for_a_standby() {
    let testbed = Testbed::claiming(&[
        Claim { at_ms: 50, node: 0, role: "leader", epoch: 1 },
        Claim { at_ms: 250, node: 3, role: "follower", epoch: 1 },
    ]);
    let result = testbed.run(&[action("fail-over").at(200)]);
    assert_eq!(result.faults[0].nodes, ["n4"]);
    assert_eq!(result.times_of("promote"), [250; 5]);
}
