//! Schemas of the sections whose keys depend on the catalogue entry that they name.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use wrack_history::action::ActionKind;
use wrack_history::catalogue::{DesignInfo, Lasting};
use wrack_history::metric;

use crate::schema::builder::Builder;
use crate::schema::object::Object;
use crate::sections::action::settings;
use crate::sections::{
    action, design, fault, guarantee, mix, operation, slo, timing, trigger, variants, workload,
};
use crate::system::own::OWN;

pub(crate) fn designs(builder: &mut Builder) -> Value {
    let mut choices = Vec::new();
    for info in &builder.catalogue.designs {
        let object = builder.table(&design::TABLE).and(builder.parameters(info.parameters));
        choices.push(object.named(design::NAME, info.name, info.title).build());
    }
    json!({ "oneOf": choices })
}

pub(crate) fn workloads(builder: &mut Builder) -> Value {
    let mut choices = Vec::new();
    for info in builder.catalogue.workloads.iter().copied().chain([&OWN]) {
        // Other names remain valid, because the own operations of a system can have any name.
        let mut weights = builder.form(mix::MIX.form);
        for function in info.functions {
            weights["properties"][*function] = builder.form(mix::MIX.form.element());
        }
        let object = builder.table(&workload::TABLE).and(builder.parameters(info.parameters));
        let object = object.with(mix::MIX, weights);
        choices.push(object.named(workload::NAME, info.name, info.doc).build());
    }
    let endpoints = wrack_architecture::WORKLOAD;
    let object =
        builder.table(&workload::TABLE).named(workload::NAME, endpoints.name, endpoints.doc);
    choices.push(object.all_optional().build());
    json!({ "oneOf": choices })
}

pub(crate) fn guarantees(builder: &mut Builder) -> Value {
    let catalogue = builder.catalogue;
    let mut choices = Vec::new();
    for info in &catalogue.guarantees {
        let names = catalogue.guarantee_names.iter().filter(|(_, code)| *code == info.code);
        let names: Vec<&str> = names.map(|(name, _)| *name).chain([info.code]).collect();
        let object = builder.table(&guarantee::TABLE).and(builder.parameters(info.parameters));
        let object = object.named(guarantee::CODE, info.code, info.name);
        choices.push(object.with(guarantee::CODE, json!({ "enum": names })).build());
    }
    json!({ "oneOf": choices })
}

pub(crate) fn slos(builder: &mut Builder) -> Value {
    let mut choices = Vec::new();
    for info in &builder.catalogue.metrics {
        let mut object = builder.keys(&slo::keys_for(info)).named(slo::METRIC, info.name, info.doc);
        if let Some(code) = metric::code(info.name) {
            object = object.with(slo::METRIC, json!({ "enum": [info.name, code] }));
        }
        choices.push(object.build());
    }
    json!({ "oneOf": choices })
}

pub(crate) fn faults(builder: &mut Builder) -> Value {
    let mut choices = Vec::new();
    for info in &builder.catalogue.faults {
        let mut object = builder.table(&fault::TABLE);
        if info.lasts == Lasting::Instant {
            object = object.without(timing::FOR.name);
        }
        let object = object.and(builder.parameters(info.parameters));
        choices.push(with_one_start(
            object.named(fault::KIND, info.name, info.doc),
            &[trigger::AT, trigger::ON],
        ));
    }
    choices.push(json!({
        "description": "A fault that the system file defines.",
        "type": "object",
        "required": [fault::KIND.name],
        "properties": { fault::KIND.name: { "type": "string", "not": fault_name(builder) } },
    }));
    json!({ "oneOf": choices })
}

pub(crate) fn actions(builder: &mut Builder) -> Value {
    let mut choices = Vec::new();
    for kind in ActionKind::ALL {
        let info = kind.info();
        let mut object = builder.table(&action::TABLE);
        if info.lasts == Lasting::Instant {
            object = object.without(action::FOR.name);
        }
        if kind != ActionKind::Set {
            object = settings::TABLE.names().into_iter().fold(object, Object::without);
        }
        let object = builder.parameters(info.parameters).and(object);
        let starts = [trigger::AT, trigger::ON, action::condition::WHEN];
        choices.push(with_one_start(object.named(action::KIND, kind.name(), info.doc), &starts));
    }
    let built_in = ActionKind::ALL.map(ActionKind::name);
    choices.push(json!({
        "description": "An operator action that the system file defines.",
        "type": "object",
        "required": [action::KIND.name],
        "properties": { action::KIND.name: { "type": "string", "not": { "enum": built_in } } },
    }));
    json!({ "anyOf": choices })
}

fn with_one_start(object: Object, starts: &[crate::key::Key]) -> Value {
    let mut schema = object.build();
    schema["oneOf"] = starts.iter().map(|start| json!({ "required": [start.name] })).collect();
    schema
}

pub(crate) fn fault_name(builder: &mut Builder) -> Value {
    json!({ "enum": Vec::from_iter(builder.catalogue.faults.iter().map(|fault| fault.name)) })
}

pub(crate) fn function_name(builder: &mut Builder) -> Value {
    let functions = builder.catalogue.workloads.iter().flat_map(|info| info.functions);
    json!({ "type": "string", "examples": BTreeSet::from_iter(functions) })
}

/// Refers to the schema of `[workload]`, which is too large to repeat.
pub(crate) fn like_workload(_: &mut Builder) -> Value {
    json!({ "$ref": format!("#/properties/{}", workload::SECTION.name) })
}

/// Restricts variants and their parameters to those of this design, if a file names it.
pub(super) fn variants_of(builder: &mut Builder, info: &DesignInfo) -> Value {
    let is_design = json!({ "properties": { design::NAME.name: { "const": info.name } } });
    let names = Vec::from_iter(info.variants.iter().map(|variant| variant.name));
    let parameters = builder.parameters(info.parameters).all_optional().build();
    let own = json!({
        "propertyNames": { "enum": names },
        "additionalProperties": { "properties": { variants::PARAMETERS.name: parameters } },
    });
    json!({
        "if": { "properties": { design::SECTION.name: is_design } },
        "then": { "properties": { variants::SECTION.name: own } },
    })
}

/// Only a system has operations and faults of its own, so a design is limited to the catalogue.
pub(super) fn limits_of_designs(builder: &mut Builder) -> Value {
    let each = builder.catalogue.workloads.iter().map(|info| {
        let known = json!({ "enum": info.functions });
        let named = json!({ "properties": { workload::NAME.name: { "const": info.name } } });
        let weights = json!({ "properties": { mix::MIX.name: { "propertyNames": known } } });
        let calls = json!({ "items": { "properties": { operation::FUNCTION.name: known } } });
        json!({
            "if": { "properties": { workload::SECTION.name: named } },
            "then": { "properties": {
                workload::SECTION.name: weights,
                operation::SECTION.name: calls,
            } },
        })
    });
    let faults = json!({ "items": { "properties": { fault::KIND.name: fault_name(builder) } } });
    json!({ "allOf": Vec::from_iter(each), "properties": { fault::SECTION.name: faults } })
}
