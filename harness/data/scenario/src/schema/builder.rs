//! Turns declarations into JSON Schema.

use serde_json::{Map, Value, json};
use wrack_history::catalogue::{Catalogue, DefaultSetting, ParameterInfo};
use wrack_history::setting::Setting;

use crate::form::Form;
use crate::key::{Key, Table};
use crate::schema::object::Object;
use crate::target;

/// Builds schemas, and collects the named forms that they refer to.
pub(crate) struct Builder<'a> {
    pub catalogue: &'a Catalogue,
    pub(super) definitions: Map<String, Value>,
}

impl<'a> Builder<'a> {
    pub(super) fn new(catalogue: &'a Catalogue) -> Self {
        Self { catalogue, definitions: Map::new() }
    }

    pub(crate) fn form(&mut self, form: Form) -> Value {
        match form {
            Form::Any => json!({}),
            Form::Flag => json!({ "type": "boolean" }),
            Form::Text => json!({ "type": "string" }),
            Form::Pattern(pattern, []) => json!({ "type": "string", "pattern": pattern }),
            Form::Pattern(pattern, examples) => {
                json!({ "type": "string", "pattern": pattern, "examples": examples })
            }
            Form::Whole(i64::MIN, i64::MAX) => json!({ "type": "integer" }),
            Form::Whole(min, i64::MAX) => json!({ "type": "integer", "minimum": min }),
            Form::Whole(min, max) => json!({ "type": "integer", "minimum": min, "maximum": max }),
            Form::Choice(names) => json!({ "enum": names }),
            Form::List(item) => json!({ "type": "array", "items": self.form(*item) }),
            Form::NonEmptyList(item) => {
                json!({ "type": "array", "items": self.form(*item), "minItems": 1 })
            }
            Form::Map(entry) => {
                json!({ "type": "object", "additionalProperties": self.form(*entry) })
            }
            Form::Table(table) => self.table(table).build(),
            Form::AnyOf(forms) => {
                json!({ "anyOf": Vec::from_iter(forms.iter().map(|form| self.form(*form))) })
            }
            Form::Described(doc, form) => self.described(doc, *form),
            Form::Named { name, doc, form } => self.reference(name, doc, *form),
            Form::Recursive(form) => self.form(form()),
            Form::Catalogued(_, schema) | Form::Custom(schema) => schema(self),
        }
    }

    pub(super) fn table(&mut self, table: &Table) -> Object {
        let mut object = self.parameters(table.parameters).and(self.keys(table.keys));
        for included in table.included {
            object = object.and(self.table(included));
        }
        object.others = table.others.map(|form| self.form(*form));
        object
    }

    pub(super) fn keys(&mut self, keys: &[Key]) -> Object {
        let mut object = Object::default();
        for key in keys {
            object = object.with(*key, self.form(key.form));
        }
        object
    }

    pub(super) fn parameters(&mut self, parameters: &[ParameterInfo]) -> Object {
        let mut object = Object::default();
        for info in parameters {
            let mut schema = self.form(info.kind.into());
            if let Some(default) = info.default {
                schema["default"] = default_of(default);
            }
            object = object.with(info.into(), schema);
        }
        object
    }

    fn described(&mut self, doc: &str, form: Form) -> Value {
        let mut schema = self.form(form);
        schema["description"] = doc.into();
        schema
    }

    fn reference(&mut self, name: &str, doc: &str, form: Form) -> Value {
        if !self.definitions.contains_key(name) {
            // Reserving the name first ends the recursion of a form that contains itself.
            self.definitions.insert(name.into(), Value::Null);
            self.definitions[name] = self.described(doc, form);
        }
        json!({ "$ref": format!("#/$defs/{name}") })
    }
}

/// A default as it is written in a file.
fn default_of(default: DefaultSetting) -> Value {
    match default {
        DefaultSetting::Integer(integer) => integer.into(),
        DefaultSetting::Flag(flag) => flag.into(),
        DefaultSetting::All => json!({ target::SOME.name: "all" }),
        DefaultSetting::Clients => json!({ target::SOME.name: "clients" }),
        other => Setting::from(other).to_string().into(),
    }
}
