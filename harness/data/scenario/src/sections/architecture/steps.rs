//! The steps of an endpoint, and the links that their calls use.

use std::collections::{BTreeMap, BTreeSet};

use toml::de::DeValue;
use wrack_architecture::{
    Action, CacheUse, Call, Guess, GuessPlace, GuessedKey, Link, PartId, Step, Verb,
};
use wrack_history::SmolStr;
use wrack_history::call_graph::PartType;
use wrack_history::catalogue::{ParameterInfo, ParameterKind};
use wrack_history::duration;

use super::latency;
use super::outline::{Outline, noun};
use super::policy::{self, HEALTH, PolicyKeys, TIMEOUT};
use super::service::{Notes, is_removed};
use crate::diagnostic::Span;
use crate::fields::{Fields, Item, key_path};
use crate::findings::Findings;
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::sections::client::BACKOFF;
use crate::suggestion::{position, quoted};
use crate::value;

const STEP: Form = Form::Recursive(|| FORM);
const COPIES: ParameterKind = ParameterKind::Integer { min: 1, max: 10_000 };

const CALL: Key =
    Key::optional("call", Form::Text, "The service, balancer or external dependency to call.");
const READ: Key = Key::optional("read", Form::Text, "The store or cache to read from.");
const WRITE: Key = Key::optional("write", Form::Text, "The store or cache to write to.");
const INVALIDATE: Key =
    Key::optional("invalidate", Form::Text, "The cache to delete the key from.");
const PUBLISH: Key = Key::optional("publish", Form::Text, "The queue to send an event to.");
const PARALLEL: Key =
    Key::optional("parallel", Form::List(&STEP), "Steps that run at the same time.");
const VERBS: &[&str] =
    &[CALL.name, READ.name, WRITE.name, INVALIDATE.name, PUBLISH.name, PARALLEL.name];

const FALLBACK: Key = Key::optional("fallback", STEP, "The step that runs if this one fails.");
const OPTIONAL: ParameterInfo = ParameterInfo::optional(
    "optional",
    ParameterKind::Flag,
    "Whether the request goes on if the step fails.",
);
const SHARE: ParameterInfo = ParameterInfo::optional(
    "share",
    ParameterKind::PerMillion,
    "The share of requests that take the step.",
);
const FAN_OUT: ParameterInfo =
    ParameterInfo::optional("fan_out", COPIES, "How many copies of the step run in parallel.");
const REPEAT: ParameterInfo =
    ParameterInfo::optional("repeat", COPIES, "How many times the step runs in sequence.");
const KEYS: &[ParameterInfo] = &[OPTIONAL, SHARE, FAN_OUT, REPEAT];

const FROM: Key = Key::optional(
    "from",
    Form::Choice(&["primary", "replica"]),
    "Which node of a store answers a read.",
);
const TIME: Key =
    Key::optional("time", latency::FORM, "Replaces the `time` of the store that the step calls.");
const CACHE: Key =
    Key::optional("cache", Form::Text, "The cache that is asked first, and filled after a miss.");
const TTL: Key = Key::optional("ttl", form::DURATION, "Replaces the `ttl` of the cache.");
const COALESCE: Key =
    Key::optional("coalesce", Form::Flag, "Whether concurrent misses of one key share a call.");

const TABLE: Table = Table::of(&[
    CALL, READ, WRITE, INVALIDATE, PUBLISH, PARALLEL, FALLBACK, FROM, TIME, CACHE, TTL, COALESCE,
])
.with_parameters(KEYS)
.including(&[policy::TABLE]);

pub(super) const FORM: Form = Form::Named {
    name: "call_step",
    doc: "A step of an endpoint.",
    form: &Form::AnyOf(&[
        Form::Described("A call to `PART` or `PART.ENDPOINT`.", &Form::Text),
        Form::Described("Steps that run in sequence.", &Form::List(&STEP)),
        Form::Described("A step with options.", &Form::Table(&TABLE)),
    ]),
};

const CALLABLE: &[PartType] = &[PartType::Service, PartType::Balancer, PartType::External];
const WITH_DATA: &[PartType] = &[PartType::Store, PartType::Cache];

/// The calls of one service, while it is read.
pub(super) struct Calls<'a> {
    pub caller: PartId,
    pub outline: &'a Outline<'a>,
    pub notes: &'a mut Notes,
    pub scope: &'a Scope<'a>,
    pub findings: &'a Findings,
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
        let keys = own.over(&shared);
        let mut mistakes = keys.contradictions();
        let policy = keys.call_policy();
        if keys.span(TIMEOUT.name).is_none() {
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
            self.links.push(keys.link(callees));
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
        Call { link, verb, policy, time: None, ttl_ns: None, data: None, has_effects: false }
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
        let Link { to, health: Some(health), .. } = &self.links[link] else { return Ok(()) };
        for &id in to {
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
                self.endpoint_of(id, endpoint, span.clone())?;
                self.notes.health_checks.push((id, endpoint.clone(), span.clone()));
            }
        }
        Ok(())
    }

    /// Reads a list of steps of the endpoint with this name. Steps with a mistake are omitted.
    pub fn sequence(&mut self, item: &Item, path: &str, endpoint: &str) -> Vec<Step> {
        let Some(items) = item.get_ref().as_array() else {
            let mistake = value::mismatch(
                item,
                "a list of steps, such as [\"payments\", { write = \"db\" }]",
            );
            self.findings.report(mistake.of_key(&key_path(path)));
            return Vec::new();
        };
        let step = |(position, item)| self.step(item, &format!("{path}.{position}"), endpoint);
        items.iter().enumerate().filter_map(step).collect()
    }

    fn step(&mut self, item: &Item, path: &str, endpoint: &str) -> Option<Step> {
        let id = self.step_id(item.span());
        let findings = self.findings;
        match item.get_ref() {
            DeValue::String(_) => {
                let (callee, verb) =
                    self.callee(item, endpoint).map_err(|mistake| findings.report(mistake)).ok()?;
                Some(Step::new(
                    id,
                    Action::Call(self.call(vec![callee], verb, &PolicyKeys::default())),
                ))
            }
            DeValue::Array(_) => {
                Some(Step::new(id, Action::Sequence(self.sequence(item, path, endpoint))))
            }
            DeValue::Table(_) => {
                self.step_with_options(id, Fields::of(item, path.into(), findings), endpoint)
            }
            _ => {
                let expected = "a step such as \"payments\" or { write = \"db\" }";
                findings.report(value::mismatch(item, expected).of_key(&key_path(path)));
                None
            }
        }
    }

    fn step_with_options(&mut self, id: u32, mut fields: Fields, endpoint: &str) -> Option<Step> {
        let (verb, item) = fields.one_of(VERBS)?;
        let action = if verb == PARALLEL.name {
            Action::Parallel(self.sequence(item, &fields.path_of(verb), endpoint))
        } else {
            self.call_step(&mut fields, (verb, item), endpoint)?
        };
        let given = parameters::read(&mut fields, KEYS, self.scope).settings;
        let fallback = fields.get(FALLBACK.name);
        let fallback =
            fallback.and_then(|item| self.step(item, &fields.path_of(FALLBACK.name), endpoint));
        fields.finish();
        let copies = |key: ParameterInfo| given.integer(key.name).unwrap_or(1) as u32;
        Some(Step {
            id,
            action,
            share_per_million: given.per_million(SHARE.name).unwrap_or(1_000_000),
            fan_out: copies(FAN_OUT),
            repeat: copies(REPEAT),
            fallback: fallback.map(Box::new),
            is_optional: given.flag(OPTIONAL.name) == Some(true),
        })
    }

    fn call_step(
        &mut self,
        fields: &mut Fields,
        (key, item): (&str, &Item),
        endpoint: &str,
    ) -> Option<Action> {
        let find = |kinds, verb| {
            Ok((self.outline.find_item(item, kinds, &format!("`{key}` needs"))?, verb))
        };
        let (callee, mut verb) = fields.accept(match key {
            _ if key == READ.name => find(WITH_DATA, Verb::Read),
            _ if key == WRITE.name => find(WITH_DATA, Verb::Write),
            _ if key == INVALIDATE.name => find(&[PartType::Cache], Verb::Invalidate),
            _ if key == PUBLISH.name => find(&[PartType::Queue], Verb::Publish),
            _ => self.callee(item, endpoint),
        })?;
        let kind = self.outline.part(callee).kind;
        if kind != PartType::Store || verb != Verb::Read {
            fields.refuse(FROM.name, "applies only to a `read` from a store");
        } else if fields.choice(FROM).is_some_and(|node| node == "replica") {
            verb = Verb::ReadReplica;
        }
        if kind != PartType::Store {
            fields.refuse(TIME.name, "applies only to a step that reads or writes a store");
        }
        let has_result = !matches!(verb, Verb::Write | Verb::Invalidate | Verb::Publish);
        let fills_cache = kind == PartType::Cache && verb == Verb::Write;
        policy::refuse_unused_keys(fields, kind);
        if kind == PartType::Store && has_result {
            fields.refuse_ineffective(
                policy::IDEMPOTENCY_KEY.name,
                "does not apply to a read, which changes nothing",
            );
        }
        let policy = PolicyKeys::read(fields, self.scope);
        let mut call =
            Call { time: latency::read(fields, TIME), ..self.call(vec![callee], verb, &policy) };
        if !has_result {
            fields.refuse(CACHE.name, "applies only to `read` and `call`");
        }
        if fields.get(CACHE.name).is_some() {
            return Some(Action::Cached(call, Box::new(self.cache_use(fields)?)));
        }
        fields.refuse(COALESCE.name, "needs `cache`");
        if !fills_cache {
            fields.refuse(TTL.name, "needs `cache`, or a `write` to a cache");
        }
        call.ttl_ns = fields.parse(TTL, value::duration);
        Some(Action::Call(call))
    }

    fn cache_use(&mut self, fields: &mut Fields) -> Option<CacheUse> {
        let cache = fields.parse(CACHE, |item| {
            self.outline.find_item(item, &[PartType::Cache], "`cache` needs")
        })?;
        let ttl_ns = fields.parse(TTL, value::duration);
        let call = Call { ttl_ns, ..self.call(vec![cache], Verb::Read, &PolicyKeys::default()) };
        Some(CacheUse { call, coalesces: fields.parse(COALESCE, value::flag) == Some(true) })
    }

    /// The callee that `PART` or `PART.ENDPOINT` names in the endpoint `caller`.
    fn callee(&self, item: &Item, caller: &str) -> Result<(PartId, Verb), ParseError> {
        let text = value::text(item)?;
        let (name, endpoint) =
            text.split_once('.').map_or((text, None), |(name, endpoint)| (name, Some(endpoint)));
        let id = self.outline.find(name, item.span(), CALLABLE, "a call needs")?;
        let callee = self.outline.part(id);
        let mistake = |title: String, label| Err(ParseError::new(item.span(), title, label));
        let endpoint = match (endpoint, &callee.endpoints[..]) {
            (None, _) if callee.kind == PartType::External => return Ok((id, Verb::External)),
            (Some(_), _) if callee.kind == PartType::External => {
                return mistake(
                    format!("the external dependency `{name}` has no endpoints"),
                    format!("write \"{name}\""),
                );
            }
            (_, []) => {
                return mistake(
                    format!("`{name}` has no endpoint that takes requests"),
                    "cannot be called".into(),
                );
            }
            (Some(endpoint), _) => self.endpoint_of(id, endpoint, item.span())?,
            (None, [only]) => only.clone(),
            (None, all) if all.iter().any(|endpoint| endpoint == caller) => caller.into(),
            (None, all) => {
                let names = Vec::from_iter(all.iter().map(SmolStr::as_str));
                let title = format!("`{name}` has several endpoints: {}", quoted(&names));
                return mistake(title, format!("name one, as in \"{name}.{}\"", all[0]));
            }
        };
        Ok((id, Verb::Endpoint(endpoint)))
    }

    fn endpoint_of(&self, part: PartId, name: &str, span: Span) -> Result<SmolStr, ParseError> {
        let part = self.outline.part(part);
        let names = Vec::from_iter(part.endpoints.iter().map(SmolStr::as_str));
        position(&format!("endpoint of `{}`", part.name), name, span, &names).map(|_| name.into())
    }
}
