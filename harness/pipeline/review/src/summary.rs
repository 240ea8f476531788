//! Puts together what a review shows beside its findings: the matrix, the notes, and what was not tested.

use std::collections::BTreeMap;

use wrack_history::sort::OrderBy;
use wrack_reports::review::{
    Endpoint, Failure, Finding, Gap, Harm, MatrixCell, MatrixRow, Note, Promise, Resource, Review,
    Weakness,
};

use crate::observation::{BAD_REQUESTS_MIN, Observation};
use crate::{Reviewer, has_own_faults, notes, plan, rules};

impl Reviewer<'_> {
    pub(crate) fn summarise(&self, findings: Vec<Finding>, unconfirmed: &[Finding]) -> Review {
        let subject = &self.subject;
        let endpoints = subject.endpoint_rates().map(|(name, _)| Endpoint {
            name: name.clone(),
            slow_ns: self.yardsticks.get(name).map_or(crate::SLOW_NS, |usual| usual.slow_ns),
        });
        let endpoints = Vec::from_iter(endpoints);
        let rows = self.results.iter().filter(|(failure, _)| !failure.is_about_data());
        let mut matrix =
            Vec::from_iter(rows.map(|(failure, seen)| row(failure, seen, &endpoints, &findings)));
        let position = |row: &MatrixRow| subject.architecture().part_named(row.failure.part()?);
        matrix
            .order_by(|row| (row.failure != Failure::None, position(row).is_none(), position(row)));
        let mut notes = notes::of(subject);
        notes.extend(self.busy_replicas_removed());
        notes.extend(self.slow_return());
        notes.extend(unconfirmed.iter().map(|finding| Note::Unconfirmed {
            weakness: finding.weakness.clone(),
            failure: finding.symptoms[0].failure.clone(),
        }));
        let promises = self.promises();
        let implied =
            promises.keys().filter(|promise| promise.is_implied && !promise.endpoints.is_empty());
        Review {
            wrack_version: env!("CARGO_PKG_VERSION").into(),
            architecture: self.written.name.clone(),
            title: self.written.title.clone(),
            parts: subject.parts().count(),
            rate_per_kilosecond: subject.rate_per_kilosecond(),
            failure_ns: self.timing.failure_ns(),
            runs: self.known.len() as u64,
            implied_promises: implied.cloned().collect(),
            gaps: self.gaps(&promises),
            map: self.results.get(&Failure::None).and_then(|seen| seen.map.clone()),
            data_experiments: self
                .results
                .keys()
                .filter(|one| one.is_about_data())
                .cloned()
                .collect(),
            capacity: None,
            findings,
            endpoints,
            matrix,
            notes,
        }
    }

    /// Every promise, and whether any run had a verdict on it.
    fn promises(&self) -> BTreeMap<Promise, bool> {
        let mut promises = BTreeMap::new();
        for judged in self.results.values().flat_map(|seen| &seen.promises) {
            *promises.entry(self.promise(judged)).or_default() |= judged.has_verdict;
        }
        promises
    }

    /// The services whose health checks have made an overload total.
    fn busy_replicas_removed(&self) -> impl Iterator<Item = Note> {
        let services = self.subject.parts().filter(|part| {
            let name = || part.name.clone();
            let both = [Resource::Workers { part: name() }, Resource::Rotation { part: name() }];
            let mut others =
                self.results.iter().filter(|(failure, _)| failure.part() != Some(&part.name));
            others.any(|(_, seen)| both.iter().all(|resource| seen.exhausted.contains(resource)))
        });
        services.map(|service| Note::BusyReplicasRemoved { service: service.name.clone() })
    }

    /// The longest outage after a failure that only a breaker or a health check explains.
    fn slow_return(&self) -> Option<Note> {
        let rules = self.rules();
        let outages = self.results.iter().filter_map(|(failure, seen)| {
            let mut weaknesses = rules.symptoms(failure, seen).into_keys();
            if weaknesses.any(|weakness| matches!(weakness, Weakness::Outlasts { .. })) {
                return None;
            }
            let late = rules.late_endpoints(failure, seen).map(|name| seen.served(name));
            Some((late.map(|served| (served.outage_ns, served.is_endless)).max()?, failure))
        });
        outages.max().map(|((ns, is_endless), failure)| Note::SlowReturn {
            failure: failure.clone(),
            ns,
            is_endless,
        })
    }

    fn gaps(&self, promises: &BTreeMap<Promise, bool>) -> Vec<Gap> {
        let mut gaps = self.gaps.clone();
        if let Some(healthy) = self.results.get(&Failure::None) {
            let names = self.subject.endpoint_rates().map(|(name, _)| name);
            let rare = names.filter(|name| healthy.served(name).during.all < BAD_REQUESTS_MIN);
            gaps.extend(rare.map(|name| Gap::Endpoint { name: name.clone() }));
        }
        let untested = promises.iter().filter(|(_, has_verdict)| !**has_verdict);
        gaps.extend(untested.map(|(promise, _)| Gap::Promise { promise: promise.clone() }));
        let replicated =
            self.subject.parts().filter(|part| self.rules().depends_on_users(&part.name));
        gaps.extend(replicated.map(|part| Gap::UserFailover { part: part.name.clone() }));
        let planned = plan::failures(&self.subject.scenario);
        if !planned.iter().any(|failure| matches!(failure, Failure::RegionLost { .. })) {
            gaps.push(Gap::Regions);
        }
        gaps.extend(has_own_faults(self.written).then_some(Gap::OwnFaults));
        gaps
    }
}

fn row(
    failure: &Failure,
    seen: &Observation,
    endpoints: &[Endpoint],
    findings: &[Finding],
) -> MatrixRow {
    let cell = |endpoint: &Endpoint| {
        let has_it = |finding: &Finding| {
            finding.symptoms.iter().any(|symptom| {
                symptom.failure == *failure
                    && matches!(symptom.harm, Harm::Requests(_))
                    && symptom.endpoints.contains_key(&endpoint.name)
            })
        };
        let finding = findings.iter().position(has_it);
        // A cell shows the same requests as its finding.
        let span = finding.map(|position| rules::span_of(&findings[position].weakness));
        let served = seen.served(&endpoint.name);
        MatrixCell { requests: span.map_or(served.whole, |span| span(&served)), finding }
    };
    MatrixRow {
        course: seen.course.clone(),
        failure: failure.clone(),
        cells: endpoints.iter().map(cell).collect(),
    }
}
