//! What the SLOs of a scenario mean for its variants and guarantees.
//!
//! SLOs decide the result of every variant that the scenario is about, whether or not it expects an anomaly.
//! [`SloExemption`] lists the exceptions.

use wrack_guarantees::profile;
use wrack_history::catalogue::DesignInfo;
use wrack_history::slo_terms::{LOST, LossRemedy, SloExemption, SloTarget, SloTerms};
use wrack_history::{MetricId, ScenarioKind};

use super::{Bound, Objective};
use crate::scenario::{Expectation, Scenario};

/// Metrics that count the violations of a guarantee.
const COUNTED: [(MetricId, &str); 4] = [
    (MetricId::LostWrites, LOST),
    (MetricId::DuplicateEffects, "DUP"),
    (MetricId::Orphans, "ORPH"),
    (MetricId::UnauthorisedAccess, "AUTHZ"),
];
/// Metrics that can only be measured if the scenario lists a guarantee.
const MEASURED_BY: [(MetricId, &str); 2] =
    [(MetricId::LostWrites, LOST), (MetricId::Staleness, "STALE")];
/// Metrics for the time until requests succeed again. A limit on lag, such as `drain-time`, does not excuse failed requests.
const RECOVERY_TIMES: [MetricId; 2] = [MetricId::FailoverTime, MetricId::Recovery];

impl Objective {
    fn allows_none(&self) -> bool {
        matches!(self.bound, Bound::AtMostCount(0) | Bound::AtMostShare(0))
    }
}

impl Expectation {
    fn expects_outage(&self) -> bool {
        self.anomaly.as_ref().is_some_and(|code| profile(code).is_liveness)
    }

    fn may_violate(&self, code: &str) -> bool {
        self.expected() == code || self.consequences().contains(code)
    }
}

impl Scenario {
    /// How its SLOs apply to a variant of this design.
    pub fn slo_terms(&self, variant: &Expectation, design: &DesignInfo) -> SloTerms {
        if !self.has_objectives() {
            return SloTerms::default();
        }
        let own = self.slos.iter().map(|slo| (slo.bound, slo.share_per_million));
        let of_alert = self.alert.map(|alert| (Bound::AtLeast(alert.objective_per_million), None));
        let targets = self.objective_names().into_iter().zip(own.chain(of_alert));
        let targets = targets.map(|(name, (bound, share_per_million))| SloTarget {
            name,
            bound: bound.to_string(),
            share_per_million,
        });
        let has_default_share =
            self.is_default(&format!("variants.{}.share", variant.variant)) || self.has_known_bug();
        SloTerms {
            targets: targets.collect(),
            exemption: self.slo_exemption(variant),
            is_loss_optional: self.accepts_loss(variant)
                && variant.expected() == LOST
                && has_default_share,
            loss_remedy: self.loss_remedy(variant, design),
        }
    }

    /// Why its SLOs do not decide the result of a variant, if they do not.
    pub fn slo_exemption(&self, variant: &Expectation) -> Option<SloExemption> {
        if variant.anomaly.is_none() || !variant.misses.is_empty() || self.accepts_loss(variant) {
            return None;
        }
        let is_chosen = self.chosen_variant.as_ref() == Some(&variant.variant);
        if !is_chosen && self.variants.iter().any(|other| other.anomaly.is_none()) {
            return Some(SloExemption::Control);
        }
        if self.has_known_bug() || self.kind == ScenarioKind::Regression {
            return Some(SloExemption::KnownBug);
        }
        let is_forbidden = |(metric, code): &(MetricId, &str)| {
            variant.expected() == *code
                && self.slos.iter().any(|slo| slo.metric == *metric && slo.allows_none())
        };
        // Without alternatives, a limit of zero is a target like any other: tightening an SLO must not switch it off.
        let is_compared = !self.alternatives.is_empty();
        let is_incident =
            variant.expects_outage() || is_compared && COUNTED.iter().any(is_forbidden);
        is_incident.then_some(SloExemption::Incident)
    }

    /// The SLO that allows the longest time to recover, with that time. It extends the default liveness bound, unless the
    /// variant is meant to violate that bound.
    pub fn longest_recovery_slo(&self, variant: &Expectation) -> Option<(&Objective, u64)> {
        if variant.expects_outage() {
            return None;
        }
        let recoveries = self.slos.iter().filter(|slo| RECOVERY_TIMES.contains(&slo.metric));
        let limits = recoveries.filter_map(|slo| match slo.bound {
            Bound::AtMost(limit_ns) => Some((slo, limit_ns)),
            _ => None,
        });
        limits.max_by_key(|(_, limit_ns)| *limit_ns)
    }

    /// Whether it has SLOs, and nothing in it asks for a test of consistency: no listed guarantee, and no expected anomaly.
    pub fn asks_only_about_slos(&self) -> bool {
        let has_slo = |metric: MetricId| self.slos.iter().any(|slo| slo.metric == metric);
        let is_about_slos = |code: &str| {
            profile(code).is_liveness
                || MEASURED_BY.iter().any(|(metric, needed)| *needed == code && has_slo(*metric))
        };
        let listed = self.guarantees.iter().map(|promise| &promise.code);
        let expected = self.variants.iter().filter_map(|variant| variant.anomaly.as_ref());
        self.has_objectives() && listed.chain(expected).all(|code| is_about_slos(code))
    }

    /// Whether the file leaves the key with this path at its default.
    pub fn is_default(&self, path: &str) -> bool {
        self.defaults.iter().any(|(known, _)| known == path)
    }

    fn has_known_bug(&self) -> bool {
        self.system().is_some_and(|system| system.expect.is_some())
    }

    fn allows_lost_writes(&self) -> bool {
        self.slos.iter().any(|slo| slo.metric == MetricId::LostWrites && !slo.allows_none())
    }

    fn accepts_loss(&self, variant: &Expectation) -> bool {
        self.kind == ScenarioKind::File && self.allows_lost_writes() && variant.may_violate(LOST)
    }

    fn loss_remedy(&self, variant: &Expectation, design: &DesignInfo) -> Option<LossRemedy> {
        if variant.anomaly.is_some() || !self.allows_lost_writes() {
            return None;
        }
        if self.system().is_some() {
            return Some(LossRemedy::System);
        }
        let is_broken = design.variant(&variant.variant).is_some_and(|info| info.broken);
        if is_broken || self.beyond_model || self.architecture.is_some() {
            return Some(LossRemedy::Variant);
        }
        Some(LossRemedy::VariantBeyondModel)
    }
}
