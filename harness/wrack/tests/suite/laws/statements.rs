//! Every statement of a cause is true of its run. The check reads the complete trace, and uses none of the code that finds causes.

use std::collections::BTreeSet;

use wrack_history::picture::{Anchor, AnchorKind, Cause};
use wrack_history::trace::MessageContent;
use wrack_history::waterfall::{Span, Subject, WaitKind, Waterfall};
use wrack_history::{Anomaly, NodeIndex, Run, Trace, TraceEvent, TraceKind};
use wrack_runner::{Case, Catalogue, Purpose};
use wrack_scenario::Expectation;
use wrack_sim::TraceLevel;
use wrack_sim::chance::{self, Stream};

use super::generated_architecture::Generated;
use super::{Coverage, check_law, check_partial_law};

/// A run with its causes, and all that happened in it.
struct Witness {
    run: Run,
    trace: Trace,
}

impl Witness {
    /// `None` if the run has nothing to explain.
    fn of(case: Case<'_>, seed: u64) -> Option<Self> {
        let mut run = case.run(seed);
        if run.anomalies().next().is_none() && run.slos.iter().all(|slo| slo.met != Some(false)) {
            return None;
        }
        run.picture = wrack_explain::picture::draw(case, &run);
        let (traced, _) = case.execute(seed, Purpose::Trace(TraceLevel::Texts));
        Some(Self { run, trace: traced.trace? })
    }

    fn of_text(text: &str, seed: u64) -> Option<Self> {
        let catalogue = Catalogue::builtin();
        let scenario = &wrack_scenario::read("case.toml", text, &catalogue.names()).unwrap();
        Self::of(
            Case { scenario, design: catalogue.of(scenario), variant: &scenario.variants[0] },
            seed,
        )
    }

    fn check(&self) -> Result<(), String> {
        let mut all = Vec::new();
        let mut seen = BTreeSet::new();
        for anomaly in self.run.anomalies() {
            // A cause tells the first of its anomalies.
            let cause = wrack_plain_text::cause::of(&self.run, anomaly);
            if let Some(cause) = cause.filter(|cause| seen.insert(&cause.anomalies)) {
                let told = self.run.anomalies().nth(cause.anomalies[0] as usize).unwrap_or(anomaly);
                all.extend(self.false_in_cause(told, cause));
            }
        }
        for waterfall in
            self.run.picture.objectives.iter().filter_map(|chart| chart.waterfall.as_ref())
        {
            let spans = waterfall.spans.iter();
            all.extend(spans.filter_map(|span| {
                Some(format!("{}: {span:?}", self.false_in_span(waterfall, span)?))
            }));
        }
        if all.is_empty() { Ok(()) } else { Err(all.join("\n")) }
    }

    fn false_in_cause(&self, anomaly: &Anomaly, cause: &Cause) -> Vec<String> {
        let mut all = Vec::new();
        let seen_ns = seen_ns(anomaly);
        for number in &cause.faults {
            if self.run.faults[*number as usize - 1].injected_ns.is_none_or(|ns| ns > seen_ns) {
                all.push(format!("F{number} did not precede the anomaly"));
            }
        }
        for step in &cause.account.steps {
            let lies = step
                .anchors
                .iter()
                .filter_map(|anchor| self.false_in_anchor(anomaly, &step.text, anchor));
            all.extend(lies.map(|lie| format!("{lie}: {}", step.text)));
        }
        all
    }

    fn false_in_anchor(
        &self,
        anomaly: &Anomaly,
        words: &str,
        anchor: &Anchor,
    ) -> Option<&'static str> {
        let mut sent = self.trace.with_contents().filter(|(event, _)| {
            (event.kind, event.node, event.ns) == (TraceKind::Send, anchor.node, anchor.ns)
        });
        match anchor.kind {
            AnchorKind::Mistake if seen_ns(anomaly) < anchor.ns => {
                Some("the blamed step follows the anomaly")
            }
            AnchorKind::Message { to, arrived_ns } => {
                let mut sent = sent.map(|(event, _)| event).filter(|event| event.peer == to);
                let is_true = sent.any(|send| {
                    arrived_ns.is_none_or(|ns| self.deliveries(send).any(|at| at == ns))
                });
                (!is_true).then_some("no such message was sent and delivered")
            }
            AnchorKind::Answer { .. } if words.contains(" acknowledged ") => {
                let is_true = sent.any(|(_, content)| {
                    !matches!(
                        content.message(),
                        Some(MessageContent::Response { is_ok: false, .. })
                    )
                });
                (!is_true).then_some("the node sent no successful reply then")
            }
            _ => None,
        }
    }

    fn false_in_span(&self, waterfall: &Waterfall, span: &Span) -> Option<&'static str> {
        let (node, peer) = (span.wait.node, span.wait.peer);
        if span.from_ns < waterfall.from_ns || waterfall.to_ns < span.to_ns {
            return Some("it lies outside its request");
        }
        match span.wait.kind {
            WaitKind::Network if span.count == 1 => {
                let sends = self.trace.events.iter().filter(|event| {
                    (event.kind, event.node, event.peer) == (TraceKind::Send, node, peer)
                });
                let mut sends = sends.filter(|send| send.ns <= span.from_ns);
                let is_in_flight = sends
                    .any(|send| self.deliveries(send).next().is_none_or(|ns| ns >= span.to_ns));
                (!is_in_flight).then_some("no message was on that link for so long")
            }
            WaitKind::Held | WaitKind::Queue | WaitKind::Work
                if self.run.service_map.is_some() && 10 * span.spent_ns > waterfall.length_ns() =>
            {
                (!self.can_hold(waterfall, span, node)).then_some("it was not at that node")
            }
            _ => None,
        }
    }

    /// Whether the request or change had reached a node. A change is not inside a service that has only sent it on.
    fn can_hold(&self, waterfall: &Waterfall, span: &Span, node: NodeIndex) -> bool {
        let map = self.run.service_map.as_ref().unwrap();
        let Some(part) = map.part_of(node) else { return true };
        if waterfall.subject == Subject::Change {
            return !map.parts[part].summary.is_public;
        }
        let mut deliveries = self
            .trace
            .events
            .iter()
            .filter(|event| (event.kind, event.node) == (TraceKind::Deliver, node));
        deliveries.any(|event| (waterfall.from_ns..=span.to_ns).contains(&event.ns))
    }

    fn deliveries(&self, send: &TraceEvent) -> impl Iterator<Item = u64> {
        let later =
            &self.trace.events[self.trace.events.partition_point(|event| event.ns < send.ns)..];
        later
            .iter()
            .filter(|event| event.kind == TraceKind::Deliver && event.detail == send.detail)
            .map(|event| event.ns)
    }
}

/// The latest time at which a blamed step can have happened. Some anomalies are dated by their start, such as a write that was
/// lost later or a period without recovery, so their time sets no limit.
fn seen_ns(anomaly: &Anomaly) -> u64 {
    let is_dated_by_its_start =
        ["DRIFT", "LOST", "MISS", "ORPH", "RETRY", "SAGA"].contains(&anomaly.code.as_str());
    anomaly.at_ns.filter(|_| !is_dated_by_its_start).unwrap_or(u64::MAX)
}

#[test]
#[ignore = "slow"]
fn the_cause_of_an_anomaly_in_an_architecture_says_nothing_false() {
    check_law(0..13, |number, _| {
        Witness::of_text(&super::causes::with_weakness(number), number)
            .ok_or("the weakness had no effect")?
            .check()
    });
}

#[test]
#[ignore = "slow"]
fn the_cause_of_a_missed_slo_says_nothing_false() {
    check_partial_law(0..12, |number, _| {
        let case = Generated::new(number);
        let stream = &mut Stream::new(number, chance::Purpose::Swarm, 141, 0);
        let kinds = [
            "kind = 'pause'",
            "kind = 'latency'\ndelay = '150ms'",
            "kind = 'slow-worker'\ndelay = '300ms'",
        ];
        let mut more = format!(
            "[phases]\nfaults = '6s'\nquiet = '6s'\nbeyond_model = true\n\
             [[fault]]\n{}\ntarget = '{}'\nat = '2s'\nfor = '3s'\n\
             [[slo]]\nmetric = 'latency'\nquantile = 'p90'\nat_most = '100ms'\n",
            stream.pick(&kinds).unwrap(),
            stream.pick(&case.path).unwrap()
        );
        if case.has("db", "lag") {
            more += "[[slo]]\nmetric = 'replica-lag'\nquantile = 'p50'\nat_most = '10ms'\n";
        }
        let Some(witness) = Witness::of_text(&case.text(4, &more), number) else {
            return Ok(Coverage::Skipped);
        };
        witness.check().map(|()| Coverage::Tested)
    });
}

/// Each broken variant of a scenario in these folders, with seed 0.
fn check_variants(is_chosen: impl Fn(&str) -> bool) {
    let catalogue = Catalogue::builtin();
    let root = crate::program::root().join("scenarios");
    let mut lies = Vec::new();
    let mut checked = 0;
    for path in wrack_scenario::folder::list(&root).unwrap().files {
        let name = path.strip_prefix(&root).unwrap().display().to_string();
        let text = std::fs::read_to_string(&path).unwrap();
        let read =
            is_chosen(&name).then(|| wrack_scenario::read(&name, &text, &catalogue.names()).ok());
        let Some(scenario) = &read.flatten() else { continue };
        for variant in
            scenario.variants.iter().filter(|variant: &&Expectation| variant.anomaly.is_some())
        {
            let Some(witness) =
                Witness::of(Case { scenario, design: catalogue.of(scenario), variant }, 0)
            else {
                continue;
            };
            lies.extend(
                witness.check().err().map(|why| format!("{name} {}: {why}", variant.variant)),
            );
            checked += 1;
        }
    }
    println!("{checked} variants were checked");
    assert!(checked > 0 && lies.is_empty(), "{}", lies.join("\n"));
}

#[test]
#[ignore = "slow"]
fn the_causes_of_the_single_writer_say_nothing_false() {
    check_variants(|name| name.starts_with("single-writer"));
}

#[test]
#[ignore = "slow"]
fn tier_all_the_causes_of_all_variants_say_nothing_false() {
    check_variants(|_| true);
}
