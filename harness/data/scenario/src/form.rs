//! The kinds of values that a [key](crate::key) can have, and the forms that several sections share.

use serde_json::{Value, json};
use wrack_history::catalogue::ParameterKind;

use crate::key::{Key, Table};
use crate::schema::builder::Builder;
use crate::{delay, secret, target};

/// What a value looks like. Rules that involve other values are left to the reader.
#[derive(Clone, Copy)]
pub(crate) enum Form {
    /// Any value; only the reader checks it.
    Any,
    Flag,
    Text,
    /// A text that matches a regular expression, with examples.
    Pattern(&'static str, &'static [&'static str]),
    /// A whole number between two bounds, both included.
    Whole(i64, i64),
    Choice(&'static [&'static str]),
    List(&'static Form),
    NonEmptyList(&'static Form),
    /// A table in which the user chooses the names.
    Map(&'static Form),
    Table(&'static Table),
    AnyOf(&'static [Form]),
    /// A form with a description of its own.
    Described(&'static str, &'static Form),
    /// A form that the schema defines once, under this name in `$defs`.
    Named {
        name: &'static str,
        doc: &'static str,
        form: &'static Form,
    },
    /// A named form inside itself, which a constant cannot refer to directly.
    Recursive(fn() -> Form),
    /// A table that names an entry of the catalogue, which adds or removes keys. The function
    /// returns its schema.
    Catalogued(&'static Table, fn(&mut Builder) -> Value),
    /// A value without declared keys, whose schema the other forms cannot express.
    Custom(fn(&mut Builder) -> Value),
}

impl Form {
    /// The form without its name, and without the lists and maps around it.
    pub fn element(self) -> Self {
        match self {
            Self::List(form)
            | Self::NonEmptyList(form)
            | Self::Map(form)
            | Self::Described(_, form)
            | Self::Named { form, .. } => form.element(),
            _ => self,
        }
    }

    /// The declarations of the key at `path`, such as `["invariant", "0", "value"]`. A value with
    /// several forms can have more than one.
    pub(crate) fn keys_at(self, path: &[&str]) -> Vec<Key> {
        let Some((name, rest)) = path.split_first() else { return Vec::new() };
        let unnamed = |form: &Self| Key::optional("", *form, "");
        let key = match self {
            Self::Described(_, form) | Self::Named { form, .. } => return form.keys_at(path),
            Self::Recursive(form) => return form().keys_at(path),
            Self::AnyOf(forms) => {
                return forms.iter().flat_map(|form| form.keys_at(path)).collect();
            }
            Self::List(form) | Self::NonEmptyList(form) | Self::Map(form) => Some(unnamed(form)),
            Self::Table(table) | Self::Catalogued(table, _) => {
                let declared = table.all_keys().into_iter().find(|key| key.name == *name);
                declared.or(table.others.map(unnamed))
            }
            _ => None,
        };
        match key {
            Some(key) if rest.is_empty() => vec![key],
            Some(key) => key.form.keys_at(rest),
            None => Vec::new(),
        }
    }
}

impl From<ParameterKind> for Form {
    fn from(kind: ParameterKind) -> Self {
        match kind {
            ParameterKind::Duration => DURATION,
            ParameterKind::Offset => OFFSET,
            ParameterKind::PerMillion => SHARE,
            ParameterKind::Delay => delay::FORM,
            ParameterKind::Target => target::FORM,
            ParameterKind::Groups => target::GROUPS_FORM,
            ParameterKind::Failpoint => FAILPOINT,
            ParameterKind::Messages => MESSAGES,
            ParameterKind::Value { .. } => OPERATION_VALUE,
            ParameterKind::Function | ParameterKind::Name => Self::Text,
            ParameterKind::Flag => Self::Flag,
            ParameterKind::Choice(names) => Self::Choice(names),
            ParameterKind::Integer { min, max } => Self::Whole(min, max),
        }
    }
}

/// A number that [`milli`](crate::value::milli) accepts.
pub(crate) const MILLI: Form =
    Form::Custom(|_| json!({ "type": "number", "minimum": 0.001, "maximum": 10 }));

pub(crate) const PLAIN_WORDS: Form = Form::Named {
    name: "plain_words",
    doc: "Plain text that is not empty.",
    form: &Form::Pattern(r"\S", &[]),
};

pub(crate) const SECRET: Key = Key::required(secret::KEY, PLAIN_WORDS, "The secret text.");
pub(crate) const WORDS: Form = Form::Named {
    name: "words",
    doc: "Text that is not empty.",
    form: &Form::AnyOf(&[
        Form::Described("Plain text.", &PLAIN_WORDS),
        Form::Described(
            "A text that never appears in a result: Wrack replaces it with a placeholder.",
            &Form::Table(&Table::of(&[SECRET])),
        ),
    ]),
};

/// The law "every key matters" exempts the forms whose names start with `descriptive_`.
pub(crate) const DESCRIPTIVE_WORDS: Form = Form::Named {
    name: "descriptive_words",
    doc: "Text for readers, which no run depends on.",
    form: &WORDS,
};

pub(crate) const TEXTS: Form = Form::Named {
    name: "texts",
    doc: "A text, or a list of texts.",
    form: &Form::AnyOf(&[Form::Text, Form::List(&Form::Text)]),
};

pub(crate) const DURATION: Form = Form::Named {
    name: "duration",
    doc: "A number and one of `ns`, `us`, `ms`, `s`, `m`, `h`.",
    form: &Form::Pattern(r"^[0-9]+(\.[0-9]{1,18})?\s*(ns|us|ms|s|m|h)\s*$", &["150ms"]),
};

const OFFSET: Form = Form::Named {
    name: "offset",
    doc: "A duration that may have a sign.",
    form: &Form::Pattern(r"^[+-]?[0-9]+(\.[0-9]{1,18})?\s*(ns|us|ms|s|m|h)\s*$", &["-2s"]),
};

pub(crate) const SHARE: Form = Form::Named {
    name: "share",
    doc: "From 0% to 100%, with at most four decimals.",
    form: &Form::Pattern(r"^\s*0*(100(\.0+)?|[0-9]{1,2}(\.[0-9]{1,4}0*)?)\s*%\s*$", &["2%"]),
};

pub(crate) const RATE: Form = Form::Named {
    name: "rate",
    doc: "A number per second, minute or hour.",
    form: &Form::Pattern(r"^\s*[0-9]+(\.[0-9]{1,6})?\s*/\s*[smh]\s*$", &["50/s", "10/m"]),
};

pub(crate) const QUANTILE: Form = Form::Named {
    name: "quantile",
    doc: "The value below which this percentage of the measurements lies.",
    form: &Form::Pattern(r"^p0*[0-9]{1,3}(\.[0-9]{1,4}0*)?$", &["p99"]),
};

pub(crate) const EXPECTED: Form =
    Form::Named { name: "expected", doc: "`valid`, or the code of an anomaly.", form: &Form::Text };

pub(crate) const ANOMALY: Form = Form::Named {
    name: "anomaly",
    doc: "The code of an anomaly, which is that of the violated guarantee.",
    form: &Form::Text,
};

const FAILPOINT: Form =
    Form::Named { name: "failpoint", doc: "A failpoint of the design.", form: &Form::Text };

const MESSAGES: Form = Form::Named {
    name: "messages",
    doc: "Kinds of messages: a name that all designs have, or one of this design.",
    form: &Form::Text,
};

const OPERATION_VALUE: Form = Form::Named {
    name: "operation_value",
    doc: "The argument of an operation.",
    form: &Form::AnyOf(&[
        Form::Whole(i64::MIN, i64::MAX),
        Form::Text,
        Form::Flag,
        Form::List(&Form::Recursive(operation_value)),
    ]),
};

fn operation_value() -> Form {
    OPERATION_VALUE
}
