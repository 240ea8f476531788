//! Forms of values that do not depend on the catalogue, as types for schemars.
//!
//! No value is ever read into these types. Their comments become the descriptions in the schema.
//! The parent module adds the names of the catalogue.

#![expect(dead_code, reason = "the types are described, never built")]

use std::collections::BTreeMap;

use schemars::JsonSchema;

/// The top level, without the sections that depend on the catalogue.
#[derive(JsonSchema)]
#[schemars(rename = "scenario", deny_unknown_fields)]
pub(super) struct Scenario {
    /// The title, in one line.
    title: Words,
    /// What happens, in a paragraph.
    story: Words,
    /// What should hold.
    hypothesis: Words,
    /// The person or team responsible for the scenario.
    owner: Option<Words>,
    /// The tier of the data.
    #[schemars(range(min = 1, max = 3))]
    tier: Option<u8>,
    /// The one seed to run, even if a command requests a range of seeds.
    #[schemars(range(max = 9_007_199_254_740_991_u64))]
    seed: Option<u64>,
    /// The revision of the engine with which `seed` showed the anomaly.
    revision: Option<u32>,
    /// What `wrack keep` and `wrack shrink` know about the bug.
    regression: Option<Regression>,
    /// An OpenSLO file beside the scenario, with further objectives.
    openslo: Option<Words>,
    /// The expected result of each variant. Default: the design's first variant must be valid.
    variants: Option<BTreeMap<String, Variant>>,
}

#[derive(JsonSchema)]
#[schemars(rename = "regression", deny_unknown_fields)]
struct Regression {
    /// The guarantee that the bug violates.
    anomaly: Option<Words>,
    /// The name of the assertion that fails.
    assertion: Option<String>,
    /// How many variations showed the anomaly when the file was kept.
    failed: Option<u32>,
    /// How many were tried then.
    variations: Option<u32>,
    /// Whether variations may make short faults up to four times as long.
    stretch: Option<bool>,
    /// The number of processors with which the bug was found, unless the system file sets one.
    #[schemars(range(min = 1, max = 64))]
    processors: Option<u32>,
    /// The call sites of the failpoints.
    site: Option<Vec<CallSite>>,
    /// The number of a variation that runs in the place of the exact run.
    variation: Option<u32>,
    /// The places of the failpoints in that variation.
    points: Option<Vec<Words>>,
}

#[derive(JsonSchema)]
#[schemars(rename = "site", deny_unknown_fields)]
struct CallSite {
    /// Its failpoint when the file was kept.
    point: String,
    /// The name of the program.
    program: String,
    /// What the program does there, such as `sync` or `send`.
    action: Words,
    /// Its own functions in the stack, the innermost one first.
    functions: Vec<String>,
}

/// Text that is not empty.
#[derive(JsonSchema)]
#[schemars(rename = "words", untagged, deny_unknown_fields)]
pub(super) enum Words {
    /// Plain text.
    Plain(PlainWords),
    /// A text that never appears in a result: Wrack replaces it with a placeholder.
    Secret { secret: PlainWords },
}

/// Plain text that is not empty.
#[derive(JsonSchema)]
#[schemars(rename = "plain_words", extend("pattern" = r"\S"))]
pub(super) struct PlainWords(String);

/// The expected result of a variant.
#[derive(JsonSchema)]
#[schemars(rename = "variant", deny_unknown_fields)]
pub(super) struct Variant {
    /// `valid`, or the code of the anomaly that must be found.
    expect: Expected,
    /// The objectives that must be missed, by name or by metric.
    misses: Option<Vec<Words>>,
    /// The minimum share of seeds that must show the expected result. Default: 100%.
    share: Option<Share>,
    /// Anomalies that follow from the expected one.
    follows: Option<Vec<Follow>>,
    /// Parameters of the design that differ in this variant.
    parameters: Option<BTreeMap<String, serde_json::Value>>,
}

/// `valid`, or the code of an anomaly.
#[derive(JsonSchema)]
#[schemars(rename = "expected")]
pub(super) struct Expected(String);

/// An anomaly that follows from another.
#[derive(JsonSchema)]
#[schemars(rename = "follow", deny_unknown_fields)]
pub(super) struct Follow {
    /// Its code.
    code: Anomaly,
    /// Why it follows.
    because: Words,
}

/// The code of an anomaly, which is that of the violated guarantee.
#[derive(JsonSchema)]
#[schemars(rename = "anomaly")]
pub(super) struct Anomaly(String);

/// A number and one of `ns`, `us`, `ms`, `s`, `m`, `h`.
#[derive(JsonSchema)]
#[schemars(
    rename = "duration",
    extend("pattern" = r"^[0-9]+(\.[0-9]{1,18})?\s*(ns|us|ms|s|m|h)\s*$", "examples" = ["150ms"])
)]
pub(super) struct Duration(String);

/// A duration that may have a sign.
#[derive(JsonSchema)]
#[schemars(
    rename = "offset",
    extend("pattern" = r"^[+-]?[0-9]+(\.[0-9]{1,18})?\s*(ns|us|ms|s|m|h)\s*$", "examples" = ["-2s"])
)]
pub(super) struct Offset(String);

/// From 0% to 100%, with at most four decimals.
#[derive(JsonSchema)]
#[schemars(
    rename = "share",
    extend("pattern" = r"^\s*0*(100(\.0+)?|[0-9]{1,2}(\.[0-9]{1,4}0*)?)\s*%\s*$", "examples" = ["2%"])
)]
pub(super) struct Share(String);

/// A number per second, minute or hour.
#[derive(JsonSchema)]
#[schemars(
    rename = "rate",
    extend("pattern" = r"^\s*[0-9]+(\.[0-9]{1,6})?\s*/\s*[smh]\s*$", "examples" = ["50/s", "10/m"])
)]
pub(super) struct Rate(String);

/// The rate of all clients together.
#[derive(JsonSchema)]
#[schemars(rename = "load", untagged)]
pub(super) enum Load {
    /// A constant rate.
    Constant(Rate),
    /// The starting rate, followed by steps and ramps in order of time.
    Changing(#[schemars(length(min = 1))] Vec<LoadStage>),
}

/// An element of a changing rate.
#[derive(JsonSchema)]
#[schemars(rename = "stage", untagged, deny_unknown_fields)]
pub(super) enum LoadStage {
    /// The starting rate.
    Start(Rate),
    /// A step to another rate, or a linear ramp that takes the time `over`.
    Change { at: Duration, to: Rate, over: Option<Duration> },
}

/// The value below which this percentage of the measurements lies.
#[derive(JsonSchema)]
#[schemars(
    rename = "quantile",
    extend("pattern" = r"^p0*[0-9]{1,3}(\.[0-9]{1,4}0*)?$", "examples" = ["p99"])
)]
pub(super) struct Quantile(String);

/// A delay: constant, or drawn from a distribution.
#[derive(JsonSchema)]
#[schemars(rename = "delay", untagged, deny_unknown_fields)]
pub(super) enum Delay {
    /// Constant, or uniformly distributed between two bounds.
    Range(Range),
    /// `min` plus an exponentially distributed time with this mean.
    Exponential { exponential: Duration, min: Option<Duration> },
    /// Log-normal with this median.
    LogNormal {
        lognormal: Duration,
        #[schemars(range(min = 0.001, max = 10))]
        sigma: f64,
    },
}

/// `5ms`, or `1ms..5ms`.
#[derive(JsonSchema)]
#[schemars(
    rename = "range",
    extend(
        "pattern" = r"^\s*[0-9]+(\.[0-9]+)?\s*(ns|us|ms|s|m|h)\s*(\.\.\s*[0-9]+(\.[0-9]+)?\s*(ns|us|ms|s|m|h)\s*)?$",
        "examples" = ["5ms", "1ms..5ms"]
    )
)]
pub(super) struct Range(String);

/// How keys are chosen.
#[derive(JsonSchema)]
#[schemars(rename = "distribution", untagged, deny_unknown_fields)]
pub(super) enum Distribution {
    /// Every key with the same probability.
    Uniform(Uniform),
    /// The key of rank r with weight 1 / r^s.
    Zipf {
        #[schemars(range(min = 0.001, max = 10))]
        zipf: f64,
    },
    /// This share of the operations goes to the first key, and the rest evenly to the others.
    Hot { hot: Share },
}

#[derive(JsonSchema)]
#[schemars(rename = "uniform", rename_all = "lowercase")]
pub(super) enum Uniform {
    /// Every key with the same probability.
    Uniform,
}

/// The target of a fault.
#[derive(JsonSchema)]
#[schemars(rename = "target", untagged, deny_unknown_fields)]
pub(super) enum Target {
    /// The node or client of this name; clients are named `client-1`, `client-2` and so on.
    Name(String),
    /// All nodes and clients of these names.
    Names(#[schemars(length(min = 1))] Vec<String>),
    /// The node that has this role when the fault starts.
    Role { role: Role },
    /// One node of this role, drawn at random.
    Random { random: Role },
    /// This number of nodes, drawn at random.
    Count {
        #[schemars(range(min = 1))]
        count: u32,
    },
    /// A group.
    Some { some: Group },
    /// The node whose fact triggered the fault; only with `on`.
    Source {
        #[schemars(extend("const" = true))]
        source: bool,
    },
}

/// A role that nodes report.
#[derive(JsonSchema)]
#[schemars(rename = "role")]
pub(super) struct Role(String);

#[derive(JsonSchema)]
#[schemars(rename = "group", rename_all = "lowercase")]
pub(super) enum Group {
    /// The largest number of nodes that is less than half.
    Minority,
    /// The smallest number of nodes that is more than half.
    Majority,
    /// Every node.
    All,
    /// Every client.
    Clients,
}

/// The sides of a partition.
#[derive(JsonSchema)]
#[schemars(rename = "groups")]
pub(super) struct Groups(#[schemars(length(min = 1))] Vec<Side>);

#[derive(JsonSchema)]
#[schemars(rename = "side")]
pub(super) struct Side(#[schemars(length(min = 1))] Vec<Target>);

/// The argument of an operation.
#[derive(JsonSchema)]
#[schemars(rename = "operation_value", untagged)]
pub(super) enum OperationValue {
    Number(i64),
    Text(String),
    Truth(bool),
    List(Vec<OperationValue>),
}

/// A failpoint of the design.
#[derive(JsonSchema)]
#[schemars(rename = "failpoint")]
pub(super) struct Failpoint(String);

/// Kinds of messages: a name that all designs have, or one of this design.
#[derive(JsonSchema)]
#[schemars(rename = "messages")]
pub(super) struct Messages(String);

/// The fact that triggers a fault.
#[derive(JsonSchema)]
#[schemars(rename = "trigger", deny_unknown_fields)]
pub(super) struct Trigger {
    /// The name of the fact.
    fact: Fact,
    /// The node that reports the fact, by name or role. Default: any node.
    by: Option<Target>,
    /// Which of these facts triggers the fault. Default: 1.
    #[schemars(range(min = 1))]
    nth: Option<u32>,
    /// The delay after the fact. Default: 0s.
    after: Option<Duration>,
}

/// `role.ROLE`, a fact of the design, or one of every node.
#[derive(JsonSchema)]
#[schemars(rename = "fact")]
pub(super) struct Fact(String);
