//! The values that the law tries for a key.

use serde_json::{Map, Value, json};
use wrack_history::SmolStr;

use super::Law;
use super::places::forms;

/// Values of every form that the schema allows. Texts are names from the file.
pub fn of_key(law: &Law, key: &str, schema: &Value, file: &Value, nodes: &[SmolStr]) -> Vec<Value> {
    let mut words = Vec::new();
    for section in ["service", "balancer", "store", "cache", "queue", "external", "regions"] {
        for (name, part) in file[section].as_object().into_iter().flatten() {
            words.push(name.as_str());
            words.extend(
                part["endpoint"].as_object().into_iter().flat_map(Map::keys).map(String::as_str),
            );
        }
    }
    let workload = file["workload"]["name"].as_str().and_then(|name| law.names.workload(name));
    words.extend(workload.iter().flat_map(|info| info.functions).map(|name| &**name));
    words.extend(nodes.iter().map(SmolStr::as_str).chain(["client-1", "client-2"]));
    let mut values = law.stages.values(key).cloned().unwrap_or_default();
    for value in of_schema(law, schema, &words) {
        values.extend((!values.contains(&value)).then_some(value));
    }
    values
}

fn of_schema(law: &Law, schema: &Value, words: &[&str]) -> Vec<Value> {
    let name = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next());
    if let Some(values) = name.and_then(|name| law.stages.values(name)) {
        return values.clone();
    }
    let inner = forms(&law.schema, schema);
    if !inner.is_empty() {
        return inner.into_iter().flat_map(|form| of_schema(law, form, words)).collect();
    }
    if let Some(choices) = schema["enum"].as_array() {
        return choices.clone();
    }
    match schema["type"].as_str() {
        _ if schema.get("const").is_some() => vec![schema["const"].clone()],
        Some("boolean") => vec![true.into(), false.into()],
        Some("number") => vec![json!(0.5), json!(2)],
        Some("integer") => {
            let min = schema["minimum"].as_i64().unwrap_or(i64::MIN);
            let max = schema["maximum"].as_i64().unwrap_or(i64::MAX);
            let mut values = Vec::new();
            for sample in law.stages.values("integer").unwrap() {
                let value = Value::from(sample.as_i64().unwrap().clamp(min, max));
                values.extend((!values.contains(&value)).then_some(value));
            }
            values
        }
        Some("string") => words.iter().map(|word| Value::from(*word)).collect(),
        Some("array") => {
            of_schema(law, &schema["items"], words).into_iter().map(|one| json!([one])).collect()
        }
        Some("object") => tables(law, schema, words),
        _ => Vec::new(),
    }
}

/// Tables with the required keys.
fn tables(law: &Law, schema: &Value, words: &[&str]) -> Vec<Value> {
    let mut tables = vec![json!({})];
    for key in schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        let mut values = law.stages.values(key).cloned().unwrap_or_default();
        values.extend(of_schema(law, &schema["properties"][key], words));
        let with = |value: &Value| {
            let mut longer = tables.clone();
            longer.iter_mut().for_each(|table| table[key] = value.clone());
            longer
        };
        tables = values.iter().flat_map(with).take(law.stages.number("tables_max")).collect();
    }
    tables
}
