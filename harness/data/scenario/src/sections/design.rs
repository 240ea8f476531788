//! `[design]`: the design under test, with its parameters beside its name.

use std::collections::BTreeMap;

use wrack_history::catalogue::{ANY_OTHER, Catalogue, DesignInfo};
use wrack_history::{Settings, SmolStr};

use crate::checks::limit;
use crate::diagnostic::Span;
use crate::fields::Fields;
use crate::form::Form;
use crate::key::{Key, Table};
use crate::parameters;
use crate::parse_error::ParseError;
use crate::schema::catalogued;
use crate::scope::Scope;
use crate::suggestion::find;

pub(crate) const NAME: Key = Key::required("name", Form::Text, "The name of the design.");
pub(crate) const TABLE: Table = Table::of(&[NAME]);

pub(crate) const SECTION: Key = Key::optional(
    "design",
    Form::Catalogued(&TABLE, catalogued::designs),
    "The design under test, with its parameters.",
);

#[derive(Default)]
pub(crate) struct Design {
    pub name: SmolStr,
    pub parameters: Settings,
    /// The positions of the parameters that the file sets.
    pub spans: BTreeMap<&'static str, Span>,
}

/// Reads the section, and stores the design and its nodes in `scope`.
pub(crate) fn read(root: &mut Fields, scope: &mut Scope) -> Design {
    let mut fields = root.required_section(SECTION.name);
    let Some(design) = fields.look_up(NAME.name, |name, span| named(&name, span, scope.catalogue))
    else {
        return Design::default();
    };
    let name = SmolStr::new_static(design.name);
    if let Some((what, limit)) = limit::unknown(design, scope) {
        let title = format!("a limit of `{name}` refers to `{what}`, which does not exist");
        let help = format!("its `tolerates` contains \"{limit}\"");
        fields.report(
            ParseError::new(fields.place_of(NAME.name), title, "an error in the design").help(help),
        );
    }
    let given = parameters::read(&mut fields, design.parameters, scope);
    scope.design = Some(design);
    scope.nodes = given.sound.then(|| (design.nodes)(&given.settings));
    if let Some(nodes) = &scope.nodes {
        let span = given.spans.get("nodes").unwrap_or(&fields.span);
        fields.keep("nodes", scope.node_count(nodes, span.clone()));
    }
    fields.finish();
    Design { name, parameters: given.settings, spans: given.spans }
}

fn named(name: &str, span: Span, catalogue: &Catalogue) -> Result<&'static DesignInfo, ParseError> {
    if let Some(why) = catalogue.missing(name).filter(|_| catalogue.design(name).is_some()) {
        return Err(ParseError::new(
            span,
            format!("the service `{name}` cannot run in this program"),
            "its engine is missing",
        )
        .help(why));
    }
    find("design", (name, span.clone()), &catalogue.designs, |info| info.name).map_err(|unknown| {
        let title = format!("the design `{name}` is not in this program");
        match (catalogue.missing(name), catalogue.missing(ANY_OTHER)) {
            (Some(why), _) => ParseError::new(span, title, "not included").help(why),
            (None, Some(why)) => unknown.help(why),
            (None, None) => unknown,
        }
    })
}

#[cfg(test)]
mod tests {
    use crate::testing::{check, check_on_small_engine};

    #[test]
    fn an_engine_limits_the_number_of_nodes() {
        check_on_small_engine(
            "[design]\nname = \"raft\"\nnodes = «11»",
            "`design.nodes`: 11 nodes are too many for small\nit supports at most 10\nchoose another engine",
        );
    }

    #[test]
    fn a_design_of_another_build_is_not_reported_as_unknown() {
        check(
            "[design]\nname = «\"raft-tikv\"»\nnodes = 5",
            "the design `raft-tikv` is not in this program\nanother program has it",
        );
    }

    #[test]
    fn a_design_is_one_that_exists() {
        check(
            "[design]\nname = «\"rfat\"»\nnodes = 5",
            "unknown design `rfat`\ndid you mean `raft`?\nthere are: `cache`, `ledger`, `raft`",
        );
        check("«[design]»\nnodes = 5", "missing key `name` in `design`");
        check("# no design", "missing section `[design]`");
    }

    #[test]
    fn a_parameter_is_one_of_the_design_and_required_ones_are_there() {
        check(
            "[design]\nname = \"raft\"\n«nodse» = 5",
            "unknown key `nodse` in `design`\ndid you mean `nodes`?",
        );
        check(
            "[design]\nname = \"raft\"\nnodes = «99»",
            "`design.nodes`: 99 is out of bounds\nmust be from 1 to 25",
        );
        check(
            "«[design]»\nname = \"cache\"\n[workload]\nname = \"register\"\nmix = { read = 1 }",
            "missing key `ttl` in `design`",
        );
    }

    #[test]
    fn names_of_nodes_are_not_checked_if_their_number_is_wrong() {
        check(
            "[design]\nname = \"raft\"\nnodes = «\"nine\"»\n[[fault]]\nkind = \"crash\"\ntarget = \"n9\"\nat = \"1s\"",
            "`design.nodes`: expected a whole number, found a string",
        );
    }
}
