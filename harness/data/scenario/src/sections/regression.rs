//! Reads `[regression]`.

use wrack_history::SmolStr;
use wrack_history::stack::Act;

use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::processors;
use crate::regression::{CallSite, Rate, Regression, Variation};
use crate::scope::Scope;
use crate::suggestion::position;
use crate::value;

const VARIATIONS_MAX: i64 = 1_000_000;

pub(crate) const POINT: Key =
    Key::required("point", Form::Text, "Its failpoint when the file was kept.");
pub(crate) const PROGRAM: Key = Key::required("program", Form::Text, "The name of the program.");
pub(crate) const ACTION: Key =
    Key::required("action", form::WORDS, "What the program does there, such as `sync` or `send`.");
pub(crate) const FUNCTIONS: Key = Key::required(
    "functions",
    Form::List(&Form::Text),
    "Its own functions in the stack, the innermost one first.",
);
const SITE_FORM: Form = Form::Named {
    name: "site",
    doc: "The call site of a failpoint.",
    form: &Form::Table(&Table::of(&[POINT, PROGRAM, ACTION, FUNCTIONS])),
};

pub(crate) const ANOMALY: Key =
    Key::optional("anomaly", form::WORDS, "The guarantee that the bug violates.");
pub(crate) const ASSERTION: Key =
    Key::optional("assertion", Form::Text, "The name of the assertion that fails.");
pub(crate) const FAILED: Key = Key::optional(
    "failed",
    Form::Whole(0, VARIATIONS_MAX),
    "How many variations showed the anomaly when the file was kept.",
);
pub(crate) const VARIATIONS: Key =
    Key::optional("variations", Form::Whole(0, VARIATIONS_MAX), "How many were tried then.");
pub(crate) const STRETCH: Key = Key::optional(
    "stretch",
    Form::Flag,
    "Whether variations may make short faults up to four times as long.",
);
pub(crate) const PROCESSORS: Key = Key::optional(
    "processors",
    processors::FORM,
    "The number of processors with which the bug was found, unless the system file sets one.",
);
pub(crate) const SITE: Key =
    Key::optional("site", Form::List(&SITE_FORM), "The call sites of the failpoints.");
pub(crate) const VARIATION: Key = Key::optional(
    "variation",
    Form::Whole(0, u32::MAX as i64),
    "The number of a variation that runs in the place of the exact run.",
);
pub(crate) const POINTS: Key = Key::optional(
    "points",
    Form::List(&form::WORDS),
    "The places of the failpoints in that variation.",
);
const REGRESSION_FORM: Form = Form::Named {
    name: "regression",
    doc: "A bug that the scenario reproduces.",
    form: &Form::Table(&Table::of(&[
        ANOMALY, ASSERTION, FAILED, VARIATIONS, STRETCH, PROCESSORS, SITE, VARIATION, POINTS,
    ])),
};

pub(crate) const SECTION: Key = Key::optional(
    "regression",
    REGRESSION_FORM,
    "What `wrack keep` and `wrack shrink` know about the bug.",
);

pub(crate) fn read(root: &mut Fields, scope: &Scope) -> Regression {
    let mut fields = root.section(SECTION.name);
    let regression = Regression {
        anomaly: fields
            .parse(ANOMALY, |item| value::guarantee(item, scope.catalogue, ("anomaly", &[]))),
        assertion: fields.parse(ASSERTION, text),
        rate: rate(&mut fields),
        stretches: fields.parse(STRETCH, value::flag).unwrap_or(false),
        processors: fields.whole(PROCESSORS).map(|count| count as u32),
        sites: fields.list(SITE.name).into_iter().filter_map(site).collect(),
        variation: variation(&mut fields, scope),
    };
    fields.finish();
    regression
}

fn text(item: &Item) -> Result<SmolStr, ParseError> {
    value::text(item).map(SmolStr::from)
}

fn rate(fields: &mut Fields) -> Option<Rate> {
    fields.get(FAILED.name).or(fields.get(VARIATIONS.name))?;
    let variations = fields.read_required(VARIATIONS.name, |item| VARIATIONS.whole(item))?;
    let failed = fields.read_required(FAILED.name, |item| value::whole(item, 0, variations))?;
    Some(Rate { failed: failed as u32, variations: variations as u32 })
}

fn site(mut fields: Fields) -> Option<CallSite> {
    let point = fields.parse(POINT, text);
    let program = fields.parse(PROGRAM, text);
    let act = fields.parse(ACTION, |item| {
        Ok(Act::ALL
            [position("action", &value::name(item)?, item.span(), &Act::ALL.map(Act::name))?])
    });
    let functions = fields.parse(FUNCTIONS, |item| value::list(item, "a list of names", text));
    fields.finish();
    Some(CallSite { point: point?, program: program?, act: act?, functions: functions? })
}

fn variation(fields: &mut Fields, scope: &Scope) -> Option<Variation> {
    fields.get(VARIATION.name).or(fields.get(POINTS.name))?;
    let point = |item: &Item| {
        let point = text(item)?;
        let is_known = scope.system.as_ref().is_some_and(|system| system.has_failpoint(&point));
        let title = format!("`{point}` is no failpoint of a system");
        is_known
            .then_some(point)
            .ok_or_else(|| ParseError::new(item.span(), title, "such as \"place:0c7e51aa\""))
    };
    let points = fields.parse(POINTS, |item| value::list(item, "a list of failpoints", point));
    let number = fields.read_required(VARIATION.name, |item| VARIATION.whole(item))? as u32;
    Some(Variation { number, points: points.unwrap_or_default() })
}
