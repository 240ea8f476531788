use crate::testing::{catalogue, check, read_good, schema_accepts, whole};
use crate::{Remarks, read, schema, write};

fn action(lines: &str, expected: &str) {
    check(&format!("[design]\nname = 'raft'\n[[action]]\nat = '5s'\n{lines}"), expected);
}

#[test]
fn every_kind_of_setting_is_written_back_and_fits_the_schema() {
    let text = "[design]\nname = 'raft'\n[[capacity]]\nservice_time = '1ms'\n\
        [[action]]\nkind = 'restart'\ntarget = { role = 'leader' }\nat = '5s'\ntakes = '2s'\ndown = '3s'\n\
        [[fault]]\nkind = 'partition'\ntarget = 'n1'\nat = '1s'\n\
        [[action]]\nkind = 'set'\nat = '6s'\nclient.attempts = 1\nworkload.rate = '12.5/s'\nid = 7\n\
        [[action]]\nkind = 'set'\nat = '9s'\ndesign.heartbeat = '20ms'\nvariant = 'vote_volatile'\noptional = true\n\
        [[action]]\nkind = 'shed-load'\nshare = '30%'\non = { fact = 'crashed', after = '1s' }\nfor = '4s'\n\
        [[action]]\nkind = 'add-capacity'\nworkers = 2\nat = '7s'\njitter = '1s'\n";
    let scenario = read_good(text);
    assert_eq!(scenario.actions().count(), 5);
    assert_eq!(scenario.highest_set_rate(), Some(12_500));
    let written = write(&scenario, &catalogue(), &Remarks::default());
    assert_eq!(
        read("a.toml", &written, &catalogue()).unwrap().faults,
        scenario.faults,
        "{written}"
    );
    assert!(schema_accepts(&schema(&catalogue()).to_string(), &whole(text)));
}

#[test]
fn a_setting_that_cannot_change_is_refused_with_the_reason() {
    action(
        "kind = 'set'\ndesign.nodes = «3»",
        "`design.nodes` cannot change while the design runs: it determines which nodes exist\n`--set`",
    );
    action(
        "kind = 'set'\ndesign.check_quorum = «false»",
        "`design.check_quorum` cannot change while the design runs: `raft` does not declare that its nodes and \
         their stored data survive the change",
    );
    action(
        "kind = 'set'\nclient.key = «'none'»",
        "`key` cannot change during a run, because clients choose it when they start",
    );
    action(
        "kind = 'set'\nworkload.«clients» = 9",
        "`workload.clients` cannot change during a run\n`workload.rate`",
    );
    action(
        "kind = 'set'\nclient.«atempts» = 2",
        "unknown key `atempts` in `action.client`\ndid you mean `attempts`?",
    );
    check(
        "[design]\nname = 'cache'\nttl = '1s'\n[[action]]\nkind = «'set'»\nat = '1s'\nclient.attempts = 2",
        "`cache` does not tolerate these settings\nbeyond_model",
    );
}

#[test]
fn an_action_that_could_have_no_effect_is_refused() {
    action("kind = «'reboot'»", "unknown action `reboot`\n`restart`");
    action("kind = «'crash'»", "unknown action `crash`\nwrite it as a `[[fault]]`");
    action(
        "kind = «'roll-back'»",
        "there is nothing to roll back, because the scenario has no `deploy` fault",
    );
    action(
        "kind = «'add-capacity'»\nworkers = 1",
        "these nodes have unlimited capacity, so there is nothing to add",
    );
    action(
        "kind = «'fail-over'»",
        "`raft` cannot be failed over by hand, because it has no control `promote`",
    );
    action(
        "kind = 'set'\nclient.attempts = 2\ndown = «'2s'»",
        "`down` applies only to settings of the design and to a variant, which restart nodes",
    );
    action("kind = 'stop'\ntarget = «'client-1'»", "`target` of `stop` must name nodes");
    action(
        "kind = 'repair'\nfor = «'1s'»",
        "`for` does not apply to `repair`, which is not undone",
    );
    check(
        "[[action]]\nkind = 'repair'\nat = «'45s'»\ntakes = '5s'",
        "the action takes effect at 50s, after the fault phase\n`phases.faults`",
    );
}

#[test]
fn stopped_nodes_count_against_the_failure_model() {
    action(
        "kind = 'stop'\ntarget = «['n1', 'n2', 'n3']»",
        "`crash` on 3 of 5 nodes exceeds the failure model",
    );
    read_good(
        "[[fault]]\nkind = 'crash'\ntarget = 'n1'\nat = '1s'\n[[action]]\nkind = 'restart'\ntarget = 'n1'\nat = '2s'",
    );
}
