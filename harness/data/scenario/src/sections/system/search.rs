//! Reads `[system.search]`.

use wrack_history::SmolStr;
use wrack_history::catalogue::{Catalogue, Lasting, ParameterKind};

use crate::fault_support::Searched;
use crate::fields::{Fields, Item};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::parse_error::ParseError;
use crate::suggestion::{position, unknown};
use crate::system::{SearchLimits, System};
use crate::value;

const FAULTS: Key = Key::optional(
    "faults",
    Form::List(&form::PLAIN_WORDS),
    "The kinds of faults that it draws; all if absent.",
);
const WITHOUT: Key = Key::optional(
    "without",
    Form::List(&form::PLAIN_WORDS),
    "The kinds of faults that it leaves out.",
);
const SPARE: Key = Key::optional(
    "spare",
    Form::List(&form::PLAIN_WORDS),
    "Members, or services, at which it aims no fault.",
);
const BOUNDS: Key = Key::optional(
    "bounds",
    Form::Map(&form::DURATION),
    "By kind of fault, its longest duration or its largest size. By guarantee, the bound that it \
     must keep.",
);
const SEARCH_FORM: Form = Form::Named {
    name: "search",
    doc: "Narrows what a search draws.",
    form: &Form::Table(&Table::of(&[FAULTS, WITHOUT, SPARE, BOUNDS])),
};

pub(crate) const SECTION: Key =
    Key::optional("search", SEARCH_FORM, "Narrows what a search draws.");

pub(super) fn read(mut fields: Fields, system: &System, catalogue: &Catalogue) -> SearchLimits {
    let own = system.own_faults();
    let mut known = System { is_supervised: true, ..System::default() }.injected();
    known.extend(own.iter().map(SmolStr::as_str));
    let kind = |item: &Item| {
        let name = value::name(item)?;
        position("fault", &name, item.span(), &known).map(|_| name)
    };
    let without = fields.parse(WITHOUT, |item| value::list(item, "a list of faults", kind));
    let without = without.unwrap_or_default();
    let drawn_kind = |item: &Item| kind(item).and_then(|name| drawn(name, item, system, &without));
    let mut limits = SearchLimits {
        faults: fields.parse(FAULTS, |item| value::list(item, "a list of faults", drawn_kind)),
        without,
        spared: fields.parse(SPARE, |item| members(item, system)).into_iter().flatten().collect(),
        ..SearchLimits::default()
    };
    known.retain(|name| catalogue.fault(name).is_none_or(|info| info.lasts == Lasting::For));
    bounds(fields.section(BOUNDS.name), &known, catalogue, &mut limits);
    fields.finish();
    limits
}

/// Errors: no search would draw this kind of fault.
fn drawn(
    kind: SmolStr,
    item: &Item,
    system: &System,
    without: &[SmolStr],
) -> Result<SmolStr, ParseError> {
    let help = match kind.as_str() {
        _ if without.contains(&kind) => "remove it from `faults` or from `without`".into(),
        name if Searched::IfTolerated.includes(name) && !system.tolerates(name) => {
            format!("add `tolerates = [\"{name}\"]` beside the `command` of a member")
        }
        name if Searched::Never.includes(name) || !system.can_draw(name) => "remove it".into(),
        _ => return Ok(kind),
    };
    let title = format!("the search cannot draw `{kind}` for this system");
    Err(ParseError::new(item.span(), title, "never drawn").help(help))
}

/// Reads a list of members and of kinds of members.
fn members(item: &Item, system: &System) -> Result<Vec<SmolStr>, ParseError> {
    let kinds = system.kinds.iter().filter(|kind| !kind.name.is_empty());
    let kinds = kinds.map(|kind| (kind.name.as_str(), &system.nodes[kind.members.clone()]));
    let singles = system.nodes.chunks(1).map(|one| (one[0].as_str(), one));
    let (names, members): (Vec<_>, Vec<_>) = singles.chain(kinds).unzip();
    let named =
        |item: &Item| Ok(members[position("member", &value::name(item)?, item.span(), &names)?]);
    Ok(value::list(item, "a list of members", named)?.concat())
}

fn bounds(mut table: Fields, faults: &[&str], catalogue: &Catalogue, limits: &mut SearchLimits) {
    let bound_of = |guarantee: &str| {
        let info = catalogue.guarantee(guarantee)?;
        let mut durations =
            info.parameters.iter().filter(|one| one.kind == ParameterKind::Duration);
        Some((info.code, durations.find(|one| matches!(one.name, "bound" | "within"))?.name))
    };
    for (name, span, item) in table.entries() {
        let Some(ns) = table.keep(name, value::duration(item)) else { continue };
        if let Some((code, parameter)) = bound_of(name) {
            limits.guarantee_bounds_ns.insert(code.into(), (parameter.into(), ns));
        } else if !faults.contains(&name) {
            let guarantees = catalogue.guarantee_names.iter().map(|(name, _)| *name);
            let known =
                faults.iter().copied().chain(guarantees.filter(|name| bound_of(name).is_some()));
            table.report(unknown("bound", name, span, &Vec::from_iter(known)));
        } else if ns == 0 {
            let mistake = ParseError::new(item.span(), "a fault needs some time", "is zero");
            table.report(mistake.help(format!("to leave it out, write `without = [\"{name}\"]`")));
        } else {
            limits.fault_bounds_ns.insert(name.into(), ns);
        }
    }
}
