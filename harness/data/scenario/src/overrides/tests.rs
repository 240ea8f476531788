use wrack_history::{Setting, Target};

use super::{Axis, Override, applied, axes_in, with_overrides};
use crate::testing::{catalogue, check, example, mangled, whole};
use crate::{Diagnostics, Remarks, Scenario};

fn read(text: &str, arguments: &[&str]) -> Result<Scenario, Diagnostics> {
    let one = |argument: &&str| argument.parse::<Axis>().unwrap().values()[0].clone();
    let text = with_overrides(text, &Vec::from_iter(arguments.iter().map(one)));
    crate::read("a.toml", &text, &catalogue())
}

fn values(axis: &Axis) -> Vec<String> {
    axis.values().iter().map(Override::value).collect()
}

#[test]
fn a_setting_gives_the_same_scenario_as_an_edit() {
    let written = |it: Scenario| crate::write(&it, &catalogue(), &Remarks::default());
    for (argument, from, to) in [
        ("design.nodes=7", "nodes = 5", "nodes = 7"),
        ("fault.1.for=3s", "for = \"2s\"", "for = \"3s\""),
        ("fault.0.target={ count = 1 }", "{ role = \"leader\" }", "{ count = 1 }"),
        ("workload.mix.read=9", "read = 2", "read = 9"),
        ("workload.final_reads=false", "keys = 5", "keys = 5\nfinal_reads = false"),
        ("network.client_latency.sigma=0.25", "sigma = 0.5", "sigma = 0.25"),
        ("phases.stays_down=['n4', 'n5']", "[\"n5\"]", "['n4', 'n5']"),
    ] {
        let edited = read(&example().replacen(from, to, 1), &[]).unwrap();
        assert_eq!(written(read(example(), &[argument]).unwrap()), written(edited), "{argument}");
    }
}

#[test]
fn a_parameter_also_replaces_those_of_variants_and_of_the_swarm() {
    let text = format!("{}[swarm]\nparameters = {{ heartbeat = ['9ms'] }}", example());
    let scenario = read(&text, &["design.heartbeat=70ms"]).unwrap();
    assert_eq!(scenario.parameters.duration("heartbeat"), Some(70_000_000));
    assert!(scenario.variants[1].parameters.0.is_empty());
    assert!(scenario.swarm.unwrap().parameters.is_empty());
}

#[test]
fn a_wrong_setting_is_located_in_its_argument() {
    for (argument, place, help) in [
        ("design.hartbeat=1s", ":1:8", "did you mean `heartbeat`?"),
        ("fault.for=1s", ":1:7", "did you mean `fault.0.for`?"),
        ("fault.2.for=1s", ":1:7", "the file has 2, counted from 0"),
        ("tier.high=1", ":1:6", "found a table"),
        ("variant=referense", ":1:11", "did you mean `reference`?"),
        ("alternative=other", ":1:15", "there is only `base`"),
    ] {
        let said = read(example(), &[argument]).unwrap_err().to_string();
        assert!(said.contains(&format!("a.toml (--set){place}")) && said.contains(help), "{said}");
    }
}

const ALTERNATIVES: &str = r#"
[alternatives.small]
variant = "stale_local_read"
client = { attempts = 2 }
"workload.keys" = 3
fault.0.target = "n2"
[alternatives.small.design]
name = "raft"
nodes = 7
[compare]
client.timeout = ["1s", "200ms"]
"#;

#[test]
fn an_alternative_changes_what_it_names_and_a_setting_comes_after_it() {
    let text = format!("{}{ALTERNATIVES}", example());
    let scenario = read(&text, &["workload.keys=4", "alternative=small"]).unwrap();
    assert_eq!((scenario.nodes.len(), scenario.workload.keys), (7, 4));
    assert_eq!(scenario.client.budget_per_million, Some(100_000));
    assert_eq!(scenario.chosen_variant.as_deref(), Some("stale_local_read"));
    let target = &scenario.faults[0].fault.settings.0["target"];
    assert_eq!(*target, Setting::Target(Target::Node("n2".into())));
    let axes = Vec::from_iter(axes_in(&text).iter().map(values));
    assert_eq!(axes, [["base", "small"], ["200ms", "1s"]]);
    mangled(ALTERNATIVES, 500).for_each(|end| drop(read(&format!("{}{end}", example()), &[])));
}

#[test]
fn mistakes_in_what_is_compared_are_reported_with_the_file() {
    check("[alternatives.a]\nclient.«atempts» = 2", "unknown key `atempts` in `client`");
    check("[compare]\nclient.attempts = «2»", "`client.attempts` has no list of values to compare");
    let text = whole("[compare]\nclient.timeout = ['1s', 'long']");
    let said = read(&text, &["client.timeout=long"]).unwrap_err().to_string();
    assert!(said.contains("a.toml:5:25"), "{said}");
}

#[test]
fn every_text_is_read_back_from_its_argument() {
    let letters = ["a", "1", ",", "\"", "'", "{", "]", " ", "\n", "\\", "=", "#", "é", ""];
    let pairs = Vec::from_iter(letters.iter().flat_map(|a| letters.map(|b| format!("{a}{b}"))));
    for text in pairs.iter().flat_map(|pair| letters.map(|last| format!("{pair}{last}"))) {
        let setting = [Override { path: vec!["owner".into()], value: text.as_str().into() }];
        assert_eq!(setting[0].to_string().parse::<Axis>().unwrap().values(), setting);
        assert_eq!(applied(&with_overrides("", &setting)).unwrap()["owner"], setting[0].value);
    }
}

#[test]
fn quantities_are_sorted_and_other_values_keep_their_order() {
    let axis = |argument: &str| argument.parse::<Axis>().unwrap();
    assert_eq!(values(&axis("a=1/s,10/m")), ["10/m", "1/s"]);
    assert_eq!(values(&axis("a=z,[1, 2],'b,c'")), ["z", "[1, 2]", "\"b,c\""]);
    assert!(axis("a=1s,2s,1000ms").repeated().is_some() && axis("a=b,c").repeated().is_none());
    for wrong in ["a", "a=", "a=1,", "a[0]=1", "=1", "a={role=leader}"] {
        assert!(wrong.parse::<Axis>().is_err(), "{wrong}");
    }
}

#[test]
fn a_variable_is_a_text_and_is_added_to_those_of_a_file() {
    let axis: Axis = "system.environment.SIZE=5".parse().unwrap();
    let file = applied(&with_overrides("system.environment = '.env'", axis.values())).unwrap();
    assert_eq!(file["system"]["environment"].to_string(), r#"[".env", { SIZE = "5" }]"#);
}
