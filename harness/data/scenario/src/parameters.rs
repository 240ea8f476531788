//! Parameters: keys that are described by a table of [`ParameterInfo`]s, with their defaults.
//!
//! The catalogue describes the parameters of designs, workloads, faults and guarantees. The fixed
//! sections of a scenario file are described in the same way, so that one reader and one schema
//! generator are enough.

use std::collections::BTreeMap;

use wrack_history::Target;
use wrack_history::catalogue::{Contradiction, ParameterInfo, ParameterKind};
use wrack_history::region::Region;
use wrack_history::setting::{Delay, Setting, Settings};

use crate::diagnostic::Span;
use crate::fields::{Fields, Item};
use crate::parse_error::ParseError;
use crate::scope::Scope;
use crate::target;
use crate::value;

/// Parameters that were read, with their positions.
pub(crate) struct Given {
    /// Every parameter that the file sets or that has a default.
    pub settings: Settings,
    /// The positions of the parameters that the file sets.
    pub spans: BTreeMap<&'static str, Span>,
    /// Whether they contain no mistake.
    pub sound: bool,
}

/// Reads every parameter of `infos`, and fills in the defaults.
pub(crate) fn read(fields: &mut Fields, infos: &[ParameterInfo], scope: &Scope) -> Given {
    let mut given = read_given(fields, infos, scope);
    for info in infos {
        let present = given.spans.contains_key(info.name);
        match info.default.map(Setting::from) {
            Some(default) if !given.settings.0.contains_key(info.name) => {
                if !present {
                    fields.default(info.name, &default);
                }
                given.settings.0.insert(info.name.into(), default);
            }
            None if !info.optional && !present => {
                fields.report_missing(info.name);
                given.sound = false;
            }
            _ => {}
        }
    }
    judge_together(fields, infos, &mut given, scope);
    given
}

/// Reports settings of which the fault or design would ignore one.
pub(crate) fn judge_together(
    fields: &Fields,
    infos: &[ParameterInfo],
    given: &mut Given,
    scope: &Scope,
) {
    if !given.sound {
        return;
    }
    let find = |info: &ParameterInfo| info.contradiction.and_then(|find| find(&given.settings));
    for Contradiction { parameter, reason } in infos.iter().filter_map(find).collect::<Vec<_>>() {
        let place = fields.place_of(parameter);
        let mut mistake = ParseError::new(place, reason, "conflicts with the other settings");
        if let Some(Setting::Target(target)) = given.settings.0.get(parameter)
            && let Some(region) = scope.regions.iter().find(|region| is_region(target, region))
        {
            let nodes = region.nodes.join("`, `");
            mistake = mistake.help(format!(
                "check `nodes` in `[regions.{}]`, which lists `{nodes}`",
                region.name
            ));
        }
        fields.report(mistake);
        given.sound = false;
    }
}

fn is_region(target: &Target, region: &Region) -> bool {
    match target {
        Target::Node(name) => region.nodes == std::slice::from_ref(name),
        Target::Nodes(names) => region.nodes == *names,
        _ => false,
    }
}

/// Reads the parameters of `infos` that the file sets, without defaults.
pub(crate) fn read_given(fields: &mut Fields, infos: &[ParameterInfo], scope: &Scope) -> Given {
    let mut given = Given { settings: Settings::default(), spans: BTreeMap::new(), sound: true };
    for info in infos {
        let Some(item) = fields.get(info.name) else {
            continue;
        };
        given.spans.insert(info.name, item.span());
        match setting(fields, info, item, scope) {
            Some(setting) => drop(given.settings.0.insert(info.name.into(), setting)),
            None => given.sound = false,
        }
    }
    given
}

/// Reads one setting. If it is wrong, reports the mistake and returns `None`.
pub(crate) fn setting<'a>(
    fields: &Fields<'a>,
    info: &ParameterInfo,
    item: &'a Item<'a>,
    scope: &Scope,
) -> Option<Setting> {
    let (path, findings) = (fields.path_of(info.name), fields.findings);
    match info.kind {
        ParameterKind::Delay => crate::delay::delay(item, &path, findings).map(Setting::Delay),
        ParameterKind::Target => target::target(item, &path, findings, scope).map(Setting::Target),
        ParameterKind::Groups => target::groups(item, &path, findings, scope).map(Setting::Groups),
        ParameterKind::Failpoint | ParameterKind::Function | ParameterKind::Messages => {
            let name = fields.keep(info.name, value::name(item))?;
            let known = match info.kind {
                ParameterKind::Failpoint => scope.failpoint(&name, item.span()),
                ParameterKind::Function => scope.function(&name, item.span()),
                _ => scope.messages(&name, item.span()),
            };
            fields.accept(known).map(|()| Setting::Choice(name))
        }
        kind => fields.keep(info.name, simple(kind, item)),
    }
}

fn simple(kind: ParameterKind, item: &Item) -> Result<Setting, ParseError> {
    Ok(match kind {
        ParameterKind::Duration => Setting::Duration(value::duration(item)?),
        ParameterKind::Offset => Setting::Offset(value::offset(item)?),
        ParameterKind::Integer { min, max } => Setting::Integer(value::whole(item, min, max)?),
        ParameterKind::PerMillion => Setting::PerMillion(value::share(item)?),
        ParameterKind::Flag => Setting::Flag(value::flag(item)?),
        ParameterKind::Choice(names) => Setting::Choice(value::choice(item, names)?),
        ParameterKind::Name => Setting::Choice(value::name(item)?),
        ParameterKind::Value { max } => Setting::Value(value::value(item, max)?),
        other => unreachable!("{other:?} is not read from a single value"),
    })
}

/// Whether the parameter selects the targets of a fault.
pub(crate) fn is_aim(info: &ParameterInfo) -> bool {
    matches!(info.kind, ParameterKind::Target | ParameterKind::Groups)
}

impl Given {
    /// A duration that has a default, in nanoseconds.
    pub fn duration(&self, name: &str) -> u64 {
        self.settings.duration(name).expect("the duration has a default")
    }

    /// A whole number that has a default.
    pub fn integer(&self, name: &str) -> i64 {
        self.settings.integer(name).expect("the number has a default")
    }

    /// A share that has a default, in millionths.
    pub fn share(&self, name: &str) -> u32 {
        self.settings.per_million(name).expect("the share has a default")
    }

    /// A delay that has a default.
    pub fn delay(&self, name: &str) -> Delay {
        self.settings.delay(name).expect("the delay has a default")
    }

    /// The position of a parameter that the file sets.
    pub fn span(&self, name: &str) -> Option<Span> {
        self.spans.get(name).cloned()
    }

    /// Reports a mistake for each of these durations that the file sets to zero.
    pub fn positive(&self, fields: &Fields, names: &[&'static str]) {
        for name in names {
            if let (Some(0), Some(span)) = (self.settings.duration(name), self.span(name)) {
                let mistake = ParseError::new(span, "must be longer than zero", "is zero");
                fields.keep::<()>(name, Err(mistake));
            }
        }
    }
}
