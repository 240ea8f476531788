//! Schemas of objects with a fixed set of keys.

use serde_json::{Map, Value, json};

use crate::key::Key;

#[derive(Default)]
pub(super) struct Object {
    description: Option<String>,
    properties: Map<String, Value>,
    required: Vec<&'static str>,
    /// The schema of entries with other names; `None` if there must be none.
    pub others: Option<Value>,
}

impl Object {
    /// Adds a key with the schema of its value, or replaces the key of the same name.
    pub fn with(self, key: Key, mut schema: Value) -> Self {
        let mut object = self.without(key.name);
        schema["description"] = key.doc.into();
        object.properties.insert(key.name.into(), schema);
        if key.is_required {
            object.required.push(key.name);
        }
        object
    }

    pub fn without(mut self, name: &str) -> Self {
        self.properties.remove(name);
        self.required.retain(|required| *required != name);
        self
    }

    /// Adds the keys of `other`, which replace keys of the same name.
    pub fn and(mut self, other: Self) -> Self {
        self.required.retain(|name| !other.properties.contains_key(*name));
        self.required.extend(other.required);
        self.properties.extend(other.properties);
        self
    }

    /// Restricts `key` to this name, and describes the object with the first paragraph of `doc`.
    pub fn named(mut self, key: Key, name: &str, doc: &str) -> Self {
        self.description = doc.trim().split("\n\n").next().map(str::to_owned);
        self.with(key, json!({ "const": name }))
    }

    pub(crate) fn all_optional(mut self) -> Self {
        self.required.clear();
        self
    }

    pub fn build(self) -> Value {
        let mut object = json!({
            "type": "object",
            "properties": self.properties,
            "required": self.required,
            "additionalProperties": self.others.unwrap_or(Value::Bool(false)),
        });
        if let Some(description) = self.description {
            object["description"] = description.into();
        }
        object
    }
}
