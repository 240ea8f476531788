//! `{ file = "values.yaml", key = "api.timeout" }`: one setting of a configuration file.

use toml::Value;
use wrack_history::gate::ImportedValue;
use wrack_history::setting::percent;

use super::configuration::{self, Problem, Selected};
use super::document::Node;
use super::reference::Found;
use super::scalar;
use crate::fields::{Fields, Item};
use crate::form::Form;
use crate::overrides::owned;
use crate::{decimal, sections, value};

pub(super) struct Setting {
    key: String,
    unit: Option<String>,
    /// The Kubernetes object that has it.
    object: Option<String>,
    /// Its value if the file omits it.
    default: Option<String>,
    /// What to add to a whole number, such as 1 to a number of retries.
    add: Option<i64>,
}

impl Setting {
    pub fn read(fields: &mut Fields, key: String, unit: Option<String>) -> Self {
        let single = |item: &Item<'_>| match owned(item) {
            Some(Value::String(text)) => Ok(text),
            Some(other @ (Value::Integer(_) | Value::Float(_) | Value::Boolean(_))) => {
                Ok(other.to_string())
            }
            _ => Err(value::mismatch(item, "a single value")),
        };
        Self {
            key,
            unit,
            object: fields.read("object", value::text).map(String::from),
            default: fields.read("default", single),
            add: fields.read("add", |item| value::whole(item, -1_000_000, 1_000_000)),
        }
    }

    pub fn look_up(&self, documents: &[Node], file: &str) -> Result<Found, Problem> {
        let key = &self.key;
        let documents = configuration::documents(documents, self.object.as_deref(), file)?;
        let (stated, line) = match configuration::select(&documents, key, file)? {
            Selected::Text { text, line } => (Some(text), line),
            Selected::Absent { line, .. } if self.default.is_some() => (None, line),
            Selected::Absent { problem, .. } => return Err(problem),
        };
        let wrong = |expected: &str| Problem {
            title: match stated {
                Some(_) => format!("`{key}` in {file}:{line} is not {expected}"),
                None => format!("the `default` of `{key}` is not {expected}"),
            },
            help: "the value is not shown, because it could be a secret".into(),
        };
        let text = stated.or(self.default.as_deref()).unwrap_or_default();
        let read = scalar::convert(key, text, self.unit.as_deref()).map_err(wrong)?;
        let shown = read.as_str().map_or_else(|| read.to_string(), String::from);
        let notice = match stated {
            Some(_) => format!("read {key} = {read} from {file}"),
            None => format!("{file} does not set {key}: using the default {read}"),
        };
        let value = match self.add {
            Some(add) => read
                .as_integer()
                .ok_or_else(|| wrong("a whole number, which `add` needs"))?
                .saturating_add(add)
                .into(),
            None => read,
        };
        let owner = self.object.clone().unwrap_or_else(|| file.into());
        let values = vec![ImportedValue {
            owner,
            name: key.clone(),
            text: stated.map(|_| shown),
            file: file.into(),
            line,
        }];
        Ok(Found { value, notice, values })
    }
}

/// What an imported value means for the key at `path`, if a scenario spells that differently: 0.2 is a share of 20%, and a
/// timeout of zero is none.
pub(super) fn respelled(value: &Item<'_>, path: &[String]) -> Option<String> {
    let path = Vec::from_iter(path.iter().map(String::as_str));
    let keys = Form::Table(&sections::ROOT).keys_at(&path);
    let is_share = |form| matches!(form, Form::Named { name: "share", .. });
    let can_be_none = |form| {
        matches!(form, Form::AnyOf([Form::Named { name: "duration", .. }, Form::Choice(["none"])]))
    };
    let number = value::digits(value);
    if keys.iter().any(|key| is_share(key.form)) {
        // A bare 1 could also mean 1%.
        let is_fraction = value.get_ref().is_float() || number == Some("0");
        return decimal::millionths(number.filter(|_| is_fraction)?)
            .filter(|share| *share <= 1_000_000)
            .map(percent);
    }
    let is_zero = number == Some("0") || value::duration(value).is_ok_and(|ns| ns == 0);
    (is_zero && keys.iter().any(|key| can_be_none(key.form))).then(|| "none".into())
}
