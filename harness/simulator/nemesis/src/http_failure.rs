//! Faults of HTTP between the members of a running system.

use wrack_history::catalogue::{
    Contradiction, FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind,
};
use wrack_history::duration::SECOND;
use wrack_history::event::HttpAction;
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Setting, Settings, Value};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::HttpFailure.name();
/// What can happen to a request.
pub const ACTIONS: &[&str] = &["status", "lose", "delay", "duplicate"];
const STATUS: i64 = 503;
const DELAY_NS: u64 = 2 * SECOND;

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X50",
    doc: "\
A share of the HTTP requests that other members send to the target goes wrong, as behind a load \
balancer. With the action `status`, the request is not executed, and gets an error. With `lose`, it \
is executed, but its answer never arrives. With `delay`, it is executed, and its answer is late. \
With `duplicate`, it is executed twice, and the caller gets the second answer.

After a lost or late answer, the caller does not know the outcome. A retry without an idempotency \
key then causes the effect twice.

The fault needs a running system on isolated hosts. It affects HTTP/1 on any port, and HTTPS only to a mock. \
Healing closes the connections that wait for a lost answer.",
    parameters: &[
        ParameterInfo::choice("action", ACTIONS, "status", "What happens to a request.")
        .contradicted_by(unused),
        ParameterInfo::share("share", 500_000, "Probability that a matching request is affected."),
        ParameterInfo::optional(
            "request",
            ParameterKind::Value { max: 0 },
            "A method, a path without its query, or both: `POST /orders/*/pay`. `*` stands for any text. All requests if absent.",
        )
        .contradicted_by(malformed),
        ParameterInfo::integer("status", (200, 599), STATUS, "The status of the action `status`.")
            .drawn_from(500, 504),
        ParameterInfo::duration("delay", DELAY_NS, "How long the action `delay` holds an answer."),
        TARGET,
    ],
    effect: "requests",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

/// The settings that belong to the action of the same name, with their defaults.
pub const OF_ACTIONS: [(&str, Setting); 2] =
    [("status", Setting::Integer(STATUS)), ("delay", Setting::Duration(DELAY_NS))];

fn unused(settings: &Settings) -> Option<Contradiction> {
    let action = settings.choice("action")?;
    let is_unused = |(name, usual): &(&str, Setting)| {
        *name != action && settings.0.get(*name).is_some_and(|given| given != usual)
    };
    let (parameter, _) = OF_ACTIONS.into_iter().find(is_unused)?;
    let reason = "this setting needs the `action` with its name";
    Some(Contradiction { parameter, reason })
}

fn malformed(settings: &Settings) -> Option<Contradiction> {
    settings.0.get("request")?;
    let is_method = |word: &str| word.bytes().all(|byte| byte.is_ascii_uppercase());
    let is_path = |word: &str| word.starts_with(['/', '*']) && !word.contains('?');
    let is_sound = match Vec::from_iter(request(settings).split_whitespace())[..] {
        [word] => is_method(word) || is_path(word),
        [method, path] => (is_method(method) || method == "*") && is_path(path),
        _ => false,
    };
    let reason = "`request` needs a method, a path without a query, or both: \"POST /orders/*\"";
    (!is_sound).then_some(Contradiction { parameter: "request", reason })
}

/// The setting `request`; empty if it is absent.
pub fn request(settings: &Settings) -> &str {
    match settings.0.get("request") {
        Some(Setting::Value(Value::Text(text))) => text,
        _ => "",
    }
}

/// What a fault with these settings does to a request.
fn action(settings: &Settings) -> HttpAction {
    match settings.choice("action").as_deref() {
        Some("lose") => HttpAction::Lose,
        Some("delay") => HttpAction::Delay { ns: settings.duration("delay").unwrap_or(DELAY_NS) },
        Some("duplicate") => HttpAction::Duplicate,
        _ => HttpAction::Status(settings.integer("status").unwrap_or(STATUS) as u16),
    }
}

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let effect = NodeEffect::HttpFailure {
        share: settings.per_million("share").expect("`share` has a default"),
        request: Some(request(settings)).filter(|text| !text.is_empty()).map(Into::into),
        action: action(settings),
    };
    Box::new(OnControl::new(CONTROL, settings, effect))
}
