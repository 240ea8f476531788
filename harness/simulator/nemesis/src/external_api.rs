//! An external API: it times out after it has done the work, or rejects requests beyond a quota.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings};

use crate::controls::{OnControl, TARGET};
use crate::profile::FaultProfile;
use crate::{FaultBehaviour, FaultEntry};

const CONTROL: &str = FaultKind::ExternalApi.name();

pub const INFO: FaultInfo = FaultInfo {
    name: CONTROL,
    code: "X36",
    doc: "\
An external service shows typical failures of services on the internet. With the probability \
`timeout`, it executes a request but never responds, so the caller does not know the outcome. With \
a `quota`, it rejects requests beyond this number a second: it does nothing, and the response says \
so.

A timeout after success shows whether a retry is safe. A caller that retries without an \
idempotency key causes the effect twice. A caller that does not retry may have caused it without \
knowing.

The fault needs a design that calls such a service: one with the control `external-api`. After \
healing, the service responds to all further requests. Responses that were withheld never arrive.

In a running system, the service is any member that others call by HTTP, and a request beyond the \
quota gets the status 429. `http-failure` has further failures.",
    parameters: &[
        ParameterInfo::share(
            "timeout",
            50_000,
            "Probability that a request succeeds without a response.",
        ),
        ParameterInfo::optional(
            "quota",
            ParameterKind::Integer { min: 0, max: 1_000_000 },
            "Number of requests that the service accepts per second; unlimited if absent.",
        ),
        TARGET,
    ],
    effect: "answers withheld or refused",
    lasts: Lasting::For,
    needs: Needs::Control(CONTROL),
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: FaultProfile::USUAL, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let timeout_share = settings.per_million("timeout").expect("`timeout` has a default");
    let effect = NodeEffect::ExternalApi { timeout_share, quota: settings.integer("quota") };
    Box::new(OnControl::new(CONTROL, settings, effect))
}
