//! The calls of one service: their policies, and the links that they share.

use std::collections::{BTreeMap, BTreeSet};

use wrack_architecture::{Call, CallPolicy, Guess, GuessPlace, GuessedKey, Link, PartId, Verb};
use wrack_history::SmolStr;
use wrack_history::call_graph::PartType;
use wrack_history::duration;

use super::outline::{Outline, noun};
use super::policy::{self, HEALTH, PolicyKeys, TIMEOUT};
use super::service::{Notes, is_removed};
use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::findings::Findings;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::client::BACKOFF;
use crate::suggestion::position;

/// The calls of one service, while it is read.
pub(super) struct Calls<'a> {
    pub caller: PartId,
    pub outline: &'a Outline<'a>,
    pub notes: &'a mut Notes,
    pub scope: &'a Scope<'a>,
    pub findings: &'a Findings,
    /// Whether the service has a `local_cache`.
    pub has_local_cache: bool,
    /// The number of mistakes before this service.
    mistakes_before: usize,
    /// The policy for all its calls.
    general: PolicyKeys,
    /// The policies under `to`, each with the position of its callee's name.
    by_callee: BTreeMap<PartId, (PolicyKeys, Span)>,
    links: Vec<Link>,
    /// The positions of the links that calls share, by their callees.
    shared: BTreeMap<Vec<PartId>, usize>,
    /// Where mistakes about policies were reported. Many calls can have the same policy.
    reported: BTreeSet<usize>,
    /// The callees of the calls that state no timeout, each with its default.
    with_default_timeout: BTreeMap<PartId, String>,
}

impl<'a> Calls<'a> {
    pub fn new(
        fields: &Fields<'a>,
        caller: PartId,
        outline: &'a Outline<'a>,
        notes: &'a mut Notes,
        general: PolicyKeys,
        scope: &'a Scope<'a>,
    ) -> Self {
        Self {
            caller,
            outline,
            notes,
            scope,
            findings: fields.findings,
            has_local_cache: false,
            mistakes_before: fields.findings.count(),
            general,
            by_callee: BTreeMap::new(),
            links: Vec::new(),
            shared: BTreeMap::new(),
            reported: BTreeSet::new(),
            with_default_timeout: BTreeMap::new(),
        }
    }

    /// Reads the table `to` of a service.
    pub(crate) fn read_policies(&mut self, mut fields: Fields) {
        for (name, span, item) in
            fields.entries().into_iter().filter(|(.., item)| !is_removed(item))
        {
            let Some(callee) = fields.accept(self.outline.named(name, span.clone())) else {
                continue;
            };
            let mut own = Fields::of(item, fields.path_of(name), fields.findings);
            self.by_callee.insert(callee, (PolicyKeys::read(&mut own, self.scope), span));
            policy::refuse_unused_keys(&mut own, self.outline.part(callee).kind);
            own.finish();
        }
    }

    /// Returns the links, and reports the policies that no call uses.
    pub fn finish(self) -> Vec<Link> {
        let caller = self.outline.part(self.caller);
        for (callee, timeout) in &self.with_default_timeout {
            self.findings.fill_in(self.path_of(*callee, TIMEOUT.name), timeout.clone());
        }
        // A step with a mistake may have been meant for one of these policies.
        if self.findings.count() > self.mistakes_before {
            return self.links;
        }
        for (callee, (_, span)) in &self.by_callee {
            if !self.links.iter().any(|link| link.to.contains(callee)) {
                let title =
                    format!("`{}` never calls `{}`", caller.name, self.outline.part(*callee).name);
                let help = "add a step to the `calls` of an endpoint, or remove this policy";
                self.findings.report(
                    ParseError::new(span.clone(), title, "would have no effect").help(help),
                );
            }
        }
        if let Some((key, span)) = self.general.first().filter(|_| self.links.is_empty()) {
            let title = format!(
                "`{key}` applies to the calls that `{}` makes, and it makes none",
                caller.name
            );
            let help = format!(
                "to change how others call it, set `to.{}.{key}` on the caller",
                caller.name
            );
            self.findings.report(ParseError::new(span, title, "would have no effect").help(help));
        }
        self.links
    }

    /// The dotted path of a key in the policy for this callee.
    fn path_of(&self, callee: PartId, key: &str) -> String {
        let caller = self.outline.part(self.caller);
        match caller.kind {
            PartType::Balancer => format!("{}.{key}", caller.path),
            _ => format!("{}.to.{}.{key}", caller.path, self.outline.part(callee).name),
        }
    }

    /// Reserves the id of a step at this position.
    pub(crate) fn step_id(&mut self, span: Span) -> u32 {
        self.notes.steps.push(span);
        self.notes.steps.len() as u32 - 1
    }

    /// A call with these keys on top of the more general policies. Later passes find out what it reads and changes.
    pub fn call(&mut self, callees: Vec<PartId>, verb: Verb, own: &PolicyKeys) -> Call {
        let callee = self.outline.part(callees[0]);
        let takes_checks = matches!(callee.kind, PartType::Service | PartType::Balancer);
        let general =
            if takes_checks { self.general.clone() } else { self.general.clone().without_health() };
        let shared = self
            .by_callee
            .get(&callees[0])
            .map_or(general.clone(), |(keys, _)| keys.over(&general));
        let mut keys = own.over(&shared);
        let mut mistakes = keys.contradictions();
        if let Some(mesh) = self.notes.meshes.get(&callees[0]) {
            keys = keys.through(mesh);
        }
        let policy = keys.call_policy();
        if policy.timeout_ns().is_none() && keys.span(TIMEOUT.name).is_none() {
            self.with_default_timeout.insert(callees[0], policy::NONE.into());
        }
        let mut guesses = keys.guesses();
        if policy.retries.attempts_max > 1 && policy.has_default_backoff {
            guesses.push((GuessedKey::Backoff, self.path_of(callees[0], BACKOFF.name)));
        }
        let known = self.shared.get(&callees).copied().filter(|_| !own.needs_own_link());
        let link = known.unwrap_or(self.links.len());
        if known.is_none() {
            if !own.needs_own_link() {
                self.shared.insert(callees.clone(), link);
            }
            self.links.push(keys.link(callees, !self.outline.has_zones));
            mistakes.extend(
                keys.span(HEALTH.name).and_then(|span| self.check_health(link, span).err()),
            );
        }
        for (key, path) in guesses {
            let guess =
                Guess { place: GuessPlace { key, part: self.caller, position: link }, path };
            if !self.notes.guesses.contains(&guess) {
                self.notes.guesses.push(guess);
            }
        }
        mistakes.retain(|mistake| self.reported.insert(mistake.span.start));
        self.findings.report_all(mistakes);
        Call::new(link, verb, policy)
    }

    /// A use of the cache in the caller's own memory, to which no policy applies.
    pub fn local_call(&mut self, verb: Verb) -> Call {
        self.links.push(Link::plain(self.caller));
        Call::new(self.links.len() - 1, verb, CallPolicy::single_attempt(CallPolicy::NO_TIMEOUT))
    }

    /// Whether any step so far uses that cache. After a mistake, one may have been meant to.
    pub fn uses_local_cache(&self) -> bool {
        self.findings.count() > self.mistakes_before
            || self.links.iter().any(|link| link.to == [self.caller])
    }

    /// The first callee of a call.
    pub fn callee_of(&self, call: &Call) -> PartId {
        self.links[call.link].to[0]
    }

    /// A call that has this timeout unless the file states another.
    pub(crate) fn call_with_timeout(
        &mut self,
        callee: PartId,
        verb: Verb,
        timeout_ns: u64,
    ) -> Call {
        let mut call = self.call(vec![callee], verb, &PolicyKeys::default());
        let own = self.by_callee.get(&callee).map(|(keys, _)| keys);
        if own.into_iter().chain([&self.general]).all(|keys| keys.span(TIMEOUT.name).is_none()) {
            call.policy.retries.timeout_ns = timeout_ns;
            self.with_default_timeout.insert(callee, duration::format(timeout_ns));
        }
        call
    }

    fn check_health(&mut self, link: usize, span: Span) -> Result<(), ParseError> {
        let Link { to, health: Some(health), .. } = self.links[link].clone() else { return Ok(()) };
        for id in to {
            let callee = self.outline.part(id);
            if !matches!(callee.kind, PartType::Service | PartType::Balancer) {
                let title = format!(
                    "`{}` is {}, which has no health checks",
                    callee.name,
                    noun(callee.kind)
                );
                return Err(ParseError::new(span, title, "remove it")
                    .help("use `breaker` or `eject` instead"));
            }
            if let Some(endpoint) = &health.endpoint {
                self.add_health_check(id, endpoint, span.clone())?;
            }
        }
        Ok(())
    }

    /// Notes that a deep check or probe calls this endpoint.
    pub fn add_health_check(
        &mut self,
        part: PartId,
        endpoint: &str,
        span: Span,
    ) -> Result<(), ParseError> {
        let endpoint = self.endpoint_of(part, endpoint, span.clone())?;
        self.notes.health_checks.push((part, endpoint, span));
        Ok(())
    }

    pub(super) fn endpoint_of(
        &self,
        part: PartId,
        name: &str,
        span: Span,
    ) -> Result<SmolStr, ParseError> {
        let part = self.outline.part(part);
        let names = Vec::from_iter(part.endpoints.iter().map(SmolStr::as_str));
        position(&format!("endpoint of `{}`", part.name), name, span, &names).map(|_| name.into())
    }
}
