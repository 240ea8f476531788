//! The JSON Schema of a scenario file, for editors and for other tools.
//!
//! The forms of values come from the types in [`forms`], sections from the tables of parameters
//! that the reader uses, and names from the catalogue.

mod forms;
mod object;
mod sections;
mod slo;
mod system;

use std::sync::LazyLock;

use serde_json::{Value, json};
use wrack_history::catalogue::{Catalogue, MESSAGES, SENT_UNSYNCED};

use crate::schema::sections::Builder;
use crate::scope::{facts, names};

/// The JSON Schema (draft 2020-12) of the scenario files that use the names of `catalogue`.
///
/// It accepts every file that [`read`](crate::read) accepts. Rules that JSON Schema cannot express,
/// such as overlapping or intolerable faults, are only checked by `read`.
pub fn schema(catalogue: &Catalogue) -> Value {
    let mut builder = Builder::new(catalogue);
    let sections = builder.sections();
    let variants = catalogue.designs.iter().map(|design| builder.variants_of(design)).collect();
    let mut root = builder.root();
    root["title"] = json!("Wrack scenario");
    for (name, section) in sections.into_iter().chain(comparisons()) {
        root["properties"][name] = section;
    }
    let file = json!({ "type": "string", "description": "The file that describes the system." });
    root["properties"]["system"] = json!({ "anyOf": [root["properties"]["system"], file] });
    let required = root["required"].as_array_mut().expect("the title is required");
    required.push(json!("workload"));
    // Without both, the command line names the system.
    root["not"] = json!({ "required": ["design", "system"] });
    root["allOf"] = variants;
    root["dependentSchemas"]["design"] = functions_of_workloads(catalogue);
    fill_in_names(&mut root["$defs"], catalogue);
    root
}

/// The keys that change other keys. Only the reader checks their settings.
fn comparisons() -> [(&'static str, Value); 5] {
    [
        ("alternative", "string", "The alternative to run."),
        ("alternatives", "object", "Named sets of changes to this file, which a sweep compares."),
        ("compare", "object", "One or two keys, each with a list of values that a sweep compares."),
        ("set", "array", "Settings from the command line, in the copy that a result contains."),
        ("variant", "string", "The variant to run in the place of `reference`."),
    ]
    .map(|(key, kind, doc)| (key, json!({ "type": kind, "description": doc })))
}

/// Only a system has operations of its own, so a design is called with the functions of its workload.
fn functions_of_workloads(catalogue: &Catalogue) -> Value {
    let each = catalogue.workloads.iter().map(|info| {
        let known = json!({ "enum": info.functions });
        let named = json!({ "properties": { "name": { "const": info.name } } });
        json!({
            "if": { "properties": { "workload": named } },
            "then": { "properties": {
                "workload": { "properties": { "mix": { "propertyNames": known } } },
                "operation": { "items": { "properties": { "function": known } } },
            } },
        })
    });
    json!({ "allOf": Vec::from_iter(each) })
}

/// The JSON Schema of a file that describes a running system alone.
pub fn system_schema(catalogue: &Catalogue) -> Value {
    let mut builder = Builder::new(catalogue);
    let system = builder.system();
    let mut root = builder.root();
    root["title"] = json!("Wrack system");
    root["properties"] = json!({ "system": system });
    root["required"] = json!(["system"]);
    fill_in_names(&mut root["$defs"], catalogue);
    root
}

/// Whether `[system]` can have a key with this dotted path, such as `system.invariant.0.value`. The keys of other sections
/// depend on the catalogue, and their readers check them only when the name or kind is known.
pub(crate) fn declares(path: &str) -> bool {
    static SYSTEM: LazyLock<Value> =
        LazyLock::new(|| schemars::schema_for!(system::System).to_value());
    let Some(path) = path.strip_prefix("system.") else { return false };
    has_path(&SYSTEM, &SYSTEM, &Vec::from_iter(path.split('.')))
}

fn has_path(root: &Value, form: &Value, path: &[&str]) -> bool {
    let Some((key, rest)) = path.split_first() else { return true };
    let referenced = form["$ref"].as_str().and_then(|name| root.pointer(name.strip_prefix('#')?));
    let choices = ["allOf", "anyOf", "oneOf"].into_iter().filter_map(|word| form[word].as_array());
    if choices.flatten().chain(referenced).any(|choice| has_path(root, choice, path)) {
        return true;
    }
    let inner = [&form["properties"][key], &form["items"], &form["additionalProperties"]];
    inner
        .into_iter()
        .find(|inner| inner.is_object())
        .is_some_and(|inner| has_path(root, inner, rest))
}

/// Restricts names to those of the catalogue.
fn fill_in_names(forms: &mut Value, catalogue: &Catalogue) {
    let codes = catalogue.guarantee_spellings().into_iter().map(str::to_owned).collect::<Vec<_>>();
    let designs = &catalogue.designs;
    let roles = designs.iter().flat_map(|design| design.roles).map(|role| (*role).to_owned());
    let messages = designs.iter().flat_map(|d| names(d.messages)).map(str::to_owned);
    let failpoints = designs.iter().flat_map(|d| names(d.failpoints)).chain([SENT_UNSYNCED.name]);
    let failpoints = failpoints.map(str::to_owned);
    let all = [
        ("expected", ["valid".to_owned()].into_iter().chain(codes.iter().cloned()).collect()),
        ("anomaly", codes),
        ("role", roles.collect()),
        ("failpoint", failpoints.collect()),
        ("messages", messages.chain(MESSAGES.iter().map(|name| (*name).to_owned())).collect()),
        ("fact", designs.iter().flat_map(|design| facts(design)).collect::<Vec<_>>()),
    ];
    for (form, mut names) in all {
        names.sort();
        names.dedup();
        if let Some(form) = forms.get_mut(form).filter(|_| !names.is_empty()) {
            form["enum"] = json!(names);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::schema;
    use crate::testing::{catalogue, example, mangled, whole};

    /// Checks that the schema and the reader agree on `fixture`.
    #[track_caller]
    fn check(fixture: &str, good: bool) {
        let text = whole(fixture);
        let value = toml::from_str::<Value>(&text).unwrap();
        let schema = schema(&catalogue());
        let validator = jsonschema::draft202012::new(&schema).unwrap();
        let errors = validator.iter_errors(&value).map(|error| error.to_string());
        let errors = errors.collect::<Vec<_>>();
        let read = crate::read("a.toml", &text, &catalogue());
        assert_eq!(errors.is_empty(), good, "{fixture}\n{errors:#?}");
        assert_eq!(read.is_ok(), good, "{fixture}\n{read:?}");
    }

    #[test]
    fn the_schema_is_itself_valid() {
        let schema = schema(&catalogue());
        assert_eq!(schema["$schema"], "https://json-schema.org/draft/2020-12/schema");
        jsonschema::draft202012::meta::validate(&schema).unwrap();
    }

    #[test]
    fn the_schema_accepts_what_the_reader_accepts() {
        check("", true);
        check(example(), true);
        check(&crate::template("raft/first"), true);
        check(
            "[[fault]]\nkind = \"disk_loss\"\ntarget = \"n1\"\nat = \"1s\"\n[phases]\nbeyond_model = true",
            true,
        );
        check("[[slo]]\nmetric = \"siblings\"\nat_most = 0", true);
    }

    #[test]
    fn the_schema_knows_cluster_driver() {
        let system = "[system]\ncommand = \"serve {address}\"\n[system.client]\n\
                      url = \"http://{address}\"\nread = { request = \"GET /{key}\" }\n\
                      write = { request = \"PUT /{key}\", body = \"{value}\" }\n";
        check(&format!("# no design\n{system}"), true);
        check(&format!("# no design\n{system}").replace("GET /{key}", "/{key}"), false);
        check(&format!("# no design\n{system}").replace("command", "comand"), false);
        let value = toml::from_str::<Value>(system).unwrap();
        let validator = jsonschema::draft202012::new(&super::system_schema(&catalogue())).unwrap();
        assert!(validator.is_valid(&value));
    }

    #[test]
    fn the_schema_accepts_a_mangled_file_if_the_reader_does() {
        let catalogue = catalogue();
        let validator = jsonschema::draft202012::new(&schema(&catalogue)).unwrap();
        let good = |text: &String| crate::read("a.toml", text, &catalogue).is_ok();
        let good = mangled(example(), 4_000).filter(good).collect::<Vec<_>>();
        assert!(good.len() > 200, "only {} are good", good.len());
        for text in good {
            let value = toml::from_str::<Value>(&text).unwrap();
            assert!(validator.is_valid(&value), "{text}");
        }
    }

    #[test]
    fn the_schema_rejects_what_it_can_express() {
        check("[workload]\nname = \"regster\"", false);
        check("[workload]\nname = \"register\"\nclients = 0", false);
        check("[workload]\nname = \"register\"\nmix = { enqueue = 1 }", false);
        check("[workload]\nname = \"register\"\nrate = \"50\"", false);
        check("[variants.nobody]\nexpect = \"valid\"", false);
        check("[variants.reference]\nexpect = \"lin\"", false);
        check("[[fault]]\nkind = \"crash\"\ntarget = { role = \"boss\" }\nat = \"1s\"", false);
        check("[[fault]]\nkind = \"crash\"\ntarget = { some = \"few\" }\nat = \"1s\"", false);
        check(
            "[[fault]]\nkind = \"crash\"\ntarget = { count = 1, role = \"leader\" }\nat = \"1s\"",
            false,
        );
        check("[[fault]]\nkind = \"crash\"\ntarget = \"n1\"", false);
        check("[[fault]]\nkind = \"crash\"\nat = \"1s\"", false);
        check(
            "[[fault]]\nkind = \"clock_step\"\ntarget = \"n1\"\noffset = \"1s\"\nat = \"1s\"\nfor = \"1s\"",
            false,
        );
        check("[[fault]]\nkind = \"crash\"\ntarget = \"n1\"\non = { fact = \"elected\" }", false);
        check("[network]\npeer_latency = { exponential = \"5ms\", sigma = 1 }", false);
        check("[network]\npeer_latency = \"5\"", false);
        check("[[slo]]\nmetric = \"availability\"\nat_most = \"1%\"", false);
        check("[[guarantee]]\ncode = \"STALE\"", false);
        check("[client]\nretries = 3", false);
        check("[variants.reference]\nexpect = \"valid\"\nparameters = { nodse = 3 }", false);
    }
}
