/// A catalogue for the tests, with a few entries of every kind; independent of the real one.
use wrack_history::SmolStr;
use wrack_history::catalogue::{
    Catalogue, Contradiction, DefaultSetting, DesignInfo, EngineInfo, Extent, FaultInfo,
    GuaranteeInfo, Lasting, MetricInfo, NamedDoc, Needs, ParameterInfo, ParameterKind, Tolerance,
    VariantInfo, WorkloadInfo,
};
use wrack_history::setting::Settings;

const SHARE: ParameterKind = ParameterKind::PerMillion;

/// Everything that the tests may name.
pub(crate) fn catalogue() -> Catalogue {
    Catalogue {
        guarantee_names: Vec::new(),
        designs: vec![&CACHE, &LEDGER, &RAFT],
        workloads: WORKLOADS.iter().collect(),
        faults: FAULTS.iter().collect(),
        guarantees: GUARANTEES.iter().collect(),
        models: Vec::new(),
        engine: None,
        services: vec![("raft-tikv", &ELSEWHERE)],
        metrics: METRICS.iter().collect(),
        anomalies: &[],
    }
}

static ELSEWHERE: EngineInfo = EngineInfo::missing("another program has it");

static RAFT: DesignInfo = DesignInfo {
    name: "raft",
    codes: &["P19"],
    title: "Raft",
    doc: "",
    variants: &[
        VariantInfo { name: "reference", doc: "", broken: false },
        VariantInfo::broken("stale_local_read", ""),
        VariantInfo::broken("vote_volatile", ""),
    ],
    roles: &["leader", "follower", "candidate"],
    failpoints: &[NamedDoc { name: "raft.vote_sent", doc: "" }],
    messages: &[NamedDoc { name: "append", doc: "" }],
    facts: &[NamedDoc { name: "raft.snapshot", doc: "" }, NamedDoc { name: "voted", doc: "" }],
    situations: &[NamedDoc { name: "a lease runs out", doc: "" }],
    functions: &["read", "write", "cas"],
    parameters: &[
        ParameterInfo::integer("nodes", (1, 25), 5, "The number of nodes."),
        ParameterInfo::duration("heartbeat", 50_000_000, "The interval of heartbeats."),
        ParameterInfo::flag(
            "check_quorum",
            true,
            "Whether a leader without responses from a majority steps down.",
        ),
        ParameterInfo::optional("lease", ParameterKind::Duration, "The duration of a lease."),
    ],
    guarantees: &["LIN", "RAFT"],
    tolerates: &[
        Tolerance { fault: "clock_drift", nodes: Extent::Any },
        Tolerance { fault: "clock_step", nodes: Extent::AtMost(1) },
        Tolerance { fault: "crash", nodes: Extent::Minority },
        Tolerance { fault: "crash_at_failpoint", nodes: Extent::Minority },
        Tolerance { fault: "latency", nodes: Extent::Any },
        Tolerance { fault: "loss", nodes: Extent::Any },
        Tolerance { fault: "partition", nodes: Extent::Any },
        Tolerance { fault: "not clock_drift and design.check_quorum=false", nodes: Extent::Any },
    ],
    nodes: |settings: &Settings| {
        let count = settings.integer("nodes").expect("it has a default");
        (1..=count).map(|n| SmolStr::from(format!("n{n}"))).collect()
    },
    ..DesignInfo::BLANK
};

static CACHE: DesignInfo = DesignInfo {
    name: "cache",
    codes: &["P06"],
    title: "Cache-aside",
    doc: "",
    variants: &[VariantInfo { name: "reference", doc: "", broken: false }],
    functions: &["read", "write"],
    parameters: &[ParameterInfo::required("ttl", ParameterKind::Duration, "Time to live.")],
    guarantees: &["STALE"],
    tolerates: &Tolerance::any(["not client.attempts>1"]),
    nodes: |_| vec!["cache".into(), "store".into()],
    ..DesignInfo::BLANK
};

static LEDGER: DesignInfo = DesignInfo {
    name: "ledger",
    functions: &["read", "transfer", "txn"],
    parameters: &[],
    tolerates: &Tolerance::any([
        "not client.key=none and client.attempts>1",
        "not client.key=none and duplicate.messages=requests",
    ]),
    nodes: |_| vec!["ledger".into()],
    ..CACHE
};

const fn workload(
    name: &'static str,
    model: &'static str,
    functions: &'static [&'static str],
) -> WorkloadInfo {
    WorkloadInfo { name, doc: "", functions, model, parameters: &[] }
}

static WORKLOADS: &[WorkloadInfo] = &[
    workload("counter", "counter", &["increment", "read"]),
    workload("queue", "queue", &["enqueue", "dequeue"]),
    workload("register", "cas-register", &["read", "write", "cas"]),
    workload("transactions", "rw-register", &["txn"]),
    workload("transfers", "bank", &["transfer", "read"]),
];

const MESSAGES: ParameterInfo =
    ParameterInfo::required("messages", ParameterKind::Messages, "Which messages.");
const TARGET: ParameterInfo =
    ParameterInfo::required("target", ParameterKind::Target, "The target.");

const fn fault(
    name: &'static str,
    lasts: Lasting,
    parameters: &'static [ParameterInfo],
) -> FaultInfo {
    FaultInfo { name, code: "X", doc: "", parameters, effect: "", lasts, needs: Needs::Nothing }
}

const PARTITION: FaultInfo = fault(
    "partition",
    Lasting::For,
    &[
        ParameterInfo::choice(
            "shape",
            &["isolate", "groups", "halves"],
            "isolate",
            "The shape of the partition.",
        )
        .contradicted_by(|settings| {
            let reason = "only `shape = \"groups\"` has `groups`";
            let is_ignored = settings.choice("shape").as_deref() != Some("groups")
                && settings.0.contains_key("groups");
            is_ignored.then_some(Contradiction { parameter: "groups", reason })
        }),
        ParameterInfo::optional("target", ParameterKind::Target, "The node to isolate."),
        ParameterInfo::optional("groups", ParameterKind::Groups, "The sides."),
        ParameterInfo::integer(
            "clients_with_target",
            (0, 100),
            0,
            "How many clients are cut off with it.",
        ),
    ],
);
const CLOCK_STEP: FaultInfo = fault(
    "clock_step",
    Lasting::Instant,
    &[TARGET, ParameterInfo::required("offset", ParameterKind::Offset, "By how much.")],
);
const CLOCK_DRIFT: FaultInfo = fault(
    "clock_drift",
    Lasting::For,
    &[
        TARGET,
        ParameterInfo::required(
            "ppm",
            ParameterKind::Integer { min: -100_000, max: 100_000 },
            "How fast.",
        ),
    ],
);
const CRASH_AT_FAILPOINT: FaultInfo = fault(
    "crash_at_failpoint",
    Lasting::For,
    &[TARGET, ParameterInfo::required("failpoint", ParameterKind::Failpoint, "Where.")],
);
const LATENCY: FaultInfo = fault(
    "latency",
    Lasting::For,
    &[
        ParameterInfo::new("from", ParameterKind::Target, DefaultSetting::All, "The sender."),
        ParameterInfo::new("to", ParameterKind::Target, DefaultSetting::All, "The receiver."),
        ParameterInfo::required("delay", ParameterKind::Delay, "How late."),
        ParameterInfo::new("share", SHARE, DefaultSetting::PerMillion(1_000_000), "How many."),
    ],
);

static FAULTS: &[FaultInfo] = &[
    CLOCK_DRIFT,
    CLOCK_STEP,
    fault("crash", Lasting::For, &[TARGET]),
    CRASH_AT_FAILPOINT,
    fault("disk_loss", Lasting::Instant, &[TARGET]),
    fault("duplicate", Lasting::For, &[MESSAGES]),
    FaultInfo { needs: Needs::Control("evict"), ..fault("eviction", Lasting::For, &[]) },
    LATENCY,
    fault("loss", Lasting::For, &[MESSAGES]),
    FaultInfo {
        needs: Needs::Messages("invalidation"),
        ..fault("lost_invalidation", Lasting::For, &[])
    },
    PARTITION,
];

const fn guarantee(code: &'static str, parameters: &'static [ParameterInfo]) -> GuaranteeInfo {
    GuaranteeInfo { code, name: "", doc: "", parameters }
}

static GUARANTEES: &[GuaranteeInfo] = &[
    guarantee("LIN", &[]),
    guarantee("LIVE", &[ParameterInfo::required("within", ParameterKind::Duration, "How soon.")]),
    guarantee("LOST", &[]),
    guarantee("RAFT", &[]),
    guarantee(
        "STALE",
        &[ParameterInfo::required("bound", ParameterKind::Duration, "How stale at most.")],
    ),
];

const fn metric(name: &'static str, higher_is_better: bool, kind: ParameterKind) -> MetricInfo {
    MetricInfo { name, doc: "", higher_is_better, kind }
}

static METRICS: &[MetricInfo] = &[
    metric("reconciliation", true, SHARE),
    metric("duplicate-effects", false, SHARE),
    metric("siblings", false, ParameterKind::Integer { min: 0, max: i64::MAX }),
    metric("availability", true, SHARE),
    metric("latency", false, ParameterKind::Duration),
    metric("leaderless", false, ParameterKind::Duration),
];
