//! Reads `[regression]`.

use wrack_history::SmolStr;
use wrack_history::stack::Act;

use crate::fields::{Fields, Item};
use crate::parse_error::ParseError;
use crate::regression::{CallSite, Rate, Regression, Variation};
use crate::scope::Scope;
use crate::suggestion::position;
use crate::value;

const VARIATIONS_MAX: u32 = 1_000_000;

pub(crate) fn read(root: &mut Fields, scope: &Scope) -> Regression {
    let mut fields = root.section("regression");
    let regression = Regression {
        anomaly: fields
            .read("anomaly", |item| value::guarantee(item, scope.catalogue, ("anomaly", &[]))),
        assertion: fields.read("assertion", text),
        rate: rate(&mut fields),
        stretches: fields.read("stretch", value::flag).unwrap_or(false),
        processors: fields.read("processors", crate::processors::read),
        sites: fields.list("site").into_iter().filter_map(site).collect(),
        variation: variation(&mut fields, scope),
    };
    fields.finish();
    regression
}

fn text(item: &Item) -> Result<SmolStr, ParseError> {
    value::text(item).map(SmolStr::from)
}

fn count(item: &Item, max: u32) -> Result<u32, ParseError> {
    Ok(value::whole(item, 0, max.into())? as u32)
}

fn rate(fields: &mut Fields) -> Option<Rate> {
    fields.get("failed").or(fields.get("variations"))?;
    let variations = fields.read_required("variations", |item| count(item, VARIATIONS_MAX))?;
    let failed = fields.read_required("failed", |item| count(item, variations))?;
    Some(Rate { failed, variations })
}

fn site(mut fields: Fields) -> Option<CallSite> {
    let point = fields.read_required("point", text);
    let program = fields.read_required("program", text);
    let act = fields.read_required("action", |item| {
        Ok(Act::ALL
            [position("action", &value::name(item)?, item.span(), &Act::ALL.map(Act::name))?])
    });
    let functions =
        fields.read_required("functions", |item| value::list(item, "a list of names", text));
    fields.finish();
    Some(CallSite { point: point?, program: program?, act: act?, functions: functions? })
}

fn variation(fields: &mut Fields, scope: &Scope) -> Option<Variation> {
    fields.get("variation").or(fields.get("points"))?;
    let point = |item: &Item| {
        let point = text(item)?;
        let is_known = scope.system.as_ref().is_some_and(|system| system.has_failpoint(&point));
        let title = format!("`{point}` is no failpoint of a system");
        is_known
            .then_some(point)
            .ok_or_else(|| ParseError::new(item.span(), title, "such as \"place:0c7e51aa\""))
    };
    let points = fields.read("points", |item| value::list(item, "a list of failpoints", point));
    let number = fields.read_required("variation", |item| count(item, u32::MAX))?;
    Some(Variation { number, points: points.unwrap_or_default() })
}
