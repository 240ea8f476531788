//! `[[guarantee]]`: guarantees, with their bounds, in addition to those of the design.

use wrack_history::Setting;

use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::scenario::Promise;
use crate::schema::catalogued;
use crate::scope::Scope;
use crate::value;

pub(crate) const CODE: Key =
    Key::required("code", Form::Text, "The name or code of the guarantee.");
pub(crate) const TABLE: Table = Table::of(&[CODE]);

pub(crate) const SECTION: Key = Key::optional(
    "guarantee",
    Form::List(&Form::Catalogued(&TABLE, catalogued::guarantees)),
    "A guarantee in addition to those of the design.",
);

/// Reads every guarantee with the place of its code, and stores their codes in `scope`.
pub(crate) fn read(root: &mut Fields, scope: &mut Scope) -> (Vec<Promise>, Vec<Span>) {
    let mut seen = Vec::new();
    let promises = root.list(SECTION.name).into_iter();
    let promises = promises.filter_map(|fields| promise(fields, &mut seen, scope));
    let promises = promises.collect::<Vec<_>>();
    scope.promised = promises.iter().map(|promise| promise.code.clone()).collect();
    (promises, seen.into_iter().map(|(_, span)| span).collect())
}

fn promise(mut fields: Fields, seen: &mut Vec<(String, Span)>, scope: &Scope) -> Option<Promise> {
    let item = fields.need(CODE.name)?;
    let code = fields.accept(value::guarantee(item, scope.catalogue, ("guarantee", &[])))?;
    let info = scope.catalogue.guarantee(&code)?;
    if scope.has_architecture && !wrack_guarantees::profile(&code).is_liveness {
        let name = wrack_guarantees::profile(&code).name;
        let title = format!("in an architecture, only an endpoint can promise `{name}`");
        let help = "write it under `promises` in the section of the endpoint that users call";
        fields.report(ParseError::new(item.span(), title, "applies to no endpoint").help(help));
    }
    if let Some((_, first)) = seen.iter().find(|(other, _)| *other == code) {
        let title = format!("duplicate guarantee `{code}`");
        let mistake = ParseError::new(item.span(), title, "repeated here");
        fields.report(mistake.related(first.clone(), "first entry"));
    }
    seen.push((code.to_string(), item.span()));
    let given = parameters::read(&mut fields, info.parameters, scope);
    fields.finish();
    let mut defaults = given.settings.clone();
    defaults.0.retain(|name, setting| {
        matches!(setting, Setting::Duration(_)) && !given.spans.contains_key(name.as_str())
    });
    Some(Promise { code, settings: given.settings, defaults })
}

#[cfg(test)]
mod tests {
    use crate::testing::check;

    #[test]
    fn a_guarantee_has_a_code_and_bounds_and_appears_once() {
        check(
            "[[guarantee]]\ncode = «\"STALLE\"»",
            "unknown guarantee `STALLE`\ndid you mean `STALE`?",
        );
        check("«[[guarantee]]»\ncode = \"STALE\"", "missing key `bound` in `guarantee`");
        check(
            "[[guarantee]]\ncode = \"LIN\"\n«bound» = \"5s\"",
            "unknown key `bound` in `guarantee`\nvalid keys: `code`",
        );
        check(
            "[[guarantee]]\ncode = \"LIN\"\n[[guarantee]]\ncode = «\"LIN\"»",
            "duplicate guarantee `LIN`\nfirst entry",
        );
    }
}
