//! Schemas of the sections, from the same tables of parameters that the reader uses.

use std::collections::BTreeSet;

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};
use wrack_history::action::ActionKind;
use wrack_history::catalogue::{
    Catalogue, DefaultSetting, DesignInfo, FaultInfo, GuaranteeInfo, Lasting, ParameterInfo,
    ParameterKind, WorkloadInfo,
};
use wrack_history::setting::Setting;

use crate::schema::forms;
use crate::schema::object::Object;
use crate::schema::system;
use crate::sections;
use crate::system::own::OWN;

/// Builds the schemas of sections, and collects the forms that they refer to.
pub(super) struct Builder<'a> {
    generator: SchemaGenerator,
    catalogue: &'a Catalogue,
}

impl<'a> Builder<'a> {
    pub(super) fn new(catalogue: &'a Catalogue) -> Self {
        let generator = SchemaSettings::draft2020_12().into_generator();
        Self { generator, catalogue }
    }

    /// The top level with every form that a section refers to.
    pub(super) fn root(self) -> Value {
        self.generator.into_root_schema_for::<forms::Scenario>().to_value()
    }

    /// All sections that are not in [`forms::Scenario`].
    pub(super) fn sections(&mut self) -> Vec<(&'static str, Value)> {
        let catalogue = self.catalogue;
        let choices = |choices: Vec<Value>, doc| json!({ "description": doc, "oneOf": choices });
        let designs = catalogue.designs.iter().map(|design| self.design(design)).collect();
        let workloads = catalogue.workloads.iter().copied().chain([&OWN]);
        let workloads = workloads.map(|info| self.workload(info)).collect();
        let faults = catalogue.faults.iter().map(|fault| self.fault(fault)).collect();
        let metrics = catalogue.metrics.iter().map(|metric| self.objective(metric)).collect();
        let promise = |info: &&'static GuaranteeInfo| {
            let names = catalogue.guarantee_names.iter().filter(|(_, code)| *code == info.code);
            let names: Vec<&str> = names.map(|(name, _)| *name).chain([info.code]).collect();
            let object = self.object(info.parameters).named("code", info.code, info.name);
            object.optional("code", json!({ "enum": names })).build()
        };
        let promises = catalogue.guarantees.iter().map(promise).collect();
        let mut sections = vec![
            ("design", choices(designs, "The design under test, with its parameters.")),
            ("system", self.system()),
            ("workload", choices(workloads, doc_of("workload"))),
            ("operation", array(self.operation())),
            ("regions", regions()),
            ("fault", array(choices(faults, doc_of("fault")))),
            ("action", array(self.actions())),
            (
                "guarantee",
                array(choices(promises, "A guarantee in addition to those of the design.")),
            ),
            ("slo", array(choices(metrics, "A service level objective."))),
        ];
        for section in sections::ALL {
            if !matches!(section.name, "workload" | "operation" | "fault") {
                let mut object = self.object(section.keys).describe(section.doc);
                object = match section.name {
                    "phases" => object.optional("stays_down", stays_down()),
                    "swarm" => self.swarm(object),
                    _ => object,
                };
                let schema = match section.name {
                    "capacity" | "route" => array(object.build()),
                    _ => object.build(),
                };
                sections.push((section.name, schema));
            }
        }
        sections
    }

    /// A running system in the place of the design.
    pub(super) fn system(&mut self) -> Value {
        self.form::<system::System>()
    }

    fn design(&mut self, info: &DesignInfo) -> Value {
        self.object(info.parameters).named("name", info.name, info.title).build()
    }

    fn workload(&mut self, info: &WorkloadInfo) -> Value {
        let weight = json!({ "type": "integer", "minimum": 0, "maximum": 1_000_000 });
        let weights = info.functions.iter().map(|name| ((*name).into(), weight.clone()));
        let mix = json!({
            "description": "Weights of the functions. Functions that are not listed are never called.",
            "type": "object",
            "properties": weights.collect::<Map<_, _>>(),
            // The own operations of a system have any name.
            "additionalProperties": weight,
        });
        let (rate, distribution) = (self.form::<forms::Load>(), self.form::<forms::Distribution>());
        let common = sections::keys_of("workload");
        self.object(&[common, info.parameters].concat())
            .named("name", info.name, info.doc)
            .optional("rate", rate)
            .optional("distribution", distribution)
            .optional("mix", mix)
            .build()
    }

    fn operation(&mut self) -> Value {
        let text = json!({ "type": "string", "pattern": r"\S" });
        let functions = self.catalogue.workloads.iter().flat_map(|info| info.functions);
        let functions: BTreeSet<&&str> = functions.collect();
        self.object(sections::keys_of("operation"))
            .describe(doc_of("operation"))
            .required("at", self.form::<forms::Duration>())
            .required("client", json!({ "type": "string", "pattern": "^client-" }))
            .required("function", json!({ "type": "string", "examples": functions }))
            .optional("key", text.clone())
            .optional("to", text)
            .build()
    }

    fn fault(&mut self, info: &FaultInfo) -> Value {
        let own = |key: &&ParameterInfo| info.parameters.iter().any(|own| own.name == key.name);
        let timing = sections::keys_of("fault").iter().filter(|key| !own(key)).copied();
        let timing = timing.filter(|key| key.name != "for" || info.lasts == Lasting::For);
        let keys = info.parameters.iter().copied().chain(timing).collect::<Vec<_>>();
        let (at, on) = (self.form::<forms::Duration>(), self.form::<forms::Trigger>());
        let object = self.object(&keys).named("kind", info.name, info.doc);
        let mut fault = object.optional("at", at).optional("on", on).build();
        fault["oneOf"] = json!([{ "required": ["at"] }, { "required": ["on"] }]);
        fault
    }

    fn actions(&mut self) -> Value {
        let mut all = Vec::from_iter(ActionKind::ALL.map(|kind| self.action(kind)));
        let built_in = ActionKind::ALL.map(ActionKind::name);
        all.push(json!({
            "description": "An operator action that the system file defines.",
            "type": "object",
            "required": ["kind"],
            "properties": { "kind": { "type": "string", "not": { "enum": built_in } } },
        }));
        json!({ "description": "What an operator does, and when.", "anyOf": all })
    }

    fn action(&mut self, kind: ActionKind) -> Value {
        let info = kind.info();
        let timing = sections::action::KEYS
            .iter()
            .filter(|key| key.name != "for" || info.lasts == Lasting::For);
        let keys = Vec::from_iter(info.parameters.iter().chain(timing).copied());
        let at = self.form::<forms::Duration>();
        let on = self.form::<forms::Trigger>();
        let mut object = self
            .object(&keys)
            .named("kind", kind.name(), info.doc)
            .optional("at", at)
            .optional("on", on);
        if kind == ActionKind::Set {
            let of_clients = Vec::from_iter(crate::settable_client_keys().copied());
            let workload = Object::default().optional("rate", self.form::<forms::Load>());
            object = object
                .optional("client", self.object(&of_clients).all_optional().build())
                .optional("design", json!({ "type": "object" }))
                .optional("workload", workload.build())
                .optional("variant", json!({ "type": "string" }));
        }
        let mut action = object.build();
        action["oneOf"] = json!([{ "required": ["at"] }, { "required": ["on"] }]);
        action
    }

    fn swarm(&self, object: Object) -> Object {
        let faults = self.catalogue.faults.iter().map(|fault| fault.name).collect::<Vec<_>>();
        let lists = |doc: &str, items: Value| {
            let list = json!({ "type": "array", "items": items, "minItems": 1 });
            json!({ "description": doc, "type": "object", "additionalProperties": list })
        };
        let weight = json!({ "type": "integer", "minimum": 1, "maximum": 1_000_000 });
        let named = array(json!({ "enum": faults }));
        let mut reach = array(json!({ "type": "string" }));
        reach["description"] =
            "Situations of the design that at least one seed of a sweep must reach.".into();
        let like = |section: &str| json!({ "$ref": format!("#/properties/{section}") });
        let load = Object::default()
            .describe("Another workload with its clients, which some seeds draw instead.")
            .optional("design", json!({ "type": "object" }))
            .required("workload", like("workload"))
            .optional("client", like("client"));
        object
            .optional("load", array(load.build()))
            .optional("faults", named.clone())
            .optional("without", named)
            .optional("reach", reach)
            .optional(
                "parameters",
                lists("Parameters of the design; one setting of each list is drawn.", json!({})),
            )
            .optional(
                "mix",
                lists("Weights of functions; one weight of each list is drawn.", weight),
            )
    }

    pub(super) fn object(&mut self, keys: &[ParameterInfo]) -> Object {
        keys.iter().fold(Object::default(), |object, info| {
            let value = self.parameter(info);
            match info.default.is_some() || info.optional {
                true => object.optional(info.name, value),
                false => object.required(info.name, value),
            }
        })
    }

    fn parameter(&mut self, info: &ParameterInfo) -> Value {
        let mut value = match info.kind {
            ParameterKind::Duration => self.form::<forms::Duration>(),
            ParameterKind::Offset => self.form::<forms::Offset>(),
            ParameterKind::PerMillion => self.form::<forms::Share>(),
            ParameterKind::Delay => self.form::<forms::Delay>(),
            ParameterKind::Target => self.form::<forms::Target>(),
            ParameterKind::Groups => self.form::<forms::Groups>(),
            ParameterKind::Failpoint => self.form::<forms::Failpoint>(),
            ParameterKind::Messages => self.form::<forms::Messages>(),
            ParameterKind::Value { .. } => self.form::<forms::OperationValue>(),
            ParameterKind::Flag => json!({ "type": "boolean" }),
            ParameterKind::Choice(names) => json!({ "enum": names }),
            ParameterKind::Integer { min, max: i64::MAX } => {
                json!({ "type": "integer", "minimum": min })
            }
            ParameterKind::Integer { min, max } => {
                json!({ "type": "integer", "minimum": min, "maximum": max })
            }
        };
        value["description"] = info.doc.into();
        if let Some(default) = info.default {
            value["default"] = default_of(default);
        }
        value
    }

    /// Restricts variants and their parameters to those of this design, if a file names it.
    pub(super) fn variants_of(&mut self, design: &DesignInfo) -> Value {
        let is_design = json!({ "properties": { "name": { "const": design.name } } });
        let variants = design.variants.iter().map(|variant| variant.name).collect::<Vec<_>>();
        let parameters = self.object(design.parameters).all_optional();
        let own = json!({
            "propertyNames": { "enum": variants },
            "additionalProperties": { "properties": { "parameters": parameters.build() } },
        });
        json!({
            "if": { "properties": { "design": is_design } },
            "then": { "properties": { "variants": own } },
        })
    }

    /// A reference to the form, which is added to `$defs`.
    pub(super) fn form<T: JsonSchema>(&mut self) -> Value {
        self.generator.subschema_for::<T>().to_value()
    }
}

/// A default as it is written in a file.
fn default_of(default: DefaultSetting) -> Value {
    match default {
        DefaultSetting::Integer(integer) => integer.into(),
        DefaultSetting::Flag(flag) => flag.into(),
        DefaultSetting::All => json!({ "some": "all" }),
        DefaultSetting::Clients => json!({ "some": "clients" }),
        other => Setting::from(other).to_string().into(),
    }
}

fn doc_of(section: &str) -> &'static str {
    sections::ALL.iter().find(|s| s.name == section).map_or("", |section| section.doc)
}

fn array(items: Value) -> Value {
    json!({ "type": "array", "items": items })
}

fn regions() -> Value {
    let nodes = json!({
        "description": "The nodes in this region.",
        "type": ["array", "string"],
        "items": { "type": "string" },
    });
    let clients = json!({
        "description": "A number of clients, or their names. By default, an equal share of the remaining clients.",
        "type": ["array", "integer", "string"],
        "items": { "type": "string" },
        "minimum": 0,
    });
    let region = Object::default().optional("nodes", nodes).optional("clients", clients).build();
    json!({
        "description": "Where the nodes and clients are. Routes, faults and SLOs can name a region.",
        "type": "object",
        "additionalProperties": region,
    })
}

fn stays_down() -> Value {
    json!({
        "description": "Crashed nodes that are not restarted; fewer than half of the nodes.",
        "type": "array",
        "items": { "type": "string" },
        "uniqueItems": true,
    })
}
