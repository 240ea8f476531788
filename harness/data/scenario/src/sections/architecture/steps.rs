//! The steps of an endpoint.

use toml::de::DeValue;
use wrack_architecture::{Action, CacheUse, Call, DataId, PartId, Step, Trigger, Verb};
use wrack_history::SmolStr;
use wrack_history::call_graph::PartType;
use wrack_history::catalogue::{ParameterInfo, ParameterKind};

use super::atomicity::ISOLATION;
use super::links::Calls;
use super::policy::{self, PolicyKeys};
use super::wiring::all_steps;
use super::{latency, rows};
use crate::fields::{Fields, Item, key_path};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::suggestion::quoted;
use crate::value;

/// The name by which steps refer to the `local_cache` of their service.
pub(super) const LOCAL: &str = "local";

const MILLION: u32 = 1_000_000;
const STEP: Form = Form::Recursive(|| FORM);
const COPIES: ParameterKind = ParameterKind::Integer { min: 1, max: 10_000 };

const CALL: Key =
    Key::optional("call", Form::Text, "The service, balancer or external dependency to call.");
const READ: Key = Key::optional("read", Form::Text, "The store, table or cache to read from.");
const WRITE: Key = Key::optional("write", Form::Text, "The store, table or cache to write to.");
const INVALIDATE: Key =
    Key::optional("invalidate", Form::Text, "The cache to delete the key from.");
const PUBLISH: Key =
    Key::optional("publish", Form::Text, "The queue or topic to send an event to.");
const PARALLEL: Key =
    Key::optional("parallel", Form::List(&STEP), "Steps that run at the same time.");
const ONE_OF: Key = Key::optional(
    "one_of",
    Form::NonEmptyList(&STEP),
    "Steps of which a request takes one, each with its `share`.",
);
const SEQUENCE: Key = Key::optional("sequence", Form::List(&STEP), "Steps that run in sequence.");
const TRANSACTION: Key = Key::optional(
    "transaction",
    Form::List(&STEP),
    "Steps that run in sequence, and whose writes to one store take effect together.",
);
const REVERT: Key = Key::optional(
    "revert",
    Form::Text,
    "The table or external dependency at which the request's own change is undone.",
);
const VERBS: &[&str] = &[
    CALL.name,
    READ.name,
    WRITE.name,
    REVERT.name,
    INVALIDATE.name,
    PUBLISH.name,
    PARALLEL.name,
    ONE_OF.name,
    SEQUENCE.name,
    TRANSACTION.name,
];

const UNDO: Key = Key::optional(
    "undo",
    Form::AnyOf(&[Form::Flag, STEP]),
    "The step that undoes this one if the request stops. `true` reverts its change.",
);
pub(super) const CONFLICT_RETRIES: ParameterInfo = ParameterInfo::optional(
    "conflict_retries",
    ParameterKind::Integer { min: 0, max: 1_000 },
    "How many more times the steps run after a conflict. Default: 0.",
);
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
const BACKGROUND: ParameterInfo = ParameterInfo::optional(
    "background",
    ParameterKind::Flag,
    "Whether the step runs after the response, with nobody waiting for it.",
);
const KEYS: &[ParameterInfo] = &[OPTIONAL, BACKGROUND, SHARE, FAN_OUT, REPEAT, CONFLICT_RETRIES];

const FROM: Key = Key::optional(
    "from",
    Form::Choice(&["primary", "replica"]),
    "Which node of a store answers a read.",
);
const TIME: Key = Key::optional(
    "time",
    latency::FORM,
    "Replaces the `time` of the store or the external dependency that the step calls.",
);
const CACHE: Key =
    Key::optional("cache", Form::Text, "The cache that is asked first, and filled after a miss.");
const TTL: Key = Key::optional("ttl", form::DURATION, "Replaces the `ttl` of the cache.");
const COALESCE: Key =
    Key::optional("coalesce", Form::Flag, "Whether concurrent misses of one key share a call.");

const TABLE: Table = Table::of(&[
    CALL,
    READ,
    WRITE,
    REVERT,
    INVALIDATE,
    PUBLISH,
    PARALLEL,
    ONE_OF,
    SEQUENCE,
    TRANSACTION,
    ISOLATION,
    FALLBACK,
    UNDO,
    FROM,
    TIME,
    CACHE,
    TTL,
    COALESCE,
])
.with_parameters(KEYS)
.including(&[rows::TABLE, policy::TABLE]);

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

impl Calls<'_> {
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
        let mut steps = || self.sequence(item, &fields.path_of(verb), endpoint);
        let action = match verb {
            _ if verb == PARALLEL.name => Action::Parallel(steps()),
            _ if verb == ONE_OF.name => {
                let steps = steps();
                Action::OneOf(fields.accept(self.with_all_shares(steps, item))?)
            }
            _ if verb == SEQUENCE.name => Action::Sequence(steps()),
            _ if verb == TRANSACTION.name => {
                let steps = steps();
                self.transaction(&mut fields, steps)?
            }
            _ => self.call_step(&mut fields, (verb, item), endpoint)?,
        };
        if verb != TRANSACTION.name {
            fields.refuse(ISOLATION.name, "applies only to a `transaction`");
        }
        if let Action::Call(call) | Action::Cached(call, _) = &action
            && (!matches!(call.verb, Verb::Endpoint(_)) || matches!(action, Action::Cached(..)))
        {
            let why = "would repeat this step without the read before it: set it on the endpoint, or on a `sequence`";
            fields.refuse(CONFLICT_RETRIES.name, why);
        }
        let undo = fields.get(UNDO.name).and_then(|item| match item.get_ref().as_bool() {
            Some(true) => self.opposite(&action, item),
            Some(false) => None,
            None => self.step(item, &fields.path_of(UNDO.name), endpoint),
        });
        let given = parameters::read(&mut fields, KEYS, self.scope).settings;
        let fallback = fields.get(FALLBACK.name);
        let fallback =
            fallback.and_then(|item| self.step(item, &fields.path_of(FALLBACK.name), endpoint));
        fields.finish();
        let copies = |key: ParameterInfo| given.integer(key.name).unwrap_or(1) as u32;
        Some(Step {
            id,
            action,
            share_per_million: given.per_million(SHARE.name).unwrap_or(MILLION),
            fan_out: copies(FAN_OUT),
            repeat: copies(REPEAT),
            conflict_retries: given.integer(CONFLICT_RETRIES.name).unwrap_or(0) as u32,
            fallback: fallback.map(Box::new),
            undo: undo.map(Box::new),
            is_optional: given.flag(OPTIONAL.name) == Some(true),
            is_background: given.flag(BACKGROUND.name) == Some(true),
        })
    }

    /// The steps of a `one_of`. Those without a `share` split the rest. If there are none, the rest of the requests take no step.
    fn with_all_shares(
        &mut self,
        mut steps: Vec<Step>,
        item: &Item,
    ) -> Result<Vec<Step>, ParseError> {
        let is_open = |step: &Step| step.share_per_million == MILLION;
        let stated = steps
            .iter()
            .filter(|step| !is_open(step))
            .map(|step| u64::from(step.share_per_million))
            .sum();
        let Some(rest) = u64::from(MILLION).checked_sub(stated) else {
            return Err(ParseError::new(
                item.span(),
                "the shares add up to more than 100%",
                "a request takes only one of these steps",
            ));
        };
        if rest > 0 && !steps.iter().any(is_open) {
            steps.push(Step::new(self.step_id(item.span()), Action::Sequence(Vec::new())));
        }
        let open = Vec::from_iter(steps.iter_mut().filter(|step| is_open(step)));
        let each = rest / open.len().max(1) as u64;
        open.into_iter().for_each(|step| step.share_per_million = each as u32);
        Ok(steps)
    }

    /// Refuses a background step that does not follow a response.
    pub fn check_background(&self, steps: &[Step], trigger: &Trigger) {
        for step in all_steps(steps).filter(|step| step.is_background) {
            let title = if *trigger != Trigger::Request {
                "a consumer or a job sends no response that a `background` step could follow"
            } else if steps.iter().all(|outer| outer.id != step.id) {
                "only a step directly in `calls` can run in the `background`"
            } else {
                continue;
            };
            self.findings.report(ParseError::new(
                self.notes.steps[step.id as usize].clone(),
                title,
                "remove `background`",
            ));
        }
    }

    fn call_step(
        &mut self,
        fields: &mut Fields,
        (key, item): (&str, &Item),
        endpoint: &str,
    ) -> Option<Action> {
        if key == INVALIDATE.name && self.is_local_cache(item) {
            for key in [OPTIONAL, BACKGROUND, FAN_OUT, REPEAT] {
                fields.refuse(
                    key.name,
                    "does not apply to an invalidation in the replica's own memory",
                );
            }
            return Some(Action::Call(self.local_call(Verb::Invalidate)));
        }
        let find = |kinds, verb| {
            Ok((self.outline.find_data(item, kinds, &format!("`{key}` needs"))?, verb))
        };
        let (data, mut verb): (DataId, _) = fields.accept(match key {
            _ if key == READ.name => find(WITH_DATA, Verb::Read),
            _ if key == WRITE.name => find(WITH_DATA, Verb::Write),
            _ if key == REVERT.name => find(&[PartType::Store, PartType::External], Verb::Revert),
            _ if key == INVALIDATE.name => find(&[PartType::Cache], Verb::Invalidate),
            _ if key == PUBLISH.name => find(&[PartType::Queue], Verb::Publish),
            _ => self.callee(item, endpoint).map(|(callee, verb)| (callee.into(), verb)),
        })?;
        let callee = data.part;
        let kind = self.outline.part(callee).kind;
        if kind != PartType::Store || verb != Verb::Read {
            fields.refuse(FROM.name, "applies only to a `read` from a store");
        } else if fields.choice(FROM).is_some_and(|node| node == "replica") {
            verb = Verb::ReadReplica;
        }
        if kind != PartType::Store && (verb != Verb::External || fields.get("if").is_some()) {
            fields.refuse(
                TIME.name,
                "applies only to a step that uses a store, or plainly calls an external dependency",
            );
        }
        let has_result =
            !matches!(verb, Verb::Write | Verb::Revert | Verb::Invalidate | Verb::Publish);
        let fills_cache = kind == PartType::Cache && verb == Verb::Write;
        policy::refuse_unused_keys(fields, kind);
        if kind == PartType::Store && has_result {
            fields.refuse_ineffective(
                policy::IDEMPOTENCY_KEY.name,
                "does not apply to a read, which changes nothing",
            );
        }
        if kind == PartType::Store && verb == Verb::Revert {
            fields.refuse_ineffective(
                policy::EJECT.name,
                "does not apply to a `revert`, which only the leader serves",
            );
        }
        let policy = PolicyKeys::read(fields, self.scope);
        let is_cached = has_result && fields.get(CACHE.name).is_some();
        let mut call = Call {
            time: latency::read(fields, TIME),
            data: matches!(kind, PartType::Store | PartType::Queue).then_some(data),
            rules: self.row_rules(fields, (callee, &verb), is_cached),
            ..self.call(vec![callee], verb, &policy)
        };
        if !has_result {
            fields.refuse(CACHE.name, "applies only to `read` and `call`");
        }
        if fields.get(CACHE.name).is_some() {
            let mut cache = self.cache_use(fields)?;
            cache.call.rules.condition = call.rules.condition.take();
            return Some(Action::Cached(call, Box::new(cache)));
        }
        fields.refuse(COALESCE.name, "needs `cache`");
        if !fills_cache {
            fields.refuse(TTL.name, "needs `cache`, or a `write` to a cache");
        }
        call.ttl_ns = fields.parse(TTL, value::duration);
        Some(Action::Call(call))
    }

    fn cache_use(&mut self, fields: &mut Fields) -> Option<CacheUse> {
        let call = if self.is_local_cache(fields.get(CACHE.name)?) {
            self.local_call(Verb::Read)
        } else {
            let cache = fields.parse(CACHE, |item| {
                self.outline.find_item(item, &[PartType::Cache], "`cache` needs")
            })?;
            self.call(vec![cache], Verb::Read, &PolicyKeys::default())
        };
        let call = Call { ttl_ns: fields.parse(TTL, value::duration), ..call };
        Some(CacheUse { call, coalesces: fields.parse(COALESCE, value::flag) == Some(true) })
    }

    fn is_local_cache(&self, name: &Item) -> bool {
        self.has_local_cache && name.get_ref().as_str() == Some(LOCAL)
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
                    format!("write \"{name}\", or {{ revert = \"{name}\" }} to undo its effect"),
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
}
