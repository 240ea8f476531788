//! Declarations of the keys of scenario and system files.
//!
//! Each key is a constant beside its reader, and belongs to a [`Table`]. The reader, the JSON Schema
//! and the writer all use that constant. A key whose value is a [`Setting`](wrack_history::Setting)
//! can be a [`ParameterInfo`], which needs no reader of its own. Any other key is a [`Key`].

#[cfg(test)]
pub(crate) mod tests;

use wrack_history::SmolStr;
use wrack_history::catalogue::ParameterInfo;

use crate::fields::Item;
use crate::form::Form;
use crate::parse_error::ParseError;
use crate::value;

/// A key of a table. A section is a key of the top-level table.
#[derive(Clone, Copy)]
pub(crate) struct Key {
    pub name: &'static str,
    pub form: Form,
    /// The description that editors show.
    pub doc: &'static str,
    pub is_required: bool,
}

impl Key {
    pub const fn optional(name: &'static str, form: Form, doc: &'static str) -> Self {
        Self { name, form, doc, is_required: false }
    }

    pub const fn required(name: &'static str, form: Form, doc: &'static str) -> Self {
        Self { name, form, doc, is_required: true }
    }

    /// The parameters of the table under this key.
    pub fn parameters(&self) -> &'static [ParameterInfo] {
        match self.form.element() {
            Form::Table(table) | Form::Catalogued(table, _) => table.parameters,
            _ => &[],
        }
    }

    /// Converts a whole number within the declared bounds.
    pub fn whole(&self, item: &Item) -> Result<i64, ParseError> {
        let Form::Whole(min, max) = self.form.element() else {
            unreachable!("`{}` is not declared as a whole number", self.name);
        };
        value::whole(item, min, max)
    }

    /// Converts one of the declared choices.
    pub fn choice(&self, item: &Item) -> Result<SmolStr, ParseError> {
        let Form::Choice(names) = self.form.element() else {
            unreachable!("`{}` is not declared as a choice", self.name);
        };
        value::choice(item, names)
    }
}

impl From<&ParameterInfo> for Key {
    fn from(info: &ParameterInfo) -> Self {
        let is_required = info.default.is_none() && !info.optional;
        Self { name: info.name, form: info.kind.into(), doc: info.doc, is_required }
    }
}

/// The keys that a table can have.
#[derive(Clone, Copy)]
pub(crate) struct Table {
    pub keys: &'static [Key],
    pub parameters: &'static [ParameterInfo],
    /// Groups of keys that are declared beside another reader.
    pub included: &'static [Table],
    /// The form of entries with any other name; `None` if there must be none.
    pub others: Option<&'static Form>,
}

impl Table {
    pub const fn of(keys: &'static [Key]) -> Self {
        Self { keys, parameters: &[], included: &[], others: None }
    }

    pub(crate) const fn of_parameters(parameters: &'static [ParameterInfo]) -> Self {
        Self::of(&[]).with_parameters(parameters)
    }

    pub const fn with_parameters(self, parameters: &'static [ParameterInfo]) -> Self {
        Self { parameters, ..self }
    }

    pub const fn including(self, included: &'static [Table]) -> Self {
        Self { included, ..self }
    }

    pub(crate) const fn with_others(self, form: &'static Form) -> Self {
        Self { others: Some(form), ..self }
    }

    /// Its own keys, its parameters and the keys that it includes.
    pub(crate) fn all_keys(&self) -> Vec<Key> {
        let mut keys = self.keys.to_vec();
        keys.extend(self.parameters.iter().map(Key::from));
        for table in self.included {
            keys.extend(table.all_keys());
        }
        keys
    }

    pub fn names(&self) -> Vec<&'static str> {
        self.all_keys().iter().map(|key| key.name).collect()
    }
}
